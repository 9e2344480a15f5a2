//! Compares the metrics of a partition with what the brokers and the database report.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::{Http, Scrape};

use super::{caught_up, running, scraped};
use crate::harness::{TestPipeline, row};

fn ago(seconds: u64) -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - Duration::from_secs(seconds);
    now.as_millis() as i64
}

/// Waits until what is scraped of a partition is what brokers and database say now.
async fn agrees(pipeline: &TestPipeline, http: &Http, partition: i32) -> Scrape {
    oncesink_test_support::eventually(crate::harness::TIMEOUT, || async {
        let (before, stored) = (
            pipeline.kafka.watermarks(&pipeline.topic, partition).await,
            pipeline.stored_offset(partition).await,
        );
        let scrape = http.scrape().await;
        let of = |name: &str| scrape.partition(name, &pipeline.topic, partition).map(|value| value as i64);
        let said = [
            of("oncesink_high_watermark_offset"),
            of("oncesink_last_stable_offset"),
            of("oncesink_log_start_offset"),
            of("oncesink_stored_offset"),
            of("oncesink_lag_records"),
            of("oncesink_lag_readable_records"),
        ];
        let facts = [
            before.high,
            before.last_stable,
            before.start,
            stored,
            before.high - stored,
            before.last_stable - stored,
        ];
        (said == facts.map(Some)).then_some(scrape)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_and_lags_are_those_of_the_brokers() {
    let mut pipeline = TestPipeline::new("values", 2).await;
    pipeline.produce(300).await;
    pipeline.kafka.delete_records(&pipeline.topic, 1, 100).await;
    let (_process, http) = running(&pipeline).await;
    scraped(&http, |scrape| caught_up(&pipeline, scrape)).await;
    for (partition, start) in [(0, 0.0), (1, 100.0)] {
        let scrape = agrees(&pipeline, &http, partition).await;
        let of = |name| scrape.partition(name, &pipeline.topic, partition);
        assert_eq!(of("oncesink_log_start_offset"), Some(start));
        assert_eq!(of("oncesink_stored_offset"), Some(300.0));
        assert_eq!(of("oncesink_lag_records"), Some(0.0));
        assert_eq!(of("oncesink_lag_seconds"), Some(0.0));
        assert_eq!(of("oncesink_buffered_records"), Some(0.0));
    }

    // An open transaction: what stands behind it is there, and cannot be read.
    let mut open = pipeline.kafka.begin(Duration::from_secs(60)).await;
    let (inside, behind) = (pipeline.records(0, 3), pipeline.records(0, 5));
    open.produce(&pipeline.topic, inside).await;
    pipeline.kafka.produce(&pipeline.topic, behind).await;
    let scrape = scraped(&http, |scrape| {
        scrape.partition("oncesink_lag_records", &pipeline.topic, 0) == Some(8.0)
            && scrape.partition("oncesink_lag_seconds", &pipeline.topic, 0).is_some()
    })
    .await;
    assert_eq!(scrape.partition("oncesink_lag_readable_records", &pipeline.topic, 0), Some(0.0));
    assert_eq!(scrape.partition("oncesink_last_stable_offset", &pipeline.topic, 0), Some(300.0));
    agrees(&pipeline, &http, 0).await;
    open.commit().await;
    // Its marker takes an offset without a record.
    let scrape = scraped(&http, |scrape| {
        caught_up(&pipeline, scrape)
            && scrape.partition("oncesink_stored_offset", &pipeline.topic, 0) == Some(309.0)
    })
    .await;
    agrees(&pipeline, &http, 0).await;
    assert!(scrape.sum("oncesink_offset_gaps_total", &[("cause", "missing")]) >= 1.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn lag_in_seconds_is_the_age_of_the_first_record_not_stored() {
    let mut pipeline = TestPipeline::new("age", 1).await;
    pipeline.produce(10).await;
    let (_process, http) = running(&pipeline).await;
    scraped(&http, |scrape| caught_up(&pipeline, scrape)).await;

    // Held back by a lock on the table, until the writer has met it.
    let mut holder = pipeline.schema.connection().await;
    let lock = format!("BEGIN; LOCK TABLE \"{}\" IN ACCESS EXCLUSIVE MODE", pipeline.topic);
    sqlx_execute(&mut holder, &lock).await;
    let old = ago(3600);
    let backlog = [(10, old), (11, ago(60)), (12, ago(30))];
    let backlog = backlog.map(|(seq, time)| Record::to(0).value(row(0, seq)).timestamp(time));
    pipeline.records(0, 3);
    pipeline.kafka.produce(&pipeline.topic, backlog).await;
    let age = |scrape: &Scrape| scrape.partition("oncesink_lag_seconds", &pipeline.topic, 0);
    let scrape = scraped(&http, |scrape| {
        age(scrape).is_some_and(|seconds| seconds > 0.0)
            && scrape.partition("oncesink_lag_records", &pipeline.topic, 0) == Some(3.0)
            && scrape.partition("oncesink_buffered_records", &pipeline.topic, 0) == Some(3.0)
    })
    .await;
    let (seconds, now) = (age(&scrape).unwrap(), (ago(0) - old) as f64 / 1000.0);
    assert!((now - 30.0..=now).contains(&seconds), "{seconds} of {now}");
    assert_eq!(scrape.partition("oncesink_stored_offset", &pipeline.topic, 0), Some(10.0));
    // The lock is met, and the age is known all the same.
    let scrape = scraped(&http, |scrape| {
        scrape.state(&pipeline.topic, 0).as_deref() == Some("blocked")
            && age(scrape).is_some_and(|seconds| seconds > 0.0)
            && scrape.sum("oncesink_retries_total", &[("class", "sick_object")]) >= 1.0
    })
    .await;
    assert!(age(&scrape).unwrap() >= seconds);
    sqlx_execute(&mut holder, "ROLLBACK").await;
    scraped(&http, |scrape| caught_up(&pipeline, scrape)).await;

    // Stopped at a bad record: its age, and a healthy process.
    let old = ago(7200);
    pipeline
        .kafka
        .produce(
            &pipeline.topic,
            [Record::to(0).value(row(0, 13)).timestamp(ago(1)), Record::to(0).value("{").timestamp(old)],
        )
        .await;
    let scrape = scraped(&http, |scrape| {
        scrape.state(&pipeline.topic, 0).as_deref() == Some("stopped")
            && age(scrape).is_some_and(|seconds| seconds > 0.0)
    })
    .await;
    let (seconds, now) = (age(&scrape).unwrap(), (ago(0) - old) as f64 / 1000.0);
    assert!((now - 30.0..=now).contains(&seconds), "{seconds} of {now}");
    assert_eq!(scrape.partition("oncesink_stored_offset", &pipeline.topic, 0), Some(14.0));
    assert_eq!(http.get("/healthz").await.0, 200);
    assert_eq!(http.get("/readyz").await, (200, "ok\n".to_owned()));
}

async fn sqlx_execute(connection: &mut oncesink::sqlx::PgConnection, sql: &str) {
    use oncesink::sqlx::Executor;
    connection.execute(sql).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn partition_that_was_paused_before_the_start_has_an_age() {
    let mut pipeline = TestPipeline::new("paused_age", 1).await;
    pipeline.produce(2).await;
    pipeline.run_until_end().await;
    pipeline.cli("pause @ --reason test").await.assert_success();
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(row(0, 2)).timestamp(ago(3600))]).await;

    let process = pipeline.run();

    scraped(&Http::of(&process).await, |scrape| {
        let age = scrape.partition("oncesink_lag_seconds", &pipeline.topic, 0);
        let lag = scrape.partition("oncesink_lag_records", &pipeline.topic, 0);
        assert!(age.is_some() || lag.is_none(), "the partition has lag, but no age");
        age >= Some(3600.0)
    })
    .await;
}
