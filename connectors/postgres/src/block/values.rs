//! Collects the values of a block, and binds them to cursors.
//!
//! The cursor `oncesink_values` has one row: the program, and a *pool* for each type, which is an array of all
//! values of that type. An array cannot be an element of another, so each array is a row of the cursor
//! `oncesink_arrays`, which has a column for each type.

use std::collections::BTreeMap;

use crate::catalog::Table;
use crate::statement::{BinaryParameter, BoundStatement, StatementReuse, append_cell};
use crate::types::{ColumnType, ScalarType};

/// The place of a column that the row omits. Like [`NULL`], it is outside every pool, and so reads as NULL.
pub(super) const OMITTED: i32 = 0;
/// The place of a NULL.
pub(super) const NULL: i32 = -1;

/// Types with a lower OID are built in, so every role may name them.
const FIRST_USER_OID: u32 = 10_000;

const INTEGER: PoolType<'static> = PoolType { sql: "pg_catalog.int4", oid: 23, array_oid: 1007 };
const TEXT: PoolType<'static> = PoolType { sql: "pg_catalog.text", oid: 25, array_oid: 1009 };

/// Where the values of a column are.
#[derive(Clone, Copy, Debug)]
pub(super) enum Storage {
    /// The index of a pool.
    Pool(usize),
    /// The index of a column of `oncesink_arrays`.
    Arrays(usize),
}

#[derive(Clone, Copy)]
struct PoolType<'c> {
    sql: &'c str,
    oid: u32,
    array_oid: u32,
}

#[derive(Default)]
pub(super) struct Values<'c> {
    pools: Vec<(PoolType<'c>, Vec<&'c [u8]>)>,
    array_types: Vec<u32>,
    /// Each array with the index of its type.
    arrays: Vec<(usize, &'c [u8])>,
}

impl<'c> Values<'c> {
    /// Creates a pool for each built-in type of these tables, so that the text of the cursor does not depend
    /// on the fields that the records have.
    pub(super) fn for_tables(tables: impl Iterator<Item = &'c Table>) -> Self {
        let types: BTreeMap<u32, &ColumnType> = tables
            .flat_map(|table| (0..table.columns.len()).filter_map(|column| table.column_type(column)))
            .filter(|column_type| (1..FIRST_USER_OID).contains(&column_type.array_oid))
            .map(|column_type| (column_type.oid, column_type))
            .collect();
        let mut values = Self::default();
        for column_type in types.into_values() {
            values.storage(column_type);
        }
        values
    }

    /// Returns where the values of this type go.
    pub(super) fn storage(&mut self, column_type: &'c ColumnType) -> Storage {
        let &ColumnType { oid, array_oid, kind, .. } = column_type;
        if array_oid == 0 {
            let known = self.array_types.iter().position(|other| *other == oid);
            return Storage::Arrays(known.unwrap_or_else(|| {
                self.array_types.push(oid);
                self.array_types.len() - 1
            }));
        }
        // An enum label is sent as text, so that an unknown one fails only its own step.
        let pool =
            if kind == ScalarType::Label { TEXT } else { PoolType { sql: &column_type.sql, oid, array_oid } };
        let known = self.pools.iter().position(|(other, _)| other.oid == pool.oid);
        Storage::Pool(known.unwrap_or_else(|| {
            self.pools.push((pool, Vec::new()));
            self.pools.len() - 1
        }))
    }

    /// Adds a value and returns its place, which counts from 1.
    pub(super) fn add(&mut self, storage: Storage, value: &'c [u8]) -> i32 {
        match storage {
            Storage::Pool(pool) => {
                self.pools[pool].1.push(value);
                self.pools[pool].1.len() as i32
            }
            Storage::Arrays(column) => {
                self.arrays.push((column, value));
                self.arrays.len() as i32
            }
        }
    }

    /// Returns the element type of each pool.
    pub(super) fn pool_types(&self) -> Vec<String> {
        self.pools.iter().map(|(pool, _)| pool.sql.to_owned()).collect()
    }

    /// Returns the statements that declare the cursors. The second is left out if there are no arrays.
    pub(super) fn cursors(&self, program: &[i32]) -> Vec<BoundStatement> {
        let sql = "DECLARE oncesink_values NO SCROLL CURSOR FOR SELECT ".to_owned();
        let mut cursor = BoundStatement { sql, parameters: Vec::new(), prepared: StatementReuse::Named };
        select_array(
            &mut cursor,
            INTEGER,
            &Vec::from_iter(program.iter().map(|number| number.to_be_bytes())),
        );
        self.pools.iter().for_each(|(pool, values)| select_array(&mut cursor, *pool, values));
        [cursor].into_iter().chain((!self.arrays.is_empty()).then(|| self.array_cursor())).collect()
    }

    fn array_cursor(&self) -> BoundStatement {
        let mut rows = Vec::new();
        let mut parameters = Vec::new();
        for (column, value) in &self.arrays {
            parameters.push(BinaryParameter::value(self.array_types[*column], Some(value)));
            let (before, after) =
                ("NULL, ".repeat(*column), ", NULL".repeat(self.array_types.len() - column - 1));
            rows.push(format!("({before}${}{after})", parameters.len()));
        }
        let sql = format!("DECLARE oncesink_arrays SCROLL CURSOR FOR VALUES {}", rows.join(", "));
        BoundStatement { sql, parameters, prepared: StatementReuse::Once }
    }
}

/// Appends an array parameter to a select list.
fn select_array(select: &mut BoundStatement, pool: PoolType<'_>, values: &[impl AsRef<[u8]>]) {
    let mut array = BinaryParameter::array(pool.array_oid, pool.oid, values.len());
    values.iter().for_each(|value| append_cell(Some(value.as_ref()), &mut array.bytes));
    let separator = if select.parameters.is_empty() { "" } else { ", " };
    select.parameters.push(array);
    select.sql += &format!("{separator}${}::{}[]", select.parameters.len(), pool.sql);
}
