//! Several processes load many tables.

use oncesink_test_support::eventually_within;

use super::*;
use crate::harness::on_both;

on_both!(
    #[ignore = "slow"]
    two_instances_load_300_tables_through_kills,
    #[ignore = "slow"]
    new_types_and_tenants_need_no_operator,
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

/// Each record goes to the table of its type and to two tables of its tenant, so that several sessions need
/// the same new schema. Only the even types have the field that is promoted.
async fn new_types_and_tenants_need_no_operator<H: TestDatabase>() {
    const TYPES: i32 = 100;
    const TENANTS: i32 = 50;
    const ROUNDS: i32 = 5;

    let mut pipeline = with_tables::<H>(PARTITIONS, "", &[]).await;
    let prefix = schema_prefix(&pipeline).await;
    pipeline.schema.execute(&format!("CREATE TABLE model (id integer, rest {})", json_type::<H>())).await;
    let options = "create_like = 'model', unknown_fields = 'merge:rest'";
    pipeline.kafka_lines = "session.timeout.ms = 6000".to_owned();
    pipeline.sink_lines = format!(
        "batch.rows = 50
         table = [{{ table = 'ev_${{value.type}}', {options} }},
                  {{ table = '{prefix}${{header.tenant}}.part_${{header.part}}', {options} }}]"
    );

    let stored = || pipeline.schema.number("SELECT COALESCE(sum(last_offset), 0) FROM kafka_offsets");
    let (mut sinks, mut sent) = ([pipeline.run(), pipeline.run()], 0);
    let types_in = |round: i32| (round + 1) * TYPES / ROUNDS;

    for round in 0..ROUNDS {
        let record = |(partition, kind): (i32, i32)| {
            let mut value = json!({ "type": kind, "id": (round * TYPES + kind) * PARTITIONS + partition });
            value[if kind % 2 == 0 { "fee" } else { "other" }] = json!(1);
            let record = Record::to(partition).header("part", Some((partition % 2).to_string().as_bytes()));
            of_tenant(&(kind * TENANTS / TYPES).to_string(), record.value(value.to_string()))
        };
        let places =
            (0..PARTITIONS).flat_map(|partition| (0..types_in(round)).map(move |kind| (partition, kind)));
        send(&pipeline, places.map(record)).await;

        eventually_within(TIMEOUT * 3, stored, |stored| *stored > sent).await;
        sent += i64::from(PARTITIONS * types_in(round));

        let victim = &mut sinks[round as usize % 2];
        assert!(!victim.text().contains("waiting at offset"), "{}", victim.text());
        victim.kill9();
        *victim = pipeline.run();
    }
    eventually_within(TIMEOUT * 3, stored, |stored| *stored == sent).await;
    for sink in &sinks {
        assert!(!sink.text().contains("waiting at offset"), "{}", sink.text());
    }

    let of_types = Vec::from_iter((0..TYPES).map(|kind| format!("ev_{kind}")));
    let of_tenants =
        Vec::from_iter((0..TENANTS * 2).map(|nth| format!("{prefix}{}.part_{}", nth / 2, nth % 2)));
    let all = |tables: &[String], columns: &str| {
        let selects = Vec::from_iter(tables.iter().map(|table| format!("SELECT {columns} FROM {table}")));
        format!("({}) AS every_row", selects.join(" UNION ALL "))
    };
    for tables in [&of_types, &of_tenants] {
        let counts = format!("SELECT concat(count(*), ' ', count(DISTINCT id)) FROM {}", all(tables, "id"));
        assert_eq!(pipeline.schema.texts(&counts).await, [format!("{sent} {sent}")]);
    }

    let sql = pipeline.cli("check --ddl --promote fee").await.assert_success();
    pipeline.schema.execute_as_root(&sql).await;
    let with_fee = Vec::from_iter(of_types.iter().step_by(2).chain(&of_tenants).cloned());
    let fees = pipeline.schema.number(&format!("SELECT count(fee) FROM {}", all(&with_fee, "fee"))).await;
    assert_eq!((fees, columns(&pipeline, "ev_1").await), (sent, "id rest".into()));
    assert_eq!(columns(&pipeline, "model").await, "id rest fee");
    pipeline.cli("verify").await.assert_success();
}
