//! One row's fields, as slices of its record, each under the slot that the mapping gave it.
//!
//! Invariant: a value is a slice of the payload, checked for syntax and otherwise untouched. Must not: allocate per record, but for names with escapes, for
//! fields that have no column, and for what comes from beside the value.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use oncesink_engine::Reason;
use serde::de::{self, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::mapping::Mapping;
use super::used::{Left, LeftFields};
use crate::compat::column::Table;
use crate::decode::document::Node;
use crate::decode::json::{Name, Refusal, describe, twice, unique};
use crate::decode::schema::Schema;

/// The fields of one record; used again for the next one.
pub(crate) struct Reader<'b> {
    /// By slot: the raw JSON of the field, when the record carries it.
    pub(crate) values: Vec<Option<&'b str>>,
    /// By slot: the type of a value whose field was nested, or does not have exactly the name of the slot.
    pub(crate) nested: Vec<Option<Arc<Schema>>>,
    /// What nobody asked for, in the record's order; behind it what paths leave of the objects that they lead into.
    pub(crate) unknown: LeftFields<'b>,
    /// The slot of the n-th field of the record before: records of a topic mostly have their fields in one order.
    predicted: Vec<usize>,
    fault: Option<Refusal>,
}

impl<'b> Reader<'b> {
    /// Nothing read yet; the first guess is the order of the slots.
    pub(crate) fn new<T: Table>(mapping: &Mapping<T>) -> Self {
        let slots = mapping.slots.len();
        Self {
            values: vec![None; slots],
            nested: Vec::new(),
            unknown: Vec::new(),
            predicted: (0..slots).collect(),
            fault: None,
        }
    }

    /// Reads a value. The error is a reason and a message without the value.
    pub(crate) fn read<T: Table>(&mut self, text: &'b str, mapping: &Mapping<T>) -> Result<(), Refusal> {
        self.clear();
        let mut json = serde_json::Deserializer::from_str(text);
        let read = json.deserialize_map(Object { reader: self, mapping }).and_then(|()| json.end());
        match (read, self.fault.take()) {
            (Ok(()), _) => self.look_below(mapping),
            (Err(_), Some(fault)) => Err(fault),
            (Err(error), None) => Err((Reason::InvalidJson, describe(&error))),
        }
    }

    /// Moves the fields of a row that match a column according to `names` into the slots of these columns.
    pub(crate) fn match_names<T: Table>(
        &mut self,
        row: &Node<'b>,
        mapping: &Mapping<T>,
    ) -> Result<(), Refusal> {
        let unknown = self.unknown.iter().enumerate().filter_map(|(nth, (name, left))| match left {
            Left::Whole(raw) if mapping.slot(name).is_none() => Some((&**name, (Some(nth), *raw))),
            _ => None,
        });
        let shared = mapping.matcher.shared.iter();
        let shared =
            shared.filter_map(|slot| Some((mapping.slots[*slot].as_str(), (None, self.values[*slot]?))));
        let assigned = mapping.matcher.assign(unknown.chain(shared), |slot| self.values[slot].is_some())?;
        let mut taken = Vec::with_capacity(assigned.len());
        for (slot, name, (nth, raw)) in assigned {
            self.values[slot] = Some(raw);
            self.nested[slot] = row.schema.as_ref().and_then(|schema| schema.kind.field(name)).cloned();
            taken.extend(nth);
        }
        for nth in taken.into_iter().rev() {
            self.unknown.remove(nth);
        }
        Ok(())
    }

    /// What paths leave of the objects that they lead into.
    fn look_below<T: Table>(&mut self, mapping: &Mapping<T>) -> Result<(), Refusal> {
        for (slot, used) in mapping.parted() {
            let (Some(name), Some(raw)) =
                (mapping.slots.get(*slot), self.values.get(*slot).copied().flatten())
            else {
                continue;
            };
            if let Some(left) = used.left(raw)? {
                self.unknown.push((Cow::Owned(name.clone()), left));
            }
        }
        Ok(())
    }

    /// No value was read.
    pub(crate) fn clear(&mut self) {
        self.values.fill(None);
        self.unknown.clear();
        self.fault = None;
    }

    /// The slot of the n-th field, mostly by one comparison.
    fn slot<T: Table>(&mut self, nth: usize, name: &str, mapping: &Mapping<T>) -> Option<usize> {
        if let Some(guess) = self.predicted.get(nth)
            && mapping.slots.get(*guess).is_some_and(|slot| slot == name)
        {
            return Some(*guess);
        }
        let slot = mapping.slot(name)?;
        if let Some(guess) = self.predicted.get_mut(nth) {
            *guess = slot;
        }
        Some(slot)
    }

    fn refuse<E: de::Error>(&mut self, refusal: Refusal) -> E {
        self.fault = Some(refusal);
        E::custom("refused")
    }
}

struct Object<'r, 'm, 'b, T> {
    reader: &'r mut Reader<'b>,
    mapping: &'m Mapping<T>,
}

impl<'b, T: Table> Visitor<'b> for Object<'_, '_, 'b, T> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'b>>(self, mut map: A) -> Result<(), A::Error> {
        let Self { reader, mapping } = self;
        let mut nth = 0;
        while let Some(name) = map.next_key_seed(Name)? {
            let slot = reader.slot(nth, &name, mapping);
            nth += 1;
            let value = map.next_value::<&RawValue>()?.get();
            let Some(place) = slot.and_then(|index| reader.values.get_mut(index)) else {
                reader.unknown.push((name, Left::Whole(value)));
                continue;
            };
            if place.replace(value).is_some() {
                return Err(reader.refuse(twice(&name)));
            }
        }
        unique(&reader.unknown).map_err(|refusal| reader.refuse(refusal))
    }
}
