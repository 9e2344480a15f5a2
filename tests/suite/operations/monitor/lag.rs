//! The lag of a sink that is not running, and of a consumer that is not oncesink.

use oncesink_test_support::kafka::Record;

use super::*;
use crate::harness::{AllClientsPipeline, Sqlite, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    the_lag_of_a_killed_sink_keeps_growing,
    #[slow_on(mysql, sqlite)]
    a_plain_table_is_read_and_left_unchanged
);

async fn the_lag_of_a_killed_sink_keeps_growing<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("monitor_killed", 2).await;
    pipeline.kafka_lines = "session.timeout.ms = 3000".to_owned();
    pipeline.produce(3).await;
    let sink = pipeline.run();
    let (process, http) = monitor(&pipeline, &[]).await;
    pipeline.wait_for_all_rows().await;
    let topic = pipeline.topic.clone();
    let first = [("group", &*topic), ("topic", &*topic), ("partition", "0")];
    let scrape = scrape_until(&http, |scrape| {
        scrape.sum(STATE, &[("state", "running")]) == 2.0 && scrape.value(LAG, &first) == Some(0.0)
    })
    .await;
    assert_eq!(scrape.value(MEMBERS, &[("group", &topic)]), Some(1.0));
    assert_eq!(scrape.value(LAG_SECONDS, &first), Some(0.0));

    sink.kill9();
    pipeline.kafka.produce(&topic, [Record::to(0).value("{}").timestamp(timestamp_seconds_ago(3600))]).await;
    scrape_until(&http, |scrape| scrape.value(LAG, &first) == Some(1.0)).await;
    pipeline.produce(5).await;
    let scrape = scrape_until(&http, |scrape| {
        scrape.sum(LAG, &[]) == 11.0
            && scrape.of(LAG_SECONDS, &[]).count() == 2
            && scrape.sum(STATE, &[("state", "no process")]) == 2.0
    })
    .await;
    assert_eq!((scrape.value(LAG, &first), scrape.value(MEMBERS, &[])), (Some(6.0), Some(0.0)));
    let seconds = scrape.value(LAG_SECONDS, &first).unwrap();
    assert!((3600.0..4000.0).contains(&seconds), "{seconds}");
    assert!(scrape.value(LAG_SECONDS, &[("partition", "1")]).unwrap() < 400.0);
    scrape_until(&http, |later| later.value(LAG_SECONDS, &first) > Some(seconds)).await;

    let found = status(&http, |status| status["summary"] == "2 partitions have no process").await;
    assert_eq!(found["sinks"][0]["name"], "ledger");
    assert_eq!(found["problems"][0]["fixes"][0]["command"], "oncesink run");
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

async fn a_plain_table_is_read_and_left_unchanged<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("monitor_plain", 3).await;
    pipeline.produce(10).await;
    let topic = &pipeline.topic;
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE plain (topic varchar(255), partition_id integer, last_offset bigint);
             INSERT INTO plain VALUES ('{topic}', 0, 4), ('{topic}', 1, 9)"
        ))
        .await;
    let (_next, next) = monitor(&pipeline, &["--offsets", "plain"]).await;
    let (_processed, processed) =
        monitor(&pipeline, &["--offsets", "plain", "--last-offset", "processed", "--group", topic]).await;

    let lags = |scrape: &Scrape, group: &str| {
        ["0", "1", "2"].map(|partition| scrape.value(LAG, &[("group", group), ("partition", partition)]))
    };
    let scrape = scrape_until(&next, |scrape| scrape.of(LAG, &[]).count() == 3).await;
    assert_eq!((lags(&scrape, "plain"), scrape.value(MEMBERS, &[])), ([6.0, 1.0, 10.0].map(Some), None));
    let scrape = scrape_until(&processed, |scrape| scrape.value(MEMBERS, &[]) == Some(0.0)).await;
    assert_eq!(lags(&scrape, topic), [5.0, 0.0, 10.0].map(Some));
    let page = processed.get("/").await.1;
    assert!(page.contains("3 partitions have no process") && !page.contains("oncesink run"), "{page}");
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM plain WHERE last_offset IN (4, 9)").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sqlite_file_of_another_consumer_keeps_every_byte() {
    let mut pipeline = TestPipeline::<Sqlite>::create("monitor_file", 1).await;
    pipeline.produce(3).await;
    let other = Sqlite::make("monitor_other").await;
    other
        .execute(&format!(
            "CREATE TABLE kafka_offsets (topic, partition_id, last_offset, consumer_group);
             INSERT INTO kafka_offsets VALUES ('{0}', 0, 1, 'a-{0}'), ('{0}', 0, 2, 'b-{0}')",
            pipeline.topic
        ))
        .await;
    let before = std::fs::read(other.file.path()).unwrap();
    pipeline.url = other.url().to_owned();
    let (_process, http) = monitor(&pipeline, &[]).await;
    let scrape = scrape_until(&http, |scrape| scrape.of(LAG_SECONDS, &[]).count() == 2).await;
    assert_eq!(scrape.value(LAG, &[("group", &format!("a-{}", pipeline.topic))]), Some(2.0));
    assert!(std::fs::read(other.file.path()).unwrap() == before, "the file was changed");
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_configuration_file_it_watches_relays_and_sinks_to_kafka() {
    let mut all = AllClientsPipeline::new(TestPipeline::new("monitor_all", 1).await).await;
    all.send().await;
    let monitor = all.command("monitor").args(["--interval", "1"]).start();
    let http = Http::of(&monitor).await;
    let scrape = scrape_until(&http, |scrape| scrape.sum(STATE, &[("state", "no process")]) == 3.0).await;
    assert_eq!((scrape.sum(LAG, &[]), scrape.value("oncesink_group_outbox_events", &[])), (2.0, Some(1.0)));

    let process = all.command("run").start();
    all.send_and_verify(&process).await;
    for http in [http, Http::of(&process).await] {
        let found = status(&http, |status| {
            status["summary"] == "Everything is flowing" && status["flow"]["lag_records"] == 0
        })
        .await;
        let kinds = found["sinks"].as_array().unwrap().iter().map(|sink| sink["kind"].as_str().unwrap());
        assert_eq!(kinds.collect::<Vec<_>>(), ["sink", "sink", "relay"], "{found}");
        assert!(http.get("/").await.1.contains("In the outbox"));
    }
}
