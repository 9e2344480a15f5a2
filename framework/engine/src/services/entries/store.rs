//! The [`Store`] implementation for every [`EntryTarget`].

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use uuid::Uuid;

use super::keys::GroupKeys;
use super::stored::{PartitionEntry, TopicEntry};
use super::{EntryTarget, EntryTx, GroupEntries, TargetCheck};
use crate::model::dead_letter::DeadLetter;
use crate::model::error::{Class, CommitFailure, Failure};
use crate::model::inbox::SeenIds;
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::sink::Statements;
use crate::model::store::built_in::{BuiltInStore, StoredTimes};
use crate::model::store::operator_rules::OffsetMove;
use crate::model::store::other_groups::OtherGroups;
use crate::model::store::{
    Claim, EventRow, Fence, Identity, Mark, Row, Settled, Starts, Step, Store, StoredIdentity, StoredState,
    Wanted,
};
use crate::util::command_hints;

/// A [`Store`] that keeps the offsets of one consumer group in an [`EntryTarget`]. A sink for the target `T`
/// implements `Sink<EntryStore<T>>`.
pub struct EntryStore<T> {
    target: Arc<T>,
    entries: GroupEntries,
}

impl<T: EntryTarget> EntryStore<T> {
    /// Creates the store of a consumer group. `who` names the user or the program in the events that it
    /// records. The `oncesink` command calls this itself, so you need it only to embed a sink.
    pub fn new(target: T, group: &str, who: &str) -> Self {
        Self::shared(Arc::new(target), group, who)
    }

    /// Like [`new`](Self::new), for a target that is also used elsewhere.
    pub fn shared(target: Arc<T>, group: &str, who: &str) -> Self {
        let (access, keys) = (Arc::clone(&target), GroupKeys::new(group));
        Self { target, entries: GroupEntries { access, group: group.into(), keys, who: who.into() } }
    }

    /// Returns the operations that the operator commands use.
    #[doc(hidden)]
    pub fn entries(&self) -> &GroupEntries {
        &self.entries
    }

    /// Runs the target's own check, and checks the format of the entries.
    #[doc(hidden)]
    pub async fn check(&self) -> Result<TargetCheck, Failure> {
        let mut found = self.target.check().await?;
        found.entries.get_or_insert_with(|| "the target's entries".to_owned());
        if found.problems.is_empty() {
            match self.entries.require_format().await {
                Err(failure) if failure.class == Class::Fatal => found.problems.push(failure.to_string()),
                checked => checked?,
            }
        }
        Ok(found)
    }
}

/// The target manages its own connections and holds no locks, so there are no sessions to end or wait for.
#[async_trait]
impl<T: EntryTarget> Store for EntryStore<T> {
    type Session = ();
    type SessionId = ();
    type Tx = EntryTx<T>;

    fn built_in(&self) -> Option<&dyn BuiltInStore> {
        Some(self)
    }

    async fn connect(&self) -> Result<(), Failure> {
        // A fatal failure prevents a start. A running sink waits after any failure of this method.
        self.entries.require_format().await.map_err(|failure| match failure.refused {
            true => Failure { class: Class::Fatal, ..failure },
            false => failure,
        })
    }

    async fn verify(&self) -> Result<String, Failure> {
        let found = self.check().await?;
        if !found.problems.is_empty() {
            return Err(Failure::fatal(found.problems.join("\n")));
        }
        Ok(found.entries.unwrap_or_default())
    }

    /// Logs the target's warnings. This method is used because it runs once, when a sink starts.
    async fn take_possession(&self) -> Result<(), Failure> {
        for warning in self.target.check().await?.warnings {
            tracing::warn!("{warning}");
        }
        Ok(())
    }

    fn batch_records_max(&self) -> Option<usize> {
        self.target.batch_records_max()
    }

    fn session_id((): &()) {}

    fn tx_session_id(_: &EntryTx<T>) {}

    async fn end_session(&self, (): ()) -> Result<bool, Failure> {
        Ok(false)
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        let keys = Vec::from_iter(topics.iter().map(|topic| self.entries.keys.topic(topic)));
        let topics = self.entries.read_many::<TopicEntry>(&keys).await?;
        Ok(topics.into_iter().map(|topic| Some(topic?.partitions)).collect())
    }

    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
        // A first start cannot be told from a start on a target that has lost everything.
        if self.is_volatile()
            && starts.policy == StartPolicy::Latest
            && starts.first != starts.beginning
            && self.recorded(std::slice::from_ref(&starts.topic.name)).await? == [None]
        {
            let (sink, topic) = (&identity.sink, &starts.topic.name);
            tracing::warn!(
                "{sink}: topic {topic} has no stored offsets, so start = \"latest\" skips its existing records. If \
                 the target has lost its data, stop the sink, delete what it has written since, and run: {}",
                command_hints::command(format_args!("reset {sink} {topic} --to earliest --reason \"...\""))
            );
        }
        self.entries.register(&identity.cluster_id, starts).await
    }

    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        self.entries.claim(identity, wanted).await
    }

    async fn claim_waiting(&self, identity: &Identity, wanted: &Wanted, _: bool) -> Result<Claim, Failure> {
        Ok(self.entries.claim(identity, std::slice::from_ref(wanted)).await?.pop().unwrap_or(Claim::Busy))
    }

    async fn begin(&self, (): (), _: Statements) -> Result<EntryTx<T>, Failure> {
        Ok(EntryTx::new(self.target.begin().await?, self.entries.change()))
    }

    async fn advance(&self, tx: &mut EntryTx<T>, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        tx.advance(steps).await
    }

    async fn dead_letters(&self, tx: &mut EntryTx<T>, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        tx.change.add_dead_letters(letters).await
    }

    fn seen_ids(&self) -> Option<Box<dyn SeenIds<EntryTx<T>> + '_>> {
        Some(Box::new(self.entries.clone()))
    }

    /// Has nothing to check, because a sink cannot end the transaction.
    async fn guard(&self, _: &mut EntryTx<T>) -> Result<(), Failure> {
        Ok(())
    }

    async fn commit(&self, tx: EntryTx<T>) -> Result<(), CommitFailure> {
        tx.commit(&self.target).await
    }

    async fn rollback(&self, tx: EntryTx<T>) -> Option<()> {
        tx.roll_back().await;
        Some(())
    }

    async fn locked(&self, _: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
        Ok(Vec::new())
    }

    async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
        self.entries.settle(steps, token).await
    }

    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure> {
        let keys = Vec::from_iter(places.iter().map(|place| self.entries.keys.partition(place)));
        let entries = self.entries.read_many::<PartitionEntry>(&keys).await?;
        let rows = places.iter().zip(entries).filter_map(|(place, entry)| {
            let entry = entry?;
            let (offset, leader_epoch) = (entry.offset, entry.leader_epoch);
            Some(Row { place: place.clone(), fence: entry.fence(), offset, leader_epoch })
        });
        Ok(rows.collect())
    }

    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        reason: &str,
    ) -> Result<bool, Failure> {
        self.entries
            .forward(OffsetMove { place: place.clone(), old: Some(from), new: Some(to) }, fence, reason)
            .await
    }

    async fn record(&self, event: &EventRow) -> Result<(), Failure> {
        self.entries.record(event).await
    }

    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure> {
        let note = |_: &TopicPartition, entry: &mut PartitionEntry| {
            if !entry.has_state(StoredState::Paused) {
                entry.set_state(StoredState::parse(state), reason);
                entry.leader_epoch = leader_epoch.max(entry.leader_epoch);
            }
        };
        self.entries.edit_owned(&[(place.clone(), fence)], &note).await
    }

    async fn state_reason(&self, place: &TopicPartition) -> Result<Option<String>, Failure> {
        let entry = self.entries.read::<PartitionEntry>(self.entries.keys.partition(place)).await?;
        Ok(entry.and_then(|entry| entry.state_reason))
    }

    async fn note_epoch(&self, seen: &Row, leader_epoch: i32) -> Result<(), Failure> {
        self.note_epochs(&[(seen.clone(), leader_epoch)]).await
    }

    async fn note_complete(&self, marks: &[Mark]) -> Result<(), Failure> {
        self.entries.note_complete(marks).await
    }

    async fn let_go(&self, held: &[(TopicPartition, Fence)], why: Option<&str>) -> Result<(), Failure> {
        let end = |_: &TopicPartition, entry: &mut PartitionEntry| {
            if entry.has_state(StoredState::Running) || entry.has_state(StoredState::Blocked) {
                let previous = entry.state_reason.take();
                entry.set_state(StoredState::Ended, why.or(previous.as_deref()));
            }
        };
        self.entries.edit_owned(held, &end).await
    }
}

#[async_trait]
impl<T: EntryTarget> BuiltInStore for EntryStore<T> {
    fn apply_settings(&self, settings: &crate::model::settings::SinkSettings) -> Result<(), Failure> {
        settings.require_group(&self.entries.group)
    }

    fn is_volatile(&self) -> bool {
        self.target.is_volatile()
    }

    fn other_groups(&self) -> Option<&dyn OtherGroups> {
        Some(&self.entries)
    }

    async fn stored_identities(&self, places: &[TopicPartition]) -> Result<Vec<StoredIdentity>, Failure> {
        let keys = Vec::from_iter(places.iter().map(|place| self.entries.keys.partition(place)));
        let entries = self.entries.read_many::<PartitionEntry>(&keys).await?;
        let found = places.iter().zip(entries).filter_map(|(place, entry)| {
            entry.map(|entry| {
                StoredIdentity::new(place.clone(), entry.cluster_id, entry.sink)
                    .with_timestamp(entry.record_timestamp)
            })
        });
        Ok(found.collect())
    }

    async fn group_identities(&self) -> Result<Vec<StoredIdentity>, Failure> {
        self.stored_identities(&self.entries.stored_partitions(None).await?).await
    }

    async fn stored_times(&self, place: &TopicPartition) -> Result<StoredTimes, Failure> {
        self.entries.stored_times(place).await
    }

    async fn accept_gap(&self, place: &TopicPartition, reason: &str) -> Result<(), Failure> {
        self.entries.accept_gap(place, reason).await
    }

    async fn note_epochs(&self, epochs: &[(Row, i32)]) -> Result<(), Failure> {
        let owned = Vec::from_iter(epochs.iter().map(|(seen, _)| (seen.place.clone(), seen.fence)));
        let by_offset: HashMap<_, _> =
            epochs.iter().map(|(seen, epoch)| ((&seen.place, seen.offset), *epoch)).collect();

        let note = |place: &TopicPartition, entry: &mut PartitionEntry| {
            entry.leader_epoch = entry.leader_epoch.or(by_offset.get(&(place, entry.offset)).copied());
        };
        self.entries.edit_owned(&owned, &note).await
    }
}
