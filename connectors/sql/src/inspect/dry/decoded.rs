//! Decodes the key and the value of a record for display.

use oncesink_engine::Record;

use crate::decode::arena::Arena;
use crate::decode::document::{Envelopes, Node};
use crate::decode::key::Key;
use crate::map::convert;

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
        let arena = Arena::default();
        let mut envelopes = Envelopes::new(true, &arena);
        let key = Key::of(record, &mut envelopes).ok().and_then(|key| key.at(&[]));
        let value = envelopes.value_of(record).and_then(Result::ok).map(|document| document.node);
        Self {
            key: key.and_then(|key| readable(&key, record.key())),
            value: value.and_then(|value| readable(&value, record.value())),
        }
    }
}

/// Returns the JSON of a key or value, unless that is the text which the record has already.
fn readable(node: &Node<'_>, bytes: Option<&[u8]>) -> Option<String> {
    // A value that does not match its schema is shown as it is. The mapping reports the error.
    let json = convert::document(node.raw, node.schema.as_deref()).unwrap_or(node.raw.into());
    (Some(json.as_bytes()) != bytes.map(<[u8]>::trim_ascii)).then(|| json.into_owned())
}
