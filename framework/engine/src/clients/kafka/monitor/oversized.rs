//! Which partitions stand before a batch that is too large for the client.
//!
//! librdkafka refuses a response by its size alone, closes the connection and asks again, for ever. A response carries the partitions of a whole broker, and
//! whose batch it was is not said. So each partition that it may be is asked for by itself, with the same limit: nothing larger is received here either.

use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer;
use rdkafka::{ClientConfig, Offset, TopicPartitionList};

use super::sample::READING;
use super::{Monitor, client_of, config, locked};
use crate::model::record::TopicPartition;

/// How long one partition may take to show what stands there.
const LOOK_MAX: Duration = Duration::from_secs(5);

/// A response that was refused, in bytes.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Oversized {
    /// What the broker had to send.
    pub size: u64,
    /// `receive.message.max.bytes` of the client.
    pub limit: u64,
}

impl Oversized {
    /// Reads `Invalid response size 24000150 (0..20000000): increase receive.message.max.bytes`.
    pub(in crate::clients::kafka) fn in_words(words: &str) -> Option<Self> {
        let (_, rest) = words.split_once("Invalid response size ")?;
        let (size, rest) = rest.split_once(" (0..")?;
        let (limit, _) = rest.split_once(')')?;
        Some(Self { size: size.parse().ok()?, limit: limit.parse().ok()? })
    }
}

impl Monitor {
    /// Those of these positions at which a batch stands that is larger than the limit. One that does not show itself in time is left out.
    pub async fn oversized(
        &self,
        group: &str,
        limit: u64,
        positions: Vec<(TopicPartition, i64)>,
    ) -> Vec<(TopicPartition, i64, Oversized)> {
        let mut config = config(&locked(&self.0.properties));
        config.set("group.id", group);
        for (key, value) in READING {
            config.set(key, value);
        }
        config.set("receive.message.max.bytes", limit.to_string());
        let look = move || {
            let found = positions.into_iter().filter_map(|(place, offset)| {
                let refused = refused(&config, &place, offset)?;
                Some((place, offset, refused))
            });
            found.collect()
        };
        // Without an answer nothing is found this time.
        tokio::task::spawn_blocking(look).await.unwrap_or_default()
    }
}

/// A client of its own for each look: one whose connection was closed waits before it connects again.
fn refused(config: &ClientConfig, place: &TopicPartition, offset: i64) -> Option<Oversized> {
    let client = client_of(config).ok()?;
    let mut list = TopicPartitionList::new();
    list.add_partition_offset(&place.topic, place.partition, Offset::Offset(offset)).ok()?;
    client.assign(&list).ok()?;
    let deadline = Instant::now() + LOOK_MAX;
    while Instant::now() < deadline {
        match client.poll(Duration::from_millis(100)) {
            // A record, or the end: what stands there can be read.
            Some(Ok(_)) | Some(Err(rdkafka::error::KafkaError::PartitionEOF(_))) => return None,
            _ => {
                let words = client.context().words.get();
                if let Some(refused) = words.as_deref().and_then(Oversized::in_words) {
                    return Some(refused);
                }
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn size_and_limit_are_read_from_librdkafkas_words() {
        let words = "127.0.0.1:9092/1: Receive failed: Invalid response size 24000150 (0..20000000): increase receive.message.max.bytes (after 12ms in state UP)";
        assert_eq!(Oversized::in_words(words), Some(Oversized { size: 24_000_150, limit: 20_000_000 }));
        assert_eq!(Oversized::in_words("127.0.0.1:9092/1: Receive failed: Disconnected"), None);
    }
}
