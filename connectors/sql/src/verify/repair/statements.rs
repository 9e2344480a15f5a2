//! Builds the SQL of corrections.
//!
//! Invariants: a value enters a statement only as a literal that the connector has built. A statement changes
//! one row, and only if that still has the values which the comparison found wrong.

use std::collections::BTreeSet;

use super::plan::{Action, Correction};
use crate::plan::Table;
use crate::plan::capability::Class;
use crate::verify::VerifiableDatabase;
use crate::verify::model::decimal;
use crate::verify::query::{ComparedColumn, ComparisonLayout, Identity};
use crate::verify::values::ColumnMatchRule;

pub(super) struct StatementBuilder<'s, D: VerifiableDatabase> {
    pub(super) table: &'s D::Table,
    pub(super) layout: &'s ComparisonLayout,
}

impl<D: VerifiableDatabase> StatementBuilder<'_, D> {
    fn value(&self, column: &ComparedColumn, text: Option<&[u8]>) -> String {
        text.map_or("NULL".to_owned(), |text| D::value_literal(self.table, column.index, text))
    }

    /// Returns a comparison that can use an index.
    fn equals(&self, (column, text): (&ComparedColumn, &Option<Vec<u8>>)) -> String {
        let operator = if text.is_some() { "=" } else { "IS" };
        format!("{} {operator} {}", self.table.quoted(&column.name), self.value(column, text.as_deref()))
    }

    /// Returns the condition that selects the key of a correction.
    pub(super) fn key(&self, correction: &Correction) -> String {
        Vec::from_iter(self.layout.columns.iter().zip(&correction.identity).map(|cell| self.equals(cell)))
            .join(" AND ")
    }

    /// Returns the condition that selects the stored row, if it has not changed at these positions.
    pub(super) fn row(&self, correction: &Correction, unchanged: &dyn Fn(usize) -> bool) -> String {
        let (layout, found) = (self.layout, &correction.found);
        let may_be_indexed = |nth: usize, column: &ComparedColumn| match is_unaddressable(layout) {
            true => {
                nth < layout.identity_columns
                    && (layout.identity == Identity::Key
                        || self.table.class(column.index) == Some(Class::Integer))
            }
            false => layout.unique.contains(&column.index),
        };
        let cells = layout.columns.iter().chain(&layout.labels).zip(found).enumerate();
        let indexed = cells.filter(|(nth, (column, _))| may_be_indexed(*nth, column));
        let mut conditions = Vec::from_iter(indexed.map(|(_, cell)| self.equals(cell)));
        let has_text = |expression: &str, text: &Option<Vec<u8>>| match text {
            Some(text) => format!("({expression}) = {}", D::text_literal(text)),
            None => format!("({expression}) IS NULL"),
        };
        let address = layout.address.iter().zip(&found[layout.columns.len() + layout.labels.len()..]);
        conditions.extend(address.map(|(name, text)| has_text(name, text)));
        for (nth, column) in
            layout.columns.iter().enumerate().filter(|(nth, _)| unchanged(*nth) || layout.unique.is_empty())
        {
            conditions.push(has_text(&D::text(self.table, column.index), &found[nth]));
        }
        if conditions.is_empty() { "1 = 1".to_owned() } else { conditions.join(" AND ") }
    }

    /// Returns the statement of a correction, or `None` if newer records have made it obsolete. If records
    /// with its key were written after the comparison, `overwritten` has the columns that they may have set.
    pub(super) fn statement(
        &self,
        correction: &Correction,
        overwritten: Option<&BTreeSet<usize>>,
    ) -> Option<String> {
        let (table, limit) = (self.table.sql(), if is_unaddressable(self.layout) { " LIMIT 1" } else { "" });
        let values =
            correction.values.iter().map(|(nth, text)| (*nth, &self.layout.columns[*nth], text.as_deref()));
        match (correction.action, overwritten) {
            (Action::Insert, None) => {
                let (names, values): (Vec<_>, Vec<_>) = values
                    .map(|(_, column, text)| (self.table.quoted(&column.name), self.value(column, text)))
                    .unzip();
                let (names, values) = (names.join(", "), values.join(", "));
                (!names.is_empty())
                    .then(|| format!("INSERT INTO {table} ({names}) {} VALUES ({values})", D::OVERRIDING))
            }
            (Action::Delete, None) => {
                Some(format!("DELETE FROM {table} WHERE {}{limit}", self.row(correction, &|_| true)))
            }
            (Action::Insert | Action::Delete, Some(_)) => None,
            (Action::Update, _) => {
                let (mut assignments, mut unchanged) = (Vec::new(), Vec::new());
                for (nth, column, text) in values {
                    let name = self.table.quoted(&column.name);
                    match overwritten {
                        Some(columns) if columns.contains(&column.index) => {}
                        // The newer records have only added to the total, so it is still wrong by the same amount.
                        Some(_) if column.rule != ColumnMatchRule::Exact => {
                            let number = |text: Option<&[u8]>| {
                                decimal(std::str::from_utf8(text.unwrap_or(b"0")).ok()?)
                            };
                            let error = number(text)? - number(correction.found[nth].as_deref())?;
                            assignments.push(format!(
                                "{name} = COALESCE({name}, 0) + ({})",
                                error.to_plain_string()
                            ));
                        }
                        _ => {
                            assignments.push(format!("{name} = {}", self.value(column, text)));
                            unchanged.push(nth);
                        }
                    }
                }
                let row = self.row(correction, &|nth| unchanged.contains(&nth));
                (!assignments.is_empty())
                    .then(|| format!("UPDATE {table} SET {} WHERE {row}{limit}", assignments.join(", ")))
            }
        }
    }
}

/// Returns whether a stored row can be found only by its values, which may need a scan of the table.
pub(super) fn is_unaddressable(layout: &ComparisonLayout) -> bool {
    layout.unique.is_empty() && layout.address.is_empty()
}
