//! Opens the envelope `{"schema": ..., "payload": ...}` that Kafka Connect's JSON converter writes.
//!
//! Invariant: a schema is parsed once for all records that share it. It makes up most of their bytes, and
//! these are only compared.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use super::document::{Document, DocumentContext, JsonNode};
use super::error::RecordError;
use super::json;
use super::schema::Schema;

/// The number of schemas that are remembered. A topic may carry the events of several tables in turn.
const FRAMES_MAX: usize = 64;

/// The bytes of an envelope around its payload, and the schema that they contain.
struct EnvelopeFrame<'b> {
    before: &'b [u8],
    after: &'b [u8],
    schema: Option<&'b Schema>,
}

impl<'b> EnvelopeFrame<'b> {
    /// Returns the payload if the bytes are an envelope with this frame.
    fn payload(&self, bytes: &'b [u8], context: &Rc<DocumentContext<'b>>) -> Option<Document<'b>> {
        let raw = json::utf8(bytes.strip_prefix(self.before)?.strip_suffix(self.after)?).ok()?.trim_ascii();
        let payload = Document::from_payload(JsonNode { raw, schema: self.schema }, context);
        // If more than one value is there, the object has a third member and is not an envelope.
        let is_one_value = if raw.starts_with('{') { payload.object().is_ok() } else { json::is_value(raw) };
        is_one_value.then_some(payload)
    }
}

/// Opens Kafka Connect envelopes, and remembers their schemas.
#[derive(Default)]
pub(super) struct EnvelopeReader<'b> {
    frames: Vec<EnvelopeFrame<'b>>,
}

impl<'b> EnvelopeReader<'b> {
    /// Returns the payload of an envelope, or `None` if the bytes are not an envelope.
    pub(super) fn open(
        &mut self,
        bytes: &'b [u8],
        context: &Rc<DocumentContext<'b>>,
    ) -> Result<Option<Document<'b>>, RecordError> {
        if let Some(payload) = self.frames.iter().rev().find_map(|frame| frame.payload(bytes, context)) {
            return Ok(Some(payload));
        }

        let members = json::fields(json::utf8(bytes)?).unwrap_or_default();
        let (2, Some(text), Some(raw)) =
            (members.len(), json::member(&members, "schema"), json::member(&members, "payload"))
        else {
            return Ok(None);
        };

        let schema = match shared_schema(text)? {
            None if text != "null" => return Ok(None),
            schema => schema.map(|schema| context.arena.keep_connect_schema(schema, text.len())),
        };

        let (before, rest) = bytes.split_at(raw.as_ptr().addr() - bytes.as_ptr().addr());
        if self.frames.len() == FRAMES_MAX {
            self.frames.remove(0);
        }
        self.frames.push(EnvelopeFrame { before, after: &rest[raw.len()..], schema });
        Ok(Some(Document::from_payload(JsonNode { raw, schema }, context)))
    }
}

/// Like [`Schema::from_connect_json`], but reuses the schemas that this thread has parsed last. A
/// reader lasts for at most one batch, which may have only a few records for each schema.
fn shared_schema(text: &str) -> Result<Option<Arc<Schema>>, RecordError> {
    /// The most bytes of schema text that a thread keeps, unless a single schema is larger.
    const BYTES_MAX: usize = 1 << 20;
    thread_local! {
        static SCHEMAS: RefCell<Vec<(Box<str>, Arc<Schema>)>> = const { RefCell::new(Vec::new()) };
    }
    SCHEMAS.with_borrow_mut(|schemas| {
        if let Some((_, schema)) = schemas.iter().rev().find(|(known, _)| **known == *text) {
            return Ok(Some(Arc::clone(schema)));
        }
        let Some(schema) = Schema::from_connect_json(text)? else { return Ok(None) };
        let size: usize = schemas.iter().map(|(known, _)| known.len()).sum();
        if schemas.len() == FRAMES_MAX || size + text.len() > BYTES_MAX {
            schemas.clear();
        }
        schemas.push((text.into(), Arc::clone(&schema)));
        Ok(Some(schema))
    })
}

/// Returns whether the first field of an object is one of the two that an envelope has.
#[inline]
pub(crate) fn may_be_envelope(bytes: &[u8]) -> bool {
    let first = bytes.trim_ascii_start().strip_prefix(b"{").unwrap_or_default().trim_ascii_start();
    first.starts_with(b"\"schema\"") || first.starts_with(b"\"payload\"")
}

#[cfg(test)]
mod tests {
    use crate::decode::arena::RecordArena;
    use crate::decode::document::DocumentDecoder;

    #[test]
    fn schema_is_cached_and_not_confused_with_another() {
        let record =
            |kind: &str, payload: &str| format!(r#"{{"schema":{{"type":"{kind}"}},"payload":{payload}}}"#);
        let records = [
            record("int32", "1"),
            record("bytes", "\"\""),
            record("int32", "2"),
            record("int32", "2,\"x\":3"),
        ];
        let arena = RecordArena::default();
        let mut decoder = DocumentDecoder::new(true, &arena);
        let [one, other, again, longer] = records
            .each_ref()
            .map(|record| decoder.open_envelope(record.as_bytes()).unwrap().map(|found| found.node()));
        let [one, other, again] = [one, other, again].map(Option::unwrap);
        assert!(std::ptr::eq(one.schema.unwrap(), again.schema.unwrap()));
        assert!(!std::ptr::eq(one.schema.unwrap(), other.schema.unwrap()));
        assert_eq!((one.raw, again.raw, longer.is_none()), ("1", "2", true));
    }
}
