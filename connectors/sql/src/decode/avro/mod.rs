//! Avro's binary encoding, read by the writer's schema and by no other: the table is the reader's schema.
//!
//! Libraries drop what Kafka Connect writes beside a type, such as the unit of a time, and build a tree for each record.

mod hints;
mod parse;
#[cfg(test)]
mod tests;
mod walk;
mod wire;

use std::sync::Arc;

use oncesink_engine::schemas::Registered;

use self::walk::Walk;
use self::wire::{Scalar, Wire};
use super::decoder::{Compiled, Decoder, Value, invalid};
use super::json::Refusal;
use super::output::Output;
use super::schema::Schema;

/// Records, arrays and maps within each other. Values are read by recursion, so this bounds the stack.
const DEPTH_MAX: usize = 64;

/// One type of a schema. Types name each other by their places in one list, since they may stand within themselves.
struct Node {
    shape: Shape,
    schema: Arc<Schema>,
}

/// How a type is written.
enum Shape {
    Scalar(Scalar),
    Uuid,
    Duration,
    BigDecimal,
    Record(Vec<Field>),
    Array(usize),
    Map(usize),
    /// Connect's map whose keys are no strings: an array of records of a key and a value.
    Pairs(usize, usize),
    Union(Vec<usize>),
    /// A record within itself.
    Again(usize),
}

struct Field {
    name: String,
    /// As it stands in JSON, with the colon.
    label: String,
    of: usize,
}

/// The error completes "the schema ...".
pub(super) fn compile(schema: &Registered) -> Result<Box<dyn Compiled>, String> {
    let (nodes, top) = parse::parse(schema)?;
    let nodes: Arc<[Node]> = nodes.into();
    Ok(Box::new(match &nodes[top].shape {
        Shape::Union(branches) => Avro::Union(branches.iter().map(|top| Root::new(&nodes, *top)).collect()),
        // Only the serializers of registries omit the length.
        Shape::Scalar(Scalar::Bytes) if schema.file().is_none() => {
            Avro::Bytes(Bare(Arc::clone(&nodes[top].schema)))
        }
        _ => Avro::One(Root::new(&nodes, top)),
    }))
}

enum Avro {
    One(Root),
    /// Of a topic with several types of events: each record has the fields and the name of its own.
    Union(Vec<Root>),
    Bytes(Bare),
}

impl Compiled for Avro {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        _: Option<&[u8]>,
    ) -> Result<(&'b dyn Decoder, &'b [u8]), Refusal> {
        match self {
            Self::One(root) => Ok((root, bytes)),
            Self::Bytes(bare) => Ok((bare, bytes)),
            Self::Union(roots) => {
                let mut wire = Wire(bytes);
                let root =
                    wire.one_of(roots).map_err(|flaw| invalid(format_args!("Avro with {flaw} at byte 0")))?;
                Ok((root, wire.0))
            }
        }
    }
}

/// A schema of nothing but bytes, which the serializers of registries write without a length.
struct Bare(Arc<Schema>);

impl Decoder for Bare {
    fn schema(&self) -> &Arc<Schema> {
        &self.0
    }

    fn json(&self, bytes: &[u8], out: &mut Output) -> Result<(), Refusal> {
        out.value(Value::Bytes(bytes));
        Ok(())
    }
}

/// The type of a whole key or value.
struct Root {
    nodes: Arc<[Node]>,
    top: usize,
    /// Of a record: one for each field.
    steps: Vec<Step>,
}

struct Step {
    /// Of a union of null and one other type: which branch is null.
    null: Option<i64>,
    of: usize,
    scalar: Option<Scalar>,
}

impl Root {
    fn new(nodes: &Arc<[Node]>, top: usize) -> Self {
        let steps = match &nodes[top].shape {
            Shape::Record(fields) => fields.iter().map(|field| Step::new(nodes, field.of)).collect(),
            _ => Vec::new(),
        };
        Self { nodes: Arc::clone(nodes), top, steps }
    }
}

impl Node {
    fn is_null(&self) -> bool {
        matches!(self.shape, Shape::Scalar(Scalar::Null))
    }
}

impl Step {
    fn new(nodes: &[Node], of: usize) -> Self {
        let (null, of) = match &nodes[of].shape {
            Shape::Union(branches) => match branches[..] {
                [null, other] if nodes[null].is_null() => (Some(0), other),
                [other, null] if nodes[null].is_null() => (Some(1), other),
                _ => (None, of),
            },
            _ => (None, of),
        };
        let scalar = if let Shape::Scalar(scalar) = &nodes[of].shape { Some(scalar.clone()) } else { None };
        Self { null, of, scalar }
    }
}

impl Decoder for Root {
    fn schema(&self) -> &Arc<Schema> {
        &self.nodes[self.top].schema
    }

    fn json(&self, bytes: &[u8], out: &mut Output) -> Result<(), Refusal> {
        Walk::new(&self.nodes, bytes, out).whole(self.top)
    }

    fn fields<'b>(&'b self, bytes: &'b [u8], fields: &mut [Value<'b>], out: &mut Output) -> Option<()> {
        let (mut wire, mut walk) = (Wire(bytes), Walk::new(&self.nodes, bytes, out));
        for (step, field) in self.steps.iter().zip(fields) {
            if let Some(null) = step.null
                && wire.long().ok().filter(|branch| matches!(branch, 0 | 1))? == null
            {
                *field = Value::Null;
                continue;
            }
            match &step.scalar {
                Some(scalar) => wire.scalar(scalar, field).ok()?,
                None => (*field, wire) = walk.field(step.of, wire)?,
            }
        }
        wire.0.is_empty().then_some(())
    }
}
