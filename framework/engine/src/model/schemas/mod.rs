//! The schemas that records refer to, as a sink sees them. Nothing here contacts a registry: the client in
//! `clients::schemas` fetches what the lookups of a slice have asked for, and puts it into the cache.

mod cache;
mod files;
mod frame;
mod glue;
mod lookups;
mod registered;

use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

pub(crate) use self::cache::{FetchedSchema, SchemaCache, SchemaKey};
pub use self::files::SchemaFile;
pub(crate) use self::files::SchemaFiles;
pub use self::frame::{FramedPayload, SchemaId};
pub use self::lookups::SchemaUnavailable;
pub(crate) use self::lookups::{SchemaLookups, UnresolvedSchemas, are_unfetched};
pub use self::registered::{Language, RegisteredSchema};
use crate::model::error::Reason;

/// Returns the reason and the message of a record whose bytes do not fit their format.
pub fn invalid(why: impl fmt::Display) -> (Reason, String) {
    (Reason::InvalidRecord, why.to_string())
}

pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
