//! What the records of one slice ask for.

use std::sync::{Arc, OnceLock};

use super::{Id, Registered, Schemas};
use crate::{BadRecord, Reason, Record};

/// Why a record has no schema. It holds for this record in this call: a sink must not remember it.
#[derive(Clone, Debug)]
pub struct Lack(Id);

impl Lack {
    /// Reason and message of the bad record: the code `unknown_schema`, with which the message must go on beginning.
    pub fn refusal(&self) -> (Reason, String) {
        (Reason::InvalidJson, format!("{}: schema {} is not known", BadRecord::UNKNOWN_SCHEMA, self.0))
    }
}

#[derive(Default)]
pub(crate) struct Lookups(OnceLock<Schemas>);

impl Lookups {
    pub(super) fn serve(&self, schemas: &Schemas) {
        self.0.get_or_init(|| schemas.clone());
    }
}

impl Record<'_> {
    /// Whether there is a registry for this record, or fixed schemas in its place.
    pub fn has_registry(&self) -> bool {
        self.lookups.0.get().is_some_and(|schemas| !schemas.0.is_empty())
    }

    /// The schema that this record names. It takes a lock: a sink that counts nanoseconds keeps the last one.
    ///
    /// # Errors
    /// What to report as a bad record.
    pub fn schema(&self, id: Id) -> Result<Arc<Registered>, Lack> {
        self.lookups.0.get().and_then(|schemas| schemas.0.get(&id).cloned()).ok_or(Lack(id))
    }
}
