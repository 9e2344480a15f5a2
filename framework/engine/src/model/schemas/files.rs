//! Schemas from local files, for keys and values that carry no schema id.
//!
//! Such a key or value is presented to a sink as if it named its schema by a reserved id. It is therefore
//! decoded by the same code as a record from a registry.
//!
//! Invariant: the files are read once, with the configuration. A schema never changes while a sink runs.

use std::path::PathBuf;
use std::sync::Arc;

use uuid::Uuid;

use super::{RegisteredSchema, SchemaId};

/// The id of the schema in `key_schema`. No registry generates this GUID.
pub(super) const KEY_FILE: SchemaId = SchemaId::Guid(Uuid::from_bytes(*b"oncesink:key...."));
/// The id of the schema in `value_schema`.
pub(super) const VALUE_FILE: SchemaId = SchemaId::Guid(Uuid::from_bytes(*b"oncesink:value.."));

/// Describes a schema that was read from a file. The records of such a schema have neither a schema id nor
/// Protobuf's message indexes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SchemaFile {
    /// The path of the file.
    pub path: PathBuf,
    /// The name of the Protobuf message, if the configuration gives one.
    pub message: Option<String>,
    /// The place and the name of the option, for error messages.
    pub option: String,
}

/// The schema files of one sink.
#[derive(Debug)]
pub(crate) struct SchemaFiles {
    pub(crate) key: Option<Arc<RegisteredSchema>>,
    pub(crate) value: Option<Arc<RegisteredSchema>>,
}

impl SchemaFiles {
    /// Returns the schema that has one of the reserved ids.
    #[inline]
    pub(crate) fn get(&self, id: SchemaId) -> Option<&Arc<RegisteredSchema>> {
        match id {
            KEY_FILE => self.key.as_ref(),
            VALUE_FILE => self.value.as_ref(),
            _ => None,
        }
    }
}

impl PartialEq for SchemaFiles {
    fn eq(&self, other: &Self) -> bool {
        let text = |files: &Self, id| files.get(id).map(|schema| schema.text.clone());
        [KEY_FILE, VALUE_FILE].into_iter().all(|id| text(self, id) == text(other, id))
    }
}
