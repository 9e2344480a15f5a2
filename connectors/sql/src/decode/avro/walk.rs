//! An Avro value as JSON.
//!
//! Invariant: every value adds to the output, which is bounded; so time is too, even for types that take no bytes.

use oncesink_engine::names;

use super::wire::{Flaw, Wire};
use super::{DEPTH_MAX, Field, Node, Shape};
use crate::decode::decoder::{Value, invalid};
use crate::decode::json::Refusal;
use crate::decode::output::Output;
use crate::decode::schema::{Kind, Type};

/// Items of arrays and maps beyond one for each byte of the record: nulls and empty records take none.
const FREE_ITEMS: u64 = 256;

pub(super) struct Walk<'b, 'o> {
    nodes: &'b [Node],
    wire: Wire<'b>,
    out: &'o mut Output,
    /// Of the whole value.
    size: usize,
    items_left: u64,
    depth: usize,
    /// Within a union of several types or a record within itself, whose schema tells the plan nothing.
    is_in_document: bool,
    /// The innermost one that could not be read.
    failed_in: Option<&'b Field>,
}

enum Stop {
    Flaw(Flaw),
    Refused(Box<Refusal>),
}

impl From<Flaw> for Stop {
    fn from(flaw: Flaw) -> Self {
        Self::Flaw(flaw)
    }
}

impl From<Refusal> for Stop {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(Box::new(refusal))
    }
}

type Walked = Result<(), Stop>;

impl<'b, 'o> Walk<'b, 'o> {
    #[inline]
    pub(super) fn new(nodes: &'b [Node], bytes: &'b [u8], out: &'o mut Output) -> Self {
        let (size, items_left) = (bytes.len(), bytes.len() as u64 + FREE_ITEMS);
        Self {
            nodes,
            wire: Wire(bytes),
            out,
            size,
            items_left,
            depth: 0,
            is_in_document: false,
            failed_in: None,
        }
    }

    /// All bytes, as a value of this type.
    pub(super) fn whole(mut self, of: usize) -> Result<(), Refusal> {
        let Err(stop) = self.value(of).and_then(|()| Ok(self.wire.end()?)) else { return Ok(()) };
        let (reason, mut message) = match stop {
            Stop::Flaw(flaw) => {
                invalid(format_args!("Avro with {flaw} at byte {}", self.size - self.wire.0.len()))
            }
            Stop::Refused(refusal) => *refusal,
        };
        message.extend(self.failed_in.map(|field| format!(", in field {}", names::field(&field.name))));
        Err((reason, message))
    }

    /// One field of the outermost record, and the bytes behind it.
    #[inline(never)]
    pub(super) fn field(&mut self, of: usize, wire: Wire<'b>) -> Option<(Value<'b>, Wire<'b>)> {
        let start = self.out.len();
        (self.wire, self.depth) = (wire, 1);
        self.value(of).ok()?;
        Some((Value::Json(start, self.out.len()), self.wire))
    }

    fn value(&mut self, of: usize) -> Walked {
        let node = &self.nodes[of];
        let (start, was_in_document) = (self.out.len(), self.is_in_document);
        let explains = was_in_document && needs_explaining(node);
        self.is_in_document = !explains && (was_in_document || matches!(node.schema.kind, Kind::Document));
        self.shape(&node.shape)?;
        self.is_in_document = was_in_document;
        if explains {
            self.out.explain(start, &node.schema)?;
        }
        Ok(self.out.check()?)
    }

    fn shape(&mut self, shape: &'b Shape) -> Walked {
        match shape {
            Shape::Scalar(scalar) => {
                let mut value = Value::Null;
                self.wire.scalar(scalar, &mut value)?;
                self.out.value(value);
            }
            Shape::Uuid => {
                let uuid = uuid::Uuid::from_bytes(self.wire.array()?).hyphenated();
                self.out.value(Value::Text(uuid.encode_lower(&mut uuid::Uuid::encode_buffer())));
            }
            Shape::Duration => self.duration()?,
            Shape::BigDecimal => self.big_decimal()?,
            Shape::Record(fields) => self.within("{", "}", |walk| walk.record(fields))?,
            Shape::Array(item) => self.within("[", "]", |walk| walk.blocks(|walk| walk.value(*item)))?,
            Shape::Map(value) => self.within("{", "}", |walk| walk.blocks(|walk| walk.entry(*value)))?,
            Shape::Pairs(key, value) => {
                self.within("[", "]", |walk| walk.blocks(|walk| walk.pair(*key, *value)))?
            }
            Shape::Union(branches) => {
                let branch = self.wire.one_of(branches)?;
                self.value(*branch)?;
            }
            Shape::Again(record) => self.value(*record)?,
        }
        Ok(())
    }

    fn within(&mut self, open: &str, close: &str, members: impl FnOnce(&mut Self) -> Walked) -> Walked {
        if self.depth == DEPTH_MAX {
            return Err(Flaw::Depth.into());
        }
        self.depth += 1;
        self.out.raw(open);
        members(self)?;
        self.out.close(close);
        self.depth -= 1;
        Ok(())
    }

    fn record(&mut self, fields: &'b [Field]) -> Walked {
        for field in fields {
            self.out.raw(&field.label);
            self.value(field.of).inspect_err(|_| self.failed_in = self.failed_in.or(Some(field)))?;
            self.out.raw(",");
        }
        Ok(())
    }

    /// Each block tells its number of items; with a minus, its number of bytes too.
    fn blocks(&mut self, item: impl Fn(&mut Self) -> Walked) -> Walked {
        loop {
            let count = self.wire.long()?;
            if count == 0 {
                return Ok(());
            }
            let size = (count < 0).then(|| self.wire.length()).transpose()?;
            self.items_left = self.items_left.checked_sub(count.unsigned_abs()).ok_or(Flaw::Items)?;
            let before = self.wire.0.len();
            for _ in 0..count.unsigned_abs() {
                item(self)?;
                self.out.raw(",");
            }
            if size.is_some_and(|size| size != before - self.wire.0.len()) {
                return Err(Flaw::Length.into());
            }
        }
    }

    fn entry(&mut self, value: usize) -> Walked {
        self.out.value(Value::Text(self.wire.string()?));
        self.out.raw(":");
        self.value(value)
    }

    fn pair(&mut self, key: usize, value: usize) -> Walked {
        self.within("[", "]", |walk| {
            walk.value(key)?;
            walk.out.raw(",");
            walk.value(value)
        })
    }

    fn duration(&mut self) -> Walked {
        let mut part = || self.wire.array().map(u32::from_le_bytes);
        let (months, days, millis) = (part()?, part()?, part()?);
        self.out.raw(&format!("\"P{months}M{days}DT{}.{:03}S\"", millis / 1000, millis % 1000));
        Ok(())
    }

    fn big_decimal(&mut self) -> Walked {
        let mut inner = Wire(self.wire.bytes()?);
        let (unscaled, scale) = (inner.bytes()?, inner.int()?);
        self.out.raw(&format!("{{\"scale\":{scale},\"value\":"));
        self.out.value(Value::Bytes(unscaled));
        self.out.raw("}");
        Ok(inner.end()?)
    }
}

/// Whether a document has it in another form than Connect, or may refuse it. Containers leave that to their members, so that nothing is read twice.
fn needs_explaining(node: &Node) -> bool {
    match (&node.shape, &node.schema.kind) {
        (Shape::Pairs(..), _) => true,
        (Shape::Union(_), _) | (_, Kind::Struct(_) | Kind::Array(_) | Kind::Map(..) | Kind::Document) => {
            false
        }
        (_, Kind::Plain) => node.schema.of == Type::Float64,
        _ => true,
    }
}
