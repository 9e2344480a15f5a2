//! Decides which fields of the record key may go without a column.
//!
//! Invariant: if the record key identifies the row, none of its fields is dropped unless the configuration
//! names it. Otherwise, records with different keys would overwrite and delete each other's rows.

use oncesink_engine::internal::manual::KEY_FIELDS_WITHOUT_COLUMN;
use oncesink_engine::internal::names;

use super::key_advice::MERGES_EQUAL_KEYS;
use super::mapping::{Mapping, UnknownFieldPolicy};
use super::projection::{Projection, UnmappedFields, paths};
use super::source::ColumnSource;
use crate::config::quoting::toml_key;
use crate::config::{FieldPath, TableMappingSection};
use crate::decode::document::Document;
use crate::decode::error::RecordError;
use crate::route::step::{RecordResult, RowStep};
use crate::table::column::{AcceptedValueKind, Table};
use oncesink_engine::internal::path::Path;

/// The field that Debezium's router adds to the key when it sends several source tables to one topic.
const SOURCE_TABLE: &str = "__dbz__physicalTableIdentifier";

impl TableMappingSection {
    /// Returns whether a top-level field of the record key is known not to distinguish rows.
    pub(crate) fn ignores_key_field(&self, field: &str) -> bool {
        self.ignored_key_fields.iter().any(|path| *path == [field])
            || (field == SOURCE_TABLE && self.takes_one_source_table())
    }

    fn takes_one_source_table(&self) -> bool {
        self.when.fixed_paths().any(|place| match place {
            FieldPath::Record(Path::Value(path)) => {
                let is_table = |name: &str| matches!(name, "table" | "collection");
                match path.as_slice() {
                    [source, name] => source == "source" && is_table(name),
                    [name] => {
                        name.strip_prefix("__source_").or(name.strip_prefix("__")).is_some_and(is_table)
                    }
                    _ => false,
                }
            }
            FieldPath::Record(Path::Key(path)) => *path == [SOURCE_TABLE],
            FieldPath::Record(Path::Header(name)) => name == "__table",
            _ => false,
        })
    }
}

impl<T: Table> Mapping<T> {
    /// Returns the parts of the record key that fill key columns, or `None` if that key does not identify the
    /// row. A mapping with sums combines the records of different keys on purpose.
    pub(crate) fn find_identity(&self) -> Option<Projection> {
        let mut used = Projection::default();
        for column in &self.key {
            for source in self.sources[*column].iter().flat_map(ColumnSource::each) {
                match source {
                    ColumnSource::Key(path) => used.add(path),
                    ColumnSource::KeyColumn { .. } => {
                        used.add(std::slice::from_ref(&self.table.columns()[*column].name));
                    }
                    _ => {}
                }
            }
        }
        (used != Projection::default() && self.merge.sums.is_empty()).then_some(used)
    }

    /// Returns the fields of a record key that no column takes.
    fn unmapped_of_key<'b>(&self, key: &Document<'b>) -> Result<UnmappedFields<'b>, RecordError> {
        let mut rest = key.members()?;
        for column in &self.key {
            if matches!(self.sources[*column], Some(ColumnSource::KeyColumn { .. }))
                && let Some(taken) = self.member_for_key(*column, key.names()?)?
            {
                rest.retain(|(name, _)| name != taken);
            }
        }
        rest.retain(|(name, _)| !self.section.ignores_key_field(name));
        self.key_projection.unmapped_of(rest)
    }

    /// Returns whether different keys could become one row if what is left of this field were dropped.
    fn distinguishes_rows(&self, field: &str) -> bool {
        // The mapping reads into a Kafka Connect envelope, whose schema is not a part of the key.
        let is_envelope = field == "schema" && self.key_projection.reads("payload");
        self.identity.as_ref().is_some_and(|used| used.reads(field) || !self.key_projection.reads(field))
            && !is_envelope
    }

    /// Returns whether `unknown_fields` rejects what is left of this field.
    fn rejects_key_field(&self, field: &str) -> bool {
        self.unknown != UnknownFieldPolicy::Ignore
            && (self.checks_nested_fields || !self.key_projection.reads(field))
            && !(self.section.is_debezium && field == SOURCE_TABLE)
    }
}

impl<T: Table> RowStep<'_, '_, T> {
    /// Fails if the record key cannot be decoded. Only call this if the mapping reads the key.
    #[inline]
    pub(crate) fn check_key_is_readable(&self) -> Result<(), RecordError> {
        let (mapping, record) = (self.mapping, self.input.record);
        let Err(error) = self.input.key else { return Ok(()) };
        if record.key().is_some_and(|key| key.trim_ascii_start().starts_with(b"{"))
            && mapping.stores_key_as_text()
        {
            return Ok(());
        }
        if let [key] = mapping.key[..]
            && let column = &mapping.table.columns()[key]
            && column.takes == AcceptedValueKind::Bytes
        {
            let name = toml_key(&column.name);
            let advice = format!(" (to store its bytes, set columns.{name} = \"key\", {MERGES_EQUAL_KEYS})");
            return Err(error.clone().with_suffix(advice));
        }
        Err(error.clone())
    }

    /// Rejects a record whose key has a field that must not be dropped and has no column.
    pub(crate) fn check_key_fields(&self) -> RecordResult {
        let (mapping, record) = (self.mapping, self.input.record);
        let Some(key) = self.input.key.as_ref().ok().and_then(|key| key.as_object()) else { return Ok(()) };
        if (mapping.unknown == UnknownFieldPolicy::Ignore && mapping.identity.is_none())
            || key
                .names()
                .is_ok_and(|names| names.iter().all(|name| mapping.key_projection.reads_whole(name)))
        {
            return Ok(());
        }
        let mut left = mapping
            .unmapped_of_key(key)
            .map_err(|error| Box::new(mapping.reject(record, error.with_prefix("the key: "), None)))?;
        left.retain(|(name, _)| mapping.distinguishes_rows(name) || mapping.rejects_key_field(name));
        if left.is_empty() {
            return Ok(());
        }

        let mut bad = mapping.unknown_field_error(record, &left, message(mapping, &left));
        mapping.blame_replaced_key(&mut bad);
        Err(Box::new(bad))
    }
}

fn message<T: Table>(mapping: &Mapping<T>, left: &UnmappedFields<'_>) -> String {
    let places = paths(left);
    let shown: Vec<String> = places.iter().map(|place| names::field(place)).collect();
    let list = names::list(shown.iter().map(String::as_str));
    let (what, them) = match places.len() {
        1 => (format!("the key's field {list} is not mapped to any column"), "it"),
        _ => (format!("the key's fields {list} are not mapped to any column"), "them"),
    };
    let key_columns = || mapping.key.iter().map(|column| mapping.table.columns()[*column].name.as_str());
    let option = places
        .iter()
        .find_map(|place| key_columns().find_map(|name| super::messages::naming_option(place, name)));
    match option {
        Some(option) if mapping.matcher.is_exact() => {
            format!("{what} (names are compared exactly: set names = {option:?})")
        }
        _ if !left.iter().any(|(name, _)| mapping.distinguishes_rows(name)) => {
            format!("{what} (set ignore_key_fields = [{list}] to drop {them})")
        }
        _ if mapping.is_selection() => format!(
            "{what}, so records with different keys would change the same row. Add {them} to the option key, or \
             set ignore_key_fields = [{list}] if such records should overwrite and delete each other"
        ),
        _ => format!(
            "{what}, so records with different keys would change the same row. The option key of {} is {:?}. \
             See {KEY_FIELDS_WITHOUT_COLUMN}",
            mapping.table.display(),
            Vec::from_iter(key_columns())
        ),
    }
}
