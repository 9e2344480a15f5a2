//! Makes a statement that finds rows by key read and lock only what it needs of a partitioned table.
//!
//! The planner cannot know the partition of a key that comes from a join. It would lock all partitions, charge
//! each key for a search in every one, and then prefer to read the whole table. Planner settings are no
//! remedy, because they would reach the queries of triggers. Instead, the statement says which values of the
//! partition key it has, and hides how many keys there are.

use std::collections::BTreeSet;

use oncesink_sql::internal::sink::StepRow;

use super::by_key::column_of;
use super::{BinaryParameter, append_cell};
use crate::catalog::{ColumnType, ScalarType, Table};

/// Up to this many values of a column are listed. The planner examines each of them for each partition that
/// remains, so more values are replaced by their range.
const LISTED_VALUES_MAX: usize = 64;

/// Wraps a FROM item, so that the planner expects one row from it and searches the index for each.
///
/// Both conditions always hold, but each is estimated to keep one row in 200.
pub(super) fn as_single_row(from: &str) -> String {
    format!(
        "(SELECT * FROM {from} AS s (first) \
          WHERE pg_catalog.num_nulls(first) / 2 = 0 AND pg_catalog.num_nonnulls(first) / 2 = 0)"
    )
}

/// Returns conditions on the table `t` that hold for the keys of these rows, and adds their parameters. Each
/// begins with AND. They exclude partitions only if the statement is planned for its parameters.
pub(super) fn conditions(
    table: &Table,
    rows: &[StepRow<'_>],
    parameters: &mut Vec<BinaryParameter>,
) -> String {
    let is_partition_column =
        |column: &usize| table.partitioning.columns.contains(&table.columns[*column].name);
    let columns = (0..table.columns.len()).filter(is_partition_column);
    columns.filter_map(|column| condition(table, column, rows, parameters)).collect()
}

/// The condition has two branches, so that no index on its column competes with the index of the key.
fn condition(
    table: &Table,
    column: usize,
    rows: &[StepRow<'_>],
    parameters: &mut Vec<BinaryParameter>,
) -> Option<String> {
    let column_type = table.column_type(column).filter(|of| of.cast.is_none() && of.array_oid != 0)?;
    let values = rows.iter().map(|row| row.cell(column)).collect::<Option<BTreeSet<&[u8]>>>()?;
    let stored = column_of(table, "t")(column);

    let mut bind = |parameter| {
        parameters.push(parameter);
        format!("${}::{}", parameters.len(), column_type.sql)
    };
    let single = |value| BinaryParameter::value(column_type.oid, Some(value));

    if values.len() <= LISTED_VALUES_MAX {
        let mut array = BinaryParameter::array(column_type.array_oid, column_type.oid, values.len());
        values.iter().for_each(|value| append_cell(Some(value), &mut array.bytes));

        let list = bind(array);
        let first = bind(single(values.first()?));
        return Some(format!(" AND ({stored} = ANY ({list}[]) OR {stored} = {first})"));
    }

    let (lowest, highest) = range(column_type, &values)?;
    let lowest = bind(single(lowest));
    let highest = bind(single(highest));
    Some(format!(" AND ({stored} >= {lowest} AND {stored} < {highest} OR {stored} = {highest})"))
}

/// Returns the lowest and the highest of these values, if their order follows from their bytes.
fn range<'v>(column_type: &ColumnType, values: &BTreeSet<&'v [u8]>) -> Option<(&'v [u8], &'v [u8])> {
    use ScalarType::{BigInt, Date, Integer, SmallInt, Timestamp, TimestampTz, Uuid};

    let sign_bit = match column_type.kind {
        SmallInt | Integer | BigInt | Date | Timestamp(_) | TimestampTz(_) => 0x80,
        Uuid => 0,
        _ => return None,
    };
    let order = |value: &&'v [u8]| value.split_first().map(|(first, rest)| (first ^ sign_bit, rest));
    Some((values.iter().copied().min_by_key(order)?, values.iter().copied().max_by_key(order)?))
}
