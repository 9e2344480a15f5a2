//! Stores as trait objects, for the commands that read or change offsets.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use oncesink::entries::TargetCheck;
use oncesink::inbox::{self, DedupeOptions, SeenIds};
use oncesink::internal::id_paths::{self, StoredIdsAction};
use oncesink::internal::kafka::Monitor;
use oncesink::internal::store::controls::OperatorControls;
use oncesink::internal::store::events::TableAccess;
use oncesink::internal::store::{
    ResetGuards, SessionSharing, StoreCheckWithCause, StoredIdentity, record_overrides,
};
use oncesink::letters::DeadLetterStore;
use oncesink::store::operator_rules::{
    CommandError, OffsetMeaning, OffsetMove, ResetRequest, StatusRow, StoreCheckReport,
};
use oncesink::store::{Identity, TopicIdentity};
use oncesink::tables::{self, Tables};
use oncesink::{Failure, OperableStore, TopicPartition};

/// A store as a trait object. Most methods forward to [`OperableStore`].
#[async_trait]
pub(crate) trait AnyStore: Send + Sync {
    async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure>;
    async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        Ok(self.preflight_with_cause().await?.0)
    }
    async fn advice(&self) -> Result<TargetCheck, Failure>;
    /// The store learns this while the sink is opened.
    fn session_sharing(&self) -> SessionSharing;
    async fn check_dead_letters(&self, targets: &[TableAccess]) -> Result<TargetCheck, Failure>;
    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError>;
    async fn migration_text(&self) -> Result<String, CommandError>;
    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError>;
    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure>;
    async fn group_identities(&self) -> Result<Vec<StoredIdentity>, Failure>;
    /// Records that another program's offsets in the consumer group are to be ignored.
    async fn override_offsets(
        &self,
        identity: &Identity,
        offsets: &BTreeMap<TopicPartition, i64>,
    ) -> Result<(), Failure>;
    fn letters(&self) -> Result<Box<dyn DeadLetterStore + '_>, CommandError>;
    fn controls(&self) -> Option<Box<dyn OperatorControls + '_>>;
    fn tables(&self) -> Result<Box<dyn Tables + '_>, Failure>;
    async fn may_have_ids_from(&self, topic: &TopicIdentity) -> Result<bool, Failure>;
    async fn change_dedupe(
        &self,
        monitor: &Monitor,
        group: &str,
        dedupe: &DedupeOptions,
        stored: StoredIdsAction,
        reason: &str,
    ) -> Result<u64, CommandError>;
    async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError>;
    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<OffsetMove, CommandError>;
    async fn reset(
        &self,
        group: &str,
        reset: &ResetRequest<'_>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError>;
    async fn take_over(
        &self,
        group: &str,
        topic: &TopicIdentity,
        cluster_id: &str,
        reason: &str,
    ) -> Result<Vec<OffsetMove>, CommandError>;
}

/// Implements [`AnyStore`] for a store.
pub(super) struct StoreAdapter<S> {
    pub(super) store: Arc<S>,
    /// Whether the store's sink has the `dedupe` option.
    pub(super) has_dedupe: bool,
}

impl<S: OperableStore> StoreAdapter<S> {
    fn seen_ids(&self) -> Result<Option<Box<dyn SeenIds<S::Tx> + '_>>, Failure> {
        self.has_dedupe.then(|| inbox::of(&*self.store)).transpose()
    }
}

#[async_trait]
impl<S: OperableStore> AnyStore for StoreAdapter<S> {
    async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure> {
        let ids = self.seen_ids()?;
        let (mut found, cause) = self.store.preflight_with_cause().await?;
        if let Some(ids) = ids.filter(|_| found.problems.is_empty()) {
            found.problems.extend(ids.problem().await?);
        }
        Ok((found, cause))
    }

    async fn advice(&self) -> Result<TargetCheck, Failure> {
        self.store.advice().await
    }

    fn session_sharing(&self) -> SessionSharing {
        self.store.session_sharing()
    }

    async fn check_dead_letters(&self, targets: &[TableAccess]) -> Result<TargetCheck, Failure> {
        self.store.check_dead_letters(targets).await
    }

    async fn migrate(&self, adopt: Option<OffsetMeaning>) -> Result<Vec<String>, CommandError> {
        let (ids, mut done) = (self.seen_ids()?, self.store.migrate(adopt).await?);
        if let Some(ids) = ids {
            done.extend(ids.migrate().await?);
        }
        Ok(done)
    }

    async fn migration_text(&self) -> Result<String, CommandError> {
        let text = self.store.migration_text().await?;
        let Some(ids) = self.seen_ids()? else { return Ok(text) };
        Ok(format!("{text}\n{}", ids.migration_text().await?))
    }

    async fn status(&self, group: &str) -> Result<Vec<StatusRow>, CommandError> {
        self.store.status(group).await
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        self.store.recorded(topics).await
    }

    async fn group_identities(&self) -> Result<Vec<StoredIdentity>, Failure> {
        oncesink::internal::store::group_identities(&*self.store).await
    }

    async fn override_offsets(
        &self,
        identity: &Identity,
        offsets: &BTreeMap<TopicPartition, i64>,
    ) -> Result<(), Failure> {
        record_overrides(&*self.store, identity, offsets).await
    }

    fn controls(&self) -> Option<Box<dyn OperatorControls + '_>> {
        self.store.controls()
    }

    fn tables(&self) -> Result<Box<dyn Tables + '_>, Failure> {
        tables::of(&*self.store)
    }

    async fn may_have_ids_from(&self, topic: &TopicIdentity) -> Result<bool, Failure> {
        match inbox::of(&*self.store)?.paths() {
            Some(ids) => ids.may_have_ids_from(topic).await,
            None => Ok(true),
        }
    }

    async fn change_dedupe(
        &self,
        monitor: &Monitor,
        group: &str,
        dedupe: &DedupeOptions,
        stored: StoredIdsAction,
        reason: &str,
    ) -> Result<u64, CommandError> {
        id_paths::change_paths(&*self.store, monitor, group, dedupe, stored, reason).await
    }

    fn letters(&self) -> Result<Box<dyn DeadLetterStore + '_>, CommandError> {
        Ok(self.store.letters()?)
    }

    async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError> {
        self.store.skip(place, expect, reason).await
    }

    async fn resume(&self, place: &TopicPartition, reason: Option<&str>) -> Result<OffsetMove, CommandError> {
        self.store.resume(place, reason).await
    }

    async fn reset(
        &self,
        group: &str,
        reset: &ResetRequest<'_>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        self.store.guarded_reset(group, reset, guards).await
    }

    async fn take_over(
        &self,
        group: &str,
        topic: &TopicIdentity,
        cluster_id: &str,
        reason: &str,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        self.store.take_over(group, topic, cluster_id, reason).await
    }
}
