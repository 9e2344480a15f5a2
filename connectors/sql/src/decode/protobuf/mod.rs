//! Protobuf, read by the writer's schema: descriptors by a library, the wire by a walk that builds no tree.
//!
//! Invariant: a record is a whole state. Each field of its schema is carried, as null or as its zero where the bytes leave it out.

mod bundled;
mod fields;
mod known;
mod message;
mod named;
mod options;
mod source;
#[cfg(test)]
mod tests;
mod types;
mod walk;
mod wire;

use std::sync::Arc;

use oncesink_engine::schemas::Registered;
use prost_reflect::MessageDescriptor;

use self::message::Message;
pub(super) use self::named::compile_message;
use self::source::Source;
use self::walk::Walk;
use self::wire::Wire;
use super::decoder::{Compiled, Decoder, Value, invalid};
use super::json::Refusal;
use super::output::Output;
use super::schema::Schema;

/// Messages within each other, as in Google's libraries. They are read by recursion, so this bounds the stack.
const DEPTH_MAX: usize = 100;

/// The error completes "the schema ...".
pub(super) fn compile(schema: &Registered) -> Result<Box<dyn Compiled>, String> {
    let source = Source::of(schema)?;
    let messages = types::messages(&source).into();
    Ok(Box::new(File(roots(source.file.messages().collect(), &source, &messages))))
}

/// The messages that a file declares at its top.
struct File(Vec<Root>);

/// A message as the type of a whole key or value.
struct Root {
    messages: Arc<[Message]>,
    top: usize,
    nested: Vec<Root>,
}

fn roots(declared: Vec<MessageDescriptor>, source: &Source, messages: &Arc<[Message]>) -> Vec<Root> {
    // Indexes count the messages of the text, and not those that `map<..>` stands for.
    let written = declared.iter().filter(|message| !source.notes.unwritten.contains(message.full_name()));
    let root = |message: &MessageDescriptor| Root {
        messages: Arc::clone(messages),
        top: source.place(message),
        nested: roots(message.child_messages().collect(), source, messages),
    };
    written.map(root).collect()
}

impl File {
    /// Follows message indexes: a count, and so many places. None at all stand for the first message.
    #[inline]
    fn root(&self, wire: &mut Wire<'_>) -> Option<&Root> {
        let mut next = || usize::try_from(wire::zigzag(wire.varint().ok()?)).ok();
        match next()? {
            0 => self.0.first(),
            count => (1..count).try_fold(self.0.get(next()?)?, |root, _| root.nested.get(next()?)),
        }
    }
}

impl Compiled for File {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        indexes: Option<&[u8]>,
    ) -> Result<(&'b dyn Decoder, &'b [u8]), Refusal> {
        let mut value = Wire(bytes);
        let root = match indexes.filter(|indexes| !indexes.is_empty()).map(Wire) {
            Some(mut header) => self.root(&mut header).filter(|_| header.0.is_empty()),
            None => self.root(&mut value),
        };
        let lost = "Protobuf whose message indexes match no message in the schema; the producer must write them \
             after the schema id, as a single zero byte for the first message";
        Ok((root.ok_or_else(|| invalid(lost))?, value.0))
    }
}

impl Decoder for Root {
    fn schema(&self) -> &Arc<Schema> {
        &self.messages[self.top].schema
    }

    fn json(&self, bytes: &[u8], out: &mut Output) -> Result<(), Refusal> {
        Walk::new(&self.messages, out, 0).whole(self.top, bytes)
    }

    fn fields<'b>(&'b self, bytes: &'b [u8], fields: &mut [Value<'b>], out: &mut Output) -> Option<()> {
        fields::read(&self.messages, &self.messages[self.top], bytes, fields, out)
    }
}
