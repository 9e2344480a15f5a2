//! Decodes Avro's binary encoding. Only the writer's schema is used, because the table takes the place of the
//! reader's schema.
//!
//! Avro libraries are not used. They drop what Kafka Connect writes next to a type, such as the unit of a
//! time, and they build a tree for each record.

mod branches;
mod fields;
mod hints;
mod parse;
#[cfg(test)]
mod tests;
mod walk;
mod wire;

use std::sync::Arc;

use oncesink_engine::schemas::RegisteredSchema;

pub(crate) use self::branches::BRANCH_FIELD;
use self::fields::RecordPlan;
use self::walk::AvroToJson;
use self::wire::{AvroReader, AvroScalar};
use super::decoder::{CompiledSchema, TypeDecoder};
use super::error::RecordError;
use super::json_writer::JsonWriter;
use super::schema::Schema;
use crate::value::Value;

/// The deepest nesting of records, arrays and maps. Values are read by recursion, so this bounds the stack.
const DEPTH_MAX: usize = 64;

/// One type in an Avro schema. Types refer to each other by their index in one list, because they can be
/// recursive.
struct AvroType {
    shape: AvroLayout,
    schema: Arc<Schema>,
}

/// How the values of an Avro type are laid out in the bytes.
enum AvroLayout {
    Scalar(AvroScalar),
    Uuid,
    Duration,
    BigDecimal,
    Record(Arc<[RecordField]>),
    Array(usize),
    Map(usize),
    /// Kafka Connect's form of a map whose keys are not strings: an array of records with a key and a value.
    Pairs(usize, usize),
    Union(Vec<usize>),
    /// A record in a union whose JSON begins with the name of its type. `member` ends with a comma.
    NamedBranch {
        member: String,
        fields: Arc<[RecordField]>,
    },
    /// A reference to a record type from inside that type.
    Again(usize),
}

struct RecordField {
    name: String,
    /// The name as a JSON string, followed by a colon.
    label: String,
    of: usize,
}

/// Compiles an Avro schema. An error is the rest of a sentence that begins with "the schema".
pub(super) fn compile(schema: &RegisteredSchema) -> Result<Box<dyn CompiledSchema>, String> {
    let (mut nodes, top) = parse::parse(schema)?;
    branches::name_similar_branches(&mut nodes, top);

    let nodes: Arc<[AvroType]> = nodes.into();
    let plans: Arc<[RecordPlan]> = nodes.iter().map(|of| RecordPlan::new(&nodes, of)).collect();
    let decoder = |top: usize| AvroDecoder { nodes: Arc::clone(&nodes), plans: Arc::clone(&plans), top };

    Ok(Box::new(match &nodes[top].shape {
        AvroLayout::Union(branches) => AvroSchema::Union(branches.iter().copied().map(decoder).collect()),
        // Only the serializers of registries omit the length.
        AvroLayout::Scalar(AvroScalar::Bytes) if schema.file().is_none() => {
            AvroSchema::Bytes(UnprefixedBytes(Arc::clone(&nodes[top].schema)))
        }
        _ => AvroSchema::One(decoder(top)),
    }))
}

/// A compiled Avro schema, by the kind of its outermost type.
enum AvroSchema {
    One(AvroDecoder),
    /// A union, as for a topic with several types of events. Each record has the fields and the name of its
    /// branch.
    Union(Vec<AvroDecoder>),
    Bytes(UnprefixedBytes),
}

impl CompiledSchema for AvroSchema {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        _: Option<&[u8]>,
    ) -> Result<(&'b dyn TypeDecoder, &'b [u8]), RecordError> {
        match self {
            Self::One(root) => Ok((root, bytes)),
            Self::Bytes(bare) => Ok((bare, bytes)),
            Self::Union(roots) => {
                let mut wire = AvroReader(bytes);
                let root = wire.one_of(roots).map_err(|flaw| {
                    RecordError::invalid_record(format_args!("Avro with {flaw} at byte 0"))
                })?;
                Ok((root, wire.0))
            }
        }
    }
}

/// Decodes the schema `bytes`, whose values the serializers of registries write without a length.
struct UnprefixedBytes(Arc<Schema>);

impl TypeDecoder for UnprefixedBytes {
    fn schema(&self) -> &Arc<Schema> {
        &self.0
    }

    fn json<'b>(&'b self, bytes: &'b [u8], out: &mut JsonWriter<'b>) -> Result<(), RecordError> {
        out.value(Value::Bytes(bytes));
        Ok(())
    }
}

/// Decodes keys or values of one Avro type.
struct AvroDecoder {
    nodes: Arc<[AvroType]>,
    /// How to read the fields of each of those types.
    plans: Arc<[RecordPlan]>,
    top: usize,
}

impl AvroType {
    fn is_null(&self) -> bool {
        matches!(self.shape, AvroLayout::Scalar(AvroScalar::Null))
    }
}

impl TypeDecoder for AvroDecoder {
    fn schema(&self) -> &Arc<Schema> {
        &self.nodes[self.top].schema
    }

    fn json<'b>(&'b self, bytes: &'b [u8], out: &mut JsonWriter<'b>) -> Result<(), RecordError> {
        AvroToJson::new(&self.nodes, bytes, out).whole(self.top)
    }

    fn fields<'b>(
        &'b self,
        bytes: &'b [u8],
        fields: &mut [Value<'b>],
        out: &mut JsonWriter<'b>,
    ) -> Option<()> {
        let mut walk = AvroToJson::new(&self.nodes, bytes, out);
        let wire = self.plans[self.top].read(&self.plans, 0, AvroReader(bytes), fields, &mut walk)?;
        wire.0.is_empty().then_some(())
    }
}
