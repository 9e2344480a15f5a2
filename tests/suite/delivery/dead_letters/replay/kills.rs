//! Tests a replay of many dead letters that is killed repeatedly while a sink is running.

use std::ops::Range;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use super::{
    DEAD_LETTER_POLICY, new_dead_letter_count, pipeline_with_columns, replay, run_json, start_command,
};
use crate::harness::{TIMEOUT, TestDatabase, on_all};

on_all!(
    #[ignore = "slow"]
    replay_killed_five_times_writes_each_dead_letter_once
);

/// Builds records of which two in three are bad for the initial table, for three different reasons.
fn records(ids: Range<i64>) -> impl Iterator<Item = Record> {
    ids.map(|id| {
        let bad = ["\"ok\",\"extra\":1", "\"too long\"", "null"][(id / 3 % 3) as usize];
        let note = if id % 3 == 0 { "\"ok\"" } else { bad };
        Record::to((id % 2) as i32).key(id.to_string()).value(format!("{{\"id\":{id},\"note\":{note}}}"))
    })
}

async fn replay_killed_five_times_writes_each_dead_letter_once<P: TestDatabase>() {
    let mut pipeline =
        pipeline_with_columns::<P>("many_letters", 2, "id bigint, note varchar(3) NOT NULL", "").await;
    let table = format!("\"{}\"", pipeline.topic);
    pipeline.kafka.produce(&pipeline.topic, records(0..15_000)).await;
    pipeline.run_until_end().await;
    assert_eq!(new_dead_letter_count(&pipeline).await, 10_000);
    let listed = run_json(&pipeline, "dead-letters list", 0).await;
    let reasons: Vec<_> = listed["counts"].as_array().unwrap().iter().map(|count| &count["reason"]).collect();
    assert_eq!(reasons, ["null_in_not_null", "too_long", "unknown_field"]);

    let fix_table = format!(
        "ALTER TABLE {table} RENAME TO narrow; CREATE TABLE {table} (id bigint, note text, extra bigint);
         INSERT INTO {table} (id, note) SELECT id, note FROM narrow"
    );
    pipeline.schema.execute(&fix_table).await;
    let sink = pipeline.run();

    // Small batches make the replay take thousands of transactions, so that each kill interrupts it.
    pipeline.sink_lines = format!("{DEAD_LETTER_POLICY}batch = {{ rows = 5 }}");
    for first_id in (15_000..15_500).step_by(100) {
        let count_new = || pipeline.schema.count("oncesink_dead_letters WHERE status = 'new'");
        let before = count_new().await;
        let process = start_command(&pipeline, "dead-letters replay");
        // The previous replay may still commit one batch of five. More progress than that comes from this
        // one.
        eventually_within(TIMEOUT, count_new, |count| *count < before - 5).await;
        pipeline.kafka.produce(&pipeline.topic, records(first_id..first_id + 100)).await;
        assert!(process.is_running(), "{}", process.text());
        process.kill9();
    }

    pipeline.sink_lines = DEAD_LETTER_POLICY.to_owned();
    assert_ne!(replay(&pipeline, "", 0).await, "0 replayed");
    let stored = || pipeline.schema.number("SELECT sum(last_offset) FROM kafka_offsets");
    eventually_within(TIMEOUT, stored, |stored| *stored == 15_500).await;

    assert!(sink.is_running(), "{}", sink.text());
    assert_eq!(pipeline.schema.count(&table).await, 15_500);
    assert_eq!(pipeline.schema.number(&format!("SELECT count(DISTINCT id) FROM {table}")).await, 15_500);
    assert_eq!(new_dead_letter_count(&pipeline).await, 0);
}
