//! Decodes the key and the value of a record for display.

use oncesink_engine::Record;

use crate::decode::arena::Arena;
use crate::decode::document::Envelopes;
use crate::decode::key::Key;

/// The JSON that a mapping reads from Avro, Protobuf, JSON Schema or a Kafka Connect envelope.
///
/// A part is `None` if it is absent, needs no decoding, or cannot be decoded.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Decoded {
    /// The record's key.
    pub key: Option<String>,
    /// The record's value.
    pub value: Option<String>,
}

impl Decoded {
    /// Decodes a record. Call it within `Schemas::answer`, which fetches the schemas that it looks up.
    pub fn new(record: &Record<'_>) -> Self {
        let arena = Arena::default();
        let mut envelopes = Envelopes::new(true, &arena);
        let key = Key::of(record, &mut envelopes).ok().and_then(|key| key.at(&[]));
        let value = envelopes.value_of(record).and_then(Result::ok).map(|document| document.node);
        let if_different = |json: &str, bytes: Option<&[u8]>| {
            (Some(json.as_bytes()) != bytes.map(<[u8]>::trim_ascii)).then(|| json.to_owned())
        };
        Self {
            key: key.and_then(|key| if_different(key.raw, record.key())),
            value: value.and_then(|value| if_different(value.raw, record.value())),
        }
    }
}
