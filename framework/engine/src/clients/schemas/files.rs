//! Reads a schema from a local file, together with the files that it imports.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::{Language, RegisteredSchema, SchemaFile, without_comments};
use crate::util::text_file::read_text;

impl SchemaFile {
    /// Reads an Avro schema. Each of `imports` may use the named types of those before it.
    pub(crate) fn read_avro(self, imports: &[PathBuf]) -> Result<RegisteredSchema, String> {
        let mut references = Vec::new();
        for path in imports {
            let schema = RegisteredSchema::new(Language::Avro, read(path)?, references.clone());
            references.push((path.display().to_string(), Arc::new(schema)));
        }
        Ok(RegisteredSchema::new(Language::Avro, read(&self.path)?, references).with_file(self))
    }

    /// Reads a Protobuf schema, and the files that it imports from the first of `directories` that has them.
    pub(crate) fn read_protobuf(self, directories: &[PathBuf]) -> Result<RegisteredSchema, String> {
        let mut reader = ProtoReader { directories, imported: HashMap::new() };
        Ok(reader.read(&self.path)?.with_file(self))
    }
}

fn read(path: &Path) -> Result<String, String> {
    read_text(path).map_err(|error| format!("cannot read {}: {error}", path.display()))
}

/// Reads a `.proto` file and everything that it imports, each file once.
struct ProtoReader<'d> {
    directories: &'d [PathBuf],
    /// The files by their import names. A file is `None` while its own imports are being read.
    imported: HashMap<String, Option<Arc<RegisteredSchema>>>,
}

impl ProtoReader<'_> {
    fn read(&mut self, path: &Path) -> Result<RegisteredSchema, String> {
        let text = read(path)?;
        let mut references = Vec::new();
        for name in imports(&text) {
            // The compiler has the well-known files, and reports any other that is missing and needed.
            let mut paths = self.directories.iter().map(|directory| directory.join(&name));
            let Some(found) = paths.find(|path| path.is_file()) else { continue };
            let schema = match self.imported.get(&name) {
                Some(Some(schema)) => Arc::clone(schema),
                Some(None) => return Err(format!("the imports of {} form a cycle", found.display())),
                None => {
                    self.imported.insert(name.clone(), None);
                    let schema = Arc::new(self.read(&found)?);
                    self.imported.insert(name.clone(), Some(Arc::clone(&schema)));
                    schema
                }
            };
            references.push((name, schema));
        }
        Ok(RegisteredSchema::new(Language::Protobuf, text, references))
    }
}

/// Returns the names in the import statements of a `.proto` file.
fn imports(text: &str) -> Vec<String> {
    let name = |statement: &str| {
        let rest = statement.trim().strip_prefix("import")?.trim_start();
        let rest = ["public", "weak"].iter().find_map(|word| rest.strip_prefix(word)).unwrap_or(rest);
        Some(rest.trim_start().strip_prefix(['"', '\''])?.strip_suffix(['"', '\''])?.to_owned())
    };
    without_comments(text).split([';', '}']).filter_map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_are_found_outside_of_comments() {
        let text = "syntax = \"proto3\"; import \"a/b.proto\";\n// import \"no.proto\";\n\
                    message M { int32 import = 1; } import public 'c.proto' ; /* x */ import weak\"d.proto\";";
        assert_eq!(imports(text), ["a/b.proto", "c.proto", "d.proto"]);
    }
}
