//! Chooses the message of a schema file by its name, because its records have no message indexes.

use oncesink_engine::internal::names;
use oncesink_engine::schemas::RegisteredSchema;

use super::source::ProtoSource;
use super::{MessageDecoder, types};
use crate::decode::decoder::{CompiledSchema, TypeDecoder};
use crate::decode::error::RecordError;

/// The one message type of all records.
struct NamedMessage(MessageDecoder);

/// Compiles the message with this name, with or without its package. The name may be omitted if the file
/// declares only one message. The error completes "the schema ...".
pub(in crate::decode) fn compile_message(
    schema: &RegisteredSchema,
    name: Option<&str>,
) -> Result<Box<dyn CompiledSchema>, String> {
    let source = ProtoSource::of(schema)?;
    let declared: Vec<_> = source.file.messages().collect();
    let listed = names::list(declared.iter().map(|message| message.full_name()));
    let message = match (name, declared.as_slice()) {
        (None, [only]) => only.clone(),
        (None, _) => return Err(format!("declares several messages; set message to one of {listed}")),
        (Some(name), _) => {
            let pool = source.file.parent_pool();
            let in_package = format!("{}.{name}", source.file.package_name());
            let found = pool.get_message_by_name(&in_package).or_else(|| pool.get_message_by_name(name));
            found.ok_or_else(|| format!("has no message {name:?} (it declares {listed})"))?
        }
    };
    let messages = types::messages(&source).into();
    Ok(Box::new(NamedMessage(MessageDecoder { messages, top: source.place(&message), nested: Vec::new() })))
}

impl CompiledSchema for NamedMessage {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        _: Option<&[u8]>,
    ) -> Result<(&'b dyn TypeDecoder, &'b [u8]), RecordError> {
        Ok((&self.0, bytes))
    }
}
