//! The option `flatten = "_"`, with which the fields of nested objects go to the columns of their joined
//! names.
//!
//! Invariant: each part of a row either fills a slot or stays unmapped, and no slot is filled twice. An
//! object is only opened if the name of some slot begins with its name, so the table limits the depth and not
//! the record.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::Reason;
use oncesink_engine::internal::names;

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::matcher::NameMatcher;
use super::projection::{Projection, UnmappedFieldPart};
use super::row_fields::RowFields;
use crate::config::naming::lower_case;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::decode::schema::{LogicalType, Schema};
use crate::value::Value;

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
    /// Whether a column stores the unmapped fields, so that a field whose slot is filled is not lost.
    keeps_unmapped: bool,
    /// Whether an object that is null also stays unmapped, so that it clears the fields that were merged into it.
    keeps_nulls: bool,
}

impl RowFlattener {
    /// Returns `None` if the mapping does not have the option `flatten`.
    pub(crate) fn new<T>(mapping: &Mapping<T>) -> Option<Self> {
        let named =
            |(slot, projection): &(usize, Projection)| (mapping.slots[*slot].clone(), projection.clone());
        Some(Self {
            separator: mapping.section.flatten.clone()?,
            slots: mapping.slots.iter().cloned().zip(0..).collect(),
            matcher: mapping.matcher.clone(),
            projections: mapping.projections.iter().map(named).collect(),
            key_slots: mapping.key_fields_in_value.iter().map(|(_, slot)| *slot).collect(),
            keeps_nulls: mapping.section.merges_into_rows(),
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
    ) -> Result<(), RecordError> {
        let mut closed = std::mem::take(&mut fields.unmapped);
        for (name, _) in self.projections.iter().filter(|(name, _)| self.opens(name)) {
            closed.retain(|(other, _)| other != name);
            let field = fields.values[self.slots[name]];
            closed.extend(
                field.map(|field| (name.clone().into(), UnmappedFieldPart::Whole(arena.json(field.value)))),
            );
        }

        let mut row = FlatteningPass { flattener: self, schema, fields, is_taken, nulls: Vec::new() };
        for (name, rest) in closed {
            let projection =
                self.projections.iter().find(|(other, _)| *other == name).map(|(_, parts)| parts);
            let rest = match rest {
                UnmappedFieldPart::Whole(raw) => {
                    row.open(&name, field_node(schema, &name, raw), projection)?
                }
                rest => Some(rest),
            };
            row.fields.unmapped.extend(rest.map(|rest| (name, rest)));
        }

        for slot in row.nulls.into_iter().filter(|slot| !self.key_slots.contains(slot)) {
            fields.values[slot].get_or_insert(FieldValue::without_schema(Value::Null));
        }
        Ok(())
    }
}

/// The state of flattening one row.
struct FlatteningPass<'s, 'b> {
    flattener: &'s RowFlattener,
    schema: Option<&'b Schema>,
    fields: &'s mut RowFields<'b>,
    is_taken: &'s dyn Fn(&str) -> bool,
    /// The slots below objects that are null. They become null, or an upsert would keep their old values.
    nulls: Vec<usize>,
}

impl<'b> FlatteningPass<'_, 'b> {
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
            if flattener.keeps_nulls && projection != Some(&Projection::All) {
                return Ok(Some(UnmappedFieldPart::Whole(node.raw)));
            }
            if self.nulls.len() > before {
                return Ok(None);
            }
        }

        if !node.raw.starts_with('{') || !flattener.opens(name) {
            return projection
                .map_or(Ok(Some(UnmappedFieldPart::Whole(node.raw))), |parts| parts.unmapped(node.raw));
        }

        let mut unmapped = Vec::new();
        for (inner, raw) in json::members(node.raw)? {
            let projection = if let Some(Projection::Below(fields)) = projection {
                fields.get(&*inner)
            } else {
                projection
            };
            let joined = [name, &flattener.separator, &inner].concat();
            let rest = self.place(&joined, field_node(node.schema, &inner, raw), projection)?;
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

        if self.flattener.keeps_unmapped && self.fields.values[slot].is_some() {
            return Ok(Some(UnmappedFieldPart::Whole(node.raw)));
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
