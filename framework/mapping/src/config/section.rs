//! Parses one table mapping: its options, the defaults that they imply, and the combinations that are
//! allowed.

use std::collections::BTreeMap;

use oncesink_engine::Pattern;
use oncesink_engine::config::Located;
use serde::Deserialize;
use serde::de::value::{Error, StrDeserializer};

use super::events::{ChangeEventOptions, DeleteEventAction, FlattenedRecordOption};
use super::format::ValueFormat;
use super::table_config::{ColumnConfig, KeyFrom, TableConfig, TombstoneAction, UnknownFields, rules};
use super::{ColumnOptions, FieldPath, RecordFilter};
use crate::config::naming::FieldNaming;
use crate::config::router::RegexRouter;
use crate::config::template::{PlaceholderValues, TableName};
use crate::convert::options::EpochUnitOption;
use crate::decode::csv::{CsvFormat, CsvHeaderPolicy};
use crate::decode::text::TextFormat;
use crate::table::mode::Mode;
use oncesink_engine::path::Path;

/// One table mapping, which says where some records of a topic go and how they are written. It has the
/// options of [`TableConfig`] and those that only a configuration file can set.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "RawSection")]
pub struct TableMappingSection {
    /// The options that `TableConfig` has, with implied defaults filled in. Its `columns` is empty.
    pub(crate) config: TableConfig,
    pub(crate) columns: BTreeMap<String, Located<ColumnOptions>>,
    pub(crate) write_mode: WriteMode,
    /// Whether `unknown_fields` is set explicitly, in which case it also applies to nested fields.
    pub(crate) unknown_fields_is_set: bool,
    pub(crate) is_debezium: bool,
    pub(crate) text: Option<TextFormat>,
    /// The separator between the names of a flattened object and its fields.
    pub(crate) flatten: Option<String>,
    /// The path to the rows within the record's value.
    pub(crate) rows: Option<Vec<String>>,
    pub(crate) when: RecordFilter,
    /// The column that a soft delete sets.
    pub(crate) soft: Option<Located<String>>,
    pub(crate) truncate: Option<TruncateAction>,
    pub(crate) events: ChangeEventOptions,
    pub(crate) times: Option<EpochUnitOption>,
    /// Whether `non_finite = "null"` is set.
    pub(crate) nulls_non_finite: bool,
    pub(crate) newer: Option<Located<String>>,
    pub(crate) sql: Option<Located<String>>,
    /// Whether a custom `UPDATE` statement is allowed to match no row.
    pub(crate) ignores_missing_row: bool,
    /// Whether a missing table is created.
    pub(crate) creates: bool,
    /// Whether the server requires a primary key in the table that is to be created. This is not an option.
    pub(crate) requires_primary_key: bool,
    /// Whether `unknown_fields = "add"` is set. It behaves like `"error"` if no column can be added.
    pub(crate) adds_columns: bool,
    /// `names`: how fields are matched to columns.
    pub(crate) naming: FieldNaming,
    /// `exclude`: the fields of a row that are not written by name.
    pub(crate) excluded: Vec<String>,
    /// The entries of `rename_topic`.
    pub(crate) routers: Vec<RegexRouter>,
    /// `ignore_key_fields`, as paths within the record key.
    pub(crate) ignored_key_fields: Vec<Vec<String>>,
    /// The first pattern in the sink's `topics` that matches the topic of this section.
    pub(crate) pattern: Option<Pattern>,
}

/// The values of the option `mode`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum WriteMode {
    #[default]
    Insert,
    Upsert,
    Update,
    InsertIgnore,
    Replace,
    Skip,
}

/// What a truncate event does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum TruncateAction {
    Apply,
    Skip,
}

/// The values of `non_finite`.
#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum NonFiniteOption {
    Keep,
    Null,
}

#[derive(PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum MissingRowOption {
    Error,
    Ignore,
}

/// The value of the option `delete`, with the column name if it is `soft:<column>`.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct DeleteOption(TombstoneAction, Option<String>);

impl TryFrom<String> for DeleteOption {
    type Error = String;

    fn try_from(word: String) -> Result<Self, String> {
        match (word.as_str(), word.strip_prefix("soft:")) {
            ("none", _) => Ok(Self(TombstoneAction::None, None)),
            ("tombstone", _) => Ok(Self(TombstoneAction::Tombstone, None)),
            (_, Some(column)) => Ok(Self(TombstoneAction::Tombstone, Some(column.to_owned()))),
            _ => Err(format!(
                "unknown delete {word:?}; expected one of: \"none\", \"tombstone\", \"soft:<column>\""
            )),
        }
    }
}

/// The value of the option `unknown_fields`, including `"add"`, which [`UnknownFields`] lacks.
#[derive(PartialEq, Deserialize)]
#[serde(try_from = "String")]
enum UnknownFieldsOption {
    Add,
    Other(UnknownFields),
}

impl TryFrom<String> for UnknownFieldsOption {
    type Error = String;

    fn try_from(word: String) -> Result<Self, String> {
        match UnknownFields::deserialize(StrDeserializer::<Error>::new(&word)) {
            Ok(other) => Ok(Self::Other(other)),
            Err(_) if word == "add" => Ok(Self::Add),
            Err(_) => Err(format!(
                "unknown value {word:?}; expected one of: \"error\", \"ignore\", \"add\", \"column:<json \
                 column>\""
            )),
        }
    }
}

/// The options of one table mapping exactly as they are written, before validation.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename = "TableConfig")]
struct RawSection {
    table: Option<String>,
    mode: Option<WriteMode>,
    #[serde(default)]
    key: Vec<String>,
    #[serde(default)]
    accept_unique_indexes: Vec<String>,
    key_from: Option<KeyFrom>,
    #[serde(default)]
    ignore_key_fields: Vec<String>,
    delete: Option<Located<DeleteOption>>,
    unknown_fields: Option<UnknownFieldsOption>,
    #[serde(default)]
    create: bool,
    zone: Option<String>,
    by_name: Option<bool>,
    #[serde(default)]
    names: FieldNaming,
    #[serde(default)]
    exclude: Vec<String>,
    #[serde(default)]
    rename_topic: Vec<RegexRouter>,
    #[serde(default)]
    columns: BTreeMap<String, Located<ColumnOptions>>,
    format: Option<ValueFormat>,
    fields: Option<Vec<String>>,
    delimiter: Option<String>,
    header: Option<CsvHeaderPolicy>,
    null: Option<String>,
    flatten: Option<String>,
    rows: Option<FieldPath>,
    #[serde(default)]
    when: RecordFilter,
    truncate: Option<TruncateAction>,
    flattened: Option<FlattenedRecordOption>,
    delete_events: Option<DeleteEventAction>,
    times: Option<EpochUnitOption>,
    non_finite: Option<NonFiniteOption>,
    newer: Option<Located<String>>,
    sql: Option<Located<String>>,
    missing_row: Option<MissingRowOption>,
}

impl RawSection {
    fn is_debezium(&self) -> bool {
        self.format == Some(ValueFormat::Debezium)
    }

    /// Returns how to decode values if the format is text or CSV, neither of which can be detected.
    fn text(&self) -> Result<Option<TextFormat>, String> {
        let is_whole = |place: &FieldPath| matches!(place, FieldPath::Record(Path::Value(names)) | FieldPath::Row(names) if names.is_empty());
        let takes_whole = self.columns.values().flat_map(|column| &column.value.from).any(is_whole);
        let mistake = match self.format {
            Some(ValueFormat::Text | ValueFormat::Csv) if self.rows.is_some() || self.flatten.is_some() => {
                "text and CSV have no nested objects; remove rows and flatten"
            }
            Some(ValueFormat::Csv) => {
                let fields = self.fields.clone().unwrap_or_default();
                let mut csv = CsvFormat::new(fields, self.delimiter.as_deref())?;
                (csv.header, csv.null) = (self.header.unwrap_or_default(), self.null.clone());
                return Ok(Some(TextFormat::Csv(csv)));
            }
            _ if self.fields.is_some() || self.delimiter.is_some() => {
                "fields and delimiter require format = \"csv\"; set that, or remove them"
            }
            _ if self.header.is_some() || self.null.is_some() => {
                "header and null require format = \"csv\"; set that, or remove them"
            }
            Some(ValueFormat::Text) if takes_whole || self.mode == Some(WriteMode::Skip) => {
                return Ok(Some(TextFormat::Whole));
            }
            Some(ValueFormat::Text) => {
                "format = \"text\" needs a column for the text; write for instance columns.line = \"value\""
            }
            Some(ValueFormat::Debezium) | None => return Ok(None),
        };
        Err(mistake.to_owned())
    }

    fn adds(&self) -> bool {
        self.columns.values().any(|column| column.value.add)
    }

    /// Returns whether the options make sense only for writes by key, so that `mode` and `delete` can be
    /// omitted.
    fn implies_upsert(&self) -> bool {
        self.sql.is_none() && (self.is_debezium() || self.newer.is_some() || self.adds())
    }

    /// Returns the error message for the first combination of options that is not allowed.
    fn conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let (debezium, newer, sql, adds) =
            (self.is_debezium(), self.newer.is_some(), self.sql.is_some(), self.adds());
        let by_key = matches!(write_mode, WriteMode::Upsert | WriteMode::Update);
        let delete = self.delete.as_ref().map(|delete| &delete.value);
        let (deletes, soft) = (
            matches!(delete, Some(DeleteOption(TombstoneAction::Tombstone, _))),
            matches!(delete, Some(DeleteOption(_, Some(_)))),
        );
        let truncates = self.truncate == Some(TruncateAction::Apply);
        let of_table = self.table.is_some() || !self.key.is_empty() || newer || adds || deletes || truncates;
        let begins = |place: &FieldPath, words: &[&str]| match place {
            FieldPath::Record(Path::Value(names)) | FieldPath::Row(names) => {
                names.first().is_some_and(|name| words.contains(&name.as_str()))
            }
            FieldPath::Record(Path::Header(name)) => words.contains(&name.as_str()),
            _ => false,
        };
        let chooses_by_row = self.when.places().any(|place| begins(place, &["before", "after"]));
        let mut places =
            self.when.places().chain(self.columns.values().flat_map(|column| &column.value.from));
        let reads_op = places.any(|place| begins(place, &["op", "__op", "__deleted"]));
        let adds_columns = self.unknown_fields == Some(UnknownFieldsOption::Add);
        let computes = self.columns.values().any(|column| column.value.sql.is_some());
        let conflicts = [
            (
                computes && sql,
                "a parameter of a statement cannot have an expression; write the expression into the statement",
            ),
            (
                computes && (self.create || adds_columns),
                "create and unknown_fields = \"add\" cannot be used with sql in columns, because no schema \
                 gives the type of an expression; create and alter the table yourself",
            ),
            (
                (self.create || adds_columns) && (sql || write_mode == WriteMode::Skip),
                "create and unknown_fields = \"add\" need a table, so they cannot be used with sql or mode \
                 = \"skip\"; remove them",
            ),
            (
                (self.create || adds_columns)
                    && matches!(self.format, Some(ValueFormat::Text | ValueFormat::Csv)),
                "create and unknown_fields = \"add\" need a schema, which text and CSV do not have; remove \
                 them, and use oncesink preview --ddl to print a CREATE TABLE statement",
            ),
            (
                adds_columns && self.by_name == Some(false),
                "unknown_fields = \"add\" names new columns after fields, and by_name = false would leave \
                 them empty; remove one of the two options",
            ),
            (
                debezium && by_key && chooses_by_row && (deletes || delete.is_none()),
                "when on a field of before or after would miss events that lack that field, including \
                 deletes; filter on the key or on value.source, or set delete = \"none\"",
            ),
            (
                debezium && sql && !reads_op,
                "sql would also run for delete events; set when = { \"value.op\" = [\"c\", \"r\", \"u\"] } \
                 and add a table mapping for \"d\", or pass columns.op = \"value.op\"",
            ),
            (
                sql && (of_table || self.mode.is_some()),
                "sql cannot be combined with table, mode, key, newer or add; delete can only be \"none\", \
                 and truncate only \"skip\"",
            ),
            (!sql && self.missing_row.is_some(), "missing_row requires sql; remove it"),
            (
                write_mode == WriteMode::Skip
                    && (of_table || self.rows.is_some() || !self.columns.is_empty()),
                "mode = \"skip\" writes nothing; remove every option except when",
            ),
            (
                write_mode == WriteMode::Replace && self.key.is_empty(),
                "mode = \"replace\" needs the columns that the rows of one record share; write for instance key = [\"order_id\"]",
            ),
            (
                write_mode == WriteMode::Replace && self.rows.is_none(),
                "mode = \"replace\" needs the field path of the rows; write for instance rows = \
                 \"value.lines\"",
            ),
            (
                write_mode == WriteMode::Replace && !self.accept_unique_indexes.is_empty(),
                "mode = \"replace\" only deletes and inserts; remove accept_unique_indexes",
            ),
            (debezium && self.rows.is_some(), "format = \"debezium\" finds the row by itself; remove rows"),
            (
                debezium && write_mode == WriteMode::InsertIgnore,
                "format = \"debezium\" requires mode = \"upsert\" (a copy), \"update\" or \"insert\" (a \
                 history)",
            ),
            (
                debezium && adds,
                "a change event contains the whole row and may be delivered twice, so add would count it \
                 each time. Replicate the table and compute the sum in a view",
            ),
            (
                !debezium && self.truncate.is_some(),
                "truncate requires format = \"debezium\"; set that, or remove truncate",
            ),
            (
                !debezium && (self.flattened.is_some() || self.delete_events.is_some()),
                "flattened and delete_events require format = \"debezium\"; set that, or remove them",
            ),
            (
                !debezium && self.times == Some(EpochUnitOption::Adaptive),
                "times = \"adaptive\" requires format = \"debezium\"; otherwise use a unit such as \
                 \"epoch-ms\"",
            ),
            (
                self.flatten.as_deref() == Some(""),
                "flatten needs the separator that joins nested field names; write for instance flatten = \
                 \"_\"",
            ),
            (adds && !by_key, "add requires mode = \"upsert\" or \"update\""),
            (newer && !by_key, "newer requires mode = \"upsert\" or \"update\""),
            (soft && !by_key, "delete = \"soft:...\" requires mode = \"upsert\" or \"update\""),
            (
                adds && newer,
                "add and newer cannot be used together, because the amount of an older record would be \
                 lost. Use two table mappings, one for each",
            ),
            (
                truncates && (soft || newer),
                "truncate = \"apply\" deletes all rows, which defeats newer and delete = \"soft:...\"; set \
                 truncate = \"skip\"",
            ),
        ];
        conflicts.into_iter().find_map(|(is, message)| is.then_some(message))
    }
}

impl TryFrom<RawSection> for TableMappingSection {
    type Error = String;

    fn try_from(written: RawSection) -> Result<Self, String> {
        let implied = written.implies_upsert();
        let write_mode = written.mode.unwrap_or(if implied { WriteMode::Upsert } else { WriteMode::Insert });
        if let Some(conflict) = written.conflict(write_mode) {
            return Err(conflict.to_owned());
        }
        let mode = match write_mode {
            WriteMode::Upsert => Mode::Upsert,
            WriteMode::Update => Mode::Update,
            WriteMode::InsertIgnore => Mode::InsertIgnore,
            WriteMode::Insert | WriteMode::Replace | WriteMode::Skip => Mode::Insert,
        };
        let (is_debezium, text) = (written.is_debezium(), written.text()?);
        let (delete, soft) = match written.delete {
            Some(Located { value: DeleteOption(delete, soft), at }) => {
                (Some(delete), soft.map(|value| Located { value, at }))
            }
            None => (
                is_debezium.then_some(if mode.folds() {
                    TombstoneAction::Tombstone
                } else {
                    TombstoneAction::None
                }),
                None,
            ),
        };
        let rows = match written.rows {
            None => None,
            Some(FieldPath::Record(Path::Value(names))) => Some(names),
            Some(place) => {
                return Err(format!(
                    "rows = \"{place}\": the path must be in the record's value; write for instance \
                     \"value.lines\""
                ));
            }
        };
        let key_field = |field: &String| match Path::parse(&format!("key.{field}")) {
            Ok(Path::Key(path)) => Ok(path),
            _ => Err(format!(
                "ignore_key_fields: {field:?} is not the name of a field; write for instance [\"tenant\"]"
            )),
        };
        let ignored_key_fields = written.ignore_key_fields.iter().map(key_field).collect::<Result<_, _>>()?;
        let (unknown_fields, unknown_fields_is_set, adds_columns) = match written.unknown_fields {
            Some(UnknownFieldsOption::Other(word)) => (word, true, false),
            add => (UnknownFields::Error, false, add.is_some()),
        };
        let config = TableConfig {
            table: written.table,
            mode,
            key: written.key,
            accept_unique_indexes: written.accept_unique_indexes,
            key_from: written.key_from,
            delete,
            unknown_fields,
            zone: written.zone,
            by_name: written.by_name,
            columns: BTreeMap::new(),
        };
        if write_mode != WriteMode::Replace {
            rules(&config, implied)?;
        }
        let RawSection { columns, when, truncate, times, newer, sql, missing_row, .. } = written;
        let ignores_missing_row = missing_row == Some(MissingRowOption::Ignore);
        Ok(Self {
            config,
            columns,
            write_mode,
            unknown_fields_is_set,
            is_debezium,
            text,
            flatten: written.flatten,
            rows,
            when,
            soft,
            truncate,
            events: ChangeEventOptions { flattened: written.flattened, deletes: written.delete_events },
            times,
            nulls_non_finite: written.non_finite == Some(NonFiniteOption::Null),
            newer,
            sql,
            ignores_missing_row,
            creates: written.create,
            requires_primary_key: false,
            adds_columns,
            naming: written.names,
            excluded: written.exclude,
            routers: written.rename_topic,
            ignored_key_fields,
            pattern: None,
        })
    }
}

impl TableMappingSection {
    /// Returns the write mode. It is `Insert` for `mode = "replace"`.
    pub fn mode(&self) -> Mode {
        self.config.mode
    }

    /// Returns the key columns. The slice is empty if the option `key` is not set.
    pub fn key(&self) -> &[String] {
        &self.config.key
    }

    /// Returns whether this mapping can delete rows from its table.
    pub fn deletes(&self) -> bool {
        let by_key = self.config.mode.folds()
            && self.config.delete == Some(TombstoneAction::Tombstone)
            && self.soft.is_none();
        by_key || self.write_mode == WriteMode::Replace || self.truncate == Some(TruncateAction::Apply)
    }

    /// Returns the name of the table for a topic.
    pub(crate) fn table(&self, topic: &str) -> Result<TableName, String> {
        let renamed = &RegexRouter::rename(&self.routers, topic);
        let topic = PlaceholderValues { original: topic, renamed, pattern: self.pattern.as_ref() };
        topic.expand(self.config.table.as_deref().unwrap_or("${topic}"))
    }

    /// Replaces each column name that the options mention.
    pub(crate) fn rename_columns(&mut self, rename: impl Fn(&str) -> String) -> Result<(), String> {
        let rest = match &mut self.config.unknown_fields {
            UnknownFields::Column(name) => Some(name),
            _ => None,
        };
        let located = self.soft.iter_mut().chain(&mut self.newer).map(|name| &mut name.value);
        for name in self.config.key.iter_mut().chain(located).chain(rest) {
            *name = rename(name);
        }
        for (name, keys) in std::mem::take(&mut self.columns) {
            let column = rename(&name);
            if let Some(other) = self.columns.insert(column.clone(), keys) {
                return Err(
                    other.mistake(&format!("columns has two entries for column {column:?}; remove one"))
                );
            }
        }
        Ok(())
    }

    /// Returns whether a field of a flattened event describes the event, and therefore needs no column.
    pub(crate) fn is_event_field(&self, field: &str) -> bool {
        let is_mark = || self.soft.as_ref().is_some_and(|column| column.value == field);
        self.is_debezium && field.starts_with("__") && (!self.events.keeps_flat_rows() || is_mark())
    }

    /// Returns whether this mapping creates its table or adds columns to it.
    pub(crate) fn manages(&self) -> bool {
        self.creates || self.adds_columns
    }

    /// Returns whether the mapping uses only options that a [`TableConfig`] can express.
    pub(crate) fn is_plain(&self) -> bool {
        let more = [
            self.is_debezium,
            self.rows.is_some(),
            self.text.is_some(),
            self.flatten.is_some(),
            !self.when.is_empty(),
            self.soft.is_some(),
            self.times.is_some(),
            self.nulls_non_finite,
            self.newer.is_some(),
            self.sql.is_some(),
            self.write_mode == WriteMode::Skip,
            self.manages(),
        ];
        !more.contains(&true)
            && self.columns.values().all(|column| ColumnConfig::try_from(column.value.clone()).is_ok())
    }
}

impl From<&TableConfig> for TableMappingSection {
    fn from(config: &TableConfig) -> Self {
        let columns = config
            .columns
            .iter()
            .map(|(name, column)| (name.clone(), Located { value: column.into(), at: None }));
        let write_mode = match config.mode {
            Mode::Insert => WriteMode::Insert,
            Mode::Upsert => WriteMode::Upsert,
            Mode::Update => WriteMode::Update,
            Mode::InsertIgnore => WriteMode::InsertIgnore,
        };
        let config = TableConfig { columns: BTreeMap::new(), ..config.clone() };
        Self { config, columns: columns.collect(), write_mode, ..Self::default() }
    }
}

impl TryFrom<TableMappingSection> for TableConfig {
    type Error = &'static str;

    fn try_from(section: TableMappingSection) -> Result<Self, Self::Error> {
        let columns =
            section.columns.iter().map(|(name, column)| Ok((name.clone(), column.value.clone().try_into()?)));
        let columns = columns.collect::<Result<_, Self::Error>>()?;
        let has_lists = !(section.ignored_key_fields.is_empty()
            && section.excluded.is_empty()
            && section.routers.is_empty());
        if !section.is_plain() || section.naming != FieldNaming::Exact || has_lists {
            return Err("this connector does not support format, rows, when, times, newer, sql, create, \
                 names, ignore_key_fields, non_finite, exclude, rename_topic, unknown_fields = \"add\", \
                 soft deletes or mode = \"skip\"; they need a connector that is opened with plan::Keys");
        }
        Ok(Self { columns, ..section.config })
    }
}
