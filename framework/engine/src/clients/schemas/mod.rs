//! The schema registry client, and the schemas that records refer to by number or GUID.
//!
//! [`crate::schemas`] describes what users see of it.

mod awaited;
mod client;
pub(crate) mod comments;
mod contexts;
mod fetch;
mod files;
mod glue;
mod http;
mod missing;
mod references;
mod rules;
mod settings;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub(crate) use awaited::AwaitedSchemas;
pub(crate) use comments::without_comments;
pub(crate) use fetch::{FetchProgress, POLL_EVERY};
pub use settings::RegistrySettings;

use self::client::RegistryClient;
use self::missing::MissingSchemas;
use crate::model::schemas::{FetchedSchema, SchemaCache, SchemaFiles, SchemaKey, SchemaLookups, locked};
pub use crate::model::schemas::{
    FramedPayload, Language, RegisteredSchema, SchemaFile, SchemaId, SchemaUnavailable, invalid,
};
use crate::{Class, Failure, Part, Record};

/// The longest time that [`Schemas::answer`] waits for a missing schema. It is short because its callers
/// commit no offsets, and an operator is often waiting for them.
const BRIEF_WAIT: Duration = Duration::from_secs(5);

/// The source and cache of the schemas for records. Clones share the cache. The default has no schemas.
#[derive(Clone, Default)]
pub struct Schemas(Arc<SchemaSource>, Option<Arc<SchemaFiles>>);

#[derive(Default)]
struct SchemaSource {
    cache: Arc<SchemaCache>,
    registry: Option<RegistrySettings>,
    missing_schemas: Mutex<MissingSchemas>,
}

impl Schemas {
    /// Uses a schema registry. It is not contacted until a record needs a schema.
    ///
    /// # Errors
    ///
    /// Returns a message about settings that are invalid or conflict with each other.
    pub fn registry(settings: RegistrySettings) -> Result<Self, String> {
        settings.check()?;
        let cache = Arc::new(SchemaCache::for_registry(settings.glue_identity().is_some()));
        Ok(Self(Arc::new(SchemaSource { cache, registry: Some(settings), ..SchemaSource::default() }), None))
    }

    /// Uses only the given schemas, without a registry.
    pub fn fixed(schemas: impl IntoIterator<Item = (SchemaId, impl Into<Arc<RegisteredSchema>>)>) -> Self {
        let source = SchemaSource::default();
        for (id, schema) in schemas {
            source
                .cache
                .insert(SchemaKey { id, subject: None }, FetchedSchema { schema: schema.into(), rule: None });
        }
        Self(Arc::new(source), None)
    }

    /// Uses the schema files of a sink, if it has any, and no registry.
    pub(crate) fn from_files(files: Option<SchemaFiles>) -> Self {
        Self(Arc::default(), files.map(Arc::new))
    }

    /// Returns the same schema files together with the registry of `other`, whose cache is shared.
    pub(crate) fn with_registry_of(&self, other: &Self) -> Self {
        Self(Arc::clone(&other.0), self.1.clone())
    }

    /// Returns the schemas from the options `key_schema` and `value_schema`.
    pub fn files(&self) -> impl Iterator<Item = &Arc<RegisteredSchema>> {
        self.1.iter().flat_map(|files| files.key.iter().chain(&files.value))
    }

    /// Returns whether the registry is AWS Glue, whose frames can be compressed.
    pub(crate) fn is_glue(&self) -> bool {
        self.0.cache.is_glue
    }

    fn serve_slice(&self, lookups: &SchemaLookups) {
        lookups.serve(&self.0.cache);
        if let Some(files) = &self.1 {
            lookups.files.get_or_init(|| Arc::clone(files));
        }
    }

    /// Makes this the source of schemas for the records of these parts, unless they already have one. It
    /// fetches nothing. See [`Schemas::answer`] for that.
    pub fn serve(&self, parts: &[Part]) {
        parts.iter().for_each(|part| self.serve_slice(part.lookups()));
    }

    /// Returns the result of `ask` once the records have the schemas that it looks up. It is called again
    /// after each fetch. A schema that the registry does not have counts as unknown after at most five
    /// seconds.
    ///
    /// # Errors
    ///
    /// Returns `Transient` if the registry is unavailable.
    pub async fn answer<T>(&self, records: &[Record<'_>], mut ask: impl FnMut() -> T) -> Result<T, Failure> {
        let mut slices: Vec<&SchemaLookups> = records.iter().map(|record| record.lookups).collect();
        slices.dedup_by(|one, other| std::ptr::eq(*one, *other));
        slices.iter().for_each(|slice| self.serve_slice(slice));
        loop {
            match self.poll_within(&slices, BRIEF_WAIT) {
                FetchProgress::Done => {
                    let answer = ask();
                    if !slices.iter().any(|slice| slice.wants()) {
                        return Ok(answer);
                    }
                }
                FetchProgress::Pending(_) => tokio::time::sleep(POLL_EVERY).await,
                FetchProgress::Trouble(why) => return Err(Failure::new(Class::Transient, why)),
            }
        }
    }

    /// Returns a schema that has been fetched under this id. If several contexts of the registry use the id,
    /// it is any one of them; [`Record::schema`] returns the right one for a record.
    pub fn known(&self, id: SchemaId) -> Option<Arc<RegisteredSchema>> {
        self.1.as_ref().and_then(|files| files.get(id).cloned()).or_else(|| self.0.cache.known(id))
    }

    /// How long a sink waits for a schema that the registry does not have. `None` without a registry.
    pub(crate) fn unknown_schema_wait(&self) -> Option<Duration> {
        self.0.registry.as_ref().map(|settings| settings.unknown_schema_wait)
    }

    /// Returns each URL of the registry, and whether a registry accepts our requests there.
    pub async fn probe(&self) -> Vec<(String, Result<(), String>)> {
        let Some(settings) = &self.0.registry else { return Vec::new() };
        let mut verdicts = Vec::new();
        for url in &settings.urls {
            let (settings, asked) = (settings.clone(), url.clone());
            let verdict = tokio::task::spawn_blocking(move || RegistryClient::probe(&settings, &asked)).await;
            verdicts.push((url.clone(), verdict.unwrap_or_else(|error| Err(error.to_string()))));
        }
        verdicts
    }

    /// Returns whether the schemas that have been reported as unknown may only be hidden from our login.
    #[doc(hidden)]
    pub fn may_be_hidden(&self) -> bool {
        self.0.cache.may_hide_schemas.load(Ordering::SeqCst)
    }

    /// Returns whether a schema registry is configured.
    pub fn has_registry(&self) -> bool {
        self.0.registry.is_some()
    }
}

impl PartialEq for Schemas {
    /// Two values for the same registry are equal, whichever schemas each has fetched.
    fn eq(&self, other: &Self) -> bool {
        self.0.registry == other.0.registry
            && self.1 == other.1
            && (self.has_registry() || self.0.cache.all_known().keys().eq(other.0.cache.all_known().keys()))
    }
}

impl fmt::Debug for Schemas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Schemas").field(&self.0.registry).finish()
    }
}
