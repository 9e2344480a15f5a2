//! The option `flatten = "_"`, with which the fields of nested objects go to the columns of their joined
//! names.
//!
//! Invariant: each part of a row either fills a slot or stays unmapped, and no slot is filled twice. An
//! object is only opened if the name of some slot begins with its name, so the table limits the depth and not
//! the record.
//!
//! What follows from the name of a field is remembered in a [tree](super::nested_names).

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::Reason;
use oncesink_engine::internal::names;

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::matcher::NameMatcher;
use super::nested_names::{NameNode, OpenedObject};
use super::projection::{Projection, UnmappedFieldPart};
use super::row_fields::RowFields;
use super::source::ColumnSource;
use crate::config::naming::lower_case;
use crate::decode::arena::RecordArena;
use crate::decode::document::JsonNode;
use crate::decode::error::RecordError;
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
    /// The slots of those fields that are also opened, each with its name.
    opened_slots: Vec<(String, usize)>,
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

        let mut flattener = Self {
            separator,
            opened_slots: Vec::new(),
            key_columns: mapping.key.iter().filter_map(by_name).collect(),
            slots: mapping.slots.iter().cloned().zip(0..).collect(),
            matcher: mapping.matcher.clone(),
            projections: mapping.projections.iter().map(named).collect(),
            key_slots: mapping.key_fields_in_value.iter().map(|(_, slot)| *slot).collect(),
            literal_slots,
            merges_fields: mapping.section.merges_into_rows(),
            checks_other_elements: mapping.checks_nested_fields,
            keeps_unmapped: matches!(mapping.unknown, UnknownFieldPolicy::Column(_)),
        };

        let projected = mapping.projections.iter().map(|(slot, _)| (mapping.slots[*slot].clone(), *slot));
        flattener.opened_slots = projected.filter(|(name, _)| flattener.opens(name)).collect();
        Some(flattener)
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

    /// Returns the slots that become null if the object with this name and schema is null.
    fn cleared_slots(&self, name: &str, schema: Option<&Schema>) -> Vec<usize> {
        let has = |rest: &str| schema.is_none_or(|schema| self.has_field(schema, rest));
        self.slots_below(name).filter(|(rest, _)| has(rest)).map(|(_, slot)| slot).collect()
    }

    #[cold]
    fn repeated_name_error(&self, name: &str) -> RecordError {
        let message = format!(
            "flatten gives two fields the name {}; use another separator, such as \"__\"",
            names::field(&self.matcher.naming.column_name(name))
        );
        RecordError::new(Reason::Rejected, message)
    }

    /// Returns the node for a field of the object with the joined name `object`.
    #[cold]
    fn nested_node<'b>(&self, object: &str, field: &str) -> NameNode<'b> {
        let joined = [object, &self.separator, field].concat();
        let slot = match self.slots.get(&joined) {
            Some(slot) => Ok(Some(*slot)),
            None => self.matcher.only_match(&joined),
        };

        let literal_column =
            slot.as_ref().ok().and_then(|slot| self.literal_slots.get(slot.as_ref()?)).copied();
        NameNode { slot, literal_column, ..NameNode::new(joined) }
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
        let RowFields { values, unmapped, nested_names, .. } = fields;
        for (name, slot) in &self.opened_slots {
            unmapped.retain(|(other, _)| other != name);
            let whole = values[*slot].map(|field| UnmappedFieldPart::Whole(arena.json(field.value)));
            unmapped.extend(whole.map(|whole| (name.clone().into(), whole)));
        }

        nested_names.limit();
        let mut row = FlatteningPass {
            flattener: self,
            schema,
            values,
            node_count: &mut nested_names.count,
            arena,
            is_taken,
            nulls: Vec::new(),
            clash: None,
        };

        // The first `kept` fields are those of which something stays unmapped.
        let mut kept = 0;
        for nth in 0..unmapped.len() {
            let (name, part) = &mut unmapped[nth];
            if let UnmappedFieldPart::Whole(raw) = *part {
                let projection =
                    self.projections.iter().find(|(other, _)| other == name).map(|(_, parts)| parts);
                let index =
                    nested_names.top_level.index(name, row.node_count, || NameNode::new(name.to_string()));
                let node = &mut nested_names.top_level.nodes[index];
                let schema = schema.and_then(|schema| schema.field(name));

                match row.within(name, |row| row.open(node, JsonNode { raw, schema }, projection)) {
                    Ok(Some(rest)) => *part = rest,
                    Ok(None) => continue,
                    Err(error) => {
                        unmapped.truncate(kept);
                        return Err(error);
                    }
                }
            }
            unmapped.swap(kept, nth);
            kept += 1;
        }
        unmapped.truncate(kept);

        let is_clearable =
            |slot: &usize| !self.key_slots.contains(slot) && !self.literal_slots.contains_key(slot);
        for slot in row.nulls.into_iter().filter(is_clearable) {
            row.values[slot].get_or_insert(FieldValue::without_schema(Value::Null));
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
    /// The field in each slot.
    values: &'s mut [Option<FieldValue<'b>>],
    /// The size of the tree of names.
    node_count: &'s mut usize,
    arena: &'b RecordArena,
    is_taken: &'s dyn Fn(&str) -> bool,
    /// The slots below objects that are null. They become null, or an upsert would keep their old values.
    nulls: Vec<usize>,
    clash: Option<NameClash<'b>>,
}

impl<'b> FlatteningPass<'_, 'b> {
    /// Visits a field, and adds its name to the path of a clash that is found in it.
    #[inline]
    fn within<R>(&mut self, name: &str, visit: impl FnOnce(&mut Self) -> R) -> R {
        let had_clash = self.clash.is_some();
        let result = visit(self);

        if let Some(clash) = self.clash.as_mut().filter(|_| !had_clash) {
            clash.path.insert(0, name.to_owned().into());
        }
        result
    }

    /// Fills the slots below a name. Returns what neither these slots nor the configured field paths take.
    fn open(
        &mut self,
        name: &mut NameNode<'b>,
        node: JsonNode<'b>,
        projection: Option<&Projection>,
    ) -> Result<Option<UnmappedFieldPart<'b>>, RecordError> {
        let flattener = self.flattener;
        if node.raw == "null" {
            name.cleared
                .take_if(|(known, _)| known.map(std::ptr::from_ref) != node.schema.map(std::ptr::from_ref));
            let (_, cleared) = name
                .cleared
                .get_or_insert_with(|| (node.schema, flattener.cleared_slots(&name.joined, node.schema)));
            self.nulls.extend_from_slice(cleared);

            if flattener.merges_fields && projection != Some(&Projection::All) {
                return Ok(Some(UnmappedFieldPart::Whole(node.raw)));
            }
            if !cleared.is_empty() {
                return Ok(None);
            }
        }

        let is_selected = || projection.is_some_and(|parts| parts.selects_element(&[]));
        if node.raw.starts_with('[') && !flattener.checks_other_elements && is_selected() {
            return Ok(None);
        }
        if !node.raw.starts_with('{') || !*name.opens.get_or_insert_with(|| flattener.opens(&name.joined)) {
            return projection.map_or(Ok(Some(UnmappedFieldPart::Whole(node.raw))), |parts| {
                parts.left_of(node.raw, flattener.merges_fields)
            });
        }

        let known = &mut **name.object.get_or_insert_with(|| Box::new(OpenedObject::new()));
        let object = known.reader.read(node)?;
        known.select(&object.list, self.node_count, |field| flattener.nested_node(&name.joined, field));

        let mut unmapped = Vec::new();
        for ((inner, field), index) in object.fields().zip(&known.indices) {
            let projection = if let Some(Projection::Below(fields)) = projection {
                fields.get(&**inner)
            } else {
                projection
            };
            let joined = &mut known.fields.nodes[*index];
            if let Some(rest) = self.within(inner, |row| row.place(joined, field, projection))? {
                unmapped.push((inner.clone(), rest));
            }
        }
        known.reader.recycle(object);
        Ok((!unmapped.is_empty()).then_some(UnmappedFieldPart::Fields(unmapped)))
    }

    /// Puts a nested field into the slot of its joined name, or else opens it.
    #[inline(always)]
    fn place(
        &mut self,
        name: &mut NameNode<'b>,
        field: FieldValue<'b>,
        projection: Option<&Projection>,
    ) -> Result<Option<UnmappedFieldPart<'b>>, RecordError> {
        let Some(slot) = *name.slot.as_ref().map_err(RecordError::clone)? else {
            let node = JsonNode { raw: self.arena.json(field.value), schema: field.schema };
            return Ok(self.open(name, node, projection)?.filter(|_| !(self.is_taken)(&name.joined)));
        };

        if self.flattener.keeps_unmapped
            && let Some(first) = self.values[slot]
        {
            let raw = self.arena.json(field.value);
            if let Some(&column) = self.flattener.key_columns.get(&slot)
                && raw != "null"
                && !is_same(raw, self.arena.json(first.value))
            {
                self.clash.get_or_insert(NameClash { column, is_for_key: true, path: Vec::new() });
            }
            return Ok(Some(UnmappedFieldPart::Whole(raw)));
        }

        if let Some(column) = name.literal_column {
            // A path names this field too, so the user has told the two apart.
            if projection == Some(&Projection::All) {
                return Ok(None);
            }
            self.clash.get_or_insert(NameClash { column, is_for_key: false, path: Vec::new() });
        }

        let schema = field.schema.or_else(|| self.schema?.field(&name.joined));
        if self.values[slot].replace(FieldValue { schema, ..field }).is_some() {
            return Err(self.flattener.repeated_name_error(&name.joined));
        }
        Ok(None)
    }
}
