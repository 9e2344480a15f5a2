//! Reads the options `key_schema` and `value_schema` of a sink, and the files that they name.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::error::ConfigProblems;
use super::section::{self, SectionReader};
use super::tree::{ConfigNode, ConfigTable, Value};
use crate::model::inbox::DedupeOptions;
use crate::model::schemas::{RegisteredSchema, SchemaFile, SchemaFiles};

/// The two options as they are written.
pub(super) struct SchemaFileOptions {
    key: Option<ConfigNode>,
    value: Option<ConfigNode>,
}

impl SchemaFileOptions {
    /// Takes the options out of the section of a sink.
    pub(super) fn take(section: &mut SectionReader<'_>) -> Self {
        Self { key: section.take("key_schema"), value: section.take("value_schema") }
    }

    /// Reads the files, whose paths are relative to `directory`. Returns `None` if there are none.
    pub(super) fn read(
        self,
        directory: &Path,
        only_copies: bool,
        dedupe: Option<&DedupeOptions>,
        problems: &mut ConfigProblems,
    ) -> Option<SchemaFiles> {
        let [key, value] = [("key.", self.key), ("value.", self.value)].map(|(prefix, node)| {
            let node = node?;
            let conflict = if only_copies {
                "a sink of the kind \"kafka\" does not decode records; remove this option"
            } else if dedupe.is_some_and(|dedupe| dedupe.paths().iter().any(|path| path.starts_with(prefix)))
            {
                "dedupe cannot read a field of Avro or Protobuf; use a header or the whole record key"
            } else {
                return read(node, directory, problems).map(Arc::new);
            };
            problems.add(&node.at, format!("{}: {conflict}", node.path));
            None
        });
        (key.is_some() || value.is_some()).then_some(SchemaFiles { key, value })
    }
}

/// Reads one option, which is either a path or a table that has the path in `file`.
fn read(node: ConfigNode, directory: &Path, problems: &mut ConfigProblems) -> Option<RegisteredSchema> {
    let (at, name) = (node.at.clone(), node.path.clone());
    let node = match node.value {
        Value::Table(_) => node,
        _ => {
            let table = ConfigTable::from([("file".to_owned(), node)]);
            ConfigNode { at: at.clone(), path: name.clone(), value: Value::Table(table) }
        }
    };
    let mut section = SectionReader::new(node, problems);
    let path =
        section.required("file", "\"order.avsc\"", |node| Ok(directory.join(section::non_empty(node)?)));
    let message = section.optional("message", |node| section::non_empty(node).map(str::to_owned));
    let paths = |node: &ConfigNode| -> Result<Vec<PathBuf>, String> {
        Ok(section::strings(node)?.into_iter().map(|(_, path)| directory.join(path)).collect())
    };
    let (imports, import_paths) =
        (section.optional("imports", paths), section.optional("import_paths", paths));
    section.finish();

    let file = SchemaFile { path: path?, message, option: format!("{at}: {name}") };
    let schema = match file.path.extension().and_then(|extension| extension.to_str()) {
        Some("avsc") if file.message.is_some() || import_paths.is_some() => {
            Err("message and import_paths apply only to Protobuf; for Avro, list other files in imports"
                .to_owned())
        }
        Some("avsc") => file.read_avro(&imports.unwrap_or_default()),
        Some("proto") if imports.is_some() => {
            Err("imports applies only to Avro; for Protobuf, list directories in import_paths".to_owned())
        }
        Some("proto") => {
            let beside = || file.path.parent().map(Path::to_owned).into_iter().collect();
            let directories: Vec<PathBuf> = import_paths.unwrap_or_else(beside);
            file.read_protobuf(&directories)
        }
        _ => Err("the name of the file must end in .avsc for Avro or in .proto for Protobuf".to_owned()),
    };
    schema.map_err(|error| problems.add(&at, format!("{name}: {error}"))).ok()
}
