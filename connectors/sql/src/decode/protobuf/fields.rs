//! The fields of a message as typed values, in one pass.
//!
//! Must not: allocate for a record of scalars and well-known types. What no serializer writes, such as two sides of a oneof, is left to the JSON.

use super::message::{Count, Item, Message, Of, Shape};
use super::walk::{Walk, take};
use super::wire::Wire;
use crate::decode::decoder::Value;
use crate::decode::output::Output;

#[inline]
pub(super) fn read<'b>(
    messages: &'b [Message],
    message: &'b Message,
    bytes: &'b [u8],
    values: &mut [Value<'b>],
    out: &mut Output,
) -> Option<()> {
    values.fill(Value::Null);
    let (mut wire, mut oneofs, mut compound) = (Wire(bytes), 0_u64, Vec::new());
    while !wire.0.is_empty() {
        let tag = wire.tag().ok()?;
        let nth = message.find(tag.number)?;
        let (field, value) = (&message.fields[nth], &mut values[nth]);
        if let Some(bit) = field.oneof.map(|oneof| 1_u64.rotate_left(oneof)) {
            oneofs = (oneofs & bit == 0).then_some(oneofs | bit)?;
        }
        let is_one = !matches!(field.count, Count::List | Count::Map) && tag.form == field.form;
        if is_one && let Of::Scalar(scalar) = &field.of {
            wire.scalar(scalar, value).ok()?;
        } else if is_one
            && let Of::Message(of) = field.of
            && let Shape::Known(known) = messages[of].shape
        {
            let bytes = wire.content(tag, 0).ok().filter(|_| matches!(value, Value::Null))?;
            *value = known.read(&messages[of], [bytes], out).ok()?;
        } else {
            let mut item = Item { nth, value: Value::Null };
            field.read(tag, &mut wire, &mut item.value).ok()?;
            compound.push(item);
        }
    }
    compound.sort_by_key(|item| item.nth);
    complete(messages, message, &compound, values, out)
}

/// Fields that the bytes leave out, and those that are JSON.
#[inline]
fn complete<'b>(
    messages: &'b [Message],
    message: &'b Message,
    mut compound: &[Item<'b>],
    values: &mut [Value<'b>],
    out: &mut Output,
) -> Option<()> {
    for (nth, value) in values.iter_mut().enumerate().filter(|(_, value)| matches!(value, Value::Null)) {
        let (field, start) = (&message.fields[nth], out.len());
        match (field.count, take(&mut compound, nth)) {
            (Count::Optional, []) => {}
            (Count::Implicit, []) if matches!(field.of, Of::Scalar(_)) => *value = field.zero(),
            (_, items) => {
                Walk::new(messages, out, 1).field(field, items).ok()?;
                *value = Value::Json(start, out.len());
            }
        }
    }
    Some(())
}
