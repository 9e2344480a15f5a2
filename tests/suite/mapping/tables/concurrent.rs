//! Concurrent attempts to create the same table or add the same column.

use oncesink_test_support::eventually_within;

use super::*;
use crate::harness::on_all;

on_all!(
    #[ignore = "slow"]
    ten_instances_create_a_table_and_add_a_column_only_once
);
crate::harness::on_pooler!(
    #[ignore = "slow"]
    ten_instances_create_a_table_and_add_a_column_only_once
);

const PARTITIONS: i32 = 10;
const STEP: i64 = 20;

async fn ten_instances_create_a_table_and_add_a_column_only_once<H: TestDatabase>() {
    let mut pipeline = TestPipeline::<H>::create("crowd", PARTITIONS).await;
    pipeline.schema.execute(&format!("DROP TABLE \"{}\"", pipeline.topic)).await;
    pipeline.sink_lines = format!("writers = 1\non_bad_record = 'skip'\ntable = {{ {BOTH} }}");
    let sinks: Vec<Process> = (0..PARTITIONS).map(|_| pipeline.run()).collect();
    // A SQLite file allows one process, and the others are refused.
    let wanted = if H::KIND == "sqlite" { 1 } else { i64::from(PARTITIONS) };
    let owners = || pipeline.schema.number("SELECT count(DISTINCT owner) FROM kafka_offsets");
    eventually_within(TIMEOUT, owners, |owners| *owners == wanted).await;

    let mut fields = vec![("partition_id", json!("int32")), ("seq", json!("int64"))];
    for round in 0..40 {
        if round == 20 {
            wait_until_consumed(&pipeline, 1).await;
            fields.push(("twice", json!("int64")));
        }
        let record = |partition, seq: i64| {
            let mut payload = json!({ "partition_id": partition, "seq": seq });
            if round >= 20 {
                payload["twice"] = json!(2 * seq);
            }
            Record::to(partition).value(envelope(&fields, payload))
        };
        let records = (round * STEP..(round + 1) * STEP)
            .flat_map(|seq| (0..PARTITIONS).map(move |partition| (partition, seq)));
        pipeline
            .kafka
            .produce(&pipeline.topic, Vec::from_iter(records.map(|(partition, seq)| record(partition, seq))))
            .await;
        pipeline.add_produced(STEP);
    }

    wait_until_consumed(&pipeline, pipeline.expected_rows()).await;
    pipeline.assert_exactly_once().await;
    assert_eq!(columns(&pipeline, &pipeline.topic).await, "partition_id seq twice");
    assert_eq!(
        pipeline.schema.count(&format!("{} WHERE twice = 2 * seq", pipeline.topic)).await,
        pipeline.expected_rows() / 2
    );

    let log: String = sinks.iter().map(Process::text).collect();
    assert_eq!(
        [log.matches("ran CREATE TABLE").count(), log.matches("ran ALTER TABLE").count()],
        [1, 1],
        "{log}"
    );
    assert!(!log.contains("already exists") && !log.contains("is gone"), "{log}");
}
