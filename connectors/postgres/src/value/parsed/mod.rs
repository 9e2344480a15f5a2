//! Builds the text of a value that the server parses.
//!
//! Invariant: a string reaches the server unchanged, unless it holds a JSON object or an amount of money. The
//! text is always bound as a parameter or copied, and never becomes part of a statement.

mod shape;
mod spatial;
mod vector;

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::Reason;
use oncesink_sql::value::{
    self, ColumnReadOptions, ConversionError, Decimal, ValueInterpretation, wrong_type,
};
use serde_json::value::RawValue;

use super::storable;
use crate::types::{MoneyFormat, ServerParsedType, TextSyntax};

/// The maximum number of dimensions of a Postgres array (`MAXDIM`).
const DIMENSIONS_MAX: usize = 6;

/// The members of a JSON object, with their values unparsed.
type JsonMembers<'r> = BTreeMap<String, &'r RawValue>;

/// Appends the text of a value.
pub(super) fn encode(
    parsed: ServerParsedType,
    raw: &str,
    form: &ColumnReadOptions,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let text = match parsed.delimiter {
        None => scalar(parsed.syntax, raw, form)?,
        Some(delimiter) if raw.starts_with('[') => array(parsed.syntax, delimiter, raw, form, 1)?.into(),
        Some(_) => string(raw, form)?,
    };
    out.extend_from_slice(storable(&text)?.as_bytes());
    Ok(())
}

/// Returns the text of one value, or of one element of an array.
fn scalar<'r>(
    syntax: TextSyntax,
    raw: &'r str,
    form: &ColumnReadOptions,
) -> Result<Cow<'r, str>, ConversionError> {
    Ok(match (syntax, raw.as_bytes().first()) {
        (TextSyntax::Spatial, Some(b'"')) if form.reading.is_some() => {
            spatial::from_bytes(value::bytes(raw, form)?)?.into()
        }
        (_, Some(b'"')) => {
            let text = string(raw, form)?;
            match syntax {
                TextSyntax::Money(currency) if Decimal::parse(&text).is_some() => {
                    money(&text, currency)?.into()
                }
                TextSyntax::Money(currency) => require_exact_amount(&text, currency).map(|()| text)?,
                // Debezium sends an hstore as JSON inside a string, and GeoJSON often arrives that way too.
                TextSyntax::Hstore | TextSyntax::Spatial => match members(&text) {
                    Ok(members) => object(syntax, &members)?.into(),
                    Err(_) => text,
                },
                _ => text,
            }
        }
        (_, Some(b'{')) => object(syntax, &members(raw)?)?.into(),
        (TextSyntax::Vector, Some(b'[')) => vector::dense(raw)?.into(),
        (TextSyntax::SparseVector, Some(b'[')) => vector::sparse_from_array(raw)?.into(),
        (TextSyntax::Money(currency), Some(b'-' | b'0'..=b'9')) => money(raw, currency)?.into(),
        (TextSyntax::Other | TextSyntax::Ltree, Some(b'-' | b'0'..=b'9')) => raw.into(),
        _ => return Err(expected_string(value::shape(raw))),
    })
}

fn object(syntax: TextSyntax, members: &JsonMembers<'_>) -> Result<String, ConversionError> {
    match syntax {
        TextSyntax::Hstore => hstore(members),
        TextSyntax::Shape(shape) => shape::from_object(shape, members),
        TextSyntax::SparseVector => vector::sparse(members),
        TextSyntax::Spatial => spatial::from_object(members),
        _ => Err(expected_string("an object")),
    }
}

fn expected_string(found: &str) -> ConversionError {
    ConversionError::new(
        Reason::WrongType,
        format!("{found} (send a string in the text format of the column's type)"),
    )
}

/// Returns the content of a string, decoded if `as` or a schema says that it holds bytes.
fn string<'r>(raw: &'r str, form: &ColumnReadOptions) -> Result<Cow<'r, str>, ConversionError> {
    if form.reading.is_none() { value::text(raw) } else { utf8(value::bytes(raw, form)?).map(Cow::Owned) }
}

fn base64(raw: &str) -> Result<Vec<u8>, ConversionError> {
    value::bytes(raw, &ColumnReadOptions { reading: Some(ValueInterpretation::Base64), zone: None })
}

fn utf8(bytes: Vec<u8>) -> Result<String, ConversionError> {
    String::from_utf8(bytes)
        .map_err(|_| ConversionError::new(Reason::InvalidUtf8, "binary data that is not UTF-8 text"))
}

fn members(raw: &str) -> Result<JsonMembers<'_>, ConversionError> {
    serde_json::from_str(raw).map_err(|_| wrong_type(raw))
}

/// Returns a member unless it is missing or null.
fn member<'r>(members: &JsonMembers<'r>, name: &str) -> Option<&'r str> {
    members.get(name).copied().map(RawValue::get).filter(|raw| !value::is_null(raw))
}

fn elements(raw: &str) -> Result<Vec<&str>, ConversionError> {
    let elements: Vec<&RawValue> = serde_json::from_str(raw).map_err(|_| wrong_type(raw))?;
    Ok(elements.into_iter().map(RawValue::get).collect())
}

/// Returns the text of a finite number.
fn number(raw: &str) -> Result<Cow<'_, str>, ConversionError> {
    let text = value::number(raw)?;
    value::double(&text)?;
    Ok(text)
}

/// Quotes a text the way both arrays and hstore expect it.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Returns an array literal. The server checks that it is rectangular.
fn array(
    syntax: TextSyntax,
    delimiter: char,
    raw: &str,
    form: &ColumnReadOptions,
    depth: usize,
) -> Result<String, ConversionError> {
    if depth > DIMENSIONS_MAX {
        return Err(ConversionError::new(Reason::WrongType, "an array of more than 6 dimensions"));
    }
    let takes_arrays = matches!(syntax, TextSyntax::Vector | TextSyntax::SparseVector);
    let element = |raw: &str| match raw {
        "null" => Ok("NULL".to_owned()),
        _ if raw.starts_with('[') && !takes_arrays => array(syntax, delimiter, raw, form, depth + 1),
        _ => match scalar(syntax, raw, form) {
            Ok(text) => Ok(quoted(&text)),
            Err(fault) => Err(fault.with_prefix("an array with ")),
        },
    };
    let texts = elements(raw)?.into_iter().map(element).collect::<Result<Vec<_>, _>>()?;
    Ok(format!("{{{}}}", texts.join(&delimiter.to_string())))
}

/// Writes a number with the server's decimal point. Under a German locale, `12.50` would be read as 1250.
fn money(number: &str, currency: MoneyFormat) -> Result<String, ConversionError> {
    const INTEGER_DIGITS_MAX: i64 = 19;
    let (amount, scale) = (value::decimal(number)?, i64::from(currency.scale));
    amount.within(INTEGER_DIGITS_MAX, scale)?;
    let mut text = String::from(if amount.negative { "-" } else { "" });
    for power in (-scale..amount.integer_digits().unwrap_or(0).max(1)).rev() {
        text.extend((power == -1).then_some(currency.decimal_point));
        text.push(char::from(b'0' + amount.digit(power)));
    }
    Ok(text)
}

/// Rejects a formatted amount that the server would change. The server reads a text without digits as 0,
/// ignores thousands separators wherever they are, and rounds the fraction.
fn require_exact_amount(text: &str, currency: MoneyFormat) -> Result<(), ConversionError> {
    let is_digit = |c: char| c.is_ascii_digit();
    let parts = text.rsplit_once(currency.decimal_point).filter(|(_, rest)| rest.starts_with(is_digit));
    let (whole, fraction) = parts.unwrap_or((text, ""));
    let groups = Vec::from_iter(whole.split(|c| !is_digit(c)).filter(|group| !group.is_empty()));
    if !text.contains(is_digit) || matches!(groups[..], [_, .., last] if last.len() < 3) {
        return Err(ConversionError::new(
            Reason::WrongType,
            "a string that is not an amount in the server's format",
        ));
    }
    if fraction.chars().filter(|c| is_digit(*c)).skip(currency.scale.into()).any(|digit| digit != '0') {
        return Err(ConversionError::new(
            Reason::Inexact,
            "an amount with more decimal places than the currency has",
        ));
    }
    Ok(())
}

fn hstore(members: &JsonMembers<'_>) -> Result<String, ConversionError> {
    let pair = |(key, raw): (&String, &&RawValue)| {
        let raw = raw.get();
        let text = match raw.as_bytes().first() {
            Some(b'{' | b'[') => {
                return Err(ConversionError::new(
                    Reason::WrongType,
                    "an object that contains an object or an array",
                ));
            }
            Some(b'n') => "NULL".to_owned(),
            Some(b'"') => quoted(&value::text(raw)?),
            _ => quoted(raw),
        };
        Ok(format!("{}=>{text}", quoted(key)))
    };
    Ok(members.iter().map(pair).collect::<Result<Vec<_>, _>>()?.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formatted_amount_that_the_server_would_change_is_rejected() {
        let (dollar, euro) = (MoneyFormat::DEFAULT, MoneyFormat { scale: 2, decimal_point: ',' });
        for (text, currency, expected) in [
            ("-$1,234.50", dollar, Ok(())),
            ("($12,34,567.500)", dollar, Ok(())),
            ("1.234,50 €", euro, Ok(())),
            ("", dollar, Err(Reason::WrongType)),
            ("12,50", dollar, Err(Reason::WrongType)),
            ("12.50 €", euro, Err(Reason::WrongType)),
            ("$1.005", dollar, Err(Reason::Inexact)),
            ("$.005", dollar, Err(Reason::Inexact)),
        ] {
            assert_eq!(
                require_exact_amount(text, currency).map_err(|fault| fault.reason),
                expected,
                "{text}"
            );
        }
    }

    #[test]
    fn an_amount_is_written_with_the_decimal_point_of_the_server() {
        let (euro, yen) =
            (MoneyFormat { scale: 2, decimal_point: ',' }, MoneyFormat { scale: 0, decimal_point: '.' });
        for (number, currency, expected) in [
            ("12.5", euro, Ok("12,50")),
            ("-0.01", euro, Ok("-0,01")),
            ("0", euro, Ok("0,00")),
            ("1.5e3", yen, Ok("1500")),
            ("1.005", euro, Err(Reason::Inexact)),
            ("1.5", yen, Err(Reason::Inexact)),
            ("1e30", euro, Err(Reason::OutOfRange)),
        ] {
            let written = money(number, currency).map_err(|fault| fault.reason);
            assert_eq!(written, expected.map(str::to_owned), "{number}");
        }
    }
}
