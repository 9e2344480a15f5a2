//! Tests the alert rules and the dashboard against a real Prometheus server.

use oncesink_test_support::documents::Page;
use oncesink_test_support::prometheus::{Prometheus, promtool};
use regex::Regex;
use serde_json::Value;

use super::*;
use crate::harness::AllClientsPipeline;

const RULES: &str = "prometheus/rules.yml";
const TESTS: &str = "prometheus/rules.test.yml";
const GRACE_TESTS: &str = "prometheus/grace.test.yml";
const SHARED_TESTS: &str = "prometheus/shared.test.yml";

async fn wait_for_data(prometheus: &Prometheus, query: &str) {
    let run_query = async || (query.to_owned(), prometheus.query(query).await);
    eventually_within(TIMEOUT, run_query, |(_, numbers)| !numbers.is_empty()).await;
}

/// Waits until the alert is pending or firing.
async fn wait_for_alert(prometheus: &Prometheus, name: &str) {
    wait_for_data(prometheus, &format!("ALERTS{{alertname='Oncesink{name}'}}")).await;
}

/// Returns the titles of the panels that show a warning colour. In the table, every row has one.
async fn panels_with_warnings(prometheus: &Prometheus) -> Vec<String> {
    let mut titles = Vec::new();
    for title in dashboard::titles_of_numbers() {
        let number = prometheus.query(&dashboard::query(&title)).await.first().copied();
        let colour = dashboard::colour_of_number(&title, number);
        if colour != "text" && colour != "green" {
            titles.push(title);
        }
    }

    if !prometheus.query(&dashboard::query(dashboard::TABLE)).await.is_empty() {
        titles.push(dashboard::TABLE.to_owned());
    }
    titles
}

#[test]
fn every_grouping_and_every_join_keeps_the_cluster_and_the_namespace() {
    let label_list = Regex::new(r"\b(?:by|on) ?\(([^)]*)").unwrap();

    for file in [RULES, "grafana/dashboard.json"] {
        let text = text(file);
        assert!(label_list.is_match(&text));
        for found in label_list.captures_iter(&text) {
            assert!(found[1].starts_with("cluster, namespace"), "{file}: {}", &found[0]);
        }
    }
}

#[test]
fn every_panel_shows_only_the_selected_clusters_and_namespaces() {
    let dashboard: Value = serde_json::from_str(&text("grafana/dashboard.json")).unwrap();

    for panel in dashboard["panels"].as_array().unwrap() {
        for target in panel["targets"].as_array().unwrap() {
            let query = target["expr"].as_str().unwrap();
            let filters = query.matches(r#"{cluster=~"$cluster", namespace=~"$namespace""#);
            assert_eq!(filters.count(), query.matches("oncesink_").count(), "{query}");

            if panel["type"] == "timeseries" {
                assert!(query.contains("by (cluster, namespace"), "{query}");
                assert!(target["legendFormat"].as_str().unwrap().starts_with("{{cluster}} {{namespace}}"));
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn promtool_checks_and_tests_every_rule() {
    for (subcommand, file) in
        [("check", RULES), ("test", TESTS), ("test", GRACE_TESTS), ("test", SHARED_TESTS)]
    {
        let (code, lines) =
            promtool().args([subcommand, "rules", path(file).to_str().unwrap()]).run(TIMEOUT).await;
        assert_eq!(code, 0, "{lines:#?}");
    }

    for alert in values(&text(RULES), "- alert: ") {
        assert!(values(&text(TESTS), "- alertname: ").contains(&alert), "{alert} has no test");
        assert!(text(GRACE_TESTS).contains(&format!("{alert:?}")), "{alert} has no test of a short incident");
        assert!(text(SHARED_TESTS).contains(&format!("{alert:?}")), "{alert} has no test with a twin");
        assert!(
            Page::read("docs/operations/monitoring.md").text.contains(alert),
            "{alert} is not in the manual"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_dashboard_has_data_for_a_healthy_sink() {
    let mut clients = AllClientsPipeline::new(TestPipeline::new("dashboard", 1).await).await;
    clients.pipeline.sink_lines = "on_bad_record = 'dead-letter'".to_owned();
    let process = clients.command("run").start();
    clients.send_and_verify(&process).await;

    let monitor = clients.command("monitor").start();
    let targets = [&Http::of(&process).await, &Http::of(&monitor).await];
    let prometheus = Prometheus::scraping(&targets, &path(RULES)).await;
    wait_for_data(&prometheus, "sum(up) == 2").await;
    clients.send_and_verify(&process).await;

    // These targets have neither label, and the choice "All" must still match them.
    let dashboard = text("grafana/dashboard.json").replace("$cluster", ".*").replace("$namespace", ".*");
    let dashboard: Value = serde_json::from_str(&dashboard).unwrap();
    let panels = dashboard["panels"].as_array().unwrap();
    let lists_problems = ["Sinks and partitions with problems", "Stalls by cause"];
    let others = panels.iter().filter(|panel| !lists_problems.iter().any(|title| panel["title"] == *title));
    let targets = Vec::from_iter(others.flat_map(|panel| panel["targets"].as_array().unwrap()));
    assert!(targets.len() > 20);
    for target in targets {
        let query = target["expr"].as_str().unwrap().replace("$group", &clients.pipeline.topic);
        wait_for_data(&prometheus, &query.replace("$__rate_interval", "5m").replace("$__range", "1h")).await;
    }

    for variable in &dashboard["templating"]["list"].as_array().unwrap()[1..] {
        assert_eq!(variable["allValue"], ".*");

        let label = format!(", {})", variable["name"].as_str().unwrap());
        let query = variable["query"].as_str().unwrap().trim_start_matches("label_values(");
        wait_for_data(&prometheus, query.strip_suffix(&label).unwrap()).await;
    }

    // Tests with invented series would not notice a metric name that the command does not export.
    let metric_name = Regex::new(r"(?:partition:)?oncesink_[a-z_:]+").unwrap();
    for name in metric_name.find_iter(&(text(RULES) + &text("grafana/dashboard.json"))) {
        wait_for_data(&prometheus, name.as_str()).await;
    }
    wait_for_data(&prometheus, "absent(ALERTS)").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_sink_with_the_default_settings_has_no_warning_colour_until_it_stops() {
    let mut pipeline = TestPipeline::new("no_warning", 1).await;
    let sink = pipeline.run();
    let monitor = pipeline.command(&["monitor", "--interval", "1"]).start();
    let of_sink = Http::of(&sink).await;
    let servers = [
        Prometheus::start(&of_sink, &path(RULES)).await,
        Prometheus::scraping(&[&of_sink, &Http::of(&monitor).await], &path(RULES)).await,
    ];
    wait_for_data(&servers[1], "oncesink_group_members == 1").await;

    // The topic has never had a record.
    for prometheus in &servers {
        eventually_within(TIMEOUT, async || panels_with_warnings(prometheus).await, Vec::is_empty).await;
    }

    pipeline.produce(10).await;
    for prometheus in &servers {
        wait_for_data(prometheus, "sum(oncesink_records_written_total) == 10").await;
        eventually_within(TIMEOUT, async || panels_with_warnings(prometheus).await, Vec::is_empty).await;
    }

    send_bad_record(&pipeline).await;
    for prometheus in &servers {
        let has_table = |titles: &Vec<String>| titles.iter().any(|title| title == dashboard::TABLE);
        eventually_within(TIMEOUT, async || panels_with_warnings(prometheus).await, has_table).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_bad_record_before_the_first_scrape_raises_an_alert() {
    for (policy, counter, alert) in [
        ("dead-letter", "oncesink_records_dead_lettered_total", "DeadLetters"),
        ("skip", "oncesink_bad_records_skipped_total", "BadRecordsSkipped"),
    ] {
        let mut pipeline = TestPipeline::new("first_letter", 1).await;
        pipeline.sink_lines = format!("on_bad_record = '{policy}'");
        pipeline.produce(5).await;
        send_bad_record(&pipeline).await;

        let process = pipeline.run();
        let http = Http::of(&process).await;
        http.scrape_until(TIMEOUT, |scrape| scrape.sum(counter, &[]) == 1.0).await;

        wait_for_alert(&Prometheus::start(&http, &path(RULES)).await, alert).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn real_failures_raise_their_alerts() {
    let mut pipeline = TestPipeline::new("alerts", 1).await;
    pipeline.produce(1).await;
    let process = pipeline.run();
    let prometheus = Prometheus::start(&Http::of(&process).await, &path(RULES)).await;
    pipeline.wait_for_all_rows().await;

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO away", pipeline.topic)).await;
    pipeline.produce(1).await;
    wait_for_alert(&prometheus, "Blocked").await;
    pipeline.schema.execute(&format!("ALTER TABLE away RENAME TO \"{}\"", pipeline.topic)).await;
    pipeline.wait_for_all_rows().await;

    send_bad_record(&pipeline).await;
    pipeline.produce(10).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    for alert in ["PartitionStopped", "SinkDown", "RetentionNear"] {
        wait_for_alert(&prometheus, alert).await;
    }

    process.kill9();
    wait_for_alert(&prometheus, "SinkGone").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_monitor_raises_its_alerts_for_a_killed_sink() {
    let mut pipeline = TestPipeline::new("monitor_alerts", 1).await;
    pipeline.kafka_lines = "session.timeout.ms = 3000".to_owned();
    pipeline.produce(1).await;
    let sink = pipeline.run();
    let monitor = pipeline.command(&["monitor", "--interval", "1"]).start();
    pipeline.wait_for_all_rows().await;
    sink.kill9();

    let prometheus = Prometheus::start(&Http::of(&monitor).await, &path(RULES)).await;
    wait_for_data(&prometheus, "oncesink_group_lag_records == 0").await;

    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("{}").timestamp(1_000_000)]).await;
    for alert in ["GroupNoProcess", "GroupLagGrowing", "GroupLag"] {
        wait_for_alert(&prometheus, alert).await;
    }

    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    wait_for_alert(&prometheus, "RetentionNear").await;

    pipeline.schema.execute("ALTER TABLE kafka_offsets RENAME TO away").await;
    wait_for_alert(&prometheus, "MonitorBlind").await;

    monitor.kill9();
    wait_for_alert(&prometheus, "MonitorGone").await;
}
