//! Compares the metrics of a partition with what the brokers and the database report.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use oncesink::sqlx::AssertSqlSafe;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::{Http, Scrape};

use super::{is_caught_up, scrape_until, start_sink};
use crate::harness::{TestPipeline, row};

fn timestamp_seconds_ago(seconds: u64) -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - Duration::from_secs(seconds);
    now.as_millis() as i64
}

/// Waits until the metrics of a partition match the current state of the brokers and the database.
async fn wait_for_matching_metrics(pipeline: &TestPipeline, http: &Http, partition: i32) -> Scrape {
    oncesink_test_support::eventually(crate::harness::TIMEOUT, || async {
        let watermarks = pipeline.kafka.watermarks(&pipeline.topic, partition).await;
        let stored = pipeline.stored_offset(partition).await;
        let scrape = http.scrape().await;
        let metric =
            |name: &str| scrape.partition(name, &pipeline.topic, partition).map(|value| value as i64);

        let reported = [
            metric("oncesink_high_watermark_offset"),
            metric("oncesink_last_stable_offset"),
            metric("oncesink_log_start_offset"),
            metric("oncesink_stored_offset"),
            metric("oncesink_lag_records"),
            metric("oncesink_lag_readable_records"),
        ];
        let actual = [
            watermarks.high,
            watermarks.last_stable,
            watermarks.start,
            stored,
            watermarks.high - stored,
            watermarks.last_stable - stored,
        ];
        (reported == actual.map(Some)).then_some(scrape)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_and_lag_metrics_match_the_brokers() {
    let mut pipeline = TestPipeline::new("values", 2).await;
    pipeline.produce(300).await;
    pipeline.kafka.delete_records(&pipeline.topic, 1, 100).await;
    let (_process, http) = start_sink(&pipeline).await;
    scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;

    for (partition, start) in [(0, 0.0), (1, 100.0)] {
        let scrape = wait_for_matching_metrics(&pipeline, &http, partition).await;
        let metric = |name| scrape.partition(name, &pipeline.topic, partition);
        assert_eq!(metric("oncesink_log_start_offset"), Some(start));
        assert_eq!(metric("oncesink_stored_offset"), Some(300.0));
        assert_eq!(metric("oncesink_lag_records"), Some(0.0));
        assert_eq!(metric("oncesink_lag_seconds"), Some(0.0));
        assert_eq!(metric("oncesink_buffered_records"), Some(0.0));
    }

    // The records after an open transaction count as lag, but are not readable yet.
    let mut open = pipeline.kafka.begin(Duration::from_secs(600)).await;
    let inside = pipeline.records(0, 3);
    let behind = pipeline.records(0, 5);
    open.produce(&pipeline.topic, inside).await;
    pipeline.kafka.produce(&pipeline.topic, behind).await;
    let scrape = scrape_until(&http, |scrape| {
        scrape.partition("oncesink_lag_records", &pipeline.topic, 0) == Some(8.0)
            && scrape.partition("oncesink_lag_seconds", &pipeline.topic, 0).is_some()
    })
    .await;
    assert_eq!(scrape.partition("oncesink_lag_readable_records", &pipeline.topic, 0), Some(0.0));
    assert_eq!(scrape.partition("oncesink_last_stable_offset", &pipeline.topic, 0), Some(300.0));
    wait_for_matching_metrics(&pipeline, &http, 0).await;

    open.commit().await;
    // The commit marker occupies an offset that has no record.
    let scrape = scrape_until(&http, |scrape| {
        is_caught_up(&pipeline, scrape)
            && scrape.partition("oncesink_stored_offset", &pipeline.topic, 0) == Some(309.0)
    })
    .await;
    wait_for_matching_metrics(&pipeline, &http, 0).await;
    assert!(scrape.sum("oncesink_offset_gaps_total", &[("cause", "missing")]) >= 1.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn lag_in_seconds_is_the_age_of_the_first_unwritten_record() {
    let mut pipeline = TestPipeline::new("age", 1).await;
    pipeline.produce(10).await;
    let (_process, http) = start_sink(&pipeline).await;
    scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;

    // A table lock holds the records back. It is kept until the writer reports that it is blocked.
    let mut lock_holder = pipeline.schema.connection().await;
    let lock = format!("BEGIN; LOCK TABLE \"{}\" IN ACCESS EXCLUSIVE MODE", pipeline.topic);
    sqlx_execute(&mut lock_holder, &lock).await;
    let old = timestamp_seconds_ago(3600);
    let backlog = [(10, old), (11, timestamp_seconds_ago(60)), (12, timestamp_seconds_ago(30))];
    let backlog = backlog.map(|(seq, time)| Record::to(0).value(row(0, seq)).timestamp(time));
    pipeline.records(0, 3);
    pipeline.kafka.produce(&pipeline.topic, backlog).await;

    let age = |scrape: &Scrape| scrape.partition("oncesink_lag_seconds", &pipeline.topic, 0);
    let scrape = scrape_until(&http, |scrape| {
        age(scrape).is_some_and(|seconds| seconds > 0.0)
            && scrape.partition("oncesink_lag_records", &pipeline.topic, 0) == Some(3.0)
            && scrape.partition("oncesink_buffered_records", &pipeline.topic, 0) == Some(3.0)
    })
    .await;
    let seconds = age(&scrape).unwrap();
    let now = (timestamp_seconds_ago(0) - old) as f64 / 1000.0;
    assert!((now - 30.0..=now).contains(&seconds), "{seconds} of {now}");
    assert_eq!(scrape.partition("oncesink_stored_offset", &pipeline.topic, 0), Some(10.0));

    // The age is still reported once the partition is blocked.
    let scrape = scrape_until(&http, |scrape| {
        scrape.state(&pipeline.topic, 0).as_deref() == Some("blocked")
            && age(scrape).is_some_and(|seconds| seconds > 0.0)
            && scrape.sum("oncesink_retries_total", &[("class", "sick_object")]) >= 1.0
    })
    .await;
    assert!(age(&scrape).unwrap() >= seconds);
    sqlx_execute(&mut lock_holder, "ROLLBACK").await;
    scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape)).await;

    // If the partition stops at a bad record, the lag is that record's age, and the process stays healthy.
    let old = timestamp_seconds_ago(7200);
    pipeline
        .kafka
        .produce(
            &pipeline.topic,
            [
                Record::to(0).value(row(0, 13)).timestamp(timestamp_seconds_ago(1)),
                Record::to(0).value("{").timestamp(old),
            ],
        )
        .await;
    let scrape = scrape_until(&http, |scrape| {
        scrape.state(&pipeline.topic, 0).as_deref() == Some("stopped")
            && age(scrape).is_some_and(|seconds| seconds > 0.0)
    })
    .await;
    let seconds = age(&scrape).unwrap();
    let now = (timestamp_seconds_ago(0) - old) as f64 / 1000.0;
    assert!((now - 30.0..=now).contains(&seconds), "{seconds} of {now}");
    assert_eq!(scrape.partition("oncesink_stored_offset", &pipeline.topic, 0), Some(14.0));
    assert_eq!(http.get("/healthz").await.0, 200);
    assert_eq!(http.get("/readyz").await, (200, "ok\n".to_owned()));
}

async fn sqlx_execute(connection: &mut oncesink::sqlx::PgConnection, sql: &str) {
    use oncesink::sqlx::Executor;
    connection.execute(AssertSqlSafe(sql)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn partition_that_was_paused_before_the_start_has_an_age() {
    let mut pipeline = TestPipeline::new("paused_age", 1).await;
    pipeline.produce(2).await;
    pipeline.run_until_end().await;
    pipeline.cli("pause @ --reason test").await.assert_success();
    pipeline
        .kafka
        .produce(&pipeline.topic, [Record::to(0).value(row(0, 2)).timestamp(timestamp_seconds_ago(3600))])
        .await;

    let process = pipeline.run();

    scrape_until(&Http::of(&process).await, |scrape| {
        let age = scrape.partition("oncesink_lag_seconds", &pipeline.topic, 0);
        let lag = scrape.partition("oncesink_lag_records", &pipeline.topic, 0);
        assert!(age.is_some() || lag.is_none(), "the partition has lag, but no age");
        age >= Some(3600.0)
    })
    .await;
}
