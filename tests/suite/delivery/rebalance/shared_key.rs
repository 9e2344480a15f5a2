//! Two partitions write the same key in one batch, and one of them is lost before the offsets advance. Only
//! the net effect of the remaining partition is written.

use oncesink_test_support::eventually_within;

use crate::delivery::rebalance::group::{pipeline, said};
use crate::harness::{OpenTransaction, PATIENCE, TestDatabaseServer, on_both};

on_both!(a_fold_across_a_fenced_partition_is_made_again_without_it,);

async fn a_fold_across_a_fenced_partition_is_made_again_without_it<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("sharedkey", 2).await;
    pipeline.sink_lines = "writers = 1\nbatch = { linger = \"200 ms\" }\n\
                      table = { mode = \"upsert\", key = [\"seq\"], key_from = \"value\", delete = \"none\" }"
        .to_owned();
    let topic = pipeline.topic.clone();
    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" ADD PRIMARY KEY (seq)")).await;
    let process = pipeline.run();
    pipeline.produce(1).await;
    pipeline.rows_reach(1).await;
    let waits = |all: &Vec<OpenTransaction>| {
        all.iter().any(|open| open.state == "waiting" && open.statement.contains("SET last_offset = "))
    };
    // A lock timeout of a second may be over too soon on a busy machine, or the raised epoch be seen before the advance: then once more.
    for seq in 1..=10 {
        let stored = async || (pipeline.stored(0).await, pipeline.stored(1).await);
        eventually_within(PATIENCE, stored, |stored| *stored == (seq, seq)).await;
        // The other owner writes the next record of partition 1 and has not yet committed.
        let mut other = pipeline.schema.foreign().await;
        let takes_over = format!(
            "BEGIN;
             UPDATE kafka_offsets SET last_offset = last_offset + 1, owner_epoch = owner_epoch + 1, owner_token = {} WHERE partition_id = 1;
             INSERT INTO {topic} (partition_id, seq, note) VALUES (1, {seq}, 'the other owner')",
            P::SOME_TOKEN
        );
        P::run(&mut other, &takes_over).await;
        pipeline.produce(1).await;
        eventually_within(PATIENCE, || pipeline.group_transactions(), waits).await;
        P::run(&mut other, "COMMIT").await;
        let stored = async || (pipeline.stored(0).await, pipeline.stored(1).await);
        eventually_within(PATIENCE, stored, |stored| *stored == (seq + 1, seq + 1)).await;
        let last = format!("SELECT partition_id FROM \"{topic}\" WHERE seq = {seq}");
        assert_eq!(
            pipeline.schema.number(&last).await,
            0,
            "key {seq} was written by a partition that is another's"
        );
        if said(&process, "another process claimed it") > 0 {
            return;
        }
    }
    panic!("no advance met the other owner's commit: {}", process.text());
}
