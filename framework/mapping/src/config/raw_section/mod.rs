//! Parses the options of one table mapping, and fills in the defaults that they imply.

mod conflicts;
mod mode_rules;

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::config::Located;
use serde::Deserialize;

use super::events::{ChangeEventOptions, DeleteEventAction, FlattenedRecordOption};
use super::exclusions::Exclusions;
use super::format::ValueFormat;
use super::section::{MovedRowsAction, SourceCascades};
use super::{ColumnOptions, FieldPath, RecordFilter};
use super::{
    KeyFrom, NullRowsAction, TableMappingSection, TombstoneAction, TruncateAction, UnknownFields, WriteMode,
};
use crate::config::naming::FieldNaming;
use crate::config::router::RegexRouter;
use crate::config::table_pattern::TableChoice;
use crate::config::template::TableName;
use crate::convert::options::{EpochUnitOption, JdbcSink};
use crate::decode::csv::{CsvFormat, CsvHeaderPolicy};
use crate::decode::text::TextFormat;
use crate::dialect::mode::Mode;
use crate::value::Zone;
use oncesink_engine::internal::path::Path;

/// The values of `null_characters`.
#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum NullCharacterOption {
    Keep,
    Remove,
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

/// The value of the option `delete`, with the column name if it is `soft:<column>` or `row:<column>`. The
/// latter deletes nothing.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct DeleteOption(TombstoneAction, Option<String>);

impl TryFrom<String> for DeleteOption {
    type Error = String;

    fn try_from(word: String) -> Result<Self, String> {
        match (word.as_str(), word.split_once(':')) {
            ("none", _) => Ok(Self(TombstoneAction::None, None)),
            ("tombstone", _) => Ok(Self(TombstoneAction::Tombstone, None)),
            (_, Some(("soft", column))) => Ok(Self(TombstoneAction::Tombstone, Some(column.to_owned()))),
            (_, Some(("row", column))) => Ok(Self(TombstoneAction::None, Some(column.to_owned()))),
            _ => Err(format!(
                "unknown delete {word:?}; expected one of: \"none\", \"tombstone\", \"soft:<column>\", \
                 \"row:<column>\""
            )),
        }
    }
}

/// The value of the option `unknown_fields`, including `"add"` and `"merge:..."`, which [`UnknownFields`] lacks.
#[derive(PartialEq, Deserialize)]
#[serde(try_from = "String")]
enum UnknownFieldsOption {
    Add,
    Merge(String),
    Other(UnknownFields),
}

impl TryFrom<String> for UnknownFieldsOption {
    type Error = String;

    fn try_from(word: String) -> Result<Self, String> {
        match (word.as_str(), word.split_once(':').filter(|(_, column)| !column.is_empty())) {
            ("add", _) => Ok(Self::Add),
            ("error", _) => Ok(Self::Other(UnknownFields::Error)),
            ("ignore", _) => Ok(Self::Other(UnknownFields::Ignore)),
            (_, Some(("column", column))) => Ok(Self::Other(UnknownFields::Column(column.to_owned()))),
            (_, Some(("merge", column))) => Ok(Self::Merge(column.to_owned())),
            _ => Err(format!(
                "unknown value {word:?}; expected one of: \"error\", \"ignore\", \"add\", \"column:<json \
                 column>\", \"merge:<json column>\""
            )),
        }
    }
}

/// The options of one table mapping exactly as they are written, before validation.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawSection {
    table: Option<String>,
    mode: Option<WriteMode>,
    #[serde(default)]
    key: Vec<String>,
    #[serde(default)]
    accept_unique_indexes: Vec<String>,
    #[serde(default)]
    harmless_triggers: bool,
    #[serde(default)]
    accept_in_copy: Vec<String>,
    source_cascades: Option<SourceCascades>,
    key_from: Option<KeyFrom>,
    #[serde(default)]
    ignore_key_fields: Vec<String>,
    delete: Option<Located<DeleteOption>>,
    unknown_fields: Option<UnknownFieldsOption>,
    #[serde(default)]
    create: bool,
    create_like: Option<String>,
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
    null_in_text: Option<bool>,
    flatten: Option<String>,
    rows: Option<FieldPath>,
    null_rows: Option<NullRowsAction>,
    unwrap_value: Option<bool>,
    unwrap_key: Option<bool>,
    #[serde(default)]
    when: RecordFilter,
    delete_when: Option<RecordFilter>,
    #[serde(default)]
    partitioned_by_table: bool,
    moved_rows: Option<MovedRowsAction>,
    truncate: Option<TruncateAction>,
    flattened: Option<FlattenedRecordOption>,
    delete_events: Option<DeleteEventAction>,
    times: Option<EpochUnitOption>,
    non_finite: Option<NonFiniteOption>,
    null_characters: Option<NullCharacterOption>,
    #[serde(default)]
    round: bool,
    #[serde(default)]
    guessed_numbers: Vec<String>,
    #[serde(default)]
    guessed_local_times: Vec<String>,
    #[serde(default)]
    optional: bool,
    convert_like: Option<JdbcSink>,
    connector_zone: Option<String>,
    #[serde(default)]
    schema_defaults: bool,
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
            _ if self.null_in_text == Some(false) && self.null.is_none() => {
                "null_in_text has no effect without the option null; remove it"
            }
            Some(ValueFormat::Csv) => {
                let fields = self.fields.clone().unwrap_or_default();
                let mut csv = CsvFormat::new(fields, self.delimiter.as_deref())?;
                (csv.header, csv.null) = (self.header.unwrap_or_default(), self.null.clone());
                csv.null_in_text = self.null_in_text.unwrap_or(true);
                csv.optional = csv.fields.iter().filter(|field| self.is_optional(field)).cloned().collect();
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

    /// Returns whether a column with `optional = true` takes this top-level field.
    fn is_optional(&self, field: &str) -> bool {
        let is_field = |place: &FieldPath| matches!(place, FieldPath::Record(Path::Value(names)) | FieldPath::Row(names) if *names == [field]);
        self.columns.iter().any(|(column, Located { value: options, .. })| {
            let has_same_name = self.names.column_name(column) == self.names.column_name(field);
            options.is_optional()
                && (options.from.iter().any(is_field) || (!options.has_source() && has_same_name))
        })
    }

    fn adds(&self) -> bool {
        self.columns.values().any(|column| column.value.add)
    }

    /// Returns whether the options make sense only for writes by key, so that `mode` and `delete` can be
    /// omitted.
    fn implies_upsert(&self) -> bool {
        self.sql.is_none()
            && (self.is_debezium() || self.newer.is_some() || self.adds() || self.delete_when.is_some())
    }

    /// Checks that the options of a JDBC connector come with the `convert_like` that they belong to.
    fn check_connector_options(&self) -> Result<(), String> {
        if self.schema_defaults && self.convert_like.is_none() {
            return Err("schema_defaults requires convert_like; set that, or remove this option".to_owned());
        }
        if self.connector_zone.is_some() && self.convert_like != Some(JdbcSink::Confluent) {
            return Err(
                "connector_zone requires convert_like = \"confluent-jdbc\"; use zone instead".to_owned()
            );
        }
        Ok(())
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
        written.check_connector_options()?;
        written.check_collected_fields(write_mode)?;

        let connector_zone = written.connector_zone.as_deref().map(Zone::find).transpose();
        let connector_zone = connector_zone.map_err(|why| format!("connector_zone: {why}"))?;
        let mode = match write_mode {
            WriteMode::Upsert => Mode::Upsert,
            WriteMode::Update => Mode::Update,
            WriteMode::InsertIgnore => Mode::InsertIgnore,
            WriteMode::Insert | WriteMode::Replace | WriteMode::Skip => Mode::Insert,
        };
        let is_debezium = written.is_debezium();
        let text = written.text()?;
        let (delete, soft) = tombstone_action(written.delete, is_debezium, mode);
        let rows = written.rows.map(rows_path).transpose()?;
        let excluded = Exclusions::new(
            written.exclude,
            rows.as_deref(),
            is_debezium,
            written.flatten.clone(),
            written.names,
        );
        let ignored_key_fields =
            written.ignore_key_fields.iter().map(|field| key_field_path(field)).collect::<Result<_, _>>()?;
        let merges_unknown_fields = matches!(written.unknown_fields, Some(UnknownFieldsOption::Merge(_)));
        let (unknown_fields, unknown_fields_is_set, adds_columns) = match written.unknown_fields {
            Some(UnknownFieldsOption::Other(word)) => (word, true, false),
            Some(UnknownFieldsOption::Merge(column)) => (UnknownFields::Column(column), true, false),
            add => (UnknownFields::Error, false, add.is_some()),
        };

        let RawSection { columns, when, truncate, times, newer, sql, missing_row, .. } = written;
        let ignores_missing_row = missing_row == Some(MissingRowOption::Ignore);
        let section = Self {
            index: 0,
            table: written.table,
            table_choice: TableChoice::Fixed,
            mode,
            key: written.key,
            key_from: written.key_from,
            accept_unique_indexes: written.accept_unique_indexes,
            delete,
            zone: written.zone,
            by_name: written.by_name,
            unknown_fields,
            columns,
            write_mode,
            unknown_fields_is_set,
            merges_unknown_fields,
            is_debezium,
            text,
            flatten: written.flatten,
            unwraps_value: written.unwrap_value,
            unwraps_key: written.unwrap_key,
            rows,
            null_rows: written.null_rows,
            when: if write_mode == WriteMode::Skip { when.into_destructive() } else { when },
            delete_when: written.delete_when.map(RecordFilter::into_destructive),
            is_partitioned_by_table: written.partitioned_by_table,
            moved_rows: written.moved_rows,
            soft,
            truncate,
            events: ChangeEventOptions { flattened: written.flattened, deletes: written.delete_events },
            times,
            nulls_non_finite: written.non_finite == Some(NonFiniteOption::Null),
            removes_null_characters: written.null_characters == Some(NullCharacterOption::Remove),
            rounds: written.round,
            guessed_numbers: written.guessed_numbers,
            guessed_local_times: written.guessed_local_times,
            optional: written.optional,
            columns_of_others: Vec::new(),
            other_topic: None,
            convert_like: written.convert_like,
            connector_zone,
            schema_defaults: written.schema_defaults,
            newer,
            sql,
            ignores_missing_row,
            has_harmless_triggers: written.harmless_triggers,
            accepted_in_copy: written.accept_in_copy,
            source_cascades: written.source_cascades,
            creates: written.create || written.create_like.is_some(),
            create_like: written.create_like.as_deref().map(template_name).transpose()?,
            mapped_names: Arc::default(),
            requires_primary_key: false,
            written_tables: Vec::new(),
            is_read_only: false,
            has_rows: false,
            adds_columns,
            naming: written.names,
            excluded,
            routers: written.rename_topic,
            ignored_key_fields,
            pattern: None,
        };

        if write_mode != WriteMode::Replace {
            mode_rules::check(&section, implied)?;
        }
        Ok(section)
    }
}

/// Returns what a tombstone deletes, and the column that marks its row.
fn tombstone_action(
    delete: Option<Located<DeleteOption>>,
    is_debezium: bool,
    mode: Mode,
) -> (Option<TombstoneAction>, Option<Located<String>>) {
    match delete {
        Some(Located { value: DeleteOption(action, soft), at }) => {
            (Some(action), soft.map(|value| Located { value, at }))
        }
        None if !is_debezium => (None, None),
        None if mode.folds() => (Some(TombstoneAction::Tombstone), None),
        None => (Some(TombstoneAction::None), None),
    }
}

/// Parses the option `create_like`.
fn template_name(text: &str) -> Result<TableName, String> {
    let (schema, table) = text.split_once('.').map_or((None, text), |(schema, table)| (Some(schema), table));
    if schema == Some("") || table.is_empty() || table.contains('.') || text.contains("${") {
        return Err(format!(
            "create_like = {text:?} must be the name of one table, without placeholders; write for instance \
             \"template.orders\""
        ));
    }
    Ok(TableName { schema: schema.map(str::to_owned), table: table.to_owned() })
}

/// Returns the field names of the option `rows`, which must be a path in the record's value.
fn rows_path(rows: FieldPath) -> Result<Vec<String>, String> {
    match rows {
        FieldPath::Record(Path::Value(names)) => Ok(names),
        path => Err(format!(
            "rows = \"{path}\": the path must be in the record's value; write for instance \"value.lines\""
        )),
    }
}

/// Parses an entry of `ignore_key_fields` as a path in the record's key.
fn key_field_path(field: &str) -> Result<Vec<String>, String> {
    match Path::parse(&format!("key.{field}")) {
        Ok(Path::Key(path)) => Ok(path),
        _ => Err(format!(
            "ignore_key_fields: {field:?} is not the name of a field; write for instance [\"tenant\"]"
        )),
    }
}
