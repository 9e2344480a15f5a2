//! Builds the statements for a whole run that look each row up by its key.
//!
//! Invariant: the lookup and the write are one statement, and an upsert locks the rows that it finds. A row
//! that another transaction inserts or deletes meanwhile is therefore still written.

use oncesink_sql::internal::sink::Operation;
use oncesink_sql::plan::{AcceptedValueKind, Mode, Table as _};

use super::by_key::{self, column_of};
use super::heirs::HeirLookup;
use super::partitioned::LookupForm;
use super::{BoundStatement, RowSource, StatementReuse, WriteStatement, expression, insert};
use crate::catalog::SequenceColumn;
use crate::changes::{Run, TableChanges};

/// The maximum number of rows in one statement. Each statement is planned for the current size of the table,
/// because the plan for a small table scans it for every row.
const ROWS_MAX: usize = 5000;

/// Returns the sequences from which an existing row should not draw, if rows with these columns are written.
/// Gaps in a large sequence are cheaper than a scan.
pub(super) fn sequences_to_spare<'w>(
    table_changes: &'w TableChanges,
    stored: &[usize],
) -> Vec<&'w SequenceColumn> {
    let is_spared = |sequence: &&SequenceColumn| {
        table_changes.may_conflict_on_key()
            && !stored.contains(&sequence.column)
            && (sequence.can_run_out || !table_changes.table.scans_for(&table_changes.key))
    };
    table_changes.table.sequences.iter().filter(is_spared).collect()
}

/// Returns the server's own upsert, in which an existing row proposes its stored IDs. Unlike an update and an
/// insert, it keeps the order of the rows and fires the insert triggers. Returns `None` if a privilege is
/// missing.
pub(super) fn with_stored_ids(run: &Run<'_>, sequences: &[&SequenceColumn]) -> Option<Vec<WriteStatement>> {
    let table_changes = run.step.table_changes;
    let table = &*table_changes.table;
    let stored = table_changes.changes.merge().stored_columns(&run.columns);

    let mut columns = stored.to_vec();
    let mut oids = Vec::new();
    for sequence in sequences {
        oids.push(sequence.callable.filter(|_| sequence.may_reuse_id)?.0);
        columns.push(sequence.column);
    }

    let into = insert::into(table, &columns);
    let conflict = by_key::on_conflict(table_changes, &stored, &[], &run.kept);
    statements(run, LookupForm::Subquery, |source, same_key| {
        let mut values = new_values(table_changes, &stored);
        for (sequence, oid) in sequences.iter().zip(&oids) {
            let stored_id = select_stored(table_changes, &column_of(table, "t")(sequence.column), same_key);
            values += &format!(", COALESCE({stored_id}, pg_catalog.nextval('{oid}'::pg_catalog.regclass))");
        }
        format!("INSERT INTO {into} SELECT {values} FROM {source}{conflict}")
    })
}

/// Returns an update of the rows that exist and an insert of the others. The inserts keep their order, but
/// the updates do not. Returns `None` if the table could notice that.
pub(super) fn update_and_insert(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    update_where(run, None)
}

/// Does the same as [`update_and_insert`] for rows that may be in an heir. A statement that waits for a row
/// does not see it arrive in an heir, so the rows are locked beforehand.
pub(super) fn with_heirs(run: &Run<'_>, heirs: &HeirLookup<'_>) -> Option<Vec<WriteStatement>> {
    let table_changes = run.step.table_changes;
    let new = column_of(&table_changes.table, "k");
    let writes = update_where(run, Some(&heirs.is_updated_row(&new)))?;
    if !table_changes.mode.folds() {
        return Some(writes);
    }

    let locks = statements(run, LookupForm::Subquery, |source, _| {
        count_stored(table_changes, source, &heirs.is_own_row(&new))
    })?;
    Some(locks.into_iter().chain(writes).collect())
}

/// `is_updated` selects the stored row `t` of the row `k`, if having its key is not enough.
fn update_where(run: &Run<'_>, is_updated: Option<&str>) -> Option<Vec<WriteStatement>> {
    const ROWS: &str = "\"oncesink rows\"";
    const EXISTS: &str = "\"oncesink exists\"";
    let table_changes @ TableChanges { table, key, changes, .. } = run.step.table_changes;
    let merge = changes.merge();
    let stored = merge.stored_columns(&run.columns);

    let set = by_key::assignments(table, key, merge, &stored, &[], |column| {
        by_key::or_stored(table, &run.kept, column, expression::value(table, merge, column))
    });
    let has_update = table_changes.mode == Mode::Upsert && !set.is_empty();
    // A row that a trigger redirects is seen neither by this lookup nor by ON CONFLICT.
    let needs_order = has_update || is_updated.is_some();
    if needs_order && run.rows.len() > 1 && order_of_updates_matters(table_changes, &stored) {
        return None;
    }

    let update = |same_key: &str| {
        format!(
            ", \"oncesink updates\" AS (UPDATE {} AS t SET {} FROM {ROWS} AS k WHERE k.{EXISTS} AND {same_key}{}{})",
            table.stored_rows(),
            set.join(", "),
            by_key::unless_older(table, merge, &run.columns, "AND", column_of(table, "k")),
            by_key::unless_only_key(table_changes, &stored, &run.kept, "AND", column_of(table, "k"))
        )
    };
    let insert = format!(
        "INSERT INTO {} SELECT {} FROM {ROWS} AS k WHERE NOT k.{EXISTS}{}",
        insert::into(table, &stored),
        new_values(table_changes, &stored),
        by_key::on_conflict(table_changes, &stored, &[], &run.kept)
    );
    statements(run, LookupForm::Join, |source, same_key| {
        let same_key = is_updated.unwrap_or(same_key);
        let found = select_stored(table_changes, "1", same_key);
        let update = if has_update { update(same_key) } else { String::new() };
        format!(
            "WITH {ROWS} AS MATERIALIZED (SELECT k.*, EXISTS {found} AS {EXISTS} FROM {source}){update} {insert}"
        )
    })
}

/// Returns whether a run locks enough rows to be worth planning a statement for. The limit is lower with a
/// timestamp trigger, where almost every batch with a delete locks its rows.
fn is_long_lock(run: &Run<'_>) -> bool {
    let triggers = &run.step.table_changes.table.behaviour.triggers;
    let rows_min = if triggers.iter().any(|trigger| trigger.is_timestamp) { 50 } else { 500 };
    run.step.operation == Operation::Lock && run.rows.len() >= rows_min
}

/// Returns statements that lock the existing rows of a long run. As a join, each would scan a table of up to
/// some hundred thousand rows.
pub(super) fn locks(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    let TableChanges { table, mode, .. } = run.step.table_changes;

    // A short run is locked with a join, unless that would search every partition.
    if !is_long_lock(run) && table.composite_hash_columns.is_empty() {
        return None;
    }

    // The planner can turn EXISTS into a join, unless its subquery locks rows.
    let form = if mode.folds() { LookupForm::Subquery } else { LookupForm::Join };
    statements(run, form, |source, same_key| count_stored(run.step.table_changes, source, same_key))
}

fn count_stored(table_changes: &TableChanges, source: &str, same_key: &str) -> String {
    format!("SELECT count(*) FROM {source} WHERE EXISTS {}", select_stored(table_changes, "1", same_key))
}

/// Returns whether the table could notice in which order these columns of the rows are updated.
pub(super) fn order_of_updates_matters(table_changes: &TableChanges, stored: &[usize]) -> bool {
    let TableChanges { table, key, .. } = table_changes;
    let may_change = |column: &usize| {
        !key.contains(column)
            && (stored.contains(column) || table.columns[*column].takes == AcceptedValueKind::Generated)
    };
    let is_observed = (table.behaviour.triggers_observe_order(&table.columns)
        && !table_changes.has_harmless_triggers())
        || table.behaviour.related_columns.iter().any(may_change);
    let may_repeat_key = !key.iter().all(|column| table.knows_equal_keys(*column));
    is_observed || may_repeat_key
}

fn new_values(table_changes: &TableChanges, stored: &[usize]) -> String {
    let value =
        |column: &usize| expression::value(&table_changes.table, table_changes.changes.merge(), *column);
    Vec::from_iter(stored.iter().map(value)).join(", ")
}

/// Returns a subquery on the stored row `t` that has the key of `k`. `insert-ignore` lacks the privilege to
/// lock it.
fn select_stored(table_changes: &TableChanges, value: &str, same_key: &str) -> String {
    let table = &*table_changes.table;
    let lock = if table_changes.mode.folds() { table.row_lock() } else { "" };
    format!("(SELECT {value} FROM {} AS t WHERE {same_key}{lock})", table.stored_rows())
}

/// Builds the statements from `sql`, which receives the FROM item `k` and the condition that `t` has its
/// key. Returns `None` for the tables of TimescaleDB and Citus, which need the key as a constant to
/// choose a chunk or a shard.
fn statements(
    run: &Run<'_>,
    form: LookupForm,
    sql: impl Fn(&str, &str) -> String,
) -> Option<Vec<WriteStatement>> {
    let TableChanges { table, changes, .. } = run.step.table_changes;
    if (table.has_children || table.row_lock().is_empty()) && !table.lacks_plpgsql {
        return None;
    }

    let aliases = expression::aliases(table, changes.merge(), &run.columns);
    let statement = |rows| {
        let source = RowSource::for_lookup(run.step.table_changes, rows, &run.columns, form);
        let sql =
            sql(&format!("{} AS k ({aliases})", source.from()), &source.same_key(run.step.table_changes));
        WriteStatement::WithLookup(BoundStatement { prepared: StatementReuse::Once, ..source.bound(sql) })
    };
    Some(run.rows.chunks(ROWS_MAX.min(RowSource::rows_max(table, &run.columns))).map(statement).collect())
}
