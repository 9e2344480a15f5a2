//! Which field of a type goes into which column, found once for all its records.
//!
//! Invariant: there is a layout only where no record of the type could be bad for the fields that it has or lacks.

use crate::compat::column::{Table, Takes};
use crate::compat::table_config::Mode;
use crate::compat::typed::TypedConversion;
use crate::decode::decoder::Value;
use crate::decode::output::Output;
use crate::decode::schema::{Kind, Schema};
use crate::map::flattened::may_be_placeholder;
use crate::map::mapping::{Mapping, Unknown};
use crate::map::source::Source;

#[derive(Default)]
pub(super) struct Layout<'b> {
    /// Those that the rows carry, ascending, and what is put into each.
    pub(super) columns: Vec<usize>,
    pub(super) puts: Vec<Put<'b>>,
    /// Those of them that come from beside the value.
    pub(super) beside: Vec<usize>,
    /// The fields of the record at hand.
    pub(super) values: Vec<Value<'b>>,
    /// The same as they are written, where it is JSON.
    pub(super) texts: Vec<&'b str>,
}

/// Names, each with its type unless it is one of plain JSON.
type Fields<'f, 'b> = [(&'f str, Option<&'b Schema>)];

pub(super) struct Put<'b> {
    pub(super) column: usize,
    pub(super) from: From<'b>,
    pub(super) takes_null: bool,
    /// Of a column that comes from the key: the field of its name.
    pub(super) twin: Option<Field<'b>>,
}

pub(super) enum From<'b> {
    Field(Field<'b>),
    Beside,
    Nothing,
}

pub(super) struct Field<'b> {
    pub(super) nth: usize,
    pub(super) schema: Option<&'b Schema>,
    pub(super) meaning: TypedConversion,
}

/// Whether each value is one row, of which nothing but its key decides what becomes of it.
pub(super) fn is_simple<T: Table>(mapping: &Mapping<T>) -> bool {
    let section = &mapping.section;
    section.when.is_empty()
        && section.rows.is_none()
        && !section.is_debezium
        && section.text.is_none()
        && mapping.flatten.is_none()
        && !mapping.replaces()
        && mapping.absent.is_none()
        && !mapping.is_statement()
        && !mapping.has_joint_parameters()
        && mapping.merge.version.is_none()
        && mapping.merge.sums.is_empty()
        && mapping.parts_used.is_empty()
        && mapping.deleted_field.is_none()
        && !mapping.stores_value_raw()
        && !mapping.sources.iter().any(|source| matches!(source, Some(Source::Joined(..))))
        && !mapping.table.deletes_reach_other_rows()
}

impl<'b> Layout<'b> {
    #[inline(never)]
    pub(super) fn of_schema<T: Table>(mapping: &Mapping<T>, schema: &'b Schema) -> Option<Self> {
        Self::of(
            mapping,
            &Vec::from_iter(schema.fields()?.iter().map(|(name, schema)| (&**name, Some(&**schema)))),
        )
    }

    pub(super) fn of<T: Table>(mapping: &Mapping<T>, fields: &Fields<'_, 'b>) -> Option<Self> {
        let by_slot = by_slot(mapping, fields)?;
        let (values, texts) = (vec![Value::Null; fields.len()], vec![""; fields.len()]);
        let mut layout = Self { values, texts, ..Self::default() };
        for (index, column) in mapping.table.columns().iter().enumerate() {
            let field = |slot: usize| {
                let nth = by_slot[slot]?;
                let schema = fields[nth].1;
                let meaning = match column.takes {
                    Takes::Unsupported => TypedConversion::Json,
                    _ => TypedConversion::new(
                        schema.map_or(&Kind::Plain, |schema| &schema.kind),
                        &mapping.converters[index],
                    ),
                };
                Some(Field { nth, schema, meaning })
            };
            let is_key = mapping.key.contains(&index);
            let from = from(mapping.sources[index].as_ref().map_or(&[], Source::each), field)?;
            match from {
                From::Nothing if mapping.optional.contains(&index) => {}
                From::Nothing if is_key || (column.required && mapping.mode != Mode::Update) => return None,
                From::Nothing => continue,
                From::Beside => layout.beside.push(index),
                From::Field(_) => {}
            }
            let twin = mapping.twins.iter().find(|(key, _)| *key == index).and_then(|(_, slot)| field(*slot));
            layout.columns.push(index);
            layout.puts.push(Put { column: index, from, takes_null: !column.not_null && !is_key, twin });
        }
        Some(layout)
    }

    /// Returns whether a field of the current record may be Debezium's placeholder for an unchanged value.
    #[inline]
    pub(super) fn may_have_placeholder(&self, json: &Output) -> bool {
        self.values.iter().zip(&self.texts).any(|(value, text)| match *value {
            Value::Text(text) => may_be_placeholder(text.as_bytes()),
            Value::Bytes(bytes) => may_be_placeholder(bytes),
            Value::Json(start, end) if text.is_empty() => {
                json.between(start, end).is_ok_and(|raw| may_be_placeholder(raw.as_bytes()))
            }
            Value::Json(..) => may_be_placeholder(text.as_bytes()),
            _ => false,
        })
    }
}

/// The field of each slot; none at all where the fields without a slot are somebody's concern.
fn by_slot<T: Table>(mapping: &Mapping<T>, fields: &Fields<'_, '_>) -> Option<Vec<Option<usize>>> {
    let mut by_slot = vec![None; mapping.slots.len()];
    let mut unknown = Vec::new();
    for (nth, (name, _)) in fields.iter().enumerate() {
        match mapping.slot(name) {
            Some(slot) => by_slot[slot] = Some(nth),
            None => unknown.push((*name, nth)),
        }
    }
    let matcher = &mapping.matcher;
    let shared =
        matcher.shared.iter().filter_map(|slot| Some((mapping.slots[*slot].as_str(), by_slot[*slot]?)));
    let assigned =
        matcher.assign(unknown.iter().copied().chain(shared), |slot| by_slot[slot].is_some()).ok()?;
    for (slot, _, nth) in assigned {
        by_slot[slot] = Some(nth);
        unknown.retain(|(_, other)| *other != nth);
    }
    for (name, _) in unknown {
        if mapping.unknown != Unknown::Ignore
            || matcher.near_miss(name, &|slot| by_slot[slot].is_some()).is_some()
        {
            return None;
        }
    }
    by_slot.iter().any(Option::is_some).then_some(by_slot)
}

/// The first of a column's sources that the type has; none where that takes the value's JSON.
fn from<'b>(sources: &[Source], field: impl Fn(usize) -> Option<Field<'b>>) -> Option<From<'b>> {
    match sources {
        [] => Some(From::Nothing),
        [Source::Field(slot), rest @ ..] => field(*slot).map(From::Field).or_else(|| from(rest, field)),
        _ => sources.iter().all(Source::beside_the_value).then_some(From::Beside),
    }
}
