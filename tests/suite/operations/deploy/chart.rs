//! The Helm chart and the plain manifest on a real API server. No pod runs, so the tests start the command as
//! a pod's specification describes it.

use oncesink_test_support::documents::Page;
use oncesink_test_support::kubernetes::ApiServer;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::prometheus::promtool;
use oncesink_test_support::web::serve;
use serde_json::{Value, json};

use super::*;
use crate::harness::TestDatabase;

/// The last release, whose chart and manifest must stay upgradable.
const EARLIER_COMMIT: &str = "8e19b518";
/// A reference to the key that [`Cluster::container`] gives each Secret.
const SECRET_URL: &str = "${file:/run/secrets/database/url}";

fn string(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().unwrap()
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

    /// Prepares Helm without a chart. Its folder has the files `values` and `config`.
    fn bare_helm(&self, line: &str, config: &str) -> Launch {
        self.0
            .client("helm")
            .file("values", &fixture("values.yaml"))
            .file("config", config)
            .args(line.split(' '))
    }

    /// Prepares Helm with the current chart and all values.
    fn helm(&self, line: &str, config: &str) -> Launch {
        self.bare_helm(line, config).args([
            path("").to_str().unwrap(),
            "--values=values",
            "--set-file=config.orders=config",
        ])
    }

    /// Returns the text of each file in a Secret.
    async fn files(&self, secret: &str) -> Value {
        let mut files = self.get(&format!("secret/{secret}")).await["data"].take();
        for text in files.as_object_mut().unwrap().values_mut() {
            *text = String::from_utf8(openssl::base64::decode_block(string(text)).unwrap()).unwrap().into();
        }
        files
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
            let files = match volume["secret"]["secretName"].as_str() {
                Some(name) if volume["name"] == "config" => self.files(name).await,
                Some(_) => json!({ "url": url }),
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

    /// Runs the command of a hook and reports its result to the API server, as a node would.
    async fn run_job(&self, helm: &Process, job: &str, url: &str) -> CommandOutput {
        // The failed Job of the previous upgrade stays until Helm replaces it.
        let status = async || {
            assert!(helm.is_running(), "{}", helm.text());
            output(self.kubectl(&format!("get {job} -o jsonpath={{.status}}"))).await.out
        };
        eventually_within(TIMEOUT, status, |status| status == "{}").await;

        let result = output(self.container(job, url).await).await;

        let time = "2026-01-01T00:00:00Z";
        let conditions = |kinds: [&str; 2]| kinds.map(|kind| json!({ "type": kind, "status": "True" }));
        let status = if result.code == 0 {
            let conditions = conditions(["SuccessCriteriaMet", "Complete"]);
            json!({ "startTime": time, "completionTime": time, "succeeded": 1, "conditions": conditions })
        } else {
            json!({ "startTime": time, "failed": 1, "conditions": conditions(["FailureTarget", "Failed"]) })
        };
        let patch = self.kubectl(&format!("patch {job} --subresource=status --type=merge --patch"));
        output(patch.arg(&json!({ "status": status }).to_string())).await.assert_success();

        result
    }

    /// Installs or upgrades the release `shop`, and returns the result of its check. Helm must fail exactly if
    /// the check does.
    async fn deploy(&self, config: &str, url: &str) -> CommandOutput {
        let helm = self.helm("upgrade --install shop", config).start();
        self.run_job(&helm, "job/shop-migrate", url).await.assert_success();
        let check = self.run_job(&helm, "job/shop-check", url).await;

        assert_eq!(helm.wait_exit(TIMEOUT).await == 0, check.code == 0, "{}", helm.text());
        check
    }

    /// Returns the identity of each object, and the selector of those that select pods.
    async fn objects(&self) -> Vec<Value> {
        let objects = self.get("deployment,configmap,serviceaccount,podmonitor,prometheusrule,pdb").await;
        let describe = |object: &Value| {
            json!([object["metadata"]["name"], object["metadata"]["uid"], object["spec"]["selector"]])
        };
        items(&objects["items"]).iter().map(describe).collect()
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
    let url = std::mem::replace(&mut pipeline.url, SECRET_URL.to_owned());
    pipeline.sink_lines = "# {{ .Release.Name }} stays text.".to_owned();
    let config = pipeline.config();

    let rendered = output(cluster.helm("template shop", &config)).await.assert_success();
    cluster.apply(&rendered, "--dry-run=server").await.assert_success();
    let as_root = rendered.replace("runAsNonRoot: true", "runAsNonRoot: false");
    cluster.apply(&as_root, "--dry-run=server").await.assert_failure(1, "restricted");

    cluster.deploy(&config, &url).await.assert_success();
    let files = json!({ "orders.toml": config, "notes.txt": "  {{ fail }}\r\n---\n\tend" });
    assert_eq!(cluster.files("shop-files").await, files);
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

    cluster.deploy(&config, &url).await.assert_success();
    assert_eq!(cluster.pod_templates().await, installed);

    pipeline.sink_lines = "batch.rows = 10".to_owned();
    cluster.deploy(&pipeline.config(), &url).await.assert_success();
    assert!(cluster.pod_templates().await.iter().zip(&installed).all(|(new, old)| new != old));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_manifest_and_then_the_chart_replace_an_earlier_manifest() {
    let cluster = Cluster::start().await;
    let file = format!("{EARLIER_COMMIT}:deploy/{MANIFEST}");
    let manifest = output(Launch::new("git").args(["-C", root().to_str().unwrap(), "show", &file])).await;
    cluster.apply(&manifest.assert_success(), "").await.assert_success();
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
async fn the_check_refuses_a_bad_upgrade_before_any_pod_changes() {
    let cluster = Cluster::start().await;
    let registry = serve(None, |request| match request.get("authorization") {
        // This is the login sink:right. The registry has no schemas.
        "Basic c2luazpyaWdodA==" => Some((404, r#"{"error_code":40403}"#.to_owned())),
        _ => Some((401, r#"{"error_code":401}"#.to_owned())),
    });
    let no_registry = serve(None, |_| Some((404, "Not found".to_owned())));

    let mut pipeline = TestPipeline::new("chart_check", 1).await;
    let topic = pipeline.topic.clone();
    let url = std::mem::replace(&mut pipeline.url, SECRET_URL.to_owned());
    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" ADD PRIMARY KEY (seq)")).await;
    pipeline.kafka_lines =
        format!("[schema_registry]\nurl = '{registry}'\nusername = 'sink'\npassword = 'right'");
    pipeline.sink_lines =
        format!("table = {{ table = '{topic}', mode = 'upsert', key_from = 'value', delete = 'none' }}");
    let config = pipeline.config();

    let other = Schema::make("chart_other").await;
    let columns = "partition_id integer, seq bigint PRIMARY KEY, note text, amount numeric(12,2)";
    other.execute(&format!("CREATE TABLE \"{topic}\" ({columns})")).await;

    cluster.deploy(&config, &url).await.assert_success();
    let _sink = cluster.container("deployment/shop", &url).await.start();
    pipeline.produce(20).await;
    pipeline.wait_for_all_rows().await;

    let running = "deployment/shop deployment/shop-monitor secret/shop-files";
    let installed = cluster.get(running).await;
    for (right, wrong, reason) in [
        ("'right'", "'wrong'", "HTTP 401"),
        (&registry, &no_registry, "HTTP 404"),
        (SECRET_URL, other.url(), "another database"),
        ("mode =", "columns.amount = 'value.note', mode =", "amount"),
        ("topics = [\"", "topics = [\"mistyped-", "mistyped-"),
    ] {
        cluster.deploy(&config.replace(right, wrong), &url).await.assert_failure(3, reason);
        assert_eq!(cluster.get(running).await, installed, "{wrong}");
    }

    cluster.deploy(&config, &url).await.assert_success();
    pipeline.produce(20).await;
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_release_of_the_earlier_chart_keeps_its_objects_and_its_files() {
    let cluster = Cluster::start().await;
    let config = "[kafka]\nsasl.password = 'literal'";
    let values = "--values=values --set-file=config.orders=config";

    let install = cluster.bare_helm(&format!("install shop chart.tgz --no-hooks {values}"), config);
    let archive = Launch::new("git")
        .args(["-C", root().to_str().unwrap(), "archive", "--prefix=oncesink/", "--output"])
        .args([install.path("chart.tgz").to_str().unwrap(), &format!("{EARLIER_COMMIT}:deploy")]);
    output(archive).await.assert_success();
    output(install).await.assert_success();
    let installed = cluster.objects().await;
    assert_eq!(installed.len(), 8);

    // With --reuse-values, the templates do not get the defaults of the current chart.
    for flags in ["--reuse-values", values] {
        let upgrade = cluster.bare_helm(&format!("upgrade shop --no-hooks {flags}"), config);
        output(upgrade.arg(path("").to_str().unwrap())).await.assert_success();

        assert_eq!(cluster.files("shop-files").await["orders.toml"], config);
        assert_eq!(cluster.objects().await, installed, "{flags}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_commands_of_the_manual_store_a_password_without_its_newline() {
    let cluster = Cluster::start().await;
    let example = Page::read(MANUAL).blocks("console")[0].replace("\\\n", "").replace('\'', "");

    let create = cluster.kubectl(values(&example, "$ kubectl ")[0]);
    output(create.file("database.env", "DATABASE_PASSWORD=a=b #c\n")).await.assert_success();
    let read = cluster.kubectl("get secret/database --template={{.data.DATABASE_PASSWORD|base64decode}}.");
    assert_eq!(output(read).await.assert_success(), "a=b #c.");

    let helm = cluster.0.client("helm").args(values(&example, "$ helm ")[0].split_whitespace());
    std::os::unix::fs::symlink(path(""), helm.path("deploy")).unwrap();
    std::fs::create_dir(helm.path("sinks")).unwrap();
    let helm = helm.file("sinks/orders.toml", "password = '${env:DATABASE_PASSWORD}'");
    let printed = output(helm.arg("--dry-run=server")).await.assert_success();

    assert!(printed.contains("oncesink-check") && !printed.contains("WARNING"), "{printed}");
}
