//! Implements the operator commands for every target that keeps entries.

use async_trait::async_trait;

use super::OperableStore;
use super::observer::{DeadLetterCount, EVENTS, OffsetsSnapshot, StoreObserver};
use crate::config::{OptionalFeature, SinkSection};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::budget::NO_BUDGET;
use crate::model::store::controls::OperatorControls;
use crate::model::store::operator_rules::{
    CommandError, OffsetMeaning, OffsetMove, ResetRequest, StatusRow, StoreCheckReport,
};
use crate::model::store::reset_guards::ResetGuards;
use crate::model::store::{Store, TopicIdentity};
use crate::services::dead_letters::ReplayOperations;
use crate::services::entries::{EntryStore, EntrySurvey, EntryTarget, GroupEntries, TargetCheck};

#[async_trait]
impl<T: EntryTarget> OperableStore for EntryStore<T> {
    const SCHEMES: &'static [&'static str] = T::SCHEMES;
    const EXAMPLE: &'static str = T::EXAMPLE;
    const OBSERVER: Option<fn(Self) -> Box<dyn StoreObserver>> =
        Some(|store| Box::new(store.entries().clone()));

    fn check_url(url: &str) -> Result<(), String> {
        T::check_url(url)
    }

    fn refuses(choice: OptionalFeature) -> Option<&'static str> {
        T::refuses(choice)
    }

    fn of(sink: &SinkSection, group: &str, who: &str) -> Result<Self, Failure> {
        if let Some(why) = T::refuses(OptionalFeature::Password).filter(|_| sink.target.password.is_some()) {
            return Err(Failure::configuration(format!("sinks.{}.target.password: {why}", sink.name)));
        }
        if sink.connections().is_some() {
            return Err(Failure::configuration(format!("sinks.{}.connections: {NO_BUDGET}", sink.name)));
        }
        Ok(Self::new(T::new(sink)?, group, who))
    }

    async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        let found = self.check().await?;
        let scheme = T::SCHEMES.first().copied().unwrap_or("unknown");
        Ok(StoreCheckReport {
            server_version: found.server_version.unwrap_or_else(|| format!("a {scheme} target")),
            offsets: found.entries.unwrap_or_default(),
            role: found.user,
            encryption: found.encryption,
            problems: found.problems,
        })
    }

    async fn advice(&self) -> Result<TargetCheck, Failure> {
        self.check().await
    }

    /// Changes nothing, because entries are created when they are needed.
    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError> {
        if adopt.is_some() {
            let why = "this kind of target has no offsets table that could be adopted";
            return Err(CommandError::Unsupported(why.to_owned()));
        }
        Store::verify(self).await?;
        Ok(Vec::new())
    }

    /// Returns a SQL comment, because the text is printed among the SQL of other sinks.
    async fn migration_text(&self) -> Result<String, CommandError> {
        Ok("-- nothing to do".to_owned())
    }

    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError> {
        Ok(self.entries().status(group).await?)
    }

    fn letters(&self) -> Result<Box<dyn ReplayOperations<Self::Tx> + '_>, CommandError> {
        Ok(Box::new(self.entries().clone()))
    }

    fn controls(&self) -> Option<Box<dyn OperatorControls + '_>> {
        Some(Box::new(self.entries().clone()))
    }

    async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError> {
        self.entries().skip(place, expect, reason).await
    }

    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<OffsetMove, CommandError> {
        self.entries().resume(place, None, reason).await
    }

    async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError> {
        self.entries().reset(reset).await
    }

    async fn guarded_reset(
        &self,
        _: &str,
        reset: &ResetRequest<'_>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        self.entries().reset_from(None, reset, guards).await
    }

    async fn take_over(
        &self,
        _: &str,
        topic: &TopicIdentity,
        cluster_id: &str,
        reason: &str,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        self.entries().take_over(topic, cluster_id, reason).await
    }
}

#[async_trait]
impl StoreObserver for GroupEntries {
    async fn survey(&self, group: Option<&str>) -> Result<OffsetsSnapshot, CommandError> {
        let EntrySurvey { rows, dead_letters, events, pauses, recorded, clusters } =
            Self::survey(self, group, EVENTS).await?;
        let count = |((group, topic, reason), count)| DeadLetterCount { group, topic, reason, count };
        let dead_letters = dead_letters.into_iter().map(count).collect();
        Ok(OffsetsSnapshot {
            rows,
            dead_letters,
            events,
            pauses,
            recorded,
            clusters,
            ..OffsetsSnapshot::default()
        })
    }
}
