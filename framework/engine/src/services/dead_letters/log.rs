//! The Kafka clients with which a replay reads the records after its dead letters. All partitions share them,
//! because creating a client takes far longer than reading a short log.

use std::collections::HashMap;
use std::sync::Arc;

use super::OffsetHistory;
use crate::clients::kafka::{LogReader, Monitor, TopicState};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;

pub(super) struct ReplayLog {
    monitor: Monitor,
    pub(super) reader: LogReader,
    /// Whether each topic is known to be compacted.
    compacted: HashMap<Arc<str>, bool>,
}

impl ReplayLog {
    /// `inflates` says whether the records may be compressed frames of AWS Glue.
    pub(super) fn new(
        settings: &SinkSettings,
        place: &TopicPartition,
        inflates: bool,
    ) -> Result<Self, Failure> {
        let monitor = Monitor::new(&settings.properties().map_err(read_failure)?).map_err(read_failure)?;
        let reader = monitor.bulk_log_reader(&settings.group, place).map_err(read_failure)?;
        Ok(Self { monitor, reader: reader.inflating(inflates), compacted: HashMap::new() })
    }

    /// Turns the reader to a partition, and returns the start of its log. Returns `None` if the topic was
    /// recreated or truncated.
    pub(super) async fn open(
        &mut self,
        place: &TopicPartition,
        history: &OffsetHistory,
    ) -> Result<Option<i64>, Failure> {
        for topic in self.monitor.topics(&[Arc::clone(&place.topic)]).await.map_err(read_failure)? {
            match topic.state {
                TopicState::Exists { id, .. } if history.topic_id.is_none() || id == history.topic_id => {}
                TopicState::Exists { .. } | TopicState::Unknown => return Ok(None),
                TopicState::Error(reason) => return Err(read_failure(reason)),
            }
        }

        let mut ends = self.monitor.ends(std::slice::from_ref(place)).await.map_err(read_failure)?;
        let ends = ends.pop().transpose().map_err(read_failure)?;
        self.reader.switch_to(place);
        Ok(ends.filter(|ends| ends.high_watermark >= history.offset).map(|ends| ends.log_start))
    }

    /// Returns whether a topic is compacted. It is false if we may not read the topic's configuration.
    pub(super) async fn is_compacted(&mut self, topic: &Arc<str>) -> Result<bool, Failure> {
        if let Some(is_compacted) = self.compacted.get(topic) {
            return Ok(*is_compacted);
        }

        let is_compacted = self.monitor.is_compacted(topic).await.map_err(read_failure)? == Some(true);
        self.compacted.insert(Arc::clone(topic), is_compacted);
        Ok(is_compacted)
    }
}

pub(super) fn read_failure(why: impl std::fmt::Display) -> Failure {
    Failure::fatal(format!(
        "the topic cannot be read to check for newer records with the same keys: {why}. If the topic is \
         lost, --force alone skips this check, and can overwrite newer rows"
    ))
}
