//! Writes an Avro value as JSON.
//!
//! Invariant: every value adds to the output, whose size is limited. So the time is limited too, even for
//! types that take no bytes.

use oncesink_engine::internal::names;

use super::wire::{AvroReader, WireError};
use super::{AvroLayout, AvroType, DEPTH_MAX, RecordField};
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::json_writer::JsonWriter;
use crate::decode::schema::{Encoding, LogicalType};
use crate::value::Value;

/// How many more items than bytes a record may have in its arrays and maps. Nulls and empty records take no
/// bytes.
const FREE_ITEMS: u64 = 256;

/// The state of writing one Avro value as JSON.
pub(super) struct AvroToJson<'b, 'o> {
    nodes: &'b [AvroType],
    wire: AvroReader<'b>,
    pub(super) out: &'o mut JsonWriter<'b>,
    /// The size of the whole value in bytes.
    size: usize,
    items_left: u64,
    depth: usize,
    /// Whether the current value is inside a union of several types or a recursive record. No
    /// [`Schema`](crate::decode::schema::Schema) describes it there.
    is_in_document: bool,
    /// The innermost field that could not be read.
    failed_in: Option<&'b RecordField>,
}

/// Why an Avro value could not be written as JSON.
enum WalkError {
    Flaw(WireError),
    Refused(Box<RecordError>),
}

impl From<WireError> for WalkError {
    fn from(flaw: WireError) -> Self {
        Self::Flaw(flaw)
    }
}

impl From<RecordError> for WalkError {
    fn from(error: RecordError) -> Self {
        Self::Refused(Box::new(error))
    }
}

type WalkResult = Result<(), WalkError>;

impl<'b, 'o> AvroToJson<'b, 'o> {
    #[inline]
    pub(super) fn new(nodes: &'b [AvroType], bytes: &'b [u8], out: &'o mut JsonWriter<'b>) -> Self {
        let (size, items_left) = (bytes.len(), bytes.len() as u64 + FREE_ITEMS);
        Self {
            nodes,
            wire: AvroReader(bytes),
            out,
            size,
            items_left,
            depth: 0,
            is_in_document: false,
            failed_in: None,
        }
    }

    /// Writes all bytes as one value of this type.
    pub(super) fn whole(mut self, of: usize) -> Result<(), RecordError> {
        let error = match self.value(of).and_then(|()| Ok(self.wire.end()?)) {
            Ok(()) => return Ok(()),
            Err(WalkError::Flaw(flaw)) => RecordError::invalid_record(format_args!(
                "Avro with {flaw} at byte {}",
                self.size - self.wire.0.len()
            )),
            Err(WalkError::Refused(error)) => *error,
        };
        Err(match self.failed_in {
            Some(field) => error.with_suffix(format_args!(", in field {}", names::field(&field.name))),
            None => error,
        })
    }

    /// Returns a field that is nested in `depth` records as JSON, and the bytes after it.
    #[inline(never)]
    pub(super) fn field(
        &mut self,
        of: usize,
        depth: usize,
        wire: AvroReader<'b>,
    ) -> Option<(Value<'b>, AvroReader<'b>)> {
        let start = self.out.len();
        (self.wire, self.depth) = (wire, depth);
        self.value(of).ok()?;
        Some((json::parse_value(self.out.keep_since(start).ok()?), self.wire))
    }

    fn value(&mut self, of: usize) -> WalkResult {
        let node = &self.nodes[of];
        let (start, was_in_document) = (self.out.len(), self.is_in_document);
        let explains = was_in_document && needs_explaining(node);
        self.is_in_document =
            !explains && (was_in_document || matches!(node.schema.encoding, Encoding::Document));
        self.shape(&node.shape)?;
        self.is_in_document = was_in_document;
        if explains {
            self.out.rewrite_as_document(start, &node.schema)?;
        }
        Ok(self.out.check()?)
    }

    fn shape(&mut self, shape: &'b AvroLayout) -> WalkResult {
        match shape {
            AvroLayout::Scalar(scalar) => {
                let mut value = Value::Null;
                self.wire.scalar(scalar, &mut value)?;
                self.out.value(value);
            }
            AvroLayout::Uuid => {
                let uuid = uuid::Uuid::from_bytes(self.wire.array()?).hyphenated();
                self.out.value(Value::Text(uuid.encode_lower(&mut uuid::Uuid::encode_buffer())));
            }
            AvroLayout::Duration => self.duration()?,
            AvroLayout::BigDecimal => self.big_decimal()?,

            AvroLayout::Record(fields) => self.within("{", "}", |walk| walk.record(fields))?,
            AvroLayout::Array(item) => self.within("[", "]", |walk| walk.blocks(|walk| walk.value(*item)))?,
            AvroLayout::Map(value) => self.within("{", "}", |walk| walk.blocks(|walk| walk.entry(*value)))?,
            AvroLayout::Pairs(key, value) => {
                self.within("[", "]", |walk| walk.blocks(|walk| walk.pair(*key, *value)))?
            }
            AvroLayout::Union(branches) => {
                let branch = self.wire.one_of(branches)?;
                self.value(*branch)?;
            }
            AvroLayout::NamedBranch { member, fields } => self.within("{", "}", |walk| {
                walk.out.raw(member);
                walk.record(fields)
            })?,
            AvroLayout::Again(record) => self.value(*record)?,
        }
        Ok(())
    }

    fn within(
        &mut self,
        open: &str,
        close: &str,
        members: impl FnOnce(&mut Self) -> WalkResult,
    ) -> WalkResult {
        if self.depth == DEPTH_MAX {
            return Err(WireError::Depth.into());
        }
        self.depth += 1;
        self.out.raw(open);
        members(self)?;
        self.out.close(close);
        self.depth -= 1;
        Ok(())
    }

    fn record(&mut self, fields: &'b [RecordField]) -> WalkResult {
        for field in fields {
            self.out.raw(&field.label);
            self.value(field.of).inspect_err(|_| self.failed_in = self.failed_in.or(Some(field)))?;
            self.out.raw(",");
        }
        Ok(())
    }

    /// Reads the blocks of an array or a map. Each begins with its number of items. If that is negative, its
    /// size in bytes follows.
    fn blocks(&mut self, item: impl Fn(&mut Self) -> WalkResult) -> WalkResult {
        loop {
            let count = self.wire.long()?;
            if count == 0 {
                return Ok(());
            }
            let size = (count < 0).then(|| self.wire.length()).transpose()?;
            self.items_left = self.items_left.checked_sub(count.unsigned_abs()).ok_or(WireError::Items)?;
            let before = self.wire.0.len();
            for _ in 0..count.unsigned_abs() {
                item(self)?;
                self.out.raw(",");
            }
            if size.is_some_and(|size| size != before - self.wire.0.len()) {
                return Err(WireError::Length.into());
            }
        }
    }

    fn entry(&mut self, value: usize) -> WalkResult {
        self.out.value(Value::Text(self.wire.string()?));
        self.out.raw(":");
        self.value(value)
    }

    fn pair(&mut self, key: usize, value: usize) -> WalkResult {
        self.within("[", "]", |walk| {
            walk.value(key)?;
            walk.out.raw(",");
            walk.value(value)
        })
    }

    fn duration(&mut self) -> WalkResult {
        let mut part = || self.wire.array().map(u32::from_le_bytes);
        let (months, days, millis) = (part()?, part()?, part()?);
        self.out.raw(&format!("\"P{months}M{days}DT{}.{:03}S\"", millis / 1000, millis % 1000));
        Ok(())
    }

    fn big_decimal(&mut self) -> WalkResult {
        let mut inner = AvroReader(self.wire.bytes()?);
        let (unscaled, scale) = (inner.bytes()?, inner.int()?);
        self.out.raw(&format!("{{\"scale\":{scale},\"value\":"));
        self.out.value(Value::Bytes(unscaled));
        self.out.raw("}");
        Ok(inner.end()?)
    }
}

/// Returns whether a JSON column stores this type in another form than Kafka Connect does, or may reject it.
/// A container leaves that to its members, so that nothing is read twice.
fn needs_explaining(node: &AvroType) -> bool {
    match (&node.shape, &node.schema.encoding) {
        (AvroLayout::Pairs(..), _) => true,
        (AvroLayout::Union(_), _)
        | (_, Encoding::Struct(_) | Encoding::Array(_) | Encoding::Map(..) | Encoding::Document) => false,
        (_, Encoding::Plain) => node.schema.logical_type == LogicalType::Float64,
        _ => true,
    }
}
