//! Old ids go, and no others.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use super::{PLAIN, event, passed, rig, rows, rows_after, verb};
use crate::harness::{Home, PATIENCE, on_all};

on_all!(old_ids_of_the_group_go_piece_by_piece);

const AGE: &str = "UPDATE oncesink_seen SET seen_at = '2001-01-01 00:00:00'";

async fn old_ids_of_the_group_go_piece_by_piece<P: Home>() {
    let rig = rig::<P>("pieces", PLAIN, "dedupe_for = \"1 day\"").await;
    rows_after(&rig, (0..10_010).map(|id| event(0, id, 1))).await;
    let another = "UPDATE oncesink_seen SET consumer_group = 'another' WHERE record_offset = 1";
    rig.schema.execute(&format!("{AGE} WHERE record_offset > 0; {another}")).await;
    rig.run_until_end().await;
    assert_eq!(rig.schema.count("oncesink_seen").await, 2);
    assert_eq!(rig.schema.count("oncesink_seen WHERE record_offset < 2").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_stays_while_its_copy_waits_in_kafka() {
    let mut rig = rig::<Schema>("waits", PLAIN, "dedupe_for = \"1 s\"").await;
    rig.kafka.produce(&rig.topic, [event(0, 1, 1), event(0, 2, -1), event(0, 1, 2)]).await;
    // Two runs that end before the bad record, years apart.
    for _ in 0..2 {
        rig.command(&["run", "--until-end"]).run(PATIENCE).await;
        assert_eq!(rig.schema.count("oncesink_seen").await, 1);
        rig.schema.execute(AGE).await;
    }
    verb(&rig, "skip @/0 --expect 1 --reason bad", 0).await;
    // A topic that is not there holds nothing up.
    rig.more_topics = format!(", \"absent_{}\"", rig.topic);
    rig.sink_lines.push_str(&format!("\ntable.table = \"{}\"", rig.topic));
    let _sink = rig.run();
    eventually_within(PATIENCE, || rig.schema.count("oncesink_seen"), |ids| *ids == 0).await;
    rig.kafka.produce(&rig.topic, [event(0, 1, 3)]).await;
    passed(&rig, 4).await;
    assert_eq!(rows(&rig).await, "1=1 1=3");
}
