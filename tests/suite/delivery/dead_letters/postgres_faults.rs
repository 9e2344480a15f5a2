//! Dead letters and offsets commit atomically. A server or network failure never produces a dead letter.

use std::time::Duration;

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Line;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::{each_once_with, pipeline, read, with_spoilt};
use crate::harness::{PATIENCE, TestPipeline};

/// A part of the records is refused by the encoder, another by the server.
const SPOILT: i64 = 41;
const REFUSED: i64 = 83;

/// Three partitions of `count` records; answers which of them are bad.
async fn produced(pipeline: &mut TestPipeline, count: i64) -> Vec<(i32, i64)> {
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{}\" ADD CONSTRAINT refused CHECK (seq % {REFUSED} <> 7)",
            pipeline.topic
        ))
        .await;
    let mut bad = Vec::new();
    for partition in 0..pipeline.partitions {
        let places: Vec<i64> = (0..count).filter(|seq| seq % SPOILT == 3).collect();
        let records = with_spoilt(pipeline, partition, count, &places);
        pipeline.kafka.produce(&pipeline.topic, records).await;
        let is_bad = |seq: &i64| seq % SPOILT == 3 || seq % REFUSED == 7;
        bad.extend((0..count).filter(is_bad).map(|seq| (partition, seq)));
    }
    bad
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kill_9_again_and_again_neither_loses_nor_doubles_a_dead_letter() {
    let mut pipeline = pipeline::<Schema>("killed", 3, "batch = { rows = 100 }").await;
    // A bearer of the same name has its partitions back at once, so that there is time for many kills.
    pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    let bad = produced(&mut pipeline, 1_500).await;
    // Every statement that keeps dead letters takes a while, and is found open by the kills.
    pipeline.schema
        .execute(
            "CREATE FUNCTION dawdle() RETURNS trigger LANGUAGE plpgsql AS
                 'BEGIN PERFORM pg_sleep(0.02); RETURN NULL; END';
             CREATE TRIGGER dawdle AFTER INSERT ON oncesink_dead_letters FOR EACH STATEMENT EXECUTE FUNCTION dawdle()",
        )
        .await;
    let count = async || pipeline.schema.count("oncesink_dead_letters").await;
    let keeping = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'INSERT INTO%oncesink_dead_letters%' AND state = 'active'
                   AND application_name = 'oncesink ";
    let keeping = format!("{keeping}{}'", pipeline.topic);
    let mut kills = 0;
    for _ in 0..5 {
        let (process, before) = (pipeline.run(), count().await);
        let look = async || (count().await, pipeline.schema.value::<i64>(&keeping).await);
        eventually_within(PATIENCE, look, |(now, open)| *now > before && *open > 0).await;
        process.kill9();
        kills += 1;
    }
    assert!((count().await as usize) < bad.len(), "the kills came too late");
    let _last = pipeline.run();
    each_once_with(&pipeline, &bad).await;
    assert_eq!(kills, 5);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_lost_answer_to_commit_neither_loses_nor_doubles_a_dead_letter_and_the_books_balance() {
    for cut in [Action::CutBefore, Action::CutAfter] {
        let mut pipeline = pipeline::<Schema>("doubt", 3, "writers = 1\nbatch = { rows = 100 }").await;
        let bad = produced(&mut pipeline, 300).await;
        let proxy = Proxy::start(pipeline.schema.url());
        pipeline.url = proxy.url().to_owned();
        proxy.arm_times(6, Point::CommitOf("oncesink_dead_letters".into()), cut);
        let process = pipeline.run();
        each_once_with(&pipeline, &bad).await;
        assert_eq!(proxy.seen().cuts, 6, "{}", process.text());
        let http = Http::of(&process).await;
        let scrape = read(&http, &pipeline, 900).await;
        assert_eq!(scrape.sum("oncesink_in_doubt_total", &[]), 6.0);
        assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), bad.len() as f64);
    }
}

/// The rows of the fenced transaction, its dead letters and its offset go together.
#[tokio::test(flavor = "multi_thread")]
async fn a_fenced_transaction_leaves_no_dead_letter() {
    let mut pipeline = pipeline::<Schema>("fenced", 1, "writers = 1\nbatch = { rows = 100 }").await;
    let bad = produced(&mut pipeline, 300).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    // Before the advance of a transaction that has dead letters: somebody else claims the row meanwhile.
    proxy.arm(Point::Statement("SET last_offset = w.to_offset".into()), Action::Hold);
    let process = pipeline.run();
    proxy.wait_for(|seen| seen.held == 1).await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET owner_epoch = owner_epoch + 1, owner_token = gen_random_uuid()")
        .await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0);
    proxy.release();
    each_once_with(&pipeline, &bad).await;
    let http = Http::of(&process).await;
    let scrape = read(&http, &pipeline, 300).await;
    // Who meets the changed row first tells of it: the transaction, or the look around while that is held.
    let is_counted = scrape.sum("oncesink_fenced_total", &[]) >= 1.0;
    assert!(is_counted || process.text().contains("changed from outside"), "{}", process.text());
}

/// The server goes away in the middle of the search, several times; its sessions are ended, its connections cut, its statements time out.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_outage_during_the_search_buries_nothing() {
    let mut pipeline = pipeline::<Schema>("outage", 2, "writers = 1\ntimeout = \"1 s\"").await;
    let bad = produced(&mut pipeline, 200).await;
    // Slow enough that the faults find the search under way.
    let dawdle = "CREATE FUNCTION dawdle() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.03); RETURN NULL; END';
                  CREATE TRIGGER dawdle BEFORE INSERT ON @t FOR EACH STATEMENT EXECUTE FUNCTION dawdle()";
    pipeline.schema.execute(&dawdle.replace("@t", &format!("\"{}\"", pipeline.topic))).await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    let process = pipeline.run();
    let http = Http::of(&process).await;
    let kept = async || pipeline.schema.count("oncesink_dead_letters").await;
    for (round, action) in
        [Action::CutBefore, Action::CutAfter, Action::StallBefore, Action::CutBefore, Action::CutAfter]
            .into_iter()
            .enumerate()
    {
        proxy.arm(Point::Statement("RELEASE SAVEPOINT".into()), action);
        let hit = round as u64 + 1;
        proxy.wait_for(move |seen| seen.cuts + seen.stalls >= hit).await;
        if round == 1 {
            proxy.refuse();
            tokio::time::sleep(Duration::from_millis(300)).await;
            proxy.pass();
        }
    }
    each_once_with(&pipeline, &bad).await;
    assert_eq!(kept().await, bad.len() as i64, "{}", process.text());
    let scrape = read(&http, &pipeline, 400).await;
    let others =
        ["transient", "timeout"].map(|class| scrape.sum("oncesink_retries_total", &[("class", class)]));
    assert!(others.iter().sum::<f64>() >= 3.0, "{others:?}");
    assert_eq!(scrape.sum("oncesink_records_dead_lettered_total", &[]), bad.len() as f64);
}

/// A lock that somebody holds, a table that is gone for a while: sick objects, and no record is at fault.
#[tokio::test(flavor = "multi_thread")]
async fn a_sick_table_buries_nothing() {
    let mut pipeline = pipeline::<Schema>("sick", 2, "").await;
    pipeline.produce(50).await;
    let process = pipeline.run();
    each_once_with(&pipeline, &[]).await;
    let topic = pipeline.topic.clone();
    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" RENAME TO elsewhere")).await;
    let records = with_spoilt(&mut pipeline, 0, 100, &[75]);
    pipeline.kafka.produce(&topic, records).await;
    let name = topic.clone();
    let warned = move |line: &Line| line.text.contains("WARN") && line.text.contains(&name);
    process.wait_for_line(warned, PATIENCE).await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0, "{}", process.text());
    pipeline.schema.execute(&format!("ALTER TABLE elsewhere RENAME TO \"{topic}\"")).await;
    each_once_with(&pipeline, &[(0, 75)]).await;
    let mut lock = pipeline.schema.connection().await;
    oncesink::sqlx::Executor::execute(&mut lock, &*format!("BEGIN; LOCK TABLE \"{topic}\" IN SHARE MODE"))
        .await
        .unwrap();
    let records = with_spoilt(&mut pipeline, 1, 100, &[75]);
    pipeline.kafka.produce(&topic, records).await;
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 1);
    oncesink::sqlx::Executor::execute(&mut lock, "COMMIT").await.unwrap();
    each_once_with(&pipeline, &[(0, 75), (1, 75)]).await;
}
