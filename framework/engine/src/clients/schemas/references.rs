//! Parses a schema as the registry returns it, and resolves its references. Each is fetched once, and their
//! depth, number and size are limited.

use std::collections::HashMap;
use std::sync::Arc;

use serde::Deserialize;

use super::http::{BYTES_MAX, FORBIDDEN, HttpClient, RegistryReply, escaped};
use super::rules::RuleSet;
use super::{Language, RegisteredSchema, contexts};

/// The maximum depth of references. It also ends a cycle.
const DEPTH_MAX: usize = 32;
const SCHEMAS_MAX: usize = 1_000;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SchemaResponse {
    schema: String,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
    /// The schema's subject. Older registries omit it when a schema is requested by id.
    pub(super) subject: Option<String>,
    pub(super) rule_set: Option<RuleSet>,
}

#[derive(Deserialize)]
struct Reference {
    name: String,
    subject: String,
    version: i32,
}

/// Resolves the references of one schema. Errors complete the sentence "the schema registry ...".
pub(super) struct ReferenceResolver<'r> {
    http: &'r HttpClient,
    url: &'r str,
    fetched: HashMap<String, Arc<RegisteredSchema>>,
    depth: usize,
    bytes: usize,
}

impl<'r> ReferenceResolver<'r> {
    pub(super) fn new(http: &'r HttpClient, url: &'r str) -> Self {
        Self { http, url, fetched: HashMap::new(), depth: 0, bytes: 0 }
    }

    /// Fetches all references of a schema. `context` is the prefix of the context that the schema is in.
    pub(super) fn resolve(
        &mut self,
        stored: SchemaResponse,
        context: &str,
    ) -> Result<Arc<RegisteredSchema>, String> {
        let language = stored.language()?;
        let named = stored.references.unwrap_or_default();

        self.bytes += stored.schema.len();
        self.bytes += named
            .iter()
            .map(|one| size_of::<Reference>() + one.name.len() + one.subject.len())
            .sum::<usize>();
        if self.bytes > BYTES_MAX || self.fetched.len() >= SCHEMAS_MAX {
            return Err(format!(
                "returns a schema whose references add up to more than {SCHEMAS_MAX} schemas or {} MiB",
                BYTES_MAX >> 20
            ));
        }
        if self.depth > DEPTH_MAX {
            return Err(format!(
                "returns a schema whose references form a cycle or are more than {DEPTH_MAX} levels deep"
            ));
        }

        self.depth += 1;
        let references =
            named.into_iter().map(|one| self.follow(&one, context).map(|schema| (one.name, schema)));
        let references = references.collect::<Result<_, _>>()?;
        self.depth -= 1;

        Ok(Arc::new(RegisteredSchema::new(language, stored.schema, references)))
    }

    fn follow(&mut self, reference: &Reference, context: &str) -> Result<Arc<RegisteredSchema>, String> {
        let Reference { subject, version, .. } = reference;
        let context = if contexts::prefix(subject).is_empty() { context } else { "" };
        let subject = format!("{context}{subject}");
        // Include deleted versions, because records outlive the subjects of their schemas.
        let path = format!("/subjects/{}/versions/{version}?deleted=true", escaped(&subject));
        if let Some(schema) = self.fetched.get(&path) {
            return Ok(Arc::clone(schema));
        }

        let stored: SchemaResponse = match self.http.get(self.url, &path)? {
            RegistryReply::Found(stored) => stored,
            RegistryReply::NotFound => {
                return Err(format!(
                    "does not have version {version} of the subject {subject:?}, which the schema refers to. \
                     Restore it, or allow the login to read it"
                ));
            }
            RegistryReply::Forbidden => {
                return Err(format!("{FORBIDDEN} (the schema refers to the subject {subject:?})"));
            }
        };

        let context = contexts::prefix(stored.subject.as_ref().unwrap_or(&subject)).to_owned();
        let schema = self.resolve(stored, &context)?;
        self.fetched.insert(path, Arc::clone(&schema));
        Ok(schema)
    }
}

impl SchemaResponse {
    pub(super) fn has_references(&self) -> bool {
        self.references.as_ref().is_some_and(|references| !references.is_empty())
    }

    /// Returns the schema's language. A text that is clearly not a schema is an error, because caching it
    /// would cause bad records until the process ends.
    fn language(&self) -> Result<Language, String> {
        let is_json = |text: &str| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
        match self.schema_type.as_deref().unwrap_or("AVRO") {
            "AVRO" if is_json(&super::without_comments(&self.schema)) => Ok(Language::Avro),
            "JSON" if is_json(&self.schema) => Ok(Language::Json),
            "PROTOBUF" if !self.schema.is_empty() => Ok(Language::Protobuf),
            _ => Err("returns a text that is not an Avro, Protobuf or JSON schema".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_avro_schema_may_have_comments() {
        let stored = serde_json::json!({ "schema": "// A count.\n\"long\"" });
        assert!(matches!(
            serde_json::from_value::<SchemaResponse>(stored).unwrap().language(),
            Ok(Language::Avro)
        ));
    }
}
