//! Reads the fields of a Protobuf message as typed values, in one pass.
//!
//! This does not allocate for a record of scalars and well-known types. It gives up on what no serializer
//! writes, such as two fields of one oneof, and the message is then decoded as JSON.

use super::message::{
    FieldId, FieldOccurrence, FieldPresence, FieldType, JsonForm, MessageField, MessageType,
};
use super::walk::{ProtobufToJson, take};
use super::wire::ProtobufReader;
use crate::decode::json;
use crate::decode::json_writer::JsonWriter;
use crate::value::Value;

/// Sets the values of a message that is nested in `depth` others.
#[inline]
pub(super) fn read<'b>(
    messages: &'b [MessageType],
    message: &'b MessageType,
    depth: usize,
    bytes: &'b [u8],
    values: &mut [Value<'b>],
    out: &mut JsonWriter<'b>,
) -> Option<()> {
    values.fill(Value::Null);
    let (mut wire, mut oneofs, mut compound) = (ProtobufReader(bytes), 0_u64, Vec::new());
    while !wire.0.is_empty() {
        let tag = wire.tag().ok()?;
        let index = message.find(tag.number)?;
        let (field, value) = (&message.fields[index], &mut values[index]);
        if let Some(bit) = field.oneof.map(|oneof| 1_u64.rotate_left(oneof)) {
            oneofs = (oneofs & bit == 0).then_some(oneofs | bit)?;
        }

        let is_one =
            !matches!(field.count, FieldPresence::List | FieldPresence::Map) && tag.form == field.form;
        if is_one && let FieldType::Scalar(scalar) = &field.of {
            wire.scalar(scalar, value).ok()?;
        } else if is_one
            && let FieldType::Message(of) = field.of
            && let JsonForm::Known(known) = messages[of].shape
        {
            let bytes = wire.content(tag, 0).ok().filter(|_| matches!(value, Value::Null))?;
            *value = known.read(&messages[of], [bytes], out.arena).ok()?;
        } else {
            let mut item = FieldOccurrence { id: FieldId::declared(index), value: Value::Null };
            field.read(tag, &mut wire, &mut item.value).ok()?;
            compound.push(item);
        }
    }

    compound.sort_by_key(|item| item.id);
    complete(messages, message, depth, &compound, values, out)
}

/// Sets the fields that the bytes leave out, and those whose values are JSON or typed objects.
#[inline]
fn complete<'b>(
    messages: &'b [MessageType],
    message: &'b MessageType,
    depth: usize,
    mut compound: &[FieldOccurrence<'b>],
    values: &mut [Value<'b>],
    out: &mut JsonWriter<'b>,
) -> Option<()> {
    for (index, value) in values.iter_mut().enumerate().filter(|(_, value)| matches!(value, Value::Null)) {
        let (field, start) = (&message.fields[index], out.len());
        match (field.count, take(&mut compound, index)) {
            (FieldPresence::Optional, []) => {}
            (FieldPresence::Implicit, []) if matches!(field.of, FieldType::Scalar(_)) => {
                *value = field.zero()
            }
            (_, items) => {
                if depth == 0
                    && out.keeps_objects
                    && let Some(object) = read_object(messages, field, items, out)
                {
                    *value = object;
                    continue;
                }

                // An attempt to read an object may have left some text.
                out.truncate(start);
                ProtobufToJson::new(messages, out, depth + 1).field(field, items).ok()?;
                *value = json::parse_value(out.keep_since(start).ok()?);
            }
        }
    }
    Some(())
}

/// Returns a top-level field as a typed object, if it is a plain message that occurs once.
#[inline(never)]
fn read_object<'b>(
    messages: &'b [MessageType],
    field: &MessageField,
    items: &[FieldOccurrence<'b>],
    out: &mut JsonWriter<'b>,
) -> Option<Value<'b>> {
    let (FieldPresence::Optional | FieldPresence::Required, FieldType::Message(of), [item], Some(_)) =
        (field.count, &field.of, items, field.schema.fields())
    else {
        return None;
    };

    let message = &messages[*of];
    let (start, values) = (out.len(), out.arena.blank_values(message.names.len()));
    read(messages, message, 1, item.bytes(), values, out)?;
    out.object(start, &message.names, values).ok().map(Value::Object)
}
