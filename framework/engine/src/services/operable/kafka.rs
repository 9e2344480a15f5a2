//! Implements the operator commands for sinks that write to Kafka.

use async_trait::async_trait;

use super::OperableStore;
use crate::clients::kafka::Kafka;
use crate::config::SinkSection;
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::settings::SinkSettings;
use crate::model::store::operator_rules::{
    CommandError, OffsetMeaning, OffsetMove, ResetRequest, StatusRow, StoreCheckReport,
};
use crate::model::store::reset_guards::ResetGuards;
use crate::services::dead_letters::ReplayOperations;

#[async_trait]
impl OperableStore for Kafka {
    const SCHEMES: &'static [&'static str] = &[];
    const EXAMPLE: &'static str = "";

    fn of(sink: &SinkSection, group: &str, _: &str) -> Result<Self, Failure> {
        let kafka = sink.target.cluster().ok_or_else(|| Failure::fatal("its target is not Kafka"))?;
        Self::new(&SinkSettings { group: group.into(), ..SinkSettings::for_store(kafka, sink) })
    }

    async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        Self::preflight(self).await
    }

    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError> {
        if adopt.is_some() {
            let why = "there is no table to adopt: a sink that writes to Kafka continues from the offsets of \
                 its consumer group";
            return Err(CommandError::Unsupported(why.to_owned()));
        }
        Ok(Self::migrate(self).await?)
    }

    /// Returns the Kafka command as a SQL comment, because it is printed among the SQL of other sinks.
    async fn migration_text(&self) -> Result<String, CommandError> {
        let command = Self::migration_text(self);
        Ok(format!("-- {}", if command.is_empty() { "nothing to do" } else { &command }))
    }

    async fn status(&self, _: &str) -> Result<Vec<StatusRow>, CommandError> {
        Ok(Self::status(self).await?)
    }

    fn letters(&self) -> Result<Box<dyn ReplayOperations<Self::Tx> + '_>, CommandError> {
        let why = "its dead letters are in the topic <sink>.dead-letters, which you can read with any Kafka \
             consumer; nothing was done";
        Err(CommandError::Unsupported(why.to_owned()))
    }

    async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError> {
        Self::skip(self, place, expect, reason).await
    }

    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<OffsetMove, CommandError> {
        Self::resume(self, place, reason).await
    }

    async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError> {
        Self::reset(self, reset).await
    }

    async fn guarded_reset(
        &self,
        _: &str,
        reset: &ResetRequest<'_>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        self.reset_with(reset, guards).await
    }
}
