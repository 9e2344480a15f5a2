//! The keys of `[sinks.<name>.table]` and `[sinks.<name>.tables."topic"]`, the same for every sink that writes tables.
//!
//! Must not: look at a database. What the keys name is compared with the catalog when the sink is opened.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde::de::{self, Deserializer, Visitor};

use super::capability::{self, Goes};
use crate::config::{ColumnKeys, Section};
use crate::value::Reading;
use oncesink_engine::path::Path;

/// What a table sink takes from the file beside the connection.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// For every topic that [`Config::tables`] does not name.
    #[serde(default)]
    pub table: TableConfig,
    /// By topic. What is left out here has its own default; it is not taken from [`Config::table`].
    #[serde(default)]
    pub tables: BTreeMap<String, TableConfig>,
}

impl Config {
    /// The keys that hold for a topic.
    pub fn of(&self, topic: &str) -> &TableConfig {
        self.tables.get(topic).unwrap_or(&self.table)
    }

    /// The section of the file that a message about this topic should name.
    pub fn section(&self, topic: &str) -> String {
        if self.tables.contains_key(topic) {
            format!("[{}.tables.{topic:?}]", oncesink_engine::Failure::SINK_SECTION)
        } else {
            format!("[{}.table]", oncesink_engine::Failure::SINK_SECTION)
        }
    }
}

/// Where the records of a topic go, and how.
///
/// Programs name every field of it, so it has no others: what the file says beside them is in [`Keys`](crate::plan::Keys).
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "Section")]
pub struct TableConfig {
    /// The table; `${topic}` when left out. A dot written here separates schema and table, a dot that comes from `${topic}` never does.
    pub table: Option<String>,
    /// How rows are written.
    pub mode: Mode,
    /// The key columns, for all modes but `insert`; left out with `upsert` and `update`, the table's primary key.
    pub key: Vec<String>,
    /// Unique indexes beside the key that may stand in the way of a row, by name: for databases where writing by key does not name its index.
    pub accept_unique_indexes: Vec<String>,
    /// Where the key columns come from, unless [`TableConfig::columns`] says otherwise.
    pub key_from: Option<KeyFrom>,
    /// What becomes of a record without a value. Must be given for `upsert` and `update`; left out otherwise, such a record is bad.
    pub delete: Option<Delete>,
    /// What becomes of a field that has no column.
    pub unknown_fields: UnknownFields,
    /// The zone of times that carry none: an IANA name, `UTC`, or an offset such as `+02:00`. Left out, they are bad for columns with a zone.
    pub zone: Option<String>,
    /// Whether fields go to columns of their own name; true when left out.
    pub by_name: Option<bool>,
    /// Columns that come from elsewhere than a field of their own name.
    pub columns: BTreeMap<String, ColumnConfig>,
}

/// What keys of one section may say together. Where other keys have `implied` the mode, a record without a value is bad until the file says otherwise.
pub(crate) fn rules(config: &TableConfig, implied: bool) -> Result<(), String> {
    let (mode, rules) = (config.mode.name(), capability::rules(config.mode));
    if rules.delete == Goes::Must && config.delete.is_none() && !implied {
        return Err(format!(
            "mode = {mode:?} needs the option delete, for tombstones (records without a value); set delete \
             = \"tombstone\" to delete the row with their key, or delete = \"none\" to skip them"
        ));
    }
    if rules.key == Goes::Not && !config.key.is_empty() {
        return Err(format!(
            "mode = {mode:?} takes no key, because every record becomes a row; set mode = \"upsert\", or \
             remove key"
        ));
    }
    if config.key.is_empty() && config.key_from.is_some() && !rules.folds {
        return Err("key_from without key: set key to the key columns".to_owned());
    }
    if rules.tombstone == Goes::Not && config.delete == Some(Delete::Tombstone) {
        return Err(format!(
            "delete = \"tombstone\" requires {}; with mode = {mode:?}, set it to \"none\" or remove it",
            modes_with(|rules| rules.tombstone)
        ));
    }
    if rules.accept_unique_indexes == Goes::Not && !config.accept_unique_indexes.is_empty() {
        return Err(format!(
            "accept_unique_indexes requires {}; with mode = {mode:?}, remove it",
            modes_with(|rules| rules.accept_unique_indexes)
        ));
    }
    Ok(())
}

/// `mode = "upsert" or "update"`: those that a key goes with.
fn modes_with(key: impl Fn(capability::Rules) -> Goes) -> String {
    let modes = Mode::ALL.iter().filter(|mode| key(capability::rules(**mode)) != Goes::Not);
    let names: Vec<String> = modes.map(|mode| format!("{:?}", mode.name())).collect();
    format!("mode = {}", names.join(" or "))
}

/// How rows are written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// Every record becomes one new row.
    #[default]
    Insert,
    /// A new row, or the carried columns of the row with the same key.
    Upsert,
    /// The carried columns of the row with the same key, which must be there.
    Update,
    /// A new row, unless one with the same key is there.
    InsertIgnore,
}

impl Mode {
    /// Every one, in the order of the manual.
    pub const ALL: &'static [Self] = &[Self::Insert, Self::Upsert, Self::Update, Self::InsertIgnore];

    /// The name that the file has for it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Insert => "insert",
            Self::Upsert => "upsert",
            Self::Update => "update",
            Self::InsertIgnore => "insert-ignore",
        }
    }

    /// Whether the records of one key are folded into their net effect.
    pub const fn folds(self) -> bool {
        capability::rules(self).folds
    }
}

/// Where key columns come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyFrom {
    /// The record's key: an object, or a bare scalar for one column.
    Key,
    /// Fields of the record's value.
    Value,
}

/// What a record without a value means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delete {
    /// Nothing: it is counted as skipped.
    None,
    /// The row with its key is deleted.
    Tombstone,
}

impl<'de> Deserialize<'de> for Delete {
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

/// What becomes of a field that has no column.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum UnknownFields {
    /// The record is bad, and the field is named.
    #[default]
    Error,
    /// The field is left out.
    Ignore,
    /// All such fields of a record go into this JSON column, as one object.
    Column(String),
}

impl<'de> Deserialize<'de> for UnknownFields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Words;
        impl Visitor<'_> for Words {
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
        deserializer.deserialize_str(Words)
    }
}

/// `columns.<column> = "value.customer.id"`, `{ from = "value.placed", as = "epoch-ms" }`, `{ as = "epoch-ms" }` or `{ constant = "eu" }`.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "ColumnKeys")]
pub struct ColumnConfig {
    /// Where the column's values come from; none: where they would come from without this key.
    pub from: Option<ColumnFrom>,
    /// How they are read.
    pub reading: Option<Reading>,
}

/// Where a column's values come from.
#[derive(Clone, Debug, PartialEq)]
pub enum ColumnFrom {
    /// A place in the record.
    Path(Path),
    /// The same for every record, as JSON.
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

    /// What the reference says in comments, since sinks of other people have no such keys.
    #[test]
    fn the_reference_lists_every_key_with_its_default() {
        let error = table(r#"{"tabel":""}"#).unwrap_err();
        let keys: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
        assert!(keys.contains(&"table") && keys.contains(&"sql"), "{error}");
        for key in keys {
            assert!(
                [format!(" {key} = "), format!("# {key}.")]
                    .iter()
                    .any(|written| crate::REFERENCE.contains(written)),
                "{key}"
            );
        }
    }

    #[test]
    fn words_are_read() {
        let config = table(
            r#"{"table":"a.b","mode":"upsert","unknown_fields":"column:extra","delete":"tombstone","zone":"UTC","key":["a","b"],"key_from":"value"}"#,
        )
        .unwrap();
        assert_eq!(config.mode, Mode::Upsert);
        assert_eq!(config.unknown_fields, UnknownFields::Column("extra".to_owned()));
        assert_eq!((config.delete, config.key_from), (Some(Delete::Tombstone), Some(KeyFrom::Value)));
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
            Reading::ALL.iter().find(|(name, _)| *name == "epoch-ms").map(|(_, r)| *r)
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
