//! Tests a batch in which two partitions write the same key, and one of them is lost before the offsets
//! advance. Only the changes of the remaining partition may be written.

use oncesink_test_support::eventually_within;

use crate::delivery::rebalance::group::{count_log_lines, pipeline_with_short_session};
use crate::harness::{OpenTransaction, TIMEOUT, TestDatabaseServer, on_both};

on_both!(
    #[slow_on(mysql)]
    batch_is_merged_again_without_the_fenced_partition,
);

async fn batch_is_merged_again_without_the_fenced_partition<P: TestDatabaseServer>() {
    let mut pipeline = pipeline_with_short_session::<P>("sharedkey", 2).await;
    pipeline.sink_lines = "writers = 1\nbatch = { linger = \"200 ms\" }\n\
                      table = { mode = \"upsert\", key = [\"seq\"], key_from = \"value\", delete = \"none\" }"
        .to_owned();
    let topic = pipeline.topic.clone();
    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" ADD PRIMARY KEY (seq)")).await;

    let process = pipeline.run();
    pipeline.produce(1).await;
    pipeline.wait_for_rows(1).await;
    let offset_update_is_waiting = |all: &Vec<OpenTransaction>| {
        all.iter().any(|open| open.state == "waiting" && open.statement.contains("SET last_offset = "))
    };

    // On a busy machine, the one-second lock timeout can expire too early, or the sink can notice the new
    // epoch before its offset update. The scenario is then repeated.
    for seq in 1..=10 {
        let stored = async || (pipeline.stored_offset(0).await, pipeline.stored_offset(1).await);
        eventually_within(TIMEOUT, stored, |stored| *stored == (seq, seq)).await;

        // The other owner writes the next record of partition 1 and has not yet committed.
        let mut other = pipeline.schema.foreign().await;
        let takeover_sql = format!(
            "BEGIN;
             UPDATE kafka_offsets SET last_offset = last_offset + 1, owner_epoch = owner_epoch + 1, owner_token = {} WHERE partition_id = 1;
             INSERT INTO {topic} (partition_id, seq, note) VALUES (1, {seq}, 'the other owner')",
            P::SOME_TOKEN
        );
        P::run(&mut other, &takeover_sql).await;

        pipeline.produce(1).await;
        eventually_within(TIMEOUT, || pipeline.group_transactions(), offset_update_is_waiting).await;
        P::run(&mut other, "COMMIT").await;
        let stored = async || (pipeline.stored_offset(0).await, pipeline.stored_offset(1).await);
        eventually_within(TIMEOUT, stored, |stored| *stored == (seq + 1, seq + 1)).await;

        let last_writer = format!("SELECT partition_id FROM \"{topic}\" WHERE seq = {seq}");
        assert_eq!(
            pipeline.schema.number(&last_writer).await,
            0,
            "key {seq} was written by a partition that another process owns"
        );
        if count_log_lines(&process, "another process claimed it") > 0 {
            return;
        }
    }
    panic!("no offset update was fenced by the other owner's commit: {}", process.text());
}
