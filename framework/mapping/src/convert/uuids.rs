//! Converts between UUIDs and binary data.
//!
//! Invariant: the text of a UUID becomes bytes only with the option `as`, because MySQL has two orders for them.

use oncesink_engine::Reason;
use uuid::Uuid;

use super::{ColumnConverter, ConversionResult};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::schema::Encoding;
use crate::value::{self, ColumnReadOptions, ConversionError, Value, ValueInterpretation};

impl ColumnConverter {
    /// Converts binary data that a schema declares, or that the option `as` decodes, for a UUID column.
    #[inline(never)]
    pub(super) fn uuid_from_bytes<'b>(
        &self,
        value: Value<'b>,
        encoding: &Encoding,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        let declared = matches!(encoding, Encoding::Bytes).then_some(ValueInterpretation::Base64);
        let form = ColumnReadOptions { reading: declared.or(self.form.reading), zone: None };

        let uuid = Uuid::from_slice(&value::bytes(arena.json(value), &form)?).map_err(|_| {
            ConversionError::new(Reason::WrongType, "a binary value that does not have 16 bytes")
        })?;
        let json = arena.keep(&json::string(&uuid.to_string()));
        Ok(Value::Formatted { json, reading: None, uses_zone: false })
    }

    /// Converts a string that should be base64 for a binary column.
    pub(super) fn base64_unless_uuid<'b>(
        &self,
        value: Value<'b>,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        match value.as_text().is_some_and(value::is_hyphenated_uuid) {
            true if self.takes_any => Ok(value),
            true => Err(value::uuid_for_bytes()),
            false => Ok(Value::Formatted {
                json: arena.json(value),
                reading: Some(ValueInterpretation::Base64),
                uses_zone: false,
            }),
        }
    }
}
