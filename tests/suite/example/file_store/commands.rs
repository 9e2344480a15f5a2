//! The commands and options that a target gets from the framework by storing entries.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::Http;

use super::lines::offsets;
use super::program::Stage;
use crate::harness::PATIENCE;

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_are_listed_discarded_and_replayed_once() {
    let mut stage = Stage::new("fileletters", 1).await;
    (stage.sink_lines, stage.target) = ("on_bad_record = \"dead-letter\"", ", largest_line = 200");
    let long = format!("{{\"n\":\"{}\"}}", "x".repeat(200));
    let values = ["{}", &long, "no JSON", &long, "{}"];
    stage.kafka.produce(&stage.topic, values.map(|value| Record::to(0).value(value))).await;
    stage.command("run --until-end").await.done();
    assert_eq!(offsets(&stage.directory())[&0], [0, 4]);
    let listed = stage.command("dead-letters list").await.done();
    assert!(listed.contains("too_long") && listed.contains("invalid_json"), "{listed}");
    assert!(stage.command("status").await.done().contains("3 new dead letters"));

    stage.command("dead-letters discard @/0@2 --why hopeless").await.done();
    assert!(stage.command("status").await.done().contains("2 new dead letters"));
    stage.target = "";
    for _ in 0..2 {
        stage.command("dead-letters replay --force").await.done();
        assert_eq!(offsets(&stage.directory())[&0], [0, 4, 1, 3]);
    }
    assert!(!stage.command("status").await.done().contains("new dead letter"));
    let events = stage.command("events").await.done();
    assert!(events.contains("hopeless") && events.contains("replayed"), "{events}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_covers_partitions_with_and_without_an_offset() {
    let mut stage = Stage::new("filepause", 2).await;
    stage.produce(10).await;
    stage.command("pause @ --reason early").await.done();
    let process = stage.run();
    let status = async || stage.command("status").await.done();
    eventually_within(PATIENCE, status, |status: &String| status.matches("early").count() >= 2).await;
    assert_eq!(stage.count(), 0);
    stage.command("resume @").await.done();
    stage.count_reaches(20).await;

    stage.command("pause @/1 --reason later").await.done();
    stage.produce(10).await;
    stage.count_reaches(30).await;
    assert_eq!(offsets(&stage.directory())[&1].len(), 10);
    stage.command("resume @/1").await.done();
    stage.count_reaches(40).await;
    stage.each_once();
    assert!(process.is_running(), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn dedupe_writes_each_event_once_and_the_monitor_shows_the_offsets() {
    let mut stage = Stage::new("filededupe", 2).await;
    stage.sink_lines = "dedupe = \"value.n\"";
    for _ in 0..2 {
        stage.produced = 0;
        stage.produce(300).await;
        stage.command("run --until-end").await.done();
        assert_eq!(stage.count(), 300);
    }
    stage.sink_lines = "dedupe = \"key\"";
    stage.command("run --until-end").await.failed(3, "the stored event ids were read from");
    stage.sink_lines = "";

    let monitor = stage.launch().args(["monitor", "--listen", "127.0.0.1:0"]).start();
    let http = Http::of(&monitor).await;
    let stored = async || {
        let samples = http.scrape().await.samples;
        samples
            .iter()
            .filter(|sample| sample.name.ends_with("stored_offset"))
            .map(|sample| sample.value)
            .sum()
    };
    eventually_within(PATIENCE, stored, |sum: &f64| *sum == 1_200.0).await;
}
