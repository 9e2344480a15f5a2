//! Parses the option `columns.<column>`. Its value is a field path, a list of field paths, or a table with
//! options such as `from` and `as`.

use std::fmt;

use serde::Deserialize;
use serde::de::value::SeqAccessDeserializer;
use serde::de::{self, Deserializer, MapAccess, SeqAccess, Visitor};

use super::field_path::FieldPath;
use super::quoting::toml_string;
use crate::convert::options::ValueConversion;
use crate::convert::timestamp_converter::TimestampConverter;
use crate::dialect::operands::ParameterUse;
use crate::value::ValueInterpretation;
use crate::value::time_format::TimeFormat;

/// The options of one column, or of one parameter of a custom statement.
#[derive(Clone, Debug, Default)]
pub(crate) struct ColumnOptions {
    /// The field paths to read, of which the first that a record has is used. If the list is empty, the field
    /// with the column's name is read.
    pub(crate) from: Vec<FieldPath>,
    /// The separator with which all of `from` are joined into one text.
    pub(crate) join: Option<String>,
    /// Whether a null in `from` gives way to a later field path. If this is not set, it does not, but a null
    /// that hides a value causes a warning.
    pub(crate) coalesce: Option<bool>,
    /// The JSON value to write for every record.
    pub(crate) constant: Option<String>,
    pub(crate) reading: Option<ValueInterpretation>,
    pub(crate) conversion: Option<ValueConversion>,
    /// Whether `as` begins with `decoded-`, which confirms that the column has no undecoded values.
    pub(crate) confirms_decoding: bool,
    /// The labels of the source's `enum` or `set`, in their order.
    pub(crate) labels: Vec<String>,
    /// Whether the value is added to the stored one.
    pub(crate) add: bool,
    /// Whether a record that lacks the field gives NULL. It overrides the option of the table mapping.
    pub(crate) optional: Option<bool>,
    /// The entries of `exclude` whose fields this column stores nevertheless.
    pub(crate) keep: Vec<String>,
    /// Overrides the option `round` of the table mapping.
    pub(crate) round: Option<bool>,
    pub(crate) time_format: Option<TimeFormat>,
    pub(crate) timestamp_converter: Option<Box<TimestampConverter>>,
    /// The SQL expression that computes the column. The other options then describe the parameter that has
    /// the name of the column.
    pub(crate) sql: Option<String>,
    /// For the parameter of an expression, the name by which its field is found.
    pub(crate) field: Option<String>,
    /// For the parameter of an expression, how the expression uses it.
    pub(crate) usage: ParameterUse,
    /// The options as TOML, for messages that print the entry. It is empty if one of them cannot be printed.
    pub(crate) written: Vec<String>,
}

impl ColumnOptions {
    fn of_paths<E: de::Error>(paths: Vec<String>) -> Result<Self, E> {
        let from = places(paths)?;
        Ok(Self { written: vec![written_paths(&from)], from, ..Self::default() })
    }

    /// Returns whether the options specify the source of the column's values.
    pub(crate) fn has_source(&self) -> bool {
        !self.from.is_empty() || self.constant.is_some()
    }

    /// Returns whether the entry itself has `optional = true`.
    pub(crate) fn is_optional(&self) -> bool {
        self.optional == Some(true)
    }

    /// Returns whether the entry has only `round` or `as = "number"`. These accept more numbers, and a table
    /// is not harmed if they do not apply to it.
    pub(crate) fn only_accepts_numbers(&self) -> bool {
        let is_such = |option: &String| option.starts_with("round = ") || option == "as = \"number\"";
        !self.written.is_empty() && self.written.iter().all(is_such)
    }

    /// Returns whether any option says where the value comes from or how it is read.
    pub(crate) fn describes_value(&self) -> bool {
        self.has_source()
            || self.reading.is_some()
            || self.conversion.is_some()
            || self.is_optional()
            || self.round.is_some()
            || self.time_format.is_some()
            || self.timestamp_converter.is_some()
    }

    fn read_as(&mut self, name: &str) -> Result<(), String> {
        let decoded = name.strip_prefix("decoded-").filter(|encoding| matches!(*encoding, "hex" | "base64"));
        self.confirms_decoding = decoded.is_some();
        let name = decoded.unwrap_or(name);

        self.reading =
            ValueInterpretation::ALL.iter().find(|(known, _)| *known == name).map(|(_, reading)| *reading);
        self.conversion = match name {
            "big-endian" => Some(ValueConversion::BigEndian),
            "bytes" => Some(ValueConversion::BYTES),
            "json" => Some(ValueConversion::Json),
            "number" => Some(ValueConversion::Number),
            "text" => Some(ValueConversion::Text),
            "time" => Some(ValueConversion::Time),
            "time-array" => Some(ValueConversion::TimeArray),
            "date" => Some(ValueConversion::Date),
            "unsigned" => Some(ValueConversion::Unsigned),
            "latin1" => Some(ValueConversion::Binary { is_latin1: true, pad_to: None }),
            "enum" => Some(ValueConversion::Enum),
            "set" => Some(ValueConversion::Set),
            _ => name
                .strip_prefix("decimal:")
                .and_then(|scale| scale.parse().ok())
                .map(ValueConversion::Decimal),
        };
        if self.reading.is_some() || self.conversion.is_some() {
            return Ok(());
        }

        let names = ValueInterpretation::ALL.iter().map(|(name, _)| *name).chain([
            "decoded-base64",
            "decoded-hex",
            "latin1",
            "bytes",
            "big-endian",
            "decimal:<scale>",
            "number",
            "text",
            "time",
            "time-array",
            "date",
            "unsigned",
            "json",
            "enum",
            "set",
        ]);
        let names: Vec<String> = names.map(|name| format!("{name:?}")).collect();
        Err(format!("unknown as = {name:?}; expected one of: {}", names.join(", ")))
    }

    /// Applies the option `pad_to`, after the option `as`.
    fn pad_to(&mut self, length: i64) -> Result<(), &'static str> {
        let length = u8::try_from(length).map_err(|_| "pad_to must be from 0 to 255")?;
        let is_latin1 = match self.conversion {
            None => false,
            Some(ValueConversion::Binary { is_latin1, .. }) => is_latin1,
            Some(_) => return Err("with pad_to, as can only be \"base64\", \"hex\", \"utf8\" or \"latin1\""),
        };

        self.conversion = Some(ValueConversion::Binary { is_latin1, pad_to: Some(length) });
        Ok(())
    }
}

impl<'de> Deserialize<'de> for ColumnOptions {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ColumnVisitor)
    }
}

struct ColumnVisitor;

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum ColumnOptionName {
    From,
    As,
    Constant,
    Join,
    Coalesce,
    Add,
    Optional,
    Sql,
    Round,
    TimeFormat,
    TimestampConverter,
    PadTo,
    Labels,
    Keep,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a path such as \"value.customer.id\", or a list of paths")]
enum OneOrMorePaths {
    One(String),
    Several(Vec<String>),
}

fn places<E: de::Error>(paths: Vec<String>) -> Result<Vec<FieldPath>, E> {
    if paths.is_empty() {
        return Err(E::invalid_length(0, &ColumnVisitor));
    }
    paths.into_iter().map(|path| FieldPath::try_from(path).map_err(E::custom)).collect()
}

/// Returns the option `from` as TOML.
fn written_paths(paths: &[FieldPath]) -> String {
    match Vec::from_iter(paths.iter().map(|path| toml_string(&path.to_string()))).as_slice() {
        [one] => format!("from = {one}"),
        several => format!("from = [{}]", several.join(", ")),
    }
}

/// Reads the value of an option, and appends the option to `written`. The JSON of a string, a number, a
/// boolean or a list of them is also TOML.
fn noted<'de, A: MapAccess<'de>, V: Deserialize<'de> + Clone + Into<serde_json::Value>>(
    map: &mut A,
    option: &str,
    written: &mut Vec<String>,
) -> Result<V, A::Error> {
    let value: V = map.next_value()?;
    written.push(format!("{option} = {}", value.clone().into()));
    Ok(value)
}

impl<'de> Visitor<'de> for ColumnVisitor {
    type Value = ColumnOptions;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a path such as \"value.customer.id\", or a table with from and as, or with constant")
    }

    fn visit_str<E: de::Error>(self, path: &str) -> Result<ColumnOptions, E> {
        ColumnOptions::of_paths(vec![path.to_owned()])
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<ColumnOptions, A::Error> {
        ColumnOptions::of_paths(Vec::deserialize(SeqAccessDeserializer::new(list))?)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ColumnOptions, A::Error> {
        let mut keys: Option<ColumnOptions> = None;
        let (mut pad_to, mut written) = (None, Vec::new());
        while let Some(key) = map.next_key()? {
            let (keys, map, written) = (keys.get_or_insert_default(), &mut map, &mut written);
            match key {
                ColumnOptionName::From => {
                    keys.from = match map.next_value()? {
                        OneOrMorePaths::One(path) => places(vec![path])?,
                        OneOrMorePaths::Several(paths) => places(paths)?,
                    };
                    written.insert(0, written_paths(&keys.from));
                }
                ColumnOptionName::As => {
                    keys.read_as(&noted::<_, String>(map, "as", written)?).map_err(de::Error::custom)?
                }
                ColumnOptionName::Constant => {
                    keys.constant = Some(map.next_value::<serde_json::Value>()?.to_string())
                }
                ColumnOptionName::Join => keys.join = Some(noted(map, "join", written)?),
                ColumnOptionName::Coalesce => keys.coalesce = Some(noted(map, "coalesce", written)?),
                ColumnOptionName::Add => keys.add = noted(map, "add", written)?,
                ColumnOptionName::Optional => keys.optional = Some(noted(map, "optional", written)?),
                ColumnOptionName::Round => keys.round = Some(noted(map, "round", written)?),
                ColumnOptionName::TimestampConverter => keys.timestamp_converter = Some(map.next_value()?),
                ColumnOptionName::TimeFormat => {
                    let pattern: String = noted(map, "time_format", written)?;
                    keys.time_format = Some(pattern.try_into().map_err(de::Error::custom)?);
                }
                ColumnOptionName::Sql => keys.sql = Some(noted(map, "sql", written)?),
                ColumnOptionName::PadTo => pad_to = Some(noted(map, "pad_to", written)?),
                ColumnOptionName::Keep => keys.keep = noted(map, "keep", written)?,
                ColumnOptionName::Labels => keys.labels = noted(map, "labels", written)?,
            }
        }

        let Some(mut keys) = keys else { return Err(de::Error::invalid_length(0, &self)) };
        if keys.constant.is_none() && keys.timestamp_converter.is_none() {
            keys.written = written;
        }
        if let Some(length) = pad_to {
            keys.pad_to(length).map_err(de::Error::custom)?;
        }

        match conflict(&keys) {
            Some(message) => Err(de::Error::custom(message)),
            None => Ok(keys),
        }
    }
}

/// Returns the error message for the first combination of a column's options that is not allowed.
fn conflict(keys: &ColumnOptions) -> Option<&'static str> {
    let has_as = keys.reading.is_some() || keys.conversion.is_some();
    let allows_time_format = keys.timestamp_converter.is_none()
        && keys.join.is_none()
        && keys.reading.is_none()
        && matches!(keys.conversion, None | Some(ValueConversion::Date | ValueConversion::Time));

    if !keys.from.is_empty() && keys.constant.is_some() {
        Some("from and constant cannot be used together")
    } else if keys.join.is_some() && keys.from.len() < 2 {
        Some("join needs a list of at least two field paths in from")
    } else if keys.coalesce.is_some() && (keys.from.len() < 2 || keys.join.is_some()) {
        Some("coalesce needs a list of at least two field paths in from, and cannot be used with join")
    } else if keys.join.is_some() && has_as {
        Some("join and as cannot be used together")
    } else if keys.labels.is_empty() && keys.conversion == Some(ValueConversion::Enum) {
        Some("as = \"enum\" needs the labels of the source's column, as in labels = [\"new\", \"paid\"]")
    } else if !keys.labels.is_empty()
        && !matches!(keys.conversion, Some(ValueConversion::Enum | ValueConversion::Set))
    {
        Some("labels needs as = \"enum\" or as = \"set\"")
    } else if keys.sql.is_some() && keys.add {
        Some(
            "sql and add cannot be used together, because amounts are added up before they reach the \
             database; write the whole statement with the option sql of the table mapping",
        )
    } else if keys.timestamp_converter.is_some() && has_as {
        Some("timestamp_converter and as cannot be used together")
    } else if keys.timestamp_converter.as_ref().is_some_and(|transform| transform.lacks_format()) {
        Some("the target type string needs a format, such as \"yyyy-MM-dd\"")
    } else if keys.time_format.is_some() && !allows_time_format {
        Some(
            "time_format cannot be used with timestamp_converter or join, and as can only be \"date\" or \
             \"time\"",
        )
    } else {
        None
    }
}
