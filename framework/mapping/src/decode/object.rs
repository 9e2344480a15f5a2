//! The top-level fields of an object as typed values, and a fast reader for JSON objects.
//!
//! The records of one producer usually differ only in their values. [`ObjectReader`] remembers the text
//! between the values, so that it can compare field names instead of parsing them and looking them up. If
//! they have too many such *shapes*, it leaves them to a [`VaryingReader`].

use std::borrow::Cow;
use std::rc::Rc;

use super::document::JsonNode;
use super::error::RecordError;
use super::schema::Schema;
use super::varying::VaryingReader;
use super::{json, scan};
use crate::value::Value;

/// The budget for shapes, in failed attempts to match one. When it is used up, objects have too many
/// different shapes, and are read without trying any.
const INITIAL_CREDIT: isize = 512;
/// What a matching shape saves, in the unit of [`INITIAL_CREDIT`].
const MATCH_SAVES: isize = 12;
/// What it costs to remember a shape, in the same unit.
const LEARNING_COSTS: isize = 4;
/// What an attempt costs in addition if it fails only at the end of the object.
const LATE_FAILURE_COSTS: usize = 8;

/// A value together with its schema, if it has one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FieldValue<'b> {
    pub(crate) value: Value<'b>,
    pub(crate) schema: Option<&'b Schema>,
}

impl<'b> FieldValue<'b> {
    pub(crate) fn without_schema(value: Value<'b>) -> Self {
        Self { value, schema: None }
    }

    /// Returns the value at a path below this one.
    pub(crate) fn below(self, path: &[impl AsRef<str>]) -> Option<Self> {
        match self.value {
            _ if path.is_empty() => Some(self),
            Value::Json(raw) => JsonNode { raw, schema: self.schema }.below(path).map(Self::from),
            Value::Object(object) => super::typed_object::below(object, self.schema, path),
            _ => None,
        }
    }
}

impl<'b> From<JsonNode<'b>> for FieldValue<'b> {
    fn from(node: JsonNode<'b>) -> Self {
        Self { value: json::parse_value(node.raw), schema: node.schema }
    }
}

/// The names and the schemas of an object's fields, in their order. No name occurs twice.
///
/// Objects with the same fields usually share one list, so a cache can compare addresses. It must hold on to
/// the list, because one that is no longer in use is filled with the fields of another object.
#[derive(Clone, Debug, Default)]
pub(crate) struct FieldList<'b> {
    pub(crate) names: Vec<Cow<'b, str>>,
    pub(crate) schemas: Vec<Option<&'b Schema>>,
    /// The number that a [`VaryingReader`] has given each name. A list that objects share has none.
    pub(crate) numbers: Vec<usize>,
}

impl<'b> FieldList<'b> {
    /// Looks up the schemas of these fields in the schema of their object.
    pub(super) fn new(names: Vec<Cow<'b, str>>, object: Option<&'b Schema>) -> Self {
        Self { schemas: names.iter().map(|name| object?.field(name)).collect(), names, numbers: Vec::new() }
    }

    /// Returns the fields of a struct. Returns `None` for any other type, and if a name occurs twice.
    pub(super) fn from_schema(schema: &'b Schema) -> Option<Self> {
        let fields = Vec::from_iter(schema.fields()?.iter().map(|(name, _)| (Cow::from(name), ())));
        json::check_unique(&fields).ok()?;
        Some(Self::new(fields.into_iter().map(|(name, ())| name).collect(), Some(schema)))
    }
}

/// The top-level fields of a decoded object.
#[derive(Debug)]
pub(crate) struct Object<'b> {
    pub(crate) list: Rc<FieldList<'b>>,
    /// The value of each field of the list.
    pub(crate) values: Vec<Value<'b>>,
}

impl<'b> Object<'b> {
    #[inline]
    pub(crate) fn names(&self) -> &[Cow<'b, str>] {
        &self.list.names
    }

    #[inline]
    pub(crate) fn get(&self, name: &str) -> Option<FieldValue<'b>> {
        let nth = self.names().iter().position(|known| known == name)?;
        Some(FieldValue { value: self.values[nth], schema: self.list.schemas[nth] })
    }

    #[inline]
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&Cow<'b, str>, FieldValue<'b>)> {
        let fields = self.values.iter().zip(&self.list.schemas);
        self.names().iter().zip(fields.map(|(value, schema)| FieldValue { value: *value, schema: *schema }))
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.names().iter().any(|known| known == name)
    }
}

/// All text of a JSON object except for its values.
struct ObjectShape<'b> {
    /// The text in front of each value: the comma, the name, the colon and any whitespace.
    labels: Vec<&'b [u8]>,
    /// The text after the last value.
    end: &'b [u8],
    schema: Option<&'b Schema>,
    list: Rc<FieldList<'b>>,
}

impl<'b> ObjectShape<'b> {
    /// Reads the values of an object. If it has another shape, or if the scanner gives up, the error is the
    /// number of bytes that were read in vain.
    #[inline(never)]
    fn read(&self, node: JsonNode<'b>, values: &mut Vec<Value<'b>>) -> Result<(), usize> {
        if node.schema.map(std::ptr::from_ref) != self.schema.map(std::ptr::from_ref) {
            return Err(0);
        }
        if values.len() != self.labels.len() {
            values.resize(self.labels.len(), Value::Null);
        }

        let (bytes, mut at) = (node.raw.as_bytes(), 0);
        for (label, value) in self.labels.iter().zip(values) {
            let start = starts_with(bytes.get(at..).ok_or(at)?, label).then_some(at + label.len());
            at = scan::value(node.raw, start.ok_or(at)?, value).ok_or(at)?;
        }
        if bytes.get(at..) == Some(self.end) { Ok(()) } else { Err(at) }
    }
}

/// Returns whether `bytes` begins with `label`. Two words cover most labels, which saves a call of `memcmp`.
#[inline(always)]
fn starts_with(bytes: &[u8], label: &[u8]) -> bool {
    let Some(start) = bytes.get(..label.len()) else { return false };
    match label.len() {
        4..8 => have_same_ends::<4>(start, label),
        8..=16 => have_same_ends::<8>(start, label),
        _ => start == label,
    }
}

#[inline(always)]
fn have_same_ends<const N: usize>(one: &[u8], other: &[u8]) -> bool {
    one.first_chunk::<N>() == other.first_chunk() && one.last_chunk::<N>() == other.last_chunk()
}

/// Reads JSON objects, and remembers their shapes. It does not allocate for an object of a known shape.
pub(crate) struct ObjectReader<'b> {
    /// The most recently used shape comes first.
    shapes: Vec<ObjectShape<'b>>,
    credit: isize,
    /// Reads the objects once the credit is used up.
    varying: Option<Box<VaryingReader<'b>>>,
    /// The buffer of an object that is no longer in use.
    spare: Vec<Value<'b>>,
}

impl<'b> ObjectReader<'b> {
    pub(crate) fn new() -> Self {
        Self { shapes: Vec::new(), credit: INITIAL_CREDIT, varying: None, spare: Vec::new() }
    }

    /// Reads an object, and checks the syntax of all of it.
    #[inline(always)]
    pub(crate) fn read(&mut self, node: JsonNode<'b>) -> Result<Object<'b>, RecordError> {
        if self.shapes.first().is_none_or(|shape| shape.read(node, &mut self.spare).is_err()) {
            return self.read_other_shape(node);
        }
        self.credit += MATCH_SAVES;
        Ok(Object { list: Rc::clone(&self.shapes[0].list), values: std::mem::take(&mut self.spare) })
    }

    /// Reads an object that does not have the most recent shape.
    #[inline(never)]
    fn read_other_shape(&mut self, node: JsonNode<'b>) -> Result<Object<'b>, RecordError> {
        let mut costs = isize::from(!self.shapes.is_empty());
        for nth in 1..self.shapes.len() {
            if let Err(wasted) = self.shapes[nth].read(node, &mut self.spare) {
                costs += 1 + (LATE_FAILURE_COSTS * wasted / node.raw.len().max(1)).cast_signed();
                continue;
            }

            self.credit += MATCH_SAVES - costs;
            self.shapes[..=nth].rotate_right(1);
            self.forget_if_unprofitable(1);
            let list = Rc::clone(&self.shapes[0].list);
            return Ok(Object { list, values: std::mem::take(&mut self.spare) });
        }

        if self.credit < 0
            && let Some(list) = self.varying.get_or_insert_default().read(node, &mut self.spare)
        {
            self.shapes.clear();
            return Ok(Object { list, values: std::mem::take(&mut self.spare) });
        }
        self.parse(node, costs)
    }

    /// Reads any object or describes its error. It remembers the shape if the budget allows that after the
    /// `costs` of the failed attempts.
    fn parse(&mut self, node: JsonNode<'b>, costs: isize) -> Result<Object<'b>, RecordError> {
        let members = json::members(node.raw)?;
        let mut values = std::mem::take(&mut self.spare);
        values.clear();
        values.extend(members.iter().map(|(_, raw)| json::parse_value(raw)));

        self.credit -= LEARNING_COSTS + costs;
        self.forget_if_unprofitable(0);

        let mut end = node.raw.as_bytes();
        let labels = members.iter().filter(|_| self.credit >= 0).map(|(_, raw)| {
            let (label, rest) = end.split_at(raw.as_ptr().addr() - end.as_ptr().addr());
            end = &rest[raw.len()..];
            label
        });
        let labels = labels.collect();
        let list = Rc::new(FieldList::new(members.into_iter().map(|(name, _)| name).collect(), node.schema));
        if self.credit >= 0 {
            self.shapes.insert(0, ObjectShape { labels, end, schema: node.schema, list: Rc::clone(&list) });
        }
        Ok(Object { list, values })
    }

    /// Forgets all but the first `kept` shapes if trying them has cost more than it has saved.
    fn forget_if_unprofitable(&mut self, kept: usize) {
        if self.credit < 0 {
            self.shapes.truncate(kept);
        }
    }

    /// Returns an object with these fields, all of whose values the caller must set.
    #[inline]
    pub(super) fn blank(&mut self, list: &Rc<FieldList<'b>>) -> Object<'b> {
        let mut values = std::mem::take(&mut self.spare);
        if values.len() != list.names.len() {
            values.resize(list.names.len(), Value::Null);
        }
        Object { list: Rc::clone(list), values }
    }

    /// Takes back an object, so that the next one can use its buffer.
    #[inline]
    pub(crate) fn recycle(&mut self, object: Object<'b>) {
        self.spare = object.values;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    fn object_text() -> impl Strategy<Value = String> {
        let shape = select(vec![
            r#"{"id":%,"a":%}"#,
            r#"{"id":%,"b":%}"#,
            r#"{ "b": %, "\u0061": % } "#,
            r#"{"id":%,"a":%,"b":7}"#,
            r#"{"id":%,"a":%,"a":7}"#,
            r#"{"id":%,"a":%}{"id":1}"#,
            r#"{"id":%,"a":%"#,
        ]);
        let value = || select(vec!["1", "-0", "1.0", "null", r#""a""#, r#""\u0031""#, "[1, {}]", "01"]);
        (shape, value(), value())
            .prop_map(|(shape, one, other)| shape.replacen('%', one, 1).replacen('%', other, 1))
    }

    proptest! {
        #[test]
        fn an_object_is_read_in_the_same_way_whatever_shapes_are_known(texts in prop::collection::vec(object_text(), 30)) {
            let mut reader = ObjectReader::new();
            for raw in &texts {
                let fields = |object: Object<'_>| format!("{:?} {:?}", object.names(), object.values);
                let node = JsonNode { raw, schema: None };
                prop_assert_eq!(reader.read(node).map(fields), ObjectReader::new().read(node).map(fields));
            }
        }
    }

    #[test]
    fn every_byte_of_a_label_is_compared() {
        let text = Vec::from_iter(0..40);
        for length in 1..=text.len() {
            assert!(starts_with(&text, &text[..length]));
            assert!(!starts_with(&text[..length - 1], &text[..length]));
            for changed in 0..length {
                let mut label = text[..length].to_vec();
                label[changed] = u8::MAX;
                assert!(!starts_with(&text, &label), "byte {changed} of {length}");
            }
        }
    }

    #[test]
    fn shapes_are_given_up_if_every_object_has_another_one() {
        let texts = Vec::from_iter((0..100).map(|nth| format!("{{\"field{nth}\":{nth}}}")));
        let mut reader = ObjectReader::new();
        for (nth, raw) in (0..).zip(&texts) {
            let object = reader.read(JsonNode { raw, schema: None }).unwrap();
            assert_eq!(object.get(&format!("field{nth}")).unwrap().value.as_i64(), Some(nth));
        }
        assert!(reader.shapes.is_empty() && reader.varying.is_some());
    }
}
