//! Compares tables with the descriptions that were read earlier, in one round trip.

use sqlx::Row;
use sqlx::mysql::MySqlRow;

use super::listing::{Listing, TableGroup, size_query};
use super::read::{creation_in, definition_in, metadata_lock};
use super::{CatalogTrigger, Table};
use crate::store::Tx;
use crate::store::script::{Command, Reply};

/// One query of a comparison, with the tables that it is about.
enum Question<'t> {
    /// It only locks the metadata of a table.
    Lock(&'t Table),
    Definition(&'t Table),
    /// A definition does not show the triggers.
    Triggers(TableGroup<'t>),
    /// Neither does it show that another table has taken the name.
    Creations(TableGroup<'t>),
    /// It counts the tables in the database of these, so that later comparisons can share queries.
    DatabaseSize(Vec<&'t Table>),
}

/// The queries that show whether some tables have been altered.
pub(crate) struct Comparison<'t>(Vec<Question<'t>>);

impl<'t> Comparison<'t> {
    /// Returns a comparison that also keeps the tables from being altered until the transaction ends.
    /// `triggers_matter` says whether a first trigger on a table counts as a change.
    pub(crate) fn locking(tables: Vec<&'t Table>, triggers_matter: bool) -> Self {
        Self::new(tables, triggers_matter, true)
    }

    fn new(mut tables: Vec<&'t Table>, triggers_matter: bool, locks: bool) -> Self {
        tables.sort_by_key(|table| (&table.schema, &table.name));
        tables.dedup_by(|one, other| std::ptr::eq(*one, *other));

        let mut questions = Vec::new();
        for table in &tables {
            questions.extend(locks.then_some(Question::Lock(table)));
            questions.push(Question::Definition(table));
        }

        // Replacing a trigger can end the sharing of sessions, even if it cannot affect the rows.
        let is_watched = |table: &&Table| {
            let behaviour = &table.behaviour;
            !behaviour.may_have_unlisted_triggers && (triggers_matter || !behaviour.triggers.is_empty())
        };
        tables.retain(|table| !table.is_temporary());

        for tables in tables.chunk_by(|one, other| one.schema == other.schema) {
            let size = tables.iter().find_map(|table| table.database_size.get().copied());
            let watched = Vec::from_iter(tables.iter().copied().filter(is_watched));

            questions.extend(TableGroup::all(&watched, size).map(Question::Triggers));
            questions.extend(TableGroup::all(tables, size).map(Question::Creations));
            match size {
                Some(size) => note_database_size(tables, size),
                None if TableGroup::may_share(tables) => {
                    questions.push(Question::DatabaseSize(tables.to_vec()))
                }
                None => {}
            }
        }
        Self(questions)
    }

    pub(crate) fn commands<'v>(&self) -> Vec<Command<'v>> {
        let command = |question: &Question<'_>| match question {
            Question::Lock(table) => metadata_lock(table),
            Question::Definition(table) => Command::query(format!("SHOW CREATE TABLE {}", table.sql())),
            Question::Triggers(group) => Command::query(group.query(&Listing::TRIGGERS)),
            Question::Creations(group) => Command::query(group.query(&Listing::CREATIONS)),
            Question::DatabaseSize(tables) => Command::query(size_query(&tables[0].schema)),
        };
        self.0.iter().map(command).collect()
    }

    /// Returns the tables that differ, according to the replies to the first of [`Self::commands`].
    pub(crate) fn altered(&self, replies: &[Reply]) -> Result<Vec<&'t Table>, sqlx::Error> {
        let mut altered = Vec::new();
        for (question, Reply { rows, .. }) in self.0.iter().zip(replies) {
            let first_row = || rows.first().ok_or(sqlx::Error::RowNotFound);
            match question {
                Question::Lock(_) => {}
                Question::Definition(table) => {
                    altered.extend((definition_in(first_row()?)? != table.definition).then_some(*table));
                }
                Question::Triggers(group) => {
                    altered.extend(group.changed(rows, CatalogTrigger::are_unchanged)?)
                }
                Question::Creations(group) => altered.extend(group.changed(rows, has_same_creation)?),
                Question::DatabaseSize(tables) => {
                    note_database_size(tables, first_row()?.try_get_unchecked::<u64, _>(0)? as usize);
                }
            }
        }
        Ok(altered)
    }

    /// Returns the table of a command, if the command fails once that table is gone.
    pub(crate) fn table_of(&self, command: usize) -> Option<&'t Table> {
        match self.0.get(command)? {
            Question::Lock(table) | Question::Definition(table) => Some(table),
            _ => None,
        }
    }
}

fn note_database_size(tables: &[&Table], size: usize) {
    for table in tables {
        table.database_size.get_or_init(|| size);
    }
}

fn has_same_creation(table: &Table, rows: &[&MySqlRow]) -> Result<bool, sqlx::Error> {
    Ok(creation_in(rows.first().copied())? == table.created)
}

/// Returns for each table whether it has been altered or dropped, or `None` if it was read from another
/// server.
pub(crate) async fn altered_tables(tx: &mut Tx, tables: &[&Table]) -> Result<Option<Vec<bool>>, sqlx::Error> {
    if tables.iter().any(|table| table.server.as_ref() != Some(tx.server())) {
        return Ok(None);
    }

    // The server stops at the first table that it cannot show, so the questions after it are asked again.
    let mut rest = Comparison::new(tables.to_vec(), true, false);
    let mut altered = Vec::new();
    while !rest.0.is_empty() {
        let replies = tx.run(&rest.commands()).await;
        let answered = replies.succeeded.len();
        altered.extend(rest.altered(&replies.succeeded)?);

        let Some(error) = replies.error else { break };
        altered.push(rest.table_of(answered).filter(|_| error.as_database_error().is_some()).ok_or(error)?);
        rest.0.drain(..=answered);
    }

    let altered = std::collections::HashSet::<_>::from_iter(altered.into_iter().map(std::ptr::from_ref));
    Ok(Some(tables.iter().map(|table| altered.contains(&std::ptr::from_ref(*table))).collect()))
}
