//! The flags, JSON members, metrics and options in `lists/` still exist. The command may have more.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use oncesink::internal::metrics::catalog;
use oncesink::metrics::{MetricKind, PartitionMetrics, render};
use oncesink_cli::Exit;
use oncesink_test_support::process::{Launch, program};
use serde_json::Value;

use super::events::Events;
use super::monitor::served;
use super::operations::Operations;
use super::session::Session;
use super::{recorded, version_to_record};
use crate::harness::TIMEOUT;

/// Asserts that every line of a list is still there. Under `scripts/record`, it adds the new lines to the list.
pub(super) fn compare(name: &str, now: &BTreeSet<String>) {
    let path = recorded("lists").join(name);
    let text = fs::read_to_string(&path).unwrap_or_default();
    let listed: BTreeSet<String> = text.lines().map(str::to_owned).collect();

    if version_to_record().is_some() {
        let all: String = listed.union(now).map(|line| format!("{line}\n")).collect();
        fs::write(&path, all).expect("writing the list");
    } else {
        assert!(!listed.is_empty(), "{} is missing", path.display());
    }

    let now: BTreeSet<String> = now.iter().map(|line| without_value_name(name, line)).collect();
    let lost = Vec::from_iter(listed.iter().filter(|line| !now.contains(&without_value_name(name, line))));
    assert!(lost.is_empty(), "{name}: released, and not there any more: {lost:#?}");
}

/// Scripts depend on an option taking a value, but not on the name that the help gives that value.
fn without_value_name(list: &str, line: &str) -> String {
    match (list, line.split_once('<'), line.rsplit_once('>')) {
        ("flags", Some((before, _)), Some((_, after))) => format!("{before}<>{after}"),
        _ => line.to_owned(),
    }
}

/// Collects the arguments and flags of a command and of its subcommands from their help.
async fn flags(verb: &str, found: &mut BTreeSet<String>) {
    let line = format!("{verb} --help");
    let (code, lines) = Launch::new(program()).args(line.split_whitespace()).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    let (mut section, mut option) = (String::new(), String::new());
    for line in lines.iter().map(|line| line.text.as_str()) {
        let word = line.split_whitespace().next().unwrap_or_default();
        // Some commands list their flags under several headings.
        let has_flags = !["Commands:", "Arguments:", "Examples:"].contains(&section.as_str());

        if line.is_empty() {
            continue;
        } else if !line.starts_with(' ') {
            section = line.to_owned();
        } else if section == "Commands:"
            && line.starts_with("  ")
            && !line.starts_with("   ")
            && word != "help"
        {
            Box::pin(flags(format!("{verb} {word}").trim(), found)).await;
        } else if section == "Arguments:" && word.starts_with(['[', '<']) {
            // One that must be given may be left out later.
            found.insert(format!("{verb} {}", word.replace(['[', '<', ']', '>'], "")).trim().to_owned());
        } else if has_flags && line.trim_start().starts_with("- ") {
            let value = line.trim_start_matches([' ', '-']).split(':').next().unwrap_or_default();
            found.insert(format!("{verb} {option}: {value}"));
        } else if has_flags && word.starts_with('-') {
            let words = line.split_whitespace().take_while(|word| word.starts_with(['-', '<']));
            option = words.filter(|word| !word.ends_with(',')).collect::<Vec<_>>().join(" ");
            found.insert(format!("{verb} {option}").trim().to_owned());
        }
    }
}

/// The released flags that the help hides, each with a command line that uses it.
const HIDDEN_FLAGS: [(&str, &str); 5] = [
    ("config --resolved", "config --resolved"),
    ("dead-letters discard --why", "dead-letters discard --why known"),
    ("dead-letters discard --why <TEXT>", "dead-letters discard --why known"),
    ("dead-letters list --reason <CODE>", "dead-letters list --reason invalid_json"),
    ("dead-letters replay --reason <CODE>", "dead-letters replay --reason invalid_json"),
];

#[tokio::test(flavor = "multi_thread")]
async fn commands_and_flags_stay() {
    let mut found = BTreeSet::new();
    flags("", &mut found).await;

    for (flag, line) in HIDDEN_FLAGS {
        // An unknown flag is an error even if `--help` follows it.
        let (code, lines) = Launch::new(program()).args(line.split(' ')).arg("--help").run(TIMEOUT).await;
        assert_eq!(code, 0, "{line}: {lines:?}");
        found.insert(flag.to_owned());
    }

    compare("flags", &found);
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_for_machines_exit_codes_and_routes_stay() {
    let mut session = Session::new("postgres").await;
    session.whole().await;
    session.status().await;
    compare("answers", &session.said);
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_about_dead_letters_the_inbox_and_the_relay_stay() {
    let mut events = Events::new("postgres", oncesink_test_support::unique("released")).await;
    events.whole().await;
    compare("answers-events", &events.said);
    let awaited = [
        "oncesink_group_dead_letters",
        "oncesink_group_lag_seconds",
        "oncesink_group_log_start_offset",
        "oncesink_group_members",
        "oncesink_group_outbox_seconds",
    ];
    compare("monitor", &served(events.launch("monitor --interval 1"), &awaited).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn answers_of_the_operator_commands_stay() {
    for kind in ["postgres", "redis"] {
        let mut scenario = Operations::new(kind, oncesink_test_support::unique("released")).await;
        scenario.fill().await;
        scenario.history().await;
        scenario.finish().await;
        compare(&format!("answers-operations-{kind}"), &scenario.answers);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_option_resolves_to_the_same_value() {
    let mut found = BTreeSet::new();
    for entry in fs::read_dir(recorded("options")).expect("the folder") {
        let entry = entry.expect("an entry");
        let options = resolved(&entry.path()).await;
        found.extend(options.iter().map(|option| format!("{}: {option}", entry.file_name().display())));
    }

    compare("options", &found);
}

async fn resolved(file: &Path) -> BTreeSet<String> {
    let text = fs::read_to_string(file).expect("the file");
    let launch = Launch::new(program()).file("oncesink.toml", &text).env("PASSWORD", "x");
    let launch = launch
        .file(
            "address.avsc",
            r#"{"type":"record","name":"Address","fields":[{"name":"city","type":"string"}]}"#,
        )
        .file("order.avsc", r#"{"type":"record","name":"Order","fields":[{"name":"to","type":"Address"}]}"#)
        .file("key.proto", r#"syntax = "proto3"; message Key { int64 id = 1; }"#);
    let (code, lines) = launch.args(["config", "--resolved", "--json"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    let told = |key: &Value| {
        let path: Vec<&str> =
            key["path"].as_array().expect("names").iter().filter_map(Value::as_str).collect();
        format!("{} = {}", path.join("."), key["value"])
    };
    let keys: Vec<Value> = serde_json::from_str(&lines[0].text).expect("a list");
    keys.iter().map(told).collect()
}

#[test]
fn reason_codes_stay() {
    compare("reason-codes", &oncesink::BadRecord::codes().map(str::to_owned).collect());
}

#[test]
fn metrics_and_their_labels_stay() {
    let listed = catalog().into_iter().flat_map(|(_, metrics)| metrics).map(|metric| {
        let kind = match metric.kind {
            MetricKind::Counter => "counter",
            MetricKind::Gauge => "gauge",
            MetricKind::Histogram(_) => "histogram",
        };
        format!("{} {kind} {}", metric.name, metric.labels.join(" "))
    });
    let mut found: BTreeSet<String> = listed.collect();
    let series = PartitionMetrics {
        group: "g".to_owned(),
        topic: "t".to_owned(),
        partition: 0,
        lag_records: Some(1),
        lag_readable_records: Some(2),
        lag_seconds: Some(3.0),
        stored_offset: Some(4),
        high_watermark: Some(5),
        last_stable_offset: Some(6),
        log_start_offset: Some(7),
        buffered_records: 8,
        state: "running",
    };
    let lines = render(&[series]);
    found.extend(lines.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned));
    compare("metrics", &found);
}

#[test]
fn exit_codes_stay() {
    let codes =
        [Exit::Done, Exit::Refused, Exit::Configuration, Exit::Preflight, Exit::Fatal, Exit::DrainPassed];
    assert_eq!(codes.map(|code| code as u8), [0, 1, 2, 3, 4, 5]);
}
