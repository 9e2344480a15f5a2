//! The schemas that have been fetched from a registry, or were given in its place.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use super::{RegisteredSchema, SchemaId};

/// Identifies a schema. The id alone is not enough, because each context of a registry has its own numbers.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct SchemaKey {
    pub(crate) id: SchemaId,
    /// The subject, `TOPIC-key` or `TOPIC-value`. Fixed schemas have none.
    pub(crate) subject: Option<String>,
}

impl fmt::Display for SchemaKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.fmt(f)
    }
}

/// A schema as the registry returned it.
#[derive(Clone, Debug)]
pub(crate) struct FetchedSchema {
    pub(crate) schema: Arc<RegisteredSchema>,
    /// Says why the schema's records cannot be read, for example because a reader would have to apply a rule.
    pub(crate) rule: Option<String>,
}

/// The known schemas. A schema never changes under its subject and id, so none is ever dropped.
#[derive(Default)]
pub(crate) struct SchemaCache {
    known: RwLock<BTreeMap<SchemaKey, FetchedSchema>>,
    /// Whether a schema that is not in the cache can still be fetched.
    pub(crate) has_registry: bool,
    /// Whether the registry is AWS Glue, whose records name their schemas in another way.
    pub(crate) is_glue: bool,
    /// Whether the registry's answer for an unknown schema can also mean a missing permission.
    pub(crate) may_hide_schemas: AtomicBool,
}

impl SchemaCache {
    /// Creates the empty cache of a registry.
    pub(crate) fn for_registry(is_glue: bool) -> Self {
        Self { has_registry: true, is_glue, ..Self::default() }
    }

    pub(crate) fn insert(&self, key: SchemaKey, schema: FetchedSchema) {
        self.known.write().unwrap_or_else(PoisonError::into_inner).insert(key, schema);
    }

    /// Returns any one of the schemas that have this id.
    pub(crate) fn known(&self, id: SchemaId) -> Option<Arc<RegisteredSchema>> {
        let known = self.all_known();
        let (lookup, fetched) = known.range(SchemaKey { id, subject: None }..).next()?;
        (lookup.id == id).then(|| Arc::clone(&fetched.schema))
    }

    pub(crate) fn fetched(&self, lookup: &SchemaKey) -> Option<FetchedSchema> {
        self.all_known().get(lookup).cloned()
    }

    pub(crate) fn all_known(&self) -> RwLockReadGuard<'_, BTreeMap<SchemaKey, FetchedSchema>> {
        self.known.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for SchemaCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SchemaCache").field("has_registry", &self.has_registry).finish_non_exhaustive()
    }
}
