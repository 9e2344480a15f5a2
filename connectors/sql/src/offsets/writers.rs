//! Answers the question of who else writes a table, for `verify` and for `reset --delete-rows`.
//!
//! The stored offsets name the tables of each topic, but neither the write modes nor the tables of custom SQL.
//! Sinks declare those in `table_access` events. The events accumulate, because rows keep the effects of an
//! earlier configuration.
//!
//! Invariant: whatever a sink has not declared is assumed to be possible.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use oncesink_engine::Failure;
use oncesink_engine::internal::members::has_pattern;
use oncesink_engine::internal::store::StoredSinkName;
use oncesink_engine::internal::store::events::{Event, EventKind, TableAccess};
use oncesink_engine::internal::store::pauses::PauseScope;
use oncesink_engine::internal::tables::{DEFAULT_HANDLER_TARGET, TableOwners};

use super::events::{EventQuery, write_event};
use super::history::{self, GroupHistory};
use super::members::TablesInUse;
use super::{OwnTables, Session};
use crate::statement;

/// A consumer group that may have written the records of a topic into a table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TableWriter {
    pub(crate) group: String,
    pub(crate) topic: Arc<str>,
    /// The name of the sink, or `None` if its offsets were deleted.
    sink: Option<String>,
    /// Whether the group still writes the table, and is known to do so.
    pub(crate) is_certain: bool,
    /// Whether the group may have updated or deleted rows.
    pub(crate) may_change_rows: bool,
    /// Whether the group may have read a record.
    pub(crate) has_read: bool,
    /// Whether the sink has declared how it writes the topic.
    pub(crate) has_declared: bool,
    /// Whether the group had ended when ours started, so that its rows are among the initial ones.
    pub(crate) is_predecessor: bool,
}

impl fmt::Display for TableWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.sink {
            Some(sink) => write!(f, "sink {sink} (group {}) from {}", self.group, self.topic),
            None => write!(f, "a former sink (group {}) from {}", self.group, self.topic),
        }
    }
}

/// The rows that a table had when a sink first started.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InitialRows {
    /// This is `None` if there were too many rows to count.
    pub(crate) count: Option<u64>,
    /// The time in milliseconds since the Unix epoch.
    counted_at: i64,
}

/// What the internal tables say about one consumer group in one topic.
#[derive(Default)]
struct TopicReader {
    /// The values of the column `sink` in its offsets.
    sinks: BTreeSet<String>,
    /// The time of the last change to its offsets, or `None` if it has none.
    updated_at: Option<i64>,
    highest_offset: i64,
    was_taken_over: bool,
    /// Whether its offsets were moved to a copy of the topic. The history of the copy accounts for its rows.
    was_moved: bool,
    declared: Vec<TableAccess>,
    initial_rows: BTreeMap<String, InitialRows>,
}

impl TopicReader {
    fn sinks(&self) -> impl Iterator<Item = StoredSinkName<'_>> {
        self.sinks.iter().filter_map(|sink| StoredSinkName::parse(sink))
    }

    /// Returns whether the offsets name a table. A custom connector may leave out the schema.
    fn names(&self, table: &str) -> bool {
        let unqualified = table.split_once('.').map_or(table, |(_, name)| name);
        self.sinks().any(|sink| sink.has_table(table) || sink.has_table(unqualified))
    }

    fn runs_custom_code(&self) -> bool {
        self.sinks().any(|sink| sink.has_table(statement::NAME) || sink.target == DEFAULT_HANDLER_TARGET)
    }

    /// Returns all the ways in which the reader may have written a table.
    fn access_to(&self, table: &str) -> Vec<TableAccess> {
        let mut found =
            Vec::from_iter(self.declared.iter().filter(|access| access.may_write(table)).cloned());
        if found.is_empty() && (self.names(table) || self.initial_rows.contains_key(table)) {
            found.push(TableAccess::Changes(table.to_owned()));
        }
        let has_declared_sql = self.declared.iter().any(|access| matches!(access, TableAccess::SqlNaming(_)));
        if self.runs_custom_code() && !has_declared_sql {
            found.push(TableAccess::AnyTable);
        }
        found
    }
}

/// What all consumer groups of an offsets table have read and written.
#[derive(Default)]
pub(crate) struct Writers {
    /// The history of each group.
    pub(crate) histories: BTreeMap<String, GroupHistory>,
    /// The key is the group and the topic.
    readers: BTreeMap<(String, Arc<str>), TopicReader>,
}

impl Writers {
    pub(crate) async fn read(session: &mut Session<'_>) -> Result<Self, Failure> {
        let histories = history::read(session, None).await?;
        let has_patterns = histories
            .values()
            .flat_map(GroupHistory::values)
            .any(|history| history.sink.as_deref().is_some_and(has_pattern));
        let in_use = TablesInUse::of_patterns(session, has_patterns).await?;

        let mut readers = BTreeMap::<_, TopicReader>::new();
        for (group, partitions) in &histories {
            for (place, history) in partitions {
                let reader = readers.entry((group.clone(), place.topic.clone())).or_default();
                let mut sink = history.sink.clone();
                in_use.add_members(group, &place.topic, &mut sink);
                reader.sinks.extend(sink);
                reader.updated_at = reader.updated_at.max(Some(history.updated_at));
                reader.highest_offset = reader.highest_offset.max(history.span().to);
                reader.was_taken_over |= history.was_taken_over;
            }
        }

        for logged in EventQuery::of(&[EventKind::TableAccess, EventKind::InitialRows, EventKind::Reset])
            .read_in(session)
            .await?
        {
            let reader = readers.entry((logged.group, logged.place.topic)).or_default();
            match logged.event {
                Event::TableAccess(access) => reader.declared.push(access),
                Event::InitialRows { table, count } => {
                    reader.initial_rows.insert(table, InitialRows { count, counted_at: logged.at });
                }
                // No other reset removes the first partition.
                Event::Plain(EventKind::Reset, _) if logged.place.partition == 0 => {
                    reader.was_moved = logged.new_offset.is_none() && reader.updated_at.is_none();
                }
                _ => {}
            }
        }

        Ok(Self { histories, readers })
    }

    /// Returns the rows that a table had when a group started, if that is known.
    pub(crate) fn initial_rows(&self, table: &str, group: &str, owners: &TableOwners) -> Option<InitialRows> {
        let ours = self.readers.iter().filter(|((name, _), _)| name == group).map(|(_, reader)| reader);
        if ours.clone().any(|reader| reader.was_taken_over && reader.names(table)) {
            return None;
        }
        // A table that was rebuilt had another name when the sink started.
        let id = owners.id_of(table);
        let first =
            owners.recorded.iter().find(|filled| filled.group == group && Some(&*filled.table_id) == id);
        let first_name = first.map_or(table, |first| &first.table);
        ours.filter_map(|reader| reader.initial_rows.get(first_name).copied())
            .max_by_key(|rows| rows.counted_at)
    }

    /// Returns the writers of a table, apart from `our_group` in the topics that the caller examines.
    pub(crate) fn others(
        &self,
        table: &str,
        our_group: &str,
        is_our_topic: impl Fn(&str) -> bool,
        owners: &TableOwners,
    ) -> Vec<TableWriter> {
        let our_start = self.initial_rows(table, our_group, owners).map(|rows| rows.counted_at);
        let mut writers = Vec::new();
        for ((group, topic), reader) in self.readers.iter().filter(|(_, reader)| !reader.was_moved) {
            let access = reader.access_to(table);
            if access.is_empty() || (group == our_group && is_our_topic(topic)) {
                continue;
            }

            let is_current = reader.names(table) || reader.runs_custom_code();
            // A group that has given up a topic that ours writes to the table was replaced, as in a rebuild.
            let ours = self.readers.get(&(our_group.to_owned(), Arc::clone(topic)));
            let was_replaced = !is_current && ours.is_some_and(|ours| ours.names(table));
            if was_replaced || was_swapped_in(owners, table, our_group, group) {
                continue;
            }

            writers.push(TableWriter {
                group: group.clone(),
                topic: Arc::clone(topic),
                sink: reader.sinks().next().map(|sink| sink.name.to_owned()),
                is_certain: is_current && access.iter().any(|access| *access != TableAccess::AnyTable),
                may_change_rows: access.iter().any(|access| !matches!(access, TableAccess::Inserts(_))),
                has_read: reader.updated_at.is_none() || reader.highest_offset > 0,
                has_declared: !reader.declared.is_empty(),
                is_predecessor: reader.updated_at.zip(our_start).is_some_and(|(end, start)| end < start),
            });
        }
        writers
    }
}

/// Returns whether `group` filled a table under another name, and `other` has not used it since the swap. The
/// offsets of `other` then describe the table that had this name before.
fn was_swapped_in(owners: &TableOwners, table: &str, group: &str, other: &str) -> bool {
    // A group that shares no topic with ours does not record its tables, and simply continues after a swap.
    let current = owners.current.iter().find(|current| current.table == table && current.group == other);
    let Some(current) = current else { return false };
    let mut recorded = owners.recorded.iter().filter(|filled| filled.table_id == current.table_id);
    recorded.clone().any(|filled| filled.group == group && filled.table != table)
        && recorded.all(|filled| filled.group != other)
}

/// See [`Tables::declare_access`](oncesink_engine::tables::Tables::declare_access).
pub(super) async fn declare(
    store: &dyn OwnTables,
    mut declarations: BTreeSet<(Arc<str>, TableAccess)>,
) -> Result<(), Failure> {
    for logged in EventQuery::of(&[EventKind::TableAccess]).group(store.group()).read_from(store).await? {
        if let Event::TableAccess(access) = logged.event {
            declarations.remove(&(logged.place.topic, access));
        }
    }
    if declarations.is_empty() {
        return Ok(());
    }
    let mut transaction = store.begin_write().await?;
    for (topic, access) in declarations {
        let place = PauseScope::Topic(topic).stored();
        write_event(store, &mut *transaction, &place, &Event::TableAccess(access)).await?;
    }
    store.finish(transaction).await
}

#[cfg(test)]
mod tests {
    use oncesink_mapping::internal::dialect::SQLITE;
    use oncesink_mapping::internal::statement_access;

    use super::*;

    fn may_write(target: &str, declared: Vec<TableAccess>) -> bool {
        let sinks = BTreeSet::from([format!("other: {target}")]);
        !TopicReader { sinks, declared, ..TopicReader::default() }.access_to("shop.t").is_empty()
    }

    #[test]
    fn custom_code_may_write_any_table_unless_it_names_its_target() {
        for target in ["sql", "shop.u, sql", "handler", "t", "shop.t, shop.u"] {
            assert!(may_write(target, Vec::new()), "{target}");
        }
        for target in ["shop.u", "archive.t", "invoices"] {
            assert!(!may_write(target, Vec::new()), "{target}");
        }
    }

    #[test]
    fn a_statement_writes_only_its_target_unless_it_calls_something() {
        for (statement, writes) in [
            ("DELETE FROM shop.T WHERE id = :id", true),
            ("/* u */ UPDATE \"t\" SET n = 1", true),
            ("WITH gone AS (DELETE FROM t) INSERT INTO u VALUES (1)", true),
            ("DELETE x FROM (SELECT id FROM u WHERE n = 1) AS y JOIN t AS x USING (id)", true),
            ("CALL apply(:id)", true),
            ("INSERT INTO u (t) SELECT n FROM t", false),
            ("UPDATE u SET n = (SELECT n FROM t)", false),
            ("WITH x AS (SELECT 't') INSERT INTO u SELECT * FROM x", false),
        ] {
            assert_eq!(may_write("sql", vec![statement_access(statement, &SQLITE)]), writes, "{statement}");
        }
    }
}
