//! Tests the first screen of the dashboard, by running its own queries on invented series with `promtool`.
//!
//! Every scenario lasts twenty minutes with one sample a minute, and its incident begins in minute 10.

use std::ops::RangeInclusive;

use oncesink_test_support::prometheus::promtool;
use serde_json::{Value, json};

use super::*;

const WORKING: &str = "Sinks working";
const DOWN: &str = "Sinks down";
const STOPPED: &str = "Stopped partitions";
const STALLS: &str = "Stalls";
const LAG: &str = "Longest lag";
const DEAD_LETTERS: &str = "Dead letters in this time range";
pub(super) const TABLE: &str = "Sinks and partitions with problems";

const ALWAYS_0: &str = "0+0x20";
const ALWAYS_1: &str = "1+0x20";
const THEN_0: &str = "1+0x9 0+0x10";
const THEN_1: &str = "0+0x9 1+0x10";
const ENDS: &str = "1+0x9 stale";
const BEGINS: &str = "_x10 1+0x10";
/// A lag in seconds that grows by a minute each minute.
const GROWS: &str = "0+0x9 0+60x10";

/// The labels of the sink `orders` in production, as the lag exporter knows them.
const GROUP: &str = r#"namespace="production",group="g-orders""#;
/// The labels of that sink in a row of the table.
const SINK: &str = r#"namespace="production",group="g-orders",sink="orders""#;
const PARTITION: &str = r#"topic="t",partition="0""#;

fn dashboard() -> Value {
    serde_json::from_str(&text("grafana/dashboard.json")).unwrap()
}

fn panel(title: &str) -> Value {
    let dashboard = dashboard();
    let panels = dashboard["panels"].as_array().unwrap();
    panels.iter().find(|panel| panel["title"] == title).expect("a panel").clone()
}

/// Returns the titles of the numbers at the top.
pub(super) fn titles_of_numbers() -> Vec<String> {
    let dashboard = dashboard();
    let numbers = dashboard["panels"].as_array().unwrap().iter().filter(|panel| panel["type"] == "stat");
    numbers.map(|panel| panel["title"].as_str().unwrap().to_owned()).collect()
}

/// Returns the query of a panel, with the choice "All" for every variable.
pub(super) fn query(title: &str) -> String {
    let panel = panel(title);
    let query = panel["targets"][0]["expr"].as_str().unwrap();
    let query = query.replace("$__range", "1h");
    query.replace("$cluster", ".*").replace("$namespace", ".*").replace("$group", ".*")
}

/// Returns the colour of a number at the top. A missing number has the colour of the mapping for null.
pub(super) fn colour_of_number(title: &str, number: Option<f64>) -> Value {
    let panel = panel(title);
    let defaults = &panel["fieldConfig"]["defaults"];
    let Some(number) = number else {
        assert_eq!(defaults["mappings"][0]["options"]["match"], "null+nan");
        return defaults["mappings"][0]["options"]["result"]["color"].clone();
    };

    let steps = defaults["thresholds"]["steps"].as_array().unwrap();
    let reached = steps.iter().rfind(|step| step["value"].as_f64().is_none_or(|from| from <= number));
    reached.unwrap()["color"].clone()
}

/// Returns the colour of a state in the table.
fn colour_of_state(state: &str) -> Value {
    let table = panel(TABLE);
    let properties = table["fieldConfig"]["overrides"][0]["properties"].as_array().unwrap();
    let property = |id: &str| &properties.iter().find(|property| property["id"] == id).unwrap()["value"];

    match &property("mappings")[0]["options"][state]["color"] {
        Value::Null => property("color")["fixedColor"].clone(),
        mapped => mapped.clone(),
    }
}

/// Series, and what the panels must show for them.
#[derive(Default)]
struct Scenario {
    series: Vec<Value>,
    expectations: Vec<Value>,
}

impl Scenario {
    fn series(&mut self, name: &str, labels: &str, values: &str) {
        self.series.push(json!({"series": format!("oncesink_{name}{{{labels}}}"), "values": values}));
    }

    /// Adds a process that runs a partition without problems, in the minutes in which `up` is 1.
    fn process(&mut self, namespace: &str, sink: &str, instance: &str, up: &str) {
        let process = format!(r#"namespace="{namespace}",group="g-{sink}",instance="{instance}""#);
        let zero = up.replace("1+", "0+");

        self.series("sink_up", &format!(r#"{process},sink="{sink}""#), up);
        self.series("standstills", &format!(r#"{process},sink="{sink}",cause="table""#), &zero);
        self.series("partition_state", &format!(r#"{process},{PARTITION},state="running""#), up);
        self.series("lag_seconds", &format!("{process},{PARTITION}"), &zero);
    }

    /// Adds the lag exporter's view of `orders`, whose partition has another state from minute 10 on.
    fn monitor(&mut self, members: &str, state: &str, lag: &str) {
        self.series("monitor_up", r#"namespace="production",side="kafka""#, ALWAYS_1);
        self.series("group_members", GROUP, members);
        self.series("group_partition_state", &format!(r#"{GROUP},{PARTITION},state="running""#), ENDS);
        self.series("group_partition_state", &format!(r#"{GROUP},{PARTITION},state="{state}""#), BEGINS);
        self.series("group_lag_seconds", &format!("{GROUP},{PARTITION}"), lag);
    }

    /// Expects a number at the top, or no data, in this colour.
    fn number(&mut self, minutes: RangeInclusive<u32>, title: &str, number: Option<f64>, colour: &str) {
        assert_eq!(colour_of_number(title, number), colour, "{title}: {number:?}");

        let samples = number.map(|number| json!({"labels": "{}", "value": number}));
        self.expect(minutes, title, &Vec::from_iter(samples));
    }

    /// Expects exactly these rows in the table. Each has its other labels, its state and its colour.
    fn rows(&mut self, minutes: RangeInclusive<u32>, rows: &[(&str, &str, &str)]) {
        let samples = rows.iter().map(|&(labels, state, colour)| {
            assert_eq!(colour_of_state(state), colour, "{state}");

            // The table is sorted by this value, so that the red rows come first.
            let rank = if colour == "red" { 2 } else { 1 };
            json!({"labels": format!(r#"{{{labels},state="{state}"}}"#), "value": rank})
        });
        self.expect(minutes, TABLE, &Vec::from_iter(samples));
    }

    fn expect(&mut self, minutes: RangeInclusive<u32>, title: &str, samples: &[Value]) {
        for minute in minutes {
            // Prometheus 2 and 3 disagree about a sample on the very edge of a range.
            let time = format!("{minute}m30s");
            self.expectations.push(json!({"expr": query(title), "eval_time": time, "exp_samples": samples}));
        }
    }

    async fn check(self) {
        let test =
            json!({"interval": "1m", "input_series": self.series, "promql_expr_test": self.expectations});
        let file = json!({"tests": [test]}).to_string();

        let launch = promtool().file("dashboard.yml", &file).args(["test", "rules", "dashboard.yml"]);
        let (code, lines) = launch.run(TIMEOUT).await;
        assert_eq!(code, 0, "{lines:#?}");
    }
}

#[test]
fn the_only_green_number_is_that_of_all_sinks_working() {
    for title in &titles_of_numbers() {
        assert_eq!(colour_of_number(title, None), "orange", "{title}");
        assert_ne!(colour_of_number(title, Some(0.0)), "green", "{title}");
        assert_eq!(colour_of_number(title, Some(1.0)) == "green", title == WORKING, "{title}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_dead_process_is_named_beside_a_healthy_twin() {
    for has_monitor in [false, true] {
        let mut scenario = Scenario::default();
        scenario.process("production", "orders", "a", ENDS);
        scenario.process("staging", "orders", "b", ALWAYS_1);
        if has_monitor {
            scenario.monitor(THEN_0, "no process", GROWS);
        }

        scenario.number(0..=9, WORKING, Some(1.0), "green");
        scenario.number(0..=9, LAG, Some(0.0), "text");
        scenario.rows(0..=9, &[]);

        scenario.number(10..=19, WORKING, Some(0.5), "orange");
        scenario.number(0..=13, DOWN, Some(0.0), "text");
        scenario.rows(10..=13, &[(SINK, "not working", "orange")]);

        let topic = format!(r#"{SINK},topic="t""#);
        let lagging = has_monitor.then_some((topic.as_str(), "lagging", "orange"));
        scenario.number(14..=19, DOWN, Some(1.0), "red");
        scenario.number(18..=18, LAG, has_monitor.then_some(480.0), "orange");
        scenario.rows(18..=18, &Vec::from_iter([(SINK, "down", "red")].into_iter().chain(lagging)));
        scenario.check().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_sink_that_loses_one_of_two_processes_keeps_working() {
    let mut scenario = Scenario::default();
    scenario.process("production", "orders", "a", ENDS);
    scenario.process("production", "orders", "b", ALWAYS_1);

    scenario.number(0..=19, WORKING, Some(1.0), "green");
    scenario.rows(0..=19, &[]);
    scenario.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_process_that_does_not_work_is_named_beside_a_healthy_replica() {
    let mut scenario = Scenario::default();
    scenario.process("production", "orders", "a", ALWAYS_1);
    scenario.series("sink_up", &format!(r#"{SINK},instance="b""#), THEN_0);
    scenario.series("standstills", &format!(r#"{SINK},instance="b",cause="database""#), THEN_1);

    let cause = format!(r#"{SINK},cause="database""#);
    scenario.number(10..=19, STALLS, Some(1.0), "orange");
    scenario.rows(10..=13, &[(SINK, "not working", "orange"), (&cause, "stalled", "orange")]);
    scenario.rows(14..=19, &[(SINK, "down", "red"), (&cause, "stalled", "orange")]);
    scenario.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn all_processes_and_the_monitor_are_dead() {
    let mut scenario = Scenario::default();
    scenario.process("production", "orders", "a", ENDS);
    scenario.process("production", "payments", "b", ENDS);
    scenario.series("monitor_up", r#"namespace="production",side="kafka""#, ENDS);

    let payments = SINK.replace("orders", "payments");
    let monitor = (r#"namespace="production""#, "monitor has no data", "orange");
    scenario.number(10..=19, WORKING, Some(0.0), "orange");
    scenario.number(14..=19, DOWN, Some(2.0), "red");
    scenario.rows(14..=19, &[(SINK, "down", "red"), (&payments, "down", "red"), monitor]);
    for title in [STOPPED, STALLS, LAG] {
        scenario.number(10..=19, title, None, "orange");
    }
    scenario.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_monitor_alone_names_a_group_without_a_process() {
    let mut scenario = Scenario::default();
    scenario.monitor(THEN_0, "no process", ALWAYS_0);

    scenario.number(0..=9, WORKING, Some(1.0), "green");
    scenario.rows(10..=13, &[(GROUP, "not working", "orange")]);
    scenario.number(14..=19, DOWN, Some(1.0), "red");
    scenario.rows(14..=19, &[(GROUP, "down", "red")]);
    scenario.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn without_any_series_every_number_is_unknown() {
    let mut scenario = Scenario::default();

    for title in [WORKING, DOWN, STOPPED, STALLS, LAG, DEAD_LETTERS] {
        scenario.number(0..=0, title, None, "orange");
    }
    scenario.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_stopped_partition_is_named_once() {
    for has_monitor in [false, true] {
        let mut scenario = Scenario::default();
        scenario.process("production", "orders", "a", ALWAYS_1);
        scenario.series(
            "partition_state",
            &format!(r#"{GROUP},instance="a",{PARTITION},state="stopped""#),
            BEGINS,
        );
        scenario.series("standstills", &format!(r#"{SINK},instance="a",cause="stopped""#), THEN_1);
        if has_monitor {
            scenario.monitor(ALWAYS_1, "stopped", ALWAYS_0);
        }

        scenario.number(0..=9, STOPPED, Some(0.0), "text");
        scenario.number(10..=19, STOPPED, Some(1.0), "red");
        scenario.rows(10..=19, &[(&format!("{SINK},{PARTITION}"), "stopped", "red")]);
        scenario.check().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_backlog_is_named_and_counted_once() {
    for has_monitor in [false, true] {
        let mut scenario = Scenario::default();
        let behind = format!(r#"{GROUP},topic="u",partition="0""#);
        scenario.process("production", "orders", "a", ALWAYS_1);
        scenario.series("lag_seconds", &format!(r#"{behind},instance="a""#), GROWS);
        scenario.series("lag_records", &format!(r#"{behind},instance="a""#), "5000+0x20");
        if has_monitor {
            scenario.series("group_lag_seconds", &behind, GROWS);
            scenario.series("group_lag_records", &behind, "5000+0x20");
        }

        let line = json!({"labels": format!(r#"{{{GROUP},topic="u"}}"#), "value": 5000});
        scenario.expect(18..=18, "Lag in records", &[line]);
        scenario.number(12..=12, LAG, Some(120.0), "text");
        scenario.number(18..=18, LAG, Some(480.0), "orange");
        scenario.rows(18..=18, &[(&format!(r#"{SINK},topic="u""#), "lagging", "orange")]);
        scenario.check().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_rollout_is_never_red() {
    // Each has the series of the new process, and the members of the group.
    let overlapping = ("_x9 0 0 1+0x9", ALWAYS_1);
    let with_a_gap = ("_x12 0 1+0x7", "1+0x9 0 0 0 1+0x7");

    for (new_process, members) in [overlapping, with_a_gap] {
        let mut scenario = Scenario::default();
        scenario.process("production", "orders", "old", ENDS);
        scenario.process("production", "orders", "new", new_process);
        scenario.monitor(members, "rebalancing", ALWAYS_0);
        scenario.process("production", "added", "new", "_x12 0 0 1+0x6");

        scenario.number(0..=19, DOWN, Some(0.0), "text");
        scenario.number(0..=19, STOPPED, Some(0.0), "text");
        scenario.rows(10..=10, &[(SINK, "not working", "orange")]);
        scenario.number(14..=19, WORKING, Some(1.0), "green");
        scenario.rows(14..=19, &[]);
        scenario.check().await;
    }
}
