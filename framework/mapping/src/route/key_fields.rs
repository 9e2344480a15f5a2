//! Rejects a record whose key cannot be read, or has a field that must not be dropped and has no column.

use oncesink_engine::Reason;
use oncesink_engine::internal::manual::KEY_FIELDS_WITHOUT_COLUMN;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::Path;

use crate::config::quoting::{extended_list, toml_key};
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;
use crate::map::key_advice::MERGES_EQUAL_KEYS;
use crate::map::key_fields::SOURCE_TABLE;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::{UnmappedFields, paths};
use crate::route::step::{RecordResult, RowStep};
use crate::table::column::AcceptedValueKind;

impl RowStep<'_, '_> {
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
        let key = match self.input.key {
            Ok(RecordKey::Object(key)) => key,
            Ok(RecordKey::Scalar(key)) if key.raw.starts_with('[') => {
                return self.check_key_elements(key.raw);
            }
            _ => return Ok(()),
        };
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
        if mapping.section.is_named_by_source_table() && left.iter().all(|(name, _)| name == SOURCE_TABLE) {
            // Every event of the topic has this field, so a policy that skips would drop them all.
            bad.reason = Reason::Ambiguous;
        }
        mapping.blame_replaced_key(&mut bad);
        Err(Box::new(bad))
    }

    /// Rejects a record whose key is an array, if only some of its elements identify the row.
    #[cold]
    fn check_key_elements(&self, key: &str) -> RecordResult {
        let mapping = self.mapping;
        let is_identity = mapping.identity.as_ref().is_some_and(|used| used.selects_element(&[]));
        if !is_identity || matches!(mapping.key_projection.unmapped(key), Ok(None)) {
            return Ok(());
        }

        let message = format!(
            "an element of the key is not mapped to any column, so records with different keys would change the \
             same row. See {KEY_FIELDS_WITHOUT_COLUMN}"
        );
        Err(Box::new(mapping.bad_record(self.input.record, Reason::UnknownField, message, None)))
    }
}

fn message(mapping: &Mapping, left: &UnmappedFields<'_>) -> String {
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
        .find_map(|place| key_columns().find_map(|name| crate::map::messages::naming_option(place, name)));

    let entry = |path: &Vec<String>| Path::Key(path.clone()).to_string().replacen("key.", "", 1);
    let ignored = Vec::from_iter(mapping.section.ignored_key_fields.iter().map(entry));
    let ignore = extended_list("ignore_key_fields", &ignored, &places);
    match option {
        Some(option) if mapping.matcher.is_exact() => {
            format!("{what} (names are compared exactly: set names = {option:?})")
        }
        _ if !left.iter().any(|(name, _)| mapping.distinguishes_rows(name)) => {
            format!("{what} (set {ignore} to drop {them})")
        }
        _ if mapping.is_selection() => format!(
            "{what}, so records with different keys would change the same row. Add {them} to the option key, or \
             set {ignore} if such records should overwrite and delete each other"
        ),
        _ => format!(
            "{what}, so records with different keys would change the same row. The option key of {} is {:?}. \
             See {KEY_FIELDS_WITHOUT_COLUMN}",
            mapping.table.display(),
            Vec::from_iter(key_columns())
        ),
    }
}
