//! Finds the partitions whose next record batch is too large for the client.
//!
//! librdkafka rejects an oversized response, closes the connection and retries forever. A response covers all
//! partitions of a broker, and the error does not say which one was too large. Each candidate is therefore
//! fetched alone, with the same size limit.

use std::time::{Duration, Instant};

use rdkafka::ClientConfig;
use rdkafka::consumer::Consumer;

use super::Monitor;
use super::reader::{PartitionReader, ReaderEvent};
use crate::model::record::TopicPartition;

/// The time limit for probing one partition.
const LOOK_MAX: Duration = Duration::from_secs(5);

/// The size of a fetch response that the client rejected, and the limit that it exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OversizedResponse {
    /// The size of the response in bytes.
    pub size: u64,
    /// The client's `receive.message.max.bytes`.
    pub limit: u64,
}

impl OversizedResponse {
    /// Parses an error such as `Invalid response size 24000150 (0..20000000): increase
    /// receive.message.max.bytes`.
    pub(in crate::clients::kafka) fn parse(words: &str) -> Option<Self> {
        let (_, rest) = words.split_once("Invalid response size ")?;
        let (size, rest) = rest.split_once(" (0..")?;
        let (limit, _) = rest.split_once(')')?;
        Some(Self { size: size.parse().ok()?, limit: limit.parse().ok()? })
    }
}

impl Monitor {
    /// Returns those of the positions at which a record batch exceeds `limit`. A position that cannot be
    /// probed in time is left out.
    pub async fn oversized(
        &self,
        group: &str,
        limit: u64,
        positions: Vec<(TopicPartition, i64)>,
    ) -> Vec<(TopicPartition, i64, OversizedResponse)> {
        let config = self.reader_config(group, &[("receive.message.max.bytes", &limit.to_string())]);
        let look = move || {
            let found = positions.into_iter().filter_map(|(place, offset)| {
                let refused = refused(&config, &place, offset)?;
                Some((place, offset, refused))
            });
            found.collect()
        };
        // If the task fails, this search finds nothing.
        tokio::task::spawn_blocking(look).await.unwrap_or_default()
    }
}

/// Probes one position. It uses a new client, because a client whose connection was closed waits before it
/// reconnects.
fn refused(config: &ClientConfig, place: &TopicPartition, offset: i64) -> Option<OversizedResponse> {
    let reader = PartitionReader::new(config).ok()?;
    reader.assign(&place.topic, [(place.partition, offset)]).ok()?;
    let deadline = Instant::now() + LOOK_MAX;
    while Instant::now() < deadline {
        match reader.poll() {
            // A record or the end of the partition shows that the position can be read.
            ReaderEvent::Record(_) | ReaderEvent::End(_) => return None,
            _ => {
                let words = reader.client.context().words.get();
                if let Some(refused) = words.as_deref().and_then(OversizedResponse::parse) {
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
        assert_eq!(
            OversizedResponse::parse(words),
            Some(OversizedResponse { size: 24_000_150, limit: 20_000_000 })
        );
        assert_eq!(OversizedResponse::parse("127.0.0.1:9092/1: Receive failed: Disconnected"), None);
    }
}
