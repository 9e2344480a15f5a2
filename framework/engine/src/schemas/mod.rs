//! The schemas that records name by a number or a GUID.
//!
//! A sink asks [`Record::schema`](crate::Record::schema), which never waits, and reports a [`Lack`] as a bad record. Where the schema was only not fetched
//! yet, the question itself is noted: the framework throws away whatever that call of the sink answered, fetches, and calls again.

mod frame;
mod lookups;
mod registered;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use frame::{Framed, Id};
pub use lookups::Lack;
pub(crate) use lookups::Lookups;
pub use registered::{Language, Registered};

use crate::{BadRecord, Part, Reason};

/// Where records get their schemas from. Clones share what is known; the default has none.
#[derive(Clone, Debug, Default)]
pub struct Schemas(Arc<BTreeMap<Id, Arc<Registered>>>);

impl Schemas {
    /// These and no others, without a registry.
    pub fn fixed(schemas: impl IntoIterator<Item = (Id, impl Into<Arc<Registered>>)>) -> Self {
        Self(Arc::new(schemas.into_iter().map(|(id, schema)| (id, schema.into())).collect()))
    }

    /// Lets the records of these parts find their schemas here, unless they are served already.
    pub fn serve(&self, parts: &[Part]) {
        parts.iter().for_each(|part| part.lookups().serve(self));
    }
}

/// Reason and message of a record whose bytes do not fit their format: the code `invalid_record`.
pub fn invalid(why: impl std::fmt::Display) -> (Reason, String) {
    (Reason::InvalidJson, format!("{}: {why}", BadRecord::INVALID_RECORD))
}
