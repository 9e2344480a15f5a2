//! Measures the cost of `dedupe` for a sink that inserts orders without duplicates into Postgres.

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::Postgres;

use super::{PARTITIONS, ROUNDS, config, figure};
use crate::report::Figure;
use crate::{data, timed};

pub(super) async fn measure(kafka: &Kafka, postgres: &Postgres, rows: u64) -> Figure {
    eprintln!("inbox: {rows} records in {PARTITIONS} partitions ...");
    let topic = kafka.topic("bench_inbox", PARTITIONS).await;
    kafka.fill_with_keys(&topic, PARTITIONS, rows, |n| (Some(format!("event-{n}")), data::order(n))).await;

    let speed = async |keys: &str| {
        let schema = postgres.schema("bench").await;
        let (name, url) = (schema.name(), schema.url());
        schema.execute(&format!("CREATE TABLE orders ({}); CHECKPOINT", data::COLUMNS)).await;
        let sink = format!(
            "[sinks.orders]\ntopics = [{topic:?}]\ngroup = {name:?}\ntable = {{ table = \"orders\" }}\n\
             target = {{ kind = \"postgres\", url = {url:?} }}\n{keys}"
        );

        let stored =
            async || schema.column::<i64>("SELECT last_offset FROM kafka_offsets").await.iter().sum();
        let run = timed::run(&config(kafka, &sink), rows, stored).await;
        assert_eq!(schema.count("orders").await as u64, rows);
        schema.execute(&format!("DROP SCHEMA {name} CASCADE")).await;
        run.rows_per_second
    };

    let mut rounds = Vec::new();
    for _ in 0..=ROUNDS {
        rounds.push([speed("dedupe = \"key\"\ndedupe_for = \"7 days\"").await, speed("").await]);
    }

    // The first round only warms up.
    figure("inbox", ">= 0.25", "the same sink without dedupe (records/s)", "records/s", &rounds[1..])
}
