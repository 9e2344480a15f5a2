//! One cell, from its source.

use oncesink_engine::Reason;

use super::RowReader;
use crate::compat::capability::Class;
use crate::compat::column::{Table, Takes};
use crate::config::ValueConversion;
use crate::decode::document::Node;
use crate::decode::json::{self, Refusal};
use crate::decode::key::Key;
use crate::map::cell::RowCell;
use crate::map::convert::Writer;
use crate::map::mapping::Mapping;
use crate::map::source::Source;
use crate::route::topic::{Action, Step};
use crate::value::{self, Decimal, Form, Reading, Unit, unscaled};

type Found<'b> = Result<Option<RowCell<'b>>, Refusal>;

impl<'b> RowReader<'b> {
    /// None where the record does not carry it.
    pub(super) fn find<T: Table>(
        &mut self,
        step: &Step<'_, 'b, T>,
        index: usize,
        source: &Source,
    ) -> Found<'b> {
        let (mapping, record, value) = (step.mapping, step.input.record, step.input.value);
        let (column, converter) = (&mapping.table.columns()[index], &mapping.converters[index]);
        let key = step.input.key.as_ref().unwrap_or(&Key::None);
        let is_debezium = mapping.section.is_debezium;
        let writer = if is_debezium { Writer::Debezium(value) } else { Writer::Anybody };
        let cell = |node: Node<'b>| converter.cell(&node, writer);
        let own = |raw: String| match converter.is_idle() {
            true => RowCell::json(raw),
            false => converter.cell(&Node { raw: &raw, schema: None }, Writer::Anybody).into_owned(),
        };
        // What has no types: bytes where the column takes bytes, else a string, or the count of a time that `times` explains.
        let beside = |bytes: &'b [u8]| -> Result<RowCell<'b>, Refusal> {
            Ok(match column.takes {
                _ if converter.conversion == Some(ValueConversion::BigEndian) => {
                    unscaled::big_endian(bytes).map_or_else(RowCell::unfit, own)
                }
                Takes::Bytes => RowCell::Bytes(bytes.into()),
                Takes::Time if !converter.is_idle() && Decimal::parse(json::utf8(bytes)?).is_some() => {
                    own(json::utf8(bytes)?.to_owned())
                }
                _ => own(json::string(json::utf8(bytes)?)),
            })
        };
        // What the unit of a record's timestamp is, Kafka says.
        let timestamp = || {
            let reading = converter
                .form
                .reading
                .or((column.takes == Takes::Time).then_some(Reading::Epoch(Unit::Milliseconds)));
            Some(RowCell::read(
                record.timestamp()?.to_string(),
                Form { reading, zone: converter.form.zone.clone() },
            ))
        };
        Ok(match source {
            Source::Field(slot) if mapping.section.text.is_some() && self.schema.is_none() => {
                self.reader.values[*slot].map(|raw| converter.csv_cell(raw))
            }
            // Debezium sends this field as a string.
            Source::Field(slot)
                if mapping.deleted_field == Some(*slot) && converter.class == Class::Boolean =>
            {
                self.reader.values[*slot].map(|raw| RowCell::json(raw.trim_matches('"')))
            }
            Source::Field(slot) => self.available(self.field(*slot), mapping).map(cell),
            Source::Below(slot, path) => {
                self.available(self.field(*slot), mapping).and_then(|field| field.below(path)).map(cell)
            }
            Source::Row => step.row.cloned().map(cell),
            Source::Index => Some(RowCell::json(step.element.or(step.input.nth).unwrap_or(0).to_string())),
            Source::Value(path) => match (value, path.first().map(String::as_str)) {
                (None, _) => None,
                (Some(value), None) if column.takes == Takes::Bytes => {
                    let whole = record.value().filter(|_| step.input.nth.is_none());
                    Some(RowCell::Bytes(whole.unwrap_or(value.node.raw.as_bytes()).into()))
                }
                (Some(value), _) if mapping.outer_keys.contains(&index) => {
                    match mapping.member_for_key(index, value.members()?)? {
                        Some(name) => value.field(name)?.map(|node| converter.cell(&node, Writer::Anybody)),
                        None => None,
                    }
                }
                // Only these are columns of the source; the rest is what the event says of itself.
                (Some(value), Some(name))
                    if matches!(name, "before" | "after")
                        || (step.is_at_top() && !name.starts_with("__")) =>
                {
                    self.available(value.at(path)?, mapping).map(cell)
                }
                (Some(value), _) => value.at(path)?.map(|node| converter.cell(&node, Writer::Anybody)),
            },
            Source::Schema => value
                .and_then(|value| value.node.schema.as_ref()?.name.as_deref())
                .map(|name| RowCell::json(json::string(name))),
            Source::KeyColumn { alone } => match key {
                Key::Scalar(_) | Key::Text(_) if !alone => {
                    let message =
                        "the key is not a JSON object, but there are several key columns".to_owned();
                    return Err((Reason::NoKey, message));
                }
                Key::Scalar(node) => Some(cell(node.clone())),
                Key::Text(text) => Some(own(json::string(text))),
                Key::Object(object) => match mapping.member_for_key(index, object.members()?)? {
                    Some(name) => object.field(name)?.map(cell),
                    None => None,
                },
                Key::None => None,
            },
            Source::Key(path) => match key.at(path) {
                found if !path.is_empty() => found.map(cell),
                Some(node)
                    if column.takes == Takes::Json
                        || (node.schema.is_some() && column.takes != Takes::Bytes) =>
                {
                    Some(cell(node))
                }
                _ => record.key().map(beside).transpose()?,
            },
            Source::KeyBytes => record.key().map(beside).transpose()?,
            Source::Header(name) => record
                .headers()
                .find(name)
                .map(|bytes| bytes.map_or(Ok(RowCell::Null), beside))
                .transpose()?,
            Source::Topic => Some(RowCell::json(json::string(record.topic()))),
            Source::Partition => Some(RowCell::json(record.partition().to_string())),
            Source::Offset => Some(RowCell::json(record.offset().to_string())),
            Source::Timestamp => {
                timestamp().map(|time| converter.day_only(time).unwrap_or_else(RowCell::unfit))
            }
            Source::Constant(raw) => Some(own(raw.clone())),
            Source::Gone => Some(match (column.takes, self.is_deleted(step)?) {
                (Takes::Time, true) => timestamp().ok_or((
                    Reason::Rejected,
                    "the record has no timestamp for the soft delete column".to_owned(),
                ))?,
                (Takes::Time, false) => RowCell::Null,
                (Takes::Text, is_deleted) => RowCell::json(if is_deleted { "\"true\"" } else { "\"false\"" }),
                (_, is_deleted) => RowCell::json(if is_deleted { "true" } else { "false" }),
            }),
            Source::First(sources) => self.first(step, index, sources)?,
            Source::Joined(parts, separator) => self.joined(step, index, parts, separator)?,
        })
    }

    /// The result is null if a part is null or empty, and missing if a part is missing.
    fn joined<T: Table>(
        &mut self,
        step: &Step<'_, 'b, T>,
        index: usize,
        parts: &[Source],
        separator: &str,
    ) -> Found<'b> {
        let mut texts = Vec::with_capacity(parts.len());
        for part in parts {
            let cell = self.find(step, index, part)?;
            let Some((raw, _)) =
                cell.as_ref().and_then(|cell| cell.text(&step.mapping.converters[index].form))
            else {
                return Ok(cell);
            };
            texts.push(match raw.as_bytes() {
                b"\"\"" => return Ok(Some(RowCell::Null)),
                [b'"' | b'{' | b'[', ..] => match value::text(raw) {
                    Ok(text) => text.into_owned(),
                    Err(fault) => return Ok(Some(RowCell::unfit(fault))),
                },
                _ => raw.to_owned(),
            });
        }
        Ok(Some(RowCell::json(json::string(&texts.join(separator)))))
    }

    /// Returns whether a soft delete marks the row of this step.
    fn is_deleted<T: Table>(&self, step: &Step<'_, 'b, T>) -> Result<bool, Refusal> {
        let events = step.mapping.section.events;
        match step.mapping.deleted_field.and_then(|slot| self.reader.values[slot]) {
            _ if step.action == Action::Delete => Ok(true),
            _ if step.input.value.is_some_and(|value| events.writes_deleted_row(value)) => Ok(true),
            Some("true" | "\"true\"") => Ok(true),
            None | Some("null" | "false" | "\"false\"") => Ok(false),
            Some(_) => Err((Reason::WrongType, "field \"__deleted\" is neither true nor false".to_owned())),
        }
    }

    fn first<T: Table>(&mut self, step: &Step<'_, 'b, T>, index: usize, sources: &[Source]) -> Found<'b> {
        let was_partial = std::mem::take(&mut self.is_partial);
        let mut found = None;
        for (nth, source) in sources.iter().enumerate() {
            found = match self.shared.iter().find(|(place, _)| *place == (index, nth)) {
                Some((_, found)) => found.clone(),
                None => {
                    let found = self.find(step, index, source)?;
                    if step.element.is_some() && !source.is_of_row() {
                        self.shared.push(((index, nth), found.clone()));
                    }
                    found
                }
            };
            // A value that the source left out is there all the same.
            if found.is_some() || self.is_partial {
                break;
            }
        }
        self.is_partial |= was_partial;
        Ok(found)
    }

    fn field(&self, slot: usize) -> Option<Node<'b>> {
        let nested = || self.reader.nested.get(slot).cloned().flatten();
        let schema = self.schema.as_ref().and_then(|(_, slots)| nested().or_else(|| slots[slot].clone()));
        Some(Node { raw: self.reader.values[slot]?, schema })
    }

    /// A value that the source left out is not carried.
    fn available<T: Table>(&mut self, node: Option<Node<'b>>, mapping: &Mapping<T>) -> Option<Node<'b>> {
        let is_left_out = mapping.is_left_out(node.as_ref()?.raw);
        self.is_partial |= is_left_out;
        node.filter(|_| !is_left_out)
    }
}
