//! JSON that names a JSON Schema, of which only types and Kafka Connect's hints are read.
//!
//! Must not: validate. That is the producer's business, and each column checks what it is given.

#[cfg(test)]
mod tests;
mod tree;
mod types;

use std::sync::Arc;

use oncesink_engine::schemas::Registered;
use serde_json::value::RawValue;

use super::decoder::{Compiled, Decoder, invalid};
use super::json::{self, Refusal};
use super::output::Output;
use super::schema::Schema;

/// The error completes "the schema ...".
pub(super) fn compile(schema: &Registered) -> Result<Box<dyn Compiled>, String> {
    let files = tree::files(schema)?;
    Ok(Box::new(Json(types::of(&files)?)))
}

struct Json(Arc<Schema>);

impl Compiled for Json {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        _: Option<&[u8]>,
    ) -> Result<(&'b dyn Decoder, &'b [u8]), Refusal> {
        Ok((self, bytes))
    }
}

impl Decoder for Json {
    fn schema(&self) -> &Arc<Schema> {
        &self.0
    }

    fn json(&self, bytes: &[u8], out: &mut Output) -> Result<(), Refusal> {
        let text = json::utf8(bytes).map_err(|(_, why)| invalid(why))?;
        let value: &RawValue = serde_json::from_str(text).map_err(|error| invalid(json::describe(&error)))?;
        out.raw(value.get());
        Ok(())
    }
}
