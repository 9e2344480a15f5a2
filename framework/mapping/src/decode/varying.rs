//! Reads JSON objects whose fields vary from one to the next, as they do if a producer omits its nulls.
//!
//! Each name gets a number when it is first seen. One lookup then finds its schema and shows whether the
//! object repeats it, and later steps use the number to remember what they have derived from the name.
//!
//! Invariant: an object is read exactly as [`json::members`](super::json::members) reads it, or not at all.

use std::borrow::Cow;
use std::collections::HashMap;
use std::rc::Rc;

use foldhash::fast::RandomState;

use super::document::JsonNode;
use super::object::FieldList;
use super::scan;
use super::schema::Schema;
use crate::value::Value;

/// The number of names that a reader remembers. It exceeds the columns that any table can have.
pub(crate) const NAMES_MAX: usize = 4096;

/// The number of field lists that are used in turn, because caches hold on to those of the last objects.
const LISTS: usize = 4;

/// Reads objects with any fields in any order. It does not allocate for known names without escapes.
#[derive(Default)]
pub(super) struct VaryingReader<'b> {
    names: HashMap<Cow<'b, str>, KnownName<'b>, RandomState>,
    lists: [Rc<FieldList<'b>>; LISTS],
    /// The number of objects that the reader has begun.
    count: usize,
}

struct KnownName<'b> {
    /// The first occurrence. All lists get this one, so that a comparison of addresses recognizes it.
    name: Cow<'b, str>,
    number: usize,
    /// The value of [`VaryingReader::count`] for the last object that had the name.
    last_object: usize,
    /// The schema of that object, and that of the field in it.
    object_schema: Option<&'b Schema>,
    schema: Option<&'b Schema>,
}

impl<'b> VaryingReader<'b> {
    /// Reads the values of an object, and returns its fields. Returns `None` if a name occurs twice, if there
    /// are too many names, or if the scanner gives up.
    #[inline(never)]
    pub(super) fn read(
        &mut self,
        node: JsonNode<'b>,
        values: &mut Vec<Value<'b>>,
    ) -> Option<Rc<FieldList<'b>>> {
        self.count += 1;
        let shared = &mut self.lists[self.count % LISTS];
        // A list that is still in use elsewhere stays as it is, and a copy takes its place here.
        let list = Rc::make_mut(shared);
        list.names.clear();
        list.schemas.clear();
        list.numbers.clear();
        values.clear();

        let (bytes, mut at) = (node.raw.as_bytes(), 0);
        skip(bytes, &mut at, b'{').then_some(())?;
        let mut has_more = !skip(bytes, &mut at, b'}');
        while has_more {
            let name = read_name(node.raw, &mut at)?;
            let known = match self.names.get_mut(&*name) {
                Some(known) => known,
                None => add_name(&mut self.names, name)?,
            };
            if std::mem::replace(&mut known.last_object, self.count) == self.count {
                return None;
            }
            if known.object_schema.map(std::ptr::from_ref) != node.schema.map(std::ptr::from_ref) {
                known.object_schema = node.schema;
                known.schema = node.schema.and_then(|object| object.field(&known.name));
            }
            list.names.push(known.name.clone());
            list.schemas.push(known.schema);
            list.numbers.push(known.number);

            values.push(Value::Null);
            skip(bytes, &mut at, b':').then_some(())?;
            at = scan::value(node.raw, token_start(bytes, at), values.last_mut()?)?;

            has_more = skip(bytes, &mut at, b',');
            (has_more || skip(bytes, &mut at, b'}')).then_some(())?;
        }
        (token_start(bytes, at) == bytes.len()).then(|| Rc::clone(shared))
    }
}

/// Gives a new name the next number, unless there are too many names.
#[cold]
fn add_name<'n, 'b>(
    names: &'n mut HashMap<Cow<'b, str>, KnownName<'b>, RandomState>,
    name: Cow<'b, str>,
) -> Option<&'n mut KnownName<'b>> {
    let number = Some(names.len()).filter(|number| *number < NAMES_MAX)?;
    let known = KnownName { name: name.clone(), number, last_object: 0, object_schema: None, schema: None };
    Some(names.entry(name).or_insert(known))
}

/// Consumes the name of a field.
#[inline(always)]
fn read_name<'b>(text: &'b str, at: &mut usize) -> Option<Cow<'b, str>> {
    let mut name = Value::Null;
    *at = scan::value(text, token_start(text.as_bytes(), *at), &mut name)?;

    match name {
        Value::Quoted(quoted) => quoted.get(1..quoted.len() - 1).map(Cow::Borrowed),
        Value::Json(escaped) => serde_json::from_str(escaped).ok().map(Cow::Owned),
        _ => None,
    }
}

/// Consumes the next token if it is the expected one, and returns whether it was.
#[inline(always)]
fn skip(bytes: &[u8], at: &mut usize, expected: u8) -> bool {
    if bytes.get(*at) != Some(&expected) {
        *at = token_start(bytes, *at);
    }

    let is_expected = bytes.get(*at) == Some(&expected);
    *at += usize::from(is_expected);
    is_expected
}

/// Returns the first index from `at` on that has no whitespace.
#[inline(always)]
fn token_start(bytes: &[u8], mut at: usize) -> usize {
    while matches!(bytes.get(at), Some(b' ' | b'\n' | b'\r' | b'\t')) {
        at += 1;
    }
    at
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decode::json;

    fn read<'b>(reader: &mut VaryingReader<'b>, raw: &'b str) -> Option<String> {
        let mut values = Vec::new();
        let list = reader.read(JsonNode { raw, schema: None }, &mut values)?;
        Some(format!("{:?}", Vec::from_iter(list.names.iter().zip(values))))
    }

    fn parse(raw: &str) -> Option<String> {
        let members = json::members(raw).ok()?.into_iter();
        Some(format!("{:?}", Vec::from_iter(members.map(|(name, raw)| (name, json::parse_value(raw))))))
    }

    #[test]
    fn it_agrees_with_the_parser_on_objects_with_any_character_changed_added_or_removed() {
        let mut texts = Vec::new();
        for text in [r#"{"a":1,"b":{"a":null},"\u0063":"x","":[]}"#, r#" { "é" : 1 , "a":true } "#, "{}"] {
            for (at, removed) in text.char_indices().chain([(text.len(), ' ')]) {
                let (front, back) = text.split_at(at);
                let rest = back.strip_prefix(removed).unwrap_or_default();
                texts.extend([front.to_owned(), format!("{front}{rest}")]);
                for new in '\0'..='\u{80}' {
                    texts.extend([format!("{front}{new}{rest}"), format!("{front}{new}{back}")]);
                }
            }
        }

        let mut reader = VaryingReader::default();
        for text in &texts {
            assert_eq!(read(&mut reader, text), parse(text), "{text}");
        }
    }

    #[test]
    fn a_list_that_is_in_use_does_not_change() {
        let mut reader = VaryingReader::default();
        let kept = reader.read(JsonNode { raw: r#"{"a":1}"#, schema: None }, &mut Vec::new()).unwrap();

        for _ in 0..2 * LISTS {
            assert!(read(&mut reader, r#"{"b":1}"#).is_some());
        }
        assert_eq!(kept.names, ["a"]);
    }

    #[test]
    fn the_number_of_remembered_names_is_limited() {
        let texts = Vec::from_iter((0..NAMES_MAX + 10).map(|nth| format!("{{\"field{nth}\":1}}")));
        let mut reader = VaryingReader::default();

        assert_eq!(texts.iter().filter_map(|text| read(&mut reader, text)).count(), NAMES_MAX);
        assert_eq!(reader.names.len(), NAMES_MAX);
    }
}
