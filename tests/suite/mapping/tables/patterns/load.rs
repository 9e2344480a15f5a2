//! Several processes load many tables.

use oncesink_test_support::eventually_within;

use super::*;
use crate::harness::on_both;

on_both!(
    #[ignore = "slow"]
    two_instances_load_300_tables_through_kills
);

const TABLES: i32 = 300;
const PARTITIONS: i32 = 4;
const ROUNDS: i32 = 6;

/// Half of the tables exist, and the sinks create the others. They have no key that could hide a duplicate.
async fn two_instances_load_300_tables_through_kills<H: TestDatabase>() {
    let lines = "batch.rows = 200\ntable = { table = 'ev_${header.kind}', create = true }";
    let mut pipeline = with_tables::<H>(PARTITIONS, lines, &[]).await;
    pipeline.kafka_lines = "session.timeout.ms = 6000".to_owned();
    for table in 0..TABLES / 2 {
        pipeline.schema.execute(&format!("CREATE TABLE ev_{table} (id integer)")).await;
    }

    let stored = || pipeline.schema.number("SELECT COALESCE(sum(last_offset), 0) FROM kafka_offsets");
    let (mut sinks, mut sent) = ([pipeline.run(), pipeline.run()], 0);
    let tables_in = |round: i32| TABLES / 2 + (round + 1) * TABLES / 2 / ROUNDS;

    for round in 0..ROUNDS {
        // The partitions meet the tables in different orders.
        let record = |(partition, nth): (i32, i32)| {
            let table = if partition % 2 == 0 { nth } else { tables_in(round) - 1 - nth };
            let value = envelope(&[("id", json!("int32"))], json!({ "id": round * PARTITIONS + partition }));
            Record::to(partition).header("kind", Some(table.to_string().as_bytes())).value(value)
        };
        let places =
            (0..PARTITIONS).flat_map(|partition| (0..tables_in(round)).map(move |nth| (partition, nth)));
        send(&pipeline, places.map(record)).await;

        eventually_within(TIMEOUT * 3, stored, |stored| *stored > sent).await;
        sent += i64::from(PARTITIONS * tables_in(round));

        let victim = &mut sinks[round as usize % 2];
        victim.kill9();
        *victim = pipeline.run();
    }
    eventually_within(TIMEOUT * 3, stored, |stored| *stored == sent).await;

    for table in 0..TABLES {
        let rounds = (0..ROUNDS).filter(|round| table < tables_in(*round)).count() as i32;
        let counts = format!("SELECT concat(count(*), ' ', count(DISTINCT id)) FROM ev_{table}");
        assert_eq!(
            pipeline.schema.texts(&counts).await,
            [format!("{0} {0}", rounds * PARTITIONS)],
            "ev_{table}"
        );
    }
    pipeline.cli("verify").await.assert_success();
}
