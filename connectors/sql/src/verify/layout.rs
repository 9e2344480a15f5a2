//! Chooses the columns that the comparison of a table reads, and those by which it groups the rows.
//!
//! The comparison has the values of a row in its own order:
//!
//! ```text
//! | compared columns          | uncompared columns | address |
//! | identity | other columns  |                    |         |
//! ```
//!
//! A *position* is the place of a value in this order. An *index* is the place of a column in the table.

use std::ops::Range;

use super::VerifiableDatabase;
use super::model::TableModel;
use super::values::ColumnMatchRule;
use crate::plan::AcceptedValueKind;
use crate::plan::capability::Class;

/// A column that the comparison reads.
#[derive(Clone, Debug)]
pub(super) struct SelectedColumn {
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) rule: ColumnMatchRule,
}

/// What tells the comparison that an expected row and a stored row are meant to be the same row. The first
/// variant that the table allows is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Identity {
    /// The key by which records find the rows that they update or delete.
    Key,
    /// The primary key or another unique index of a table to which records only append.
    UniqueIndex,
    /// The columns in which a row stores the partition and the offset of its record.
    Offset,
    /// All columns that the records determine. An edited row then appears as a missing row and an extra row.
    WholeRow,
}

/// The columns that the comparison of one table reads.
#[derive(Debug)]
pub(super) struct ComparisonLayout {
    /// The columns that records have written, beginning with those of the identity.
    pub(super) compared: Vec<SelectedColumn>,
    pub(super) identity: Identity,
    /// The number of columns in the identity.
    pub(super) identity_width: usize,
    /// The columns that are read but not compared. They are those of `unique_key`, such as a generated ID. A
    /// repair also reads all other writable columns, so that its reverse script can restore a deleted row.
    pub(super) uncompared: Vec<SelectedColumn>,
    /// The part of `uncompared` that neither the records nor the database fill, so another program may.
    pub(super) unwritten: Range<usize>,
    /// The indexes of the columns that select one stored row, usually the primary key. There may be none.
    pub(super) unique_key: Vec<usize>,
    /// The system columns, such as `ctid`, by which a repair selects a row if there is no unique key.
    pub(super) address: &'static [&'static str],
}

impl ComparisonLayout {
    pub(super) fn new<D: VerifiableDatabase>(model: &TableModel, plans_repair: bool) -> Self {
        let columns = model.table().columns();
        let written = Vec::from_iter((0..columns.len()).filter(|index| model.is_compared(*index)));
        let index_of = |name: &String| columns.iter().position(|column| column.name == *name);
        let primary_key = Vec::from_iter(model.table().primary_key().iter().filter_map(index_of));

        let (identity, identifying) = choose_identity(model, &written, &primary_key);
        let compared = identifying.iter().copied().chain(without(&written, &identifying));

        // In `mode = "replace"`, a key has several rows.
        let is_key_unique = identity == Identity::Key && !model.destination.replaces;
        let unique_key =
            if primary_key.is_empty() && is_key_unique { identifying.clone() } else { primary_key };

        let mut uncompared = without(&unique_key, &written);
        let mut unwritten = uncompared.len()..uncompared.len();
        if plans_repair {
            uncompared.extend(without(&model.unwritten_columns(), &unique_key));
            unwritten.end = uncompared.len();

            let is_writable = |index: &usize| columns[*index].takes != AcceptedValueKind::Generated;
            let writable = Vec::from_iter((0..columns.len()).filter(is_writable));
            let remaining = without(&without(&writable, &written), &uncompared);
            uncompared.extend(remaining);
        }

        let select = |index: usize| SelectedColumn {
            index,
            name: columns[index].name.clone(),
            rule: match_rule(model, index),
        };
        Self {
            compared: compared.map(select).collect(),
            identity,
            identity_width: identifying.len(),
            uncompared: uncompared.into_iter().map(select).collect(),
            unwritten,
            address: if plans_repair && unique_key.is_empty() { D::ROW_ADDRESS } else { &[] },
            unique_key,
        }
    }

    /// Returns the compared columns, followed by the uncompared ones.
    pub(super) fn columns(&self) -> impl Iterator<Item = &SelectedColumn> {
        self.compared.iter().chain(&self.uncompared)
    }

    pub(super) fn identity_columns(&self) -> &[SelectedColumn] {
        &self.compared[..self.identity_width]
    }

    /// Returns the column at a position.
    pub(super) fn column(&self, position: usize) -> &SelectedColumn {
        self.compared.get(position).unwrap_or_else(|| &self.uncompared[position - self.compared.len()])
    }

    /// Returns the position of the column with this index, or `None` if the column is not compared.
    pub(super) fn compared_position(&self, index: usize) -> Option<usize> {
        self.compared.iter().position(|column| column.index == index)
    }

    /// Returns the number of values in a stored row, without its address.
    pub(super) fn width(&self) -> usize {
        self.compared.len() + self.uncompared.len()
    }
}

fn without(indexes: &[usize], excluded: &[usize]) -> Vec<usize> {
    indexes.iter().copied().filter(|index| !excluded.contains(index)).collect()
}

/// Returns the best identity that a table has, and the indexes of its columns.
fn choose_identity(model: &TableModel, written: &[usize], primary_key: &[usize]) -> (Identity, Vec<usize>) {
    if model.is_keyed() {
        return (Identity::Key, model.key.clone());
    }

    // If a record omits a column whose default is a sequence or the current time, its value is not known.
    let is_determined = |index: &usize| {
        let may_be_generated = model.seen.omitted[*index] && model.rules.generated_defaults.contains(index);
        written.contains(index) && !may_be_generated
    };
    let can_identify = |indexes: &[usize]| !indexes.is_empty() && indexes.iter().all(is_determined);

    // A unique index allows any number of rows with NULL.
    let is_not_null = |index: &usize| model.table().columns()[*index].not_null;
    let unique_indexes = model.rules.unique_indexes.iter().filter(|unique| unique.iter().all(is_not_null));
    let mut candidates = std::iter::once(primary_key).chain(unique_indexes.map(Vec::as_slice));
    if let Some(unique) = candidates.find(|unique| can_identify(unique)) {
        return (Identity::UniqueIndex, unique.to_vec());
    }

    if let [topic, Some(partition), Some(offset)] = model.destination.record_columns {
        let of_record = Vec::from_iter(topic.into_iter().chain([partition, offset]));
        if can_identify(&of_record) {
            return (Identity::Offset, of_record);
        }
    }

    // Moving a field out of the column for unknown fields can change how its remaining fields are printed.
    let may_be_reprinted = |index: &usize| {
        let collecting = model.destination.collecting.get(index);
        written.len() > 1 && collecting.is_some_and(|column| column.has_merge_option)
    };
    let whole_row = written.iter().copied().filter(|index| is_determined(index) && !may_be_reprinted(index));
    (Identity::WholeRow, whole_row.collect())
}

/// Returns how the expected value of a column is compared with the stored one.
fn match_rule(model: &TableModel, index: usize) -> ColumnMatchRule {
    let table = model.table();
    let collecting = &model.destination.collecting;
    if let Some(column) = collecting.get(&index) {
        return ColumnMatchRule::CollectedFields { is_merged: column.is_merged };
    }

    let is_sum = model.destination.sums.contains(&index);
    match table.class(index) {
        Some(Class::Json) if !collecting.is_empty() => ColumnMatchRule::Json,
        Some(Class::Float) if is_sum => {
            ColumnMatchRule::FloatSum { tolerance: if table.detail(index).is_single { 1e-4 } else { 1e-9 } }
        }
        Some(Class::Decimal) => ColumnMatchRule::Decimal,
        _ if is_sum => ColumnMatchRule::Decimal,
        _ => ColumnMatchRule::Exact,
    }
}
