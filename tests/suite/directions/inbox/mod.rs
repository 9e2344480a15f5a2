//! With `dedupe`, only one of the records that share an event id is written.

mod bad;
mod debezium;
mod embedded;
mod expiry;
mod kills;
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
    copies_are_left_out_and_counted
);
on_pooler!(
    #[ignore = "slow"]
    copies_are_left_out_and_counted
);

const DEDUPE: &str = "dedupe = \"header:id\"\n";
/// No key that would hide a double.
const PLAIN: &str = "id bigint, v bigint CHECK (v >= 0)";

/// Two partitions, a table of these columns, and a sink with these lines.
async fn pipeline<P: TestDatabase>(stem: &str, columns: &str, lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(stem, 2).await;
    pipeline.sink_lines = format!("{DEDUPE}{lines}");
    let table = &pipeline.topic;
    pipeline.schema.execute(&format!("DROP TABLE \"{table}\"; CREATE TABLE \"{table}\" ({columns})")).await;
    verb(&pipeline, "migrate", 0).await;
    pipeline
}

fn with_id(partition: i32, id: i64) -> Record {
    Record::to(partition).header("id", Some(id.to_string().as_bytes()))
}

/// `v` tells the copies of an event apart.
fn event(partition: i32, id: i64, v: i64) -> Record {
    with_id(partition, id).value(format!("{{\"id\":{id},\"v\":{v}}}"))
}

/// All that a command line says, in which `@` is the topic; it must end with this code.
async fn verb<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str, expected: i32) -> String {
    let line = line.replace('@', &pipeline.topic);
    let CommandOutput { code, out, err } =
        command_output(pipeline.command(&Vec::from_iter(line.split(' '))).run(TIMEOUT).await);
    assert_eq!(code, expected, "{line}: {out}\n{err}");
    out + &err
}

/// The rows as `id=v`, doubles included.
async fn rows<P: TestDatabase>(pipeline: &TestPipeline<P>) -> String {
    let question = format!("SELECT concat(id, '=', v) FROM \"{}\" ORDER BY id, v", pipeline.topic);
    pipeline.schema.texts(&question).await.join(" ")
}

/// The same, once a sink has passed over these records too.
async fn rows_after<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    records: impl IntoIterator<Item = Record>,
) -> String {
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    rows(pipeline).await
}

/// Waits until so many records are passed over.
async fn passed<P: TestDatabase>(pipeline: &TestPipeline<P>, records: i64) {
    let stored = || pipeline.schema.number("SELECT coalesce(sum(last_offset), 0) FROM kafka_offsets");
    eventually_within(TIMEOUT, stored, |stored| *stored == records).await;
}

async fn copies_are_left_out_and_counted<P: TestDatabase>() {
    let pipeline = pipeline::<P>("copies", PLAIN, "").await;
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1), event(0, 1, 2), event(0, 2, 1)]).await;
    let sink = pipeline.run();
    passed(&pipeline, 3).await;
    // More than one statement of any database takes, and the same ids for two writers at once.
    pipeline
        .kafka
        .produce(&pipeline.topic, (1..=6_000).flat_map(|id| [event(0, id, 3), event(1, 6_001 - id, 3)]))
        .await;
    passed(&pipeline, 12_003).await;
    let expected = (1..=6_000).map(|id| format!("{id}={}", if id <= 2 { 1 } else { 3 }));
    assert_eq!(rows(&pipeline).await, Vec::from_iter(expected).join(" "));

    let http = Http::of(&sink).await;
    let books = async || {
        let scrape = http.scrape().await;
        ["read", "written", "duplicate"]
            .map(|what| scrape.sum(&format!("oncesink_records_{what}_total"), &[]))
    };
    eventually_within(TIMEOUT, books, |books| *books == [12_003.0, 6_000.0, 6_003.0]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reset_writes_again() {
    async fn on<P: TestDatabase>() {
        let pipeline = pipeline::<P>("again", PLAIN, "writers = 1").await;
        assert_eq!(rows_after(&pipeline, [event(1, 1, 1), event(1, 1, 2)]).await, "1=1");
        // Read again, these copies come before the record that was written, or behind it in one batch.
        pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 3), event(0, 2, 1)]).await;
        pipeline.schema.execute(&format!("DELETE FROM \"{}\"", pipeline.topic)).await;
        verb(&pipeline, "reset @ --to earliest --reason refill", 0).await;
        assert_eq!(rows_after(&pipeline, [event(0, 2, 2)]).await, "1=1 2=1");
    }
    tokio::join!(on::<Schema>(), on::<Mysql>(), on::<Sqlite>());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_same_offset_of_a_topic_that_was_created_again_holds_a_copy() {
    let pipeline = pipeline::<Schema>("anew", PLAIN, "").await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1)]).await, "1=1");
    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 2, &[]).await;
    verb(&pipeline, "reset @ --to earliest --reason anew", 0).await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 2), event(0, 2, 1)]).await, "1=1 2=1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_late_copy_changes_nothing_in_any_mode() {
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
async fn a_tombstone_deletes_once_and_is_no_copy_of_its_record() {
    let lines = "table = { mode = \"upsert\", delete = \"tombstone\" }";
    let pipeline = pipeline::<Schema>("tombstones", "id bigint PRIMARY KEY, v bigint", lines).await;
    let of = |row: i64, record: Record| record.key(format!("{{\"id\":{row}}}"));
    let deleted = [event(0, 1, 1), with_id(0, 1), event(0, 1, 2)].map(|record| of(1, record));
    let revived = [with_id(0, 3), event(0, 2, 1), with_id(0, 3)].map(|record| of(2, record));
    assert_eq!(rows_after(&pipeline, deleted.into_iter().chain(revived)).await, "2=1");
}
