//! `check` judges all records that it reads, and lists each cause of a bad record once.

use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use crate::harness::{Sqlite, TestDatabase, TestPipeline};

/// A sink with the table `t`. Each use of `value` makes one record of 3,000.
async fn pipeline(columns: &str, mapping: &str, value: impl Fn(usize) -> Value) -> TestPipeline<Sqlite> {
    let mut pipeline = TestPipeline::<Sqlite>::create("causes", 1).await;
    if !columns.is_empty() {
        pipeline.schema.execute(&format!("CREATE TABLE t ({columns})")).await;
    }
    pipeline.sink_lines = format!("table = {{ table = 't', {mapping} }}");

    let records = (0..3000).map(|nth| Record::to(0).value(value(nth).to_string()));
    pipeline.kafka.produce(&pipeline.topic, Vec::from_iter(records)).await;
    pipeline
}

/// Runs `check`, and describes each cause by its verdict, its decision, its count and its offset.
async fn causes(pipeline: &TestPipeline<Sqlite>, exit_code: i32) -> Vec<String> {
    let output = pipeline.cli("check --json").await;
    assert_eq!(output.code, exit_code, "{}", output.out);

    let report: Value = serde_json::from_str(&output.out).unwrap();
    let describe = |finding: &Value| {
        let (_, offset) = finding["record"].as_str()?.split_once('@')?;
        let verdict = if finding["ok"] == true { "WARN" } else { "FIX" };
        let decision = finding["decision"].as_str().unwrap_or("error");
        Some(format!("{verdict} {decision} {} at {offset}", finding["records"]))
    };
    report["checks"].as_array().unwrap().iter().filter_map(describe).collect()
}

const ALTERNATIVES: &str = "columns.n = ['value.a', 'value.b']";

fn with_two_decisions(nth: usize) -> Value {
    match nth {
        1000 | 1500 => json!({ "a": null, "b": 1, "x": 9_007_199_254_740_993_u64, "day": "x" }),
        _ => json!({ "a": 1 }),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_decision_of_a_record_is_listed_beside_its_error() {
    let mut pipeline = pipeline("n integer, x real, day integer", ALTERNATIVES, with_two_decisions).await;
    assert_eq!(
        causes(&pipeline, 3).await,
        ["FIX hidden_value 2 at 1000", "FIX changed_number 2 at 1000", "WARN error 2 at 1000"]
    );

    // The error lets `skip` drop these records, so they stop nothing.
    let mapping = pipeline.sink_lines.clone();
    for policy in ["skip", "dead-letter"] {
        pipeline.sink_lines = format!("on_bad_record = '{policy}'\n{mapping}");
        let causes = causes(&pipeline, 0).await;
        assert!(causes.len() == 3 && causes.iter().all(|cause| cause.starts_with("WARN")), "{causes:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_sink_without_lag_is_judged_by_its_recent_records() {
    let value = |nth| if nth == 700 { json!({ "a": null, "b": 1 }) } else { json!({ "a": 1 }) };
    let decided = "columns.n = { from = ['value.a', 'value.b'], coalesce = true }";
    let mut pipeline = pipeline("n integer", decided, value).await;
    pipeline.run_until_end().await;
    assert!(pipeline.cli("check").await.assert_success().contains("3000 records sampled; "));

    pipeline.sink_lines = format!("table = {{ table = 't', {ALTERNATIVES} }}");
    assert_eq!(causes(&pipeline, 0).await, ["WARN hidden_value 1 at 700"]);

    pipeline
        .kafka
        .produce(&pipeline.topic, [1, 700].map(|nth| Record::to(0).value(value(nth).to_string())))
        .await;
    assert_eq!(causes(&pipeline, 3).await, ["FIX hidden_value 2 at 3001"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_a_cause_with_a_statement_fails_and_that_statement_can_be_piped() {
    let value = |nth| match nth {
        1000 => json!({ "n": "many" }),
        2000 => json!({ "n": 1, "coupon": "X" }),
        _ => json!({ "n": 1 }),
    };
    let pipeline = pipeline("n integer", "mode = 'insert'", value).await;
    assert_eq!(causes(&pipeline, 3).await, ["FIX error 1 at 2000", "WARN error 1 at 1000"]);

    for line in ["check --ddl", "check --ddl ledger"] {
        let printed = pipeline.cli(line).await;
        assert!(printed.code == 0 && printed.out.contains("ADD COLUMN \"coupon\""), "{}", printed.out);
    }
    pipeline.schema.execute(&pipeline.cli("check --ddl").await.out).await;
    assert_eq!(causes(&pipeline, 0).await, ["WARN error 1 at 1000"]);
    pipeline.cli("check --ddl other").await.assert_failure(2, "there is no sink \"other\"");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_decisions_for_a_missing_table_are_listed_with_its_statement() {
    let value = |nth| if nth == 900 { json!({ "a": null, "b": 1 }) } else { json!({ "a": 1 }) };
    let pipeline = pipeline("", ALTERNATIVES, value).await;
    assert_eq!(causes(&pipeline, 3).await, ["FIX hidden_value 1 at 900"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_that_follows_from_a_decision_names_it_and_keeps_its_code() {
    let value = |nth| if nth == 40 { json!({ "a": null, "b": 1 }) } else { json!({ "a": 1 }) };
    let pipeline = pipeline("n integer NOT NULL", ALTERNATIVES, value).await;
    assert_eq!(causes(&pipeline, 3).await, ["FIX hidden_value 1 at 40"]);

    let shown = pipeline.cli("preview --limit 50").await.assert_success();
    assert!(shown.contains("(null_in_not_null)") && shown.contains("coalesce = true"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_line_excludes_the_unread_fields_of_all_records() {
    let value = |nth| match nth {
        500 => json!({ "buyer": { "id": 1, "phone": "1" }, "seller": { "id": 2 } }),
        900 => json!({ "buyer": { "id": 1 }, "seller": { "id": 2, "iban": "2" } }),
        _ => json!({ "buyer": { "id": 1 }, "seller": { "id": 2 }, "secret": 3 }),
    };
    let columns = "columns = { b = 'value.buyer.id', s = 'value.seller.id' }";
    let mut pipeline =
        pipeline("b integer, s integer", &format!("{columns}, exclude = ['secret']"), value).await;
    assert_eq!(causes(&pipeline, 3).await, ["FIX unread_field 2 at 500"]);

    let text = pipeline.cli("check").await.out;
    assert!(text.contains(r#"nothing reads "buyer.phone", "seller.iban""#), "{text}");
    let line = text[text.find("exclude = [").unwrap()..].split_inclusive(']').next().unwrap();
    pipeline.sink_lines = format!("table = {{ table = 't', {columns}, {line} }}");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT count(*) || ' ' || sum(b + s) FROM t").await, ["3000 9000"]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn each_mapping_that_lacks_a_decision_about_tombstones_is_named() {
    let mut pipeline = pipeline("n integer", "mode = 'insert'", |_| json!({ "n": 1 })).await;
    pipeline.schema.execute("CREATE TABLE u (n integer)").await;
    pipeline.sink_lines = "table = [{ table = 't' }, { table = 'u' }]".to_owned();
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("1")]).await;

    assert_eq!(causes(&pipeline, 3).await, ["FIX tombstone 1 at 3000"; 2]);
    let text = pipeline.cli("check").await.out;
    assert!(text.contains(" -> t  ") && text.contains(" -> u  "), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn lines_stay_short_with_thirty_tables_and_json_stays_whole() {
    let mut pipeline =
        pipeline("n integer", "mode = 'insert'", |nth| json!({ "type": nth % 10, "n": 1 })).await;
    let table = |nth| format!("CREATE TABLE events_of_type_{nth:02} (n integer);");
    pipeline.schema.execute(&String::from_iter((0..30).map(table))).await;
    let route = |nth| format!("{{ table = 'events_of_type_{nth:02}', when.'value.type' = {nth} }}");
    pipeline.sink_lines = format!("table = [{}]", Vec::from_iter((0..30).map(route)).join(", "));

    let text = pipeline.cli("check").await.assert_success();
    assert!(text.lines().all(|line| line.chars().count() <= 400), "{text}");
    assert!(text.contains("and 25 more") && !text.contains("events_of_type_29"), "{text}");
    assert!(pipeline.cli("check --json").await.assert_success().contains("events_of_type_29"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn skipping_is_not_offered_if_all_waiting_records_are_bad() {
    let pipeline = pipeline("n integer", "mode = 'insert'", |_| json!({ "n": "many" })).await;
    assert_eq!(causes(&pipeline, 3).await, ["FIX error 3000 at 0"]);
    assert!(!pipeline.cli("check").await.out.contains("oncesink skip"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mapped_column_that_an_upsert_lacks_gets_its_statement() {
    let mut pipeline = TestPipeline::<Sqlite>::create("mapped_column", 1).await;
    pipeline.schema.execute("CREATE TABLE t (id integer PRIMARY KEY)").await;
    pipeline.sink_lines =
        "table = { table = 't', mode = 'upsert', delete = 'none', columns.buyer = 'value.buyer.id' }"
            .to_owned();
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("1").value(r#"{"buyer":{"id":7}}"#)]).await;

    pipeline.schema.execute(&pipeline.cli("check --ddl").await.out).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT id || ' ' || buyer FROM t").await, ["1 7"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_that_no_policy_avoids_fails_the_check() {
    let mut pipeline = TestPipeline::<Sqlite>::create("changed_header", 1).await;
    pipeline.schema.execute("CREATE TABLE t (name text, city text, n integer)").await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'\n\
        table = { table = 't', format = 'csv', fields = ['name', 'city', 'n'], header = 'skip' }"
        .to_owned();
    let lines = ["Ada,Ulm,1", "name,city,count", "Bo,Kiel,2"];
    pipeline.kafka.produce(&pipeline.topic, lines.map(|line| Record::to(0).value(line))).await;

    assert_eq!(causes(&pipeline, 3).await, ["FIX csv_header 1 at 1"]);
}
