//! Fields that the mapping does not use are reported, at any depth.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::{Line, Process};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{eventually, eventually_within};

use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    a_sink_does_not_start_if_its_first_records_are_all_bad,
    #[ignore = "slow"]
    too_many_bad_records_stop_a_partition_until_it_is_resumed,
);

/// Returns a record with a field `colour`, for which the table has no column.
fn record_with_extra_field(partition: i32, seq: i64) -> Record {
    Record::to(partition).value(row(partition, seq).replacen('{', "{\"colour\":\"hunter2\",", 1))
}

async fn wait_for_log(process: &Process, words: &[&str]) -> String {
    let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    let found = move |line: &Line| words.iter().all(|word| line.text.contains(word));
    process.wait_for_line(found, TIMEOUT).await.text
}

async fn stop(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}

/// Otherwise, a wrong mapping would quickly turn a whole topic into dead letters, and the run would succeed.
async fn a_sink_does_not_start_if_its_first_records_are_all_bad<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("all_bad", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline
        .kafka
        .produce(&pipeline.topic, (0..30).map(|seq| record_with_extra_field(0, seq)).collect::<Vec<_>>())
        .await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    assert_eq!(code, 3, "{text}");
    assert!(text.contains("the first 20 records of topic") && text.contains("colour"), "{text}");
    assert!(!text.contains("hunter2"), "the output contains a record's value: {text}");
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0);

    pipeline.sink_lines.push_str("\nbad_records_max = \"none\"");
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 30, "the limit is disabled");
    let by_column = "SELECT count(*) FROM oncesink_dead_letters WHERE reason = 'unknown_field' AND target_column = 'colour'";
    assert_eq!(pipeline.schema.number(by_column).await, 30, "each dead letter must name the field");
}

/// The partition stays stopped, and is still reported, after a restart. Once an operator has fixed the table
/// and resumed the partition, each remaining record is written once.
async fn too_many_bad_records_stop_a_partition_until_it_is_resumed<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("flood", 2).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nbad_records_max = 20\nwriters = 1".to_owned();
    pipeline.produce(5).await;
    let process = pipeline.run();
    pipeline.wait_for_rows(10).await;

    pipeline
        .kafka
        .produce(&pipeline.topic, (5..105).map(|seq| record_with_extra_field(0, seq)).collect::<Vec<_>>())
        .await;
    let partition = format!("{}/0", pipeline.topic);
    wait_for_log(
        &process,
        &[&partition, "stopped", "for the same reason (unknown_field)", "colour", "oncesink resume ledger"],
    )
    .await;

    let stored = pipeline.stored_offset(0).await;
    assert!((5..25).contains(&stored), "{stored}");
    let state = "SELECT count(*) FROM kafka_offsets WHERE partition_id = 0 AND state = 'paused'";
    eventually_within(TIMEOUT, || pipeline.schema.number(state), |paused| *paused == 1).await;
    process.kill9();

    let process = pipeline.run();
    let reason = "for the same reason (unknown_field)";
    wait_for_log(&process, &[&partition, "stopped", reason, "oncesink resume ledger"]).await;
    let http = Http::of(&process).await;
    let is_reported = async || {
        let (status, text) = http.get("/readyz").await;
        (status == 200 && text.contains(&partition) && text.contains(reason)).then_some(())
    };
    eventually(TIMEOUT, is_reported).await;
    let stopped_partitions =
        async || http.scrape().await.value("oncesink_standstills", &[("cause", "stopped")]);
    assert_eq!(stopped_partitions().await, Some(1.0));

    let (_, lines) = pipeline.command(&["status"]).run(TIMEOUT).await;
    assert!(
        lines.iter().any(|line| line.text.contains(&partition) && line.text.contains(reason)),
        "{lines:?}"
    );

    let more = pipeline.records(1, 50);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    pipeline.wait_for_rows(60).await;
    assert_eq!(pipeline.stored_offset(0).await, stored, "the stopped partition must not advance");
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, stored - 5);

    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour varchar(9)", pipeline.topic))
        .await;
    let (code, lines) = pipeline.command(&["resume", &partition]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");

    let count_rows = format!("SELECT count(*) FROM \"{}\" WHERE partition_id = 0", pipeline.topic);
    let rows = 105 - (stored - 5);
    eventually_within(TIMEOUT, || pipeline.schema.number(&count_rows), |count| *count >= rows).await;
    assert_eq!(pipeline.schema.number(&count_rows).await, rows);
    let distinct = format!("SELECT count(DISTINCT seq) FROM \"{}\" WHERE partition_id = 0", pipeline.topic);
    assert_eq!(pipeline.schema.number(&distinct).await, rows);
    assert_eq!(
        (http.get("/readyz").await, stopped_partitions().await),
        ((200, "ok\n".to_owned()), Some(0.0))
    );
    stop(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_path_that_no_record_has_is_reported_by_check_and_by_run() {
    let mut pipeline = TestPipeline::new("typo", 1).await;
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{0}\" ADD COLUMN customer_name text, ADD COLUMN customer_id bigint",
            pipeline.topic
        ))
        .await;
    pipeline.sink_lines = "table.columns.customer_name = \"value.customer.nmae\"\ntable.columns.customer_id = \"value.customer.id\"\n\
                           table.unknown_fields = \"ignore\"".to_owned();
    let customer_record = |seq: i64| {
        let customer = "{\"customer\":{\"id\":1,\"name\":\"Zoe\"},";
        Record::to(0).value(row(0, seq).replacen('{', customer, 1))
    };
    pipeline.kafka.produce(&pipeline.topic, (0..20).map(customer_record).collect::<Vec<_>>()).await;

    let warning = "value.customer.nmae is in none of 20 records; customer has id, name; did you mean name?";
    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    let mapping = || text.lines().filter(|line| line.starts_with("mapping"));
    assert!(code == 3 && mapping().any(|line| line.contains(" FIX ") && line.contains(warning)), "{text}");
    assert!(mapping().any(|line| line.contains("value.customer.id in 20 of 20")), "{text}");

    let process = pipeline.run();
    wait_for_log(&process, &["WARN", warning]).await;
    pipeline.wait_for_rows(20).await;

    // Further batches must not repeat the warning.
    for round in 1..3 {
        pipeline
            .kafka
            .produce(&pipeline.topic, (round * 20..(round + 1) * 20).map(customer_record).collect::<Vec<_>>())
            .await;
        pipeline.wait_for_rows((round + 1) * 20).await;
    }
    let text = process.text();
    assert_eq!(
        text.lines().filter(|line| line.contains("value.customer.nmae is in none")).count(),
        2,
        "{text}"
    );
    stop(process).await;
}

/// Postgres rejects every update of a table that is published without a replica identity.
#[tokio::test(flavor = "multi_thread")]
async fn a_missing_replica_identity_is_reported_with_its_fix() {
    let mut pipeline = TestPipeline::<Schema>::create("published", 1).await;
    let schema = pipeline.schema.name().to_owned();
    let topic = pipeline.topic.clone();
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{topic}\" ALTER seq SET NOT NULL; CREATE UNIQUE INDEX by_seq ON \"{topic}\" (seq)"
        ))
        .await;
    pipeline.sink_lines =
        "table = { mode = \"upsert\", key = [\"seq\"], key_from = \"value\", delete = \"none\" }".to_owned();
    pipeline.produce(5).await;
    let process = pipeline.run();
    pipeline.wait_for_rows(5).await;

    pipeline.schema.execute(&format!("CREATE PUBLICATION p_{schema} FOR TABLE \"{topic}\"")).await;
    pipeline.produce(5).await;
    let fix = format!("ALTER TABLE {schema}.{topic} REPLICA IDENTITY USING INDEX by_seq");
    wait_for_log(&process, &[&fix]).await;

    pipeline.schema.execute(&fix).await;
    pipeline.wait_for_all_rows().await;
    stop(process).await;
    pipeline.schema.execute(&format!("DROP PUBLICATION p_{schema}")).await;
}

/// The other databases reject such a document themselves. SQLite would store it, and return invalid UTF-8
/// when the field is read.
#[tokio::test(flavor = "multi_thread")]
async fn an_unpaired_surrogate_in_a_document_is_a_dead_letter_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("half_a_pair", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra json", pipeline.topic)).await;
    let values = [r#"{"extra":{"emoji":"\ud83c"}}"#, r#"{"extra":{"emoji":"\ud83c\udf89"}}"#];
    pipeline.kafka.produce(&pipeline.topic, values.map(|value| Record::to(0).value(value))).await;
    pipeline.run_until_end().await;

    let stored_emoji = format!("SELECT json_extract(extra, '$.emoji') FROM \"{}\"", pipeline.topic);
    assert_eq!(pipeline.schema.texts(&stored_emoji).await, ["🎉"]);
    let dead_letters =
        "SELECT record_offset || ' ' || reason || ' ' || target_column FROM oncesink_dead_letters";
    assert_eq!(pipeline.schema.texts(dead_letters).await, ["0 invalid_json extra"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unmapped_nested_field_that_first_appears_at_run_time_stops_its_partition() {
    let mut pipeline = TestPipeline::new("late_part", 1).await;
    pipeline.sink_lines = "table.columns.note = \"value.customer.name\"".to_owned();
    let process = pipeline.run();
    wait_for_log(&process, &["claimed"]).await;

    let record = Record::to(0).value(r#"{"seq":1,"customer":{"name":"Zoe","late":1}}"#);
    pipeline.kafka.produce(&pipeline.topic, [record]).await;
    wait_for_log(&process, &["stopped", "value.customer.late"]).await;
    stop(process).await;
}

/// If a later section skips the remaining records, the sink would skip the whole topic and still succeed.
#[tokio::test(flavor = "multi_thread")]
async fn a_condition_that_no_record_meets_is_reported_at_startup() {
    let mut pipeline = TestPipeline::new("unmet", 1).await;
    pipeline.sink_lines = "table = [{ when = { \"value.sqe\" = 1 } }, { mode = \"skip\" }]".to_owned();
    pipeline.produce(5).await;
    let process = pipeline.run();
    wait_for_log(&process, &["WARN", "when: no sampled record matches table mapping 1"]).await;
    stop(process).await;
}
