//! The short way of a record that is one row: its fields are read in one pass, and written by a layout that was found once for all records like it.
//!
//! Invariant: it writes the very row that the long way would, or nothing; it never calls a record bad. Must not: allocate, lock or count a
//! reference for a record of scalar fields.

mod layout;
mod shapes;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::Record;
use oncesink_engine::schemas::Framed;

use self::layout::{Field, From, Layout};
use self::shapes::Shapes;
use super::cell::{RowCell, encode_cell};
use super::convert::Writer;
use super::mapping::Mapping;
use super::row::RowReader;
use crate::batch::rows::{Group, Groups, RowAt};
use crate::compat::column::Table;
use crate::decode::arena::Arena;
use crate::decode::decoder::Value;
use crate::decode::foreign;
use crate::decode::output::Output;
use crate::decode::registered::{Decoders, Side};
use crate::decode::schema::Schema;
use crate::route::topic::{Topic, Walker};

/// Writes the records of a topic, one after the other.
pub(crate) struct Straight<'t, 'b, T> {
    pub(crate) mapping: &'t Mapping<T>,
    decoders: Decoders<'b>,
    /// None for a type whose records go through JSON.
    layouts: BTreeMap<*const Schema, Option<Layout<'b>>>,
    shapes: Shapes<'b>,
    /// For the cells that come from beside the value.
    walker: Walker<'t, 'b, T>,
    pub(crate) beside: RowReader<'b>,
}

impl<'t, 'b, T: Table> Straight<'t, 'b, T> {
    /// None for a topic whose records all go the long way.
    pub(crate) fn new(topic: &'t Topic<T>, arena: &'b Arena) -> Option<Self> {
        let [section] = topic.sections.as_slice() else { return None };
        let mapping = section.mapping().filter(|mapping| layout::is_simple(mapping))?;
        Some(Self {
            mapping,
            decoders: Decoders::new(arena),
            layouts: BTreeMap::new(),
            shapes: Shapes::new(),
            walker: Walker::new(topic, arena),
            beside: RowReader::new(mapping),
        })
    }

    /// Appends the row of a record; none for any doubt.
    #[inline]
    pub(crate) fn row(
        &mut self,
        record: &Record<'b>,
        framed: Option<Framed<'b>>,
        groups: &mut Groups,
    ) -> Option<RowAt> {
        let mapping = self.mapping;
        let layout = match framed {
            None => self.shapes.read(mapping, record.value()?)?,
            Some(framed) => {
                foreign::refuse_apicurio_header(record, Side::Value).ok()?;
                let (decoder, bytes) = self.decoders.select(record, framed, Side::Value).ok()?;
                let schema = decoder.schema();
                let layout = self.layouts.entry(Arc::as_ptr(schema));
                let layout = layout.or_insert_with(|| Layout::of_schema(mapping, schema)).as_mut()?;
                decoder.fields(bytes, &mut layout.values, &mut self.decoders.out)?;
                layout
            }
        };
        if mapping.mode.folds() && layout.may_have_placeholder(&self.decoders.out) {
            return None;
        }
        if !layout.beside.is_empty() || mapping.reads_key {
            self.walker.beside(record, |step| self.beside.read_beside(step, &layout.beside))?;
        }
        let at = groups.index_for_slice(mapping.table.columns().len(), &layout.columns);
        let group = groups.group_mut(at);
        let mut row = Row { mapping, record, layout, beside: &self.beside, json: &mut self.decoders.out };
        group.begin_row();
        if row.write(group).is_none() {
            group.drop_row();
            return None;
        }
        Some(RowAt { group: at, row: group.len() - 1 })
    }
}

/// A record whose fields were read.
struct Row<'r, 'b, T> {
    mapping: &'r Mapping<T>,
    record: &'r Record<'b>,
    layout: &'r Layout<'b>,
    beside: &'r RowReader<'b>,
    json: &'r mut Output,
}

impl<T: Table> Row<'_, '_, T> {
    #[inline]
    fn write(&mut self, group: &mut Group) -> Option<()> {
        for put in &self.layout.puts {
            let start = group.bytes().len();
            let is_there = match &put.from {
                From::Field(field) => self.field(put.column, field, group)?,
                From::Beside => self.cell(put.column, self.beside.cells[put.column].as_ref()?, group)?,
                From::Nothing => false,
            };
            if !is_there {
                put.takes_null.then(|| group.null())?;
            }
            if let Some(twin) = &put.twin {
                self.agrees(put.column, twin, start, group)?;
            }
        }
        Some(())
    }

    /// A field that bears the name of a key column must say what the key says, whose cell begins at `start`.
    #[inline(never)]
    fn agrees(&mut self, column: usize, twin: &Field<'_>, start: usize, group: &mut Group) -> Option<()> {
        let end = group.bytes().len();
        self.field(column, twin, group)?;
        (group.bytes()[start..end] == group.bytes()[end..]).then(|| group.cut(end))
    }

    /// Appends a cell, unless it is null, and says whether it did.
    #[inline(always)]
    fn field(&mut self, column: usize, field: &Field<'_>, group: &mut Group) -> Option<bool> {
        let value = &self.layout.values[field.nth];
        if matches!(value, Value::Null) {
            return Some(false);
        }
        let (start, table) = (group.bytes().len(), &*self.mapping.table);
        let typed = group.value(
            #[inline(always)]
            |out| match field.meaning.offer(
                value,
                #[inline(always)]
                |typed| table.encode_typed(column, typed, out),
            ) {
                Some(true) => Ok(()),
                _ => Err(()),
            },
        );
        if typed.is_ok() {
            return Some(true);
        }
        group.cut(start);
        self.through_json(column, field, group)
    }

    #[inline(never)]
    fn through_json(&mut self, column: usize, field: &Field<'_>, group: &mut Group) -> Option<bool> {
        let raw = match self.layout.values[field.nth] {
            _ if field.schema.is_none() => self.layout.texts[field.nth],
            Value::Json(start, end) => self.json.between(start, end).ok()?,
            value => {
                let start = self.json.len();
                self.json.value(value);
                self.json.between(start, self.json.len()).ok()?
            }
        };
        self.cell(column, &self.mapping.converters[column].cell_of(raw, field.schema, Writer::Anybody), group)
    }

    #[inline(never)]
    fn cell(&self, index: usize, cell: &RowCell<'_>, group: &mut Group) -> Option<bool> {
        if matches!(cell, RowCell::Null) {
            return Some(false);
        }
        let column = &self.mapping.table.columns()[index];
        group
            .value(|out| encode_cell(self.mapping, self.record, index, column, cell, out))
            .ok()
            .map(|()| true)
    }
}
