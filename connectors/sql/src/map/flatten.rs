//! `flatten = "_"`: the fields of objects go to the columns of their joined names.
//!
//! Invariant: each part of a row fills a slot or is left as unknown, and no slot is filled twice. An object is opened only where some slot's name begins
//! with its own, so that the table bounds the depth, and not the record.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::{Reason, names};

use super::mapping::Mapping;
use super::matcher::Matcher;
use super::reader::Reader;
use super::used::{Left, Used};
use crate::config::naming::lower_case;
use crate::decode::document::Node;
use crate::decode::json::{self, Refusal};
use crate::decode::schema::{Schema, Type};

/// The slots of a section, by name.
#[derive(Debug)]
pub(crate) struct Flatten {
    joint: String,
    slots: BTreeMap<String, usize>,
    matcher: Matcher,
    /// Those of which the file names only places below, with these.
    parted: Vec<(String, Used)>,
    /// Those that are only compared with the record's key.
    twins: Vec<usize>,
}

impl Flatten {
    pub(crate) fn of<T>(mapping: &Mapping<T>) -> Option<Self> {
        Some(Self {
            joint: mapping.section.flatten.clone()?,
            slots: mapping.slots.iter().cloned().zip(0..).collect(),
            matcher: mapping.matcher.clone(),
            parted: mapping
                .parts_used
                .iter()
                .map(|(slot, used)| (mapping.slots[*slot].clone(), used.clone()))
                .collect(),
            twins: mapping.twins.iter().map(|(_, slot)| *slot).collect(),
        })
    }

    /// The slots that the fields of an object of this name would fill, each with the rest of its name.
    fn below(&self, name: &str) -> impl Iterator<Item = (&str, usize)> {
        let prefix = format!("{name}{}", self.joint);
        let similar = if self.matcher.is_exact() { Vec::new() } else { self.matcher.with_prefix(&prefix) };
        self.slots
            .range(prefix.clone()..)
            .map_while(move |(name, slot)| Some((name.strip_prefix(&prefix)?, *slot)))
            .chain(similar)
    }

    pub(crate) fn opens(&self, name: &str) -> bool {
        self.below(name).next().is_some()
    }

    /// Whether a type has a field of this joined name.
    fn has(&self, schema: &Schema, name: &str) -> bool {
        let within = |(first, below): &(String, Arc<Schema>)| {
            name.strip_prefix(first)
                .and_then(|rest| rest.strip_prefix(&self.joint))
                .is_some_and(|rest| self.has(below, rest))
        };
        let naming = self.matcher.naming;
        let similar = |(first, below): &(String, Arc<Schema>)| {
            let has_rest = |prefix: String| {
                lower_case(name).strip_prefix(&prefix).is_some_and(|rest| self.has(below, rest))
            };
            naming.matches(first, name) || naming.spellings(&format!("{first}{}", self.joint)).any(has_rest)
        };
        // A document may have any.
        schema.fields().map_or(schema.of == Type::Document, |fields| {
            schema.kind.field(name).is_some()
                || fields.iter().any(within)
                || (!self.matcher.is_exact() && fields.iter().any(similar))
        })
    }

    /// Opens the objects of a row that was read, but for those that a column takes whole.
    pub(crate) fn spread<'b>(
        &self,
        row: &Node<'b>,
        reader: &mut Reader<'b>,
        is_taken: &dyn Fn(&str) -> bool,
    ) -> Result<(), Refusal> {
        let mut fields = std::mem::take(&mut reader.unknown);
        for (name, _) in self.parted.iter().filter(|(name, _)| self.opens(name)) {
            fields.retain(|(left, _)| left != name);
            fields.extend(reader.values[self.slots[name]].map(|raw| (name.clone().into(), Left::Whole(raw))));
        }
        let mut spread = Spread { flatten: self, reader, is_taken, nulls: Vec::new() };
        for (name, left) in fields {
            let used = self.parted.iter().find(|(parted, _)| *parted == name).map(|(_, used)| used);
            let left = match left {
                Left::Whole(raw) => spread.open(&name, &field(row, &name, raw), used)?,
                left => Some(left),
            };
            spread.reader.unknown.extend(left.map(|left| (name, left)));
        }
        for slot in spread.nulls.into_iter().filter(|slot| !self.twins.contains(slot)) {
            reader.values[slot].get_or_insert("null");
        }
        Ok(())
    }
}

/// One row on its way into the slots.
struct Spread<'s, 'b> {
    flatten: &'s Flatten,
    reader: &'s mut Reader<'b>,
    /// Whether another section takes the field of a joined name.
    is_taken: &'s dyn Fn(&str) -> bool,
    /// The slots of objects that are null: an upsert would keep what the record took away.
    nulls: Vec<usize>,
}

impl<'b> Spread<'_, 'b> {
    /// Fills the slots below a name, and gives what is left beside them and beside what is `used` by the file's places.
    fn open(
        &mut self,
        name: &str,
        node: &Node<'b>,
        used: Option<&Used>,
    ) -> Result<Option<Left<'b>>, Refusal> {
        let flatten = self.flatten;
        if node.raw == "null" {
            let has = |rest: &str| node.schema.as_ref().is_none_or(|schema| flatten.has(schema, rest));
            let before = self.nulls.len();
            self.nulls.extend(flatten.below(name).filter(|(rest, _)| has(rest)).map(|(_, slot)| slot));
            if self.nulls.len() > before {
                return Ok(None);
            }
        }
        if !node.raw.starts_with('{') || !flatten.opens(name) {
            return used.map_or(Ok(Some(Left::Whole(node.raw))), |used| used.left(node.raw));
        }
        let mut left = Vec::new();
        for (inner, raw) in json::members(node.raw)? {
            let used = if let Some(Used::Below(fields)) = used { fields.get(&*inner) } else { used };
            let rest =
                self.place(&format!("{name}{}{inner}", flatten.joint), field(node, &inner, raw), used)?;
            left.extend(rest.map(|rest| (inner, rest)));
        }
        Ok((!left.is_empty()).then_some(Left::Fields(left)))
    }

    fn place(
        &mut self,
        name: &str,
        node: Node<'b>,
        used: Option<&Used>,
    ) -> Result<Option<Left<'b>>, Refusal> {
        let slot = match self.flatten.slots.get(name) {
            Some(slot) => Some(*slot),
            None => self.flatten.matcher.only_match(name)?,
        };
        let Some(slot) = slot else {
            return Ok(self.open(name, &node, used)?.filter(|_| !(self.is_taken)(name)));
        };
        if self.reader.values[slot].replace(node.raw).is_some() {
            let message = format!(
                "flatten gives two fields the name {}; use another separator, such as \"__\"",
                names::field(&self.flatten.matcher.naming.column_name(name))
            );
            return Err((Reason::Rejected, message));
        }
        self.reader.nested[slot] = node.schema;
        Ok(None)
    }
}

fn field<'b>(object: &Node<'_>, name: &str, raw: &'b str) -> Node<'b> {
    Node { raw, schema: object.schema.as_ref().and_then(|schema| schema.kind.field(name)).cloned() }
}
