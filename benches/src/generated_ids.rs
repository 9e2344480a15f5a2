//! Measures what a generated ID adds to the CPU time that Postgres spends on upserts.
//!
//! Each order is written twice, so half of the records create a row and the other half update one.

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::unique;

use crate::data::{self, FLAT};
use crate::report::{Figure, median};
use crate::{cost, process};

pub(crate) const NAME: &str = "upsert_generated_id";

const WITH_ID: &str = "id bigserial PRIMARY KEY, UNIQUE (order_id)";
const WITHOUT_ID: &str = "PRIMARY KEY (order_id)";

pub(crate) async fn measure(kafka: &Kafka, postgres: &PostgresServer, records: u64, rounds: usize) -> Figure {
    eprintln!("{NAME}: {records} records in {} partitions ...", FLAT.partitions);
    let rows = records / 2;
    let topic = kafka.topic("bench_ids", FLAT.partitions).await;
    let record = move |n| (Some(data::order_id(n % rows)), data::flat(n % rows));
    kafka.fill_with_keys(&topic, FLAT.partitions, records, record).await;

    let run = async |keys| server_seconds(kafka, postgres, &topic, keys, rows).await * 1e6 / records as f64;
    // This run warms up the servers.
    run(WITH_ID).await;

    let (mut with_id, mut without_id) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        with_id.push(run(WITH_ID).await);
        without_id.push(run(WITHOUT_ID).await);
    }

    Figure {
        name: NAME,
        against: "the same upserts into a table without the ID (CPU time of Postgres)",
        ratios: with_id.iter().zip(&without_id).map(|(one, other)| one / other).collect(),
        target: "<= 1.5",
        base: false,
        note: format!("{:.1} µs per record; without the ID {:.1} µs", median(&with_id), median(&without_id)),
    }
}

/// Writes the topic into a new table with these keys, and returns the CPU time of the server.
async fn server_seconds(kafka: &Kafka, postgres: &PostgresServer, topic: &str, keys: &str, rows: u64) -> f64 {
    let schema = postgres.schema("bench").await;
    let table = format!("CREATE TABLE orders ({}, {keys}) WITH (autovacuum_enabled = off)", FLAT.columns);
    schema.execute(&table).await;

    let config = format!(
        "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.orders]\ntopics = [{topic:?}]\n\
         group = {:?}\nwriters = 1\ntarget = {{ kind = 'postgres', url = {:?} }}\n\
         table = {{ table = 'orders', mode = 'upsert', key = ['order_id'], delete = 'none' }}\n",
        kafka.bootstrap(),
        unique("bench"),
        schema.url()
    );
    process::run(&process::built(), &config, &["migrate"]).await;
    schema.execute("CHECKPOINT").await;

    let before = cost::cpu_with_children(postgres.pid());
    process::run(&process::built(), &config, &["run", "--until-end"]).await;
    let seconds = cost::cpu_with_children(postgres.pid()) - before;

    assert_eq!(schema.count("orders").await as u64, rows);
    schema.execute("DROP TABLE orders").await;
    seconds
}
