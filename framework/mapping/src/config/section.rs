//! One table mapping after validation.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::Pattern;
use oncesink_engine::config::Located;
use oncesink_engine::internal::path::Path;
use serde::Deserialize;

use super::events::ChangeEventOptions;
use super::exclusions::Exclusions;
use super::raw_section::RawSection;
use super::table_pattern::{TableChoice, TablePattern};
use super::{ColumnOptions, FieldPath, RecordFilter};
use crate::config::naming::FieldNaming;
use crate::config::router::RegexRouter;
use crate::config::template::{NameTemplate, PlaceholderValues, TableName};
use crate::convert::options::{EpochUnitOption, JdbcSink};
use crate::decode::text::TextFormat;
use crate::dialect::mode::Mode;
use crate::value::{ValueInterpretation, Zone};

/// One table mapping, which says where some records of a topic go and how they are written.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(try_from = "RawSection")]
pub struct TableMappingSection {
    /// The index of the mapping among those of its topic. This is not an option.
    pub(crate) index: usize,
    /// The template of the table's name, `${topic}` by default.
    pub(crate) table: Option<String>,
    /// What that template means for the section's topic.
    pub(crate) table_choice: TableChoice,
    pub(crate) write_mode: WriteMode,
    /// How the rows of `write_mode` are written.
    pub(crate) mode: Mode,
    /// The key columns. With `upsert` and `update`, an empty list stands for the table's primary key.
    pub(crate) key: Vec<String>,
    /// Where the key columns come from, unless `columns` says otherwise.
    pub(crate) key_from: Option<KeyFrom>,
    /// The unique indexes, other than the key, that are allowed to conflict with a row.
    pub(crate) accept_unique_indexes: Vec<String>,
    /// What to do with a tombstone. If this is not set, a tombstone is a bad record.
    pub(crate) delete: Option<TombstoneAction>,
    /// The time zone of timestamps that have none.
    pub(crate) zone: Option<String>,
    /// Whether fields are written to the columns with the same name.
    pub(crate) by_name: Option<bool>,
    pub(crate) columns: BTreeMap<String, Located<ColumnOptions>>,
    pub(crate) unknown_fields: UnknownFields,
    /// Whether `unknown_fields` is set explicitly, in which case it also applies to nested fields.
    pub(crate) unknown_fields_is_set: bool,
    /// Whether `unknown_fields = "merge:..."` is set. `unknown_fields` has the column.
    pub(crate) merges_unknown_fields: bool,
    pub(crate) is_debezium: bool,
    pub(crate) text: Option<TextFormat>,
    /// The separator between the names of a flattened object and its fields.
    pub(crate) flatten: Option<String>,
    /// The path to the rows within the record's value.
    pub(crate) rows: Option<Vec<String>>,
    /// What a null at or above that path does to the stored rows.
    pub(crate) null_rows: Option<NullRowsAction>,
    /// `unwrap_value`: whether the Kafka Connect envelope of a value is unwrapped.
    pub(crate) unwraps_value: Option<bool>,
    /// `unwrap_key`: whether the Kafka Connect envelope of a key is unwrapped.
    pub(crate) unwraps_key: Option<bool>,
    pub(crate) when: RecordFilter,
    /// The condition under which a record deletes its rows instead of writing them.
    pub(crate) delete_when: Option<RecordFilter>,
    /// Whether `partitioned_by_table` is set.
    pub(crate) is_partitioned_by_table: bool,
    /// What a copy does with a row that has left its filter, or that has another key than its event.
    pub(crate) moved_rows: Option<MovedRowsAction>,
    /// The column that a soft delete sets, or that marks the row of a [written](Self::writes_tombstones)
    /// tombstone.
    pub(crate) soft: Option<Located<String>>,
    pub(crate) truncate: Option<TruncateAction>,
    pub(crate) events: ChangeEventOptions,
    pub(crate) times: Option<EpochUnitOption>,
    /// Whether `non_finite = "null"` is set.
    pub(crate) nulls_non_finite: bool,
    /// Whether `null_characters = "remove"` is set.
    pub(crate) removes_null_characters: bool,
    /// Whether numbers are rounded to fit their columns.
    pub(crate) rounds: bool,
    /// The columns that `init` has made numeric because of their sampled values. They need not exist.
    pub(crate) guessed_numbers: Vec<String>,
    /// The columns for which `init` has sampled only times without an offset. They need not exist.
    pub(crate) guessed_local_times: Vec<String>,
    /// Whether a nullable column without a default becomes NULL if a record omits its field.
    pub(crate) optional: bool,
    /// The columns of the table that other mappings of the sink name, each with the option `names` there. It is
    /// filled only for `optional`, which leaves them alone.
    pub(crate) columns_of_others: Vec<(FieldNaming, String)>,
    /// Another topic that the sink's configuration names and writes to the table. It is filled only for a
    /// copy.
    pub(crate) other_topic: Option<String>,
    pub(crate) convert_like: Option<JdbcSink>,
    /// Whether a null becomes the default that the record's schema gives its field.
    pub(crate) schema_defaults: bool,
    /// `connector_zone`: the zone in which the sink of `convert_like` sent its times.
    pub(crate) connector_zone: Option<Zone>,
    pub(crate) newer: Option<Located<String>>,
    pub(crate) sql: Option<Located<String>>,
    /// Whether a custom `UPDATE` statement is allowed to match no row.
    pub(crate) ignores_missing_row: bool,
    /// Whether `harmless_triggers` is set.
    pub(crate) has_harmless_triggers: bool,
    /// `accept_in_copy`: the triggers, foreign keys and inheriting tables that are meant for the copy.
    pub(crate) accepted_in_copy: Vec<String>,
    /// What becomes of the cascades of a MySQL source, if the user has said so.
    pub(crate) source_cascades: Option<SourceCascades>,
    /// Whether a missing table is created, from a schema or as a copy.
    pub(crate) creates: bool,
    /// The template of which a missing table is a copy.
    pub(crate) create_like: Option<TableName>,
    /// The table names of all mappings of the sink. It is filled only for `create_like`.
    pub(crate) mapped_names: Arc<[NameTemplate]>,
    /// Whether the server requires a primary key in the table that is to be created. This is not an option.
    pub(crate) requires_primary_key: bool,
    /// The tables that `sql` writes, with the names that messages use. This is not an option.
    pub(crate) written_tables: Vec<String>,
    /// Whether the table is only compared, so that the role need not be able to write it. This is not an option.
    pub(crate) is_read_only: bool,
    /// Whether the table had rows when it was read. It is set only for a copy that adds columns, and is not an
    /// option.
    pub(crate) has_rows: bool,
    /// Whether `unknown_fields = "add"` is set. It behaves like `"error"` if no column can be added.
    pub(crate) adds_columns: bool,
    /// `names`: how fields are matched to columns.
    pub(crate) naming: FieldNaming,
    /// `exclude`: the fields that are not stored.
    pub(crate) excluded: Exclusions,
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

/// The values of the option `key_from`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum KeyFrom {
    /// The record's key, which is an object, or a scalar if there is only one key column.
    Key,
    /// Fields of the record's value.
    Value,
}

/// What to do with a tombstone, which is a record without a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TombstoneAction {
    /// The tombstone is skipped, and counted as such.
    None,
    /// The row with the tombstone's key is deleted.
    Tombstone,
}

/// What to do with a field that has no column.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum UnknownFields {
    /// The record is a bad record, and the error names the field.
    #[default]
    Error,
    /// The field is ignored.
    Ignore,
    /// All such fields of a record go into this JSON column, as one object.
    Column(String),
}

/// The values of the option `null_rows`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum NullRowsAction {
    Keep,
    Delete,
}

/// The values of the option `moved_rows`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum MovedRowsAction {
    Remove,
    Keep,
}

/// The values of the option `source_cascades`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SourceCascades {
    Logged,
    ChildrenFirst,
    AcceptOrphans,
}

/// What a truncate event does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum TruncateAction {
    Apply,
    Skip,
}

impl TableMappingSection {
    /// Returns the write mode. It is `Insert` for `mode = "replace"`.
    pub fn mode(&self) -> Mode {
        self.mode
    }

    /// Returns the key columns. The slice is empty if the option `key` is not set.
    pub fn key(&self) -> &[String] {
        &self.key
    }

    /// Returns whether the table is only compared, so that the role need not be able to write it.
    #[doc(hidden)]
    pub fn is_read_only(&self) -> bool {
        self.is_read_only
    }

    /// Returns whether the mapping keeps a copy of a source table, as opposed to a history of its changes.
    #[doc(hidden)]
    pub fn is_copy(&self) -> bool {
        self.is_debezium && self.mode().folds()
    }

    /// Returns whether the user has declared the triggers of the table harmless.
    #[doc(hidden)]
    pub fn has_harmless_triggers(&self) -> bool {
        self.has_harmless_triggers
    }

    /// Returns whether `accept_in_copy` lists a qualified name. An entry may omit its first parts.
    #[doc(hidden)]
    pub fn accepts_in_copy(&self, full_name: &str) -> bool {
        let mut prefixes = self.accepted_in_copy.iter().filter_map(|entry| full_name.strip_suffix(entry));
        prefixes.any(|prefix| prefix.is_empty() || prefix.ends_with('.'))
    }

    /// Returns whether this mapping can delete rows from its table.
    pub fn deletes(&self) -> bool {
        let by_key = self.mode.folds() && self.has_deleting_records() && self.soft.is_none();
        by_key || self.write_mode == WriteMode::Replace || self.truncate == Some(TruncateAction::Apply)
    }

    /// Returns whether some records delete their row, or mark it as deleted.
    pub(crate) fn has_deleting_records(&self) -> bool {
        self.delete == Some(TombstoneAction::Tombstone) || self.deletes_by_value()
    }

    /// Returns whether a record that writes no row can still change the table, so that it must not be passed
    /// while the table may exist.
    pub(crate) fn can_remove_rows(&self) -> bool {
        self.deletes() || self.has_deleting_records()
    }

    /// Returns whether `delete = "row:..."` is set, so that each tombstone becomes a row.
    pub(crate) fn writes_tombstones(&self) -> bool {
        self.soft.is_some() && self.delete == Some(TombstoneAction::None)
    }

    /// Returns whether a record with a value can delete its rows, other than as a change event.
    pub(crate) fn deletes_by_value(&self) -> bool {
        self.delete_when.is_some() || self.null_rows == Some(NullRowsAction::Delete)
    }

    /// Returns the conditions of `when` and `delete_when`.
    pub(crate) fn filters(&self) -> impl Iterator<Item = &RecordFilter> {
        std::iter::once(&self.when).chain(&self.delete_when)
    }

    /// Returns the template of the table's name, if it has a field of the record.
    #[inline]
    pub(crate) fn table_pattern(&self) -> Option<&Arc<TablePattern>> {
        match &self.table_choice {
            TableChoice::Fixed => None,
            TableChoice::Pattern(pattern) | TableChoice::Member(pattern, _) => Some(pattern),
        }
    }

    /// Returns the one table of a pattern to which this copy of the options applies.
    pub(crate) fn named_table(&self) -> Option<&TableName> {
        match &self.table_choice {
            TableChoice::Member(_, name) => Some(name),
            TableChoice::Fixed | TableChoice::Pattern(_) => None,
        }
    }

    /// Returns whether these are the options of a whole pattern, and not those of one table.
    pub(crate) fn is_pattern(&self) -> bool {
        matches!(self.table_choice, TableChoice::Pattern(_))
    }

    /// Returns the options of a pattern as those of one of its tables, which has no real name. Other options
    /// remain as they are.
    pub(crate) fn for_any_table(mut self) -> Self {
        if let TableChoice::Pattern(pattern) = &self.table_choice {
            self.table_choice = TableChoice::Member(Arc::clone(pattern), pattern.text());
        }
        self
    }

    /// Returns the field paths that the conditions and the name of the table read.
    pub(crate) fn tested_paths(&self) -> impl Iterator<Item = &FieldPath> {
        let in_name = self.table_pattern().into_iter().flat_map(|pattern| pattern.field_paths());
        self.filters().flat_map(RecordFilter::field_paths).chain(in_name)
    }

    /// Returns whether a condition or the name of the table reads the record's value.
    pub(crate) fn tests_value(&self) -> bool {
        self.filters().any(RecordFilter::reads_value) || self.names_table_by_value()
    }

    pub(crate) fn names_table_by_value(&self) -> bool {
        self.table_pattern().is_some_and(|pattern| pattern.reads_value())
    }

    /// Refuses a pattern whose deletes could not name their table.
    pub(crate) fn check_table_pattern(&self) -> Result<(), String> {
        // A flattened delete event has the fields of `source` under these names.
        let describes_source = |name: &String| {
            matches!(name.as_str(), "source" | "__table" | "__schema") || name.starts_with("__source_")
        };
        let is_lost_in_delete = |path: &&FieldPath| match path {
            FieldPath::Record(Path::Value(names)) => {
                !(self.is_debezium && names.first().is_some_and(describes_source))
            }
            FieldPath::Schema => true,
            _ => false,
        };
        let mut paths = self.table_pattern().into_iter().flat_map(|pattern| pattern.field_paths());

        // With `delete_when`, a soft delete does not need tombstones.
        let needs_tombstones = self.delete == Some(TombstoneAction::Tombstone)
            && !(self.soft.is_some() && self.deletes_by_value());
        match paths.find(is_lost_in_delete).filter(|_| needs_tombstones) {
            None => Ok(()),
            Some(path) => Err(format!(
                "table has ${{{path}}}, which a delete may lack, so it could not name its table. Use a field of the \
                 key{} or a header. To ignore tombstones and delete events, which leaves their rows, set delete = \
                 \"none\"",
                if self.is_debezium { ", value.source, value.__table" } else { "" }
            )),
        }
    }

    /// Returns the name of the table for a topic. For a pattern, that is its text.
    pub(crate) fn table(&self, topic: &str) -> Result<TableName, String> {
        self.named_table().cloned().map_or_else(|| self.table_with(topic, self.pattern.as_ref()), Ok)
    }

    /// Like [`Self::table`], for a topic that matches this pattern of the sink.
    pub(super) fn table_with(&self, topic: &str, pattern: Option<&Pattern>) -> Result<TableName, String> {
        self.template(topic, pattern).map(|template| template.text())
    }

    pub(super) fn template(&self, topic: &str, pattern: Option<&Pattern>) -> Result<NameTemplate, String> {
        let renamed = &RegexRouter::rename(&self.routers, topic);
        let topic = PlaceholderValues { original: topic, renamed, pattern };
        topic.parse(self.table.as_deref().unwrap_or("${topic}"))
    }

    /// Returns whether the mapping writes to a table, and neither skips records nor runs a statement.
    pub(crate) fn has_table(&self) -> bool {
        self.sql.is_none() && self.write_mode != WriteMode::Skip
    }

    /// Returns the column in `unknown_fields = "column:..."`.
    pub(crate) fn column_for_unknown_fields(&self) -> Option<&String> {
        match &self.unknown_fields {
            UnknownFields::Column(name) => Some(name),
            _ => None,
        }
    }

    /// Returns whether a record's unknown fields are merged into those of an existing row.
    pub(crate) fn merges_into_rows(&self) -> bool {
        self.merges_unknown_fields && matches!(self.mode, Mode::Upsert | Mode::Update)
    }

    /// Returns whether a column has the option `as = "json-text"`.
    pub(crate) fn stores_json_text(&self, column: &str) -> bool {
        let reading = self.columns.get(column).and_then(|options| options.value.reading);
        reading == Some(ValueInterpretation::JsonText)
    }

    /// Returns whether an entry of `columns` applies only to those tables of a pattern that have a suitable
    /// column. Any other entry must fit every table, because to ignore it could store a value in clear, or
    /// lose one.
    pub(crate) fn is_lenient(&self, entry: &ColumnOptions) -> bool {
        self.table_pattern().is_some() && entry.only_accepts_numbers()
    }

    /// Returns the names of the entries of `columns` that are [lenient](Self::is_lenient).
    pub(crate) fn lenient_entries(&self) -> impl Iterator<Item = &String> {
        self.columns.iter().filter(|(_, entry)| self.is_lenient(&entry.value)).map(|(name, _)| name)
    }

    /// Returns the names of the other entries.
    pub(crate) fn required_entries(&self) -> impl Iterator<Item = &String> {
        self.columns.iter().filter(|(_, entry)| !self.is_lenient(&entry.value)).map(|(name, _)| name)
    }

    /// Returns each column name that the options mention.
    pub(crate) fn named_columns(&self) -> impl Iterator<Item = &str> {
        let named = self.columns.keys().chain(&self.key).chain(self.column_for_unknown_fields());
        let soft = self.soft.iter().map(|column| column.value.as_str());
        // `newer` names a column, or the field path that fills it.
        let version = self.newer.iter().filter_map(|newer| newer.value.rsplit('.').next());

        named.map(String::as_str).chain(soft).chain(version)
    }

    /// Replaces each column name that the options mention.
    pub(crate) fn rename_columns(&mut self, rename: impl Fn(&str) -> String) -> Result<(), String> {
        let rest = match &mut self.unknown_fields {
            UnknownFields::Column(name) => Some(name),
            _ => None,
        };
        let located = self.soft.iter_mut().chain(&mut self.newer).map(|name| &mut name.value);
        let guessed = self.guessed_numbers.iter_mut().chain(&mut self.guessed_local_times);
        for name in self.key.iter_mut().chain(located).chain(rest).chain(guessed) {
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

    /// Returns whether `create = true` is set.
    pub(crate) fn creates_from_schema(&self) -> bool {
        self.creates && self.create_like.is_none()
    }

    /// Returns whether this mapping creates its table or adds columns to it.
    pub(crate) fn manages(&self) -> bool {
        self.creates || self.adds_columns
    }
}
