//! A record's value or key as JSON, out of Kafka Connect's envelope where it stands in one.
//!
//! Invariant: a schema is read once for the records that share it. It is most of their bytes, which are only compared.

use std::cell::OnceCell;
use std::sync::Arc;

use oncesink_engine::schemas::invalid;
use oncesink_engine::{Reason, Record};

use super::arena::Arena;
use super::foreign;
use super::json::{self, Members, Refusal};
use super::registered::{Decoders, Side};
use super::schema::Schema;

/// Schemas that are remembered: a topic may carry the events of several tables in turn.
const KNOWN_MAX: usize = 64;

/// A JSON value, with its type where a schema tells it.
#[derive(Clone, Debug)]
pub(crate) struct Node<'b> {
    pub(crate) raw: &'b str,
    pub(crate) schema: Option<Arc<Schema>>,
}

impl Node<'_> {
    /// The value at a path below this one.
    pub(crate) fn below(&self, path: &[String]) -> Option<Self> {
        let schema = self
            .schema
            .as_ref()
            .and_then(|top| path.iter().try_fold(top, |schema, name| schema.kind.field(name)));
        Some(Self { raw: json::below(self.raw, path)?, schema: schema.cloned() })
    }

    /// The elements of an array.
    pub(crate) fn elements(&self) -> Result<Vec<Self>, Refusal> {
        let schema = self.schema.as_ref().and_then(|schema| schema.element());
        Ok(json::elements(self.raw)?.into_iter().map(|raw| Self { raw, schema: schema.cloned() }).collect())
    }
}

/// A whole value. Its syntax is checked by whoever looks into it first, so that a plain row is read only once.
#[derive(Debug)]
pub(crate) struct Document<'b> {
    pub(crate) node: Node<'b>,
    members: OnceCell<Members<'b>>,
}

impl<'b> Document<'b> {
    #[inline]
    pub(crate) fn new(node: Node<'b>) -> Self {
        Self { node, members: OnceCell::new() }
    }

    /// The fields of an object.
    pub(crate) fn members(&self) -> Result<&Members<'b>, Refusal> {
        if let Some(members) = self.members.get() {
            return Ok(members);
        }
        let members = json::members(self.node.raw)?;
        Ok(self.members.get_or_init(|| members))
    }

    /// One of them.
    pub(crate) fn field(&self, name: &str) -> Result<Option<Node<'b>>, Refusal> {
        let schema = self.node.schema.as_ref().and_then(|schema| schema.kind.field(name));
        Ok(json::member(self.members()?, name).map(|raw| Node { raw, schema: schema.cloned() }))
    }

    /// The value at a path.
    pub(crate) fn at(&self, path: &[String]) -> Result<Option<Node<'b>>, Refusal> {
        let Some((name, rest)) = path.split_first() else { return Ok(Some(self.node.clone())) };
        Ok(self.field(name)?.and_then(|field| field.below(rest)))
    }
}

/// Opens the values, or the keys, of one record after the other.
pub(crate) struct Envelopes<'b> {
    opens: bool,
    known: Vec<Known<'b>>,
    pub(crate) decoders: Decoders<'b>,
}

/// The bytes around a payload, and the schema in them.
struct Known<'b> {
    before: &'b [u8],
    behind: &'b [u8],
    schema: Option<Arc<Schema>>,
}

impl<'b> Envelopes<'b> {
    /// Unless it `opens`, an envelope is an object like any other.
    pub(crate) fn new(opens: bool, arena: &'b Arena) -> Self {
        Self { opens, known: Vec::new(), decoders: Decoders::new(arena) }
    }

    /// Returns a record's value, or `None` for a tombstone. A string that contains a JSON object is read as
    /// that object, because this is how Debezium's outbox router sends a payload.
    #[inline]
    pub(crate) fn value_of(&mut self, record: &Record<'b>) -> Option<Result<Document<'b>, Refusal>> {
        match self.decoded_value_of(record)? {
            Ok(value) if value.node.raw.starts_with('"') => {
                Some(Ok(self.object_in(value.node.raw).unwrap_or(value)))
            }
            other => Some(other),
        }
    }

    fn object_in(&self, string: &str) -> Option<Document<'b>> {
        let text: String = serde_json::from_str(string).ok()?;
        let object = Some(text.trim_ascii()).filter(|text| text.starts_with('{'))?;
        Some(Document::new(Node { raw: self.decoders.arena.keep(object), schema: None }))
    }

    /// Like [`Envelopes::value_of`], but a string stays a string.
    #[inline]
    pub(crate) fn decoded_value_of(&mut self, record: &Record<'b>) -> Option<Result<Document<'b>, Refusal>> {
        if let Err(refusal) = foreign::refuse_apicurio_header(record, Side::Value) {
            return Some(Err(refusal));
        }
        Some(match record.framed_value() {
            Ok(None) => self.value(record.value()?),
            _ if !self.decoders.has_registry(record) => self.value(record.value()?),
            Ok(Some(framed)) => self.decoders.node(record, framed, Side::Value).map(Document::new),
            Err(why) => Err(invalid(why)),
        })
    }

    /// The payload of an envelope, or else the value as it stands.
    #[inline]
    fn value(&mut self, bytes: &'b [u8]) -> Result<Document<'b>, Refusal> {
        if let [0, a, b, c, d, ..] = bytes
            && let id @ 1.. = i32::from_be_bytes([*a, *b, *c, *d])
        {
            return Err(of_registry(bytes, id.unsigned_abs()));
        }
        if !matches!(bytes, [b'{' | b'[', ..])
            && let Some(refusal) = foreign::refusal(bytes)
        {
            return Err(refusal);
        }
        match self.payload(bytes)? {
            Some(payload) => Ok(payload),
            None => Ok(Document::new(Node { raw: json::utf8(bytes)?.trim_ascii(), schema: None })),
        }
    }

    /// The payload of an envelope; none for anything else.
    #[inline]
    pub(crate) fn payload(&mut self, bytes: &'b [u8]) -> Result<Option<Document<'b>>, Refusal> {
        if self.opens && may_be_envelope(bytes) {
            return self.open(bytes);
        }
        Ok(None)
    }

    fn open(&mut self, bytes: &'b [u8]) -> Result<Option<Document<'b>>, Refusal> {
        if let Some(payload) = self.known.iter().rev().find_map(|known| known.payload(bytes)) {
            return Ok(Some(payload));
        }
        let members = json::fields(json::utf8(bytes)?).unwrap_or_default();
        let (2, Some(schema), Some(raw)) =
            (members.len(), json::member(&members, "schema"), json::member(&members, "payload"))
        else {
            return Ok(None);
        };
        let schema = match Schema::read(schema)? {
            None if schema != "null" => return Ok(None),
            schema => schema,
        };
        let (before, rest) = bytes.split_at(raw.as_ptr().addr() - bytes.as_ptr().addr());
        if self.known.len() == KNOWN_MAX {
            self.known.remove(0);
        }
        self.known.push(Known { before, behind: &rest[raw.len()..], schema: schema.clone() });
        Ok(Some(Document::new(Node { raw, schema })))
    }
}

impl<'b> Known<'b> {
    fn payload(&self, bytes: &'b [u8]) -> Option<Document<'b>> {
        let raw = json::utf8(bytes.strip_prefix(self.before)?.strip_suffix(self.behind)?).ok()?.trim_ascii();
        let payload = Document::new(Node { raw, schema: self.schema.clone() });
        // More than one value there would be a third member, and no envelope.
        let is_one = if raw.starts_with('{') { payload.members().is_ok() } else { json::is_value(raw) };
        is_one.then_some(payload)
    }
}

/// By its first name.
#[inline]
pub(crate) fn may_be_envelope(bytes: &[u8]) -> bool {
    let first = bytes.trim_ascii_start().strip_prefix(b"{").unwrap_or_default().trim_ascii_start();
    first.starts_with(b"\"schema\"") || first.starts_with(b"\"payload\"")
}

/// A value that begins as those of a schema registry do: a zero, and the four bytes of a schema's id.
fn of_registry(bytes: &[u8], id: u32) -> Refusal {
    let message = format!(
        "not plain JSON: it begins with a schema id ({id}), as Avro, Protobuf and JSON Schema records do, \
         but no schema registry is configured; set url in [schema_registry]"
    );
    (json::utf8(bytes).map_or(Reason::InvalidUtf8, |_| Reason::InvalidJson), message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_is_read_once_and_another_one_is_not_taken_for_it() {
        let record =
            |kind: &str, payload: &str| format!(r#"{{"schema":{{"type":"{kind}"}},"payload":{payload}}}"#);
        let records = [
            record("int32", "1"),
            record("bytes", "\"\""),
            record("int32", "2"),
            record("int32", "2,\"x\":3"),
        ];
        let arena = Arena::default();
        let mut envelopes = Envelopes::new(true, &arena);
        let [one, other, again, longer] =
            records.each_ref().map(|record| envelopes.value(record.as_bytes()).unwrap().node);
        assert!(Arc::ptr_eq(one.schema.as_ref().unwrap(), again.schema.as_ref().unwrap()));
        assert!(!Arc::ptr_eq(one.schema.as_ref().unwrap(), other.schema.as_ref().unwrap()));
        assert_eq!((one.raw, again.raw, longer.raw), ("1", "2", &*records[3]));
    }
}
