//! A gap in a compacted topic stops a sink that was behind for so long that Kafka may have purged a tombstone.
//! Except in one test, an aborted transaction leaves the gap.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::UNIX_EPOCH;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{Network, Record};

use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[ignore = "slow"]
    one_command_accepts_the_gaps_of_all_partitions,
    a_first_load_counts_from_the_first_row_of_each_partition,
);

const STOP: &str = "a tombstone may have been purged";
const DELETES: &str = "table = { table = 't', mode = 'upsert', delete = 'tombstone' }\n";
/// The default of `delete.retention.ms` is a day.
const HOUR: i64 = 3_600_000;

fn ago(hours: i64) -> i64 {
    UNIX_EPOCH.elapsed().unwrap().as_millis() as i64 - hours * HOUR
}

fn row(partition: i32, id: i32, hours_ago: i64) -> Record {
    Record::to(partition).key(id.to_string()).value("{}").timestamp(ago(hours_ago))
}

/// Returns a sink that has written a row of this age from each partition.
async fn started<P: TestDatabase>(partitions: i32, policy: &str, options: &str, age: i64) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("purged", partitions).await;
    pipeline.kafka.replace_topic_config(&pipeline.topic, &[("cleanup.policy", policy)]).await;
    pipeline.schema.execute("CREATE TABLE t (id integer PRIMARY KEY, n integer)").await;
    pipeline.sink_lines = options.to_owned();

    pipeline
        .kafka
        .produce(&pipeline.topic, (0..partitions).map(|partition| row(partition, partition, age)))
        .await;
    pipeline.run_until_end().await;
    pipeline
}

async fn set_complete_until<P: TestDatabase>(pipeline: &TestPipeline<P>, hours_ago: Option<i64>) {
    let time = hours_ago.map_or("NULL".to_owned(), |hours| ago(hours).to_string());
    pipeline.schema.execute(&format!("UPDATE oncesink_completeness SET until_ms = {time}")).await;
}

async fn leave_gap<P: TestDatabase>(pipeline: &TestPipeline<P>, partition: i32) {
    pipeline.kafka.produce_aborted(&pipeline.topic, [row(partition, 99, 0)]).await;
    pipeline.kafka.wait_decided(&pipeline.topic).await;
}

/// Runs the command that `status` suggests.
async fn follow_status<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    let status = pipeline.cli("status").await.out;
    let command = status.split_once("oncesink resume").and_then(|(_, rest)| rest.split_once(" --reason"));
    pipeline.cli(&format!("resume{} --reason checked", command.expect(&status).0)).await.assert_success();
}

/// In partition 1, the gap is at the end of the log.
async fn one_command_accepts_the_gaps_of_all_partitions<P: TestDatabase>() {
    let pipeline = started::<P>(2, "compact", &format!("{DELETES}on_bad_record = 'skip'"), 27).await;
    set_complete_until(&pipeline, Some(27)).await;
    for partition in 0..2 {
        leave_gap(&pipeline, partition).await;
    }
    pipeline.kafka.produce(&pipeline.topic, [row(0, 5, 0)]).await;

    for advice in ["docs/operations/rebuilding.md#reloading-a-table", "--accept-damage"] {
        pipeline.cli("run --until-end").await.assert_failure(4, advice);
    }
    let stopped = format!("kafka_offsets WHERE last_offset = 1 AND state_reason LIKE '{STOP}%'");
    assert_eq!(pipeline.schema.count(&stopped).await, 2);

    follow_status(&pipeline).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 3);
    assert_eq!(pipeline.schema.count("oncesink_events WHERE kind = 'damage_accepted'").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_gap_passes_unless_every_condition_holds() {
    let keeps = DELETES.replace("'tombstone'", "'none'");

    // Each case has the policy, the options, and the ages of the last record and of `complete_until`.
    for (policy, options, record_age, complete_until) in [
        ("compact", DELETES, 26, Some(27)),
        ("compact", DELETES, 27, Some(26)),
        ("compact", DELETES, 27, None),
        ("compact", keeps.as_str(), 27, Some(27)),
        ("delete", DELETES, 27, Some(27)),
    ] {
        let pipeline = started::<Sqlite>(1, policy, options, record_age).await;
        set_complete_until(&pipeline, complete_until).await;
        leave_gap(&pipeline, 0).await;
        pipeline.kafka.produce(&pipeline.topic, [row(0, 5, 0)]).await;

        pipeline.run_until_end().await;
        assert_eq!(pipeline.schema.count("t").await, 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recent_record_before_the_gap_shows_that_nothing_was_purged() {
    let pipeline = started::<Sqlite>(1, "compact", DELETES, 27).await;
    set_complete_until(&pipeline, Some(27)).await;
    pipeline.kafka.produce(&pipeline.topic, [row(0, 5, 1)]).await;
    leave_gap(&pipeline, 0).await;

    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_negative_retention_means_that_no_tombstone_is_purged() {
    let mut pipeline = started::<Sqlite>(1, "compact", DELETES, 27).await;
    set_complete_until(&pipeline, Some(27)).await;
    leave_gap(&pipeline, 0).await;
    pipeline.kafka.produce(&pipeline.topic, [row(0, 5, 0)]).await;

    // Kafka itself accepts no negative value.
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    network.replace_setting("oncesink", "86400000", "-0000001");
    pipeline.brokers = network.bootstrap();

    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn another_on_expired_reports_the_gap_and_passes_no_record() {
    let pipeline =
        started::<Sqlite>(1, "compact,delete", &format!("{DELETES}on_expired = 'latest'"), 27).await;
    set_complete_until(&pipeline, Some(27)).await;
    leave_gap(&pipeline, 0).await;
    pipeline.kafka.produce(&pipeline.topic, [row(0, 5, 0), row(0, 6, 0)]).await;

    pipeline.cli("run --until-end").await.assert_failure(0, "Compare the target with its source");
    assert_eq!(pipeline.schema.count("t").await, 3);
    assert_eq!(pipeline.schema.count(&format!("oncesink_events WHERE reason LIKE '{STOP}%'")).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_continues_once_its_gap_is_accepted() {
    let pipeline = started::<Sqlite>(1, "compact", DELETES, 27).await;
    set_complete_until(&pipeline, Some(27)).await;
    leave_gap(&pipeline, 0).await;
    pipeline.kafka.produce(&pipeline.topic, [row(0, 5, 0)]).await;

    let _process = pipeline.run();
    pipeline.wait_for_rows_in(&format!("kafka_offsets WHERE state_reason LIKE '{STOP}%'"), 1).await;
    follow_status(&pipeline).await;
    pipeline.wait_for_rows_in("t", 2).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn reloading_the_table_removes_the_row_of_a_tombstone_that_kafka_has_purged() {
    let pipeline = started::<Sqlite>(1, "compact", DELETES, 2).await;
    let settings = [
        ("cleanup.policy", "compact"),
        ("delete.retention.ms", "100"),
        ("segment.ms", "1000"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    pipeline.kafka.replace_topic_config(&pipeline.topic, &settings).await;

    // Each further record begins a new segment, so that the earlier ones are cleaned again.
    let time = AtomicI64::new(ago(1));
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("0").timestamp(ago(1))]).await;
    let has_the_key = async || {
        let next = row(0, 5, 0).timestamp(time.fetch_add(2000, Ordering::Relaxed));
        pipeline.kafka.produce(&pipeline.topic, [next]).await;
        pipeline.kafka.read_committed(&pipeline.topic).await.iter().any(|read| read.key_text() == "0")
    };
    eventually_within(TIMEOUT, has_the_key, |has_the_key| !*has_the_key).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "reloading-a-table");

    pipeline.schema.execute("DELETE FROM t").await;
    pipeline.cli(&format!("reset {} --to earliest --reason reload", pipeline.topic)).await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT concat(id) FROM t").await, ["5"]);
}

/// Returns a sink whose first load has written the row 0 of partition 0, and is stopped in both partitions.
async fn first_load<P: TestDatabase>() -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("first_load", 2).await;
    pipeline.kafka.replace_topic_config(&pipeline.topic, &[("cleanup.policy", "compact")]).await;
    pipeline.schema.execute("CREATE TABLE t (id integer PRIMARY KEY, n integer)").await;
    pipeline.sink_lines = DELETES.to_owned();

    let bad = |partition| row(partition, 9, 99).value("no json");
    pipeline.kafka.produce(&pipeline.topic, [row(0, 0, 99), bad(0), bad(1), row(1, 1, 99)]).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "not JSON");
    pipeline
}

async fn skip_bad_records_before_gaps<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    for (partition, offset) in [(0, 1), (1, 0)] {
        leave_gap(pipeline, partition).await;
        pipeline.kafka.produce(&pipeline.topic, [row(partition, 5 + partition, 99)]).await;
        let skip = format!("skip {}/{partition} --expect {offset} --reason known", pipeline.topic);
        pipeline.cli(&skip).await.assert_success();
    }
}

async fn a_first_load_counts_from_the_first_row_of_each_partition<P: TestDatabase>() {
    let pipeline = first_load::<P>().await;
    let backdate = "UPDATE oncesink_events SET at = '2020-01-01 00:00:00' WHERE kind = 'first_row'";
    pipeline.schema.execute_as_root(backdate).await;
    skip_bad_records_before_gaps(&pipeline).await;

    // Partition 1 has written nothing that a tombstone could delete.
    for advice in ["A longer delete.retention.ms", "With on_expired"] {
        pipeline.cli("run --until-end").await.assert_failure(4, advice);
    }
    assert_eq!(pipeline.schema.texts("SELECT concat(id) FROM t ORDER BY id").await, ["0", "1", "6"]);

    follow_status(&pipeline).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 4);
    assert_eq!(pipeline.schema.count("oncesink_events WHERE kind = 'first_row'").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_load_that_continues_in_time_passes_its_gaps() {
    let pipeline = first_load::<Sqlite>().await;
    skip_bad_records_before_gaps(&pipeline).await;

    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lasting_answer_lets_a_stopped_load_continue() {
    let mut pipeline = first_load::<Sqlite>().await;
    pipeline.schema.execute("UPDATE oncesink_events SET at = '2020-01-01 00:00:00'").await;
    skip_bad_records_before_gaps(&pipeline).await;
    pipeline.cli("run --until-end").await.assert_failure(4, r#"on_expired = \"earliest\""#);

    pipeline.sink_lines += "on_expired = 'earliest'";
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("t").await, 4);
}
