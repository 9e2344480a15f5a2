//! Compiles the text of a Protobuf schema and its imports into descriptors.
//!
//! This module never opens a file. An import is either a reference of the schema, or one of the files that
//! every registry provides.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use oncesink_engine::internal::names;
use oncesink_engine::schemas::RegisteredSchema;
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{FileDescriptor, MessageDescriptor};
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::{Compiler, Error};
use regex::{Captures, Regex};

use super::bundled;
use super::options::SchemaNotes;
use crate::decode::registry::with_references;

/// The file name for the schema itself, which has no name in a registry.
const OWN: &str = "(schema)";

/// A compiled `.proto` file with its imports.
pub(super) struct ProtoSource {
    /// The file to whose messages the indexes in a record refer.
    pub(super) file: FileDescriptor,
    pub(super) notes: SchemaNotes,
    places: HashMap<String, usize>,
}

impl ProtoSource {
    /// Compiles a schema with its references. An error is the rest of a sentence that begins with "the
    /// schema".
    pub(super) fn of(schema: &RegisteredSchema) -> Result<Self, String> {
        let references = with_references(schema).into_iter().flat_map(|schema| &schema.references);
        let named: HashMap<&str, &RegisteredSchema> =
            references.map(|(name, schema)| (name.as_str(), &**schema)).chain([(OWN, schema)]).collect();
        let texts = named.into_iter().map(|(name, schema)| (name.to_owned(), schema.text.clone())).collect();
        let notes = Rc::<RefCell<SchemaNotes>>::default();
        let missing = Rc::<RefCell<Vec<String>>>::default();
        let files = ImportResolver { texts, notes: Rc::clone(&notes), missing: Rc::clone(&missing) };

        let lacks_reference = || {
            missing.borrow().first().map(|name| {
                if schema.file().is_some() {
                    let name = names::field(name);
                    return format!("imports {name}, which was not found; add its directory to import_paths");
                }
                format!(
                    "lacks a reference: it imports {}; register the schema with a reference of that name",
                    names::field(name)
                )
            })
        };

        let mut compiler = Compiler::with_file_resolver(files);
        let pool =
            compiler.open_file(OWN).map_err(|error| unread(&error, lacks_reference()))?.descriptor_pool();
        let places = pool.all_messages().map(|message| message.full_name().to_owned()).zip(0..).collect();

        // A file of nothing but `import public` stands for the one that it imports.
        let file = std::iter::successors(pool.get_file_by_name(OWN), |file| {
            file.public_dependencies().next().filter(|_| file.public_dependencies().len() == 1)
        })
        .find(|file| file.messages().len() > 0);
        let file =
            file.ok_or_else(|| lacks_reference().unwrap_or_else(|| "declares no message".to_owned()))?;
        Ok(Self { file, notes: notes.take(), places })
    }

    /// Returns the index of a message in the list of all messages.
    pub(super) fn place(&self, message: &MessageDescriptor) -> usize {
        self.places[message.full_name()]
    }
}

fn unread(error: &Error, lacks_reference: Option<String>) -> String {
    // Only the `Debug` form of the error has the line number.
    let (with_line, words) = (format!("{error:?}"), error.to_string());
    if error.is_parse() || error.is_io() {
        return format!("has a syntax error: {:.300}", if error.is_io() { words } else { with_line });
    }
    match lacks_reference {
        Some(message) => format!("{message} ({words:.300})"),
        None => format!(
            "cannot be compiled: {with_line:.300}; each type must be declared once, in the schema or in a file \
             that it imports"
        ),
    }
}

/// Gives the Protobuf compiler the text of each imported file.
struct ImportResolver {
    texts: HashMap<String, String>,
    notes: Rc<RefCell<SchemaNotes>>,
    /// The imports that were not found. Each is replaced by an empty file, which is enough if it only
    /// declares options, because options are removed before compiling.
    missing: Rc<RefCell<Vec<String>>>,
}

impl FileResolver for ImportResolver {
    fn open_file(&self, name: &str) -> Result<File, Error> {
        let text = self.texts.get(name).cloned().or_else(|| bundled::text(name));
        let (mut file, is_text) = match (text.as_deref().and_then(serialized), text) {
            (Some(file), _) => (file, false),
            (_, Some(text)) => (parse(name, &text)?.into(), true),
            (_, None) => match GoogleFileResolver::new().open_file(name) {
                Err(error) if error.is_file_not_found() => {
                    self.missing.borrow_mut().push(name.to_owned());
                    (FileDescriptorProto::default(), false)
                }
                file => (file?.into(), false),
            },
        };
        // The library panics on any other syntax.
        if !matches!(file.syntax.as_deref(), None | Some("proto2" | "proto3")) {
            return Err(Error::new(std::io::Error::other(format!(
                "{name} has the syntax {:?}",
                file.syntax()
            ))));
        }
        file.name = Some(name.to_owned());
        self.notes.borrow_mut().take_from(&mut file, is_text);
        Ok(file.into())
    }
}

/// Parses the text of a file. Karapace lists numbers and names in one statement, as in `reserved 2, "old";`.
/// That is invalid, but does not affect the wire format.
fn parse(name: &str, text: &str) -> Result<File, Error> {
    let text = text.trim_start_matches('\u{feff}');
    File::from_source(name, text).or_else(|_| File::from_source(name, &without_reserved(text)))
}

/// Replaces each `reserved` statement with spaces, so that an error still has its line and column.
fn without_reserved(text: &str) -> Cow<'_, str> {
    const COMMENT: &str = r"//.*\n|/\*(?:[^*]|\*+[^*/])*\*+/";
    const STRING: &str = r#""(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'"#;

    let gap = format!(r"(?:\s|{COMMENT})*");
    let value = format!(r"(?:{STRING}|-?[0-9][0-9A-Fa-fXx]*)");
    let statement = format!(r"\breserved{gap}{value}(?:{gap}(?:{value}|,|to|max))*{gap};");

    // Comments and strings are matched too, so that no statement is found inside them.
    let Ok(pattern) = Regex::new(&format!("{COMMENT}|{STRING}|({statement})")) else { return text.into() };
    pattern.replace_all(text, |found: &Captures<'_>| match found.get(1) {
        Some(statement) => statement.as_str().replace(|character| character != '\n', " "),
        None => found[0].to_owned(),
    })
}

/// Decodes a descriptor in base64. Python and .NET clients register that form, and a registry may return it
/// unchanged.
fn serialized(text: &str) -> Option<FileDescriptorProto> {
    FileDescriptorProto::decode(&*STANDARD.decode(text.trim()).ok()?).ok()
}
