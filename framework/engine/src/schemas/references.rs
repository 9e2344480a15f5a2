//! A schema as the registry sends it, and those that it refers to: each fetched once, in bounded depth, number and size.

use std::collections::HashMap;
use std::sync::Arc;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use super::http::{BYTES_MAX, Http};
use super::{Language, Registered};

/// A cycle ends here too.
const DEPTH_MAX: usize = 32;
const SCHEMAS_MAX: usize = 1_000;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Stored {
    schema: String,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
}

#[derive(Deserialize)]
struct Reference {
    name: String,
    subject: String,
    version: i32,
}

/// For one schema. Errors go on behind the registry's name.
pub(super) struct Resolver<'r> {
    http: &'r Http,
    url: &'r str,
    fetched: HashMap<String, Arc<Registered>>,
    depth: usize,
    bytes: usize,
}

impl<'r> Resolver<'r> {
    pub(super) fn new(http: &'r Http, url: &'r str) -> Self {
        Self { http, url, fetched: HashMap::new(), depth: 0, bytes: 0 }
    }

    pub(super) fn resolve(&mut self, stored: Stored) -> Result<Arc<Registered>, String> {
        let language = stored.language()?;
        let named = stored.references.unwrap_or_default();
        self.bytes += stored.schema.len();
        self.bytes += named
            .iter()
            .map(|one| size_of::<Reference>() + one.name.len() + one.subject.len())
            .sum::<usize>();
        if self.bytes > BYTES_MAX || self.fetched.len() >= SCHEMAS_MAX {
            return Err(format!(
                "gives references to more than {SCHEMAS_MAX} schemas or {} MiB",
                BYTES_MAX >> 20
            ));
        }
        if self.depth > DEPTH_MAX {
            return Err(format!("gives references in a cycle, or more than {DEPTH_MAX} deep"));
        }
        self.depth += 1;
        let references = named.into_iter().map(|one| self.follow(&one).map(|schema| (one.name, schema)));
        let references = references.collect::<Result<_, _>>()?;
        self.depth -= 1;
        Ok(Arc::new(Registered::new(language, stored.schema, references)))
    }

    fn follow(&mut self, Reference { subject, version, .. }: &Reference) -> Result<Arc<Registered>, String> {
        // Records outlive the subjects of their schemas.
        let path =
            format!("/subjects/{}/versions/{version}?deleted=true", utf8_percent_encode(subject, ESCAPED));
        if let Some(schema) = self.fetched.get(&path) {
            return Ok(Arc::clone(schema));
        }
        let stored = self.http.get(self.url, &path)?.ok_or_else(|| {
            format!(
                "lacks version {version} of the subject {subject:?}, which the schema refers to; restore it"
            )
        })?;
        let schema = self.resolve(stored)?;
        self.fetched.insert(path, Arc::clone(&schema));
        Ok(schema)
    }
}

impl Stored {
    /// What is plainly no schema is not kept, or it would make bad records for as long as the process lives.
    fn language(&self) -> Result<Language, String> {
        let is_json = || serde_json::from_str::<serde::de::IgnoredAny>(&self.schema).is_ok();
        match self.schema_type.as_deref().unwrap_or("AVRO") {
            "AVRO" if is_json() => Ok(Language::Avro),
            "JSON" if is_json() => Ok(Language::Json),
            "PROTOBUF" if !self.schema.is_empty() => Ok(Language::Protobuf),
            _ => Err("gives a text that is no schema of Avro, Protobuf or JSON Schema".to_owned()),
        }
    }
}
