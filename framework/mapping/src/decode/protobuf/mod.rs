//! Decodes Protobuf with the writer's schema. A library compiles the schema, and this module reads the bytes
//! without building a tree.
//!
//! Invariant: a record is a complete state. It has a value for every field of its schema, which is null or
//! the field's zero value if the bytes leave it out.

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

use oncesink_engine::schemas::RegisteredSchema;
use prost_reflect::MessageDescriptor;

use self::message::MessageType;
pub(super) use self::named::compile_message;
use self::source::ProtoSource;
use self::walk::ProtobufToJson;
use self::wire::ProtobufReader;
use super::decoder::{CompiledSchema, TypeDecoder};
use super::error::RecordError;
use super::json_writer::JsonWriter;
use super::schema::Schema;
use crate::value::Value;

/// The deepest nesting of messages, as in Google's libraries. Messages are read by recursion, so this bounds
/// the stack.
const DEPTH_MAX: usize = 100;

/// Compiles a Protobuf schema. An error is the rest of a sentence that begins with "the schema".
pub(super) fn compile(schema: &RegisteredSchema) -> Result<Box<dyn CompiledSchema>, String> {
    let source = ProtoSource::of(schema)?;
    let messages = types::messages(&source).into();
    Ok(Box::new(ProtobufSchema(roots(source.file.messages().collect(), &source, &messages))))
}

/// A compiled Protobuf schema: the messages that its file declares at the top level.
struct ProtobufSchema(Vec<MessageDecoder>);

/// Decodes keys or values of one message type.
struct MessageDecoder {
    messages: Arc<[MessageType]>,
    top: usize,
    nested: Vec<MessageDecoder>,
}

fn roots(
    declared: Vec<MessageDescriptor>,
    source: &ProtoSource,
    messages: &Arc<[MessageType]>,
) -> Vec<MessageDecoder> {
    // Message indexes count the messages in the schema's text, and not those that the compiler makes for
    // `map<..>`.
    let written = declared.iter().filter(|message| !source.notes.unwritten.contains(message.full_name()));
    let root = |message: &MessageDescriptor| MessageDecoder {
        messages: Arc::clone(messages),
        top: source.place(message),
        nested: roots(message.child_messages().collect(), source, messages),
    };
    written.map(root).collect()
}

impl ProtobufSchema {
    /// Reads the message indexes of a record, which are a count and that many indices. A count of zero means
    /// the first message.
    #[inline]
    fn root(&self, wire: &mut ProtobufReader<'_>) -> Option<&MessageDecoder> {
        let mut next = || usize::try_from(wire::zigzag(wire.varint().ok()?)).ok();
        match next()? {
            0 => self.0.first(),
            count => (1..count).try_fold(self.0.get(next()?)?, |root, _| root.nested.get(next()?)),
        }
    }
}

impl CompiledSchema for ProtobufSchema {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        indexes: Option<&[u8]>,
    ) -> Result<(&'b dyn TypeDecoder, &'b [u8]), RecordError> {
        let mut value = ProtobufReader(bytes);
        let root = match indexes.filter(|indexes| !indexes.is_empty()).map(ProtobufReader) {
            Some(mut header) => self.root(&mut header).filter(|_| header.0.is_empty()),
            None => self.root(&mut value),
        };
        let lost = "Protobuf whose message indexes match no message in the schema; the producer must write them \
             after the schema id, as a single zero byte for the first message";
        Ok((root.ok_or_else(|| RecordError::invalid_record(lost))?, value.0))
    }
}

impl TypeDecoder for MessageDecoder {
    fn schema(&self) -> &Arc<Schema> {
        &self.messages[self.top].schema
    }

    fn json<'b>(&'b self, bytes: &'b [u8], out: &mut JsonWriter<'b>) -> Result<(), RecordError> {
        let outcome = ProtobufToJson::new(&self.messages, out, 0).whole(self.top, bytes);
        outcome.map_err(|error| explain_length_prefix(error, bytes))
    }

    fn fields<'b>(
        &'b self,
        bytes: &'b [u8],
        fields: &mut [Value<'b>],
        out: &mut JsonWriter<'b>,
    ) -> Option<()> {
        fields::read(&self.messages, &self.messages[self.top], 0, bytes, fields, out)
    }
}

/// Adds the likely cause to the error for a message that begins with the number of its remaining bytes.
#[cold]
fn explain_length_prefix(error: RecordError, bytes: &[u8]) -> RecordError {
    let mut wire = ProtobufReader(bytes);
    if wire.delimited().is_err() || !wire.0.is_empty() {
        return error;
    }

    error.with_suffix(
        "; it seems to have a length prefix, which is not supported. Let the producer write the message \
         without it, for example with toByteArray instead of writeDelimitedTo",
    )
}
