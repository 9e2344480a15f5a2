//! Suggests the `ALTER TABLE` statement that would widen a column for a value that does not fit. The
//! statement appears in the error message and is never run.
//!
//! Invariant: the suggested type has been checked to accept the value, and the database can convert the
//! column to it.

use oncesink_engine::BadRecord;

use super::types::{ColumnType, KEY_CHARACTERS};
use crate::declared::DeclaredColumn;
use crate::map::mapping::Mapping;
use crate::map::row::RowBuilder;
use crate::route::step::RowStep;
use crate::table::capability::{Class, Target};
use crate::table::column::{Cell, Table};

impl<T: Table> RowStep<'_, '_, T> {
    /// Appends the statement that widens the column to a bad record's message, if the sink manages the table.
    #[cold]
    pub(crate) fn with_widening_hint(&self, row: &RowBuilder<'_>, mut bad: Box<BadRecord>) -> Box<BadRecord> {
        let index =
            self.mapping.table.columns().iter().position(|column| Some(&column.name) == bad.column.as_ref());
        bad.message.extend(index.and_then(|index| self.widening_hint(row, index)));
        bad
    }

    fn widening_hint(&self, row: &RowBuilder<'_>, index: usize) -> Option<String> {
        let (mapping, table_factory, cell) = (self.mapping, self.mapping.table_factory?, row.cells[index]?);
        let (column, converter, target) =
            (&mapping.table.columns()[index], &mapping.converters[index], table_factory.target);
        row.encoded(self, index).err()?;
        let (raw, form) = converter.json_and_form(cell, row.arena)?;
        let scale = DeclaredColumn::new("", &column.type_name, target).of.number(1).unwrap_or(0);
        let key = mapping.table.primary_key();
        let name = |of: ColumnType| match converter.detail.element {
            Some(_) => of.name(target) + "[]",
            None if key.contains(&column.name) => of.name_in_key(target, KEY_CHARACTERS / key.len()),
            None => of.name(target),
        };
        let takes = |name: &String| {
            table_factory.table_with_column(name).encode(0, Cell::Json(raw), &form, &mut Vec::new()).is_ok()
        };
        let name = wider(converter.class, scale).into_iter().map(name).find(takes)?;
        Some(statement(mapping, index, &name, target))
    }
}

/// Returns the wider types for a class, starting with the narrowest.
fn wider(class: Class, scale: i32) -> Vec<ColumnType> {
    match class {
        Class::Integer | Class::Year => vec![ColumnType::Integer, ColumnType::AnyDecimal, ColumnType::Text],
        Class::Unsigned => vec![ColumnType::Uint64, ColumnType::AnyDecimal, ColumnType::Text],
        Class::Decimal => vec![ColumnType::Scaled(None, scale), ColumnType::AnyDecimal, ColumnType::Text],
        Class::Float => vec![ColumnType::Double, ColumnType::Text],
        Class::Text | Class::Enum | Class::Set | Class::Uuid | Class::Boolean => vec![ColumnType::Text],
        Class::Bytes => vec![ColumnType::Bytes],
        Class::TimeOfDay => vec![ColumnType::Time],
        Class::Date | Class::WallTime => vec![ColumnType::LocalTimestamp],
        Class::Instant => vec![ColumnType::Instant],
        _ => Vec::new(),
    }
}

fn statement<T: Table>(mapping: &Mapping<T>, index: usize, of: &str, target: Target) -> String {
    let column = &mapping.table.columns()[index];
    let (alter, name) = (format!("ALTER TABLE {}", mapping.table.sql()), mapping.table.quoted(&column.name));
    match target {
        Target::Postgres => format!(". To widen the column: {alter} ALTER COLUMN {name} TYPE {of}"),
        Target::Mysql => {
            let null = if column.not_null { " NOT NULL" } else { "" };
            format!(
                ". To widen the column (add its default and other attributes, or they are lost): {alter} \
                 MODIFY COLUMN {name} {of}{null}"
            )
        }
        Target::Sqlite if column.not_null => {
            format!(". SQLite cannot change a column's type; copy the table into one with {name} {of}")
        }
        Target::Sqlite => {
            let (table, old) = (mapping.table.sql(), mapping.table.quoted(&format!("{}_old", column.name)));
            format!(
                ". To widen the column: BEGIN; {alter} RENAME COLUMN {name} TO {old}; {alter} ADD COLUMN \
                 {name} {of}; UPDATE {table} SET {name} = {old}; {alter} DROP COLUMN {old}; COMMIT"
            )
        }
    }
}
