//! Tests that an assigned partition is read from its stored offset, regardless of what Kafka or the process
//! remembers.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::delivery::rebalance::group::{count_log_lines, pipeline_with_short_session};
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    stale_owner_does_not_duplicate_rows_of_another_owner,
    #[slow_on(mysql)]
    owner_reads_again_from_a_rewound_stored_offset,
);

/// Returns the process's HTTP response to a request for `/metrics`.
async fn fetch_metrics(process: &Process) -> String {
    let line =
        process.wait_for_line(|line| line.text.contains("metrics and health at http://"), TIMEOUT).await;
    let (_, address) = line.text.split_once("http://").expect("an address");
    let address: String = address.chars().take_while(|c| c.is_ascii_digit() || ".:".contains(*c)).collect();

    let mut stream = TcpStream::connect(&address).await.expect("connecting to the metrics");
    let request = format!("GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("sending the request");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("reading the response");
    response
}

/// Returns how many records reached a writer although they were below the next offset of their partition. A
/// few are allowed, because the seek after an assignment can deliver records again that were fetched before
/// it. They are far fewer than the records below the stored offset in these tests.
async fn count_records_below_offset(process: &Process) -> u64 {
    let text = fetch_metrics(process).await;
    let below =
        text.lines().filter(|line| line.starts_with("oncesink_offset_gaps_total") && line.contains("below"));
    below.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum()
}

/// The number of records in each partition that are written before the scenario starts.
const ALREADY_WRITTEN: i64 = 5_000;

#[tokio::test(flavor = "multi_thread")]
async fn reading_starts_at_the_stored_offset() {
    let mut pipeline = pipeline_with_short_session::<Schema>("rejoin", 2).await;
    pipeline.produce(ALREADY_WRITTEN).await;
    pipeline.run_until_end().await;

    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let below = count_records_below_offset(&process).await;
    assert!(below < 1_000, "{below} records below the stored offset were read");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn reassigned_partition_ignores_the_offset_committed_in_kafka() {
    // The offset that is committed in Kafka is first below the stored offset, and then above it.
    for committed in [40, ALREADY_WRITTEN + 50] {
        let mut pipeline = pipeline_with_short_session::<Schema>("assigned", 2).await;
        pipeline.produce(ALREADY_WRITTEN).await;
        pipeline.run_until_end().await;
        pipeline
            .kafka
            .commit_offsets(&pipeline.topic, &pipeline.topic, &[(0, committed), (1, committed)])
            .await;
        pipeline.cli("reset ledger @ --to stored --reason tool").await.assert_success();

        // Without the mirror, the offsets in Kafka stay as they are.
        pipeline.sink_lines += "\nmirror_offsets = false";
        pipeline.produce(100).await;
        let first = pipeline.run();
        pipeline.wait_for_all_rows().await;

        let second = pipeline.run();
        pipeline.wait_until_shared_by(&[&first, &second]).await;
        second.terminate();
        assert_eq!(second.wait_exit(TIMEOUT).await, 0, "{}", second.text());
        pipeline.wait_until_owns(&first, |owned| owned == 2).await;

        pipeline.produce(100).await;
        pipeline.wait_for_all_rows().await;

        let below = count_records_below_offset(&first).await;
        assert!(below < 1_000, "{below} records below the stored offset were read");
    }
}

/// Starts an owner, and waits until it has written 12 records and is idle.
async fn start_owner_at_offset_12<P: TestDatabaseServer>(name: &str) -> (TestPipeline<P>, Process) {
    let mut pipeline = pipeline_with_short_session::<P>(name, 1).await;
    pipeline.produce(12).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    (pipeline, process)
}

async fn stale_owner_does_not_duplicate_rows_of_another_owner<P: TestDatabaseServer>() {
    let (mut pipeline, process) = start_owner_at_offset_12::<P>("moved_ahead").await;

    // Another owner has written the next two records before this one sees them.
    pipeline
        .schema
        .execute(&format!(
            "BEGIN;
             INSERT INTO \"{}\" (partition_id, seq) VALUES (0, 12), (0, 13);
             UPDATE kafka_offsets SET last_offset = 14, owner_epoch = owner_epoch + 1, owner_token = {};
             COMMIT",
            pipeline.topic,
            P::SOME_TOKEN
        ))
        .await;
    pipeline.produce(4).await;
    pipeline.wait_for_all_rows().await;

    assert!(
        count_log_lines(&process, "another process claimed it")
            + count_log_lines(&process, "changed from outside")
            > 0,
        "{}",
        process.text()
    );
}

async fn owner_reads_again_from_a_rewound_stored_offset<P: TestDatabaseServer>() {
    let (mut pipeline, process) = start_owner_at_offset_12::<P>("moved_back").await;

    // This simulates a failover that loses the last commits, so the rows and the offset go back together.
    pipeline
        .schema
        .execute_unguarded(&format!(
            "DELETE FROM \"{}\" WHERE seq >= 8; UPDATE kafka_offsets SET last_offset = 8",
            pipeline.topic
        ))
        .await;
    pipeline.produce(2).await;
    pipeline.wait_for_all_rows().await;

    assert_eq!(pipeline.stored_offset(0).await, 14);
    assert!(count_log_lines(&process, "reading again from there") > 0, "{}", process.text());
    let rewind_events = "SELECT count(*) FROM oncesink_events WHERE kind = 'rewound' AND new_offset = 8";
    eventually_within(TIMEOUT, || pipeline.schema.number(rewind_events), |count| *count > 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_buffered_behind_a_failed_batch_are_not_lost() {
    for action in [Action::CutBefore, Action::CutAfter] {
        let mut pipeline = pipeline_with_short_session::<Schema>("session", 1).await;
        pipeline.sink_lines = "writers = 1\nbatch = { rows = 36 }".to_owned();
        let proxy = Proxy::start(pipeline.schema.url());
        // The connection is cut at the first three commits, while further records are buffered.
        proxy.arm_times(3, Point::CommitOf(pipeline.write_statement_text()), action);
        pipeline.produce(536).await;

        let _process = pipeline.run_through(proxy.url());
        pipeline.wait_for_all_rows().await;

        assert_eq!(proxy.seen().cuts, 3);
        assert_eq!(pipeline.stored_offset(0).await, 536);
    }
}
