//! The status page of `run`. `scripts/browser` tests it in a browser.

use std::collections::BTreeSet;
use std::time::Instant;

use oncesink_test_support::kafka::Record;

use super::*;
use crate::harness::{TestDatabaseServer, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    the_page_explains_a_stopped_partition_without_its_record
);

const CONTENT: &str = "content-of-the-record";

async fn the_page_explains_a_stopped_partition_without_its_record<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("page_stopped", 2).await;
    pipeline.produce(2).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value(CONTENT)]).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    let found = status(&http, |status| status["summary"] == "1 partition is stopped").await;
    let (place, problem) = (format!("{}/1", pipeline.topic), &found["problems"][0]);
    assert_eq!(problem["title"], format!("{place} is stopped"));
    assert_eq!(problem["fixes"][0]["command"], format!("oncesink resume ledger {place}"));
    let stopped = &found["sinks"][0]["partitions"][0];
    assert_eq!([&stopped["partition"], &stopped["stored_offset"], &stopped["lag_records"]], [1, 2, 1]);
    assert_eq!(stopped["owner"], found["process"]);
    let (code, page) = http.get("/").await;
    assert!(code == 200 && page.contains("1 partition is stopped"), "{page}");
    assert!(!page.contains(CONTENT) && !found.to_string().contains(CONTENT), "{page}");

    let skip = ["skip", &place, "--expect", "2", "--reason", "<b>test data</b>"];
    assert_eq!(pipeline.command(&skip).run(TIMEOUT).await.0, 0);
    let found = status(&http, |status| status["summary"] == "Everything is flowing").await;
    let events = found["events"].as_array().unwrap();
    assert!(events.iter().any(|event| event["kind"] == "skipped" && event["reason"] == "<b>test data</b>"));
    let page = http.get("/").await.1;
    assert!(page.contains("&lt;b&gt;test data") && !page.contains("<b>test data"), "{page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn viewers_share_one_connection_and_an_unwatched_sink_opens_none() {
    let mut pipeline = TestPipeline::new("page_load", 1).await;
    pipeline.url = pipeline.schema.account("page-password").await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'".to_owned();
    pipeline.produce(3).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(CONTENT)]).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.wait_for_rows_in("oncesink_dead_letters", 1).await;
    http.scrape().await;
    let sessions = format!(
        "SELECT count(*) FROM pg_stat_activity WHERE usename = 's_{}' AND application_name = 'oncesink monitor'",
        pipeline.schema.name()
    );
    assert_eq!(pipeline.schema.number(&sessions).await, 0);

    let began = Instant::now();
    let mut viewers = tokio::task::JoinSet::new();
    for _ in 0..100 {
        let http = http.clone();
        viewers.spawn(async move { status(&http, |status| status["summary"].is_string()).await });
    }
    let answers = viewers.join_all().await;
    let snapshots = BTreeSet::from_iter(answers.iter().map(|status| status["collected_at_ms"].as_i64()));
    assert!(snapshots.len() as u64 <= began.elapsed().as_secs() / 2 + 1, "{snapshots:?}");
    assert_eq!(pipeline.schema.number(&sessions).await, 1);
    let letters = &answers[0]["dead_letters"][0];
    assert!(letters["reason"] == "invalid_json" && letters["count"] == 1, "{letters}");
}
