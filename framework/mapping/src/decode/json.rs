//! Splits JSON into slices of the record, one level at a time.
//!
//! Each function tries the fast scanner first. If that gives up, serde_json decides and describes the error.
//!
//! Invariant: nothing recurses as deeply as a record is nested, and no digit of a number is lost.

use std::borrow::Cow;
use std::collections::HashSet;
use std::fmt;

use oncesink_engine::Reason;
use oncesink_engine::internal::names;
use oncesink_engine::internal::path::element_index;
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::error::RecordError;
use super::scan;
use crate::value::Value;

/// The names of an object's fields with the JSON text of their values, in order.
pub(crate) type Members<'b> = Vec<(Cow<'b, str>, &'b str)>;

/// Returns the typed form of a JSON value. This does not check the syntax.
#[inline]
pub(crate) fn parse_value(raw: &str) -> Value<'_> {
    let mut value = Value::Null;
    let is_scalar = !raw.starts_with(['{', '[']) && scan::value(raw, 0, &mut value) == Some(raw.len());
    if is_scalar { value } else { Value::Json(raw) }
}

/// Returns the value at a path below a JSON value whose syntax has been checked. If a name occurs twice in an
/// object, its last value counts. In an array, a number selects an element.
pub(crate) fn below<'b>(raw: &'b str, path: &[impl AsRef<str>]) -> Option<&'b str> {
    path.iter().map(AsRef::as_ref).try_fold(raw, |object, name| {
        if object.starts_with('[') {
            let index = element_index(name)?;
            return elements(object).ok()?.get(index).copied();
        }

        let mut found = None;
        let scanned =
            scan::members(object, |field, raw| found = if field == name { Some(raw) } else { found });
        if scanned.is_some() || !object.starts_with('{') {
            return found;
        }
        parse_fields(object).ok()?.into_iter().rev().find(|(field, _)| field == name).map(|(_, raw)| raw)
    })
}

/// Returns the fields of an object. A name may occur twice.
pub(crate) fn fields(text: &str) -> Result<Members<'_>, serde_json::Error> {
    let mut fields = Vec::with_capacity(8);
    match scan::members(text, |name, raw| fields.push((Cow::Borrowed(name), raw))) {
        Some(()) => Ok(fields),
        None => parse_fields(text),
    }
}

/// Returns whether a text is certainly an object whose fields all pass a test. It does not allocate.
#[inline]
pub(crate) fn all_fields(text: &str, passes: impl Fn(&str, &str) -> bool) -> bool {
    let mut all_pass = true;
    scan::members(text, |name, raw| all_pass = all_pass && passes(name, raw)).is_some() && all_pass
}

fn parse_fields(text: &str) -> Result<Members<'_>, serde_json::Error> {
    let mut json = serde_json::Deserializer::from_str(text);
    let fields = json.deserialize_map(MembersVisitor)?;
    json.end()?;
    Ok(fields)
}

/// Returns the fields of an object, and fails if a name occurs twice.
pub(crate) fn members(text: &str) -> Result<Members<'_>, RecordError> {
    let members = fields(text).map_err(|error| syntax_error(&error))?;
    check_unique(&members)?;
    Ok(members)
}

/// Returns the value of the field with this name.
pub(crate) fn member<'b>(members: &Members<'b>, name: &str) -> Option<&'b str> {
    members.iter().find(|(field, _)| field == name).map(|(_, raw)| *raw)
}

/// Returns the elements of an array.
pub(crate) fn elements(text: &str) -> Result<Vec<&str>, RecordError> {
    let elements: Vec<&RawValue> = serde_json::from_str(text).map_err(|error| syntax_error(&error))?;
    Ok(elements.into_iter().map(RawValue::get).collect())
}

/// Returns whether a valid JSON value is null, or an array without elements.
#[inline]
pub(crate) fn is_null_or_empty_array(raw: &str) -> bool {
    raw == "null" || raw.strip_prefix('[').is_some_and(|rest| rest.trim_ascii_start() == "]")
}

/// Splits a text that consists of two or more complete JSON values. Returns `None` for any other text.
pub(crate) fn split_concatenated(text: &str) -> Option<Vec<&str>> {
    let values = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    let values: Vec<&str> = values.map(|value| value.ok().map(RawValue::get)).collect::<Option<_>>()?;
    (values.len() > 1).then_some(values)
}

/// Returns whether a text is exactly one JSON value.
pub(crate) fn is_value(text: &str) -> bool {
    // The scanner only gives up on a valid value if it is deeply nested or has whitespace around it.
    let needs_serde = || text.starts_with(['{', '[']) || text.trim_ascii().len() < text.len();
    scan::value(text, 0, &mut Value::Null) == Some(text.len())
        || (needs_serde() && serde_json::from_str::<&RawValue>(text).is_ok())
}

/// Fails if a text is not exactly one JSON value.
pub(crate) fn check_syntax(text: &str) -> Result<(), RecordError> {
    serde_json::from_str::<&RawValue>(text).map(drop).map_err(|error| syntax_error(&error))
}

/// Returns a text as a JSON string.
pub(crate) fn string(text: &str) -> String {
    // Serializing a string cannot fail.
    serde_json::to_string(text).unwrap_or_default()
}

#[inline]
pub(crate) fn utf8(bytes: &[u8]) -> Result<&str, RecordError> {
    simdutf8::compat::from_utf8(bytes).map_err(|error| {
        RecordError::new(Reason::InvalidUtf8, format!("not UTF-8 at byte {}", error.valid_up_to()))
    })
}

/// Describes an error of serde_json without quoting the input.
pub(crate) fn syntax_error(error: &serde_json::Error) -> RecordError {
    let what = match error.classify() {
        serde_json::error::Category::Data => "not a JSON object",
        serde_json::error::Category::Eof => "JSON that ends too early",
        _ => "not JSON",
    };
    RecordError::new(Reason::InvalidJson, format!("{what} (line {} column {})", error.line(), error.column()))
}

/// Fails if a name occurs twice, because choosing one of the two values would be a guess.
pub(crate) fn check_unique<V>(fields: &[(Cow<'_, str>, V)]) -> Result<(), RecordError> {
    // More names than this go through a set, so that the time does not grow with the square of their number.
    const FEW: usize = 16;
    let mut names = fields.iter().map(|(name, _)| name.as_ref()).enumerate();
    let repeated = if fields.len() <= FEW {
        names.find(|(nth, name)| fields.iter().take(*nth).any(|(before, _)| before == name))
    } else {
        let mut seen = HashSet::with_capacity(fields.len());
        names.find(|(_, name)| !seen.insert(*name))
    };
    let Some((_, name)) = repeated else { return Ok(()) };
    Err(RecordError::new(
        Reason::InvalidJson,
        format!("field {} occurs twice in the object", names::field(name)),
    ))
}

/// The serde visitor that collects the fields of an object.
struct MembersVisitor;

impl<'b> Visitor<'b> for MembersVisitor {
    type Value = Members<'b>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'b>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut fields = Vec::new();
        while let Some(name) = map.next_key_seed(FieldNameVisitor)? {
            fields.push((name, map.next_value::<&RawValue>()?.get()));
        }
        Ok(fields)
    }
}

/// The serde visitor for the name of a field. It borrows the name unless that has escapes.
struct FieldNameVisitor;

impl<'b> DeserializeSeed<'b> for FieldNameVisitor {
    type Value = Cow<'b, str>;

    fn deserialize<D: Deserializer<'b>>(self, deserializer: D) -> Result<Cow<'b, str>, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'b> Visitor<'b> for FieldNameVisitor {
    type Value = Cow<'b, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a field name")
    }

    fn visit_borrowed_str<E: de::Error>(self, name: &'b str) -> Result<Cow<'b, str>, E> {
        Ok(Cow::Borrowed(name))
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Cow<'b, str>, E> {
        Ok(Cow::Owned(name.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALUES: [&str; 12] = [
        r#"{"a":{"b":1,"c":1234567890,"d":"e","f":10.5,"g":[2],"h":30,"i": 4,"j":null,"k":5}}"#,
        r#"{"a": [1, -0.5e+3, {}, [ ], null], "b\n":{"c":[[true],false]}}"#,
        r#" { "a" : 1 , "é":"b","a":{"c":2} } "#,
        "{}",
        r#""a longer text, é and \u00e9 \" \\ at its end""#,
        r#""plain, and grüße of more than eight bytes""#,
        "-10.050",
        "-0.0",
        "999999999999999999",
        "0.0000000000000001",
        "[0]",
        "true",
    ];

    fn assert_agrees_with_serde(text: &str) {
        let is_valid = serde_json::from_str::<&RawValue>(text).is_ok();
        assert_eq!(is_value(text), is_valid, "{text}");
        assert_eq!(fields(text).ok(), parse_fields(text).ok(), "{text}");
        if !is_valid || text != text.trim_ascii() {
            return;
        }
        let value = parse_value(text);
        assert_eq!(value.existing_json(), Some(text));
        let typed = match value {
            Value::Number(_, unscaled, scale) => Value::Decimal(unscaled, scale.into()),
            Value::Quoted(_) => Value::Text(value.as_text().unwrap()),
            other => other,
        };
        let mut printed = Vec::new();
        typed.write_json(&mut printed);
        assert_eq!(str::from_utf8(&printed), Ok(text));
    }

    #[test]
    fn the_scanner_agrees_with_serde_on_values_with_any_character_changed_added_or_removed() {
        for text in VALUES {
            for (at, removed) in text.char_indices().chain([(text.len(), ' ')]) {
                let (front, back) = text.split_at(at);
                let rest = back.strip_prefix(removed).unwrap_or_default();
                assert_agrees_with_serde(front);
                assert_agrees_with_serde(&format!("{front}{rest}"));
                for new in ('\0'..='\u{80}').chain(['¢', 'ܜ']) {
                    assert_agrees_with_serde(&format!("{front}{new}{rest}"));
                    assert_agrees_with_serde(&format!("{front}{new}{back}"));
                }
            }
        }
    }

    #[test]
    fn what_is_too_deep_for_the_scanner_is_left_to_serde() {
        let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
        let end = |depth| scan::value(&nested(depth), 0, &mut Value::Null);
        assert_eq!((end(63), end(64)), (Some(126), None));
        let object = format!(r#"{{"a":1,"deep":{},"a":2}}"#, nested(64));
        assert!(is_value(&object));
        assert_eq!(below(&object, &["a"]), Some("2"));
    }
}
