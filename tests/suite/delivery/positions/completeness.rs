//! Runs the manual's queries for how far a topic is complete and whether a given record has been written.

use std::time::{SystemTime, UNIX_EPOCH};

use oncesink_test_support::documents::Page;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{PATIENCE, TestDatabase, TestPipeline, on_all, row};

on_all!(
    #[slow_on(mysql, sqlite)]
    the_view_passes_idle_partitions_and_never_a_record_that_waits,
    #[slow_on(mysql, sqlite)]
    the_manual_tells_whether_a_row_is_there
);

fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_millis() as i64
}

/// The time of the view in milliseconds; 0 without one.
async fn until<P: TestDatabase>(pipeline: &TestPipeline<P>) -> i64 {
    let time = match P::KIND {
        "postgres" => "EXTRACT(EPOCH FROM complete_until) * 1000",
        "mysql" => "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', complete_until) DIV 1000",
        _ => "CAST(round(unixepoch(complete_until, 'subsec') * 1000) AS INTEGER)",
    };
    pipeline.schema.number(&format!("SELECT COALESCE(max({time}), 0) FROM oncesink_complete_until")).await
}

/// A statement of the manual, for this pipeline.
fn documented<P: TestDatabase>(pipeline: &TestPipeline<P>, nth: usize) -> String {
    let page = Page::read("docs/operations/completeness.md");
    let statement = page.blocks("sql")[nth].trim_end().trim_end_matches(';');
    statement.replace("oncesink-orders", "orders").replace("orders", &pipeline.topic)
}

async fn the_view_passes_idle_partitions_and_never_a_record_that_waits<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::of("complete", 3).await;
    // One record from the future, one from the past, and a partition that is never written.
    let times = [(0, now() + 1_800_000), (1, now() - 1_800_000)];
    let records = times.map(|(partition, time)| pipeline.records(partition, 1).remove(0).timestamp(time));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let report = async |midnight: &str| {
        let report = documented(&pipeline, 0).replace("2026-12-01", midnight);
        pipeline.schema.texts(&format!("SELECT concat(total) FROM ({report}) AS report")).await
    };
    assert_eq!(report("2001-01-01").await, [""; 0]);
    let began = now();
    pipeline.run_until_end().await;
    let complete = until(&pipeline).await;
    assert!((began..=now()).contains(&complete), "{complete} after a run from {began}");
    assert_eq!(report("2001-01-01").await, ["2"]);
    assert_eq!(report("2999-01-01").await, [""; 0]);

    pipeline
        .kafka
        .produce(&pipeline.topic, [Record::to(1).value("no JSON"), Record::to(0).value(row(0, 1))])
        .await;
    assert_eq!(pipeline.command(&["run", "--until-end"]).run(PATIENCE).await.0, 4);
    assert_eq!(until(&pipeline).await, complete);
}

async fn the_manual_tells_whether_a_row_is_there<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::of("is_there", 4).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    pipeline
        .kafka
        .produce(&pipeline.topic, [row(3, 0), "no JSON".to_owned()].map(|value| Record::to(3).value(value)))
        .await;
    pipeline.run_until_end().await;
    for (offset, expected) in [("0", "there"), ("1", "dead letter"), ("2", "not yet")] {
        assert_eq!(
            pipeline.schema.texts(&documented(&pipeline, 1).replace("18271", offset)).await,
            [expected]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_record_behind_an_open_transaction_holds_the_view_back_until_a_running_sink_has_it() {
    let mut pipeline = TestPipeline::<Schema>::of("behind_open", 2).await;
    let (first, second) = (pipeline.records(0, 1), pipeline.records(0, 1));
    let mut open = pipeline.kafka.begin(PATIENCE).await;
    open.produce(&pipeline.topic, first).await;
    pipeline.kafka.produce(&pipeline.topic, second).await;
    pipeline.run_until_end().await;
    assert_eq!(until(&pipeline).await, 0);

    let _sink = pipeline.run();
    open.commit().await;
    eventually_within(PATIENCE, || until(&pipeline), |until| *until > 0).await;
    pipeline.each_once().await;
}
