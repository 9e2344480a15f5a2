//! Suggests the `ALTER TABLE` statement that would widen a column for a value that does not fit. The
//! statement appears in the error message and is never run.
//!
//! Invariant: the suggested type has been checked to accept the value, and the database can convert the
//! column to it.

use oncesink_engine::BadRecord;

use crate::declared::DeclaredColumn;
use crate::dialect::capability::Class;
use crate::dialect::ddl::ColumnChange;
use crate::dialect::types::ColumnType;
use crate::map::row::RowBuilder;
use crate::route::step::RowStep;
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
        let (column, converter, dialect) =
            (&mapping.table.columns()[index], &mapping.converters[index], table_factory.dialect);
        row.encoded(self, index).err()?;
        let (raw, form) = converter.json_and_form(cell, row.arena)?;
        let scale = DeclaredColumn::new("", &column.type_name, dialect).of.number(1).unwrap_or(0);
        let key = mapping.table.primary_key();
        let name = |of: ColumnType| match converter.detail.element {
            Some(_) => of.column_name(true, dialect),
            None if key.contains(&column.name) => {
                of.name_in_key(dialect, dialect.types.key_characters / key.len())
            }
            None => of.name(dialect),
        };
        let takes = |name: &String| {
            table_factory.table_with_column(name).encode(0, Cell::Json(raw), &form, &mut Vec::new()).is_ok()
        };
        let name = wider(converter.class, scale).into_iter().map(name).find(takes)?;
        let advice = (dialect.ddl.widening_advice)(&ColumnChange {
            table: &mapping.table.sql(),
            column: &mapping.table.quoted(&column.name),
            old_column: &mapping.table.quoted(&format!("{}_old", column.name)),
            new_type: &name,
            not_null: column.not_null,
        });
        Some(format!(". {advice}"))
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
