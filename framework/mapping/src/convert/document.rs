//! Converts values that become part of a JSON document.
//!
//! A document is read without a schema. So a decimal in it is written as a number, a time in ISO 8601, and a
//! map as an object.

use std::borrow::Cow;

use oncesink_engine::Reason;

use super::{ColumnConverter, ConversionContext, ConversionResult, schema_mismatch};
use crate::decode::arena::RecordArena;
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::schema::{Encoding, Schema};
use crate::value::{self, ConversionError, Value};

/// Returns JSON text in the form that it has in a document.
pub(crate) fn convert_for_document(
    raw: &str,
    schema: Option<&Schema>,
    arena: &RecordArena,
) -> Result<String, ConversionError> {
    ColumnConverter::for_documents(false).nested(raw, schema, arena).map(Cow::into_owned)
}

impl ColumnConverter {
    /// Converts a value to a whole document, for `as = "json-text"`.
    pub(super) fn as_document<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        Ok(Value::json_or_null(match self.nested(arena.json(value), schema, arena)? {
            Cow::Borrowed(json) => json,
            Cow::Owned(json) => arena.keep(&json),
        }))
    }

    /// Converts a value inside a document. A compound value is not put into the arena, which would otherwise
    /// keep a copy of it for each level of nesting.
    fn nested<'b>(
        &self,
        raw: &'b str,
        schema: Option<&Schema>,
        arena: &'b RecordArena,
    ) -> Result<Cow<'b, str>, ConversionError> {
        match schema.map(|schema| &schema.encoding) {
            _ if value::is_null(raw) => Ok(raw.into()),
            Some(encoding @ (Encoding::Struct(_) | Encoding::Array(_) | Encoding::Map(..))) => {
                self.compound(raw, encoding, arena).map(Cow::Owned)
            }
            _ => {
                let inner = Self::for_documents(self.nulls_non_finite);
                let converted =
                    inner.scalar(json::parse_value(raw), schema, ConversionContext::generic(arena))?;
                match inner.untyped(converted, arena) {
                    Value::Json(json) => Ok(json.into()),
                    Value::Null => Ok("null".into()),
                    Value::Invalid(fault) => Err(fault.clone()),
                    _ => Ok(raw.into()),
                }
            }
        }
    }

    /// Converts all parts of a struct, an array or a map.
    pub(super) fn compound(
        &self,
        raw: &str,
        encoding: &Encoding,
        arena: &RecordArena,
    ) -> Result<String, ConversionError> {
        let field = |name: &str, raw, schema| {
            Ok(format!("{}:{}", json::string(name), self.nested(raw, schema, arena)?))
        };

        let map_types = encoding.map_types();
        let parts: Result<Vec<String>, ConversionError> = match (map_types, encoding) {
            (Some((keys, values)), _) if raw.starts_with('[') => {
                let pair = |raw| match map_entry(raw).map_err(schema_mismatch)?[..] {
                    [key, value] => {
                        let key = convert_for_document(key, Some(keys), arena)?;
                        // Keys that are maps themselves would double their escapes at each level.
                        if key.starts_with(['{', '[']) {
                            return Err(ConversionError::new(
                                Reason::WrongType,
                                "a map whose keys are objects or arrays",
                            ));
                        }
                        field(&value::text(&key).unwrap_or(Cow::Borrowed(&key)), value, Some(values))
                    }
                    _ => Err(ConversionError::new(Reason::WrongType, "a map that is not a list of pairs")),
                };
                json::elements(raw).map_err(schema_mismatch)?.into_iter().map(pair).collect()
            }
            (None, Encoding::Array(element)) => json::elements(raw)
                .map_err(schema_mismatch)?
                .into_iter()
                .map(|raw| Ok(self.nested(raw, Some(element), arena)?.into_owned()))
                .collect(),
            _ => {
                let members = json::members(raw).map_err(schema_mismatch)?;
                members.iter().map(|(name, raw)| field(name, raw, encoding.field(name))).collect()
            }
        };

        let parts = parts?.join(",");
        let is_array = map_types.is_none() && matches!(encoding, Encoding::Array(_));
        Ok(if is_array { format!("[{parts}]") } else { format!("{{{parts}}}") })
    }
}

/// Returns the key and the value of a map's entry. The entry is a pair, or an object.
pub(crate) fn map_entry(raw: &str) -> Result<Vec<&str>, RecordError> {
    match json::fields(raw) {
        Ok(members) if members.len() == 2 => {
            Ok(["key", "value"].iter().filter_map(|name| json::member(&members, name)).collect())
        }
        _ => json::elements(raw),
    }
}
