//! The naive consumer with which the demo compares oncesink. It fetches records and writes them in
//! transactions of the same size as the sink's. Immediately afterwards, it commits the offsets to Kafka
//! synchronously. It loses nothing, but a kill between a database commit and the offset commit duplicates the
//! rows.
//!
//! This is the only direct use of librdkafka outside the framework. It exists for comparison and should not
//! be copied.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use oncesink::sqlx::sqlite::{SqliteConnection, SqliteSynchronous};
use oncesink::sqlx::{self, ConnectOptions, Connection};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};
use serde::Deserialize;
use tokio::runtime::Runtime;

use super::file::{NAIVE_DATABASE, SESSION_MS};
use super::orders::PARTITIONS;
use super::tables;
use super::workload::{ORDERS, RECORDS};
use crate::arguments::NaiveConsumerArgs;
use crate::exit::{CliError, Exit};

/// The number of transactions that one fetch fills.
const BATCHES_PER_FETCH: usize = 4;
/// The longest time for which records are collected before they are written.
const FETCH_TIMEOUT: Duration = Duration::from_millis(200);
/// The timeout for a request to the mock cluster in the parent process.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_TIMEOUT: Duration = Duration::from_millis(20);

#[derive(Deserialize)]
struct DemoOrder {
    order_id: String,
    customer: String,
    amount: f64,
    placed_at: String,
}

enum NaiveConsumerRow {
    Order(DemoOrder),
    /// The key and the value of a record that is not an order.
    Whole([String; 2]),
}

/// The records that were fetched since the last offset commit.
#[derive(Default)]
struct FetchedRecords {
    rows: Vec<NaiveConsumerRow>,
    /// The next offset to read in each partition.
    next: BTreeMap<i32, i64>,
}

/// Copies all records of the topic into the database, and then exits.
pub(super) fn run(naive: &NaiveConsumerArgs) -> Result<Exit, CliError> {
    let path = Path::new(NAIVE_DATABASE);
    let runtime = tables::runtime()?;
    // Flush each commit to disk, as the sink does.
    let options = tables::options(path).synchronous(SqliteSynchronous::Full);
    let mut connection = runtime.block_on(options.connect()).map_err(|error| tables::failed(path, &error))?;
    let kafka = |error: KafkaError| CliError::preflight(format!("embedded Kafka broker: {error}"));
    let topic = if naive.whole { RECORDS.name } else { ORDERS.name };
    let consumer = consumer(&naive.brokers, topic).map_err(kafka)?;
    let mut left = unfinished_partitions(&consumer, topic).map_err(kafka)?;
    while !left.is_empty() {
        let fetched = fetch(&consumer, naive.batch * BATCHES_PER_FETCH, naive.whole).map_err(kafka)?;
        for rows in fetched.rows.chunks(naive.batch) {
            write(&runtime, &mut connection, rows).map_err(|error| tables::failed(path, &error))?;
        }
        // The commit fails if the group has rebalanced. Reading then restarts at the last committed offset.
        if commit(&consumer, topic, &fetched).is_ok() {
            left.retain(|partition, end| fetched.next.get(partition).is_none_or(|next| next < end));
        }
    }
    Ok(Exit::Done)
}

fn consumer(brokers: &str, topic: &str) -> Result<BaseConsumer, KafkaError> {
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", brokers)
        .set("group.id", "naive")
        // These timeouts match the sink's configuration in the demo.
        .set("session.timeout.ms", SESSION_MS.to_string())
        .set("heartbeat.interval.ms", (SESSION_MS / 4).to_string())
        .set("fetch.wait.max.ms", "20")
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "earliest")
        .create()?;
    consumer.subscribe(&[topic])?;
    Ok(consumer)
}

/// Returns the end offset of each partition whose committed offset has not reached it. The end offsets do not
/// change, because all records have already been produced.
fn unfinished_partitions(consumer: &BaseConsumer, topic: &str) -> Result<BTreeMap<i32, i64>, KafkaError> {
    let mut all = TopicPartitionList::new();
    all.add_partition_range(topic, 0, PARTITIONS - 1);
    let committed = consumer.committed_offsets(all, REQUEST_TIMEOUT)?;
    let mut left = BTreeMap::new();
    for place in committed.elements() {
        let (_, end) = consumer.fetch_watermarks(topic, place.partition(), REQUEST_TIMEOUT)?;
        if place.offset() != Offset::Offset(end) {
            left.insert(place.partition(), end);
        }
    }
    Ok(left)
}

fn fetch(consumer: &BaseConsumer, most: usize, whole: bool) -> Result<FetchedRecords, KafkaError> {
    let mut fetched = FetchedRecords::default();
    let until = Instant::now() + FETCH_TIMEOUT;
    while fetched.rows.len() < most && Instant::now() < until {
        // Ignore errors such as a lost connection, because librdkafka retries.
        let Some(Ok(message)) = consumer.poll(POLL_TIMEOUT) else { continue };
        let [key, value] = [message.key(), message.payload()].map(Option::unwrap_or_default);
        fetched.rows.push(if whole {
            NaiveConsumerRow::Whole([key, value].map(|bytes| String::from_utf8_lossy(bytes).into_owned()))
        } else {
            let order = serde_json::from_slice(value);
            NaiveConsumerRow::Order(
                order.map_err(|error| KafkaError::ClientCreation(format!("invalid order: {error}")))?,
            )
        });
        fetched.next.insert(message.partition(), message.offset() + 1);
    }
    Ok(fetched)
}

fn write(
    runtime: &Runtime,
    connection: &mut SqliteConnection,
    rows: &[NaiveConsumerRow],
) -> sqlx::Result<()> {
    runtime.block_on(async {
        let mut tx = connection.begin_with("BEGIN IMMEDIATE").await?;
        for row in rows {
            let insert = match row {
                NaiveConsumerRow::Whole([key, value]) => {
                    sqlx::query("INSERT INTO records VALUES (?1, ?2)").bind(key).bind(value)
                }
                NaiveConsumerRow::Order(order) => sqlx::query(
                    "INSERT INTO orders (order_id, customer, amount, placed_at) VALUES (?1, ?2, ?3, ?4)",
                )
                .bind(&order.order_id)
                .bind(&order.customer)
                .bind(order.amount)
                .bind(&order.placed_at),
            };
            insert.execute(&mut *tx).await?;
        }
        tx.commit().await
    })
}

fn commit(consumer: &BaseConsumer, topic: &str, fetched: &FetchedRecords) -> Result<(), KafkaError> {
    if fetched.next.is_empty() {
        return Ok(());
    }
    let mut list = TopicPartitionList::new();
    for (partition, offset) in &fetched.next {
        list.add_partition_offset(topic, *partition, Offset::Offset(*offset))?;
    }
    consumer.commit(&list, CommitMode::Sync)
}
