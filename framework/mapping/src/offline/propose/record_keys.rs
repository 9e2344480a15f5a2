//! Proposes where the key of a record goes: to a column of its own, or to the primary key of an existing
//! table.
//!
//! Invariant: a record key fills a primary key only if no sampled record suggests that it identifies
//! something else, as the number of a customer does in a topic of orders. Distinct rows would otherwise be
//! merged.

use oncesink_engine::Record;

use super::sample::SampledField;
use super::types::{self, ProposedType};
use super::{ProposalBuilder, ProposedColumn};
use crate::convert::ValueProducerKind;
use crate::ddl::needed::ExistingPrimaryKey;
use crate::decode::arena::RecordArena;
use crate::decode::document::{DocumentDecoder, JsonNode};
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::dialect::types::ColumnType;
use crate::table::column::{AcceptedValueKind, Column};
use crate::value::is_same;

pub(super) const KEY_COLUMN: &str = "kafka_key";

const BIG_ENDIAN: &str = "columns.<column> = { from = \"key\", as = \"big-endian\" } reads a number written \
    by Java's LongSerializer or IntegerSerializer";

impl ProposalBuilder<'_, '_> {
    /// Adds the column for the whole key. It is binary, and so accepts any key, unless the sample shows a
    /// type.
    pub(super) fn add_key_column(&mut self, records: &[Record<'_>]) {
        let arena = RecordArena::default();
        let mut keys = decode_keys(records, &arena);
        keys.iter_mut().for_each(|keys| keys.retain(|key| !matches!(key, RecordKey::None)));

        let name = self.names.reserve_similar(KEY_COLUMN);
        let existing = self.request.existing_column(&name).map(|column| column.takes);
        let of = match (&keys, existing) {
            (_, Some(AcceptedValueKind::Bytes)) => ColumnType::Bytes,
            (None, Some(_)) => {
                self.notes.push(format!(
                    "the record keys are not text, and are not written, because column {name} is not binary; \
                     {BIG_ENDIAN}"
                ));
                return;
            }
            (None, None) => {
                self.notes.push(format!(
                    "the record keys are not text, so they need a binary column; {BIG_ENDIAN}"
                ));
                ColumnType::Bytes
            }
            (Some(keys), Some(_)) => match self.type_of_keys(keys) {
                ColumnType::Bytes => ColumnType::Text,
                of => of,
            },
            (Some(keys), None) if !keys.is_empty() => self.type_of_keys(keys),
            (Some(_), None) if self.request.allows(&name) => ColumnType::Bytes,
            (Some(_), None) => return,
        };
        self.columns.push(ProposedColumn::for_record_key(name, of));
    }

    fn type_of_keys(&self, keys: &[RecordKey<'_>]) -> ColumnType {
        let is_struct = |key: &RecordKey<'_>| {
            key.members().is_some() && key.at(&[]).is_some_and(|node| node.schema.is_some())
        };
        let values: Vec<_> = keys.iter().filter_map(|key| key.at(&[])).collect();
        if keys.iter().any(is_struct) {
            return ColumnType::JsonText;
        }
        if values.iter().all(|node| node.schema.is_none()) {
            return ColumnType::Text;
        }

        let field = SampledField { path: Vec::new(), values };
        match types::choose(self.table_factory, &field, ValueProducerKind::Generic) {
            ProposedType { of, is_array: false, .. } => of,
            _ => ColumnType::JsonText,
        }
    }

    /// Makes the primary key of the existing table that of the proposal, and returns true, if the key of each
    /// sampled row and tombstone fills it.
    pub(super) fn adopt_primary_key(&mut self, records: &[Record<'_>]) -> bool {
        let Some(primary) = self.request.existing_primary_key else { return false };
        let Some(added) = self.columns_for_primary_key(primary, records) else { return false };

        self.columns.extend(added);
        self.primary.clone_from(&primary.columns);
        true
    }

    /// Returns the key columns that the proposal lacks, or `None` if the record keys do not fill the key.
    fn columns_for_primary_key(
        &self,
        primary: &ExistingPrimaryKey,
        records: &[Record<'_>],
    ) -> Option<Vec<ProposedColumn>> {
        // The rows of one record would overwrite each other.
        let (mut keyed, mut rows, mut sampled_rows) = (Vec::new(), Vec::new(), self.sample.rows.iter());
        for (record, count) in records.iter().zip(&self.sample.row_counts) {
            match (record.key(), count) {
                (Some(_), 0) => rows.push(None),
                (Some(_), 1) => rows.push(sampled_rows.next().copied()),
                (None, 0) if record.value().is_some() => continue,
                _ => return None,
            }
            keyed.push(*record);
        }

        let proposed = |name: &String| self.columns.iter().find(|column| column.name == *name);
        if let [name] = &primary.columns[..] {
            let is_binary = self.request.existing_column(name)?.takes == AcceptedValueKind::Bytes;
            match proposed(name) {
                Some(column) if column.takes_record_key() => return Some(Vec::new()),
                None if is_binary => {
                    return Some(vec![ProposedColumn::for_record_key(name.clone(), ColumnType::Bytes)]);
                }
                _ => {}
            }
        }

        let arena = RecordArena::default();
        let keys = decode_keys(&keyed, &arena)?;
        let mut added = Vec::new();
        for name in &primary.columns {
            let parts = keys.iter().map(|key| self.part_of_key(key, name, primary.columns.len(), &arena));
            let parts = SampledField { path: Vec::new(), values: parts.collect::<Option<_>>()? };
            let pairs = || parts.values.iter().zip(&rows).filter_map(|(part, row)| Some((part, (*row)?)));

            if let Some(column) = proposed(name) {
                let agrees = pairs().all(|(part, row)| {
                    let mut fields = json::fields(row.raw).unwrap_or_default().into_iter();
                    fields.all(|(field, raw)| !self.naming.matches(&field, name) || is_same(raw, part.raw))
                });
                if !agrees || column.from.is_some() || !column.can_be_key() {
                    return None;
                }
                continue;
            }

            // If the database can fill the column, a key without field names may be meant for another one.
            let existing = self.request.existing_column(name)?;
            let repeats_field = || {
                let first = self.sample.rows.first().and_then(|row| json::fields(row.raw).ok());
                first.unwrap_or_default().iter().any(|(field, _)| {
                    pairs().all(|(part, row)| {
                        json::below(row.raw, &[field]).is_some_and(|raw| is_same(raw, part.raw))
                    })
                })
            };
            let has_names = keys.iter().all(|key| key.as_object().is_some());
            let has_own_column = self
                .columns
                .iter()
                .any(|column| column.takes_record_key() && self.request.allows(&column.name));
            if !has_names && !existing.required && (primary.is_generated || has_own_column || repeats_field())
            {
                return None;
            }
            added.push(self.column_for_part(existing, &parts)?);
        }
        Some(added)
    }

    /// Returns what a record key has for one of `count` key columns. It must have nothing besides those.
    fn part_of_key<'k>(
        &self,
        key: &RecordKey<'k>,
        column: &str,
        count: usize,
        arena: &'k RecordArena,
    ) -> Option<JsonNode<'k>> {
        let part = match key {
            RecordKey::Object(_) => {
                let members = key.members().filter(|members| members.len() == count)?;
                let (field, _) = members.iter().find(|(field, _)| self.naming.matches(field, column))?;
                key.at(&[field.to_string()])?
            }
            RecordKey::Scalar(node) if count == 1 => *node,
            RecordKey::Text(text) if count == 1 => {
                JsonNode { raw: arena.keep(&json::string(text)), schema: None }
            }
            _ => return None,
        };
        (part.raw != "null").then_some(part)
    }

    /// Returns a key column that only the record key fills, unless some sampled key does not fit it.
    fn column_for_part(&self, existing: &Column, parts: &SampledField<'_>) -> Option<ProposedColumn> {
        let writer = ValueProducerKind::Generic;
        let of = match types::choose(self.table_factory, parts, writer).of {
            // Keys such as `1` and `a` are both text.
            ColumnType::Json | ColumnType::JsonText => ColumnType::Text,
            of => of,
        };
        types::takes_all(self.table_factory, &existing.type_name, parts, writer)
            .then(|| ProposedColumn::extra(existing.name.clone(), of))
    }
}

impl ProposedColumn {
    fn for_record_key(name: String, of: ColumnType) -> Self {
        Self { from: Some("key".to_owned()), ..Self::extra(name, of) }
    }
}

/// Returns the key of each record, or `None` if some key is neither text nor written with a schema.
fn decode_keys<'k>(records: &[Record<'k>], arena: &'k RecordArena) -> Option<Vec<RecordKey<'k>>> {
    let mut decoder = DocumentDecoder::new(true, arena);
    let is_binary = |key: &RecordKey<'_>| matches!(key, RecordKey::Text(text) if text.contains('\0'));
    let decode = |record: &Record<'k>| match record.key() {
        Some(_) => RecordKey::decode(record, &mut decoder).ok().filter(|key| !is_binary(key)),
        None => Some(RecordKey::None),
    };
    records.iter().map(decode).collect()
}
