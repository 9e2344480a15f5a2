//! A schema as a registry has it, and what readers have made of it.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, Mutex, OnceLock};

/// What a schema is written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Language {
    /// Avro's JSON.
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

/// A schema with all that it refers to.
pub struct Registered {
    /// What the text is written in.
    pub language: Language,
    /// As it was registered.
    pub text: String,
    /// Each with the name that the text has for it. There is no cycle, but several ways may lead to one schema.
    pub references: Vec<(String, Arc<Registered>)>,
    /// A `OnceLock<Arc<T>>` for each `T`.
    compiled: Mutex<Vec<Arc<dyn Any + Send + Sync>>>,
}

impl Registered {
    /// The text is not looked at.
    pub fn new(language: Language, text: impl Into<String>, references: Vec<(String, Arc<Self>)>) -> Self {
        Self { language, text: text.into(), references, compiled: Mutex::default() }
    }

    /// What `compile` makes of this schema. It is called once for each type, however many ask.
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

impl fmt::Debug for Registered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Registered({}, {} bytes)", self.language, self.text.len())
    }
}
