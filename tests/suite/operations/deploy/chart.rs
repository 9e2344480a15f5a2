//! The Helm chart and the plain manifest on a real API server. No pod runs, so the tests start the command as
//! a pod's specification describes it.

use oncesink_test_support::kubernetes::{ApiServer, program};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Launch;
use oncesink_test_support::prometheus::promtool;
use serde_json::{Value, json};

use super::*;
use crate::harness::{CommandOutput, command_output};

const MANIFEST: &str = "kubernetes/oncesink.yaml";

async fn output(launch: Launch) -> CommandOutput {
    command_output(launch.run(TIMEOUT).await)
}

fn string(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

fn fixture(name: &str) -> String {
    std::fs::read_to_string(root().join("tests/suite/operations/deploy").join(name)).unwrap()
}

struct Cluster(ApiServer);

impl Cluster {
    async fn start() -> Self {
        let cluster = Self(ApiServer::start().await);
        cluster.apply(&fixture("cluster.yaml"), "").await.assert_success();
        output(cluster.kubectl("wait --for=condition=Established crd --all")).await.assert_success();
        cluster
    }

    /// A Deployment or a Job that violates the pod policy gets a warning, which is an error here.
    fn kubectl(&self, line: &str) -> Launch {
        self.0.client("kubectl").arg("--warnings-as-errors").args(line.split_whitespace())
    }

    async fn apply(&self, manifest: &str, flags: &str) -> CommandOutput {
        output(self.kubectl(&format!("apply --validate=strict -f input {flags}")).file("input", manifest))
            .await
    }

    async fn get(&self, resource: &str) -> Value {
        let text = output(self.kubectl(&format!("get -o json {resource}"))).await.assert_success();
        serde_json::from_str(&text).unwrap()
    }

    fn helm(&self, line: &str, config: &str) -> Launch {
        let launch = self.0.client("helm").file("values", &fixture("all-values.yaml")).file("config", config);
        launch.args(line.split(' ')).args([
            path("").to_str().unwrap(),
            "--values=values",
            "--set-file=config.orders=config",
        ])
    }

    /// Prepares the command of a workload, with its volumes in the working folder and its port on loopback.
    /// Each Secret has the key `url`.
    async fn container(&self, workload: &str, url: &str) -> Launch {
        let workload = self.get(workload).await;
        let pod = &workload["spec"]["template"]["spec"];
        let container = &pod["containers"][0];
        self.get(&format!("serviceaccount/{}", string(&pod["serviceAccountName"]))).await;

        let mut launch = Launch::new(env!("CARGO_BIN_EXE_oncesink"));
        let local_file = format!("${{file:{}", launch.path("").display());
        for mount in items(&container["volumeMounts"]) {
            let volume =
                items(&pod["volumes"]).iter().find(|volume| volume["name"] == mount["name"]).unwrap();
            let files = match volume["configMap"]["name"].as_str() {
                Some(name) => self.get(&format!("configmap/{name}")).await["data"].take(),
                None if volume["secret"].is_object() => json!({ "url": url }),
                None => continue,
            };

            let folder = string(&mount["mountPath"]).trim_start_matches('/');
            std::fs::create_dir_all(launch.path(folder)).unwrap();
            for (name, text) in files.as_object().unwrap() {
                launch =
                    launch.file(&format!("{folder}/{name}"), &string(text).replace("${file:/", &local_file));
            }
        }

        for variable in items(&container["env"]) {
            let value = string(&variable["value"]).replace("0.0.0.0:9719", "127.0.0.1:0");
            launch = launch.env(string(&variable["name"]), &value);
        }
        launch.args(items(&container["args"]).iter().map(|argument| string(argument).trim_start_matches('/')))
    }

    /// Installs or upgrades the release `shop`. It runs the hook and completes its Job, as a node would.
    async fn deploy(&self, config: &str, url: &str) {
        let helm = self.helm("upgrade --install shop", config).start();
        let created = output(self.kubectl("wait --for=create job/shop-migrate --timeout=100s")).await;
        assert_eq!(created.code, 0, "{}", helm.text());
        output(self.container("job/shop-migrate", url).await).await.assert_success();

        let time = "2026-01-01T00:00:00Z";
        let conditions =
            ["SuccessCriteriaMet", "Complete"].map(|kind| json!({ "type": kind, "status": "True" }));
        let status =
            json!({ "startTime": time, "completionTime": time, "succeeded": 1, "conditions": conditions });
        let patch = self.kubectl("patch job/shop-migrate --subresource=status --type=merge --patch");
        output(patch.arg(&json!({ "status": status }).to_string())).await.assert_success();

        assert_eq!(helm.wait_exit(TIMEOUT).await, 0, "{}", helm.text());
    }

    async fn pod_templates(&self) -> Vec<Value> {
        let deployments = self.get("deployment/shop deployment/shop-monitor").await;
        items(&deployments["items"]).iter().map(|deployment| deployment["spec"]["template"].clone()).collect()
    }

    async fn assert_monitoring(&self) {
        let monitors = self.get("podmonitor/shop podmonitor/shop-monitor").await;
        for (monitor, pod) in items(&monitors["items"]).iter().zip(self.pod_templates().await) {
            for (label, value) in monitor["spec"]["selector"]["matchLabels"].as_object().unwrap() {
                assert_eq!(pod["metadata"]["labels"][label], *value);
            }
            let port = &pod["spec"]["containers"][0]["ports"][0];
            assert_eq!(monitor["spec"]["podMetricsEndpoints"][0]["port"], port["name"]);
        }

        let rules = self.get("prometheusrule/shop").await["spec"].to_string();
        let tests =
            promtool().file("rules.yml", &rules).file("tests.yml", &text("prometheus/rules.test.yml"));
        output(tests.args(["test", "rules", "tests.yml"])).await.assert_success();

        let dashboard = self.get("configmap/shop-dashboard").await;
        assert_eq!(dashboard["data"]["oncesink.json"], text("grafana/dashboard.json"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_release_loads_a_topic_and_a_changed_configuration_replaces_its_pods() {
    let cluster = Cluster::start().await;
    let mut pipeline = TestPipeline::<Schema>::unmigrated("chart", 2).await;
    let url = std::mem::replace(&mut pipeline.url, "${file:/run/secrets/database/url}".to_owned());
    pipeline.sink_lines = "# {{ .Release.Name }} stays text.".to_owned();
    let config = pipeline.config();

    let rendered = output(cluster.helm("template shop", &config)).await.assert_success();
    cluster.apply(&rendered, "--dry-run=server").await.assert_success();
    let as_root = rendered.replace("runAsNonRoot: true", "runAsNonRoot: false");
    cluster.apply(&as_root, "--dry-run=server").await.assert_failure(1, "restricted");

    cluster.deploy(&config, &url).await;
    let files = json!({ "orders.toml": config, "notes.txt": "  {{ fail }}\r\n---\n\tend" });
    assert_eq!(cluster.get("configmap/shop").await["data"], files);
    cluster.assert_monitoring().await;

    pipeline.schema.guard_offsets().await;
    pipeline.produce(50).await;
    let sink = cluster.container("deployment/shop", &url).await.start();
    let monitor = cluster.container("deployment/shop-monitor", &url).await.start();
    pipeline.wait_for_all_rows().await;

    let installed = cluster.pod_templates().await;
    let http = Http::of(&sink).await;
    for probe in ["livenessProbe", "readinessProbe"] {
        let route = string(&installed[0]["spec"]["containers"][0][probe]["httpGet"]["path"]);
        eventually_within(TIMEOUT, || http.get(route), |(status, _)| *status == 200).await;
    }
    let http = Http::of(&monitor).await;
    http.scrape_until(TIMEOUT, |scrape| scrape.sum("oncesink_group_stored_offset", &[]) == 100.0).await;

    cluster.deploy(&config, &url).await;
    assert_eq!(cluster.pod_templates().await, installed);

    pipeline.sink_lines = "batch.rows = 10".to_owned();
    cluster.deploy(&pipeline.config(), &url).await;
    assert!(cluster.pod_templates().await.iter().zip(&installed).all(|(new, old)| new != old));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_manifest_and_then_the_chart_replace_an_earlier_manifest() {
    let cluster = Cluster::start().await;
    cluster.apply(&fixture("earlier-manifest.yaml"), "").await.assert_success();
    let earlier = cluster.get("deployment/oncesink").await;

    cluster.apply(&text(MANIFEST), "").await.assert_success();
    let adopt = "upgrade --install oncesink --take-ownership --force-conflicts --no-hooks";
    output(cluster.helm(adopt, "[kafka]").arg("--set-file=config.oncesink=config")).await.assert_success();

    let current = cluster.get("deployment/oncesink").await;
    assert_eq!(current["metadata"]["uid"], earlier["metadata"]["uid"]);
    let containers = items(&current["spec"]["template"]["spec"]["containers"]);
    assert_eq!(
        Vec::from_iter(containers.iter().map(|one| string(&one["image"]))),
        ["registry.example.com/oncesink:1"]
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_manifest_is_generated_from_the_chart() {
    let script = Launch::new(root().join("scripts/manifest")).env("HELM", program("helm").to_str().unwrap());
    let generated = output(script).await.assert_success();

    assert_eq!(generated.trim_end(), text(MANIFEST).trim_end(), "run scripts/manifest");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn missing_and_mistyped_values_are_rejected() {
    for (values, message) in [
        ("config.a=x", "--set image="),
        ("image=i", "--set-file config.NAME"),
        ("image=i,config.a=x,replica=3", "'replica' not allowed"),
        ("image=i,config.a=x,replicas=two", "/replicas"),
        ("image=i,config.a=x,podMonitor.enable=true", "'enable' not allowed"),
        ("image=i,config.a=x,resources.limit.memory=1Gi", "'limit' not allowed"),
        ("image=i,config.a.toml=x", "/config/a"),
        (r"image=i,config.a=x,files.a\.toml=y", "another file named a.toml"),
    ] {
        let helm =
            Launch::new(program("helm")).args(["template", path("").to_str().unwrap(), "--set", values]);
        output(helm).await.assert_failure(1, message);
    }
}
