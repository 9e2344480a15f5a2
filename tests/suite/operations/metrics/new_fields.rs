//! A field without a column shows in a counter, in an event, in `status` and on the status page.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::scrape::Http;
use serde_json::{Value, json};

use super::scrape_until;
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    each_outcome_is_counted_recorded_once_and_listed_for_a_week,
    #[ignore = "slow"]
    processes_together_record_at_most_100_names_of_a_table,
);

const EVENTS: &str = "oncesink_events WHERE kind = 'new_field'";
const IGNORE: &str = "table.unknown_fields = 'ignore'";
const CONTENT: &str = "content-of-the-record";

/// Returns a pipeline whose table also has the JSON column `rest`.
async fn pipeline<P: TestDatabase>(partitions: i32) -> TestPipeline<P> {
    let pipeline = TestPipeline::<P>::create("new_fields", partitions).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN rest json", pipeline.topic)).await;
    pipeline
}

async fn produce<P: TestDatabase>(pipeline: &TestPipeline<P>, values: &[Value]) {
    let records = Vec::from_iter(values.iter().map(|value| Record::to(0).value(value.to_string())));
    pipeline.kafka.produce(&pipeline.topic, records).await;
}

async fn shut_down(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}

/// Waits until the counter has these values for the outcomes collected, ignored and added.
async fn wait_for_counts(http: &Http, expected: [f64; 3]) {
    scrape_until(http, |scrape| {
        let count = |outcome| scrape.sum("oncesink_unknown_fields_total", &[("outcome", outcome)]);
        scrape.sum("oncesink_records_read_total", &[]) > 0.0
            && ["collected", "ignored", "added"].map(count) == expected
    })
    .await;
}

/// Returns the sorted names in the events, each with its outcome.
async fn recorded<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Vec<String> {
    let reasons = pipeline.schema.texts(&format!("SELECT reason FROM {EVENTS}")).await;
    let mut fields = Vec::from_iter(reasons.iter().map(|reason| {
        let event: Value = serde_json::from_str(reason).unwrap();
        format!("{} {}", event["field"].as_str().unwrap(), event["outcome"].as_str().unwrap())
    }));
    fields.sort();
    fields
}

async fn wait_for_events<P: TestDatabase>(pipeline: &TestPipeline<P>, expected: &[&str]) {
    eventually_within(TIMEOUT, || recorded(pipeline), |fields| fields == expected).await;
}

async fn each_outcome_is_counted_recorded_once_and_listed_for_a_week<P: TestDatabase>() {
    const ODD: &str = "<i>'; --\\ @events@ $1 😀\x1b[2J\0";
    const STORED: &str = r"<i>'; --\ @events@ $1 😀\u{1b}[2J\u{0} ignored";
    let mut pipeline = pipeline::<P>(1).await;

    pipeline.sink_lines = "table = { unknown_fields = 'column:rest', exclude = ['card'] }".into();
    let value = json!({"seq": 1, "coupon": CONTENT, "card": 1});
    produce(&pipeline, &[value.clone(), value]).await;
    pipeline.run_until_end().await;
    assert_eq!(recorded(&pipeline).await, ["coupon collected"]);

    pipeline.sink_lines = "table.unknown_fields = 'add'".into();
    let fields = json!([{"field": "seq", "type": "int64"}, {"field": "berth", "type": "string"}]);
    let schema = json!({"type": "struct", "fields": fields});
    produce(&pipeline, &[json!({"schema": schema, "payload": {"seq": 2, "berth": CONTENT}})]).await;
    let process = pipeline.run();
    wait_for_counts(&Http::of(&process).await, [0.0, 0.0, 1.0]).await;
    wait_for_events(&pipeline, &["berth added", "coupon collected"]).await;
    shut_down(process).await;

    pipeline.sink_lines = IGNORE.into();
    produce(&pipeline, &[json!({"seq": 3, "coupon": CONTENT, ODD: CONTENT})]).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    wait_for_counts(&http, [0.0, 2.0, 0.0]).await;
    wait_for_events(&pipeline, &[STORED, "berth added", "coupon collected"]).await;

    let page = eventually_within(TIMEOUT, async || http.get("/").await.1, |page| page.contains("&lt;i&gt;"));
    let page = page.await;
    assert!(page.contains("<bdi>&quot;coupon&quot;</bdi>") && !page.contains("<i>'"), "{page}");
    let served: Value = serde_json::from_str(&http.get("/status").await.1).unwrap();
    assert_eq!(served["sinks"][0]["new_fields"][1]["field"], "berth");
    assert!(served["problems"] == json!([]) && served["events"] == json!([]), "{served}");

    let status = pipeline.cli("status --check").await.assert_success();
    for listed in
        ["1 new field in the last 7 days", "collected): \"coupon\"", "added): \"berth\"", "<i>'; --"]
    {
        assert!(status.contains(listed), "{status}");
    }
    let events = pipeline.cli("events").await.assert_success();
    for text in [page, status, events] {
        assert!(!text.contains(CONTENT) && !text.contains(['\x1b', '\0']), "{text}");
    }

    let age = "UPDATE oncesink_events SET at = '2020-01-01 00:00:00' WHERE reason NOT LIKE '%berth%'";
    pipeline.schema.execute(age).await;
    let status: Value = serde_json::from_str(&pipeline.cli("status --json").await.assert_success()).unwrap();
    let listed = status[0]["new_fields"].as_array().unwrap();
    assert!(
        listed.len() == 1 && listed[0]["field"] == "berth" && listed[0]["outcome"] == "added",
        "{status}"
    );
}

async fn processes_together_record_at_most_100_names_of_a_table<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>(2).await;
    pipeline.sink_lines = IGNORE.into();
    let wide = |prefix: &str, count: usize| {
        let fields = (0..count).map(|nth| (format!("{prefix}{nth}"), json!(1)));
        Value::Object(fields.chain([("seq".to_owned(), json!(1))]).collect())
    };

    produce(&pipeline, &[wide("a", 60), wide(&"long".repeat(1000), 2)]).await;
    pipeline.run_until_end().await;
    let first = recorded(&pipeline).await;
    assert_eq!((first.len(), &first[60]), (61, &format!("{} ignored", "long".repeat(25))));

    // Only one process may write a SQLite file.
    let count = if P::KIND == "sqlite" { 1 } else { 2 };
    let processes = Vec::from_iter((0..count).map(|_| pipeline.run()));
    let owners = || pipeline.schema.number("SELECT count(DISTINCT owner) FROM kafka_offsets");
    eventually_within(TIMEOUT, owners, |owners| *owners == count).await;

    let records = [(0, wide("b", 20_000)), (1, wide("c", 20_000))];
    let records = records.map(|(partition, value)| Record::to(partition).value(value.to_string()));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.wait_for_rows(4).await;
    for process in processes {
        shut_down(process).await;
    }

    let mut all = recorded(&pipeline).await;
    assert_eq!(all.len(), 100);
    all.dedup();
    assert!(all.len() == 100 && first.iter().all(|field| all.contains(field)), "{all:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_written_while_events_cannot_be_stored() {
    let mut pipeline = pipeline::<Schema>(1).await;
    pipeline.sink_lines = IGNORE.into();
    let refuse = "ALTER TABLE oncesink_events ADD CONSTRAINT refused CHECK (kind <> 'new_field')";
    pipeline.schema.execute(refuse).await;

    produce(&pipeline, &[json!({"seq": 1, "a": 1})]).await;
    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("new fields cannot be recorded"), TIMEOUT).await;
    produce(&pipeline, &[json!({"seq": 2, "b": 1})]).await;
    pipeline.wait_for_rows(2).await;
    assert_eq!(pipeline.schema.count(EVENTS).await, 0);

    pipeline.schema.execute("ALTER TABLE oncesink_events DROP CONSTRAINT refused").await;
    wait_for_events(&pipeline, &["a ignored", "b ignored"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_the_fields_that_nothing_reads_are_counted() {
    let customer = json!({"seq": 1, "customer": {"id": 7, "email": "e", "card": "c"}, "gift": {"a": 1}});
    let no_customer = json!({"seq": 2, "customer": null});
    let by_path = "columns.amount = 'value.customer.id', exclude = ['customer.card']";
    let order = json!({"kind": "a", "shop": 1, "lines": [{"seq": 1, "size": 1}, {"seq": 2, "size": 2}]});
    let change =
        json!({"op": "c", "ts_ms": 1, "source": {"db": "d"}, "before": null, "after": {"seq": 1, "x": null}});

    let cases = [
        (
            format!("{{ unknown_fields = 'ignore', {by_path} }}"),
            vec![customer.clone(), no_customer.clone(), customer.clone()],
            [0.0, 4.0, 0.0],
            vec!["customer.email ignored", "gift ignored"],
        ),
        (
            format!("{{ unknown_fields = 'column:rest', {by_path} }}"),
            vec![customer.clone(), no_customer, customer],
            [4.0, 0.0, 0.0],
            vec!["customer.email collected", "gift collected"],
        ),
        (
            "{ unknown_fields = 'ignore', flatten = '_' }".to_owned(),
            vec![json!({"partition": {"id": 1, "name": "n"}}), json!({"partition": null})],
            [0.0, 1.0, 0.0],
            vec!["partition.name ignored"],
        ),
        (
            "{ unknown_fields = 'ignore', rows = 'value.lines', when.'value.kind' = 'a' }".to_owned(),
            vec![order.clone()],
            [0.0, 3.0, 0.0],
            vec!["size ignored", "value.shop ignored"],
        ),
        (
            "[{ unknown_fields = 'ignore', columns.note = 'value.kind' }, \
              { table = 'other', unknown_fields = 'ignore', rows = 'value.lines' }]"
                .to_owned(),
            vec![order],
            [0.0, 3.0, 0.0],
            vec!["shop ignored", "size ignored"],
        ),
        (
            "{ unknown_fields = 'ignore', format = 'debezium', mode = 'insert' }".to_owned(),
            vec![change],
            [0.0, 1.0, 0.0],
            vec!["x ignored"],
        ),
        (
            "{ unknown_fields = 'ignore', columns.rest = 'value' }".to_owned(),
            vec![json!({"seq": 1, "stored": 1})],
            [0.0, 0.0, 0.0],
            vec![],
        ),
    ];

    for (mapping, values, counts, fields) in cases {
        let mut pipeline = pipeline::<Schema>(1).await;
        pipeline.schema.execute("CREATE TABLE other (seq bigint)").await;
        pipeline.sink_lines = format!("table = {mapping}");
        produce(&pipeline, &values).await;

        let process = pipeline.run();
        wait_for_counts(&Http::of(&process).await, counts).await;
        shut_down(process).await;
        assert_eq!(recorded(&pipeline).await, fields, "{mapping}");
    }
}
