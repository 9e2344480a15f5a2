//! Decodes the key and the value of a record for display.

use oncesink_engine::Record;

use crate::convert::convert_for_document;
use crate::decode::arena::RecordArena;
use crate::decode::document::{DocumentDecoder, JsonNode};
use crate::decode::key::RecordKey;

/// The JSON that a mapping reads from Avro, Protobuf, JSON Schema or a Kafka Connect envelope.
///
/// Decimals and times have the form that they would have in a JSON column. A part is `None` if it is absent,
/// needs no decoding, or cannot be decoded.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct DecodedRecord {
    /// The record's key.
    pub key: Option<String>,
    /// The record's value.
    pub value: Option<String>,
}

impl DecodedRecord {
    /// Decodes a record. Call it within `Schemas::answer`, which fetches the schemas that it looks up.
    pub fn new(record: &Record<'_>) -> Self {
        let arena = RecordArena::default();
        let mut envelopes = DocumentDecoder::new(true, &arena);
        let key = RecordKey::decode(record, &mut envelopes).ok().and_then(|key| key.at(&[]));
        let value = envelopes.decode_value(record).and_then(Result::ok).map(|document| document.node());
        Self {
            key: key.and_then(|key| readable(&key, record.key(), &arena)),
            value: value.and_then(|value| readable(&value, record.value(), &arena)),
        }
    }
}

/// Returns the JSON of a key or value, unless that is the text which the record has already.
fn readable(node: &JsonNode<'_>, bytes: Option<&[u8]>, arena: &RecordArena) -> Option<String> {
    // A value that does not match its schema is shown as it is. The mapping reports the error.
    let json = convert_for_document(node.raw, node.schema, arena).unwrap_or_else(|_| node.raw.to_owned());
    (Some(json.as_bytes()) != bytes.map(<[u8]>::trim_ascii)).then_some(json)
}
