//! The schemas that the records of one slice have asked for and did not get.
//!
//! Invariant: a schema is unknown only for one slice. It may be registered before later records are read.
//!
//! The lookup reports a missing schema, and the sink does not. The engine then discards the sink's result,
//! fetches the schema and calls the sink again. A connector therefore cannot turn a registry outage into a
//! bad record.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use super::{FetchedSchema, RegisteredSchema, SchemaCache, SchemaId, SchemaKey, locked};
use crate::{Part, Reason, Record};

/// Why a record has no usable schema. It applies only to this record in this call, so a sink must not cache
/// it.
#[derive(Clone, Debug)]
pub struct SchemaUnavailable {
    id: SchemaId,
    cause: SchemaUnavailableCause,
}

#[derive(Clone, Debug)]
enum SchemaUnavailableCause {
    NoRegistry,
    NotFetched,
    Unknown,
    /// The schema has a rule that we cannot run. Holds the explanation.
    Rule(String),
}

impl SchemaUnavailable {
    /// Returns the reason and the message of the bad record. The reason is [`Reason::UnknownSchema`], or
    /// [`Reason::InvalidRecord`] for a schema that encrypts or transforms its records.
    pub fn refusal(&self) -> (Reason, String) {
        let why = match &self.cause {
            SchemaUnavailableCause::NoRegistry => {
                "but no schema registry is configured. Set url in [schema_registry]"
            }
            SchemaUnavailableCause::NotFetched => "which has not been fetched yet",
            // Karapace and Redpanda give the same answer for a missing schema as for a missing permission.
            SchemaUnavailableCause::Unknown => {
                "which the schema registry does not have or does not show to this login. Check that \
                 schema_registry.url is the producer's registry, and that the login may read the schema's subject"
            }
            SchemaUnavailableCause::Rule(why) => {
                return (Reason::InvalidRecord, format!("schema {} {why}", self.id));
            }
        };
        (Reason::UnknownSchema, format!("the record uses schema {}, {why}", self.id))
    }
}

#[derive(Debug, Default)]
pub(crate) struct SchemaLookups {
    /// The source of the schemas, and a time by which all records of the slice had been read.
    pub(crate) served: OnceLock<(Arc<SchemaCache>, Instant)>,
    /// The schema files of the sink, if it has any.
    pub(crate) files: OnceLock<Arc<super::SchemaFiles>>,
    pub(crate) open: Mutex<UnresolvedSchemas>,
    pub(crate) inflated: super::glue::InflatedPayloads,
}

#[derive(Debug, Default)]
pub(crate) struct UnresolvedSchemas {
    pub(crate) wanted: BTreeSet<SchemaKey>,
    pub(crate) unknown: BTreeSet<SchemaKey>,
    /// The offsets of the records whose unknown schema may only be hidden from our login.
    hidden_at: BTreeSet<i64>,
}

impl SchemaLookups {
    pub(crate) fn serve(&self, schemas: &Arc<SchemaCache>) {
        self.served.get_or_init(|| (Arc::clone(schemas), Instant::now()));
    }

    pub(crate) fn wants(&self) -> bool {
        !locked(&self.open).wanted.is_empty()
    }

    /// Returns whether the record at this offset may lack its schema only because of a missing permission.
    pub(crate) fn may_be_hidden(&self, offset: i64) -> bool {
        locked(&self.open).hidden_at.contains(&offset)
    }

    fn schema(
        &self,
        id: SchemaId,
        subject: String,
        offset: i64,
    ) -> Result<Arc<RegisteredSchema>, SchemaUnavailableCause> {
        if let Some(schema) = self.files.get().and_then(|files| files.get(id)) {
            return Ok(Arc::clone(schema));
        }
        let (schemas, _) = self.served.get().ok_or(SchemaUnavailableCause::NoRegistry)?;
        if !schemas.has_registry {
            return schemas.known(id).ok_or(SchemaUnavailableCause::NoRegistry);
        }

        let lookup = SchemaKey { id, subject: Some(subject) };
        match schemas.fetched(&lookup) {
            Some(FetchedSchema { rule: Some(rule), .. }) => return Err(SchemaUnavailableCause::Rule(rule)),
            Some(FetchedSchema { schema, rule: None }) => return Ok(schema),
            None => {}
        }

        let mut open = locked(&self.open);
        if open.unknown.contains(&lookup) {
            open.hidden_at.extend(schemas.may_hide_schemas.load(Ordering::SeqCst).then_some(offset));
            return Err(SchemaUnavailableCause::Unknown);
        }
        open.wanted.insert(lookup);
        Err(SchemaUnavailableCause::NotFetched)
    }
}

/// Whether a sink's result for these parts must be discarded, because a schema still has to be fetched.
pub(crate) fn are_unfetched(parts: &[Part]) -> bool {
    parts.iter().any(|part| part.lookups().wants())
}

impl Record<'_> {
    /// Returns whether this record has a schema registry, or fixed schemas or files that replace one.
    #[inline]
    pub fn has_registry(&self) -> bool {
        let served = self.lookups.served.get();
        served.is_some_and(|(schemas, _)| schemas.has_registry || !schemas.all_known().is_empty())
            || self.lookups.files.get().is_some()
    }

    /// Returns the schema that this record's value names, or its key if only the key names this id.
    ///
    /// The call takes a lock, so a fast sink keeps the result for the following records of the same topic. In
    /// another topic, the same id can mean another schema.
    ///
    /// # Errors
    ///
    /// Returns the cause, which the sink should report as a bad record.
    pub fn schema(&self, id: SchemaId) -> Result<Arc<RegisteredSchema>, SchemaUnavailable> {
        let names = |framed| matches!(framed, Ok(Some((named, _))) if named == id);
        if names(self.framed_key()) && !names(self.framed_value()) {
            return self.key_schema(id);
        }
        self.lookups
            .schema(id, format!("{}-value", self.topic()), self.offset())
            .map_err(|cause| SchemaUnavailable { id, cause })
    }

    /// Returns the schema that this record's key names.
    ///
    /// # Errors
    ///
    /// Fails like [`Record::schema`].
    pub fn key_schema(&self, id: SchemaId) -> Result<Arc<RegisteredSchema>, SchemaUnavailable> {
        self.lookups
            .schema(id, format!("{}-key", self.topic()), self.offset())
            .map_err(|cause| SchemaUnavailable { id, cause })
    }
}
