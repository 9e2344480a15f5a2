//! JSON taken apart one level at a time, into slices of the record.
//!
//! Invariant: nothing recurses by the depth of a record, and no value is converted.

use std::borrow::Cow;
use std::collections::HashSet;
use std::fmt;

use oncesink_engine::{Reason, names};
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

/// The fields of an object, in order.
pub(crate) type Members<'b> = Vec<(Cow<'b, str>, &'b str)>;

/// A reason and a message without the value.
pub(crate) type Refusal = (Reason, String);

/// The value of a path below a raw JSON value; none where an object does not have it.
pub(crate) fn below<'b>(raw: &'b str, path: &[String]) -> Option<&'b str> {
    let Some((name, rest)) = path.split_first() else { return Some(raw) };
    if !raw.starts_with('{') {
        return None;
    }
    // The value was checked as a whole; a name that stands twice below the top is the last one.
    let fields = fields(raw).ok()?;
    let (_, found) = fields.into_iter().rev().find(|(field, _)| field == name)?;
    below(found, rest)
}

/// The fields of an object.
pub(crate) fn fields(text: &str) -> Result<Vec<(Cow<'_, str>, &str)>, serde_json::Error> {
    let mut json = serde_json::Deserializer::from_str(text);
    let fields = json.deserialize_map(Fields)?;
    json.end()?;
    Ok(fields)
}

pub(crate) fn utf8(bytes: &[u8]) -> Result<&str, Refusal> {
    std::str::from_utf8(bytes)
        .map_err(|error| (Reason::InvalidUtf8, format!("not UTF-8 at byte {}", error.valid_up_to())))
}

pub(crate) fn describe(error: &serde_json::Error) -> String {
    let what = match error.classify() {
        serde_json::error::Category::Data => "not a JSON object",
        serde_json::error::Category::Eof => "JSON that ends too early",
        _ => "not JSON",
    };
    format!("{what} (line {} column {})", error.line(), error.column())
}

/// All fields of an object.
struct Fields;

impl<'b> Visitor<'b> for Fields {
    type Value = Vec<(Cow<'b, str>, &'b str)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'b>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut fields = Vec::new();
        while let Some(name) = map.next_key_seed(Name)? {
            fields.push((name, map.next_value::<&RawValue>()?.get()));
        }
        Ok(fields)
    }
}

pub(crate) fn twice(name: &str) -> Refusal {
    (Reason::InvalidJson, format!("field {} occurs twice in the object", names::field(name)))
}

/// Refuses a name that stands there twice: which of the two values counts would be a guess.
pub(crate) fn unique<V>(fields: &[(Cow<'_, str>, V)]) -> Result<(), Refusal> {
    repeated(fields).map_or(Ok(()), |name| Err(twice(&name)))
}

/// A name that occurs twice. Few names are compared with each other; many go through a set, so that a hostile object costs no more than it weighs.
fn repeated<V>(fields: &[(Cow<'_, str>, V)]) -> Option<String> {
    const FEW: usize = 16;
    let names = fields.iter().map(|(name, _)| name.as_ref());
    let found = if fields.len() <= FEW {
        names.enumerate().find(|(nth, name)| fields.iter().take(*nth).any(|(before, _)| before == name))
    } else {
        let mut seen = HashSet::with_capacity(fields.len());
        names.enumerate().find(|(_, name)| !seen.insert(*name))
    };
    found.map(|(_, name)| name.to_owned())
}

/// A field's name, borrowed unless it holds escapes.
pub(crate) struct Name;

impl<'b> DeserializeSeed<'b> for Name {
    type Value = Cow<'b, str>;

    fn deserialize<D: Deserializer<'b>>(self, deserializer: D) -> Result<Cow<'b, str>, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'b> Visitor<'b> for Name {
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

/// The fields of an object, each name once.
pub(crate) fn members(text: &str) -> Result<Members<'_>, Refusal> {
    let members = fields(text).map_err(|error| (Reason::InvalidJson, describe(&error)))?;
    unique(&members)?;
    Ok(members)
}

/// One of them.
pub(crate) fn member<'b>(members: &Members<'b>, name: &str) -> Option<&'b str> {
    members.iter().find(|(field, _)| field == name).map(|(_, raw)| *raw)
}

/// The elements of an array.
pub(crate) fn elements(text: &str) -> Result<Vec<&str>, Refusal> {
    let elements: Vec<&RawValue> =
        serde_json::from_str(text).map_err(|error| (Reason::InvalidJson, describe(&error)))?;
    Ok(elements.into_iter().map(RawValue::get).collect())
}

/// Values one behind the other; none unless there are several, and all are whole.
pub(crate) fn several(text: &str) -> Option<Vec<&str>> {
    let values = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    let values: Vec<&str> = values.map(|value| value.ok().map(RawValue::get)).collect::<Option<_>>()?;
    (values.len() > 1).then_some(values)
}

/// Whether this is one whole value.
pub(crate) fn is_value(text: &str) -> bool {
    serde_json::from_str::<&RawValue>(text).is_ok()
}

/// A text as a JSON string.
pub(crate) fn string(text: &str) -> String {
    // Writing a text cannot fail.
    serde_json::to_string(text).unwrap_or_default()
}
