//! Rows for which a partitioned table has no partition.

use oncesink_test_support::postgres::Schema;

use super::unexplained::{dead_letters, reaches, skip};
use crate::harness::{Home, Mysql, Rig, on_both};

on_both!(a_missing_partition_is_waited_for, an_operator_can_skip_a_row_without_a_partition);

const COLUMNS: &str = "partition_id integer, seq bigint, note text, amount numeric(12,2)";

trait Partitioned: Home {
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

async fn partitioned<P: Partitioned>(policy: &str) -> Rig<P> {
    let mut rig = Rig::<P>::of("partitioned", 1).await;
    rig.sink_lines = format!("on_bad_record = \"{policy}\"");
    rig.schema.execute(&format!("DROP TABLE \"{}\"; {}", rig.topic, P::create(&rig.topic))).await;
    rig
}

async fn a_missing_partition_is_waited_for<P: Partitioned>() {
    let mut rig = partitioned::<P>("skip").await;
    rig.produce(500).await;
    let _process = rig.run();
    let reason = reaches(&rig, "blocked", 40).await;
    assert!(reason.contains("no partition for the row") && !reason.contains("check"), "{reason}");
    rig.schema.execute(&P::extend(&rig.topic)).await;
    rig.all_once().await;
}

async fn an_operator_can_skip_a_row_without_a_partition<P: Partitioned>() {
    let mut rig = partitioned::<P>("dead-letter").await;
    let mut records = rig.records(0, 30);
    let absurd = crate::harness::row(0, 9_999);
    records.insert(10, oncesink_test_support::kafka::Record::to(0).value(absurd));
    rig.kafka.produce(&rig.topic, records).await;
    let _process = rig.run();
    reaches(&rig, "blocked", 10).await;
    assert_ne!(skip(&rig, 11).await.0, 0, "the partition waits at another offset");
    let (code, said) = skip(&rig, 10).await;
    assert_eq!(code, 0, "{said}");
    rig.all_once().await;
    assert!(dead_letters(&rig).await.is_empty());
}
