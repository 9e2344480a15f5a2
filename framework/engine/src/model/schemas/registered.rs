//! A schema from a registry, with a cache of its compiled forms.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock};

use super::SchemaFile;

/// The language in which a schema is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Language {
    /// An Avro schema in JSON.
    Avro,
    /// The text of a `.proto` file.
    Protobuf,
    /// JSON Schema.
    Json,
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Avro => "Avro",
            Self::Protobuf => "Protobuf",
            Self::Json => "JSON Schema",
        })
    }
}

/// A schema together with all schemas that it references.
pub struct RegisteredSchema {
    /// The language of the text.
    pub language: Language,
    /// The schema's text, as it was registered.
    pub text: String,
    /// The referenced schemas, each with the name that the text uses for it. There are no cycles, but one
    /// schema may be reachable in several ways.
    pub references: Vec<(String, Arc<RegisteredSchema>)>,
    file: Option<SchemaFile>,
    /// The compiled forms, as one `OnceLock<Arc<T>>` for each type `T`.
    compiled: Mutex<Vec<Arc<dyn Any + Send + Sync>>>,
}

impl RegisteredSchema {
    /// Creates a schema. The text is not parsed or validated.
    pub fn new(language: Language, text: impl Into<String>, references: Vec<(String, Arc<Self>)>) -> Self {
        Self { language, text: text.into(), references, file: None, compiled: Mutex::default() }
    }

    pub(crate) fn with_file(self, file: SchemaFile) -> Self {
        Self { file: Some(file), ..self }
    }

    /// Returns the file of a schema that comes from the option `key_schema` or `value_schema`.
    pub fn file(&self) -> Option<&SchemaFile> {
        self.file.as_ref()
    }

    /// Returns the schema's compiled form of type `T`. `compile` runs only once per type, and the result is
    /// cached.
    pub fn compiled<T: Any + Send + Sync>(&self, compile: impl FnOnce(&Self) -> T) -> Arc<T> {
        Arc::clone(self.slot::<T>().get_or_init(|| Arc::new(compile(self))))
    }

    fn slot<T: Any + Send + Sync>(&self) -> Arc<OnceLock<Arc<T>>> {
        let mut slots = super::locked(&self.compiled);
        slots.iter().find_map(|slot| Arc::clone(slot).downcast().ok()).unwrap_or_else(|| {
            let slot = Arc::new(OnceLock::<Arc<T>>::new());
            slots.push(slot.clone());
            slot
        })
    }
}

impl fmt::Debug for RegisteredSchema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RegisteredSchema({}, {} bytes)", self.language, self.text.len())
    }
}
