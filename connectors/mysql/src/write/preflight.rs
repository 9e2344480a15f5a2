//! Asks the server in one round trip whether the tables are unaltered and how it would look up lists of keys.
//! The same round trip locks the rows that upserts depend on.
//!
//! Invariant: this runs before any row is written, because a non-transactional engine would keep the row. The
//! metadata locks that it takes block ALTER, so the server reads our values by the expected definitions.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::sink::Operation;
use oncesink_sql::plan::{Mode, Table as _};
use sqlx::mysql::MySqlRow;
use sqlx::{Column as _, Row as _};

use super::by_key;
use super::forecast::{Forecast, Lookup};
use super::sql_builder::{SqlBuilder, name};
use crate::catalog::{Comparison, Table};
use crate::changes::Step;
use crate::store::Tx;
use crate::store::script::Command;

/// For fewer keys than this, separate statements are cheaper than asking for a plan.
const EXPLAINED_KEYS_MIN: usize = 4;

/// The targets and operations for which the server looks up a list of keys in an index. In a small table it
/// prefers a scan, which waits for every row that another transaction has locked. Each key then needs a
/// statement of its own.
pub(super) type IndexedOperations = BTreeSet<(usize, Operation)>;

/// Fails if a table was altered. Otherwise returns the operations that can take lists of keys, and the result
/// of the lookup.
pub(super) async fn check<'p>(
    tx: &mut Tx,
    steps: &[Step<'p>],
    mut lookup: Lookup<'p>,
) -> Result<(IndexedOperations, Forecast), Failure> {
    let targets: BTreeMap<usize, &Table> =
        steps.iter().map(|step| (step.table_changes.target, &*step.table_changes.table)).collect();
    let tables = targets.into_values().filter(|table| table.statement.is_none()).collect();

    // Triggers cannot affect the steps if there are only plain inserts.
    let triggers_matter = steps.len() > 1 || steps.iter().any(|step| !step.table_changes.key.is_empty());
    let comparison = Comparison::locking(tables, triggers_matter);
    let mut commands = comparison.commands();

    let first_plan = commands.len();
    let mut explained = Vec::new();
    for ((target, operation), step) in longest_key_lists(steps) {
        if let Some(command) = explain(step, operation).filter(|it| it.fits(tx.server().max_allowed_packet)) {
            commands.push(command);
            explained.push((target, operation));
        }
    }

    let first_lookup = commands.len();
    commands.extend(lookup.commands(tx.server()));

    let replies = tx.run(&commands).await;
    if let Some(table) = comparison.altered(&replies.succeeded)?.first() {
        return Err(altered(table));
    }

    let failed_table = comparison.table_of(replies.succeeded.len()).map(Table::display);
    let failed_lookup =
        replies.succeeded.len().checked_sub(first_lookup).and_then(|nth| lookup.changes_of(nth));
    let replies = replies.all().map_err(|error| match failed_lookup {
        Some(table_changes) => Failure::from(error).context(&format!(
            "{} {}",
            Operation::Lock.keywords(),
            table_changes.table.display()
        )),
        None => Failure::from(error).of_tables(failed_table),
    })?;

    let mut indexed = IndexedOperations::new();
    for (operation, plan) in explained.into_iter().zip(&replies[first_plan..]) {
        if uses_index(plan.rows.first().ok_or(sqlx::Error::RowNotFound)?)? {
            indexed.insert(operation);
        }
    }
    Ok((indexed, lookup.into_forecast(steps, &replies[first_lookup..])?))
}

fn altered(table: &Table) -> Failure {
    let message = format!("table {} was altered", table.display());
    Failure::new(Class::StaleCatalog, message).with_live_session().of_tables([table.display()])
}

/// Returns the step with the most keys for each target and operation, because it is the likeliest to scan.
fn longest_key_lists<'s, 'p>(steps: &'s [Step<'p>]) -> BTreeMap<(usize, Operation), &'s Step<'p>> {
    let mut longest = BTreeMap::new();
    for step in steps.iter().filter(|step| step.rows.len() >= EXPLAINED_KEYS_MIN) {
        let operations: &[Operation] = match step.operation {
            Operation::UpdateOrInsert if step.table_changes.mode == Mode::Upsert => &[Operation::Update],
            Operation::Update => &[Operation::Find, Operation::Update],
            _ => std::slice::from_ref(&step.operation),
        };
        for &operation in operations {
            let known = longest.entry((step.table_changes.target, operation)).or_insert(step);
            if step.rows.len() > known.rows.len() {
                *known = step;
            }
        }
    }
    longest
}

/// Returns the EXPLAIN for the first keys of a step, if the operation looks up keys.
fn explain<'p>(step: &Step<'p>, operation: Operation) -> Option<Command<'p>> {
    let table_changes = step.table_changes;
    let rows = step.rows.chunks(by_key::keys_max(table_changes, operation)).next()?;
    let mut sql = SqlBuilder::new(table_changes, false);
    // The session or the server may have another default format.
    sql.push("EXPLAIN FORMAT=TRADITIONAL ");
    match operation {
        Operation::Lock | Operation::Find => sql.find(rows),
        Operation::Delete => sql.delete(rows),
        Operation::Update => {
            // The plan does not depend on the new values, which can be large.
            let column = table_changes
                .all_columns(&step.rows)
                .into_iter()
                .find(|column| !table_changes.key.contains(column))?;
            write!(
                sql,
                "UPDATE {} SET {} = NULL",
                by_key::table_for(table_changes, rows),
                name(&table_changes.table, column)
            );
            sql.filter(rows, None);
        }
        Operation::Truncate | Operation::UpdateOrInsert | Operation::Insert | Operation::Custom => {
            return None;
        }
    }
    Some(sql.command)
}

/// Reads the access type from a row of EXPLAIN. The position of that column differs between servers.
fn uses_index(plan: &MySqlRow) -> Result<bool, sqlx::Error> {
    const BY_KEY: [&str; 5] = ["range", "const", "eq_ref", "ref", "system"];
    let place = plan.columns().iter().position(|column| column.name() == "type");
    let access: Option<&str> =
        plan.try_get_unchecked(place.ok_or_else(|| sqlx::Error::ColumnNotFound("type".into()))?)?;
    // No access type means that no row matches, so none would be locked.
    Ok(access.is_none_or(|access| BY_KEY.contains(&access)))
}
