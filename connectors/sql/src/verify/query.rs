//! Chooses the columns by which a table is compared, and runs the queries of the comparison.

use std::collections::BTreeSet;

use oncesink_engine::Failure;
use oncesink_mapping::internal::RECORD_COLUMNS;

use super::compare::{ColumnMatchRule, ComparedColumn, ComparisonLayout, ComparisonSide, TableComparison};
use super::doubts::TableReplayFacts;
use super::{RowVisitor, VerifiableDatabase};
use crate::plan::Table;
use crate::plan::capability::Class;

/// Returns the columns that records have written, with those that identify a row first.
pub(super) fn layout<T: Table>(evidence: &TableReplayFacts<'_, T>) -> ComparisonLayout {
    let TableReplayFacts { destination, usage, .. } = evidence;
    let table = &*destination.table;
    let real = table.columns();
    let filled = evidence.filled_columns();
    let is_compared = |column: &usize| *column < real.len() && !destination.computed.contains(column);
    let written: Vec<usize> = usage.written.iter().copied().filter(is_compared).collect();
    let is_exact = |column: &usize| written.contains(column) && !filled.contains(column);

    let position = |name: &String| real.iter().position(|column| column.name == *name);
    let primary: Vec<usize> = table.primary_key().iter().filter_map(position).collect();
    let record = match destination.record_columns {
        [topic, Some(partition), Some(offset)] => topic.into_iter().chain([partition, offset]).collect(),
        _ => Vec::new(),
    };
    let candidates = destination.keys.iter().chain([&primary, &record]).chain(&destination.replace_keys);
    let key = candidates.into_iter().find(|key| !key.is_empty() && key.iter().all(is_exact));
    let identity = key.cloned().unwrap_or_else(|| written.iter().copied().filter(is_exact).collect());

    let rule = |column: usize| match table.class(column) {
        Some(Class::Float) if destination.sums.contains(&column) => {
            ColumnMatchRule::FloatSum { tolerance: if table.detail(column).is_single { 1e-4 } else { 1e-9 } }
        }
        _ if destination.sums.contains(&column) => ColumnMatchRule::ExactSum,
        _ if filled.contains(&column) && !usage.nulled.contains(&column) => ColumnMatchRule::NullIsFilled,
        _ => ColumnMatchRule::Exact,
    };
    let column =
        |index: &usize| ComparedColumn { index: *index, name: real[*index].name.clone(), rule: rule(*index) };
    let others = written.iter().filter(|index| !identity.contains(index));
    ComparisonLayout {
        columns: identity.iter().chain(others).map(column).collect(),
        identity: identity.len(),
        has_key: key.is_some(),
        labels: primary.iter().filter(|_| key.is_none()).map(column).collect(),
        record_columns: destination.record_columns,
        ignores_extra_rows: destination.only_updates,
        has_deletes: usage.has_deletes,
    }
}

/// Returns the names of the columns that are neither compared nor computed by an expression.
pub(super) fn unwritten_columns<T: Table>(
    table: &T,
    layout: &ComparisonLayout,
    computed: &BTreeSet<usize>,
) -> Vec<String> {
    let mut written = computed.clone();
    written.extend(layout.columns.iter().map(|column| column.index));
    let columns = table.columns().iter().enumerate();
    columns.filter(|(index, _)| !written.contains(index)).map(|(_, column)| column.name.clone()).collect()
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
    let rows = super::compare::number(of_real.first().and_then(Option::as_deref));
    let rows = rows.ok_or_else(|| Failure::fatal("the checksum query did not return a row count"))?;
    Ok((rows, of_real == of_scratch && of_real.iter().all(Option::is_some)))
}

/// Lets the database sort the rows of the tables by their identity, and passes them to the comparison.
pub(super) async fn rows<D: VerifiableDatabase>(
    tx: &mut D::Tx,
    tables: &[(ComparisonSide, &D::Table)],
    comparison: &mut TableComparison<'_>,
) -> Result<(), Failure> {
    let layout = comparison.layout;
    let select = |(side, table): &(ComparisonSide, &D::Table)| {
        let first_record_column = table.columns().len().saturating_sub(RECORD_COLUMNS.len());
        let record = (0..RECORD_COLUMNS.len()).map(|nth| match side {
            ComparisonSide::Stored => "''".to_owned(),
            ComparisonSide::Expected | ComparisonSide::Reversed => D::text(table, first_record_column + nth),
        });
        let values = layout.columns.iter().chain(&layout.labels).map(|column| D::text(table, column.index));
        let record = record.enumerate().map(|(nth, text)| format!(", {text} AS r{nth}"));
        let values = values.enumerate().map(|(nth, text)| format!(", {text} AS c{nth}"));
        let list: String = record.chain(values).collect();
        format!("SELECT {} AS side{list} FROM {}", *side as u8, table.sql())
    };
    let union = tables.iter().map(select).collect::<Vec<_>>().join(" UNION ALL ");
    let identity: Vec<String> = (0..layout.identity).map(|nth| format!("c{nth}")).collect();
    let order =
        if identity.is_empty() { String::new() } else { format!(" ORDER BY {}", D::order(&identity)) };
    D::scan(tx, &format!("SELECT * FROM ({union}) AS u{order}"), &mut |row| comparison.push(row)).await?;
    comparison.end_group();
    Ok(())
}
