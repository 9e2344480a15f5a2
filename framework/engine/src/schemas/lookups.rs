//! What the records of one slice have asked for and not got.
//!
//! Invariant: that a schema is unknown holds for one slice. By the time that later records are read it may be registered.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

use super::{Id, Registered, Schemas, locked};
use crate::{BadRecord, Part, Reason, Record};

/// Why a record has no schema. It holds for this record in this call: a sink must not remember it.
#[derive(Clone, Debug)]
pub struct Lack {
    id: Id,
    why: &'static str,
}

impl Lack {
    /// Reason and message of the bad record. The message begins with the code `unknown_schema`; put nothing in front of it.
    pub fn refusal(&self) -> (Reason, String) {
        (
            Reason::InvalidJson,
            format!("{}: it names schema {}, {}", BadRecord::UNKNOWN_SCHEMA, self.id, self.why),
        )
    }
}

#[derive(Default)]
pub(crate) struct Lookups {
    /// With a time by which all records of the slice were read.
    pub(super) served: OnceLock<(Schemas, Instant)>,
    pub(super) open: Mutex<Open>,
}

#[derive(Default)]
pub(super) struct Open {
    pub(super) wanted: BTreeSet<Id>,
    pub(super) unknown: BTreeSet<Id>,
}

impl Lookups {
    pub(super) fn serve(&self, schemas: &Schemas) {
        self.served.get_or_init(|| (schemas.clone(), Instant::now()));
    }

    pub(super) fn wants(&self) -> bool {
        !locked(&self.open).wanted.is_empty()
    }

    fn lacks(&self, id: Id) -> &'static str {
        if !self.served.get().is_some_and(|(schemas, _)| schemas.has_registry()) {
            return "and no schema registry is configured; write its url in [schema_registry]";
        }
        let mut open = locked(&self.open);
        if open.unknown.contains(&id) {
            return "which the schema registry does not have; is schema_registry.url that of its producer?";
        }
        open.wanted.insert(id);
        "which is not fetched yet"
    }
}

/// Whether what a sink has said of these parts is void, for lack of a schema that is still to be fetched.
pub(crate) fn are_unfetched(parts: &[Part]) -> bool {
    parts.iter().any(|part| part.lookups().wants())
}

impl Record<'_> {
    /// Whether there is a registry for this record, or fixed schemas in its place.
    pub fn has_registry(&self) -> bool {
        let served = self.lookups.served.get();
        served.is_some_and(|(schemas, _)| schemas.has_registry() || !schemas.all_known().is_empty())
    }

    /// The schema that this record names. It takes a lock: a sink that counts nanoseconds keeps the last one.
    ///
    /// # Errors
    /// What to report as a bad record.
    pub fn schema(&self, id: Id) -> Result<Arc<Registered>, Lack> {
        let known = self.lookups.served.get().and_then(|(schemas, _)| schemas.known(id));
        known.ok_or_else(|| Lack { id, why: self.lookups.lacks(id) })
    }
}
