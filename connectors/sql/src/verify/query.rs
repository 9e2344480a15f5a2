//! Chooses the columns by which a table is compared, and runs the queries of the comparison.

use std::ops::Range;

use oncesink_engine::Failure;

use super::model::TableModel;
use super::values::{ColumnMatchRule, RowValues, number};
use super::{RowVisitor, VerifiableDatabase};
use crate::plan::capability::Class;
use crate::plan::{AcceptedValueKind, Table};

/// The number of columns before the values in a row of the comparison. They have the rank of its key, its
/// notes if it is an expected row, and whether it violates a check constraint.
pub(super) const LEADING_COLUMNS: usize = 3;

#[derive(Clone, Debug)]
pub(super) struct ComparedColumn {
    /// The position of the column in the table.
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) rule: ColumnMatchRule,
}

/// What the leading compared columns are, by which the rows are grouped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Identity {
    /// The key by which records find their rows.
    Key,
    /// A unique key of a table to which records append.
    Unique,
    /// The partition and the offset.
    Record,
    /// All columns that the records determine.
    Content,
}

/// What a row of the comparison contains.
#[derive(Debug)]
pub(super) struct ComparisonLayout {
    /// The columns that are compared.
    pub(super) columns: Vec<ComparedColumn>,
    pub(super) identity: Identity,
    pub(super) identity_columns: usize,
    /// The columns of the primary key that are not compared. They follow the compared ones. For a repair,
    /// all other columns that can be written follow too, so that a deleted row can be restored.
    pub(super) labels: Vec<ComparedColumn>,
    /// The labels by which a repair notices that another program has written one of two duplicates.
    pub(super) unwritten_labels: Range<usize>,
    /// The columns that identify a stored row, if there are any.
    pub(super) unique: Vec<usize>,
    /// The system columns that follow the labels, and identify a stored row for a repair.
    pub(super) address: &'static [&'static str],
}

impl ComparisonLayout {
    /// Returns the column at a position in a row.
    pub(super) fn column(&self, position: usize) -> &ComparedColumn {
        self.columns.get(position).unwrap_or_else(|| &self.labels[position - self.columns.len()])
    }

    /// Returns the number of values in a stored row, without its address.
    pub(super) fn width(&self) -> usize {
        self.columns.len() + self.labels.len()
    }

    /// Returns the position of a column's value in a row.
    pub(super) fn position(&self, column: usize) -> Option<usize> {
        self.columns.iter().chain(&self.labels).position(|compared| compared.index == column)
    }
}

/// Returns the columns that records have written, with those that identify a row first.
pub(super) fn layout<D: VerifiableDatabase>(
    model: &TableModel<D::Table>,
    plans_repair: bool,
) -> ComparisonLayout {
    let table = model.table();
    let real = table.columns();
    let written = Vec::from_iter((0..real.len()).filter(|column| model.is_compared(*column)));
    let position = |name: &String| real.iter().position(|column| column.name == *name);
    let primary: Vec<usize> = table.primary_key().iter().filter_map(position).collect();
    let (identity, first) = choose_identity(model, &written, &primary);

    let column = |index: &usize| ComparedColumn {
        index: *index,
        name: real[*index].name.clone(),
        rule: match_rule(model, *index),
    };
    let has_unique_key = primary.is_empty() && identity == Identity::Key && !model.destination.replaces;
    let unique = if has_unique_key { first.clone() } else { primary };
    let mut labels = Vec::from_iter(unique.iter().filter(|index| !written.contains(index)).map(column));
    let mut unwritten_labels = labels.len()..labels.len();
    if plans_repair {
        let unwritten = model.unwritten_columns();
        labels.extend(unwritten.iter().filter(|index| !unique.contains(index)).map(column));
        unwritten_labels.end = labels.len();
        let is_left = |index: &usize| {
            real[*index].takes != AcceptedValueKind::Generated
                && [&written, &unique, &unwritten].iter().all(|listed| !listed.contains(index))
        };
        labels.extend((0..real.len()).filter(is_left).map(|index| column(&index)));
    }

    ComparisonLayout {
        columns: first
            .iter()
            .chain(written.iter().filter(|index| !first.contains(index)))
            .map(column)
            .collect(),
        identity,
        identity_columns: first.len(),
        unwritten_labels,
        labels,
        address: if plans_repair && unique.is_empty() { D::ROW_ADDRESS } else { &[] },
        unique,
    }
}

/// Returns those of some unwritten columns that have their default in all rows, as they do in the scratch table.
pub(super) async fn empty_columns<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    [real, scratch]: [&D::Table; 2],
    columns: &[usize],
) -> Result<Vec<usize>, Failure> {
    if columns.is_empty() {
        return Ok(Vec::new());
    }

    let stored = value_ranges::<D>(tx, real, columns).await?;
    let defaults = value_ranges::<D>(tx, scratch, columns).await?;
    let is_empty = |nth: &usize| stored[*nth] == defaults[*nth] || stored[*nth].iter().all(Option::is_none);
    Ok((0..columns.len()).filter(is_empty).map(|nth| columns[nth]).collect())
}

/// Returns the least and the greatest value of each column, and a mark if it has a NULL.
async fn value_ranges<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    table: &D::Table,
    columns: &[usize],
) -> Result<Vec<RowValues>, Failure> {
    let texts = columns.iter().map(|column| D::text(table, *column));
    let aggregates =
        Vec::from_iter(texts.map(|text| {
            format!("min({text}), max({text}), max(CASE WHEN ({text}) IS NULL THEN 'null' END)")
        }));

    let mut ranges = vec![RowValues::new(); columns.len()];
    let visit: &mut RowVisitor<'_> = &mut |row| {
        for (range, cells) in ranges.iter_mut().zip(row.chunks_exact(3)) {
            range.extend(cells.iter().map(|cell| cell.map(Vec::from)));
        }
    };
    D::scan(tx, &format!("SELECT {} FROM {}", aggregates.join(", "), table.sql()), visit).await?;
    Ok(ranges)
}

/// Returns what identifies a row in the comparison, and the columns of that identity.
fn choose_identity<T: Table>(
    model: &TableModel<T>,
    written: &[usize],
    primary: &[usize],
) -> (Identity, Vec<usize>) {
    let destination = &model.destination;
    let real = model.table().columns();
    let is_exact = |column: &usize| {
        written.contains(column)
            && !(model.seen.omitted[*column] && model.rules.generated_defaults.contains(column))
    };
    let record = match destination.record_columns {
        [topic, Some(partition), Some(offset)] => topic.into_iter().chain([partition, offset]).collect(),
        _ => Vec::new(),
    };
    let is_usable = |columns: &[usize]| !columns.is_empty() && columns.iter().all(is_exact);
    let required =
        model.rules.unique_indexes.iter().filter(|index| index.iter().all(|column| real[*column].not_null));
    let mut candidates = std::iter::once(primary).chain(required.map(Vec::as_slice));

    if model.is_keyed() {
        (Identity::Key, model.key.clone())
    } else if let Some(unique) = candidates.find(|index| is_usable(index)) {
        (Identity::Unique, unique.to_vec())
    } else if is_usable(&record) {
        (Identity::Record, record)
    } else {
        // Moving a field to its own column can change how the remaining fields are printed.
        let may_be_reprinted = |column: &usize| {
            written.len() > 1
                && destination.collecting.get(column).is_some_and(|column| column.has_merge_option)
        };
        (
            Identity::Content,
            written.iter().copied().filter(|column| is_exact(column) && !may_be_reprinted(column)).collect(),
        )
    }
}

/// Returns how the expected value of a column is compared with the stored one.
fn match_rule<T: Table>(model: &TableModel<T>, column: usize) -> ColumnMatchRule {
    let table = model.table();
    let destination = &model.destination;
    match table.class(column) {
        _ if destination.collecting.contains_key(&column) => {
            ColumnMatchRule::CollectedFields { is_merged: destination.collecting[&column].is_merged }
        }
        Some(Class::Json) if !destination.collecting.is_empty() => ColumnMatchRule::Json,
        Some(Class::Decimal) => ColumnMatchRule::Decimal,
        _ if !destination.sums.contains(&column) => ColumnMatchRule::Exact,
        Some(Class::Float) => {
            ColumnMatchRule::FloatSum { tolerance: if table.detail(column).is_single { 1e-4 } else { 1e-9 } }
        }
        _ => ColumnMatchRule::Decimal,
    }
}

/// Returns the number of rows in the real table, and whether its checksum equals that of the scratch table.
pub(super) async fn checksums<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    [real, scratch]: [&D::Table; 2],
    layout: &ComparisonLayout,
) -> Result<(u64, bool), Failure> {
    let columns: Vec<usize> = layout.columns.iter().map(|column| column.index).collect();
    // A new seed for each run means that no pair of rows can collide twice.
    let seed = uuid::Uuid::new_v4().as_fields().0.cast_signed();
    let mut results: Vec<Vec<Option<Vec<u8>>>> = Vec::new();
    for table in [real, scratch] {
        let visit: &mut RowVisitor<'_> =
            &mut |row| results.push(row.iter().map(|cell| cell.map(<[u8]>::to_vec)).collect());
        D::scan(tx, &D::checksum(table, &columns, seed), visit).await?;
    }
    let [of_real, of_scratch] = results.as_slice() else {
        return Err(Failure::fatal("the checksum query did not return one row"));
    };
    let rows = number(of_real.first().and_then(Option::as_deref));
    let rows = rows.ok_or_else(|| Failure::fatal("the checksum query did not return a row count"))?;
    Ok((rows, of_real == of_scratch && of_real.iter().all(Option::is_some)))
}

/// Returns the query that sorts the expected and the stored rows by their identity.
pub(super) fn sorted_rows<D: VerifiableDatabase>(
    model: &TableModel<D::Table>,
    scratch: &D::Table,
    layout: &ComparisonLayout,
) -> String {
    let identity = &layout.columns[..layout.identity_columns];
    let is_integer = |column: &ComparedColumn| model.table().class(column.index) == Some(Class::Integer);
    // Only the database knows which keys are equal, unless they are integers.
    let is_ranked = layout.identity == Identity::Key && !identity.iter().all(is_integer);
    let native = if is_ranked || identity.iter().all(is_integer) { identity } else { &[] };

    let select = |table: &D::Table, notes: &str, violation: &str, is_real: bool| {
        let values = layout.columns.iter().chain(&layout.labels).map(|column| D::text(table, column.index));
        let address = layout
            .address
            .iter()
            .map(|name| if is_real { format!("CAST({name} AS text)") } else { "NULL".to_owned() });
        let values = values.chain(address).enumerate().map(|(nth, text)| format!(", {text} AS c{nth}"));
        let keys = native
            .iter()
            .enumerate()
            .map(|(nth, column)| format!(", {} AS k{nth}", table.quoted(&column.name)));
        format!(
            "SELECT {notes} AS notes, {violation} AS violation{} FROM {}",
            String::from_iter(values.chain(keys)),
            table.sql()
        )
    };

    let violation = match model.rules.checks.join(" AND ") {
        checks if checks.is_empty() => "NULL".to_owned(),
        checks => format!("CASE WHEN NOT ({checks}) THEN 1 END"),
    };
    let expected = select(scratch, &D::text(scratch, model.table().columns().len()), &violation, false);
    let stored = select(model.table(), "NULL", "NULL", true);

    let names = |letter: char, count: usize| Vec::from_iter((0..count).map(|nth| format!("{letter}{nth}")));
    let keys = names('k', native.len()).join(", ");
    let (rank, order) = if is_ranked {
        (format!("DENSE_RANK() OVER (ORDER BY {keys})"), format!("ORDER BY {keys}"))
    } else if identity.is_empty() {
        ("NULL".to_owned(), String::new())
    } else if native.is_empty() {
        let sort_key = |(name, column): (String, &ComparedColumn)| match column.rule {
            ColumnMatchRule::Decimal => D::decimal_sort_key(&name),
            _ => name,
        };
        let sort_keys = Vec::from_iter(names('c', identity.len()).into_iter().zip(identity).map(sort_key));
        ("NULL".to_owned(), format!("ORDER BY {}", D::order(&sort_keys)))
    } else {
        ("NULL".to_owned(), format!("ORDER BY {keys}"))
    };

    let mut list = vec![rank, "notes".to_owned(), "violation".to_owned()];
    list.extend(names('c', layout.columns.len() + layout.labels.len() + layout.address.len()));
    format!("SELECT {} FROM ({expected} UNION ALL {stored}) AS u {order}", list.join(", "))
}
