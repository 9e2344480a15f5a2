//! A record's key: an object, a bare JSON value, or text.

use oncesink_engine::Record;
use oncesink_engine::schemas::invalid;

use super::document::{Document, Envelopes, Node};
use super::foreign;
use super::json::{self, Members, Refusal};
use super::registered::Side;

/// A record's key.
#[derive(Debug)]
pub(crate) enum Key<'b> {
    /// None, or not asked for.
    None,
    /// A JSON object, whose fields were read.
    Object(Document<'b>),
    /// Any other JSON value.
    Scalar(Node<'b>),
    /// Text that is no JSON.
    Text(&'b str),
}

impl<'b> Key<'b> {
    /// A record's key, whatever it is written in.
    pub(crate) fn of(record: &Record<'b>, envelopes: &mut Envelopes<'b>) -> Result<Self, Refusal> {
        // The code of a message stays in front.
        let refused = |(reason, message): Refusal| (reason, format!("{message} (in the key)"));
        foreign::refuse_apicurio_header(record, Side::Key).map_err(refused)?;
        let Some(framed) =
            record.framed_key().transpose().filter(|_| envelopes.decoders.has_registry(record))
        else {
            return record.key().map_or(Ok(Self::None), |bytes| Self::read(bytes, envelopes));
        };
        let node = envelopes.decoders.node(record, framed.map_err(invalid)?, Side::Key).map_err(refused)?;
        if !node.raw.starts_with('{') {
            return Ok(Self::Scalar(node));
        }
        let object = Document::new(node);
        object.members().map_err(refused)?;
        Ok(Self::Object(object))
    }

    /// Reads the bytes of a key that names no schema of a registry.
    pub(crate) fn read(bytes: &'b [u8], envelopes: &mut Envelopes<'b>) -> Result<Self, Refusal> {
        let refused = |(reason, message): Refusal| (reason, format!("the key cannot be read: {message}"));
        let object = match envelopes.payload(bytes).map_err(refused)? {
            Some(payload) if payload.node.raw.starts_with('{') => payload,
            Some(payload) => return Ok(Self::Scalar(payload.node)),
            None => match json::utf8(bytes).map_err(refused)? {
                text if text.trim_start().starts_with('{') => {
                    Document::new(Node { raw: text.trim_ascii(), schema: None })
                }
                // Blanks around a number would be lost: such a key is text.
                raw if raw.trim() == raw && json::is_value(raw) => {
                    return Ok(Self::Scalar(Node { raw, schema: None }));
                }
                text => return Ok(Self::Text(text)),
            },
        };
        object.members().map_err(refused)?;
        Ok(Self::Object(object))
    }

    /// The fields of an object.
    pub(crate) fn members(&self) -> Option<&Members<'b>> {
        match self {
            Self::Object(object) => object.members().ok(),
            _ => None,
        }
    }

    /// The JSON at a path; all of it without names.
    pub(crate) fn at(&self, path: &[String]) -> Option<Node<'b>> {
        match self {
            Self::Object(object) => object.at(path).ok()?,
            Self::Scalar(node) => node.below(path),
            Self::None | Self::Text(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use oncesink_engine::Reason;

    use super::*;

    fn read(bytes: &[u8]) -> Result<Key<'_>, Refusal> {
        Key::read(bytes, &mut Envelopes::new(true, Box::leak(Box::default())))
    }

    #[test]
    fn keys_are_objects_scalars_or_text() {
        for json in ["42", "\"a\"", "null", "[1]"] {
            assert!(matches!(read(json.as_bytes()), Ok(Key::Scalar(node)) if node.raw == json), "{json}");
        }
        for text in ["abc-1", "007", "42 ", ""] {
            assert!(matches!(read(text.as_bytes()), Ok(Key::Text(found)) if found == text), "{text}");
        }
        for bytes in [r#"{"id":1"#, r#"{"id":1,"id":2}"#] {
            assert_eq!(read(bytes.as_bytes()).unwrap_err().0, Reason::InvalidJson, "{bytes}");
        }
        assert_eq!(read(b"\xff").unwrap_err().0, Reason::InvalidUtf8);
    }

    #[test]
    fn paths_lead_below() {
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
