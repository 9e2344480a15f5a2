//! Keeps asking the registry for the schemas at which a partition has stopped.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::{SchemaKey, SchemaLookups, Schemas, locked};
use crate::Part;

/// Schemas that the registry did not have, and that may still arrive there.
#[derive(Debug)]
pub(crate) struct AwaitedSchemas {
    schemas: Schemas,
    wanted: BTreeSet<SchemaKey>,
    /// The current round of requests, and when it began.
    round: Option<(SchemaLookups, Instant)>,
}

impl AwaitedSchemas {
    /// The time from one round of requests to the next.
    pub(crate) const INTERVAL: Duration = Duration::from_secs(2);

    /// Returns the schemas that were unknown to the records of a part, if there are any.
    pub(crate) fn of(schemas: &Schemas, part: &Part) -> Option<Self> {
        let wanted = locked(&part.lookups().open).unknown.clone();
        (!wanted.is_empty()).then(|| Self { schemas: schemas.clone(), wanted, round: None })
    }

    /// Returns whether one of the schemas has been fetched by now, and starts a request if one is due. Never
    /// blocks.
    pub(crate) fn has_arrived(&mut self) -> bool {
        if self.wanted.iter().any(|lookup| self.schemas.0.cache.fetched(lookup).is_some()) {
            return true;
        }
        self.round.take_if(|(lookups, began)| !lookups.wants() && began.elapsed() >= Self::INTERVAL);
        let (lookups, _) = self.round.get_or_insert_with(|| {
            let lookups = SchemaLookups::default();
            lookups.serve(&self.schemas.0.cache);
            locked(&lookups.open).wanted.clone_from(&self.wanted);
            (lookups, Instant::now())
        });
        self.schemas.poll_within(&[&*lookups], Duration::ZERO);
        false
    }
}
