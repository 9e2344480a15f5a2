//! The other directions: topic to topic, outbox to topic, and the inbox.

mod copy;
mod inbox;
mod latency;
mod relay;

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::postgres::PostgresServer;

use crate::Asked;
use crate::report::{Figure, span};

const PARTITIONS: i32 = 4;
/// A round of a million takes a quarter of a minute.
const ROUNDS: usize = 3;

/// Those that were asked for. Kafka is started when the first one needs it.
pub(crate) async fn measure<'k>(
    asked: &Asked,
    kafka: impl AsyncFn() -> &'k Kafka,
    postgres: &PostgresServer,
) -> Vec<Figure> {
    let events = if asked.quick { 200_000 } else { 1_000_000 };
    let mut figures = Vec::new();
    if asked.wants("kafka_copy") {
        figures.push(copy::backlog(kafka().await, events).await);
    }
    if asked.wants("kafka_p99") {
        figures.push(copy::steady(kafka().await).await);
    }
    if asked.wants("relay_backlog") {
        figures.push(relay::backlog(kafka().await, postgres, events).await);
    }
    if ["relay_cpu", "relay_p50", "relay_p99"].iter().any(|name| asked.wants(name)) {
        figures.extend(relay::steady(kafka().await, postgres).await);
    }
    if asked.wants("inbox") {
        figures.push(inbox::measure(kafka().await, postgres, events.min(400_000)).await);
    }
    figures
}

/// A whole file around a sink or a relay.
fn config(kafka: &Kafka, section: &str) -> String {
    format!("[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n{section}\n", kafka.bootstrap())
}

/// Each round is ours and the other side's, in this unit.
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

/// A speed counts only if all has arrived.
async fn assert_holds(kafka: &Kafka, topic: &str, events: u64) {
    kafka.wait_decided(topic).await;
    let mut read = 0;
    tokio::task::block_in_place(|| kafka.reader(topic).to_end(|_| read += 1));
    assert_eq!(read, events, "records in {topic}");
}
