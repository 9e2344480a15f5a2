//! Reads the last records of a transaction back, to learn which marker each partition received.
//!
//! Invariant: a record counts as aborted only if it is below the last stable offset, a `read_uncommitted`
//! consumer receives it, and a `read_committed` consumer misses it both before and after that. Compaction or
//! a change of leader between two reads therefore cannot make a committed record look aborted.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer;
use rdkafka::error::KafkaError;
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};

use super::reader::{READING, REPORTS_SKIPS, is_of_a_connection, is_skipping};
use super::{
    Monitor, MonitorClient, MonitorError, PartitionBounds, TopicWritability, client_of, config, locked,
};
use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::receipt::{ReceiptCheckResult, RecordCommitState, TransactionReceipt};
use crate::model::position::after;
use crate::model::record::TopicPartition;

/// How long the brokers may take to answer a fetch.
const FETCH_MAX: Duration = Duration::from_secs(10);
/// The pause between two requests for the last stable offsets.
const POLL_EVERY: Duration = Duration::from_millis(100);

impl Monitor {
    /// Returns the state of each partition of a receipt, after waiting up to `wait` for open ones. The
    /// consumer group is named for brokers that check it, and is not joined.
    pub(crate) async fn read_back(
        &self,
        group: &str,
        receipt: &TransactionReceipt,
        wait: Duration,
    ) -> Result<ReceiptCheckResult, MonitorError> {
        let mut states = ReceiptCheckResult::all(receipt, RecordCommitState::Open);
        let mut decided = TransactionReceipt::new();
        let deadline = Instant::now() + wait;

        loop {
            let mut open = states.with(RecordCommitState::Open);
            let places: Vec<TopicPartition> = open.keys().cloned().collect();
            let all_ends = self.ends(&places).await?;
            for (place, ends) in places.into_iter().zip(all_ends) {
                let end = receipt.get(&place).copied().unwrap_or_default();
                match self.existing(&place, ends).await? {
                    Some(ends) if (ends.last_stable..ends.high_watermark).contains(&(end - 1)) => continue,
                    Some(ends) if (ends.log_start..ends.last_stable).contains(&(end - 1)) => {
                        decided.insert(place.clone(), end);
                    }
                    _ => {}
                }
                open.remove(&place);
                states.0.insert(place, (end, RecordCommitState::Unknown));
            }

            if open.is_empty() || Instant::now() >= deadline {
                break;
            }
            tokio::time::sleep(POLL_EVERY).await;
        }

        if !decided.is_empty() {
            states.0.extend(self.reading(group, move |config| judge(config, &decided)).await?.0);
        }
        Ok(states)
    }

    /// Returns whether the brokers allow us to read this topic, which exists.
    ///
    /// # Errors
    /// Fails if the brokers do not answer.
    pub async fn may_read(&self, group: &str, topic: &str) -> Result<bool, MonitorError> {
        let place = TopicPartition::new(topic, 0);
        let ends = self.ends(std::slice::from_ref(&place)).await?.pop();
        let ends = ends.unwrap_or_else(|| Err(format!("{place} is missing from the answer")));
        let next =
            TransactionReceipt::from([(place, after(ends.map_err(MonitorError::Transient)?.high_watermark))]);
        self.reading(group, move |config| {
            let client = consumer(config, "read_uncommitted")?;
            Ok(fetch_topic(&client, &next)?.is_some())
        })
        .await
    }

    /// Returns the ends of a partition, or `None` if it was deleted or we have lost access to its topic.
    async fn existing(
        &self,
        place: &TopicPartition,
        ends: Result<PartitionBounds, String>,
    ) -> Result<Option<PartitionBounds>, MonitorError> {
        let why = match ends {
            Ok(ends) => return Ok(Some(ends)),
            Err(why) => why,
        };
        match self.output(&place.topic).await? {
            TopicWritability::Writable { partitions, .. } if place.partition < partitions => {
                Err(MonitorError::Transient(format!("{place}: {why}")))
            }
            _ => Ok(None),
        }
    }

    /// Runs a blocking read with the configuration of a consumer.
    async fn reading<T: Send + 'static>(
        &self,
        group: &str,
        read: impl FnOnce(&ClientConfig) -> Result<T, MonitorError> + Send + 'static,
    ) -> Result<T, MonitorError> {
        let mut config = config(&locked(&self.0.properties));
        config.set("group.id", group).set("fetch.queue.backoff.ms", "5");
        for (key, value) in READING.into_iter().chain([REPORTS_SKIPS]) {
            config.set(key, value);
        }
        tokio::task::spawn_blocking(move || read(&config)).await.map_err(failed)?
    }
}

/// Reads records that are below the last stable offset. Those of unknown state are left out of the result.
fn judge(config: &ClientConfig, decided: &TransactionReceipt) -> Result<ReceiptCheckResult, MonitorError> {
    let mut committed = fetch(config, "read_committed", decided)?;
    let mut missing = decided.clone();
    missing.retain(|place, _| !committed.contains_key(place));
    let present = fetch(config, "read_uncommitted", &missing)?;
    committed.extend(fetch(config, "read_committed", &present)?);
    let mut states = ReceiptCheckResult::all(&present, RecordCommitState::Aborted);
    states.0.extend(ReceiptCheckResult::all(&committed, RecordCommitState::Committed).0);
    Ok(states)
}

fn consumer(config: &ClientConfig, isolation: &str) -> Result<MonitorClient, MonitorError> {
    client_of(config.clone().set("isolation.level", isolation)).map_err(failed)
}

/// Returns the partitions whose last record a consumer with this isolation level receives.
fn fetch(
    config: &ClientConfig,
    isolation: &str,
    wanted: &TransactionReceipt,
) -> Result<TransactionReceipt, MonitorError> {
    // Topics are read one after the other, because an end-of-partition event does not name its topic.
    let mut topics: BTreeMap<&str, TransactionReceipt> = BTreeMap::new();
    for (place, end) in wanted {
        topics.entry(&place.topic).or_default().insert(place.clone(), *end);
    }
    let mut found = TransactionReceipt::new();
    if !topics.is_empty() {
        let client = consumer(config, isolation)?;
        for partitions in topics.values() {
            found.extend(fetch_topic(&client, partitions)?.unwrap_or_default());
        }
    }
    Ok(found)
}

/// Returns the partitions of one topic whose last record the client receives, or `None` if we may not read
/// the topic.
fn fetch_topic(
    client: &MonitorClient,
    wanted: &TransactionReceipt,
) -> Result<Option<TransactionReceipt>, MonitorError> {
    let mut list = TopicPartitionList::new();
    for (place, end) in wanted {
        list.add_partition_offset(&place.topic, place.partition, Offset::Offset(end - 1)).map_err(failed)?;
    }
    client.assign(&list).map_err(failed)?;

    let mut waiting: BTreeMap<i32, _> = wanted.iter().map(|entry| (entry.0.partition, entry)).collect();
    let (mut found, mut deadline) = (TransactionReceipt::new(), Instant::now() + FETCH_MAX);
    while let Some((_, (late, _))) = waiting.first_key_value() {
        if is_skipping(client) {
            deadline = Instant::now() + FETCH_MAX;
        }
        if Instant::now() >= deadline {
            return Err(failed(format!("{late} could not be read within {} s", FETCH_MAX.as_secs())));
        }

        let (partition, offset) = match client.poll(POLL_EVERY) {
            Some(Ok(message)) => (message.partition(), Some(message.offset())),
            Some(Err(KafkaError::PartitionEOF(partition))) => (partition, None),
            Some(Err(error)) if error.rdkafka_error_code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                return Ok(None);
            }
            Some(Err(error)) if !is_of_a_connection(&error) => return Err(failed(error)),
            _ => continue,
        };

        let Some((place, end)) = waiting.remove(&partition) else { continue };
        if offset.map(after) == Some(*end) {
            found.insert(place.clone(), *end);
        }

        // Otherwise the rest of this partition would be fetched while we wait for the others.
        let mut finished = TopicPartitionList::new();
        finished.add_partition(&place.topic, place.partition);
        client.pause(&finished).map_err(failed)?;
        deadline = Instant::now() + FETCH_MAX;
    }

    Ok(Some(found))
}

fn failed(cause: impl std::fmt::Display) -> MonitorError {
    MonitorError::Transient(format!("reading records back: {cause}"))
}
