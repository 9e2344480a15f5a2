//! Builds the SQL of corrections, and the SQL that reverses them.
//!
//! Invariants: a value enters a statement only as a literal that the connector has built. A statement changes
//! at most one row, and only if that row still has the values which the statement replaces.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use super::correction::{Action, Correction, DeleteReason};
use super::restraint::trigger_warning;
use crate::plan::AcceptedValueKind;
use crate::plan::capability::Class;
use crate::verify::VerifiableDatabase;
use crate::verify::layout::{ComparisonLayout, Identity};
use crate::verify::model::TableModel;

/// Values in the order of the layout.
type Row = [Option<Vec<u8>>];

/// The statement of a correction, and the one that reverses it.
pub(super) struct ReversibleStatement {
    pub(super) forward: String,
    pub(super) reverse: String,
}

pub(super) struct StatementBuilder<'s, D: VerifiableDatabase> {
    pub(super) model: &'s TableModel,
    pub(super) layout: &'s ComparisonLayout,
    has_triggers: bool,
    /// Whether the statements run later, when the rows may have moved to other addresses.
    is_saved: bool,
    database: PhantomData<fn() -> D>,
}

impl<'s, D: VerifiableDatabase> StatementBuilder<'s, D> {
    pub(super) fn new(model: &'s TableModel, layout: &'s ComparisonLayout) -> Self {
        Self {
            model,
            layout,
            has_triggers: trigger_warning(&model.objects).is_some(),
            is_saved: false,
            database: PhantomData,
        }
    }

    pub(super) fn for_saved_script(model: &'s TableModel, layout: &'s ComparisonLayout) -> Self {
        Self { is_saved: true, ..Self::new(model, layout) }
    }

    /// Returns the statements of a correction, or `None` if newer records have made it obsolete. If records
    /// with its key were written after the comparison, `overwritten` has the columns that they may have set.
    pub(super) fn statement(
        &self,
        correction: &Correction,
        overwritten: Option<&BTreeSet<usize>>,
    ) -> Option<ReversibleStatement> {
        let Correction { expected, stored, .. } = correction;
        let table = self.model.table().sql();
        let all = Vec::from_iter(0..self.layout.width());

        match (&correction.action, overwritten) {
            (Action::Insert { .. } | Action::Delete(_), Some(_)) => None,
            (Action::Insert { written, known, lookalikes }, None) => {
                let inserted = self.repaired_row(expected, known, known, lookalikes);
                Some(ReversibleStatement {
                    forward: self.insert(expected, written),
                    reverse: format!("DELETE FROM {table} WHERE {inserted}"),
                })
            }
            (Action::Delete(_), None) => Some(ReversibleStatement {
                forward: format!("DELETE FROM {table} WHERE {}", self.row_to_change(correction, &all)),
                reverse: self.insert(stored, &all),
            }),
            (Action::Update { written }, _) => {
                let mut written = written.clone();
                written.retain(|nth| overwritten.is_none_or(|columns| !columns.contains(&self.index(*nth))));
                let mut updated = stored.clone();
                written.iter().for_each(|nth| updated[*nth].clone_from(&expected[*nth]));
                (!written.is_empty()).then(|| ReversibleStatement {
                    forward: self.update(&updated, &written, &self.row_to_change(correction, &written)),
                    reverse: self.update(stored, &written, &self.repaired_row(&updated, &all, &written, &[])),
                })
            }
        }
    }

    fn insert(&self, row: &Row, positions: &[usize]) -> String {
        let table = self.model.table();
        let positions = positions
            .iter()
            .filter(|nth| table.columns()[self.index(**nth)].takes != AcceptedValueKind::Generated);
        let names = Vec::from_iter(positions.clone().map(|nth| self.name(self.index(*nth)))).join(", ");
        let values = Vec::from_iter(positions.map(|nth| self.value(row, *nth))).join(", ");
        let head = format!("INSERT INTO {} ({names}) {}", table.sql(), D::OVERRIDING);
        format!("{} VALUES ({values})", head.trim_end())
    }

    fn update(&self, row: &Row, positions: &[usize], condition: &str) -> String {
        let assign = |nth: &usize| format!("{} = {}", self.name(self.index(*nth)), self.value(row, *nth));
        let mut assignments = Vec::from_iter(positions.iter().map(assign));
        // A column with ON UPDATE keeps its value only if the statement assigns it.
        for column in &self.model.rules.set_on_update {
            if positions.iter().all(|nth| self.index(*nth) != *column) {
                assignments.push(format!("{0} = {0}", self.name(*column)));
            }
        }
        format!("UPDATE {} SET {} WHERE {condition}", self.model.table().sql(), assignments.join(", "))
    }

    /// Returns the condition that selects the key of a correction.
    pub(super) fn key(&self, correction: &Correction) -> String {
        let key = correction.identity(self.layout);
        all_of((0..key.len()).map(|nth| self.equals(key, nth)))
    }

    /// Returns the condition that selects a row of the comparison, if it is unchanged at some positions.
    pub(super) fn stored_row(&self, row: &Row, unchanged: &[usize]) -> String {
        let all = Vec::from_iter(0..self.layout.width());
        self.by_key(row, &all, unchanged).unwrap_or_else(|| {
            let address = self.layout.address.iter().zip(row[all.len()..].iter().flatten());
            let address = address.map(|(name, text)| format!("{name} = {}", D::text_literal(text)));
            all_of(address.chain([self.by_values(row, &all)]))
        })
    }

    /// Returns the end of a statement that selects the stored row of a correction.
    fn row_to_change(&self, correction: &Correction, unchanged: &[usize]) -> String {
        let row = &correction.stored;
        if !self.is_saved || self.layout.address.is_empty() {
            let limit = if is_unaddressable(self.layout) { " LIMIT 1" } else { "" };
            return self.stored_row(row, unchanged) + limit;
        }
        let table = self.model.table().sql();
        let address = self.layout.address.join(", ");
        let values = self.by_values(row, &Vec::from_iter(0..self.layout.width()));
        let selection = format!("({address}) IN (SELECT {address} FROM {table} WHERE {values} LIMIT 1)");
        let is_duplicate = matches!(correction.action, Action::Delete(DeleteReason::Duplicate));
        if !is_duplicate || self.layout.identity_width == 0 {
            return selection;
        }
        // The last copy must remain if somebody has removed the duplicate in the meantime.
        let identity = self.by_values(row, &Vec::from_iter(0..self.layout.identity_width));
        format!("{selection} AND (SELECT count(*) FROM {table} WHERE {identity}) > 1")
    }

    /// Returns the end of a statement that selects a row which the repair has written. `lookalikes` are the
    /// rows that had the same known values before.
    fn repaired_row(
        &self,
        row: &Row,
        known: &[usize],
        written: &[usize],
        lookalikes: &[Vec<Option<Vec<u8>>>],
    ) -> String {
        // A trigger may have stored other values than those that were written.
        if let Some(condition) = self.by_key(row, known, if self.has_triggers { &[] } else { written }) {
            return condition;
        }

        let mut selection = self.by_values(row, known);
        if !lookalikes.is_empty() {
            let all = Vec::from_iter(0..self.layout.width());
            let is_lookalike = lookalikes
                .iter()
                .map(|other| self.by_key(other, &all, &[]).unwrap_or_else(|| self.by_values(other, &all)));
            selection += &format!(
                " ORDER BY CASE WHEN {} THEN 1 ELSE 0 END",
                Vec::from_iter(is_lookalike).join(" OR ")
            );
        }

        if D::ROW_ADDRESS.is_empty() {
            return format!("{selection} LIMIT 1");
        }
        let address = match self.layout.unique_key.as_slice() {
            [] => D::ROW_ADDRESS.join(", "),
            unique => Vec::from_iter(unique.iter().map(|column| self.name(*column))).join(", "),
        };
        format!(
            "({address}) IN (SELECT {address} FROM {} WHERE {selection} LIMIT 1)",
            self.model.table().sql()
        )
    }

    /// Returns the condition for a row's unique key and some of its values, or `None` if the key is not known.
    fn by_key(&self, row: &Row, known: &[usize], checked: &[usize]) -> Option<String> {
        let is_key = |nth: &&usize| self.layout.unique_key.contains(&self.index(**nth));
        let key = Vec::from_iter(known.iter().filter(is_key).map(|nth| self.equals(row, *nth)));
        let values = checked.iter().filter(|nth| !is_key(nth)).map(|nth| self.has_value(row, *nth));
        (!key.is_empty() && key.len() == self.layout.unique_key.len())
            .then(|| all_of(key.into_iter().chain(values)))
    }

    fn by_values(&self, row: &Row, known: &[usize]) -> String {
        let has_index = matches!(self.layout.identity, Identity::Key | Identity::UniqueIndex);
        let indexed = known.iter().filter(|nth| has_index && **nth < self.layout.identity_width);
        all_of(
            indexed
                .map(|nth| self.equals(row, *nth))
                .chain(known.iter().map(|nth| self.has_value(row, *nth))),
        )
    }

    /// Returns a comparison that can use an index.
    fn equals(&self, row: &Row, position: usize) -> String {
        let operator = if row[position].is_some() { "=" } else { "IS" };
        format!("{} {operator} {}", self.name(self.index(position)), self.value(row, position))
    }

    /// Returns a comparison that is exact, whatever the type and the collation are.
    fn has_value(&self, row: &Row, position: usize) -> String {
        let table = self.model.table();
        let column = self.index(position);
        match &row[position] {
            Some(text) if table.class(column) != Some(Class::Integer) => {
                D::has_value(table.downcast(), column, text)
            }
            _ => self.equals(row, position),
        }
    }

    fn value(&self, row: &Row, position: usize) -> String {
        match &row[position] {
            Some(text) => D::value_literal(self.model.table().downcast(), self.index(position), text),
            None => "NULL".to_owned(),
        }
    }

    /// Returns the index in the table of the column at a position.
    fn index(&self, position: usize) -> usize {
        self.layout.column(position).index
    }

    fn name(&self, column: usize) -> String {
        let table = self.model.table();
        table.quoted(&table.columns()[column].name)
    }
}

fn all_of(conditions: impl Iterator<Item = String>) -> String {
    Vec::from_iter(conditions).join(" AND ")
}

/// Returns whether a stored row can be found only by its values, which may need a scan of the table.
pub(super) fn is_unaddressable(layout: &ComparisonLayout) -> bool {
    layout.unique_key.is_empty() && layout.address.is_empty()
}
