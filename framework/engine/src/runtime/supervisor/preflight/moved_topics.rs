//! Refuses a topic that is new to a sink if another consumer group has written it to the same table.
//!
//! A table that the sink already fills from other topics is expected to have rows, so only the offsets of the
//! other groups can show that a topic was moved here from another sink.
//!
//! Invariant: a topic is refused only if this sink would read records that the other group has read too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::filled_targets::is_denied;
use crate::clients::kafka::{Monitor, TopicState};
use crate::config::SinkConfig;
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::store::Store;
use crate::model::store::events::TableAccess;
use crate::model::tables::{OtherGroupOffset, TargetTable};
use crate::runtime::erased::{ErasedStore, OpenSink};
use crate::runtime::supervisor::starts;
use crate::runtime::supervisor::table_owners::would_duplicate;
use crate::util::manual::MOVING_A_TOPIC;
use crate::util::ordered::ordered_map;

/// The name that all custom statements have in the stored offsets.
const CUSTOM_SQL: &str = "sql";

/// The topics that other groups have written, each with its message.
#[derive(Default)]
pub(super) struct MovedTopics {
    /// The other group has written one of the tables that this sink would write.
    pub(super) refused: BTreeMap<Arc<str>, String>,
    /// One of the sinks runs custom SQL whose tables are unknown.
    pub(super) doubtful: BTreeMap<Arc<str>, String>,
}

impl MovedTopics {
    /// Fails if a topic is refused, and otherwise returns the doubtful ones.
    pub(super) fn refuse(mut self) -> Result<BTreeMap<Arc<str>, String>, Failure> {
        match self.refused.pop_first() {
            Some((_topic, reason)) => Err(Failure::fatal(reason)),
            None => Ok(self.doubtful),
        }
    }
}

/// The sink and the cluster whose topics are checked.
pub(super) struct MoveCheck<'c> {
    pub(super) settings: &'c SinkConfig,
    pub(super) store: &'c Arc<ErasedStore>,
    pub(super) monitor: &'c Monitor,
    pub(super) cluster_id: &'c str,
}

impl MoveCheck<'_> {
    /// Examines those of the `topics` in which this group has no offsets.
    pub(super) async fn find(
        &self,
        sink: Option<&dyn OpenSink>,
        topics: &BTreeSet<Arc<str>>,
    ) -> Result<MovedTopics, Failure> {
        let Self { settings, store, cluster_id, .. } = *self;
        let mut moved = MovedTopics::default();
        let Some((sink, tables)) = sink.zip(store.tables()) else { return Ok(moved) };
        if settings.into_rows || !topics.iter().any(|topic| sink.facts().can_duplicate(topic)) {
            return Ok(moved);
        }

        let mut by_topic = BTreeMap::<Arc<str>, Vec<OtherGroupOffset>>::new();
        for other in tables.other_offsets(topics).await? {
            by_topic.entry(Arc::clone(&other.row.place.topic)).or_default().push(other);
        }

        for (topic, mut others) in by_topic {
            let ours = sink.facts().target_tables(&topic);
            others.retain(|other| !other.row.is_of_other_cluster(cluster_id));
            others.retain(|other| common_table(&ours, other).is_some() || has_unknown_tables(&ours, other));
            self.retain_reread(&topic, &mut others).await?;
            if others.is_empty() || !self.has_foreign_rows(sink, &topic, &ours, &others).await? {
                continue;
            }

            let message = |other: &OtherGroupOffset, finding: &str| {
                format!(
                    "sinks.{}: topic {topic} is new to this sink, but consumer group {:?} has already written \
                     it {finding}. See {MOVING_A_TOPIC}",
                    settings.name, other.group
                )
            };
            if let Some((other, table)) =
                others.iter().find_map(|other| Some((other, common_table(&ours, other)?)))
            {
                let reason = message(other, &format!("to {table}, so its records would be applied twice"));
                moved.refused.insert(topic, reason);
            } else {
                let means = if runs_sql(&others[0]) { "with custom SQL" } else { "to this database" };
                let warning = message(&others[0], &format!("{means}, possibly to the same tables"));
                moved.doubtful.insert(topic, warning);
            }
        }
        Ok(moved)
    }

    /// Keeps the offsets before which the first claim of their partition would start, in the same log.
    async fn retain_reread(
        &self,
        topic: &Arc<str>,
        others: &mut Vec<OtherGroupOffset>,
    ) -> Result<(), Failure> {
        let mut policy = self.settings.start;
        if !others.is_empty() && self.was_awaited(topic).await? {
            policy = StartPolicy::Earliest;
            // Groups that share topics on purpose race for each topic that is created later.
            others.retain(|other| !other.shares_topics);
        }
        if others.is_empty() || policy == StartPolicy::Latest {
            others.clear();
            return Ok(());
        }

        let mut facts = self.monitor.topics(std::slice::from_ref(topic)).await.map_err(starts::from_kafka)?;
        if let Some(TopicState::Exists { id, partitions }) = facts.pop().map(|facts| facts.state) {
            others.retain(|other| {
                other.topic_id.as_ref().zip(id.as_ref()).is_none_or(|(stored, now)| stored == now)
            });
            others.retain(|other| other.row.place.partition < partitions);
        }

        let places = BTreeSet::from_iter(others.iter().map(|other| other.row.place.clone()));
        let places = Vec::from_iter(places);
        let first = starts::resolve(self.monitor, &places, policy).await?;
        let first = ordered_map(places.iter().zip(first));
        others.retain(|other| first.get(&other.row.place).is_some_and(|first| *first < other.offset));
        Ok(())
    }

    /// Returns whether an earlier start has already selected a topic that did not exist yet, by its name or by a
    /// pattern. Such a topic is read from its beginning.
    async fn was_awaited(&self, topic: &Arc<str>) -> Result<bool, Failure> {
        let selection = self.settings.selection()?;
        let entries = if selection.is_named(topic) {
            vec![Arc::clone(topic)]
        } else {
            let matching = selection.patterns().iter().filter(|pattern| pattern.matches(topic));
            matching.map(|pattern| Arc::clone(pattern.text())).collect()
        };
        Ok(self.store.recorded(&entries).await?.iter().all(Option::is_some))
    }

    /// Returns whether the topic's tables may have rows, although this group has not written the topic.
    async fn has_foreign_rows(
        &self,
        sink: &dyn OpenSink,
        topic: &Arc<str>,
        ours: &[TargetTable],
        others: &[OtherGroupOffset],
    ) -> Result<bool, Failure> {
        // A mapping that expects rows looks for offsets that name its table. Those of custom SQL name none.
        let expects_rows = |table: &TargetTable| table.can_duplicate && !table.must_start_empty;
        let is_unnamed = others.iter().any(runs_sql) && ours.iter().any(expects_rows);

        let may_have_rows = match would_duplicate(self.store, sink, topic).await {
            Ok(false) if is_unnamed => true,
            Err(failure) if is_denied(&failure) => true,
            answer => answer?,
        };

        // Another process of this group may have started and written the rows in the meantime.
        let recorded = self.store.recorded(std::slice::from_ref(topic)).await?;
        Ok(may_have_rows && recorded.iter().all(|partitions| partitions.unwrap_or(0) == 0))
    }
}

/// Returns whether the other group's offsets belong to a custom statement.
fn runs_sql(other: &OtherGroupOffset) -> bool {
    other.row.fills(CUSTOM_SQL)
}

/// Returns a table that both groups are known to write, and that a repeated record can harm.
fn common_table<'t>(ours: &'t [TargetTable], other: &OtherGroupOffset) -> Option<&'t str> {
    let is_written_by_sql =
        |name: &str| runs_sql(other) && other.access.iter().any(|access| access.is_sql_that_writes(name));
    let is_mapped = |name: &str| other.row.tables().any(|table| table.to_lowercase() == name);

    ours.iter().filter(|table| table.can_duplicate).find_map(|table| match &table.access {
        TableAccess::Inserts(name) | TableAccess::Changes(name) => {
            (other.row.fills(name) || is_written_by_sql(name)).then_some(name.as_str())
        }
        TableAccess::SqlNaming(names) => {
            names.iter().map(String::as_str).find(|name| is_mapped(name) || is_written_by_sql(name))
        }
        TableAccess::AnyTable => None,
    })
}

/// Returns whether the tables of our custom statement, or of the other group's, are unknown.
fn has_unknown_tables(ours: &[TargetTable], other: &OtherGroupOffset) -> bool {
    let names_tables = other.access.iter().any(|access| matches!(access, TableAccess::SqlNaming(_)));
    let is_other_unknown =
        runs_sql(other) && (!names_tables || other.access.contains(&TableAccess::AnyTable));
    ours.iter()
        .any(|table| table.can_duplicate && (is_other_unknown || table.access == TableAccess::AnyTable))
}
