//! Measures the relay on Postgres. A backlog is compared with psql's COPY of the same rows. Under a steady
//! load, the latency and the server's CPU time are measured.

use std::sync::Arc;
use std::time::Duration;

use oncesink::sqlx::{self, AssertSqlSafe};
use oncesink_test_support::events::value;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::{PostgresServer, Schema};

use super::{PARTITIONS, ROUNDS, assert_holds, config, figure, latency};
use crate::report::{Figure, NO_TARGET};
use crate::{cost, process, psql, timed};

const TABLE: &str = "oncesink_outbox";
/// This is not shorter, because each poll loads the server that is being measured.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// An empty outbox with a relay and a topic of its own.
struct Outbox {
    schema: Schema,
    topic: String,
    config: String,
}

impl Outbox {
    async fn new(kafka: &Kafka, postgres: &PostgresServer) -> Self {
        let (schema, topic) = (postgres.schema("bench").await, kafka.topic("bench_events", PARTITIONS).await);
        let (name, url) = (schema.name(), schema.url());
        let config = config(
            kafka,
            &format!(
                "[relays.{name}]\noutbox = {TABLE:?}\ntopic = {topic:?}\nsource = {{ kind = \"postgres\", url = {url:?} }}"
            ),
        );
        process::run(&process::built(), &config, &["migrate"]).await;
        Self { schema, topic, config }
    }

    /// Returns a function that inserts this many events in one transaction.
    async fn writer(&self, events: u64) -> impl AsyncFnMut(String) {
        let mut connection = self.schema.connection().await;
        let insert = format!(
            "INSERT INTO {TABLE} (aggregate_type, aggregate_id, event_type, payload)
             SELECT 'order', n, 'changed', $1 FROM generate_series(1, {events}) AS n"
        );
        async move |value| {
            sqlx::query(AssertSqlSafe(insert.as_str()))
                .bind(value)
                .execute(&mut connection)
                .await
                .expect("inserting events");
        }
    }
}

pub(super) async fn backlog(kafka: &Kafka, postgres: &PostgresServer, events: u64) -> Figure {
    eprintln!("relay_backlog: {events} events ...");
    let mut rounds = Vec::new();
    for _ in 0..ROUNDS {
        let outbox = Outbox::new(kafka, postgres).await;
        let Outbox { schema, topic, config } = &outbox;
        outbox.writer(events).await(value(0, 0)).await;
        // Otherwise, the side that reads first would set the hint bits for both.
        schema.execute(&format!("VACUUM ANALYZE {TABLE}")).await;
        schema.execute("CHECKPOINT").await;

        let other = events as f64 / psql::read(schema.url(), TABLE);
        let mut gone = 0;
        let published = async || {
            tokio::time::sleep(POLL_INTERVAL).await;
            gone = schema
                .value(&format!(
                    "SELECT coalesce(min(position) - 1, {events}) FROM {TABLE} WHERE position > {gone}"
                ))
                .await;
            gone
        };
        rounds.push([timed::run(config, events, published).await.rows_per_second, other]);

        assert_holds(kafka, topic, events).await;
        kafka.delete_topic(topic).await;
        schema.execute(&format!("DROP TABLE {TABLE}")).await;
    }

    figure(
        "relay_backlog",
        NO_TARGET,
        "psql's COPY TO STDOUT of the same rows (events/s)",
        "events/s",
        &rounds,
    )
}

pub(super) async fn steady(kafka: &Kafka, postgres: &PostgresServer) -> [Figure; 3] {
    eprintln!("relay_cpu, relay_p50, relay_p99: 10,000 events/s ...");
    let (relayed, alone) = (Outbox::new(kafka, postgres).await, Outbox::new(kafka, postgres).await);
    let (_running, reader) = (process::start(&relayed.config).await, Arc::new(kafka.reader(&relayed.topic)));
    let spent = || cost::cpu_with_children(postgres.pid()) * 1e6 / latency::EVENTS as f64;

    let (mut cpu, mut medians, mut tails) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..=ROUNDS {
        let before = spent();
        latency::offer(alone.writer(latency::AT_ONCE as u64).await).await;
        let between = spent();
        let [median, tail] = latency::measure(&reader, relayed.writer(latency::AT_ONCE as u64).await).await;
        cpu.push([spent() - between, between - before]);
        medians.push([median, 100.0]);
        tails.push([tail, 300.0]);
    }

    // The first round only warms up.
    [
        figure(
            "relay_cpu",
            "<= 2",
            "the inserts alone, 10,000 events/s by 50 (CPU of Postgres)",
            "µs an event",
            &cpu[1..],
        ),
        figure("relay_p50", "<= 1", "100 ms from insert to reader, at 10,000 events/s", "ms", &medians[1..]),
        figure("relay_p99", "<= 1", "300 ms from insert to reader, at 10,000 events/s", "ms", &tails[1..]),
    ]
}
