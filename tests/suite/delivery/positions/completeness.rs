//! Runs the manual's queries for how far a topic is complete and whether a given record has been written.

use std::time::{SystemTime, UNIX_EPOCH};

use oncesink_test_support::documents::Page;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all, row};

on_all!(
    #[slow_on(mysql, sqlite)]
    completeness_advances_past_idle_partitions_but_not_unwritten_records,
    #[slow_on(mysql, sqlite)]
    documented_query_reports_whether_record_was_written
);

fn now_millis() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_millis() as i64
}

/// Returns the time in `oncesink_complete_until` in milliseconds since the epoch, or 0 if there is none.
async fn complete_until<P: TestDatabase>(pipeline: &TestPipeline<P>) -> i64 {
    let time = match P::KIND {
        "postgres" => "EXTRACT(EPOCH FROM complete_until) * 1000",
        "mysql" => "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', complete_until) DIV 1000",
        _ => "CAST(round(unixepoch(complete_until, 'subsec') * 1000) AS INTEGER)",
    };
    pipeline.schema.number(&format!("SELECT COALESCE(max({time}), 0) FROM oncesink_complete_until")).await
}

/// Returns the nth SQL statement of the manual's page, with the pipeline's topic and group.
fn documented_query<P: TestDatabase>(pipeline: &TestPipeline<P>, nth: usize) -> String {
    let page = Page::read("docs/operations/completeness.md");
    let statement = page.blocks("sql")[nth].trim_end().trim_end_matches(';');
    statement.replace("oncesink-orders", "orders").replace("orders", &pipeline.topic)
}

async fn completeness_advances_past_idle_partitions_but_not_unwritten_records<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("complete", 3).await;
    // Partition 0 gets a record from the future, partition 1 gets one from the past, and partition 2 stays
    // empty.
    let times = [(0, now_millis() + 1_800_000), (1, now_millis() - 1_800_000)];
    let records = times.map(|(partition, time)| pipeline.records(partition, 1).remove(0).timestamp(time));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let report = async |midnight: &str| {
        let report = documented_query(&pipeline, 0).replace("2026-12-01", midnight);
        pipeline.schema.texts(&format!("SELECT concat(total) FROM ({report}) AS report")).await
    };
    assert_eq!(report("2001-01-01").await, [""; 0]);

    let started = now_millis();
    pipeline.run_until_end().await;
    let complete = complete_until(&pipeline).await;
    assert!((started..=now_millis()).contains(&complete), "{complete} after a run from {started}");
    assert_eq!(report("2001-01-01").await, ["2"]);
    assert_eq!(report("2999-01-01").await, [""; 0]);

    // A bad record stops partition 1, so the time must not advance although partition 0 does.
    pipeline
        .kafka
        .produce(&pipeline.topic, [Record::to(1).value("no JSON"), Record::to(0).value(row(0, 1))])
        .await;
    assert_eq!(pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await.0, 4);
    assert_eq!(complete_until(&pipeline).await, complete);
}

async fn documented_query_reports_whether_record_was_written<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("is_there", 4).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline
        .kafka
        .produce(&pipeline.topic, [row(3, 0), "no JSON".to_owned()].map(|value| Record::to(3).value(value)))
        .await;

    pipeline.run_until_end().await;

    for (offset, expected) in [("0", "there"), ("1", "dead letter"), ("2", "not yet")] {
        assert_eq!(
            pipeline.schema.texts(&documented_query(&pipeline, 1).replace("18271", offset)).await,
            [expected]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn completeness_waits_for_record_after_open_transaction() {
    let mut pipeline = TestPipeline::<Schema>::create("behind_open", 2).await;
    let first = pipeline.records(0, 1);
    let second = pipeline.records(0, 1);
    let mut open = pipeline.kafka.begin(TIMEOUT).await;
    open.produce(&pipeline.topic, first).await;
    pipeline.kafka.produce(&pipeline.topic, second).await;

    pipeline.run_until_end().await;
    assert_eq!(complete_until(&pipeline).await, 0);

    let _sink = pipeline.run();
    open.commit().await;
    eventually_within(TIMEOUT, || complete_until(&pipeline), |until| *until > 0).await;
    pipeline.assert_exactly_once().await;
}
