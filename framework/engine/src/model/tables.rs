//! Tables that a sink creates and adds columns to. The sink says which DDL its records need, and the store
//! runs it.
//!
//! Invariants:
//! - DDL never shares a transaction with rows or offsets, because MySQL would commit it implicitly.
//! - The catalog, not the statement's result, shows whether DDL took effect, because another process may have
//!   run it first.
//! - A table that was in use is never created a second time.

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;

use crate::model::diagnostic::Diagnostic;
use crate::model::members::{JoiningTable, Membership};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::recorded_keys::RecordedKeys;
use crate::model::sink::SinkFacts;
use crate::model::store::events::{EventKind, TableAccess, TableKeys};
use crate::model::store::{Store, StoredIdentity};
use crate::model::unknown_fields::TopicField;
use crate::util::command_hints;
use crate::{Class, Failure};

/// The kind of the event that records which connector a consumer group uses.
pub const CONNECTOR_EVENT: &str = EventKind::Connector.name();

/// The stored target of handlers whose author has not named what they write.
pub const DEFAULT_HANDLER_TARGET: &str = "handler";

/// A table that a sink may create or add columns to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Managed {
    /// The topic whose records go into the table.
    pub topic: String,
    /// The table's name for use in messages.
    pub table: String,
    /// Whether the sink creates the table if it is missing. Otherwise it only adds columns.
    pub creates: bool,
    /// Whether the table existed when the sink was opened.
    pub exists: bool,
}

/// The DDL that creates a table or adds columns to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableAlteration {
    /// The table's name for use in messages.
    pub table: String,
    /// The table's quoted name for use in statements.
    pub quoted: String,
    /// Whether the statements create the table.
    pub creates: bool,
    /// The statements, each with its semicolon.
    pub sql: String,
}

/// The DDL that some records need, and the sink as it would be after that DDL.
#[derive(Debug)]
pub struct Foreseen<K> {
    /// The changes in the order in which they must run. There is at least one.
    pub alterations: Vec<TableAlteration>,
    /// The sink as it would be after the changes. Use it for previews, and never for writing.
    pub sink: K,
}

impl<K> Foreseen<K> {
    /// Returns the same changes, with only the facts of the sink.
    pub(crate) fn with_facts(&self, facts: fn(&K) -> &dyn SinkFacts) -> Foreseen<&dyn SinkFacts> {
        Foreseen { alterations: self.alterations.clone(), sink: facts(&self.sink) }
    }
}

/// The operations that a store provides for managed tables. Each call runs in its own transaction.
///
/// # Errors
/// Every method returns the classified database error.
#[async_trait]
pub trait Tables: Send + Sync {
    /// Runs the statements while no other oncesink process alters the same table. It does not create a table
    /// that is [in use](Tables::in_use).
    async fn alter(&self, alteration: &TableAlteration) -> Result<(), Failure>;

    /// Returns the privilege that the statements lack, as far as the database can tell in advance. It changes
    /// nothing.
    async fn forbids(&self, alteration: &TableAlteration) -> Result<Option<String>, Failure>;

    /// Returns the topics of this consumer group, each paired with a table that may hold its rows.
    async fn in_use(&self) -> Result<Vec<(String, String)>, Failure>;

    /// Records that the tables that exist are in use for their topics, and that the others are not.
    async fn note(&self, tables: &[Managed]) -> Result<(), Failure>;

    /// Returns what decides whether a table may join a [pattern](crate::model::members).
    #[doc(hidden)]
    async fn membership(&self) -> Result<Membership, Failure> {
        Err(without_patterns())
    }

    /// Records that these tables are members, unless another process has done so.
    #[doc(hidden)]
    async fn join(&self, tables: &[JoiningTable]) -> Result<(), Failure> {
        let _ = tables;
        Err(without_patterns())
    }

    /// Returns the tables of all groups for the topics that this group shares with another one. `configured`
    /// has this group's topics with their tables. If it is empty, they are taken from the stored offsets.
    #[doc(hidden)]
    async fn owners(&self, configured: &[(String, String)]) -> Result<TableOwners, Failure> {
        let _ = configured;
        Ok(TableOwners::default())
    }

    /// Returns the other consumer groups that have offsets for this topic and this target.
    #[doc(hidden)]
    async fn other_writers(&self, topic: &str, target: &str) -> Result<BTreeSet<String>, Failure> {
        let _ = (topic, target);
        Ok(BTreeSet::new())
    }

    /// Returns whether another consumer group has offsets for one of these topics, or may have some.
    #[doc(hidden)]
    async fn has_other_readers(&self, topics: &BTreeSet<String>) -> Result<bool, Failure> {
        let _ = topics;
        Ok(true)
    }

    /// Returns the offsets above 0 that other consumer groups have in those of the `topics` in which this group
    /// has none.
    #[doc(hidden)]
    async fn other_offsets(&self, topics: &BTreeSet<Arc<str>>) -> Result<Vec<OtherGroupOffset>, Failure> {
        let _ = topics;
        Ok(Vec::new())
    }

    /// Returns the reason of the group's latest [`CONNECTOR_EVENT`].
    #[doc(hidden)]
    async fn connector(&self) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Returns what other consumer groups have read of the topics in which this group has no offset yet.
    #[doc(hidden)]
    async fn earlier_readers(&self) -> Result<Vec<(String, TopicPartition, Interval)>, Failure> {
        Ok(Vec::new())
    }

    /// Records how many rows a table has before the first record of a topic is written to it.
    #[doc(hidden)]
    async fn record_initial_rows(&self, topic: &str, table: &TargetTable) -> Result<(), Failure> {
        let _ = (topic, table);
        Ok(())
    }

    /// Records what the records of each topic can do to tables, unless that is already recorded.
    #[doc(hidden)]
    async fn declare_access(&self, declarations: BTreeSet<(Arc<str>, TableAccess)>) -> Result<(), Failure> {
        let _ = declarations;
        Ok(())
    }

    /// Returns the keys that this group has recorded.
    #[doc(hidden)]
    async fn recorded_keys(&self) -> Result<RecordedKeys, Failure> {
        Ok(RecordedKeys::default())
    }

    /// Records the keys of each topic, unless they are already recorded.
    #[doc(hidden)]
    async fn record_keys(&self, keys: Vec<(String, TableKeys)>) -> Result<(), Failure> {
        let _ = keys;
        Ok(())
    }

    /// Records each field whose name this group has not recorded for its table, up to the limit for a table.
    #[doc(hidden)]
    async fn record_new_fields(&self, fields: &[TopicField]) -> Result<(), Failure> {
        let _ = fields;
        Ok(())
    }

    /// Records that these groups fill these tables.
    #[doc(hidden)]
    async fn record_owners(&self, tables: &[GroupTargetTable]) -> Result<(), Failure> {
        let _ = tables;
        Ok(())
    }
}

pub(crate) fn without_patterns() -> Failure {
    Failure::configuration("this connector does not support a field in the name of a table")
}

/// A SQL table that a sink writes, or a custom statement that it runs.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TargetTable {
    /// The name that messages use.
    pub name: String,
    /// The name that statements use, or `None` if the table has not been created yet.
    pub sql: Option<String>,
    /// Whether the sink by default refuses its first start if the table has rows.
    pub must_start_empty: bool,
    /// Whether writing a record a second time can duplicate its effect.
    pub can_duplicate: bool,
    /// Whether writing a record a second time fires a trigger with unknown code again.
    pub repeats_triggers: bool,
    /// What the records can do to the rows.
    pub access: TableAccess,
}

impl TargetTable {
    /// Returns a table with these fields, whose rows the sink may change.
    pub fn new(name: String, sql: Option<String>, must_start_empty: bool) -> Self {
        let access = TableAccess::Changes(name.clone());
        Self { name, sql, must_start_empty, can_duplicate: must_start_empty, repeats_triggers: false, access }
    }
}

/// The stored offset of another consumer group, and what is known about that group's writes.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct OtherGroupOffset {
    pub group: String,
    pub row: StoredIdentity,
    pub topic_id: Option<String>,
    pub offset: i64,
    /// What the group has declared for the topic.
    pub access: Vec<TableAccess>,
    /// Whether both groups have offsets in some other topic.
    pub shares_topics: bool,
}

impl OtherGroupOffset {
    /// Describes an offset about whose writes nothing is known yet.
    pub fn new(group: String, row: StoredIdentity, topic_id: Option<String>, offset: i64) -> Self {
        Self { group, row, topic_id, offset, access: Vec::new(), shares_topics: false }
    }
}

/// A table that a consumer group fills from a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct GroupTargetTable {
    pub group: String,
    pub topic: String,
    pub table: String,
    /// Identifies the table, and stays the same when the table is renamed.
    pub table_id: String,
}

impl GroupTargetTable {
    /// Copies the names into a new value.
    pub fn new(group: &str, topic: &str, table: &str, table_id: &str) -> Self {
        let [group, topic, table, table_id] = [group, topic, table, table_id].map(str::to_owned);
        Self { group, topic, table, table_id }
    }

    pub(crate) fn key(&self) -> (&str, &str, &str) {
        (&self.group, &self.topic, &self.table)
    }
}

/// Which groups fill which tables, now and in the past.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct TableOwners {
    /// The recorded tables, oldest first.
    pub recorded: Vec<GroupTargetTable>,
    /// The tables that the groups would write now.
    pub current: Vec<GroupTargetTable>,
    /// Each other group, with a topic in which it has a higher offset than this group.
    pub ahead: BTreeSet<(String, String)>,
}

impl TableOwners {
    /// Returns the ID of the table that has this name now.
    pub fn id_of(&self, table: &str) -> Option<&str> {
        self.current.iter().find(|filled| filled.table == table).map(|filled| &*filled.table_id)
    }
}

/// The code of a warning about a table whose fix is replica mode.
pub const NEEDS_REPLICA_MODE: &str = "needs_replica_mode";

/// Returns the distinct warnings and notes about a sink's tables, whose subjects are the tables. `targets`
/// has all topics of the sink, each with its target.
pub fn table_diagnostics(sink: &dyn SinkFacts, targets: &[(Arc<str>, String)]) -> BTreeSet<Diagnostic> {
    let members = Vec::from_iter(targets.iter().flat_map(|(topic, _)| sink.members(topic)));
    let named = targets.iter().flat_map(|(_, target)| target_tables(target));
    let written = named.chain(members.iter().map(String::as_str)).collect();
    targets.iter().flat_map(|(topic, _)| sink.table_warnings(topic, &written)).collect()
}

/// Splits the [target](crate::Sink::target) of a table sink into the names of its tables.
pub fn target_tables(target: &str) -> impl Iterator<Item = &str> {
    target.split(", ")
}

/// Returns a store's operations for managed tables.
///
/// # Errors
/// Returns `Fatal` if the store does not support them.
pub fn of<S: Store>(store: &S) -> Result<Box<dyn Tables + '_>, Failure> {
    store.tables().ok_or_else(|| {
        Failure::fatal(
            "the sink is configured to create or alter tables, but its store does not support that",
        )
    })
}

/// The beginning of the statement that creates a schema, which Postgres and MySQL share.
const CREATE_SCHEMA: &str = "CREATE SCHEMA IF NOT EXISTS ";

impl TableAlteration {
    /// Returns the statement that creates a schema, which may precede the one for a table. `schema` is
    /// quoted.
    #[doc(hidden)]
    pub fn schema_statement(schema: &str) -> String {
        format!("{CREATE_SCHEMA}{schema};\n")
    }

    /// Returns the quoted name of the schema that the statements create first, and the other statements.
    #[doc(hidden)]
    pub fn split_schema(&self) -> (Option<&str>, &str) {
        match self.sql.strip_prefix(CREATE_SCHEMA).and_then(|rest| rest.split_once(";\n")) {
            Some((schema, others)) => (Some(schema), others),
            None => (None, &self.sql),
        }
    }

    /// Returns the statements on one line, for use in a message.
    pub fn line(&self) -> String {
        self.sql
            .trim_end()
            .replace("(\n    ", "(")
            .replace("\n)", ")")
            .replace("\n    ", " ")
            .replace('\n', " ")
    }

    /// Returns a failure that says why the change was not made, and includes the statements for an operator
    /// to run.
    pub fn refused(&self, why: impl std::fmt::Display) -> Failure {
        let what = if self.creates { "created" } else { "altered" };
        let message = format!("table {} cannot be {what}: {why}. The statement: {}", self.table, self.line());
        Failure::new(Class::SickObject, message)
    }
}

/// Checks that no table that is in use has been dropped.
///
/// # Errors
/// Returns `SickObject` with both fixes: restoring the table, or refilling it from Kafka.
pub fn none_dropped(managed: &[Managed], in_use: &[(String, String)]) -> Result<(), Failure> {
    for Managed { table, .. } in managed.iter().filter(|managed| managed.creates && !managed.exists) {
        let topics: Vec<&str> =
            in_use.iter().filter(|(_, used)| used == table).map(|(topic, _)| &**topic).collect();
        if !topics.is_empty() {
            let reset =
                command_hints::command(format!("reset {} --to earliest --reason \"...\"", topics.join(" ")));
            return Err(Failure::new(
                Class::SickObject,
                format!(
                    "table {table} was in use and is gone, or is no longer visible to this user. It is not \
                     created again, because it would lack the rows before the stored offsets. Restore the \
                     table, or the access to it. To fill a new one, which gets only the records that Kafka \
                     still has, run: {reset}"
                ),
            ));
        }
    }
    Ok(())
}

/// The state of the loop that runs DDL and reopens a sink until its tables are ready.
#[derive(Default)]
pub(crate) struct TablePreparation {
    /// The last DDL that was run, and its result.
    tried: Option<(TableAlteration, Result<(), Failure>)>,
    /// The tables in use, as read before the sink was opened. A table that another process has created since
    /// then is therefore not mistaken for a dropped one.
    in_use: Vec<(String, String)>,
    /// The columns that were added. The caller reports them.
    pub(crate) added_columns: Vec<TopicField>,
}

impl TablePreparation {
    /// Runs the needed DDL and returns whether the sink may write. If not, the caller must reopen the sink
    /// and call this again.
    pub(crate) async fn is_ready(
        &mut self,
        tables: &dyn Tables,
        managed: &[Managed],
        foreseen: Option<Foreseen<&dyn SinkFacts>>,
    ) -> Result<bool, Failure> {
        if managed.iter().any(|table| table.creates)
            && !self.note_use(tables, managed).await.map_err(waited_for)?
        {
            return Ok(false);
        }

        let Some(Foreseen { alterations: needed, sink }) = foreseen else { return Ok(true) };
        if let Some((alteration, outcome)) = self.tried.take().filter(|(tried, _)| needed.contains(tried)) {
            return Err(match outcome {
                Ok(()) => alteration
                    .refused("the database accepted the statement, but its catalog does not show the change"),
                Err(failure) if is_passing(&failure) => failure.context(&alteration.line()),
                // The SQLSTATE tells a batch job that it should wait, as for a lock.
                Err(failure)
                    if matches!(failure.class, Class::SickObject | Class::Timeout)
                        && !needs_operator(failure.sql_state.as_deref()) =>
                {
                    Failure { sql_state: failure.sql_state, ..alteration.refused(failure.message) }
                }
                Err(failure) => alteration.refused(failure),
            });
        }

        for alteration in needed {
            let outcome = tables.alter(&alteration).await;
            if let (Ok(()), Some(warning)) = (&outcome, sink.alteration_warning(&alteration)) {
                tracing::warn!("{warning}");
            }
            if outcome.is_ok() && !alteration.creates {
                self.added_columns.extend(added_columns(sink, managed, &alteration));
            }
            if self.tried.insert((alteration, outcome)).1.is_err() {
                break;
            }
        }
        Ok(self.tried.is_none())
    }

    /// Records the existing tables as in use. Returns false if a table that is in use seems to be missing.
    async fn note_use(&mut self, tables: &dyn Tables, managed: &[Managed]) -> Result<bool, Failure> {
        none_dropped(managed, &self.in_use)?;
        self.in_use = tables.in_use().await?;
        let is_noted = |one: &Managed| {
            self.in_use.iter().any(|(topic, table)| (topic, table) == (&one.topic, &one.table))
        };
        let new: Vec<Managed> =
            managed.iter().filter(|one| one.creates && one.exists && !is_noted(one)).cloned().collect();
        if !new.is_empty() {
            tables.note(&new).await?;
        }
        Ok(none_dropped(managed, &self.in_use).is_ok())
    }
}

/// Returns the columns that an alteration adds. `foreseen` is the sink as it is after all alterations.
fn added_columns(
    foreseen: &dyn SinkFacts,
    managed: &[Managed],
    alteration: &TableAlteration,
) -> Vec<TopicField> {
    let topics = managed.iter().filter(|one| one.table == alteration.table).map(|one| one.topic.as_str());

    let mut added = Vec::new();
    for topic in BTreeSet::from_iter(topics) {
        let columns = foreseen.added_columns(topic, alteration);
        added.extend(columns.into_iter().map(|column| (Arc::from(topic), column)));
    }
    added
}

/// Returns whether a problem with a table lasts until an operator acts. The standard SQLSTATE classes 42 and 3F
/// stand for a missing object, a missing privilege or an invalid statement. Without a SQLSTATE, the sink itself
/// has found the table or the mapping unusable. Other problems, such as a lock, can end by themselves.
pub(crate) fn needs_operator(sql_state: Option<&str>) -> bool {
    sql_state.is_none_or(|state| state.starts_with("42") || state.starts_with("3F"))
}

pub(crate) fn is_passing(failure: &Failure) -> bool {
    matches!(failure.class, Class::Transient | Class::WrongServer)
}

/// Turns a failure on one of oncesink's own tables into one that is retried, because no record can be at
/// fault.
pub(crate) fn waited_for(failure: Failure) -> Failure {
    if is_passing(&failure) { failure } else { Failure { class: Class::SickObject, ..failure } }
}
