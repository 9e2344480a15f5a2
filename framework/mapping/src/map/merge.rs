//! Implements the options `add`, `newer` and `unknown_fields = "merge:..."`, with which a record does not
//! simply overwrite the existing row.
//!
//! Invariant: two versions compare in the same way within a batch and in the table, so batch boundaries do
//! not affect the result.

use std::cmp::Ordering;

use oncesink_engine::Reason;
use serde::{Deserialize, Serialize};

use super::text_version;
use crate::config::FieldPath;
use crate::convert::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::dialect::capability::Class;
use crate::map::mapping::{Mapping, column_of};
use crate::map::source::ColumnSource;
use crate::value::non_finite::NonFinite;
use crate::value::{self, ConversionError, Value};
use oncesink_engine::internal::path::Path;

/// What a write by key does in addition to setting columns.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MergeRules {
    /// The columns whose values are added to the stored ones. A stored NULL counts as 0.
    pub sums: Vec<usize>,
    /// The version column. A stored row whose version is greater than that of the change is not modified.
    /// Text versions are compared as in [`text_version`].
    pub version: Option<usize>,
    /// The column whose JSON object is merged into the stored one.
    #[doc(hidden)]
    pub fields: Option<usize>,
    /// The unique indexes besides the key through which a write may match a row.
    #[doc(hidden)]
    pub accepted_indexes: Vec<String>,
    /// The columns that are computed by SQL expressions.
    pub(crate) expressions: Vec<crate::map::expression::ColumnExpression>,
}

impl MergeRules {
    pub(crate) fn from_mapping(mapping: &Mapping) -> Result<Self, String> {
        let accepted_indexes = mapping.section.accept_unique_indexes.clone();
        let mut merge = Self { accepted_indexes, fields: mapping.merged_column()?, ..Self::default() };

        for (name, keys) in mapping.section.columns.iter().filter(|(_, keys)| keys.value.add) {
            let column = column_of(&*mapping.table, "columns", name)?;
            let why = if mapping.converters[column].is_number() {
                mapping.table.refuses_sums(column)
            } else {
                Some("add needs a numeric column")
            };
            merge.sums.push(
                check_updatable(mapping, column, why)
                    .map_err(|error| keys.mistake(&format!("columns.{name}: {error}")))?,
            );
        }

        if let Some(newer) = &mapping.section.newer {
            let column = version_column(mapping, &newer.value).and_then(|column| {
                let converter = &mapping.converters[column];
                let orders = converter.is_number()
                    || converter.is_moment()
                    || converter.class == Class::Text
                    || mapping.table.columns()[column].type_name == "pg_lsn";
                let why = if !orders {
                    Some("a version must be a number, a date, a timestamp or text")
                } else if is_binlog_offset(mapping, column) {
                    Some(
                        "the position starts again in each binlog file; use a text column with { from = \
                         [\"value.source.file\", \"value.source.pos\"], join = \":\" }",
                    )
                } else {
                    None
                };
                check_updatable(mapping, column, why)
            });
            merge.version =
                Some(column.map_err(|error| newer.mistake(&format!("newer = {:?}: {error}", newer.value)))?);
        }

        Ok(merge)
    }

    /// Returns the columns whose values are combined with the stored ones.
    pub(crate) fn accumulated_columns(&self) -> impl Iterator<Item = &usize> {
        self.sums.iter().chain(&self.fields)
    }

    /// Returns the version column if it is one of `columns`.
    pub fn version_among(&self, columns: &[usize]) -> Option<usize> {
        self.version.filter(|version| columns.contains(version))
    }
}

/// Returns whether a column holds only the position within a MySQL binlog file.
fn is_binlog_offset(mapping: &Mapping, column: usize) -> bool {
    mapping.section.is_debezium
        && matches!(&mapping.sources[column], Some(ColumnSource::Value(path)) if *path == ["source", "pos"])
}

/// Checks that records can update a column, and returns its index. `against` is a reason to refuse it that
/// the caller has found.
fn check_updatable(mapping: &Mapping, index: usize, against: Option<&str>) -> Result<usize, String> {
    let column = &mapping.table.columns()[index];
    let why = match against {
        _ if mapping.converters[index].detail.element.is_some() => "use a column that holds a single value",
        Some(why) => why,
        None if mapping.key.contains(&index) || column.insert_only => {
            "a key or identity column is never updated; use another column"
        }
        None if matches!(mapping.sources[index], None | Some(ColumnSource::DeleteMark)) => {
            "no field is mapped to it; set its field path in columns"
        }
        None => return Ok(index),
    };
    Err(format!("column {}.{} is {}: {why}", mapping.table.display(), column.name, column.type_name))
}

/// Returns the column that `newer` refers to, either by its name or by the field path that is mapped to it.
fn version_column(mapping: &Mapping, word: &str) -> Result<usize, String> {
    let named = column_of(&*mapping.table, "it is not a field path", word);
    let (Err(_), Ok(place)) = (&named, FieldPath::try_from(word.to_owned())) else { return named };

    if let Some((name, _)) = mapping.section.columns.iter().find(|(_, keys)| keys.value.from.contains(&place))
    {
        return column_of(&*mapping.table, "columns", name);
    }

    let names = match &place {
        // In a flattened event, the top-level fields are those of the row.
        FieldPath::Record(Path::Value(names)) if mapping.section.is_debezium && names.len() == 1 => {
            Some(&names[..])
        }
        place => mapping.in_row(place),
    };
    let field = names
        .filter(|names| names.len() == 1)
        .and_then(|names| mapping.slot_for(&names[0]))
        .map(ColumnSource::Field);
    let found = mapping.sources.iter().position(|source| field.is_some() && *source == field);
    found.ok_or_else(|| {
        format!(
            "no column of {} stores it, so later records cannot be compared with it; set columns.<column> = \
         {word:?}",
            mapping.table.display()
        )
    })
}

/// The version of a record, at the precision with which its column stores it.
#[derive(Clone, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
pub(crate) enum RowVersion {
    Least,
    /// A decimal number in a form that sorts correctly: 1, the number of integer digits, and then all digits,
    /// each multiplied by the sign.
    Digits(Vec<i64>),
    Float(f64),
    Time(i64),
    Text(TextVersion),
    Greatest,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct TextVersion(String);

impl PartialEq for TextVersion {
    fn eq(&self, other: &Self) -> bool {
        text_version::compare(&self.0, &other.0).is_eq()
    }
}

impl PartialOrd for TextVersion {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(text_version::compare(&self.0, &other.0))
    }
}

impl RowVersion {
    pub(crate) fn from_value<'b>(
        value: Value<'b>,
        converter: &ColumnConverter,
        arena: &'b RecordArena,
    ) -> Result<Self, ConversionError> {
        let value = converter.untyped(value, arena);
        let (raw, form) = match (converter.json_and_form(value, arena), value) {
            (Some(text), _) => text,
            (_, Value::NonFinite(NonFinite::Infinity)) => return Ok(Self::Greatest),
            (_, Value::NonFinite(NonFinite::MinusInfinity)) => return Ok(Self::Least),
            (_, Value::Invalid(fault)) => return Err(fault.clone()),
            _ => return Err(ConversionError::new(Reason::WrongType, "a value that cannot be ordered")),
        };

        Ok(match converter.class {
            Class::Instant => Self::Time(value::instant(raw, converter.detail.digits, &form)?),
            Class::WallTime => Self::Time(value::wall(raw, converter.detail.digits, &form)?),
            Class::Date => Self::Time(value::date(raw, &form)?),
            Class::Float => Self::Float(value::double(&value::number(raw)?)?),
            Class::Text if value::Decimal::parse(raw).is_some() => Self::Text(TextVersion(raw.to_owned())),
            // The only parsed type that can be a version is pg_lsn.
            class if class == Class::Text || converter.detail.is_parsed => {
                Self::Text(TextVersion(value::text(raw)?.into_owned()))
            }
            _ => {
                let text = value::number(raw)?;
                let number = value::decimal(&text)?;
                let (Some(high), Some(low)) = (number.integer_digits(), number.fraction_digits()) else {
                    return Ok(Self::Digits(vec![0]));
                };
                let digits = (-low..high).rev().map(|power| i64::from(number.digit(power)));
                let sign = if number.negative { -1 } else { 1 };
                // The final -1 marks the end of the digits, so that -1.2 sorts after -1.25.
                Self::Digits(
                    [1, high].into_iter().chain(digits).chain([-1]).map(|part| part * sign).collect(),
                )
            }
        })
    }

    /// Returns whether this is the placeholder that Debezium puts in `before` for a NOT NULL column that is
    /// missing from the source's log.
    pub(crate) fn is_placeholder(&self) -> bool {
        match self {
            Self::Text(text) => text.0.is_empty(),
            _ => [Self::Digits(vec![0]), Self::Float(0.0), Self::Time(0)].contains(self),
        }
    }
}
