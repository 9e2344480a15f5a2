//! The option `flatten = "_"`, with which the fields of nested objects go to the columns of their joined
//! names.
//!
//! Invariant: each part of a row either fills a slot or stays unmapped, and no slot is filled twice. An
//! object is only opened if the name of some slot begins with its name, so the table limits the depth and not
//! the record.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::Reason;
use oncesink_engine::internal::names;

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::matcher::NameMatcher;
use super::projection::{Projection, UnmappedFieldPart};
use super::row_fields::RowFields;
use super::source::ColumnSource;
use crate::config::naming::lower_case;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::decode::schema::{LogicalType, Schema};
use crate::value::{Value, is_same};

/// Flattens the rows of one table mapping.
#[derive(Debug)]
pub(crate) struct RowFlattener {
    separator: String,
    slots: BTreeMap<String, usize>,
    matcher: NameMatcher,
    /// The fields of which the configuration names only parts, each with these parts.
    projections: Vec<(String, Projection)>,
    /// The slots that are only compared with the record's key.
    key_slots: Vec<usize>,
    /// The slots that a field path names, each with the column of that path. Such a path means the top-level
    /// field, even if a nested field has the same joined name.
    literal_slots: BTreeMap<usize, usize>,
    /// The slots that fill key columns by their names, each with its column.
    key_columns: BTreeMap<usize, usize>,
    /// Whether a column stores the unmapped fields, so that a field whose slot is filled is not lost.
    keeps_unmapped: bool,
    /// Whether unknown fields are merged. A null and an array then stay unmapped, to replace what is stored.
    merges_fields: bool,
    /// Whether `unknown_fields` applies to the rest of an array from which a path selects an element.
    checks_other_elements: bool,
}

/// A nested field whose joined name is that of another field, although only one of them can fill a column.
pub(crate) struct NameClash<'b> {
    pub(crate) column: usize,
    /// Whether the two fields differ, and compete for a key column. Otherwise, the column's path names a
    /// top-level field.
    pub(crate) is_for_key: bool,
    /// The path of the nested field in the row.
    pub(crate) path: Vec<Cow<'b, str>>,
}

impl RowFlattener {
    /// Returns `None` if the mapping does not have the option `flatten`.
    pub(crate) fn new(mapping: &Mapping) -> Option<Self> {
        let named =
            |(slot, projection): &(usize, Projection)| (mapping.slots[*slot].clone(), projection.clone());
        let separator = mapping.section.flatten.clone()?;

        let literal_slots = literal_slots(mapping);
        let by_name = |column: &usize| match mapping.sources[*column] {
            Some(ColumnSource::Field(slot)) if !literal_slots.contains_key(&slot) => Some((slot, *column)),
            _ => None,
        };

        Some(Self {
            separator,
            key_columns: mapping.key.iter().filter_map(by_name).collect(),
            slots: mapping.slots.iter().cloned().zip(0..).collect(),
            matcher: mapping.matcher.clone(),
            projections: mapping.projections.iter().map(named).collect(),
            key_slots: mapping.key_fields_in_value.iter().map(|(_, slot)| *slot).collect(),
            literal_slots,
            merges_fields: mapping.section.merges_into_rows(),
            checks_other_elements: mapping.checks_nested_fields,
            keeps_unmapped: matches!(mapping.unknown, UnknownFieldPolicy::Column(_)),
        })
    }

    /// Returns the slots that the fields of an object with this name would fill, each with the rest of its
    /// name.
    fn slots_below(&self, name: &str) -> impl Iterator<Item = (&str, usize)> {
        let prefix = [name, &self.separator].concat();
        let similar = if self.matcher.is_exact() { Vec::new() } else { self.matcher.with_prefix(&prefix) };
        self.slots
            .range(prefix.clone()..)
            .map_while(move |(name, slot)| Some((name.strip_prefix(&prefix)?, *slot)))
            .chain(similar)
    }

    /// Returns the joined names of the slots that the fields of an object with this name would fill.
    pub(crate) fn names_below(&self, name: &str) -> impl Iterator<Item = String> {
        self.slots_below(name).map(move |(rest, _)| [name, &self.separator, rest].concat())
    }

    /// Returns whether an object with this name has fields that fill slots.
    pub(crate) fn opens(&self, name: &str) -> bool {
        self.slots_below(name).next().is_some()
    }

    /// Returns whether a type has a field with this joined name.
    fn has_field(&self, schema: &Schema, name: &str) -> bool {
        let within = |(first, below): &(String, Arc<Schema>)| {
            name.strip_prefix(first)
                .and_then(|rest| rest.strip_prefix(&self.separator))
                .is_some_and(|rest| self.has_field(below, rest))
        };
        let naming = self.matcher.naming;
        let similar = |(first, below): &(String, Arc<Schema>)| {
            let has_rest = |prefix: String| {
                lower_case(name).strip_prefix(&prefix).is_some_and(|rest| self.has_field(below, rest))
            };
            naming.matches(first, name)
                || naming.spellings(&format!("{first}{}", self.separator)).any(has_rest)
        };
        // A document without declared fields may have any field.
        schema.fields().map_or(schema.logical_type == LogicalType::Document, |fields| {
            schema.field(name).is_some()
                || fields.iter().any(within)
                || (!self.matcher.is_exact() && fields.iter().any(similar))
        })
    }

    /// Opens the nested objects of a row with this schema, except for those that a column takes whole.
    /// `is_taken` returns whether another table mapping takes the field with a joined name.
    pub(crate) fn spread<'b>(
        &self,
        schema: Option<&'b Schema>,
        fields: &mut RowFields<'b>,
        arena: &'b RecordArena,
        is_taken: &dyn Fn(&str) -> bool,
    ) -> Result<Option<NameClash<'b>>, RecordError> {
        let mut closed = std::mem::take(&mut fields.unmapped);
        for (name, _) in self.projections.iter().filter(|(name, _)| self.opens(name)) {
            closed.retain(|(other, _)| other != name);
            let field = fields.values[self.slots[name]];
            closed.extend(
                field.map(|field| (name.clone().into(), UnmappedFieldPart::Whole(arena.json(field.value)))),
            );
        }

        let mut row = FlatteningPass {
            flattener: self,
            schema,
            fields,
            arena,
            is_taken,
            nulls: Vec::new(),
            clash: None,
        };
        for (name, rest) in closed {
            let projection =
                self.projections.iter().find(|(other, _)| *other == name).map(|(_, parts)| parts);
            let rest = match rest {
                UnmappedFieldPart::Whole(raw) => row.within(name.clone(), |row| {
                    row.open(&name, field_node(schema, &name, raw), projection)
                })?,
                rest => Some(rest),
            };
            row.fields.unmapped.extend(rest.map(|rest| (name, rest)));
        }

        let is_clearable =
            |slot: &usize| !self.key_slots.contains(slot) && !self.literal_slots.contains_key(slot);
        for slot in row.nulls.into_iter().filter(is_clearable) {
            row.fields.values[slot].get_or_insert(FieldValue::without_schema(Value::Null));
        }
        Ok(row.clash)
    }
}

fn literal_slots(mapping: &Mapping) -> BTreeMap<usize, usize> {
    let mut slots = BTreeMap::new();
    for (index, (column, source)) in mapping.table.columns().iter().zip(&mapping.sources).enumerate() {
        let has_path =
            mapping.section.columns.get(&column.name).is_some_and(|entry| entry.value.has_source());
        for source in source.iter().flat_map(ColumnSource::each).filter(|_| has_path) {
            if let ColumnSource::Field(slot) | ColumnSource::Below(slot, _) = source {
                slots.insert(*slot, index);
            }
        }
    }
    slots
}

/// The state of flattening one row.
struct FlatteningPass<'s, 'b> {
    flattener: &'s RowFlattener,
    schema: Option<&'b Schema>,
    fields: &'s mut RowFields<'b>,
    arena: &'b RecordArena,
    is_taken: &'s dyn Fn(&str) -> bool,
    /// The slots below objects that are null. They become null, or an upsert would keep their old values.
    nulls: Vec<usize>,
    clash: Option<NameClash<'b>>,
}

impl<'b> FlatteningPass<'_, 'b> {
    /// Visits a field, and adds its name to the path of a clash that is found in it.
    #[inline]
    fn within<R>(&mut self, name: Cow<'b, str>, visit: impl FnOnce(&mut Self) -> R) -> R {
        let had_clash = self.clash.is_some();
        let result = visit(self);

        if let Some(clash) = self.clash.as_mut().filter(|_| !had_clash) {
            clash.path.insert(0, name);
        }
        result
    }

    /// Fills the slots below a name. Returns what neither these slots nor the configured field paths take.
    fn open(
        &mut self,
        name: &str,
        node: JsonNode<'b>,
        projection: Option<&Projection>,
    ) -> Result<Option<UnmappedFieldPart<'b>>, RecordError> {
        let flattener = self.flattener;
        if node.raw == "null" {
            let has = |rest: &str| node.schema.is_none_or(|schema| flattener.has_field(schema, rest));
            let before = self.nulls.len();
            self.nulls
                .extend(flattener.slots_below(name).filter(|(rest, _)| has(rest)).map(|(_, slot)| slot));
            if flattener.merges_fields && projection != Some(&Projection::All) {
                return Ok(Some(UnmappedFieldPart::Whole(node.raw)));
            }
            if self.nulls.len() > before {
                return Ok(None);
            }
        }

        let is_selected = || projection.is_some_and(|parts| parts.selects_element(&[]));
        if node.raw.starts_with('[') && !flattener.checks_other_elements && is_selected() {
            return Ok(None);
        }
        if !node.raw.starts_with('{') || !flattener.opens(name) {
            return projection.map_or(Ok(Some(UnmappedFieldPart::Whole(node.raw))), |parts| {
                parts.left_of(node.raw, flattener.merges_fields)
            });
        }

        let mut unmapped = Vec::new();
        for (inner, raw) in json::members(node.raw)? {
            let projection = if let Some(Projection::Below(fields)) = projection {
                fields.get(&*inner)
            } else {
                projection
            };
            let joined = [name, &flattener.separator, &inner].concat();
            let field = field_node(node.schema, &inner, raw);
            let rest = self.within(inner.clone(), |row| row.place(&joined, field, projection))?;
            unmapped.extend(rest.map(|rest| (inner, rest)));
        }
        Ok((!unmapped.is_empty()).then_some(UnmappedFieldPart::Fields(unmapped)))
    }

    /// Puts a nested field into the slot of its joined name, or else opens it.
    fn place(
        &mut self,
        name: &str,
        node: JsonNode<'b>,
        projection: Option<&Projection>,
    ) -> Result<Option<UnmappedFieldPart<'b>>, RecordError> {
        let slot = match self.flattener.slots.get(name) {
            Some(slot) => Some(*slot),
            None => self.flattener.matcher.only_match(name)?,
        };
        let Some(slot) = slot else {
            return Ok(self.open(name, node, projection)?.filter(|_| !(self.is_taken)(name)));
        };

        if let Some(first) = self.fields.values[slot].filter(|_| self.flattener.keeps_unmapped) {
            if let Some(&column) = self.flattener.key_columns.get(&slot)
                && node.raw != "null"
                && !is_same(node.raw, self.arena.json(first.value))
            {
                self.clash.get_or_insert(NameClash { column, is_for_key: true, path: Vec::new() });
            }
            return Ok(Some(UnmappedFieldPart::Whole(node.raw)));
        }

        if let Some(column) = self.flattener.literal_slots.get(&slot) {
            // A path names this field too, so the user has told the two apart.
            if projection == Some(&Projection::All) {
                return Ok(None);
            }
            self.clash.get_or_insert(NameClash { column: *column, is_for_key: false, path: Vec::new() });
        }

        let schema = node.schema.or_else(|| self.schema?.field(name));
        if self.fields.values[slot].replace(JsonNode { schema, ..node }.into()).is_some() {
            let message = format!(
                "flatten gives two fields the name {}; use another separator, such as \"__\"",
                names::field(&self.flattener.matcher.naming.column_name(name))
            );
            return Err(RecordError::new(Reason::Rejected, message));
        }
        Ok(None)
    }
}

fn field_node<'b>(object: Option<&'b Schema>, name: &str, raw: &'b str) -> JsonNode<'b> {
    JsonNode { raw, schema: object.and_then(|schema| schema.field(name)) }
}
