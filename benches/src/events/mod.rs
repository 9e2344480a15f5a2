//! Benchmarks of Kafka-to-Kafka sinks, the outbox relay and the inbox.

mod copy;
mod inbox;
mod latency;
mod relay;

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::PostgresServer;

use crate::Options;
use crate::report::{Figure, span};

const PARTITIONS: i32 = 4;
/// A round with a million events takes about 15 seconds.
const ROUNDS: usize = 3;

/// Runs the selected benchmarks. Kafka is started when the first one needs it.
pub(crate) async fn measure<'k>(
    options: &Options,
    kafka: impl AsyncFn() -> &'k Kafka,
    postgres: &PostgresServer,
) -> Vec<Figure> {
    let events = if options.quick { 200_000 } else { 1_000_000 };
    let mut figures = Vec::new();
    if options.wants("kafka_copy") {
        figures.push(copy::backlog(kafka().await, events).await);
    }
    if options.wants("kafka_p99") {
        figures.push(copy::steady(kafka().await).await);
    }
    if options.wants("relay_backlog") {
        figures.push(relay::backlog(kafka().await, postgres, events).await);
    }
    if ["relay_cpu", "relay_p50", "relay_p99"].iter().any(|name| options.wants(name)) {
        figures.extend(relay::steady(kafka().await, postgres).await);
    }
    if options.wants("inbox") {
        figures.push(inbox::measure(kafka().await, postgres, events.min(400_000)).await);
    }
    figures
}

/// Returns a complete configuration file with this section of a sink or a relay.
fn config(kafka: &Kafka, section: &str) -> String {
    format!("[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n{section}\n", kafka.bootstrap())
}

/// Builds a figure from rounds that each have our measurement and the baseline's, in this unit.
fn figure(
    name: &'static str,
    target: &'static str,
    against: &'static str,
    unit: &str,
    rounds: &[[f64; 2]],
) -> Figure {
    let side = |at: usize| span(&rounds.iter().map(|round| round[at]).collect::<Vec<_>>());
    let ratios = rounds.iter().map(|[ours, other]| ours / other).collect();
    Figure {
        name,
        against,
        ratios,
        target,
        base: false,
        note: format!("{} {unit}, against {}", side(0), side(1)),
    }
}

/// Checks that the topic has all events, because a speed is meaningless otherwise.
async fn assert_holds(kafka: &Kafka, topic: &str, events: u64) {
    kafka.wait_decided(topic).await;
    let mut read = 0;
    tokio::task::block_in_place(|| kafka.reader(topic).to_end(|_| read += 1));
    assert_eq!(read, events, "records in {topic}");
}
