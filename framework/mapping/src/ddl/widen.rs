//! Advises on a value that does not fit its column. The first advice is the statement that widens the column,
//! because it loses nothing. An option that converts the value comes second. The statement is never run.
//!
//! Invariant: the suggested type has been checked to accept the value, and the database can convert the
//! column to it.

use oncesink_engine::{BadRecord, Reason};

use crate::declared::DeclaredColumn;
use crate::dialect::SqlDialect;
use crate::dialect::capability::Class;
use crate::dialect::ddl::ColumnChange;
use crate::dialect::types::ColumnType;
use crate::map::row::RowBuilder;
use crate::route::step::{RowAction, RowStep};
use crate::table::column::{Cell, Table};
use crate::value;

/// The number of columns for which one message has advice. `check` prints the statements for all of them.
const ADVISED_COLUMNS_MAX: usize = 3;

/// A change of type that lets a column hold a value.
#[derive(Clone)]
pub(super) struct Widening {
    /// Of two changes to the same column, the one with the higher rank has the wider type.
    pub(super) rank: usize,
    /// The SQL without its last semicolon, or what to do if the database has no statement for the change.
    pub(super) statement: Result<String, String>,
}

impl<T: Table> RowStep<'_, '_, T> {
    /// Appends advice to the message of a record that is bad because of a value.
    #[cold]
    pub(crate) fn with_advice(&self, row: &RowBuilder<'_>, mut bad: Box<BadRecord>) -> Box<BadRecord> {
        let columns = self.mapping.table.columns();
        let reports_all_fields = self.action == RowAction::Write && RowBuilder::is_readable_after(&bad);
        let reported = (0..columns.len())
            .filter(|index| reports_all_fields || bad.column.as_ref() == Some(&columns[*index].name));
        let advice = reported.filter_map(|index| self.advice(row, index)).take(ADVISED_COLUMNS_MAX);
        let advice: String = advice.collect();
        bad.message += &advice;
        bad
    }

    fn advice(&self, row: &RowBuilder<'_>, index: usize) -> Option<String> {
        let reason = row.encoded(self, index).err()?.reason;
        let caveat = self.mapping.table.dialect().and_then(|dialect| dialect.ddl.widening_caveat);
        let widening = self.widening(row, index).map(|widening| match (widening.statement, caveat) {
            (Ok(sql), Some(caveat)) => format!("To widen the column ({caveat}): {sql}"),
            (Ok(sql), None) => format!("To widen the column: {sql}"),
            (Err(instruction), _) => instruction,
        });
        let name = &self.mapping.table.columns()[index].name;
        let option = self.converting_option(row, index, reason);
        let option = option.map(|(purpose, option)| format!("{purpose}, set {option} for {name}"));
        match (widening, option) {
            (Some(widening), Some(option)) => Some(format!(". {widening}; or, to {option}")),
            (Some(widening), None) => Some(format!(". {widening}")),
            (None, option) => Some(format!(". To {}", option?)),
        }
    }

    /// Returns what an option of the column could do with the value, and that option.
    fn converting_option(
        &self,
        row: &RowBuilder<'_>,
        index: usize,
        reason: Reason,
    ) -> Option<(&'static str, &'static str)> {
        const OTHER_FORMAT: &str = "read another format";
        let converter = &self.mapping.converters[index];
        if reason == Reason::Inexact && converter.can_round() && !converter.rounds {
            return Some(("round the number", "round = true"));
        }
        let (raw, form) = converter.json_and_form(row.cells[index]?, row.arena)?;
        let is_timestamp = value::wall(raw, 6, &form).is_ok();
        Some(match (converter.class, reason) {
            (Class::Text | Class::FoldedText, Reason::WrongType)
                if raw.starts_with(['{', '[']) && converter.detail.element.is_none() =>
            {
                ("store each value as JSON text", "as = \"json-text\"")
            }
            (Class::Date, Reason::NotATime | Reason::Inexact) if is_timestamp => {
                ("keep only the day", "as = \"date\"")
            }
            _ if reason != Reason::NotATime || is_timestamp || !raw.starts_with('"') => return None,
            (Class::Date, _) => {
                (OTHER_FORMAT, "timestamp_converter = { target = \"date\", format = \"...\" }")
            }
            (Class::TimeOfDay, _) => {
                (OTHER_FORMAT, "timestamp_converter = { target = \"time\", format = \"...\" }")
            }
            (Class::WallTime | Class::Instant, _) => {
                (OTHER_FORMAT, "timestamp_converter = { target = \"timestamp\", format = \"...\" }")
            }
            _ => return None,
        })
    }

    /// Returns the change that a column needs for the row's value, or `None` if the value fits or no type helps.
    pub(super) fn widening(&self, row: &RowBuilder<'_>, index: usize) -> Option<Widening> {
        let mapping = self.mapping;
        let table_factory = mapping.table_factory?;
        let dialect = table_factory.dialect;
        // The parameters of statements and expressions are not columns.
        let column = mapping.real_table().columns().get(index).filter(|_| !mapping.is_statement())?;
        let converter = &mapping.converters[index];
        row.encoded(self, index).err()?;
        let (raw, form) = converter.json_and_form(row.cells[index]?, row.arena)?;
        // Replacing a domain or another type of the user would drop its rules.
        if table_factory.table_with_column(&column.type_name).detail(0).is_parsed {
            return None;
        }
        let scale = DeclaredColumn::new("", &column.type_name, dialect).of.number(1).unwrap_or(0);
        let key = mapping.table.primary_key();
        let is_key = key.contains(&column.name);
        let name = |of: ColumnType| match converter.detail.element {
            Some(_) => of.column_name(true, dialect),
            None if is_key => of.name_in_key(dialect, dialect.types.key_characters / key.len()),
            None => of.name(dialect),
        };
        let suits = |of: ColumnType| match of {
            // Other tables may refer to a key, so it keeps its kind of type unless the sink manages the table.
            ColumnType::Text if is_key && !mapping.section.manages() => converter.class == Class::Text,
            // A time that only lacks its zone or its unit needs an option, and not a text column.
            ColumnType::Text if converter.is_time() => {
                raw.starts_with('"') && form.reading.is_none() && value::wall(raw, 6, &form).is_err()
            }
            ColumnType::Json => {
                raw.starts_with(['{', '['])
                    && converter.detail.element.is_none()
                    && !converter.is_time()
                    && !is_key
            }
            _ => true,
        };
        let takes = |of: ColumnType| {
            let table = table_factory.table_with_column(&name(of));
            table.encode(0, Cell::Json(raw), &form, &mut Vec::new()).is_ok()
        };
        let mut candidates = wider(converter.class, scale, dialect).into_iter().enumerate();
        let (rank, of) = candidates.find(|(_, of)| suits(*of) && takes(*of))?;
        let statement = (dialect.ddl.widening_statement)(&ColumnChange {
            table: &mapping.table.sql(),
            column: &mapping.table.quoted(&column.name),
            old_column: &mapping.table.quoted(&format!("{}_old", column.name)),
            new_type: &name(of),
            not_null: column.not_null,
            becomes_json: of == ColumnType::Json,
        });
        Some(Widening { rank, statement })
    }
}

/// Returns the wider types for a class, starting with the narrowest.
fn wider(class: Class, scale: i32, dialect: &SqlDialect) -> Vec<ColumnType> {
    let mut types = match class {
        Class::Integer | Class::Year => vec![ColumnType::Integer, ColumnType::WideDecimal],
        Class::Unsigned => vec![ColumnType::Uint64, ColumnType::WideDecimal],
        Class::Decimal => vec![ColumnType::Scaled(None, scale), ColumnType::WideDecimal],
        Class::Float => vec![ColumnType::Double],
        Class::Text | Class::Enum | Class::Set | Class::Uuid | Class::Boolean => Vec::new(),
        Class::TimeOfDay => vec![ColumnType::Time],
        Class::Date | Class::WallTime => vec![ColumnType::LocalTimestamp],
        Class::Instant => vec![ColumnType::Instant],
        Class::Bytes => return vec![ColumnType::Bytes],
        _ => return Vec::new(),
    };
    // A numeric type that the database lacks is stored as text, which must remain the last resort.
    types.retain(|of| of.name(dialect) != ColumnType::Text.name(dialect));
    types.push(ColumnType::Text);
    types.extend(dialect.ddl.widens_to_json.then_some(ColumnType::Json));
    types
}
