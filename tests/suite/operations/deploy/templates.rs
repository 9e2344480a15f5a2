//! What the Helm chart renders, and which values it rejects. These tests need Helm, but no API server.

use std::collections::BTreeSet;

use oncesink_test_support::documents::Page;
use oncesink_test_support::kubernetes::program;
use yaml_rust2::{Yaml, YamlLoader};

use super::*;

const NAME: &str = "app.kubernetes.io/name";

fn template(values: &str) -> Launch {
    Launch::new(program("helm")).args(["template", "shop", path("").to_str().unwrap(), "--set", values])
}

/// Like [`template`], with every optional object enabled.
fn full_template(values: &str) -> Launch {
    template(values).file("values", &fixture("values.yaml")).args(["--values=values", "--set=config.a=x"])
}

/// Returns the rendered objects, and asserts that Helm has printed no warning.
async fn render(helm: Launch) -> Vec<Yaml> {
    let rendered = output(helm).await;
    assert_eq!(rendered.err, "");
    YamlLoader::load_from_str(&rendered.assert_success()).unwrap()
}

fn name(object: &Yaml) -> &str {
    object["metadata"]["name"].as_str().unwrap()
}

fn find<'o>(objects: &'o [Yaml], kind: &str, wanted: &str) -> &'o Yaml {
    let found = objects.iter().find(|object| object["kind"].as_str() == Some(kind) && name(object) == wanted);
    found.unwrap_or_else(|| panic!("there is no {kind} {wanted}"))
}

/// Returns the pod templates of the two Deployments and the two Jobs.
fn pods(objects: &[Yaml]) -> Vec<&Yaml> {
    let templates = objects.iter().map(|object| &object["spec"]["template"]);
    let pods = Vec::from_iter(templates.filter(|pod| !pod.is_badvalue()));
    assert_eq!(pods.len(), 4);
    pods
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_override_renames_every_object_and_every_reference() {
    for (values, prefix) in
        [("nameOverride=orders", "shop-orders"), ("nameOverride=a,fullnameOverride=sink", "sink")]
    {
        let objects = render(full_template(values)).await;

        for object in &objects {
            assert!(name(object).starts_with(prefix), "{}", name(object));

            let selector = &object["spec"]["selector"];
            if !selector.is_badvalue() {
                let pod = &find(&objects, "Deployment", name(object))["spec"]["template"];
                assert_eq!(selector["matchLabels"][NAME], pod["metadata"]["labels"][NAME]);
            }
        }

        for pod in pods(&objects) {
            find(&objects, "ServiceAccount", pod["spec"]["serviceAccountName"].as_str().unwrap());
            find(&objects, "Secret", pod["spec"]["volumes"][0]["secret"]["secretName"].as_str().unwrap());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn labels_volumes_and_sidecars_reach_every_pod() {
    let objects = render(full_template(r"commonLabels.app\.kubernetes\.io/name=other")).await;
    let values = YamlLoader::load_from_str(&fixture("values.yaml")).unwrap().remove(0);

    for object in &objects {
        let labels = &object["metadata"]["labels"];
        assert_eq!(labels["owner"].as_str(), Some("sales"));
        assert_eq!(labels["app.kubernetes.io/instance"].as_str(), Some("shop"));
    }

    for pod in pods(&objects) {
        let labels = &pod["metadata"]["labels"];
        assert_eq!(labels["reviewed"].as_str(), Some(""));
        assert!(labels[NAME].as_str().unwrap().starts_with("shop"), "the selector must still match");

        let container = &pod["spec"]["containers"][0];
        assert_eq!(container["imagePullPolicy"].as_str(), Some("Always"));
        assert!(container["volumeMounts"].as_vec().unwrap().contains(&values["extraVolumeMounts"][0]));
        assert!(pod["spec"]["volumes"].as_vec().unwrap().contains(&values["extraVolumes"][0]));
        assert_eq!(pod["spec"]["initContainers"], values["initContainers"]);
    }

    assert_eq!(find(&objects, "PodDisruptionBudget", "shop")["spec"]["maxUnavailable"].as_str(), Some("50%"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_image_is_one_string_or_its_parts() {
    for (values, expected) in [
        ("image=host/sink:v1", "host/sink:v1"),
        ("image.repository=host:5000/sink,image.tag=v1", "host:5000/sink:v1"),
        ("image.repository=sink,image.digest=sha256:ab", "sink@sha256:ab"),
        ("image.repository=sink,image.tag=v1,image.digest=sha256:ab", "sink:v1@sha256:ab"),
    ] {
        let objects = render(template(values).arg("--set=config.a=x")).await;
        let pod = &find(&objects, "Deployment", "shop")["spec"]["template"]["spec"];
        assert_eq!(pod["containers"][0]["image"].as_str(), Some(expected));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_check_has_the_login_of_the_sinks_with_or_without_a_migration() {
    for migrates in [true, false] {
        let objects = render(full_template(&format!("migrate.enabled={migrates}"))).await;
        let check = &find(&objects, "Job", "shop-check")["spec"]["template"]["spec"];
        let sink = &find(&objects, "Deployment", "shop")["spec"]["template"]["spec"];

        assert_eq!(check["containers"][0]["envFrom"], sink["containers"][0]["envFrom"]);
        find(&objects, "ServiceAccount", check["serviceAccountName"].as_str().unwrap());
        find(&objects, "Secret", check["volumes"][0]["secret"]["secretName"].as_str().unwrap());
    }
}

/// Prepares a parent chart with the dependency `orders` of the manual, and a second one named `refunds`.
fn parent(values: &str) -> Launch {
    let page = Page::read(MANUAL);
    let block = |start| page.blocks("yaml").into_iter().find(|block| block.starts_with(start)).unwrap();
    let orders = block("dependencies:");
    let refunds = orders.replace("dependencies:", "").replace("orders", "refunds");

    let helm = Launch::new(program("helm"))
        .file("Chart.yaml", &format!("apiVersion: v2\nname: parent\nversion: 1.0.0\n{orders}{refunds}"))
        .file("values.yaml", block("orders:"));
    std::fs::create_dir(helm.path("charts")).unwrap();
    let copy =
        std::process::Command::new("cp").arg("-R").arg(path("")).arg(helm.path("charts/oncesink")).status();
    assert!(copy.unwrap().success());

    helm.args(["template", "shop", ".", "--set=orders.config.a=x", "--set", values])
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_parent_chart_can_have_several_aliases() {
    let one = render(parent("refunds.enabled=false")).await;
    assert_eq!(
        BTreeSet::from_iter(one.iter().map(name)),
        ["shop-orders", "shop-orders-files", "shop-orders-monitor"].into()
    );

    // A dependency without an override keeps the names that it has in an installed release.
    let refunds = "refunds.image=i,refunds.config.a=x";
    let both = render(parent(refunds)).await;
    let expected =
        ["shop", "shop-files", "shop-monitor", "shop-orders", "shop-orders-files", "shop-orders-monitor"];
    assert_eq!(BTreeSet::from_iter(both.iter().map(name)), expected.into());

    let same_name = parent(refunds).arg("--set=orders.nameOverride=");
    output(same_name).await.assert_failure(1, "both name their objects shop. Set nameOverride");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_secrets_contain_the_files() {
    let objects = render(full_template("config.b=password = 'hunter2',files.login=hunter2")).await;

    let of_kind = |kind| objects.iter().filter(move |object| object["kind"].as_str() == Some(kind));
    assert_eq!(Vec::from_iter(of_kind("ConfigMap").map(name)), ["shop-dashboard"]);
    assert_eq!(Vec::from_iter(of_kind("Secret").map(name)), ["shop-files", "shop-job-files"]);
    assert!(of_kind("Secret").all(|secret| secret["data"]["login"].as_str() == Some("aHVudGVyMg==")));
    assert!(!format!("{objects:?}").contains("hunter2"));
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
        ("image=i,config.a=x,migrate.envFromSecrets={shop-job-files}", "a Secret of its own"),
        ("image=i,config.a=x,replica=3", "'replica' not allowed"),
        ("image=i,config.a=x,replicas=two", "/replicas"),
        ("image=i,config.a=x,podMonitor.enable=true", "'enable' not allowed"),
        ("image=i,config.a=x,resources.limit.memory=1Gi", "'limit' not allowed"),
        ("image=i,config.a.toml=x", "/config/a"),
        (r"image=i,config.a=x,files.a\.toml=y", "another file named a.toml"),
        ("image.tag=v1,config.a=x", "image.repository is empty"),
        ("image.repository=i,config.a=x", "image.tag is empty"),
        ("image.repository=i:v1,config.a=x", "Move that to image.tag"),
        ("image.repository=i,image.tag=v1,image.pullPolicy=always,config.a=x", "/image/pullPolicy"),
        ("image=i,config.a=x,enabled=false", "condition: oncesink.enabled"),
        ("image=i,config.a=x,nameOverride=Orders", "/nameOverride"),
        (&format!("image=i,config.a=x,nameOverride={}", "a".repeat(49)), "more than 53 characters"),
        ("image=i,config.a=x,extraVolumeMounts[0].name=a", "mountPath"),
        ("image=i,config.a=x,podDisruptionBudget.maxUnavailable=half", "/maxUnavailable"),
    ] {
        output(template(values)).await.assert_failure(1, message);
    }
}
