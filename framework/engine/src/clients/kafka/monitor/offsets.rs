//! Requests for the start and end offsets of partitions, and for the offset at a time.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use super::{Monitor, MonitorClient, MonitorError, TIMEOUT, locked, missing};
use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::ffi::{self, AdminError, IncludeAuthorizedOperations, ListedOffset, OffsetQuery};
use crate::model::record::TopicPartition;

/// A client that has not known a partition for this long is replaced.
const UNKNOWN_LASTS: Duration = Duration::from_secs(10);

/// The start and end offsets of a partition.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionBounds {
    /// The first offset that the broker still has.
    pub log_start: i64,
    /// The offset that the next record will get. It counts the records of open transactions.
    pub high_watermark: i64,
    /// The start of the first open transaction, or else the high watermark. A `read_committed` consumer reads
    /// no further.
    pub last_stable: i64,
    /// The leader epoch of the high watermark.
    pub leader_epoch: Option<i32>,
}

type ListedOffsets = HashMap<TopicPartition, Result<(i64, Option<i32>), AdminError>>;

/// The partitions that the client reports as unknown, each with the time since when it has done so.
#[derive(Default)]
pub(super) struct UnknownPartitions(HashMap<TopicPartition, Instant>);

impl UnknownPartitions {
    /// Records the answers, and returns whether one of their partitions has been unknown for too long.
    fn lasts(&mut self, answers: &[ListedOffset], now: Instant) -> bool {
        let mut lasts = false;
        for answer in answers {
            if is_unknown(answer) {
                let since = *self.0.entry(answer.place.clone()).or_insert(now);
                lasts |= now.duration_since(since) >= UNKNOWN_LASTS;
            } else {
                self.0.remove(&answer.place);
            }
        }
        lasts
    }
}

impl Monitor {
    /// Returns the start and end offsets of these partitions, in the same order.
    ///
    /// # Errors
    /// Fails if the brokers do not answer at all. A failure for a single partition is returned as its
    /// element.
    pub async fn ends(
        &self,
        places: &[TopicPartition],
    ) -> Result<Vec<Result<PartitionBounds, String>>, MonitorError> {
        let queries = [OffsetQuery::LogStart, OffsetQuery::HighWatermark, OffsetQuery::LastStable];
        let answers = self.offsets(places, queries.to_vec()).await?;
        Ok(places.iter().map(|place| ends_of(place, &answers)).collect())
    }

    /// Returns for each partition the offset of the first record at or after a time, or `None` if there is no
    /// such record. The time is in milliseconds since the Unix epoch. Records of open transactions count.
    ///
    /// # Errors
    /// Fails if any partition cannot be read, because a start offset must not be guessed.
    pub async fn at_time(
        &self,
        places: &[TopicPartition],
        timestamp_ms: i64,
    ) -> Result<Vec<Option<i64>>, MonitorError> {
        let answers = self.offsets(places, vec![OffsetQuery::AtTime(timestamp_ms.max(0))]).await?;
        let offset_of = |place: &TopicPartition| {
            let (offset, _) = answers
                .first()
                .and_then(|found| found.get(place))
                .cloned()
                .unwrap_or_else(missing)
                .map_err(|error| {
                    MonitorError::from(AdminError { reason: format!("{place}: {}", error.reason), ..error })
                })?;
            Ok((offset >= 0).then_some(offset))
        };
        places.iter().map(offset_of).collect()
    }

    async fn offsets(
        &self,
        places: &[TopicPartition],
        queries: Vec<OffsetQuery>,
    ) -> Result<Vec<ListedOffsets>, MonitorError> {
        if places.is_empty() {
            return Ok(queries.iter().map(|_| ListedOffsets::new()).collect());
        }
        let asked = places.to_vec();
        let answers = self.ask(move |client| list_offsets(client, &asked, &queries)).await?;
        // All queries of one request use the same metadata, so checking the first is enough.
        if let Some(answers) = answers.first() {
            let mut unknown = locked(&self.0.unknown);
            if unknown.lasts(answers, Instant::now()) {
                unknown.0.clear();
                self.0.replace_client(
                    "a partition has been missing from the monitoring client's metadata for too long; \
                         replacing the client",
                );
            }
        }
        let by_place = |list: Vec<ListedOffset>| list.into_iter().map(|a| (a.place, a.found)).collect();
        Ok(answers.into_iter().map(by_place).collect())
    }
}

/// When its last connection breaks, librdkafka forgets all brokers, and finds no leader until it has new
/// metadata. `ListOffsets` fails at once in that time, whereas a description of a topic waits for a broker.
fn list_offsets(
    client: &MonitorClient,
    places: &[TopicPartition],
    queries: &[OffsetQuery],
) -> Result<Vec<Vec<ListedOffset>>, AdminError> {
    match (ffi::list_offsets(client, places, queries, TIMEOUT), places.first()) {
        (Err(AdminError { code: ErrorCode::NoEnt, .. }), Some(place)) => {
            ffi::describe_topics(client, &[&place.topic], IncludeAuthorizedOperations::Skip, TIMEOUT)?;
            ffi::list_offsets(client, places, queries, TIMEOUT)
        }
        (listed, _) => listed,
    }
}

fn is_unknown(answer: &ListedOffset) -> bool {
    use ErrorCode::{UnknownPartition, UnknownTopic, UnknownTopicOrPartition};
    let code = answer.found.as_ref().err().map(|error| error.code);
    matches!(code, Some(UnknownPartition | UnknownTopic | UnknownTopicOrPartition))
}

fn ends_of(place: &TopicPartition, answers: &[ListedOffsets]) -> Result<PartitionBounds, String> {
    let of = |index: usize| {
        let found = answers.get(index).and_then(|found| found.get(place)).cloned();
        found.unwrap_or_else(missing).map_err(|error| error.reason)
    };
    let ((log_start, _), (high_watermark, leader_epoch), (last_stable, _)) = (of(0)?, of(1)?, of(2)?);
    Ok(PartitionBounds { log_start, high_watermark, last_stable, leader_epoch })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(partition: i32, code: Option<ErrorCode>) -> ListedOffset {
        let found = code.map_or(Ok((7, None)), |code| Err(AdminError { code, reason: String::new() }));
        ListedOffset { place: TopicPartition::new("orders", partition), found }
    }

    #[test]
    fn a_partition_that_stays_unknown_beside_others_that_are_known_needs_another_client() {
        let (mut unknown, begin) = (UnknownPartitions::default(), Instant::now());
        let at = |seconds| begin + Duration::from_secs(seconds);
        let new = || [answer(2, Some(ErrorCode::UnknownPartition))];
        assert!(!unknown.lasts(&new(), at(0)));
        assert!(!unknown.lasts(&[answer(0, None), answer(1, None)], at(5)), "others are known");
        assert!(!unknown.lasts(&new(), at(9)));
        assert!(unknown.lasts(&new(), at(10)));
        assert!(!unknown.lasts(&[answer(2, None)], at(11)));
        assert!(!unknown.lasts(&new(), at(30)), "it was known meanwhile");
        assert!(
            !unknown.lasts(&[answer(0, Some(ErrorCode::BrokerTransportFailure))], at(50)),
            "no answer is none"
        );
    }
}
