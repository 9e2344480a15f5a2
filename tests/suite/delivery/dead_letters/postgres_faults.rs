//! Tests that dead letters and offsets commit atomically, and that a server or network failure never produces
//! a dead letter.

use std::time::Duration;

use oncesink::sqlx::AssertSqlSafe;
use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Line;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::{
    dead_letter_pipeline, records_with_bad, wait_for_balanced_metrics, wait_for_rows_and_dead_letters,
};
use crate::harness::{TIMEOUT, TestPipeline};

/// The encoder rejects one record in this many.
const ENCODER_REJECTS_EVERY: i64 = 41;
/// A check constraint on the server rejects one record in this many.
const SERVER_REJECTS_EVERY: i64 = 83;

/// Adds the check constraint and produces `count` records to each partition. Returns the partition and offset
/// of each bad record.
async fn produce_with_bad_records(pipeline: &mut TestPipeline, count: i64) -> Vec<(i32, i64)> {
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{}\" ADD CONSTRAINT refused CHECK (seq % {SERVER_REJECTS_EVERY} <> 7)",
            pipeline.topic
        ))
        .await;

    let mut bad = Vec::new();
    for partition in 0..pipeline.partitions {
        let bad_offsets: Vec<i64> = (0..count).filter(|seq| seq % ENCODER_REJECTS_EVERY == 3).collect();
        let records = records_with_bad(pipeline, partition, count, &bad_offsets);
        pipeline.kafka.produce(&pipeline.topic, records).await;
        let is_bad = |seq: &i64| seq % ENCODER_REJECTS_EVERY == 3 || seq % SERVER_REJECTS_EVERY == 7;
        bad.extend((0..count).filter(is_bad).map(|seq| (partition, seq)));
    }
    bad
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn repeated_kills_neither_lose_nor_duplicate_dead_letters() {
    let mut pipeline = dead_letter_pipeline::<Schema>("killed", 3, "batch = { rows = 100 }").await;
    // A static group member gets its partitions back immediately, which leaves time for many kills.
    pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    let bad = produce_with_bad_records(&mut pipeline, 1_500).await;

    // The trigger slows down each insert of dead letters, so that the process can be killed during one.
    pipeline.schema
        .execute(
            "CREATE FUNCTION slow_down() RETURNS trigger LANGUAGE plpgsql AS
                 'BEGIN PERFORM pg_sleep(0.2); RETURN NULL; END';
             CREATE TRIGGER slow_down AFTER INSERT ON oncesink_dead_letters FOR EACH STATEMENT EXECUTE FUNCTION slow_down()",
        )
        .await;

    let count = async || pipeline.schema.count("oncesink_dead_letters").await;
    let active_inserts = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'INSERT INTO%oncesink_dead_letters%' AND state = 'active'
                   AND application_name = 'oncesink ";
    let active_inserts = format!("{active_inserts}{}'", pipeline.topic);

    let mut kills = 0;
    for _ in 0..5 {
        let process = pipeline.run();
        let before = count().await;
        let observe = async || (count().await, pipeline.schema.value::<i64>(&active_inserts).await);
        eventually_within(TIMEOUT, observe, |(now, open)| *now > before && *open > 0).await;
        process.kill9();
        kills += 1;
    }
    assert!((count().await as usize) < bad.len(), "the kills came too late");

    let _last = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;
    assert_eq!(kills, 5);
}

/// The connection is cut just before or just after the server receives COMMIT. The metrics must also count
/// each record exactly once.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unanswered_commit_neither_loses_nor_duplicates_dead_letters() {
    for cut in [Action::CutBefore, Action::CutAfter] {
        let mut pipeline =
            dead_letter_pipeline::<Schema>("doubt", 3, "writers = 1\nbatch = { rows = 100 }").await;
        let bad = produce_with_bad_records(&mut pipeline, 300).await;
        let proxy = Proxy::start(pipeline.schema.url());
        pipeline.url = proxy.url().to_owned();
        proxy.arm_times(6, Point::CommitOf("oncesink_dead_letters".into()), cut);

        let process = pipeline.run();
        wait_for_rows_and_dead_letters(&pipeline, &bad).await;
        assert_eq!(proxy.seen().cuts, 6, "{}", process.text());

        let http = Http::of(&process).await;
        let scrape = wait_for_balanced_metrics(&http, &pipeline, 900).await;
        assert_eq!(scrape.sum("oncesink_in_doubt_total", &[]), 6.0);
        assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), bad.len() as f64);
    }
}

/// The rows, the dead letters and the offset of a fenced transaction are all rolled back.
#[tokio::test(flavor = "multi_thread")]
async fn a_fenced_transaction_leaves_no_dead_letter() {
    let mut pipeline =
        dead_letter_pipeline::<Schema>("fenced", 1, "writers = 1\nbatch = { rows = 100 }").await;
    let bad = produce_with_bad_records(&mut pipeline, 300).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    // The proxy holds the offset update of a batch with dead letters, while the test acts as another process
    // that claims the partition.
    proxy.arm(Point::Statement("SET last_offset = w.to_offset".into()), Action::Hold);

    let process = pipeline.run();
    proxy.wait_for(|seen| seen.held == 1).await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET owner_epoch = owner_epoch + 1, owner_token = gen_random_uuid()")
        .await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0);

    proxy.release();
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;

    let http = Http::of(&process).await;
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 300).await;
    // Either the transaction or the periodic check of the offset rows can be the first to notice the claim.
    let fencing_was_counted = scrape.sum("oncesink_fenced_total", &[]) >= 1.0;
    assert!(fencing_was_counted || process.text().contains("changed from outside"), "{}", process.text());
}

/// While the sink searches a batch for bad records, its connections are cut, a statement times out, and new
/// connections are refused.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn outage_during_bad_record_search_dead_letters_no_good_record() {
    let mut pipeline = dead_letter_pipeline::<Schema>("outage", 2, "writers = 1\ntimeout = \"1 s\"").await;
    let bad = produce_with_bad_records(&mut pipeline, 200).await;
    // The trigger slows down the search, so that it is still running when the faults occur.
    let slow_trigger = "CREATE FUNCTION slow_down() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.03); RETURN NULL; END';
                  CREATE TRIGGER slow_down BEFORE INSERT ON @t FOR EACH STATEMENT EXECUTE FUNCTION slow_down()";
    pipeline.schema.execute(&slow_trigger.replace("@t", &format!("\"{}\"", pipeline.topic))).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();

    let process = pipeline.run();
    let http = Http::of(&process).await;
    let count_dead_letters = async || pipeline.schema.count("oncesink_dead_letters").await;

    for (round, action) in
        [Action::CutBefore, Action::CutAfter, Action::StallBefore, Action::CutBefore, Action::CutAfter]
            .into_iter()
            .enumerate()
    {
        proxy.arm(Point::Statement("RELEASE SAVEPOINT".into()), action);
        let expected_faults = round as u64 + 1;
        proxy.wait_for(move |seen| seen.cuts + seen.stalls >= expected_faults).await;
        if round == 1 {
            proxy.refuse();
            tokio::time::sleep(Duration::from_millis(300)).await;
            proxy.pass();
        }
    }

    wait_for_rows_and_dead_letters(&pipeline, &bad).await;
    assert_eq!(count_dead_letters().await, bad.len() as i64, "{}", process.text());
    let scrape = wait_for_balanced_metrics(&http, &pipeline, 400).await;
    let retries =
        ["transient", "timeout"].map(|class| scrape.sum("oncesink_retries_total", &[("class", class)]));
    assert!(retries.iter().sum::<f64>() >= 3.0, "{retries:?}");
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), bad.len() as f64);
}

/// The target table is first renamed for a while, and then locked by another session. Neither failure may be
/// blamed on a record.
#[tokio::test(flavor = "multi_thread")]
async fn missing_or_locked_table_dead_letters_no_good_record() {
    let mut pipeline = dead_letter_pipeline::<Schema>("sick", 2, "").await;
    pipeline.produce(50).await;

    let process = pipeline.run();
    wait_for_rows_and_dead_letters(&pipeline, &[]).await;

    let topic = pipeline.topic.clone();
    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" RENAME TO elsewhere")).await;
    let records = records_with_bad(&mut pipeline, 0, 100, &[75]);
    pipeline.kafka.produce(&topic, records).await;
    let name = topic.clone();
    let is_warning = move |line: &Line| line.text.contains("WARN") && line.text.contains(&name);
    process.wait_for_line(is_warning, TIMEOUT).await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0, "{}", process.text());

    pipeline.schema.execute(&format!("ALTER TABLE elsewhere RENAME TO \"{topic}\"")).await;
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 75)]).await;

    let mut lock = pipeline.schema.connection().await;
    oncesink::sqlx::Executor::execute(
        &mut lock,
        AssertSqlSafe(format!("BEGIN; LOCK TABLE \"{topic}\" IN SHARE MODE")),
    )
    .await
    .unwrap();
    let records = records_with_bad(&mut pipeline, 1, 100, &[75]);
    pipeline.kafka.produce(&topic, records).await;
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 1);

    oncesink::sqlx::Executor::execute(&mut lock, "COMMIT").await.unwrap();
    wait_for_rows_and_dead_letters(&pipeline, &[(0, 75), (1, 75)]).await;
}
