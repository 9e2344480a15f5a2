//! Tables that go and come behind the sink's back.

use super::*;
use crate::harness::on_all;

on_all!(
    a_dropped_table_is_made_anew_only_after_a_reset,
    a_delete_reaches_a_table_that_another_has_made_meanwhile
);

async fn a_dropped_table_is_made_anew_only_after_a_reset<H: Home>() {
    let rig = rig::<H>("create = true").await;
    rig.kafka.produce(&rig.topic, [typed(1, &[])]).await;
    rig.run_until_end().await;
    // A reset while the table stands says nothing of a later drop.
    says(&rig, &format!("reset {} --to stored --reason r", rig.topic), 0, "").await;
    rig.schema.execute("DROP TABLE made").await;
    says(&rig, "check", 3, "was in use and is gone").await;
    rig.kafka.produce(&rig.topic, [typed(2, &[])]).await;
    let sink = rig.run();
    logs(&sink, "was in use and is gone").await;
    assert_eq!((&*columns(&rig, "made").await, rig.stored(0).await), ("", 1));
    says(&rig, &format!("reset {} --to earliest --reason r", rig.topic), 0, "will be created again").await;
    passed(&rig, 2).await;
    assert_eq!(rows(&rig, "made", "id").await, "1 2");
}

async fn a_delete_reaches_a_table_that_another_has_made_meanwhile<H: Home>() {
    let rig = rig::<H>("create = true, mode = 'upsert', delete = 'tombstone'").await;
    rig.kafka.produce(&rig.topic, [tombstone(9)]).await;
    let _sink = rig.run();
    passed(&rig, 1).await;
    rig.schema.execute("CREATE TABLE made (id integer PRIMARY KEY); INSERT INTO made VALUES (1), (2)").await;
    rig.kafka.produce(&rig.topic, [tombstone(1)]).await;
    passed(&rig, 2).await;
    assert_eq!(rows(&rig, "made", "id").await, "2");
}
