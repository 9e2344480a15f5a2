//! A replay of many dead letters is killed repeatedly while a sink is running.

use std::ops::Range;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use super::{KEEP, ask, counted, pipeline, replay, start};
use crate::harness::{PATIENCE, TestDatabase, on_all};

on_all!(
    #[ignore = "slow"]
    ten_thousand_letters_of_three_reasons_become_rows_once_through_five_kills
);

/// Two of three are bad at first.
fn records(ids: Range<i64>) -> impl Iterator<Item = Record> {
    ids.map(|id| {
        let bad = ["\"ok\",\"extra\":1", "\"too long\"", "null"][(id / 3 % 3) as usize];
        let note = if id % 3 == 0 { "\"ok\"" } else { bad };
        Record::to((id % 2) as i32).key(id.to_string()).value(format!("{{\"id\":{id},\"note\":{note}}}"))
    })
}

async fn ten_thousand_letters_of_three_reasons_become_rows_once_through_five_kills<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>("many_letters", 2, "id bigint, note varchar(3) NOT NULL", "").await;
    let table = format!("\"{}\"", pipeline.topic);
    pipeline.kafka.produce(&pipeline.topic, records(0..15_000)).await;
    pipeline.run_until_end().await;
    assert_eq!(counted(&pipeline).await, 10_000);
    let listed = ask(&pipeline, "dead-letters list", 0).await;
    let reasons: Vec<_> = listed["counts"].as_array().unwrap().iter().map(|count| &count["reason"]).collect();
    assert_eq!(reasons, ["null_in_not_null", "too_long", "unknown_field"]);

    let mend = format!(
        "ALTER TABLE {table} RENAME TO narrow; CREATE TABLE {table} (id bigint, note text, extra bigint);
         INSERT INTO {table} (id, note) SELECT id, note FROM narrow"
    );
    pipeline.schema.execute(&mend).await;
    let sink = pipeline.run();
    // Thousands of transactions, so that every kill falls among them.
    pipeline.sink_lines = format!("{KEEP}batch = {{ rows = 5 }}");
    for more in (15_000..15_500).step_by(100) {
        let new = || pipeline.schema.count("oncesink_dead_letters WHERE status = 'new'");
        let before = new().await;
        let process = start(&pipeline, "dead-letters replay");
        // Beyond what the one before may have had on its way.
        eventually_within(PATIENCE, new, |new| *new < before - 5).await;
        pipeline.kafka.produce(&pipeline.topic, records(more..more + 100)).await;
        assert!(process.is_running(), "{}", process.text());
        process.kill9();
    }
    pipeline.sink_lines = KEEP.to_owned();
    assert_ne!(replay(&pipeline, "", 0).await, "0 replayed");
    let stored = || pipeline.schema.number("SELECT sum(last_offset) FROM kafka_offsets");
    eventually_within(PATIENCE, stored, |stored| *stored == 15_500).await;
    assert!(sink.is_running(), "{}", sink.text());
    assert_eq!(pipeline.schema.count(&table).await, 15_500);
    assert_eq!(pipeline.schema.number(&format!("SELECT count(DISTINCT id) FROM {table}")).await, 15_500);
    assert_eq!(counted(&pipeline).await, 0);
}
