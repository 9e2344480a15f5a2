//! Tables that a sink makes and extends: the sink says which statements its records need, the store runs them.
//!
//! Invariants: no such statement shares a transaction with rows or offsets, since MySQL would commit there. Whether one has done its work is read from the
//! catalog, never from its answer: another process may have been first. A table that was in use is not made a second time.

use std::collections::BTreeSet;

use async_trait::async_trait;

use crate::model::store::Store;
use crate::{Class, Failure, command_hints};

/// A table that a sink may make or extend.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Managed {
    /// The topic that feeds it.
    pub topic: String,
    /// As people write it.
    pub table: String,
    /// The sink makes it where it is missing; otherwise it only adds columns.
    pub creates: bool,
    /// It was there when the sink was opened.
    pub exists: bool,
}

/// A table that is to be made, or to get columns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alteration {
    /// As people write it.
    pub table: String,
    /// As it stands in statements.
    pub quoted: String,
    /// The table is new.
    pub creates: bool,
    /// The statements, each with its semicolon.
    pub sql: String,
}

/// What some records need, and who could then write them.
#[derive(Debug)]
pub struct Foreseen<K> {
    /// In their order; at least one.
    pub alterations: Vec<Alteration>,
    /// The sink as it would be afterwards: for previews, never for writing.
    pub sink: K,
}

/// What a store does for such tables, each call in a transaction of its own.
///
/// # Errors
/// The database's, by class.
#[async_trait]
pub trait Tables: Send + Sync {
    /// Runs the statements while nobody else of us alters that table. Does not make one that is [in use](Tables::in_use).
    async fn alter(&self, alteration: &Alteration) -> Result<(), Failure>;

    /// Which right is lacking for that, as far as the database tells beforehand. Changes nothing.
    async fn forbids(&self, alteration: &Alteration) -> Result<Option<String>, Failure>;

    /// Topics with the tables that may hold their rows, in this group.
    async fn in_use(&self) -> Result<Vec<(String, String)>, Failure>;

    /// Writes down that tables which exist are in use for their topics, and that the others no longer are.
    async fn note(&self, tables: &[Managed]) -> Result<(), Failure>;

    /// Returns the tables of all groups for the topics that this group shares with another one. `configured`
    /// has this group's topics with their tables. If it is empty, they are taken from the stored offsets.
    #[doc(hidden)]
    async fn owners(&self, configured: &[(String, String)]) -> Result<TableOwners, Failure> {
        let _ = configured;
        Ok(TableOwners::default())
    }

    /// Records that these groups fill these tables.
    #[doc(hidden)]
    async fn record_owners(&self, tables: &[FilledTable]) -> Result<(), Failure> {
        let _ = tables;
        Ok(())
    }
}

/// A table that a consumer group fills from a topic.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FilledTable {
    pub group: String,
    pub topic: String,
    pub table: String,
    /// Identifies the table, and stays the same when the table is renamed.
    pub table_id: String,
}

impl FilledTable {
    pub fn new(group: &str, topic: &str, table: &str, table_id: &str) -> Self {
        let [group, topic, table, table_id] = [group, topic, table, table_id].map(str::to_owned);
        Self { group, topic, table, table_id }
    }

    pub(crate) fn key(&self) -> (&str, &str, &str) {
        (&self.group, &self.topic, &self.table)
    }
}

/// Which groups fill which tables, now and in the past.
#[doc(hidden)]
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct TableOwners {
    /// The recorded tables, oldest first.
    pub recorded: Vec<FilledTable>,
    /// The tables that the groups would write now.
    pub current: Vec<FilledTable>,
    /// Each other group, with a topic in which it has a higher offset than this group.
    pub ahead: BTreeSet<(String, String)>,
}

impl TableOwners {
    pub(crate) fn id_of(&self, table: &str) -> Option<&str> {
        self.current.iter().find(|filled| filled.table == table).map(|filled| &*filled.table_id)
    }
}

/// Splits the [target](crate::Sink::target) of a table sink into the names of its tables.
#[doc(hidden)]
pub fn target_tables(target: &str) -> impl Iterator<Item = &str> {
    target.split(", ")
}

/// Those of a store.
///
/// # Errors
/// `Fatal` where it has none.
pub fn of<S: Store>(store: &S) -> Result<Box<dyn Tables + '_>, Failure> {
    store.tables().ok_or_else(|| {
        Failure::fatal(
            "the sink is configured to create or alter tables, but its store does not support that",
        )
    })
}

impl Alteration {
    /// The statements on one line, for a message.
    pub fn line(&self) -> String {
        self.sql
            .trim_end()
            .replace("(\n    ", "(")
            .replace("\n)", ")")
            .replace("\n    ", " ")
            .replace('\n', " ")
    }

    /// Why it is not done, and the statements for whoever can do it.
    pub fn refused(&self, why: impl std::fmt::Display) -> Failure {
        let what = if self.creates { "created" } else { "altered" };
        let message = format!("table {} cannot be {what}: {why}. The statement: {}", self.table, self.line());
        Failure::new(Class::SickObject, message)
    }
}

/// Refuses a table that is in use and not there.
///
/// # Errors
/// `SickObject`, with both cures.
pub fn none_dropped(managed: &[Managed], in_use: &[(String, String)]) -> Result<(), Failure> {
    for Managed { table, .. } in managed.iter().filter(|managed| !managed.exists) {
        let topics: Vec<&str> =
            in_use.iter().filter(|(_, used)| used == table).map(|(topic, _)| &**topic).collect();
        if !topics.is_empty() {
            let reset =
                command_hints::command(format!("reset {} --to earliest --reason \"...\"", topics.join(" ")));
            return Err(Failure::new(
                Class::SickObject,
                format!(
                    "table {table} was in use and is gone, or is no longer visible to this user. It is not \
                     created again, because it would lack the rows before the stored offsets. Restore it, \
                     or fill a new one from Kafka with: {reset}"
                ),
            ));
        }
    }
    Ok(())
}

/// The way from a sink that was just opened to one whose tables are ready.
#[derive(Default)]
pub(crate) struct Rounds {
    /// The last alteration, and how it ended.
    tried: Option<(Alteration, Result<(), Failure>)>,
    /// As it was read before the sink was opened: a table that another process has made since is not one that was dropped.
    in_use: Vec<(String, String)>,
}

impl Rounds {
    /// Whether the sink may write. If not, it is to be opened again for another round.
    pub(crate) async fn is_ready(
        &mut self,
        tables: &dyn Tables,
        managed: &[Managed],
        needed: Vec<Alteration>,
    ) -> Result<bool, Failure> {
        if managed.iter().any(|table| table.creates)
            && !self.note_use(tables, managed).await.map_err(waited_for)?
        {
            return Ok(false);
        }
        if let Some((alteration, outcome)) = self.tried.take().filter(|(tried, _)| needed.contains(tried)) {
            return Err(match outcome {
                Ok(()) => alteration
                    .refused("the database accepted the statement, but its catalog does not show the change"),
                Err(failure) if is_passing(&failure) => failure.context(&alteration.line()),
                Err(failure) => alteration.refused(failure),
            });
        }
        for alteration in needed {
            let outcome = tables.alter(&alteration).await;
            if self.tried.insert((alteration, outcome)).1.is_err() {
                break;
            }
        }
        Ok(self.tried.is_none())
    }

    /// False where a table seems to be gone.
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

fn is_passing(failure: &Failure) -> bool {
    matches!(failure.class, Class::Transient | Class::WrongServer)
}

/// No record is at fault when a table of ours refuses.
fn waited_for(failure: Failure) -> Failure {
    if is_passing(&failure) { failure } else { Failure { class: Class::SickObject, ..failure } }
}
