//! Finds the change of type that lets a column hold a value. The statement is never run.
//!
//! Invariant: the new type accepts the value, and every stored value becomes what its record would write to the
//! new column. A widening also keeps the kind of type, so that the values sort and compare as before.

use super::misfit::Misfit;
use crate::declared::DeclaredColumn;
use crate::dialect::capability::Class;
use crate::dialect::types::ColumnType;
use crate::map::mapping::Mapping;
use crate::table::column::Cell;

/// The length that is tried first for a column that needs one. An index has room for three such columns.
const USUAL_LENGTH: usize = 255;

/// A change of type that lets a column hold a value.
#[derive(Clone)]
pub(super) struct TypeChange {
    /// Of two changes to the same column, the one with the higher rank has the wider type.
    pub(super) rank: usize,
    /// What the change does. It follows the word "to".
    pub(super) purpose: String,
    /// The SQL without its last semicolon, or what to do if the database has no statement for the change.
    pub(super) statement: Result<String, String>,
}

impl Mapping {
    /// Returns the change to a wider type of the same kind that accepts a value.
    pub(super) fn widening(&self, misfit: &Misfit) -> Option<TypeChange> {
        let (index, dialect) = (misfit.index, self.table_factory?.dialect);
        let converter = &self.converters[index];
        let size = |type_name: &str| {
            let of = DeclaredColumn::new("", type_name, dialect).of;
            let (precision, scale): (i32, i32) = (of.number(0)?, of.number(1).unwrap_or(0));
            Some((precision - scale, scale))
        };
        let old_type = &self.table.columns()[index].type_name;
        let old_size = size(old_type);

        let mut types = match converter.class {
            Class::Integer | Class::Year => vec![ColumnType::Integer, ColumnType::WideDecimal],
            Class::Unsigned if old_type.starts_with(&ColumnType::Integer.name(dialect)) => {
                vec![ColumnType::WideDecimal]
            }
            Class::Unsigned => vec![ColumnType::Uint64, ColumnType::Integer, ColumnType::WideDecimal],
            Class::Decimal => vec![
                ColumnType::Scaled(None, old_size.map_or(0, |(_, scale)| scale)),
                ColumnType::WideDecimal,
            ],
            Class::Float if dialect.ddl.widens_floats || !converter.detail.is_single => {
                vec![ColumnType::Double]
            }
            Class::Text => vec![ColumnType::Text],
            Class::Bytes => vec![ColumnType::Bytes],
            _ => return None,
        };
        if converter.class == Class::Decimal {
            // More decimal places must not take the room of the digits before the point, or the reverse.
            types.retain(|of| {
                size(&of.name(dialect))
                    .zip(old_size)
                    .is_none_or(|(new, old)| new.0 >= old.0 && new.1 >= old.1)
            });
        }
        // A numeric type that the database lacks would be stored as text.
        types.retain(|of| *of == ColumnType::Text || of.name(dialect) != ColumnType::Text.name(dialect));

        self.type_change(misfit, &types, "widen the column")
    }

    /// Returns the change to another kind of type that accepts a value. Decimals, booleans and
    /// timestamps have none, because the database prints them differently than their records do.
    pub(super) fn conversion(&self, misfit: &Misfit) -> Option<TypeChange> {
        let index = misfit.index;
        let converter = &self.converters[index];
        let (raw, form) = misfit.json()?;

        // Other tables may refer to a key, so it keeps its kind of type unless the sink manages the table.
        let is_key = self.table.primary_key().contains(&self.table.columns()[index].name);
        let is_stored_as_sent =
            !converter.translates_notation() && form.reading.is_none() && !self.merge.sums.contains(&index);
        if (is_key && !self.section.manages()) || !is_stored_as_sent || converter.detail.element.is_some() {
            return None;
        }

        let (of, purpose) = match converter.class {
            Class::Integer | Class::Unsigned | Class::Date | Class::Enum | Class::Uuid
                if raw.starts_with('"') =>
            {
                (ColumnType::Text, "convert the column to text, which changes how it sorts and compares")
            }
            Class::Text
                if raw.starts_with(['{', '['])
                    && !is_key
                    && self.table_factory?.dialect.ddl.converts_to_json =>
            {
                (ColumnType::Json, "convert the column to JSON, in which its strings have quotes")
            }
            _ => return None,
        };
        self.type_change(misfit, &[of], purpose)
    }

    /// Returns the change to the first of these types that accepts a value.
    fn type_change(&self, misfit: &Misfit, types: &[ColumnType], purpose: &str) -> Option<TypeChange> {
        let index = misfit.index;
        let table_factory = self.table_factory?;
        let dialect = table_factory.dialect;
        // The parameters of statements and expressions are not columns.
        let column = self.real_table().columns().get(index).filter(|_| !self.is_statement())?;
        let converter = &self.converters[index];
        let (raw, form) = misfit.json()?;
        // Replacing a domain or another type of the user would drop its rules.
        if table_factory.table_with_column(&column.type_name).detail(0).is_parsed {
            return None;
        }

        let key = self.table.primary_key();
        let is_key = key.contains(&column.name);
        let attributes = self.table.attributes(index);
        let mut lengths = vec![USUAL_LENGTH, dialect.types.key_characters];
        if is_key {
            lengths = vec![dialect.types.key_characters / key.len()];
        }
        let old_length = DeclaredColumn::new("", &column.type_name, dialect).of.number(0);
        let is_shorter = |length: usize| old_length.is_some_and(|old| length < old as usize);

        let names = |of: &ColumnType| match converter.detail.element {
            Some(_) => vec![format!("{}[]", of.name(dialect))],
            None if is_key || attributes.needs_length => {
                let names = lengths.iter().map(|length| (*length, of.name_in_key(dialect, *length)));
                let names = names.filter(|(length, name)| *name == of.name(dialect) || !is_shorter(*length));
                names.map(|(_, name)| name).collect()
            }
            None => vec![of.name(dialect)],
        };
        let candidates = types.iter().flat_map(|of| names(of).into_iter().map(|name| (*of, name)));
        let (rank, (of, name)) = candidates.enumerate().find(|(_, (_, name))| {
            let table = table_factory.table_with_column(name);
            table.encode(0, Cell::Json(raw), form, &mut Vec::new()).is_ok()
        })?;

        let statement = self.type_change_statement(index, &name, of == ColumnType::Json)?;
        let purpose =
            match dialect.ddl.widening_caveat.filter(|_| statement.is_ok() && attributes.others.is_none()) {
                Some(caveat) => format!("{purpose} ({caveat})"),
                None => purpose.to_owned(),
            };
        Some(TypeChange { rank, purpose, statement })
    }
}
