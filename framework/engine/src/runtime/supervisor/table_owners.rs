//! Notices when a sink's table is filled from the same topic by another consumer group.
//!
//! This happens when a table is rebuilt beside the live one and then renamed into its place. The stored
//! offsets of a group describe the table that the group has filled, whatever that table is called now.
//! As soon as two groups read one topic, the identity of each group's tables is therefore recorded.
//!
//! A writer compares the identities whenever it opens its sink, which it must do once a table's name stands
//! for another table. A timer finds the swaps that a connector does not notice, and makes the writers do the
//! same.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::clients::kafka::Monitor;
use crate::config::SinkConfig;
use crate::model::error::{Failure, SinkError};
use crate::model::members::with_members;
use crate::model::record::TopicPartition;
use crate::model::sink::SinkFacts;
use crate::model::store::Store;
use crate::model::store::built_in::stored_identities;
use crate::model::tables::{GroupTargetTable, TableOwners, target_tables};
use crate::model::topics::Topics;
use crate::runtime::erased::{ErasedStore, OpenSink};
use crate::util::manual::REBUILDING;

/// The time between two checks of a running sink.
const INTERVAL: Duration = Duration::from_secs(10);
/// A check that takes longer is abandoned.
const CHECK_MAX: Duration = Duration::from_secs(20);

/// A table of this sink that another group fills, or has filled, from the same topic.
#[derive(Debug, PartialEq, Eq)]
struct TableFilledByOtherGroup {
    topic: String,
    table: String,
    other_group: String,
    /// Our offsets belong to a table that had this name before.
    is_swapped: bool,
    /// The other group has written records that we have not read yet.
    is_ahead: bool,
}

impl TableFilledByOtherGroup {
    fn swapped_message(&self, group: &str) -> String {
        let Self { topic, table, other_group, .. } = self;
        format!(
            "{table} has been replaced by a table that consumer group {other_group:?} filled from topic \
             {topic}. The stored offsets of group {group:?} belong to the previous table, so using them \
             loses or duplicates rows. Continue with group {other_group:?}, or rename the tables back. See \
             {REBUILDING}"
        )
    }
}

fn shared_message(sink: &str, other_group: &str, topic: &str, table: &str) -> String {
    format!(
        "sinks.{sink}: consumer group {other_group:?} also writes topic {topic} into {table}, so rows would be \
         written twice. Use that group instead. If the two groups write different rows on purpose, set \
         sinks.{sink}.into_rows = \"accept\", which duplicates any row that both write"
    )
}

/// Refuses a start that would lose or duplicate rows because of another group. `targets` has the target of
/// each topic. Nothing is written unless `may_record` is set.
pub(super) async fn refuse_conflicts(
    settings: &SinkConfig,
    store: &ErasedStore,
    monitor: &Monitor,
    sink: &dyn OpenSink,
    targets: &[(Arc<str>, String)],
    may_record: bool,
) -> Result<(), Failure> {
    let name = &settings.name;
    let targets = Vec::from_iter(
        targets
            .iter()
            .map(|(topic, target)| (Arc::clone(topic), with_members(target, sink.facts().members(topic)))),
    );

    for conflict in conflicts(store, &settings.group, &targets, may_record).await? {
        if conflict.is_swapped {
            let message = conflict.swapped_message(&settings.group);
            return Err(Failure::configuration(format!("sinks.{name}: {message}")));
        }

        // Without permission to describe the other group, only its offsets can show that it is in use.
        let is_running = async { monitor.members(&conflict.other_group).await.is_ok_and(|count| count > 0) };
        if !settings.into_rows
            && (conflict.is_ahead || is_running.await)
            && would_duplicate(store, sink, &conflict.topic).await?
        {
            let TableFilledByOtherGroup { topic, table, other_group, .. } = &conflict;
            return Err(Failure::configuration(shared_message(name, other_group, topic, table)));
        }
    }
    Ok(())
}

/// Refuses the first start of a pattern that a running group writes too. A filled table would not join it,
/// but both groups would reach each new table while it is still empty.
pub(super) async fn refuse_shared_patterns(
    settings: &SinkConfig,
    store: &ErasedStore,
    monitor: &Monitor,
    sink: &dyn SinkFacts,
    partitions: &BTreeMap<Arc<str>, i32>,
) -> Result<(), Failure> {
    let Some(tables) = store.tables().filter(|_| !settings.into_rows) else { return Ok(()) };

    for (topic, count) in partitions {
        let patterns = sink.doubling_patterns(topic);
        if patterns.is_empty() || !sink.members(topic).is_empty() {
            continue;
        }

        // A reset may have stored offsets before the first start.
        let places =
            Vec::from_iter((0..*count).map(|partition| TopicPartition::new(topic.clone(), partition)));
        if stored_identities(store, &places).await?.iter().any(|row| row.record_timestamp.is_some()) {
            continue;
        }

        for pattern in patterns {
            for group in tables.other_writers(topic, &pattern).await? {
                if monitor.members(&group).await.is_ok_and(|members| members > 0) {
                    return Err(Failure::configuration(shared_message(
                        &settings.name,
                        &group,
                        topic,
                        &pattern,
                    )));
                }
            }
        }
    }
    Ok(())
}

/// Fails if a table that this group has filled from a topic was replaced by the table of another group.
/// A command must call this before it changes rows on behalf of the group.
pub async fn refuse_swapped<S: Store>(store: &S, group: &str, topic: &str) -> Result<(), Failure> {
    let found = conflicts(store, group, &[], false).await?;
    match found.iter().find(|conflict| conflict.is_swapped && conflict.topic == topic) {
        Some(conflict) => Err(Failure::configuration(conflict.swapped_message(group))),
        None => Ok(()),
    }
}

pub(super) async fn would_duplicate(
    store: &ErasedStore,
    sink: &dyn OpenSink,
    topic: &str,
) -> Result<bool, Failure> {
    let mut tx = store.begin(store.connect().await?, sink.connector().statements).await?;
    let holds_rows = sink.holds_rows(&mut tx, topic).await;
    store.rollback(tx).await;
    holds_rows.map_err(|error| match error {
        SinkError::Failed(failure) => failure.context("cannot check whether the table holds rows"),
        SinkError::Bad(_) => {
            Failure::fatal("the connector reported bad records instead of checking its table")
        }
    })
}

/// Keeps the writers of a sink from writing to a table that was swapped for that of another group.
#[derive(Debug)]
pub struct SwapGuard {
    group: Arc<str>,
    /// The topics whose tables the timer has found swapped.
    suspected: Mutex<BTreeSet<String>>,
}

impl SwapGuard {
    pub(crate) fn new(group: &Arc<str>) -> Arc<Self> {
        Arc::new(Self { group: Arc::clone(group), suspected: Mutex::default() })
    }

    /// Returns whether a sink must be opened and [checked](Self::check) again before it writes these topics.
    pub(crate) fn suspects(&self, topics: &BTreeSet<String>) -> bool {
        !self.suspected().is_disjoint(topics)
    }

    /// Fails if a table that a newly opened sink has just read is swapped. The sink has read the tables of
    /// those `topics` that are not in `known`.
    pub(crate) async fn check(
        &self,
        store: &ErasedStore,
        sink: &dyn OpenSink,
        topics: &BTreeSet<String>,
        known: &BTreeSet<String>,
    ) -> Result<(), Failure> {
        // A custom sink is opened for each connection, and rarely has a table as its target.
        if !sink.connector().is_built_in() && !self.suspects(topics) {
            return Ok(());
        }

        let new_targets = Vec::from_iter(topics.difference(known).map(|topic| sink.target(topic)));
        let read = BTreeSet::from_iter(new_targets.iter().flat_map(|target| target_tables(target)));
        let mut targets =
            Vec::from_iter(topics.iter().map(|topic| (Arc::from(&**topic), sink.target(topic))));
        targets.retain(|(_, target)| target_tables(target).any(|table| read.contains(table)));

        self.refuse_swapped(store, &targets).await?;
        self.suspected().retain(|topic| !targets.iter().any(|(checked, _)| **checked == **topic));
        Ok(())
    }

    /// Fails if a table that a sink has just opened for a pattern is swapped.
    pub(crate) async fn check_opened_tables(
        &self,
        store: &ErasedStore,
        sink: &dyn SinkFacts,
    ) -> Result<(), Failure> {
        let opened = sink.opened_tables().into_iter().map(|(topic, table)| (Arc::from(topic), table.name));
        let targets = Vec::from_iter(opened);
        if targets.is_empty() { Ok(()) } else { self.refuse_swapped(store, &targets).await }
    }

    async fn refuse_swapped(
        &self,
        store: &ErasedStore,
        targets: &[(Arc<str>, String)],
    ) -> Result<(), Failure> {
        let found = conflicts(store, &self.group, targets, false).await?;
        match found.iter().find(|conflict| conflict.is_swapped) {
            Some(conflict) => Err(Failure::configuration(conflict.swapped_message(&self.group))),
            None => Ok(()),
        }
    }

    fn suspected(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.suspected.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Records the tables of a running sink. It warns once about each table that was swapped, and tells the
/// writers.
pub(super) struct TableConflictWatcher<S> {
    store: Arc<S>,
    sink: Arc<str>,
    group: Arc<str>,
    topics: Vec<Arc<str>>,
    guard: Arc<SwapGuard>,
}

impl<S: Store> TableConflictWatcher<S> {
    pub(super) fn new(settings: &SinkConfig, store: &Arc<S>, guard: &Arc<SwapGuard>) -> Self {
        Self {
            store: Arc::clone(store),
            sink: Arc::clone(&settings.name),
            group: Arc::clone(&settings.group),
            topics: settings.topics.clone(),
            guard: Arc::clone(guard),
        }
    }

    /// Runs until it is aborted.
    pub(super) async fn watch(self) {
        let mut reported = BTreeSet::new();
        loop {
            tokio::time::sleep(INTERVAL).await;
            self.check(&mut reported).await;
        }
    }

    /// Checks once more at the end of a run, which may have created its tables only a moment ago.
    pub(super) async fn finish(self) {
        self.check(&mut BTreeSet::new()).await;
    }

    async fn check(&self, reported: &mut BTreeSet<String>) {
        // The writers report an unavailable database, and the next check or start repeats this one.
        let found =
            match tokio::time::timeout(CHECK_MAX, conflicts(&*self.store, &self.group, &[], true)).await {
                Ok(Ok(found)) => found,
                Ok(Err(failure)) => return tracing::debug!("cannot check for swapped tables: {failure}"),
                Err(_) => return tracing::debug!("the check for swapped tables timed out"),
            };
        // The group keeps the offsets of a topic that was moved to another sink.
        let is_read = |topic: &str| Topics::parse(&self.topics).is_ok_and(|topics| topics.select(topic));
        let swapped = found.iter().filter(|conflict| conflict.is_swapped && is_read(&conflict.topic));
        *self.guard.suspected() = swapped.clone().map(|conflict| conflict.topic.clone()).collect();

        let messages: BTreeSet<String> = swapped.map(|found| found.swapped_message(&self.group)).collect();
        for message in messages.difference(reported) {
            tracing::warn!("{}: {message}", self.sink);
        }
        *reported = messages;
    }
}

async fn conflicts<S: Store>(
    store: &S,
    group: &str,
    targets: &[(Arc<str>, String)],
    may_record: bool,
) -> Result<Vec<TableFilledByOtherGroup>, Failure> {
    let Some(tables) = store.tables() else { return Ok(Vec::new()) };
    let configured: Vec<(String, String)> = targets
        .iter()
        .flat_map(|(topic, target)| target_tables(target).map(|table| (topic.to_string(), table.to_owned())))
        .collect();
    let owners = tables.owners(&configured).await?;
    let (conflicts, mut new) = find_conflicts(group, &owners);
    // A start that may be refused must not leave a claim on another group's table behind.
    if !targets.is_empty() {
        let is_disputed =
            |filled: &GroupTargetTable| conflicts.iter().any(|found| found.table == filled.table);
        new.retain(|filled| filled.group != group || !is_disputed(filled));
    }
    if may_record && !new.is_empty() {
        tables.record_owners(&new).await?;
    }
    Ok(conflicts)
}

/// Returns the conflicts of `group`, and the tables of all groups that have to be recorded.
fn find_conflicts(
    group: &str,
    owners: &TableOwners,
) -> (Vec<TableFilledByOtherGroup>, Vec<GroupTargetTable>) {
    // Later records replace earlier ones.
    let mut known: BTreeMap<(&str, &str, &str), &str> =
        owners.recorded.iter().map(|filled| (filled.key(), &*filled.table_id)).collect();
    let mut new = Vec::new();
    for filled in owners.current.iter().filter(|filled| !known.contains_key(&filled.key())) {
        new.push(filled.clone());
    }
    known
        .extend(owners.current.iter().filter(|now| new.contains(now)).map(|now| (now.key(), &*now.table_id)));

    let mut conflicts = Vec::new();
    for filled in &owners.current {
        let holders: BTreeSet<&str> = known
            .iter()
            .filter(|((_, topic, _), id)| *topic == filled.topic && **id == filled.table_id)
            // Identities are not unique in every database. A table that still has its name is another table.
            .filter(|((.., name), id)| *name == filled.table || owners.id_of(name) != Some(**id))
            .map(|((holder, ..), _)| *holder)
            .collect();
        let others: Vec<&str> = holders.iter().copied().filter(|holder| *holder != filled.group).collect();
        let is_swapped = !others.is_empty() && !holders.contains(&*filled.group);

        if !is_swapped && known.get(&filled.key()) != Some(&&*filled.table_id) {
            new.push(filled.clone());
        }
        conflicts.extend(others.into_iter().filter(|_| filled.group == group).map(|other| {
            TableFilledByOtherGroup {
                topic: filled.topic.clone(),
                table: filled.table.clone(),
                other_group: other.to_owned(),
                is_swapped,
                is_ahead: owners.ahead.contains(&(other.to_owned(), filled.topic.clone())),
            }
        }));
    }

    (conflicts, new)
}

#[cfg(test)]
mod tests {
    use super::*;

    type Entry = (&'static str, &'static str, &'static str);

    /// Each entry has a group, the name of a table and its identity.
    fn owners(recorded: &[Entry], current: &[Entry]) -> TableOwners {
        let filled = |(group, table, id): &Entry| GroupTargetTable::new(group, "t", table, id);
        TableOwners {
            recorded: recorded.iter().map(filled).collect(),
            current: current.iter().map(filled).collect(),
            ahead: BTreeSet::new(),
        }
    }

    fn rivals(group: &str, owners: &TableOwners) -> Vec<(String, bool)> {
        find_conflicts(group, owners)
            .0
            .into_iter()
            .map(|found| (found.other_group, found.is_swapped))
            .collect()
    }

    const BEFORE: [Entry; 2] = [("live", "visits", "1"), ("next", "visits_v2", "2")];

    #[test]
    fn the_tables_of_both_groups_are_recorded_once() {
        let first = owners(&[], &BEFORE);
        assert_eq!(find_conflicts("next", &first), (Vec::new(), first.current.clone()));
        assert_eq!(find_conflicts("next", &owners(&BEFORE, &BEFORE)), (Vec::new(), Vec::new()));
    }

    #[test]
    fn after_a_swap_only_the_group_that_filled_the_table_may_write_it() {
        let swapped = owners(&BEFORE, &[("live", "visits", "2"), ("next", "visits", "2")]);
        assert_eq!(rivals("live", &swapped), [("next".to_owned(), true)]);
        assert_eq!(rivals("next", &swapped), []);
        assert_eq!(find_conflicts("live", &swapped).1, [GroupTargetTable::new("next", "t", "visits", "2")]);

        let recorded = [BEFORE[0], BEFORE[1], ("next", "visits", "2")];
        let renamed_back = owners(&recorded, &[("live", "visits", "1"), ("next", "visits", "1")]);
        assert_eq!(rivals("live", &renamed_back), []);
        assert_eq!(rivals("next", &renamed_back), [("live".to_owned(), true)]);
    }

    #[test]
    fn a_restore_that_changes_all_identities_is_not_a_swap() {
        let restored = owners(&BEFORE, &[("live", "visits", "8"), ("next", "visits_v2", "9")]);
        assert_eq!(find_conflicts("live", &restored), (Vec::new(), restored.current.clone()));
    }

    #[test]
    fn equal_identities_under_two_names_are_two_tables() {
        assert_eq!(rivals("a", &owners(&[], &[("a", "one", "1"), ("b", "two", "1")])), []);
        let shared = owners(&[], &[("a", "one", "1"), ("b", "one", "1")]);
        assert_eq!(rivals("a", &shared), [("b".to_owned(), false)]);
    }
}
