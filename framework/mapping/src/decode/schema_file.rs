//! Compiles schemas from local files, for keys and values that carry no schema id.
//!
//! Invariant: bytes that may have been written with a schema id are never decoded as if they had none.

use oncesink_engine::schemas::{Language, RegisteredSchema, SchemaFile, Schemas};

use super::arena::RecordArena;
use super::decoder::{CompiledSchema, TypeDecoder};
use super::error::RecordError;
use super::json;
use super::json_writer::JsonWriter;
use super::registry::with_references;

/// Registries count their ids up from 1 or from 100001. Bytes that would give a higher id are data.
const PLAUSIBLE_IDS: std::ops::Range<u32> = 1..1 << 20;

/// Checks that the schema files of a sink can be compiled.
///
/// The command does this when it reads the configuration. A program that starts its own
/// [`SinkTask`](oncesink_engine::SinkTask) should call this first. Otherwise, an invalid file makes every
/// record a bad record.
///
/// # Errors
/// Returns one message for each file that cannot, with the place of its option.
pub fn check_schema_files(schemas: &Schemas) -> Result<(), String> {
    let problem = |schema: &RegisteredSchema| {
        let file = schema.file()?;
        let why = compile(schema, file).err()?;
        Some(format!("{}: the schema in {} {why}", file.option, file.path.display()))
    };
    let problems: Vec<String> = schemas.files().filter_map(|schema| problem(schema)).collect();
    if problems.is_empty() { Ok(()) } else { Err(problems.join("\n")) }
}

/// Compiles a schema from a file. The error completes "the schema ...".
pub(super) fn compile(
    schema: &RegisteredSchema,
    file: &SchemaFile,
) -> Result<Box<dyn CompiledSchema>, String> {
    let types = match schema.language {
        Language::Protobuf => super::protobuf::compile_message(schema, file.message.as_deref())?,
        Language::Avro | Language::Json => super::avro::compile(schema)?,
    };
    let size = with_references(schema).iter().map(|schema| schema.text.len()).sum();
    Ok(Box::new(UnframedSchema { types, language: schema.language, size }))
}

/// A schema whose records must not begin with a schema id.
struct UnframedSchema {
    types: Box<dyn CompiledSchema>,
    language: Language,
    /// The length of the schema's text in bytes.
    size: usize,
}

impl UnframedSchema {
    /// Returns whether these bytes seem to begin with a schema id.
    ///
    /// No Protobuf message begins with a zero byte. Avro can, so there the bytes after the id must be a whole
    /// value too. Any other Avro record with an id is left to the decoder, which rejects surplus bytes.
    fn has_schema_id(&self, bytes: &[u8]) -> bool {
        let [0, a, b, c, d, ref payload @ ..] = *bytes else { return false };
        let id = u32::from_be_bytes([a, b, c, d]);
        let is_whole_value = || {
            let arena = RecordArena::default();
            let mut out = JsonWriter::new(&arena);
            out.begin(payload.len(), self.size);
            self.types.select(payload, None).and_then(|(decoder, rest)| decoder.json(rest, &mut out)).is_ok()
        };
        self.language == Language::Protobuf || (PLAUSIBLE_IDS.contains(&id) && is_whole_value())
    }
}

impl CompiledSchema for UnframedSchema {
    fn select<'b>(
        &'b self,
        bytes: &'b [u8],
        _: Option<&[u8]>,
    ) -> Result<(&'b dyn TypeDecoder, &'b [u8]), RecordError> {
        if self.has_schema_id(bytes) {
            return Err(RecordError::invalid_record(
                "it begins with a schema id, but a schema file is for records without one; to read it with \
                 the registry, set [schema_registry] and remove the file from the sink",
            ));
        }
        // Avro records have no header that identifies them, so a short JSON object can be valid Avro.
        if bytes.len() > 2 && bytes.starts_with(b"{") && str::from_utf8(bytes).is_ok_and(json::is_value) {
            return Err(RecordError::invalid_record(
                "it is a JSON object, but the sink has a schema file for it; send binary records, or remove \
                 the file from the sink",
            ));
        }
        self.types.select(bytes, None)
    }
}
