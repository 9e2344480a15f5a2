//! Assembles one statement from SQL fragments and the values of rows.
//!
//! Invariant: the text contains only quoted catalog names, the expressions from the configuration,
//! placeholders and the literals of [`EncodedParameter::append_literal`].

use std::fmt::{self, Write};

use oncesink_sql::internal::dialect::MYSQL_TEXT_FUNCTIONS;
use oncesink_sql::internal::sink::StepRow;
use oncesink_sql::internal::text_version;

use crate::catalog::Table;
use crate::changes::TableChanges;
use crate::store::script::Command;
use crate::types::ColumnType;
use crate::value::EncodedParameter;
use crate::{custom_sql, quote};

pub(super) struct SqlBuilder<'p> {
    pub(super) table_changes: &'p TableChanges,
    pub(super) command: Command<'p>,
    /// Whether the values to store are bound as parameters. Keys in conditions are always literals.
    binds: bool,
}

impl<'p> SqlBuilder<'p> {
    pub(super) fn new(table_changes: &'p TableChanges, binds: bool) -> Self {
        Self { table_changes, command: Command::query(""), binds }
    }

    pub(super) fn push(&mut self, text: &str) {
        self.command.text.push_str(text);
    }

    /// Makes `write!` work without a result, since writing to a String cannot fail.
    pub(super) fn write_fmt(&mut self, text: fmt::Arguments<'_>) {
        let _ = self.command.text.write_fmt(text);
    }

    /// Appends items with a separator between them.
    pub(super) fn list<T>(
        &mut self,
        separator: &str,
        items: impl IntoIterator<Item = T>,
        mut append: impl FnMut(&mut Self, T),
    ) {
        for (nth, item) in items.into_iter().enumerate() {
            if nth > 0 {
                self.push(separator);
            }
            append(self, item);
        }
    }

    /// Appends a value to store in a column.
    pub(super) fn cell(&mut self, column: usize, cell: Option<&'p [u8]>) {
        let value = EncodedParameter { wire: self.table_changes.table.wire_types[column], cell };
        if self.binds {
            self.push("?");
            self.command.parameters.push(value);
        } else {
            value.append_literal(&mut self.command.text);
        }
    }

    /// Appends what a row stores in a column, which is its value or the column's expression.
    pub(super) fn value(&mut self, row: StepRow<'p>, column: usize) {
        let Some(expression) = self.table_changes.changes.merge().expression(column) else {
            return self.cell(column, row.cell(column));
        };

        // An enum or a set would take a number for a position, and a JSON column rejects one.
        let takes_number = match self.table_changes.table.kind(column) {
            Some(ColumnType::Enum(_) | ColumnType::Set(_)) => false,
            Some(ColumnType::Json { .. }) => !expression.begins_with_default(),
            _ => true,
        };

        let mut occurrence = 0;
        let text = expression.sql(|parameter| {
            // A null is cast to text, which would make the default beside it text too. Elsewhere the cast
            // must stay, because many text functions reject a bare NULL as a binary string.
            let is_bare_null =
                takes_number && row.cell(parameter).is_none() && expression.defaults_to_number(occurrence);
            occurrence += 1;
            if is_bare_null {
                return "NULL".to_owned();
            }

            let start = self.command.text.len();
            self.parameter(row, parameter);
            self.command.text.split_off(start)
        });
        self.push(&text);
    }

    /// Appends a parameter of an expression or a custom statement. MySQL does not report the types of
    /// parameters, so each one is cast to the type that its value has.
    pub(super) fn parameter(&mut self, row: StepRow<'p>, column: usize) {
        let cell = row.cell(column);
        let (type_name, bytes) = custom_sql::typed(&self.table_changes.table, column, cell);
        self.push(" CAST(");
        self.cell(column, cell.and(Some(bytes)));
        write!(self, " AS {type_name})");
    }

    /// Appends a value to compare or combine with its column. Decimals and documents are sent as text and
    /// must be cast. The server would otherwise convert the column's value to a double or a text.
    pub(super) fn operand(&mut self, row: StepRow<'_>, column: usize) {
        let table = &self.table_changes.table;
        let cast = match table.kind(column) {
            Some(ColumnType::Decimal { bounds, .. }) => {
                Some(format!("DECIMAL({},{})", bounds.precision, bounds.scale))
            }
            Some(ColumnType::Json { native: true }) => Some("JSON".to_owned()),
            _ => None,
        };
        if cast.is_some() {
            self.push("CAST(");
        }
        let value = EncodedParameter { wire: table.wire_types[column], cell: row.cell(column) };
        value.append_literal(&mut self.command.text);
        if let Some(cast) = cast {
            write!(self, " AS {cast})");
        }
    }
}

/// Returns the quoted name of a column.
pub(super) fn name(table: &Table, column: usize) -> String {
    quote::identifier(&table.columns[column].name)
}

/// Adapts a column's value for a branch of IF or CASE, so that it cannot change on the way.
pub(super) fn branch(table: &Table, column: usize, value: &str) -> String {
    match table.kind(column) {
        // A bit field would become the text of its number.
        Some(ColumnType::Bits(_)) => format!("{value} + 0"),
        // MariaDB would silently turn a stored zero date into NULL. As a text, it causes an error.
        Some(ColumnType::Date | ColumnType::Datetime(_) | ColumnType::Timestamp { .. }) => {
            format!("CONCAT({value})")
        }
        _ => value.to_owned(),
    }
}

/// Returns the condition that the version `new` is not older than the stored one.
pub(super) fn not_older(table: &Table, column: usize, new: &str) -> String {
    let stored = name(table, column);
    let is_older = if is_text(table, column) {
        text_version::greater_in_sql(MYSQL_TEXT_FUNCTIONS, &format!("{}.{stored}", table.sql()), new)
    } else {
        format!("{stored} > {new}")
    };
    format!("({is_older}) IS NOT TRUE")
}

pub(super) fn is_text(table: &Table, column: usize) -> bool {
    matches!(table.kind(column), Some(ColumnType::Text(_)))
}
