//! Tests rows for which a partitioned table has no partition.

use oncesink_test_support::postgres::Schema;

use super::unexplained::{dead_letters, skip, wait_for_state};
use crate::harness::{Mysql, TestDatabase, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    a_missing_partition_is_waited_for,
    #[slow_on(mysql)]
    an_operator_can_skip_a_row_without_a_partition,
);

const COLUMNS: &str = "partition_id integer, seq bigint, note text, amount numeric(12,2)";

trait Partitioned: TestDatabase {
    /// Creates the table with a partition for the rows whose `seq` is below 40.
    fn create(table: &str) -> String;

    /// Adds a partition for all other rows.
    fn extend(table: &str) -> String;
}

impl Partitioned for Schema {
    fn create(table: &str) -> String {
        format!(
            "CREATE TABLE \"{table}\" ({COLUMNS}) PARTITION BY RANGE (seq);
             CREATE TABLE early PARTITION OF \"{table}\" FOR VALUES FROM (0) TO (40)"
        )
    }

    fn extend(table: &str) -> String {
        format!("CREATE TABLE late PARTITION OF \"{table}\" FOR VALUES FROM (40) TO (MAXVALUE)")
    }
}

impl Partitioned for Mysql {
    fn create(table: &str) -> String {
        format!(
            "CREATE TABLE \"{table}\" ({COLUMNS}) PARTITION BY RANGE (seq) (PARTITION early VALUES LESS THAN (40))"
        )
    }

    fn extend(table: &str) -> String {
        format!("ALTER TABLE \"{table}\" ADD PARTITION (PARTITION late VALUES LESS THAN MAXVALUE)")
    }
}

async fn partitioned_pipeline<P: Partitioned>(policy: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("partitioned", 1).await;
    pipeline.sink_lines = format!("on_bad_record = \"{policy}\"");
    pipeline
        .schema
        .execute(&format!("DROP TABLE \"{}\"; {}", pipeline.topic, P::create(&pipeline.topic)))
        .await;
    pipeline
}

async fn a_missing_partition_is_waited_for<P: Partitioned>() {
    let mut pipeline = partitioned_pipeline::<P>("skip").await;
    pipeline.produce(500).await;

    let _process = pipeline.run();
    let reason = wait_for_state(&pipeline, "blocked", 40).await;
    assert!(reason.contains("no partition for the row") && !reason.contains("check"), "{reason}");

    pipeline.schema.execute(&P::extend(&pipeline.topic)).await;
    pipeline.wait_for_all_rows().await;
}

async fn an_operator_can_skip_a_row_without_a_partition<P: Partitioned>() {
    let mut pipeline = partitioned_pipeline::<P>("dead-letter").await;
    let mut records = pipeline.records(0, 30);
    let out_of_range = crate::harness::row(0, 9_999);
    records.insert(10, oncesink_test_support::kafka::Record::to(0).value(out_of_range));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let _process = pipeline.run();
    wait_for_state(&pipeline, "blocked", 10).await;

    assert_ne!(skip(&pipeline, 11).await.0, 0, "skip must refuse an offset other than the blocked one");
    let (code, output) = skip(&pipeline, 10).await;
    assert_eq!(code, 0, "{output}");
    pipeline.wait_for_all_rows().await;
    assert!(dead_letters(&pipeline).await.is_empty());
}
