//! Fast path that encodes a typed value for a column of the matching type. It produces the same bytes as the
//! JSON path, which handles all other cases and reports errors.

use std::io::Write;

use oncesink_sql::plan::TypedValue;
use oncesink_sql::value::{ScaledDecimal, TextColumnLimits, cut};

use super::{number, text, time};
use crate::types::{ColumnType, DecimalBounds};

pub(crate) fn encode(kind: &ColumnType, value: TypedValue<'_>, out: &mut Vec<u8>) -> Option<()> {
    match (value, kind) {
        (TypedValue::Text(text), ColumnType::Text(column)) => {
            let start = out.len();
            TextColumnLimits { limit: column.characters, null_character: true }.append_text(text, out)?;
            text::check(column, text.as_bytes()).ok()?;
            text::drop_padding(column, start, out);
        }

        (TypedValue::Int(whole), ColumnType::Signed(bits)) if matches!(whole >> (bits - 1), 0 | -1) => {
            number::signed(whole, out)
        }
        (TypedValue::Int(whole), ColumnType::Unsigned(bits)) if i128::from(whole) >> bits == 0 => {
            number::unsigned(whole.unsigned_abs(), out)
        }
        (TypedValue::Uint(whole), ColumnType::Unsigned(64)) => number::unsigned(whole, out),
        (TypedValue::Int(whole), ColumnType::Decimal { bounds, unsigned: false }) => {
            decimal(whole.into(), *bounds, out)?
        }
        (TypedValue::Decimal(number), ColumnType::Decimal { bounds, unsigned: false }) => {
            decimal(number.trimmed(), *bounds, out)?
        }
        (TypedValue::Float(number), ColumnType::Float { bounds: None, unsigned: false }) => {
            out.extend_from_slice(&number.to_be_bytes())
        }
        (TypedValue::Double(number), ColumnType::Double { bounds: None, unsigned: false }) => {
            out.extend_from_slice(&number.to_be_bytes())
        }

        (TypedValue::Bool(truth), ColumnType::Boolean { unsigned: false }) => {
            number::signed(truth.into(), out)
        }
        (TypedValue::Bytes(bytes), ColumnType::Binary(_) | ColumnType::Bytes(_)) => {
            text::bytes(kind, bytes, out).ok()?
        }

        (TypedValue::Day(days), ColumnType::Date) => time::date(days, out).ok()?,
        (TypedValue::TimeOfDay(micros), ColumnType::Time(digits)) => time::time_of_day(micros, *digits, out),
        (TypedValue::Wall(micros), ColumnType::Datetime(digits)) => {
            time::datetime(cut(micros, *digits), *digits, out).ok()?
        }
        (TypedValue::Instant(micros), ColumnType::Timestamp { digits, until_2106, zone }) => {
            time::timestamp(cut(micros, *digits), *digits, *until_2106, zone.as_ref(), out).ok()?
        }

        _ => return None,
    }
    Some(())
}

fn decimal(number: ScaledDecimal, bounds: DecimalBounds, out: &mut Vec<u8>) -> Option<()> {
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
