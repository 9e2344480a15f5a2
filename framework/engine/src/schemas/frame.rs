//! How a key or a value names its schema: in a header, or in its first five bytes.

use std::fmt;

use uuid::Uuid;

use crate::Record;

const VALUE_HEADER: &str = "__value_schema_id";
const KEY_HEADER: &str = "__key_schema_id";

/// What a registry knows a schema by.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Id {
    /// Above 0.
    Number(u32),
    /// Only in headers.
    Guid(Uuid),
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Guid(guid) => guid.fmt(f),
        }
    }
}

/// A schema's id, and the bytes that are written in that schema.
pub type Framed<'a> = (Id, &'a [u8]);

impl<'a> Record<'a> {
    /// The schema that the value names, and the value without that name; none for JSON, text and tombstones.
    ///
    /// # Errors
    /// A header that should name a schema and does not: words for [`invalid`](super::invalid).
    #[inline]
    pub fn framed_value(&self) -> Result<Option<Framed<'a>>, String> {
        self.framed(self.value, VALUE_HEADER)
    }

    /// The same for the key.
    ///
    /// # Errors
    /// As [`Record::framed_value`].
    #[inline]
    pub fn framed_key(&self) -> Result<Option<Framed<'a>>, String> {
        self.framed(self.key, KEY_HEADER)
    }

    /// Where a header names the value's schema: what follows the id there. Protobuf's message indexes then stand here, and not in front of the message.
    pub fn value_indexes(&self) -> Option<&'a [u8]> {
        Some(number_or_guid(self.headers.last(VALUE_HEADER)?)?.1)
    }

    /// The same for the key.
    pub fn key_indexes(&self) -> Option<&'a [u8]> {
        Some(number_or_guid(self.headers.last(KEY_HEADER)?)?.1)
    }

    #[inline]
    fn framed(&self, bytes: Option<&'a [u8]>, name: &str) -> Result<Option<Framed<'a>>, String> {
        let Some(bytes) = bytes else { return Ok(None) };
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
fn number(bytes: &[u8]) -> Option<Framed<'_>> {
    let (number, rest) = bytes.strip_prefix(&[0])?.split_first_chunk()?;
    // Registries count in Java's signed integers, and answer a larger number as they do a wrong path.
    let number = i32::from_be_bytes(*number);
    (number > 0).then_some((Id::Number(number.unsigned_abs()), rest))
}

fn number_or_guid(header: &[u8]) -> Option<Framed<'_>> {
    number(header).or_else(|| {
        let (guid, rest) = header.strip_prefix(&[1])?.split_first_chunk()?;
        Some((Id::Guid(Uuid::from_bytes(*guid)), rest))
    })
}
