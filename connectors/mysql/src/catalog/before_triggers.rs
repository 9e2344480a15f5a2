//! Finds the columns that a table's BEFORE triggers may fill.
//!
//! Invariant: a column counts as filled unless the text of the triggers rules that out.

use sqlx::Row;

use super::Table;
use crate::store::Tx;

const TRIGGERS: &str = "
    SELECT EVENT_MANIPULATION, ACTION_STATEMENT
      FROM information_schema.TRIGGERS
     WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ? AND ACTION_TIMING = 'BEFORE'";

/// The event and the body of each BEFORE trigger that our account can see. The server may hide a body.
pub(super) struct BeforeTriggers(Vec<(String, Option<String>)>);

impl BeforeTriggers {
    pub(super) async fn read(tx: &mut Tx, table: &Table) -> Result<Self, sqlx::Error> {
        let rows = sqlx::query(TRIGGERS).bind(&table.schema).bind(&table.name).fetch_all(tx.sql()).await?;
        let triggers = rows.iter().map(|row| Ok((row.try_get_unchecked(0)?, row.try_get_unchecked(1)?)));
        triggers.collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn exist(&self) -> bool {
        !self.0.is_empty()
    }

    /// Returns whether a trigger may give a new row its value for this column.
    pub(super) fn may_fill(&self, column: &str) -> bool {
        let mut on_insert = self.0.iter().filter(|(event, _)| event.contains("INSERT"));
        on_insert.any(|(_, body)| body.as_deref().is_none_or(|body| may_assign(body, column)))
    }
}

/// A trigger can change a column only by naming it, in an assignment or as an argument of a routine.
fn may_assign(body: &str, column: &str) -> bool {
    // The text is not split into tokens, because they depend on the SQL mode of the trigger.
    let [body, column] = [body, column].map(str::to_ascii_lowercase);
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && c != '_';
    let mut parts = column.split(is_separator).filter(|part| !part.is_empty());
    parts.all(|part| body.split(is_separator).any(|word| word == part))
}
