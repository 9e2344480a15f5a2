//! Only expired event ids are deleted.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use super::{PLAIN, event, passed, pipeline, rows, rows_after, verb};
use crate::harness::{TIMEOUT, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    old_ids_of_the_group_go_piece_by_piece
);

const AGE: &str = "UPDATE oncesink_seen SET seen_at = '2001-01-01 00:00:00'";

async fn old_ids_of_the_group_go_piece_by_piece<P: TestDatabase>() {
    let pipeline = pipeline::<P>("pieces", PLAIN, "dedupe_for = \"1 day\"").await;
    rows_after(&pipeline, (0..10_010).map(|id| event(0, id, 1))).await;
    let another = "UPDATE oncesink_seen SET consumer_group = 'another' WHERE record_offset = 1";
    pipeline.schema.execute(&format!("{AGE} WHERE record_offset > 0; {another}")).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("oncesink_seen").await, 2);
    assert_eq!(pipeline.schema.count("oncesink_seen WHERE record_offset < 2").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_stays_while_its_copy_waits_in_kafka() {
    let mut pipeline = pipeline::<Schema>("waits", PLAIN, "dedupe_for = \"1 s\"").await;
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1), event(0, 2, -1), event(0, 1, 2)]).await;
    // Two runs that end before the bad record, years apart.
    for _ in 0..2 {
        pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
        assert_eq!(pipeline.schema.count("oncesink_seen").await, 1);
        pipeline.schema.execute(AGE).await;
    }
    verb(&pipeline, "skip @/0 --expect 1 --reason bad", 0).await;
    // A topic that is not there holds nothing up.
    pipeline.more_topics = format!(", \"absent_{}\"", pipeline.topic);
    pipeline.sink_lines.push_str(&format!("\ntable.table = \"{}\"", pipeline.topic));
    let _sink = pipeline.run();
    eventually_within(TIMEOUT, || pipeline.schema.count("oncesink_seen"), |ids| *ids == 0).await;
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 3)]).await;
    passed(&pipeline, 4).await;
    assert_eq!(rows(&pipeline).await, "1=1 1=3");
}
