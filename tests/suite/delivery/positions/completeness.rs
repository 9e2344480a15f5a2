//! What SQL can know: until when a topic is complete, and whether one record is there. Asked by the statements of the manual.

use std::time::{SystemTime, UNIX_EPOCH};

use oncesink_test_support::documents::Page;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{Home, PATIENCE, Rig, on_all, row};

on_all!(
    the_view_passes_idle_partitions_and_never_a_record_that_waits,
    the_manual_tells_whether_a_row_is_there
);

fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_millis() as i64
}

/// The time of the view in milliseconds; 0 without one.
async fn until<P: Home>(rig: &Rig<P>) -> i64 {
    let time = match P::KIND {
        "postgres" => "EXTRACT(EPOCH FROM complete_until) * 1000",
        "mysql" => "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', complete_until) DIV 1000",
        _ => "CAST(round(unixepoch(complete_until, 'subsec') * 1000) AS INTEGER)",
    };
    rig.schema.number(&format!("SELECT COALESCE(max({time}), 0) FROM oncesink_complete_until")).await
}

/// A statement of the manual, for this rig.
fn documented<P: Home>(rig: &Rig<P>, nth: usize) -> String {
    let page = Page::read("docs/operations/completeness.md");
    let statement = page.blocks("sql")[nth].trim_end().trim_end_matches(';');
    statement.replace("oncesink-orders", "orders").replace("orders", &rig.topic)
}

async fn the_view_passes_idle_partitions_and_never_a_record_that_waits<P: Home>() {
    let mut rig = Rig::<P>::of("complete", 3).await;
    // One record from the future, one from the past, and a partition that is never written.
    let times = [(0, now() + 1_800_000), (1, now() - 1_800_000)];
    let records = times.map(|(partition, time)| rig.records(partition, 1).remove(0).timestamp(time));
    rig.kafka.produce(&rig.topic, records).await;
    let report = async |midnight: &str| {
        let report = documented(&rig, 0).replace("2026-12-01", midnight);
        rig.schema.texts(&format!("SELECT concat(total) FROM ({report}) AS report")).await
    };
    assert_eq!(report("2001-01-01").await, [""; 0]);
    let began = now();
    rig.run_until_end().await;
    let complete = until(&rig).await;
    assert!((began..=now()).contains(&complete), "{complete} after a run from {began}");
    assert_eq!(report("2001-01-01").await, ["2"]);
    assert_eq!(report("2999-01-01").await, [""; 0]);

    rig.kafka.produce(&rig.topic, [Record::to(1).value("no JSON"), Record::to(0).value(row(0, 1))]).await;
    assert_eq!(rig.command(&["run", "--until-end"]).run(PATIENCE).await.0, 4);
    assert_eq!(until(&rig).await, complete);
}

async fn the_manual_tells_whether_a_row_is_there<P: Home>() {
    let mut rig = Rig::<P>::of("is_there", 4).await;
    rig.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    rig.kafka
        .produce(&rig.topic, [row(3, 0), "no JSON".to_owned()].map(|value| Record::to(3).value(value)))
        .await;
    rig.run_until_end().await;
    for (offset, expected) in [("0", "there"), ("1", "dead letter"), ("2", "not yet")] {
        assert_eq!(rig.schema.texts(&documented(&rig, 1).replace("18271", offset)).await, [expected]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_behind_an_open_transaction_holds_the_view_back_until_a_running_sink_has_it() {
    let mut rig = Rig::<Schema>::of("behind_open", 2).await;
    let (first, second) = (rig.records(0, 1), rig.records(0, 1));
    let mut open = rig.kafka.begin(PATIENCE).await;
    open.produce(&rig.topic, first).await;
    rig.kafka.produce(&rig.topic, second).await;
    rig.run_until_end().await;
    assert_eq!(until(&rig).await, 0);

    let _sink = rig.run();
    open.commit().await;
    eventually_within(PATIENCE, || until(&rig), |until| *until > 0).await;
    rig.each_once().await;
}
