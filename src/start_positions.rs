//! Predicts where partitions without a stored offset are going to start, so that they have a lag.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::config::SinkSection;
use oncesink::internal::kafka::{Monitor, MonitorError, PartitionBounds};
use oncesink::position::StartPolicy;
use oncesink::{TopicPartition, Topics};

/// The position of a partition's first claim.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PredictedStart {
    Earliest,
    LastStable,
    HighWatermark,
    Offset(i64),
}

impl PredictedStart {
    pub(crate) fn offset(self, ends: &PartitionBounds) -> i64 {
        match self {
            Self::Earliest => ends.log_start,
            Self::LastStable => ends.last_stable,
            Self::HighWatermark => ends.high_watermark,
            Self::Offset(offset) => offset,
        }
    }
}

/// Resolves the option `start` as the first claim would. It applies to a topic at its first claim. Every
/// other partition starts at its beginning. `recorded` has the topics and patterns that were claimed before.
/// The result lacks the partitions that wait for a position because of `start = "none"`.
pub(crate) async fn predict(
    monitor: &Monitor,
    sink: &SinkSection,
    recorded: &BTreeSet<String>,
    new: Vec<TopicPartition>,
) -> Result<BTreeMap<TopicPartition, PredictedStart>, MonitorError> {
    let topics = Topics::parse(&sink.topics).map_err(MonitorError::Transient)?;
    let (first, later): (Vec<_>, Vec<_>) = new.into_iter().partition(|place| {
        // The topics that match a pattern at its first start are recorded together with it.
        let topic = &*place.topic;
        let pattern = topics.pattern_of(topic).filter(|_| !topics.is_named(topic));
        !recorded.contains(topic) && pattern.is_none_or(|pattern| !recorded.contains(&**pattern.text()))
    });

    let starts = match (&sink.start_group, sink.start) {
        _ if first.is_empty() || sink.requires_offsets() => Vec::new(),
        (Some(group), _) => {
            let committed = monitor.group_offsets(group, &first).await?;
            let start = |place| {
                committed.get(place).copied().map_or(PredictedStart::Earliest, PredictedStart::Offset)
            };
            first.iter().map(start).collect()
        }
        (None, StartPolicy::Earliest) => vec![PredictedStart::Earliest; first.len()],
        (None, StartPolicy::Latest) => vec![PredictedStart::LastStable; first.len()],
        (None, StartPolicy::Timestamp(time)) => {
            let found = monitor.at_time(&first, time).await?;
            found
                .into_iter()
                .map(|offset| offset.map_or(PredictedStart::HighWatermark, PredictedStart::Offset))
                .collect()
        }
    };

    let later = later.into_iter().map(|place| (place, PredictedStart::Earliest));
    Ok(first.into_iter().zip(starts).chain(later).collect())
}
