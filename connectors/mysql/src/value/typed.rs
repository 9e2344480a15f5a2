//! Fast path that encodes a typed value for a column of the matching type. It produces the same bytes as the
//! JSON path, which handles all other cases and reports errors.

use std::io::Write;

use oncesink_sql::plan::Typed;
use oncesink_sql::value::{Scaled, TextRule, cut};

use super::{number, text, time};
use crate::catalog::{Bounds, Kind};

pub(crate) fn encode(kind: &Kind, value: Typed<'_>, out: &mut Vec<u8>) -> Option<()> {
    match (value, kind) {
        (Typed::Text(text), Kind::Text(column)) => {
            TextRule { limit: column.characters, null_character: true }.append_text(text, out)?;
            text::check(column, text.as_bytes()).ok()?;
        }
        (Typed::Int(whole), Kind::Signed(bits)) if matches!(whole >> (bits - 1), 0 | -1) => {
            number::signed(whole, out)
        }
        (Typed::Int(whole), Kind::Unsigned(bits)) if i128::from(whole) >> bits == 0 => {
            number::unsigned(whole.unsigned_abs(), out)
        }
        (Typed::Uint(whole), Kind::Unsigned(64)) => number::unsigned(whole, out),
        (Typed::Int(whole), Kind::Decimal { bounds, unsigned: false }) => {
            decimal(whole.into(), *bounds, out)?
        }
        (Typed::Decimal(number), Kind::Decimal { bounds, unsigned: false }) => {
            decimal(number.trimmed(), *bounds, out)?
        }
        (Typed::Float(number), Kind::Float { bounds: None, unsigned: false }) => {
            out.extend_from_slice(&number.to_be_bytes())
        }
        (Typed::Double(number), Kind::Double { bounds: None, unsigned: false }) => {
            out.extend_from_slice(&number.to_be_bytes())
        }
        (Typed::Bool(truth), Kind::Boolean { unsigned: false }) => number::signed(truth.into(), out),
        (Typed::Bytes(bytes), Kind::Binary(_) | Kind::Bytes(_)) => text::bytes(kind, bytes, out).ok()?,
        (Typed::Day(days), Kind::Date) => time::date(days, out).ok()?,
        (Typed::TimeOfDay(micros), Kind::Time(digits)) => time::time_of_day(micros, *digits, out),
        (Typed::Wall(micros), Kind::Datetime(digits)) => {
            time::datetime(cut(micros, *digits), *digits, out).ok()?
        }
        (Typed::Instant(micros), Kind::Timestamp { digits, late }) => {
            time::timestamp(cut(micros, *digits), *digits, *late, out).ok()?
        }
        _ => return None,
    }
    Some(())
}

fn decimal(number: Scaled, bounds: Bounds, out: &mut Vec<u8>) -> Option<()> {
    if !number.fits(bounds.precision.into(), bounds.scale.into()) {
        return None;
    }
    let scale = usize::from(number.scale());
    out.extend((number.unscaled() < 0).then_some(b'-'));
    write!(out, "{:01$}", number.unscaled().unsigned_abs(), scale + 1).ok()?;
    if scale > 0 {
        out.insert(out.len() - scale, b'.');
    }
    Some(())
}
