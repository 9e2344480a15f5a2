//! Decides which fields of the record key may go without a column.
//!
//! Invariant: if the record key identifies the row, none of its fields is dropped unless the configuration
//! names it. Otherwise, records with different keys would overwrite and delete each other's rows.

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::projection::{Projection, UnmappedFields};
use super::source::ColumnSource;
use crate::config::{FieldPath, TableMappingSection};
use crate::decode::document::Document;
use crate::decode::error::RecordError;
use oncesink_engine::internal::path::Path;

/// The field that Debezium's router adds to the key when it sends several source tables to one topic.
pub(crate) const SOURCE_TABLE: &str = "__dbz__physicalTableIdentifier";

impl TableMappingSection {
    /// Returns whether a top-level field of the record key is known not to distinguish rows.
    pub(crate) fn ignores_key_field(&self, field: &str) -> bool {
        self.lists_ignored_key_field(field) || (field == SOURCE_TABLE && self.takes_one_source_table())
    }

    pub(crate) fn lists_ignored_key_field(&self, field: &str) -> bool {
        self.ignored_key_fields.iter().any(|path| *path == [field])
    }

    /// Shards have tables of the same name, so a pattern must also tell their schemas apart.
    fn takes_one_source_table(&self) -> bool {
        let in_condition = |part| self.when.fixed_paths().any(|path| SourcePart::at(path) == Some(part));
        let is_fixed = |part| in_condition(part) || self.has_in_name(part);

        in_condition(SourcePart::Table)
            || is_fixed(SourcePart::Identifier)
            || (is_fixed(SourcePart::Table) && is_fixed(SourcePart::Schema))
    }

    /// Returns whether records name their table by the table of their source.
    pub(crate) fn is_named_by_source_table(&self) -> bool {
        self.has_in_name(SourcePart::Table)
    }

    fn has_in_name(&self, part: SourcePart) -> bool {
        let mut paths = self.table_pattern().into_iter().flat_map(|pattern| pattern.field_paths());
        paths.any(|path| SourcePart::at(path) == Some(part))
    }
}

/// A field of a change event that says where its row comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SourcePart {
    Schema,
    Table,
    /// The key field [`SOURCE_TABLE`], which has both.
    Identifier,
}

impl SourcePart {
    fn at(path: &FieldPath) -> Option<Self> {
        // The flattening transform gives the fields of `source` one of these prefixes.
        fn unprefixed(name: &str) -> Option<&str> {
            name.strip_prefix("__source_").or(name.strip_prefix("__"))
        }

        let name = match path {
            FieldPath::Record(Path::Key(path)) => {
                return (*path == [SOURCE_TABLE]).then_some(Self::Identifier);
            }
            FieldPath::Record(Path::Value(path)) => match path.as_slice() {
                [source, name] if source == "source" => name,
                [name] => unprefixed(name)?,
                _ => return None,
            },
            FieldPath::Record(Path::Header(name)) => unprefixed(name)?,
            _ => return None,
        };

        match name {
            "schema" => Some(Self::Schema),
            "table" | "collection" => Some(Self::Table),
            _ => None,
        }
    }
}

impl Mapping {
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
    pub(crate) fn unmapped_of_key<'b>(&self, key: &Document<'b>) -> Result<UnmappedFields<'b>, RecordError> {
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
    pub(crate) fn distinguishes_rows(&self, field: &str) -> bool {
        // The mapping reads into a Kafka Connect envelope, whose schema is not a part of the key.
        let is_envelope = field == "schema" && self.key_projection.reads("payload");
        self.identity.as_ref().is_some_and(|used| used.reads(field) || !self.key_projection.reads(field))
            && !is_envelope
    }

    /// Returns whether `unknown_fields` rejects what is left of this field.
    pub(crate) fn rejects_key_field(&self, field: &str) -> bool {
        self.unknown != UnknownFieldPolicy::Ignore
            && (self.checks_nested_fields || !self.key_projection.reads(field))
            && !(self.section.is_debezium && field == SOURCE_TABLE)
    }
}
