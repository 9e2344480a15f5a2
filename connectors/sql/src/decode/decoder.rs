//! What a language of schemas gives the plan: a record as the JSON that Kafka Connect would have written, or its fields one by one.
//!
//! Invariant: both ways say the same, and the JSON has the last word: it alone tells what is wrong with a record.

use std::sync::Arc;

pub(crate) use oncesink_engine::schemas::invalid;

use super::json::Refusal;
use super::output::Output;
use super::schema::Schema;

/// A schema of a registry, compiled once.
pub(crate) trait Compiled: Send + Sync {
    /// The type that the bytes behind a schema's id are of, and those of them that are its value. Asked for each record.
    /// Where a header names the schema, `indexes` are what follows the id there.
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        indexes: Option<&[u8]>,
    ) -> Result<(&'b dyn Decoder, &'b [u8]), Refusal>;
}

/// Reads the values of one type.
pub(crate) trait Decoder: Send + Sync {
    /// Always the same allocation: plans are kept by its address.
    fn schema(&self) -> &Arc<Schema>;

    /// Appends the value as JSON without blanks around it, each part in the form that its kind in the schema names.
    fn json(&self, bytes: &[u8], out: &mut Output) -> Result<(), Refusal>;

    /// Sets all `fields` of a struct, in the schema's order. None for any doubt, and for all that [`Decoder::json`] refuses.
    fn fields<'b>(&'b self, bytes: &'b [u8], fields: &mut [Value<'b>], out: &mut Output) -> Option<()> {
        let _ = (bytes, fields, out);
        None
    }
}

/// A field as the wire has it. What it means, a day or a decimal, its schema says; its JSON is that of [`Output::value`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Value<'b> {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Float(f32),
    Double(f64),
    Text(&'b str),
    Bytes(&'b [u8]),
    /// Unscaled, and a scale that the value brings along. In JSON a number.
    Decimal(i64, i32),
    /// Anything else: its JSON stands in the output, from here to there.
    Json(usize, usize),
}
