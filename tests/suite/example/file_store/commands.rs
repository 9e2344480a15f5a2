//! The commands and options that a target gets from the framework by storing entries.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::Http;

use super::lines::offsets;
use super::program::FileStorePipeline;
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_are_listed_discarded_and_replayed_once() {
    let mut fixture = FileStorePipeline::new("fileletters", 1).await;
    (fixture.sink_lines, fixture.target) = ("on_bad_record = \"dead-letter\"", ", largest_line = 200");
    let long = format!("{{\"n\":\"{}\"}}", "x".repeat(200));
    let values = ["{}", &long, "no JSON", &long, "{}"];
    fixture.kafka.produce(&fixture.topic, values.map(|value| Record::to(0).value(value))).await;
    fixture.command("run --until-end").await.assert_success();
    assert_eq!(offsets(&fixture.directory())[&0], [0, 4]);
    let listed = fixture.command("dead-letters list").await.assert_success();
    assert!(listed.contains("too_long") && listed.contains("invalid_json"), "{listed}");
    assert!(fixture.command("status").await.assert_success().contains("3 new dead letters"));

    fixture.command("dead-letters discard @/0@2 --why hopeless").await.assert_success();
    assert!(fixture.command("status").await.assert_success().contains("2 new dead letters"));
    fixture.target = "";
    for _ in 0..2 {
        fixture.command("dead-letters replay --force").await.assert_success();
        assert_eq!(offsets(&fixture.directory())[&0], [0, 4, 1, 3]);
    }
    assert!(!fixture.command("status").await.assert_success().contains("new dead letter"));
    let events = fixture.command("events").await.assert_success();
    assert!(events.contains("hopeless") && events.contains("replayed"), "{events}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_covers_partitions_with_and_without_an_offset() {
    let mut fixture = FileStorePipeline::new("filepause", 2).await;
    fixture.produce(10).await;
    fixture.command("pause @ --reason early").await.assert_success();
    let process = fixture.run();
    let status = async || fixture.command("status").await.assert_success();
    eventually_within(TIMEOUT, status, |status: &String| {
        status.contains("early") && status.matches(" paused ").count() >= 2
    })
    .await;
    assert_eq!(fixture.count(), 0);
    fixture.command("resume @").await.assert_success();
    fixture.wait_for_count(20).await;

    fixture.command("pause @/1 --reason later").await.assert_success();
    fixture.produce(10).await;
    fixture.wait_for_count(30).await;
    assert_eq!(offsets(&fixture.directory())[&1].len(), 10);
    fixture.command("resume @/1").await.assert_success();
    fixture.wait_for_count(40).await;
    fixture.assert_each_written_once();
    assert!(process.is_running(), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn dedupe_writes_each_event_once_and_the_monitor_shows_the_offsets() {
    let mut fixture = FileStorePipeline::new("filededupe", 2).await;
    fixture.sink_lines = "dedupe = \"value.n\"";
    for _ in 0..2 {
        fixture.produced = 0;
        fixture.produce(300).await;
        fixture.command("run --until-end").await.assert_success();
        assert_eq!(fixture.count(), 300);
    }
    fixture.sink_lines = "dedupe = \"key\"";
    fixture.command("run --until-end").await.assert_failure(3, "the stored event ids were read from");
    fixture.sink_lines = "";

    let monitor = fixture.launch().args(["monitor", "--listen", "127.0.0.1:0"]).start();
    let http = Http::of(&monitor).await;
    let stored = async || {
        let samples = http.scrape().await.samples;
        samples
            .iter()
            .filter(|sample| sample.name.ends_with("stored_offset"))
            .map(|sample| sample.value)
            .sum()
    };
    eventually_within(TIMEOUT, stored, |sum: &f64| *sum == 1_200.0).await;
}
