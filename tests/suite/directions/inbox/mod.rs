//! With `dedupe`, only one of the records that share an event id is written.

mod bad;
mod debezium;
mod embedded;
mod expiry;
mod kills;
mod nulls;
mod paths;
mod start;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::scrape::Http;

use crate::harness::{
    CommandOutput, Mysql, Sqlite, TIMEOUT, TestDatabase, TestPipeline, command_output, on_all, on_pooler,
};

on_all!(
    #[slow_on(mysql, sqlite)]
    duplicates_are_dropped_and_counted
);
on_pooler!(
    #[ignore = "slow"]
    duplicates_are_dropped_and_counted
);

const DEDUPE: &str = "dedupe = \"header:id\"\n";
/// These columns have no key, which would hide a duplicate.
const KEYLESS_COLUMNS: &str = "id bigint, v bigint CHECK (v >= 0)";

/// Creates a topic with two partitions, a table with these columns, and a sink with these extra lines.
async fn pipeline<P: TestDatabase>(prefix: &str, columns: &str, lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(prefix, 2).await;
    pipeline.sink_lines = format!("{DEDUPE}{lines}");
    let table = &pipeline.topic;
    pipeline.schema.execute(&format!("DROP TABLE \"{table}\"; CREATE TABLE \"{table}\" ({columns})")).await;
    run_command(&pipeline, "migrate", 0).await;
    pipeline
}

fn with_id(partition: i32, id: i64) -> Record {
    Record::to(partition).header("id", Some(id.to_string().as_bytes()))
}

/// Returns an event. The field `v` distinguishes records that have the same id.
fn event(partition: i32, id: i64, v: i64) -> Record {
    with_id(partition, id).value(format!("{{\"id\":{id},\"v\":{v}}}"))
}

/// Runs a command, checks its exit code and returns its output. In `line`, `@` stands for the topic.
async fn run_command<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str, expected: i32) -> String {
    let line = line.replace('@', &pipeline.topic);
    let CommandOutput { code, out, err } =
        command_output(pipeline.command(&Vec::from_iter(line.split(' '))).run(TIMEOUT).await);
    assert_eq!(code, expected, "{line}: {out}\n{err}");
    out + &err
}

/// Runs a command, and checks its exit code and that its output contains `expected`.
async fn assert_command_output<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    line: &str,
    code: i32,
    expected: &str,
) {
    let output = run_command(pipeline, line, code).await;
    assert!(output.contains(expected), "{line}: {output}");
}

/// Returns the rows as `id=v`, including duplicates.
async fn rows<P: TestDatabase>(pipeline: &TestPipeline<P>) -> String {
    let query = format!("SELECT concat(id, '=', v) FROM \"{}\" ORDER BY id, v", pipeline.topic);
    pipeline.schema.texts(&query).await.join(" ")
}

/// Produces the records, runs the sink to the end and returns the rows.
async fn rows_after<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    records: impl IntoIterator<Item = Record>,
) -> String {
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    rows(pipeline).await
}

/// Waits until the stored offsets add up to `records`.
async fn wait_until_consumed<P: TestDatabase>(pipeline: &TestPipeline<P>, records: i64) {
    let stored = || pipeline.schema.number("SELECT coalesce(sum(last_offset), 0) FROM kafka_offsets");
    eventually_within(TIMEOUT, stored, |stored| *stored == records).await;
}

async fn duplicates_are_dropped_and_counted<P: TestDatabase>() {
    let pipeline = pipeline::<P>("copies", KEYLESS_COLUMNS, "").await;
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1), event(0, 1, 2), event(0, 2, 1)]).await;
    let sink = pipeline.run();
    wait_until_consumed(&pipeline, 3).await;

    // These ids need several statements on every database, and two writers receive them at the same time.
    pipeline
        .kafka
        .produce(&pipeline.topic, (1..=6_000).flat_map(|id| [event(0, id, 3), event(1, 6_001 - id, 3)]))
        .await;
    wait_until_consumed(&pipeline, 12_003).await;
    let expected = (1..=6_000).map(|id| format!("{id}={}", if id <= 2 { 1 } else { 3 }));
    assert_eq!(rows(&pipeline).await, Vec::from_iter(expected).join(" "));

    let http = Http::of(&sink).await;
    let counters = async || {
        let scrape = http.scrape().await;
        ["read", "written", "duplicate"]
            .map(|what| scrape.sum(&format!("oncesink_records_{what}_total"), &[]))
    };
    eventually_within(TIMEOUT, counters, |counters| *counters == [12_003.0, 6_000.0, 6_003.0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_are_written_again_after_a_reset() {
    async fn check_on<P: TestDatabase>() {
        let pipeline = pipeline::<P>("again", KEYLESS_COLUMNS, "writers = 1").await;
        assert_eq!(rows_after(&pipeline, [event(1, 1, 1), event(1, 1, 2)]).await, "1=1");

        // After the reset, a duplicate is read before the record that was written, or after it in the same
        // batch.
        pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 3), event(0, 2, 1)]).await;
        pipeline.schema.execute(&format!("DELETE FROM \"{}\"", pipeline.topic)).await;
        run_command(&pipeline, "reset @ --to earliest --reason refill", 0).await;
        assert_eq!(rows_after(&pipeline, [event(0, 2, 2)]).await, "1=1 2=1");
    }

    tokio::join!(check_on::<Schema>(), check_on::<Mysql>(), check_on::<Sqlite>());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn duplicate_at_the_same_offset_of_a_recreated_topic_is_dropped() {
    let pipeline = pipeline::<Schema>("anew", KEYLESS_COLUMNS, "").await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1)]).await, "1=1");

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 2, &[]).await;
    let output = run_command(&pipeline, "reset @ --to earliest --reason anew", 0).await;
    assert!(!output.contains("forget-ids"), "the table still has its rows: {output}");
    assert_eq!(rows_after(&pipeline, [event(0, 1, 2), event(0, 2, 1)]).await, "1=1 2=1");

    // A reload needs the record that was dropped, because its original is in the earlier topic.
    pipeline.schema.execute(&format!("DELETE FROM \"{}\"", pipeline.topic)).await;
    let advice = "dedupe forget-ids ledger --reason";
    let output = run_command(&pipeline, "reset @ --to earliest --reason reload", 0).await;
    assert!(output.contains("of all its topics") && output.contains(advice), "{output}");
    run_command(&pipeline, &format!("{advice} reload"), 0).await;
    assert_eq!(rows_after(&pipeline, []).await, "1=2 2=1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn reload_warns_about_a_topic_that_was_recreated_while_its_offsets_were_0() {
    let pipeline = pipeline::<Sqlite>("rewound", KEYLESS_COLUMNS, "").await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1)]).await, "1=1");
    run_command(&pipeline, "reset @ --to earliest --write-again --reason again", 0).await;

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 2, &[]).await;
    run_command(&pipeline, "reset @ --to earliest --reason anew", 0).await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 2)]).await, "1=1");

    pipeline.schema.execute(&format!("DELETE FROM \"{}\"", pipeline.topic)).await;
    assert_command_output(&pipeline, "reset @ --to earliest --reason reload", 0, "forget-ids").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reload_of_a_topic_that_has_never_moved_keeps_the_ids_of_other_topics() {
    let mut pipeline = pipeline::<Sqlite>("reload", KEYLESS_COLUMNS, "").await;
    let payments = pipeline.kafka.topic("payments", 1).await;
    pipeline.more_topics = format!(", '{payments}'");
    pipeline.schema.execute(&format!("CREATE TABLE \"{payments}\" ({KEYLESS_COLUMNS})")).await;
    pipeline.kafka.produce(&payments, [event(0, 100, 1)]).await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1), event(0, 1, 2)]).await, "1=1");

    // A repeated payment is waiting during the reload.
    pipeline.kafka.produce(&payments, [event(0, 100, 2)]).await;
    pipeline.schema.execute(&format!("DELETE FROM \"{}\"", pipeline.topic)).await;
    let output = run_command(&pipeline, "reset @ --to earliest --reason reload", 0).await;
    assert!(!output.contains("forget-ids"), "{output}");

    assert_eq!(rows_after(&pipeline, []).await, "1=1");
    assert_eq!(pipeline.schema.count(&format!("\"{payments}\"")).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn late_duplicate_changes_nothing_in_any_mode() {
    let set = |event, id, v| with_id(0, event).value(format!("{{\"id\":{id},\"v\":{v}}}"));
    let by_value = "key_from = \"value\", delete = \"none\"";

    for (table, expected) in [
        (format!("mode = \"upsert\", {by_value}"), "1=7"),
        (format!("mode = \"update\", {by_value}"), "1=7"),
        ("mode = \"insert-ignore\"".to_owned(), "1=100"),
        ("columns.id = \"value.id\", columns.v = { from = \"value.v\", add = true }".to_owned(), "1=112"),
    ] {
        let lines = format!("into_rows = \"accept\"\ntable = {{ {table} }}");
        let pipeline = pipeline::<Sqlite>("modes", "id bigint PRIMARY KEY, v bigint", &lines).await;
        pipeline.schema.execute(&format!("INSERT INTO \"{}\" VALUES (1, 100)", pipeline.topic)).await;

        let records = [set(1, 1, 5), set(2, 1, 7), set(1, 1, 5), set(1, 2, 5)];
        assert_eq!(rows_after(&pipeline, records).await, expected, "{table}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tombstone_deletes_once_and_is_not_a_duplicate_of_its_record() {
    let lines = "table = { mode = \"upsert\", delete = \"tombstone\" }";
    let pipeline = pipeline::<Schema>("tombstones", "id bigint PRIMARY KEY, v bigint", lines).await;
    let with_key = |row: i64, record: Record| record.key(format!("{{\"id\":{row}}}"));
    let deleted = [event(0, 1, 1), with_id(0, 1), event(0, 1, 2)].map(|record| with_key(1, record));
    let revived = [with_id(0, 3), event(0, 2, 1), with_id(0, 3)].map(|record| with_key(2, record));

    assert_eq!(rows_after(&pipeline, deleted.into_iter().chain(revived)).await, "2=1");
}
