//! Compares oncesink with a tuned Debezium JDBC sink on Kafka Connect. Both write the same records to the
//! same tables, and their rows are also counted after a `kill -9`.
//!
//! Connect receives the schema once instead of with each record. It is timed over the second half of its
//! commits, when its JVM has warmed up.

use std::time::Duration;

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::{Connect, KafkaCluster, installed_version};
use oncesink_test_support::postgres::{PostgresServer, address};
use serde_json::json;

use crate::cost;
use crate::data::{self, COPIED_EVENTS, EVENTS, FLAT, Orders};
use crate::insert::{Insert, Side};
use crate::process::{self, TIMEOUT};
use crate::report::{Figure, NO_TARGET, median, span};

/// The name of each comparison, with its records.
pub(crate) const ALL: [(&str, Orders); 3] =
    [("peers", FLAT), ("peers_debezium", EVENTS), ("peers_copy", COPIED_EVENTS)];
const ROUNDS: usize = 3;
/// The number of Connect's tasks, and of oncesink's writers.
const WRITERS: usize = 2;

struct Peers<'s> {
    kafka: &'s KafkaCluster,
    insert: Insert<'s>,
    rows: u64,
}

/// The rows per second, the CPU microseconds per row, and the peak memory in MB.
type Measured = [f64; 3];

pub(crate) async fn measure(
    kafka: &KafkaCluster,
    postgres: &PostgresServer,
    (name, orders): (&'static str, Orders),
    rows: u64,
) -> Figure {
    eprintln!("{name}: {rows} records in {} partitions ...", orders.partitions);
    let mut peers = Peers { kafka, insert: Insert::new(kafka, postgres, orders, rows).await, rows };
    process::run(&process::built(), &peers.insert.config(WRITERS), &["migrate"]).await;

    // The kills come first, so that they also warm up the servers.
    let (our_result, their_result) = (peers.kill_ours().await, peers.kill_theirs().await);

    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        theirs.push(peers.theirs().await);
        let run = peers.insert.run(&Side { writers: WRITERS, binary: process::built() }).await;
        ours.push([run.rows_per_second, run.cpu, run.peak_mb]);
    }

    let version =
        std::process::Command::new(process::built()).arg("-V").output().expect("its version").stdout;
    let note = format!(
        "{}: {}; after kill -9 {our_result}\n{}: {} (CPU with its start); after kill -9 {their_result}\nKafka {}, Postgres {}",
        String::from_utf8_lossy(&version).trim(),
        summarize(&ours),
        Connect::jdbc_versions(),
        summarize(&theirs),
        installed_version(),
        postgres.version().await
    );
    let ratios = ours.iter().zip(&theirs).map(|([ours, ..], [theirs, ..])| ours / theirs).collect();
    let against = "Kafka Connect with Debezium's JDBC sink: UNNEST, batches of 5,000, two tasks (rows/s)";
    Figure { name, against, ratios, target: NO_TARGET, base: false, note }
}

fn summarize(runs: &[Measured]) -> String {
    let [speed, cpu, memory] = [0, 1, 2].map(|nth| runs.iter().map(|run| run[nth]).collect::<Vec<_>>());
    format!("{} rows/s, {:.0} MB, {:.1} µs a row", span(&speed), median(&memory), median(&cpu))
}

impl Peers<'_> {
    fn connect(&self) -> Connect {
        let (value_schema, upsert) = match data::event_schemas() {
            [key, value] if self.insert.orders.are_events => {
                let upsert = "insert.mode=upsert\nprimary.key.mode=record_key\ndelete.enabled=true";
                let converter = "key.converter=org.apache.kafka.connect.json.JsonConverter";
                (value, format!("{upsert}\n{converter}\nkey.converter.schema.content={key}"))
            }
            _ => (json!({ "type": "struct", "fields": data::flat_fields() }), String::new()),
        };

        // Without its schema, the connector can mistake the table for that of an earlier benchmark.
        let (schema, topics) = (&self.insert.schema, self.insert.topics.join(","));
        let connector = format!(
            "name={}
             connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
             topics={topics}
             collection.name.format={}.${{topic}}
             connection.url=jdbc:postgresql://{}/postgres
             connection.username=postgres
             connection.password=none
             tasks.max={WRITERS}
             batch.size=5000
             consumer.override.max.poll.records=5000
             dialect.postgres.unnest.insert.enabled=true
             value.converter=org.apache.kafka.connect.json.JsonConverter
             value.converter.schema.content={value_schema}
             {upsert}",
            self.insert.group(),
            schema.name(),
            address(schema.url()),
        );
        Connect::tuned_for_throughput(self.kafka, &[connector])
    }

    /// Polls Connect's group offsets, because counting the rows would take a core away from it.
    async fn wait_until_finished(&self, connect: &Connect) {
        let group = self.kafka.group_offsets(&format!("connect-{}", self.insert.group()));
        eventually(TIMEOUT, async || {
            tokio::time::sleep(Duration::from_millis(500)).await;
            assert!(connect.is_healthy(), "{}", connect.log());

            let mut committed = 0;
            for topic in &self.insert.topics {
                committed += group.of(topic, self.insert.orders.partitions).await?.iter().sum::<i64>();
            }
            (committed == self.rows as i64).then_some(())
        })
        .await;
    }

    async fn theirs(&mut self) -> Measured {
        self.insert.reset().await;
        let connect = self.connect();
        self.wait_until_finished(&connect).await;

        let (cpu, sample) =
            (cost::cpu_with_children(connect.pid()), cost::sample(connect.pid()).expect("it runs"));
        let commits = self.insert.commits().await;
        let warm = &commits[commits.len() / 2..];
        let speed =
            warm[1..].iter().map(|(_, rows)| rows).sum::<f64>() / (warm[warm.len() - 1].0 - warm[0].0);
        [speed, cpu * 1e6 / self.rows as f64, sample.peak_mb]
    }

    async fn has_begun(&self) -> bool {
        self.insert.schema.count("orders").await as u64 >= self.rows / 10
    }

    async fn assert_unfinished(&self) {
        assert!(
            (self.insert.schema.count("orders").await as u64) < self.rows,
            "the kill came after the last row"
        );
    }

    async fn kill_theirs(&mut self) -> String {
        self.insert.reset().await;
        let connect = self.connect();
        eventually(TIMEOUT, async || {
            assert!(connect.is_healthy(), "{}", connect.log());
            self.has_begun().await.then_some(())
        })
        .await;

        connect.kill9();
        self.assert_unfinished().await;
        self.wait_until_finished(&self.connect()).await;
        self.counted().await
    }

    async fn kill_ours(&mut self) -> String {
        self.insert.reset().await;
        let config = self.insert.config(WRITERS);
        let sink = process::start(&config).await;
        eventually(TIMEOUT, async || self.has_begun().await.then_some(())).await;

        sink.kill9();
        self.assert_unfinished().await;
        process::run(&process::built(), &config, &["run", "--until-end"]).await;
        self.counted().await
    }

    async fn counted(&self) -> String {
        let schema = &self.insert.schema;
        let distinct: i64 = schema.value("SELECT count(DISTINCT order_id) FROM orders").await;
        format!(
            "{} missing, {} doubled",
            self.rows as i64 - distinct,
            schema.count("orders").await - distinct
        )
    }
}
