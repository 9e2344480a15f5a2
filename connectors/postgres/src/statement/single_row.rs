//! Builds the PL/pgSQL statements that write one row, whose values are in variables.
//!
//! Invariant: rows with different columns share a statement only if it has the same effect for each of them
//! as a statement that names just its own columns.

use oncesink_sql::internal::sink::Operation;
use oncesink_sql::plan::Mode;

use super::heirs::HeirLookup;
use super::taken_ids::IgnoredConflicts;
use super::{by_key, insert, lookup, replanning};
use crate::catalog::Table;
use crate::changes::{Step, TableChanges};
use crate::quote;

/// Returns the variable that holds the value of a column. A value of an unsupported type can only be NULL.
pub(crate) fn value(table: &Table, column: usize) -> String {
    match table.column_type(column) {
        Some(_) => format!("\"oncesink value {column}\""),
        None => "NULL".to_owned(),
    }
}

/// Returns the variable that says whether the row has an optional column.
pub(crate) fn is_present(column: usize) -> String {
    format!("\"oncesink has {column}\"")
}

/// What the rows of a target must have in common to share a statement.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Shape {
    operation: Operation,
    version: Option<usize>,
    /// The columns of the row that cannot be optional.
    fixed: Vec<usize>,
    /// Whether an existing row is updated. A row that has only its key must not fire update triggers.
    updates: bool,
    has_fallback: bool,
}

impl Shape {
    /// Returns the shape of a row that has these columns.
    pub(crate) fn new(step: &Step<'_>, columns: &[usize]) -> Self {
        let Step { table_changes, operation, .. } = *step;
        let table = &*table_changes.table;
        let merge = table_changes.changes.merge();
        let inserts = matches!(operation, Operation::Insert | Operation::UpdateOrInsert);
        let updates = (operation == Operation::Update || (inserts && table_changes.mode == Mode::Upsert))
            && merge
                .stored_columns(columns)
                .iter()
                .any(|column| by_key::is_assigned(table, &table_changes.key, *column));
        let may_be_optional = |column: usize| {
            let omission = table.omissions.get(column).filter(|_| !merge.is_parameter(column));
            table.column_type(column).is_some()
                && omission.is_some_and(|omission| {
                    (!inserts || omission.default.is_some()) && (!updates || omission.may_reassign)
                })
        };
        let fixed = columns.iter().copied().filter(|column| !may_be_optional(*column)).collect();

        Self {
            operation,
            version: merge.version_among(columns),
            fixed,
            updates,
            has_fallback: step.has_fallback,
        }
    }
}

/// The commands that write one row.
#[derive(Debug)]
pub(crate) struct RowCommands {
    pub(crate) first: String,
    /// Whether the first command is a lookup that locks its row. `insert-ignore` lacks the privilege for
    /// that.
    pub(crate) locks_row: bool,
    /// Whether the first command finds its row in a partitioned table, and so needs [`replanning`].
    pub(crate) finds_partition: bool,
    /// The command that follows if the first one has found a row.
    pub(crate) if_found: Option<String>,
    /// The command that follows if it has not.
    pub(crate) if_missing: Option<String>,
}

/// The command with which a block reports that the row of its current step is missing.
const REPORT_MISSING: &str = "oncesink_missing := array_append(oncesink_missing, oncesink_at)";

/// Writes the commands for rows that have some columns, of which each may omit the `optional` ones.
pub(crate) struct RowStatements<'s> {
    /// One of the steps with this shape.
    pub(crate) step: &'s Step<'s>,
    pub(crate) shape: &'s Shape,
    pub(crate) columns: &'s [usize],
    pub(crate) optional: &'s [usize],
}

impl RowStatements<'_> {
    /// Returns the commands of the step, followed by those of its fallback if it has one.
    pub(crate) fn attempts(&self) -> Vec<RowCommands> {
        let heirs = self.heirs();
        let mut attempts =
            vec![heirs.as_ref().map_or_else(|| self.commands(), |heirs| self.with_heirs(heirs))];

        // Only a row that was proposed can fare better as an update.
        if self.shape.has_fallback && heirs.is_none_or(|heirs| heirs.proposes_in_parent) {
            let trial = if self.step.needs_trial() { self.trial() } else { String::new() };
            attempts.push(self.look_up(self.update().map(|update| trial + &update), Some(self.insert(&[]))));
        }
        attempts
    }

    fn commands(&self) -> RowCommands {
        let table = &*self.step.table_changes.table;
        let report = Some(REPORT_MISSING.to_owned());
        match (self.shape.operation, &table.statement) {
            (_, Some(custom)) if custom.needs_row => {
                RowCommands { if_missing: report, ..only(custom.sql.clone()) }
            }
            (_, Some(custom)) => only(custom.sql.clone()),
            // Use DELETE, because TRUNCATE would wait for all readers and hide the rows from older snapshots.
            (Operation::Truncate, _) => only(format!("DELETE FROM {}", table.stored_rows())),
            (Operation::Delete, _) => {
                let spared = by_key::unless_own_row(self.step.table_changes, |column| self.new_value(column));
                let delete = format!("DELETE {}{spared}{}", self.own_row(), self.unless_older());
                RowCommands { finds_partition: self.finds_partition(), ..only(delete) }
            }
            (Operation::Lock, _) => self.look_up(None, None),
            (Operation::Find, _) if !self.step.table_changes.spared_columns().is_empty() => {
                let is_found =
                    by_key::has_only_other_rows(self.step.table_changes, |column| self.new_value(column));
                RowCommands { if_missing: report, ..only(format!("PERFORM 1 WHERE {is_found}")) }
            }
            (Operation::Find | Operation::Update, _) => self.look_up(self.update(), report),
            (Operation::UpdateOrInsert, _) => self.look_up(self.update(), Some(self.insert(&[]))),
            (Operation::Insert | Operation::Custom, _) => self.upsert(),
        }
    }

    /// Has the effect of the server's own insert or upsert, but an existing row draws no number from a
    /// sequence.
    fn upsert(&self) -> RowCommands {
        let table_changes = self.step.table_changes;
        let sequences = lookup::sequences_to_spare(table_changes, &self.stored());
        if !sequences.is_empty() && table_changes.table.behaviour.insert_triggers.is_none() {
            return self.look_up(self.update(), Some(self.insert(&[])));
        }

        match &self.reused_ids()[..] {
            [] => RowCommands { if_missing: self.examination(), ..only(self.insert(&[])) },
            copied => self.look_up(Some(self.by_key(self.insert(copied))), Some(self.insert(&[]))),
        }
    }

    /// Returns the columns in which an existing row proposes its stored ID.
    fn reused_ids(&self) -> Vec<usize> {
        let sequences = lookup::sequences_to_spare(self.step.table_changes, &self.stored());
        sequences.iter().filter(|sequence| sequence.may_reuse_id).map(|sequence| sequence.column).collect()
    }

    /// See [`IgnoredConflicts::examination`].
    fn examination(&self) -> Option<String> {
        let conflicts = IgnoredConflicts::new(self.step.table_changes, &self.stored());
        conflicts.examination(&self.step.table_changes.table, &self.plain_insert(&[]))
    }

    fn heirs(&self) -> Option<HeirLookup<'_>> {
        HeirLookup::new(self.step, self.columns)
    }

    /// Has the effect of an upsert whose row may be in an heir.
    fn with_heirs(&self, heirs: &HeirLookup<'_>) -> RowCommands {
        let mut if_found = self.update().unwrap_or_else(|| "NULL".to_owned());
        if heirs.proposes_in_parent {
            let is_in_parent = heirs.is_in_parent(|column| self.new_value(column));
            if_found = if_else(&is_in_parent, &self.insert(&self.reused_ids()), &if_found);
        }

        let mut if_missing = self.insert(&[]);
        if let Some(examination) = self.examination() {
            if_missing += &format!("; {}", if_else("FOUND", "NULL", &examination));
        }

        // If the lookup has waited for a transaction that moves the row to an heir, only a second one sees
        // it.
        if self.step.table_changes.mode.folds() {
            let lock = self.step.table_changes.table.row_lock();
            if_missing =
                format!("PERFORM 1 {}{lock}; {}", self.own_row(), if_else("FOUND", &if_found, &if_missing));
        }
        self.look_up(Some(if_found), Some(if_missing))
    }

    /// An UPDATE alone would not find a row if its version is newer, or if a trigger suppresses the change.
    fn look_up(&self, if_found: Option<String>, if_missing: Option<String>) -> RowCommands {
        let first = format!("PERFORM 1 {}", self.own_row());
        let locks_row = self.step.table_changes.mode.folds();
        RowCommands { first, locks_row, finds_partition: self.finds_partition(), if_found, if_missing }
    }

    fn finds_partition(&self) -> bool {
        self.step.table_changes.table.finds_partition_of(&self.step.table_changes.key)
    }

    /// Returns the command for a statement that finds the stored row.
    fn by_key(&self, statement: String) -> String {
        if self.finds_partition() { replanning::command(&statement) } else { statement }
    }

    fn update(&self) -> Option<String> {
        let TableChanges { table, key, changes, .. } = self.step.table_changes;
        self.shape.updates.then(|| {
            let new = |column| self.new_value(column);
            let set = by_key::assignments(table, key, changes.merge(), &self.stored(), self.optional, new);
            self.by_key(format!(
                "UPDATE {} AS t SET {} WHERE {}{}",
                table.stored_rows(),
                set.join(", "),
                self.is_own_row(),
                self.unless_older()
            ))
        })
    }

    /// Returns an INSERT that proposes the stored values of the `copied` columns.
    fn insert(&self, copied: &[usize]) -> String {
        self.plain_insert(copied)
            + &by_key::on_conflict(self.step.table_changes, &self.stored(), self.optional, &[])
    }

    /// Like [`Self::insert`], but without ON CONFLICT.
    fn plain_insert(&self, copied: &[usize]) -> String {
        let table = &*self.step.table_changes.table;
        let stored = self.stored();
        if stored.is_empty() {
            return format!("INSERT INTO {} DEFAULT VALUES", table.sql());
        }

        let old = by_key::column_of(table, "t");
        let mut values =
            Vec::from_iter(stored.iter().map(|column| self.value_or(*column, default(table, *column))));
        values.extend(copied.iter().map(|column| format!("(SELECT {} {})", old(*column), self.own_row())));
        let into = insert::into(table, &[&stored[..], copied].concat());
        format!("INSERT INTO {into} VALUES ({})", values.join(", "))
    }

    /// Proposes the row with the stored values of the omitted columns, and undoes what the triggers have
    /// done.
    fn trial(&self) -> String {
        let table_changes = self.step.table_changes;
        let table = &*table_changes.table;
        let stored = self.stored();
        let mut copied = table_changes.omitted_columns(&stored);
        copied.retain(|column| table.readable_and_insertable.contains(column));

        let old = by_key::column_of(table, "t");
        let mut values =
            Vec::from_iter(stored.iter().map(|column| self.value_or(*column, Some(old(*column)))));
        values.extend(copied.iter().map(|column| old(*column)));
        let insert = self.by_key(format!(
            "INSERT INTO {} SELECT {} {}{} ON CONFLICT ({}) DO NOTHING",
            insert::into(table, &[stored, copied].concat()),
            values.join(", "),
            self.own_row(),
            self.unless_older(),
            quote::list(table.names(&table_changes.key))
        ));
        format!("BEGIN {insert}; RAISE SQLSTATE 'OSINK'; EXCEPTION WHEN SQLSTATE 'OSINK' THEN END; ")
    }

    fn stored(&self) -> Vec<usize> {
        self.step.table_changes.changes.merge().stored_columns(self.columns).into_owned()
    }

    fn new_value(&self, column: usize) -> String {
        self.step
            .table_changes
            .changes
            .merge()
            .value_sql(column, |column| value(&self.step.table_changes.table, column))
    }

    /// Returns the new value of a column, or `other` for a row that omits it.
    fn value_or(&self, column: usize, other: Option<String>) -> String {
        let new = self.new_value(column);
        match other {
            Some(other) if self.optional.contains(&column) => {
                format!("CASE WHEN {} THEN {new} ELSE {other} END", is_present(column))
            }
            _ => new,
        }
    }

    fn is_own_row(&self) -> String {
        let new = |column| self.new_value(column);
        match self.heirs() {
            Some(heirs) => heirs.is_own_row(new),
            None => by_key::same_key(&self.step.table_changes.table, &self.step.table_changes.key, new),
        }
    }

    fn own_row(&self) -> String {
        format!("FROM {} AS t WHERE {}", self.step.table_changes.table.stored_rows(), self.is_own_row())
    }

    fn unless_older(&self) -> String {
        let TableChanges { table, changes, .. } = self.step.table_changes;
        by_key::unless_older(table, changes.merge(), self.columns, "AND", |column| self.new_value(column))
    }
}

fn if_else(condition: &str, then: &str, otherwise: &str) -> String {
    format!("IF {condition} THEN {then}; ELSE {otherwise}; END IF")
}

fn only(command: String) -> RowCommands {
    RowCommands { first: command, locks_row: false, finds_partition: false, if_found: None, if_missing: None }
}

/// Returns the default of a column, unless it is NULL like the variable of an omitted column. It is cast to
/// the type of the variable, because CASE could otherwise convert the variable to the type of the default.
fn default(table: &Table, column: usize) -> Option<String> {
    let default = table.omissions.get(column)?.default.as_ref().filter(|default| *default != "NULL")?;
    Some(format!("({default})::{}", table.column_type(column)?.stored_sql()))
}
