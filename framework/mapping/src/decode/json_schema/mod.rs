//! Decodes JSON that names a JSON Schema. Only the types and Kafka Connect's hints are read from the schema.
//!
//! Records are not validated against the schema. That is up to the producer, and each column checks its own
//! values.

#[cfg(test)]
mod tests;
mod tree;
mod types;

use std::sync::Arc;

use oncesink_engine::schemas::RegisteredSchema;
use serde_json::value::RawValue;

use super::decoder::{CompiledSchema, TypeDecoder};
use super::error::RecordError;
use super::json::{self};
use super::json_writer::JsonWriter;
use super::schema::Schema;

/// Compiles a JSON Schema. An error is the rest of a sentence that begins with "the schema".
pub(super) fn compile(schema: &RegisteredSchema) -> Result<Box<dyn CompiledSchema>, String> {
    let files = tree::files(schema)?;
    Ok(Box::new(JsonSchemaDecoder(types::of(&files)?)))
}

struct JsonSchemaDecoder(Arc<Schema>);

impl CompiledSchema for JsonSchemaDecoder {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        _: Option<&[u8]>,
    ) -> Result<(&'b dyn TypeDecoder, &'b [u8]), RecordError> {
        Ok((self, bytes))
    }
}

impl TypeDecoder for JsonSchemaDecoder {
    fn schema(&self) -> &Arc<Schema> {
        &self.0
    }

    fn json<'b>(&'b self, bytes: &'b [u8], out: &mut JsonWriter<'b>) -> Result<(), RecordError> {
        let text = json::utf8(bytes).map_err(RecordError::invalid_record)?;
        let value: &RawValue = serde_json::from_str(text)
            .map_err(|error| RecordError::invalid_record(json::syntax_error(&error)))?;
        out.raw(value.get());
        Ok(())
    }
}
