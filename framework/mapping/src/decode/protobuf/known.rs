//! Reads the messages of Google and Confluent that stand for one value, such as a time, a decimal or a
//! nullable scalar.

use jiff::civil::Date;
use num_bigint::BigInt;
use prost_reflect::{Kind as Declared, MessageDescriptor};

use super::message::{JsonForm, MessageType};
use super::wire::{OTHER_TYPE, ProtobufReader, WireError};
use crate::decode::arena::RecordArena;
use crate::value::{Value, unscaled};

const MICROS: i64 = 1_000_000;
const NANOS: i64 = 1_000_000_000;
/// The years 1 to 9999, in seconds since 1970.
const MOMENTS: std::ops::Range<i64> = -62_135_596_800..253_402_300_800;

/// The error for an unknown field in a message that stands for one value, which has no place to keep it.
pub(super) const UNKNOWN_NUMBER: WireError = "a field number that is not in its type";

/// A message type that stands for a single value.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum WellKnownType {
    Wrapper,
    /// Microseconds since 1970.
    Timestamp,
    /// Seconds with a fraction.
    Duration,
    /// Days since 1970.
    Date,
    /// Microseconds since midnight.
    TimeOfDay,
    Decimal,
}

/// Returns the JSON form of a message. The fields are checked as well as the name, because anybody can
/// register another message under a well-known name.
pub(super) fn shape(message: &MessageDescriptor) -> JsonForm {
    use Declared::{Bytes, Int32, Int64, Uint32};
    let declared = &message.descriptor_proto().field;
    let are_single = declared.iter().zip(1..).all(|(field, number)| field.number() == number)
        && message.fields().all(|field| !field.is_list() && field.kind().as_message().is_none());
    let kinds: Vec<Declared> = message.fields().filter(|_| are_single).map(|field| field.kind()).collect();

    JsonForm::Known(match (message.full_name(), &kinds[..]) {
        ("google.protobuf.Struct" | "google.protobuf.ListValue", _) if declared.len() == 1 => {
            return JsonForm::Inner;
        }
        ("google.protobuf.Value", _)
            if !declared.is_empty() && declared.iter().all(|field| field.oneof_index == Some(0)) =>
        {
            return JsonForm::Inner;
        }
        ("google.protobuf.Timestamp", [Int64, Int32]) => WellKnownType::Timestamp,
        ("google.protobuf.Duration", [Int64, Int32]) => WellKnownType::Duration,
        ("google.type.Date", [Int32, Int32, Int32]) => WellKnownType::Date,
        ("google.type.TimeOfDay", [Int32, Int32, Int32, Int32]) => WellKnownType::TimeOfDay,
        ("confluent.type.Decimal", [Bytes, Uint32, Int32]) => WellKnownType::Decimal,
        ("google.type.Decimal", [Declared::String]) => WellKnownType::Wrapper,
        (name, [_]) if name.starts_with("google.protobuf.") && name.ends_with("Value") => {
            WellKnownType::Wrapper
        }
        _ => return JsonForm::Object,
    })
}

impl WellKnownType {
    /// Returns the value of a message that occurs in these `parts`. The digits of a number beyond 64 bits are
    /// kept in the arena.
    #[inline(always)]
    pub(super) fn read<'b>(
        self,
        message: &'b MessageType,
        parts: impl IntoIterator<Item = &'b [u8]>,
        arena: &'b RecordArena,
    ) -> Result<Value<'b>, WireError> {
        use Value::{Bytes, Int};
        let mut values = [message.fields[0].zero(), Int(0), Int(0), Int(0)];
        for mut wire in parts.into_iter().map(ProtobufReader) {
            while !wire.0.is_empty() {
                let tag = wire.tag()?;
                let nth = tag.number as usize - 1;
                message.fields.get(nth).ok_or(UNKNOWN_NUMBER)?.read(tag, &mut wire, &mut values[nth])?;
            }
        }

        match (self, &values) {
            (Self::Wrapper, &[value, ..]) => Ok(value),
            (Self::Timestamp, &[Int(seconds), Int(nanos @ 0..NANOS), ..]) if MOMENTS.contains(&seconds) => {
                Ok(micros(seconds, nanos, arena))
            }
            (Self::Timestamp, _) => Err("a Timestamp whose seconds or nanos are out of range"),
            (
                Self::TimeOfDay,
                &[Int(hours @ 0..=24), Int(minutes @ 0..60), Int(seconds @ 0..60), Int(nanos @ 0..NANOS)],
            ) => Ok(micros((hours * 60 + minutes) * 60 + seconds, nanos, arena)),
            (Self::TimeOfDay, _) => Err("an invalid TimeOfDay"),
            (Self::Date, &[Int(year), Int(month), Int(day), _]) => {
                days(year, month, day).map(Int).ok_or("a Date that is not a valid calendar day")
            }
            (Self::Duration, &[Int(seconds), Int(nanos), ..]) => duration(seconds, nanos, arena),
            (Self::Decimal, &[Bytes(bytes), _, Int(scale), _]) => decimal(bytes, scale as i32, arena),
            _ => Err(OTHER_TYPE),
        }
    }
}

/// Returns a time in microseconds. It only has a fraction if the arena keeps nanoseconds.
#[inline]
fn micros(seconds: i64, nanos: i64, arena: &RecordArena) -> Value<'_> {
    if arena.keeps_nanoseconds && nanos % 1000 != 0 {
        return wide(&(i128::from(seconds) * i128::from(NANOS) + i128::from(nanos)).to_string(), 3, arena);
    }
    Value::Int(seconds * MICROS + nanos / 1000)
}

fn days(year: i64, month: i64, day: i64) -> Option<i64> {
    // The year 0 stands for any year.
    let date = Date::new(
        year.try_into().ok().filter(|year| *year > 0)?,
        month.try_into().ok()?,
        day.try_into().ok()?,
    )
    .ok()?;
    Some(date.duration_since(Date::constant(1970, 1, 1)).as_hours() / 24)
}

/// Returns seconds with 0, 3, 6 or 9 fractional digits, as Protobuf's JSON mapping has them.
fn duration(seconds: i64, nanos: i64, arena: &RecordArena) -> Result<Value<'_>, WireError> {
    if nanos.abs() >= NANOS || seconds.signum() * nanos < 0 {
        return Err("a Duration whose nanos are out of range or differ in sign from its seconds");
    }
    let (mut whole, mut scale) = (i128::from(seconds) * i128::from(NANOS) + i128::from(nanos), 9);
    while scale > 0 && whole % 1000 == 0 {
        (whole, scale) = (whole / 1000, scale - 3);
    }
    Ok(whole
        .try_into()
        .map_or_else(|_| wide(&whole.to_string(), scale, arena), |whole| Value::Decimal(whole, scale)))
}

#[inline]
fn decimal<'b>(bytes: &[u8], scale: i32, arena: &'b RecordArena) -> Result<Value<'b>, WireError> {
    match bytes {
        [] => Err("a Decimal without bytes"),
        [first, rest @ ..] if rest.len() < 8 => Ok(Value::Decimal(
            rest.iter().fold(first.cast_signed().into(), |high, byte| high << 8 | i64::from(*byte)),
            scale,
        )),
        _ if bytes.len() > unscaled::BYTES_MAX => Err("a Decimal of more than 8192 bytes"),
        _ => Ok(wide(&BigInt::from_signed_bytes_be(bytes).to_string(), scale, arena)),
    }
}

fn wide<'b>(whole: &str, scale: i32, arena: &'b RecordArena) -> Value<'b> {
    Value::Json(arena.keep(&unscaled::scaled(whole, scale)))
}
