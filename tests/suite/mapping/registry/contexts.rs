//! Contexts, encrypted fields and hidden ids. Apicurio has none of these, so the registries here are
//! stand-ins.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use oncesink_test_support::eventually_within;
use oncesink_test_support::web::{Answer, Request, serve};

use super::*;
use crate::harness::TestDatabase;

/// The answer for a schema with the two columns of the table, in this order.
fn schema(names: [&str; 2], rules: serde_json::Value) -> Answer {
    let fields = names.map(|name| json!({ "name": name, "type": "int" }));
    let schema = json!({ "type": "record", "name": "Row", "fields": fields });
    Some((200, json!({ "schema": schema.to_string(), "ruleSet": rules }).to_string()))
}

fn right_schema() -> Answer {
    schema(["partition_id", "seq"], json!(null))
}

/// A sink whose partition has one record of each of these schemas.
async fn pipeline(ids: &[u32], registry: impl Fn(&Request) -> Answer + Send + 'static) -> TestPipeline {
    let mut pipeline = TestPipeline::new("contexts", 1).await;
    pipeline.kafka_lines = section(&serve(None, registry));
    let all = ids.iter().zip(0..).flat_map(|(id, seq)| records(*id, 0, seq..seq + 1));
    pipeline.kafka.produce(&pipeline.topic, Vec::from_iter(all)).await;
    pipeline.add_produced(ids.len() as i64);
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn records_are_read_with_the_schema_of_their_own_context() {
    let pipeline = pipeline(&[1, 1, 1], |request| match request.get("subject") {
        subject if subject.starts_with("contexts") && subject.ends_with("-value") => right_schema(),
        _ => schema(["seq", "partition_id"], json!(null)),
    })
    .await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn encrypted_fields_are_only_stored_when_their_rule_is_ignored() {
    let rules = json!({ "domainRules": [{ "name": "pii", "type": "ENCRYPT", "tags": ["PII"] }] });
    let mut pipeline = pipeline(&[1, 1], move |_| schema(["partition_id", "seq"], rules.clone())).await;
    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert!(code == 4 && lines.iter().any(|line| line.text.contains("(ENCRYPT)")), "{code}: {lines:#?}");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);
    pipeline.kafka_lines += "ignore_rules = [\"pii\"]\n";
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_stops_at_a_hidden_id_and_resumes_by_itself_when_the_registry_has_it() {
    let is_available = Arc::new(AtomicBool::new(false));
    let has_it = Arc::clone(&is_available);
    let pipeline = pipeline(&[1, 2, 1], move |request| match &*request.route {
        "GET /subjects" => Some((200, "[\"a\"]".to_owned())),
        "GET /schemas/ids/1" => right_schema(),
        "GET /schemas/ids/2" if has_it.load(Ordering::Relaxed) => right_schema(),
        _ => Some((403, r#"{"error_code":403}"#.to_owned())),
    })
    .await;
    let process = pipeline.run();
    let state = || pipeline.schema.texts("SELECT coalesce(state, '') FROM kafka_offsets");
    eventually_within(TIMEOUT, state, |states| *states == ["stopped"]).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 1, "the record before it is written");
    is_available.store(true, Ordering::Relaxed);
    pipeline.wait_for_all_rows().await;
    eventually_within(TIMEOUT, state, |states| *states == ["running"]).await;
    assert_eq!(process.text().matches("stopped: unknown_schema").count(), 1, "{}", process.text());
}

/// A sink with `on_bad_record = "skip"`. Its registry answers with this status for the schema of the second
/// record, until the returned flag is set.
async fn skipping_pipeline(status: u16, login: &str) -> (TestPipeline, Arc<AtomicBool>) {
    let is_granted = Arc::new(AtomicBool::new(false));
    let may_read = Arc::clone(&is_granted);
    let mut pipeline = pipeline(&[1, 2, 1], move |request| match &*request.route {
        "GET /subjects" => Some((200, "[\"a\"]".to_owned())),
        "GET /schemas/ids/1" => right_schema(),
        "GET /schemas/ids/2" if may_read.load(Ordering::Relaxed) => right_schema(),
        _ => Some((status, json!({ "error_code": if status == 404 { 40403 } else { 403 } }).to_string())),
    })
    .await;
    let (anonymous, _) = pipeline.kafka_lines.split_once("username").unwrap();
    pipeline.kafka_lines = format!("{anonymous}{login}\nunknown_schema_wait = '1 s'\n");
    pipeline.sink_lines = "on_bad_record = 'skip'".to_owned();
    (pipeline, is_granted)
}

#[tokio::test(flavor = "multi_thread")]
async fn skip_does_not_drop_a_record_whose_schema_may_be_hidden() {
    let stops_and_resumes = async |status, login| {
        let (pipeline, is_granted) = skipping_pipeline(status, login).await;
        let process = pipeline.run();
        process.wait_for_line(|line| line.text.contains("The record is not skipped"), TIMEOUT).await;
        assert_eq!(pipeline.stored_offset(0).await, 1);
        is_granted.store(true, Ordering::Relaxed);
        pipeline.wait_for_all_rows().await;
    };
    tokio::join!(
        stops_and_resumes(403, ""),
        stops_and_resumes(404, "username = 'sink'\npassword = 'test'"),
        stops_and_resumes(404, "token = 'test'"),
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_operator_can_skip_a_record_whose_schema_may_be_hidden() {
    let (pipeline, _) = skipping_pipeline(403, "").await;
    assert_eq!(pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await.0, 4);
    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    assert!(code == 3 && lines.iter().any(|line| line.text.contains("cannot continue")), "{lines:#?}");
    let partition = format!("{}/0", pipeline.topic);
    let (code, lines) =
        pipeline.command(&["skip", &partition, "--expect", "1", "--reason", "test"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:#?}");
    pipeline.run_until_end().await;
    assert_eq!((pipeline.schema.count(&pipeline.topic).await, pipeline.stored_offset(0).await), (2, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn skip_drops_a_record_whose_schema_is_unknown_to_a_registry_without_logins() {
    let (pipeline, _) = skipping_pipeline(404, "").await;
    pipeline.run_until_end().await;
    assert_eq!((pipeline.schema.count(&pipeline.topic).await, pipeline.stored_offset(0).await), (2, 3));
}
