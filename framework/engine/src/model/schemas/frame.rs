//! Reads the schema id of a key or value, from a header or from its first bytes.

use std::fmt;

use uuid::Uuid;

use super::files::{KEY_FILE, VALUE_FILE};
use super::glue;
use crate::Record;

const VALUE_HEADER: &str = "__value_schema_id";
const KEY_HEADER: &str = "__key_schema_id";

/// The id of a schema in a registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum SchemaId {
    /// A numeric id, which is always positive.
    Number(u32),
    /// A GUID from a header, or the ID of a schema version in AWS Glue.
    Guid(Uuid),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            KEY_FILE => f.write_str("file of key_schema"),
            VALUE_FILE => f.write_str("file of value_schema"),
            Self::Number(number) => number.fmt(f),
            Self::Guid(guid) => guid.fmt(f),
        }
    }
}

/// A schema id, and the payload that is encoded with that schema.
pub type FramedPayload<'a> = (SchemaId, &'a [u8]);

impl<'a> Record<'a> {
    /// Returns the value's schema id and its payload without the id. Returns `None` for plain JSON, text and
    /// tombstones. If the sink has the option `value_schema`, the payload is the whole value, and the id is
    /// one that is reserved for that schema. A compressed payload of AWS Glue is decompressed.
    ///
    /// # Errors
    ///
    /// Fails if the schema id header or a frame of AWS Glue is malformed. Pass the message to
    /// [`invalid`](super::invalid).
    #[inline]
    pub fn framed_value(&self) -> Result<Option<FramedPayload<'a>>, String> {
        self.framed(self.value, VALUE_HEADER, VALUE_FILE)
    }

    /// Like [`Record::framed_value`], but for the key.
    ///
    /// # Errors
    ///
    /// Fails like [`Record::framed_value`].
    #[inline]
    pub fn framed_key(&self) -> Result<Option<FramedPayload<'a>>, String> {
        self.framed(self.key, KEY_HEADER, KEY_FILE)
    }

    /// If the value's schema id is in a header, returns the bytes that follow the id there. Protobuf's
    /// message indexes are then in the header instead of before the message.
    pub fn value_indexes(&self) -> Option<&'a [u8]> {
        Some(number_or_guid(self.headers.last(VALUE_HEADER)?)?.1)
    }

    /// Like [`Record::value_indexes`], but for the key.
    pub fn key_indexes(&self) -> Option<&'a [u8]> {
        Some(number_or_guid(self.headers.last(KEY_HEADER)?)?.1)
    }

    #[inline]
    fn framed(
        &self,
        bytes: Option<&'a [u8]>,
        name: &str,
        file: SchemaId,
    ) -> Result<Option<FramedPayload<'a>>, String> {
        let Some(bytes) = bytes else { return Ok(None) };

        if let Some(files) = self.lookups.files.get() {
            match files.get(file) {
                Some(_) if self.headers().last(name).is_some() => {
                    return Err(format!(
                        "the header {name} names a schema of a registry, but the sink uses the {file}"
                    ));
                }
                Some(_) => return Ok(Some((file, bytes))),
                // Without a registry, a leading zero byte is data.
                None if !self.lookups.served.get().is_some_and(|(cache, _)| cache.has_registry) => {
                    return Ok(None);
                }
                None => {}
            }
        }

        if self.lookups.served.get().is_some_and(|(cache, _)| cache.is_glue) {
            let offsets = self.slice.held_offsets();
            return glue::frame(bytes, || {
                self.lookups.inflated.place(offsets, self.offset, file == KEY_FILE)
            });
        }

        // Without a registry, no header can change how the bytes are decoded.
        if self.slice.has_unreadable_headers() && self.has_registry() {
            self.note_header_request();
        }

        let Some(header) = self.headers.last(name) else { return Ok(number(bytes)) };
        match number_or_guid(header) {
            Some((id, _)) => Ok(Some((id, bytes))),
            None => Err(format!(
                "the header {name} is invalid: expected the byte 0 and a schema id, or the byte 1 and a GUID"
            )),
        }
    }
}

#[inline]
fn number(bytes: &[u8]) -> Option<FramedPayload<'_>> {
    let (number, rest) = bytes.strip_prefix(&[0])?.split_first_chunk()?;
    // Registries use Java's signed integers, and respond to a larger number as to an unknown path.
    let number = i32::from_be_bytes(*number);
    (number > 0).then_some((SchemaId::Number(number.unsigned_abs()), rest))
}

fn number_or_guid(header: &[u8]) -> Option<FramedPayload<'_>> {
    number(header).or_else(|| {
        let (guid, rest) = header.strip_prefix(&[1])?.split_first_chunk()?;
        Some((SchemaId::Guid(Uuid::from_bytes(*guid)), rest))
    })
}
