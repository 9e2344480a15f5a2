//! Reads the fields of an Avro record as typed values, in one pass.
//!
//! This gives up on invalid bytes, and the record is then decoded as JSON, which reports what is wrong.

use super::walk::AvroToJson;
use super::wire::{AvroReader, AvroScalar};
use super::{AvroLayout, AvroType};
use crate::value::Value;

/// How to read the fields of one type. It is empty unless that type is a record.
#[derive(Default)]
pub(super) struct RecordPlan {
    names: Vec<String>,
    steps: Vec<FieldPlan>,
}

/// How to read one field of an Avro record as a typed value.
struct FieldPlan {
    /// The index of the null branch, if the field is a union of null and one other type.
    null: Option<i64>,
    of: usize,
    scalar: Option<AvroScalar>,
    /// Whether the type is a record that does not stand for a single value, such as a decimal.
    is_struct: bool,
}

impl RecordPlan {
    pub(super) fn new(nodes: &[AvroType], of: &AvroType) -> Self {
        let AvroLayout::Record(fields) = &of.shape else { return Self::default() };
        Self {
            names: fields.iter().map(|field| field.name.clone()).collect(),
            steps: fields.iter().map(|field| FieldPlan::new(nodes, field.of)).collect(),
        }
    }

    /// Sets the values of a record that is nested in `depth` others, and returns the bytes after it. `plans`
    /// has an entry for each type.
    #[inline(always)]
    pub(super) fn read<'b>(
        &'b self,
        plans: &'b [Self],
        depth: usize,
        mut wire: AvroReader<'b>,
        values: &mut [Value<'b>],
        walk: &mut AvroToJson<'b, '_>,
    ) -> Option<AvroReader<'b>> {
        for (step, value) in self.steps.iter().zip(values) {
            if let Some(null) = step.null
                && wire.long().ok().filter(|branch| matches!(branch, 0 | 1))? == null
            {
                *value = Value::Null;
                continue;
            }
            match &step.scalar {
                Some(scalar) => wire.scalar(scalar, value).ok()?,
                None if step.is_struct && depth == 0 && walk.out.keeps_objects => {
                    (*value, wire) = plans[step.of].read_object(plans, wire, walk)?
                }
                None => (*value, wire) = walk.field(step.of, depth + 1, wire)?,
            }
        }
        Some(wire)
    }

    /// Returns a record in a top-level field as a typed object, and the bytes after it.
    #[inline(never)]
    fn read_object<'b>(
        &'b self,
        plans: &'b [Self],
        wire: AvroReader<'b>,
        walk: &mut AvroToJson<'b, '_>,
    ) -> Option<(Value<'b>, AvroReader<'b>)> {
        let (start, values) = (walk.out.len(), walk.out.arena.blank_values(self.names.len()));
        let rest = self.read(plans, 1, wire, values, walk)?;
        Some((Value::Object(walk.out.object(start, &self.names, values).ok()?), rest))
    }
}

impl FieldPlan {
    fn new(nodes: &[AvroType], of: usize) -> Self {
        let (null, of) = match &nodes[of].shape {
            AvroLayout::Union(branches) => match branches[..] {
                [null, other] if nodes[null].is_null() => (Some(0), other),
                [other, null] if nodes[null].is_null() => (Some(1), other),
                _ => (None, of),
            },
            _ => (None, of),
        };

        let AvroType { shape, schema } = &nodes[of];
        let scalar = if let AvroLayout::Scalar(scalar) = shape { Some(scalar.clone()) } else { None };
        Self {
            null,
            of,
            scalar,
            is_struct: matches!(shape, AvroLayout::Record(_)) && schema.fields().is_some(),
        }
    }
}
