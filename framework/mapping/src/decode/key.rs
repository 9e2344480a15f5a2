//! Decodes the key of a record, which can be an object, another JSON value or plain text.

use oncesink_engine::Record;

use super::document::{Document, DocumentDecoder, JsonNode};
use super::error::RecordError;
use super::json::{self, Members};
use super::registry::RecordPart;
use super::unsupported;

/// The decoded key of a record.
#[derive(Debug)]
pub(crate) enum RecordKey<'b> {
    /// The record has no key, or no table mapping needs it.
    None,
    /// An object whose fields have been read.
    Object(Document<'b>),
    /// Any other JSON value.
    Scalar(JsonNode<'b>),
    /// Text that is not JSON.
    Text(&'b str),
}

impl<'b> RecordKey<'b> {
    /// Decodes the key of a record in any format.
    pub(crate) fn decode(
        record: &Record<'b>,
        decoder: &mut DocumentDecoder<'b>,
    ) -> Result<Self, RecordError> {
        let in_key = |error: RecordError| error.with_suffix(" (in the key)");
        unsupported::refuse_apicurio_header(record, RecordPart::Key).map_err(in_key)?;
        let Some(framed) = record.framed_key().transpose().filter(|_| decoder.registry.has_registry(record))
        else {
            return record.key().map_or(Ok(Self::None), |bytes| Self::parse(bytes, decoder));
        };
        let framed = framed.map_err(RecordError::invalid_record)?;
        Self::from_document(decoder.decode_framed(record, framed, RecordPart::Key).map_err(in_key)?)
            .map_err(in_key)
    }

    /// Decodes the bytes of a key that names no schema of a registry.
    pub(crate) fn parse(bytes: &'b [u8], decoder: &mut DocumentDecoder<'b>) -> Result<Self, RecordError> {
        let unreadable = |error: RecordError| error.with_prefix("the key cannot be read: ");
        let document = match decoder.open_envelope(bytes).map_err(unreadable)? {
            Some(payload) => payload,
            None => match json::utf8(bytes).map_err(unreadable)? {
                text if text.trim_start().starts_with('{') => {
                    let object = decoder.document(JsonNode { raw: text.trim_ascii(), schema: None });
                    object.object().map_err(unreadable)?;
                    object
                }
                // A number with whitespace around it is text, because that whitespace would be lost
                // otherwise.
                raw if json::is_value(raw) && raw.trim() == raw => {
                    return Ok(Self::Scalar(JsonNode { raw, schema: None }));
                }
                text => return Ok(Self::Text(text)),
            },
        };
        Self::from_document(document).map_err(unreadable)
    }

    #[inline]
    fn from_document(document: Document<'b>) -> Result<Self, RecordError> {
        if !document.starts_with(b'{') {
            return Ok(Self::Scalar(document.node()));
        }
        document.object()?;
        Ok(Self::Object(document))
    }

    /// Returns the key if it is an object.
    #[inline]
    pub(crate) fn as_object(&self) -> Option<&Document<'b>> {
        match self {
            Self::Object(object) => Some(object),
            _ => None,
        }
    }

    /// Returns the fields of an object key, with their values as JSON.
    pub(crate) fn members(&self) -> Option<Members<'b>> {
        self.as_object()?.members().ok()
    }

    /// Returns whether the key is an object with a field of this name.
    pub(crate) fn has_field(&self, name: &str) -> bool {
        self.as_object().and_then(|key| key.object().ok()).is_some_and(|object| object.has(name))
    }

    /// Returns the JSON at a path. An empty path is the whole key.
    pub(crate) fn at(&self, path: &[String]) -> Option<JsonNode<'b>> {
        match self {
            Self::Object(object) => object.json_at(path).ok()?,
            Self::Scalar(node) => node.below(path),
            Self::None | Self::Text(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use oncesink_engine::Reason;

    use super::*;

    fn read(bytes: &[u8]) -> Result<RecordKey<'_>, RecordError> {
        RecordKey::parse(bytes, &mut DocumentDecoder::new(true, Box::leak(Box::default())))
    }

    #[test]
    fn keys_are_objects_scalars_or_text() {
        for json in ["42", "\"a\"", "null", "[1]"] {
            assert!(
                matches!(read(json.as_bytes()), Ok(RecordKey::Scalar(node)) if node.raw == json),
                "{json}"
            );
        }
        for text in ["abc-1", "007", "42 ", ""] {
            assert!(matches!(read(text.as_bytes()), Ok(RecordKey::Text(found)) if found == text), "{text}");
        }
        for bytes in [r#"{"id":1"#, r#"{"id":1,"id":2}"#] {
            assert_eq!(read(bytes.as_bytes()).unwrap_err().reason, Reason::InvalidJson, "{bytes}");
        }
        assert_eq!(read(b"\xff").unwrap_err().reason, Reason::InvalidUtf8);
    }

    #[test]
    fn paths_select_nested_fields_of_a_key() {
        let raw = r#"{"a":{"b":[1],"c":null},"d":2}"#;
        let key = read(raw.as_bytes()).unwrap();
        for (path, expected) in [
            ("", Some(raw)),
            ("d", Some("2")),
            ("a b", Some("[1]")),
            ("a c", Some("null")),
            ("a x", None),
            ("d x", None),
            ("z", None),
        ] {
            let names: Vec<String> = path.split_whitespace().map(ToOwned::to_owned).collect();
            assert_eq!(key.at(&names).map(|node| node.raw), expected, "{path}");
        }
    }
}
