//! Tables that are dropped and recreated without the sink's knowledge.

use super::*;
use crate::harness::on_all;

on_all!(
    #[slow_on(postgres, mysql)]
    a_dropped_table_is_made_anew_only_after_a_reset,
    #[slow_on(postgres, mysql)]
    a_delete_reaches_a_table_that_another_has_made_meanwhile
);

async fn a_dropped_table_is_made_anew_only_after_a_reset<H: TestDatabase>() {
    let pipeline = pipeline::<H>("create = true").await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[])]).await;
    pipeline.run_until_end().await;
    // A reset while the table stands says nothing of a later drop.
    says(&pipeline, &format!("reset {} --to stored --reason r", pipeline.topic), 0, "").await;
    pipeline.schema.execute("DROP TABLE made").await;
    says(&pipeline, "check", 3, "was in use and is gone").await;
    pipeline.kafka.produce(&pipeline.topic, [typed(2, &[])]).await;
    let sink = pipeline.run();
    logs(&sink, "was in use and is gone").await;
    assert_eq!((&*columns(&pipeline, "made").await, pipeline.stored_offset(0).await), ("", 1));
    says(
        &pipeline,
        &format!("reset {} --to earliest --reason r", pipeline.topic),
        0,
        "will be created again",
    )
    .await;
    passed(&pipeline, 2).await;
    assert_eq!(rows(&pipeline, "made", "id").await, "1 2");
}

async fn a_delete_reaches_a_table_that_another_has_made_meanwhile<H: TestDatabase>() {
    let pipeline = pipeline::<H>("create = true, mode = 'upsert', delete = 'tombstone'").await;
    pipeline.kafka.produce(&pipeline.topic, [tombstone(9)]).await;
    let _sink = pipeline.run();
    passed(&pipeline, 1).await;
    pipeline
        .schema
        .execute("CREATE TABLE made (id integer PRIMARY KEY); INSERT INTO made VALUES (1), (2)")
        .await;
    pipeline.kafka.produce(&pipeline.topic, [tombstone(1)]).await;
    passed(&pipeline, 2).await;
    assert_eq!(rows(&pipeline, "made", "id").await, "2");
}
