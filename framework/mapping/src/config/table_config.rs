//! The options in `[sinks.<name>.table]` and `[sinks.<name>.tables."topic"]`, which all table sinks share.
//!
//! This module must not use a database. The names in the options are checked against the catalog when the
//! sink is opened.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde::de::{self, Deserializer, Visitor};

use super::{ColumnOptions, TableMappingSection};
use crate::dialect::capability::{self, OptionRule};
use crate::dialect::mode::Mode;
use crate::value::ValueInterpretation;
use oncesink_engine::internal::path::Path;

/// The table mappings of a sink.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The mapping for every topic that [`Config::tables`] does not list.
    #[serde(default)]
    pub table: TableConfig,
    /// The mappings of individual topics. An option that is omitted here has its default value. It is not
    /// inherited from [`Config::table`].
    #[serde(default)]
    pub tables: BTreeMap<String, TableConfig>,
}

impl Config {
    /// Returns the mapping that applies to a topic.
    pub fn of(&self, topic: &str) -> &TableConfig {
        self.tables.get(topic).unwrap_or(&self.table)
    }

    /// Returns the heading of the configuration section that applies to a topic, for use in messages.
    pub fn section(&self, topic: &str) -> String {
        if self.tables.contains_key(topic) {
            format!("[{}.tables.{topic:?}]", oncesink_engine::Failure::SINK_SECTION)
        } else {
            format!("[{}.table]", oncesink_engine::Failure::SINK_SECTION)
        }
    }
}

/// A table mapping, which says where the records of a topic go and how they are written.
///
/// The other options of a configuration file are in
/// [`ConfiguredTableMappings`](super::ConfiguredTableMappings).
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "TableMappingSection")]
pub struct TableConfig {
    /// The name of the table, `${topic}` by default. A dot in this text separates the schema from the table,
    /// but a dot that comes from `${topic}` does not.
    pub table: Option<String>,
    /// How rows are written.
    pub mode: Mode,
    /// The key columns, for all modes except `insert`. With `upsert` and `update`, the default is the table's
    /// primary key.
    pub key: Vec<String>,
    /// The names of the unique indexes, other than the key, that are allowed to conflict with a row. This
    /// applies to databases whose upsert matches on any unique index.
    pub accept_unique_indexes: Vec<String>,
    /// Where the key columns come from, unless [`TableConfig::columns`] says otherwise.
    pub key_from: Option<KeyFrom>,
    /// What to do with a tombstone, which is a record without a value. The option is required for `upsert`
    /// and `update`. If it is omitted in another mode, a tombstone is a bad record.
    pub delete: Option<TombstoneAction>,
    /// What to do with a field that has no column.
    pub unknown_fields: UnknownFields,
    /// The time zone of timestamps that have none: an IANA name, `UTC`, or an offset such as `+02:00`. If it
    /// is omitted, such a timestamp in a column with a time zone makes the record bad.
    pub zone: Option<String>,
    /// Whether fields are written to the columns with the same name. The default is true.
    pub by_name: Option<bool>,
    /// The options of individual columns, such as those that are not filled from the field with the same
    /// name.
    pub columns: BTreeMap<String, ColumnConfig>,
}

/// Checks that the options of a table mapping are allowed with its mode. If other options have `implied` the
/// mode, `delete` may be omitted, and a tombstone is then a bad record.
pub(crate) fn rules(config: &TableConfig, implied: bool) -> Result<(), String> {
    let (mode, rules) = (config.mode.name(), capability::rules(config.mode));
    if rules.delete == OptionRule::Must && config.delete.is_none() && !implied {
        return Err(format!(
            "mode = {mode:?} needs the option delete, for tombstones (records without a value); set delete \
             = \"tombstone\" to delete the row with their key, or delete = \"none\" to skip them"
        ));
    }

    if rules.key == OptionRule::Not && !config.key.is_empty() {
        return Err(format!(
            "mode = {mode:?} takes no key, because every record becomes a row; remove key, or set mode = \
             \"upsert\" if a record should overwrite the row with its key"
        ));
    }
    if config.key.is_empty() && config.key_from.is_some() && !rules.folds {
        return Err("key_from without key: set key to the key columns".to_owned());
    }

    if rules.tombstone == OptionRule::Not && config.delete == Some(TombstoneAction::Tombstone) {
        return Err(format!(
            "delete = \"tombstone\" requires {}; with mode = {mode:?}, remove it, or set it to \"none\" if \
             tombstones should be skipped and their rows kept",
            modes_with(|rules| rules.tombstone)
        ));
    }
    if rules.accept_unique_indexes == OptionRule::Not && !config.accept_unique_indexes.is_empty() {
        return Err(format!(
            "accept_unique_indexes requires {}; with mode = {mode:?}, remove it",
            modes_with(|rules| rules.accept_unique_indexes)
        ));
    }
    Ok(())
}

/// Returns the modes that allow an option, as in `mode = "upsert" or "update"`.
fn modes_with(key: impl Fn(capability::WriteModeRules) -> OptionRule) -> String {
    let modes = Mode::ALL.iter().filter(|mode| key(capability::rules(**mode)) != OptionRule::Not);
    let names: Vec<String> = modes.map(|mode| format!("{:?}", mode.name())).collect();
    format!("mode = {}", names.join(" or "))
}

/// Where key columns come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyFrom {
    /// The record's key, which is an object, or a scalar if there is only one key column.
    Key,
    /// Fields of the record's value.
    Value,
}

/// What to do with a tombstone, which is a record without a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TombstoneAction {
    /// The tombstone is skipped, and counted as such.
    None,
    /// The row with the tombstone's key is deleted.
    Tombstone,
}

impl<'de> Deserialize<'de> for TombstoneAction {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        match name.as_str() {
            "none" => Ok(Self::None),
            "tombstone" => Ok(Self::Tombstone),
            _ => Err(de::Error::custom(format!(
                "unknown delete {name:?}; expected one of: \"none\", \"tombstone\""
            ))),
        }
    }
}

/// What to do with a field that has no column.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum UnknownFields {
    /// The record is a bad record, and the error names the field.
    #[default]
    Error,
    /// The field is ignored.
    Ignore,
    /// All such fields of a record go into this JSON column, as one object.
    Column(String),
}

impl<'de> Deserialize<'de> for UnknownFields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct UnknownFieldsVisitor;
        impl Visitor<'_> for UnknownFieldsVisitor {
            type Value = UnknownFields;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("\"error\", \"ignore\" or \"column:<json column>\"")
            }
            fn visit_str<E: de::Error>(self, word: &str) -> Result<UnknownFields, E> {
                match word {
                    "error" => Ok(UnknownFields::Error),
                    "ignore" => Ok(UnknownFields::Ignore),
                    _ => match word.strip_prefix("column:") {
                        Some(name) if !name.is_empty() => Ok(UnknownFields::Column(name.to_owned())),
                        _ => Err(E::invalid_value(de::Unexpected::Str(word), &self)),
                    },
                }
            }
        }
        deserializer.deserialize_str(UnknownFieldsVisitor)
    }
}

/// The options of one column. Examples are `columns.<column> = "value.customer.id"`, `{ from =
/// "value.placed", as = "epoch-ms" }`, `{ as = "epoch-ms" }` and `{ constant = "eu" }`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "ColumnOptions")]
pub struct ColumnConfig {
    /// The source of the column's values. `None` keeps the default source.
    pub from: Option<ColumnFrom>,
    /// How the values are read, as set by the option `as`.
    pub reading: Option<ValueInterpretation>,
}

/// Where a column's values come from.
#[derive(Clone, Debug, PartialEq)]
pub enum ColumnFrom {
    /// A field path in the record.
    Path(Path),
    /// A JSON value that is written for every record.
    Constant(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(json: &str) -> Result<TableConfig, String> {
        serde_json::from_str(json).map_err(|error| error.to_string())
    }

    #[test]
    fn keys_have_defaults() {
        let config = table("{}").unwrap();
        assert_eq!(
            (config.mode, config.unknown_fields, config.delete, config.by_name),
            (Mode::Insert, UnknownFields::Error, None, None)
        );
    }

    /// The reference lists these options in comments, because custom sinks do not have them.
    #[test]
    fn the_reference_lists_every_key_with_its_default() {
        let error = table(r#"{"tabel":""}"#).unwrap_err();
        let keys: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
        assert!(keys.contains(&"table") && keys.contains(&"sql"), "{error}");
        for key in keys {
            assert!(
                [format!(" {key} = "), format!("# {key}.")]
                    .iter()
                    .any(|written| crate::config::REFERENCE.contains(written)),
                "{key}"
            );
        }
    }

    #[test]
    fn words_are_read() {
        let config = table(
            r#"{"table":"a.b","mode":"upsert","unknown_fields":"column:extra","columns":{"extra":{"optional":false}},"delete":"tombstone","zone":"UTC","key":["a","b"],"key_from":"value"}"#,
        )
        .unwrap();
        assert_eq!(config.mode, Mode::Upsert);
        assert_eq!(config.unknown_fields, UnknownFields::Column("extra".to_owned()));
        assert_eq!(
            (config.delete, config.key_from),
            (Some(TombstoneAction::Tombstone), Some(KeyFrom::Value))
        );
    }

    #[test]
    fn columns_come_from_paths_and_constants() {
        let config = table(
            r#"{"columns":{"a":"value.x.y","b":{"from":"value.at","as":"epoch-ms"},"c":{"constant":"eu"},"d":{"constant":7},"e":{"as":"json-text"}}}"#,
        )
        .unwrap();
        let of = |name: &str| config.columns[name].clone();
        assert_eq!(of("a").from, Some(ColumnFrom::Path(Path::parse("value.x.y").unwrap())));
        assert_eq!(
            of("b").reading,
            ValueInterpretation::ALL.iter().find(|(name, _)| *name == "epoch-ms").map(|(_, r)| *r)
        );
        assert_eq!(of("c").from, Some(ColumnFrom::Constant("\"eu\"".to_owned())));
        assert_eq!(of("d").from, Some(ColumnFrom::Constant("7".to_owned())));
        assert_eq!(of("e").from, None);
    }

    #[test]
    fn mistakes_are_named() {
        for (json, expected) in [
            (
                r#"{"mode":"replace","rows":"value.lines"}"#,
                "needs the columns that the rows of one record share",
            ),
            (r#"{"sql":"CALL p()","table":"t"}"#, "sql cannot be combined with"),
            (r#"{"mode":"insert","columns":{"a":{"add":true}}}"#, "add requires"),
            (r#"{"newer":"v","columns":{"a":{"add":true}}}"#, "add and newer cannot be used together"),
            (r#"{"when":{"value":{"type":"paid"}}}"#, "put the field path in quotes"),
            (r#"{"format":"debezium","when":{"value.after.a":5}}"#, "would miss events"),
            (r#"{"format":"debezium","sql":"CALL p(:a)"}"#, "would also run for delete"),
            (r#"{"format":"debezium"}"#, "this connector does not support"),
            (r#"{"mode":"upsert","key":["id"]}"#, "needs the option delete, for tombstones"),
            (r#"{"key":["id"]}"#, "takes no key"),
            (r#"{"mode":"insert-ignore","key_from":"value"}"#, "key_from without key"),
            (r#"{"delete":"tombstone"}"#, "requires mode = \"upsert\" or \"update\";"),
            (
                r#"{"mode":"update","key":["id"],"delete":"none","accept_unique_indexes":["k"]}"#,
                "accept_unique_indexes requires mode = \"upsert\" or \"insert-ignore\";",
            ),
            (r#"{"format":"protobuf"}"#, "remove format"),
            (r#"{"format":"text"}"#, "needs a column for the text"),
            (r#"{"format":"csv"}"#, "needs the names of the values in a line"),
            (r#"{"format":"csv","fields":["a","a"]}"#, "twice"),
            (r#"{"format":"csv","fields":["a"],"null_in_text":false}"#, "without the option null"),
            (r#"{"mode":"upsert","delete":"row:gone"}"#, "requires mode = \"insert\""),
            (r#"{"rows":"value.lines","delete":"row:gone"}"#, "cannot be used with sql or rows"),
            (r#"{"format":"csv","fields":["a"],"delimiter":"\\t"}"#, "delimiter must be one character"),
            (r#"{"format":"csv","fields":["a"],"flatten":"_"}"#, "remove rows and flatten"),
            (r#"{"delimiter":";"}"#, "require format"),
            (r#"{"flatten":""}"#, "the separator that joins nested field names"),
            (r#"{"columns":{"a":"lower(value.a)"}}"#, "Expressions and scripts are not supported"),
            (r#"{"create":true,"sql":"CALL p()"}"#, "need a table"),
            (r#"{"create":true,"format":"csv","fields":["a"]}"#, "need a schema"),
            (r#"{"unknown_fields":"add","by_name":false}"#, "would leave them empty"),
            (r#"{"unknown_fields":"add"}"#, "this connector does not support"),
            (r#"{"mode":"inset"}"#, "unknown variant `inset`"),
            (r#"{"delete":"soft:gone"}"#, "requires mode"),
            (r#"{"delete":"all"}"#, "unknown delete \"all\""),
            (r#"{"unknown_fields":"drop"}"#, "\"column:<json column>\""),
            (r#"{"unknown_fields":"column:"}"#, "\"column:<json column>\""),
            (r#"{"tabel":"orders"}"#, "unknown field `tabel`"),
            (r#"{"columns":{"a":"body.x"}}"#, "unknown path \"body.x\""),
            (r#"{"columns":{"a":{"as":"epoch"}}}"#, "unknown as = \"epoch\""),
            (r#"{"columns":{"a":{}}}"#, "a path such as"),
            (r#"{"columns":{"a":{"from":"key","constant":1}}}"#, "cannot be used together"),
            (r#"{"columns":{"a":{"form":"key"}}}"#, "unknown variant `form`"),
        ] {
            let message = table(json).unwrap_err();
            assert!(message.contains(expected), "{json}: {message}");
        }
    }

    #[test]
    fn topics_have_their_own_section() {
        let config: Config =
            serde_json::from_str(r#"{"table":{"table":"all"},"tables":{"a.b":{"delete":"none"}}}"#).unwrap();
        assert_eq!(config.of("a.b").table, None);
        assert_eq!(config.of("c").table.as_deref(), Some("all"));
        assert_eq!(config.section("a.b"), r#"[sinks.<name>.tables."a.b"]"#);
    }
}
