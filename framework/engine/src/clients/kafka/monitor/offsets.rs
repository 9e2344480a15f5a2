//! Requests for the start and end offsets of partitions, and for the offset at a time.

use std::collections::HashMap;
use std::time::Duration;

use super::{Monitor, MonitorClient, MonitorError, STALLED_MAX, TIMEOUT, missing};
use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::ffi::{self, AdminError, IncludeAuthorizedOperations, ListedOffset, OffsetQuery};
use crate::clients::kafka::watchdog::Activity;
use crate::model::record::TopicPartition;

/// How long the offsets of a partition may be unavailable before a new client is tried. It allows for a leader
/// election. A client that does not know the partition at all gets less time, because that can last for minutes
/// after a broker has come back.
const UNAVAILABLE_MAX: Duration = Duration::from_secs(30);

/// The start and end offsets of a partition.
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
        self.0.requests.ends.get(places, |places| self.request_ends(places)).await
    }

    /// Like [`ends`](Self::ends), for callers that poll.
    pub(crate) async fn poll_ends(
        &self,
        places: &[TopicPartition],
    ) -> Result<Vec<Result<PartitionBounds, String>>, MonitorError> {
        self.0.requests.polled_ends.get(places, |places| self.request_ends(places)).await
    }

    async fn request_ends(
        &self,
        places: Vec<TopicPartition>,
    ) -> Result<Vec<Result<PartitionBounds, String>>, MonitorError> {
        let queries = [OffsetQuery::LogStart, OffsetQuery::HighWatermark, OffsetQuery::LastStable];
        let answers = self.offsets(&places, queries.to_vec()).await?;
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
        let answers = self.ask(move |client| list_offsets(client, &asked, &queries)).await;
        let answers = answers.inspect_err(|_| {
            for place in places {
                self.0.observe(Activity::ListOffsets(place.clone()), true, UNAVAILABLE_MAX);
            }
        })?;
        // All queries of one request use the same metadata, so checking the first is enough.
        for answer in answers.first().into_iter().flatten() {
            let limit = if is_unknown(answer) { STALLED_MAX } else { UNAVAILABLE_MAX };
            self.0.observe(Activity::ListOffsets(answer.place.clone()), answer.found.is_err(), limit);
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
