//! Makes a statement that finds rows by key read and lock only what it needs of a partitioned table.
//!
//! The planner cannot know the partition of a key that comes from a join. It would lock all partitions, charge
//! each key for a search in every one, and then prefer to read the whole table. Planner settings are no
//! remedy, because they would reach the queries of triggers. Instead, the statement says which values of the
//! partition key it has, hides how many keys there are, and makes every other way to a row look costly.
//!
//! These hints affect each other. Check any change with the matrix in `tests/suite/partition_plans.rs`. If a
//! plan needs yet another hint, remove one instead.

use std::collections::BTreeSet;

use oncesink_sql::internal::sink::StepRow;

use super::by_key::{self, column_of};
use super::{BinaryParameter, append_cell};
use crate::catalog::Table;
use crate::changes::TableChanges;
use crate::types::{ColumnType, ScalarType};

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

/// How a statement finds the stored row of each key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LookupForm {
    /// The planner may join the table with the keys.
    Join,
    /// A subquery runs for each key.
    Subquery,
}

/// Returns the condition that the stored row `t` has the key of `k`, for these rows, and adds its parameters.
/// It excludes partitions only if the statement is planned for these parameters.
pub(super) fn same_key(
    table_changes: &TableChanges,
    rows: &[StepRow<'_>],
    form: LookupForm,
    parameters: &mut Vec<BinaryParameter>,
) -> String {
    let table = &*table_changes.table;
    let is_partition_column =
        |column: &usize| table.partitioning.columns.contains(&table.columns[*column].name);
    let partition_columns = Vec::from_iter(table_changes.key.iter().copied().filter(is_partition_column));

    let mut conditions = equalities(table_changes, &partition_columns, form);
    conditions
        .extend(partition_columns.iter().filter_map(|column| has_value_of(table, *column, rows, parameters)));
    conditions.push(cost_for_each_row(&column_of(table, "t")(table_changes.key[0])));
    conditions.join(" AND ")
}

/// Returns a comparison for each column of the key. Two of them list their value in an array.
///
/// - For the first column of the key's index, that rules out a merge join. A partition that was empty when it
///   was analysed could otherwise be read in the order of that index, and compared with every key.
/// - An index on a partition column alone can look as good as that of the key, although many rows share a
///   value, as after an import. Listing the value twice makes the planner expect two rows from that index.
///
/// The server cannot combine an array with another column to choose a partition. With a hash of several
/// columns, it searches all of them. A subquery has no join to rule out, so it lists such a column only for
/// the second reason.
fn equalities(table_changes: &TableChanges, partition_columns: &[usize], form: LookupForm) -> Vec<String> {
    let table = &*table_changes.table;
    let name = |column: usize| &table.columns[column].name;
    let first_indexed = table
        .index_within(&table_changes.key)
        .and_then(<[String]>::first)
        .filter(|first| form == LookupForm::Join || !table.composite_hash_columns.contains(first));

    let has_own_index =
        |column: &usize| table_changes.key.len() > 1 && table.indexed_columns.contains(name(*column));
    let repeated = partition_columns.iter().copied().find(has_own_index);

    let equality = |&column: &usize| {
        let stored = column_of(table, "t")(column);
        let new = column_of(table, "k")(column);
        let can_be_listed = table.column_type(column).is_some_and(is_compared_without_cast);

        if can_be_listed && repeated == Some(column) {
            format!("{stored} = ANY (ARRAY[{new}, {new}])")
        } else if can_be_listed && first_indexed == Some(name(column)) {
            format!("{stored} = ANY (ARRAY[{new}])")
        } else {
            by_key::same_key(table, &[column], column_of(table, "k"))
        }
    };
    table_changes.key.iter().map(equality).collect()
}

/// The server finds no partition through an array that it has to convert first, as one of `varchar`.
fn is_compared_without_cast(column_type: &ColumnType) -> bool {
    sign_bit(column_type).is_some() || (column_type.kind == ScalarType::Text && column_type.element.is_none())
}

/// Returns a condition that holds for every row with a value in this column. Its second branch is then never
/// evaluated, but the planner charges it for each row. That rules out scanning a small partition for each key.
fn cost_for_each_row(column: &str) -> String {
    let costly = (0..3).fold(column.to_owned(), |inner, _| format!("pg_catalog.to_tsvector({inner}::text)"));
    format!("(pg_catalog.num_nulls({column}) = 0 OR {costly} IS NULL)")
}

/// Returns a condition that a column of `t` has one of the values of these rows, or is within their range.
///
/// The condition has three branches, so that no index on its column competes with the index of the key. Such
/// an index can look empty for values that are newer than the statistics. It needs a search for each branch,
/// whereas the key's index is charged at most two, for the repeated value in [`equalities`]. One branch has
/// an array of one value, because Postgres 18 would merge two plain comparisons.
fn has_value_of(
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
        return Some(format!(
            "({stored} = ANY ({list}[]) OR {stored} = {first} OR {stored} = ANY (ARRAY[{first}]))"
        ));
    }

    let (lowest, highest) = range(column_type, &values)?;
    let lowest = bind(single(lowest));
    let highest = bind(single(highest));
    let below_highest = format!("{stored} >= {lowest} AND {stored} < {highest}");
    Some(format!("({below_highest} OR {stored} = {highest} OR {stored} = ANY (ARRAY[{lowest}]))"))
}

/// Returns the lowest and the highest of these values, if their order follows from their bytes.
fn range<'v>(column_type: &ColumnType, values: &BTreeSet<&'v [u8]>) -> Option<(&'v [u8], &'v [u8])> {
    let sign_bit = sign_bit(column_type)?;
    let order = |value: &&'v [u8]| value.split_first().map(|(first, rest)| (first ^ sign_bit, rest));
    Some((values.iter().copied().min_by_key(order)?, values.iter().copied().max_by_key(order)?))
}

/// If the values of a type are sent as big-endian numbers, returns the sign bit of their first byte.
fn sign_bit(column_type: &ColumnType) -> Option<u8> {
    use ScalarType::{BigInt, Date, Integer, SmallInt, Timestamp, TimestampTz, Uuid};

    match column_type.kind {
        _ if column_type.element.is_some() => None,
        SmallInt | Integer | BigInt | Date | Timestamp(_) | TimestampTz(_) => Some(0x80),
        Uuid => Some(0),
        _ => None,
    }
}
