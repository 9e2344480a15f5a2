//! The schemas that records name by a number or a GUID.
//!
//! A sink asks [`Record::schema`], which never waits, and reports a [`Lack`] as a bad record. Where the schema was only not fetched yet, the question itself
//! is noted: the framework throws away whatever that call of the sink answered, fetches, and calls again.

mod client;
mod fetch;
mod frame;
mod http;
mod lookups;
mod questions;
mod references;
mod registered;
mod settings;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard};

pub(crate) use fetch::{POLL_EVERY, Progress};
pub use frame::{Framed, Id};
pub use lookups::Lack;
pub(crate) use lookups::{Lookups, are_unfetched};
pub use registered::{Language, Registered};
pub use settings::RegistrySettings;

use self::client::Client;
use self::questions::Questions;
use crate::{BadRecord, Class, Failure, Part, Reason, Record};

/// Where records get their schemas from. Clones share what is known; the default has none.
#[derive(Clone, Default)]
pub struct Schemas(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// A schema never changes under its id, so none is ever dropped.
    known: RwLock<BTreeMap<Id, Arc<Registered>>>,
    registry: Option<RegistrySettings>,
    questions: Mutex<Questions>,
}

impl Schemas {
    /// Those of a registry, which is not contacted before a record needs it.
    ///
    /// # Errors
    /// Settings that do not go together, for people.
    pub fn registry(settings: RegistrySettings) -> Result<Self, String> {
        settings.check()?;
        Ok(Self(Arc::new(Shared { registry: Some(settings), ..Shared::default() })))
    }

    /// These and no others, without a registry.
    pub fn fixed(schemas: impl IntoIterator<Item = (Id, impl Into<Arc<Registered>>)>) -> Self {
        let known = RwLock::new(schemas.into_iter().map(|(id, schema)| (id, schema.into())).collect());
        Self(Arc::new(Shared { known, ..Shared::default() }))
    }

    /// Lets the records of these parts find their schemas here, unless they are served already. Nothing is fetched: see [`Schemas::answer`].
    pub fn serve(&self, parts: &[Part]) {
        parts.iter().for_each(|part| part.lookups().serve(self));
    }

    /// What `ask` says of some records once they have the schemas that it looks up. It is called again after each fetch.
    ///
    /// # Errors
    /// `Transient`: the registry cannot be asked.
    pub async fn answer<T>(&self, records: &[Record<'_>], mut ask: impl FnMut() -> T) -> Result<T, Failure> {
        let mut slices: Vec<&Lookups> = records.iter().map(|record| record.lookups).collect();
        slices.dedup_by(|one, other| std::ptr::eq(*one, *other));
        slices.iter().for_each(|slice| slice.serve(self));
        loop {
            match self.poll(&slices) {
                Progress::Done => {
                    let answer = ask();
                    if !slices.iter().any(|slice| slice.wants()) {
                        return Ok(answer);
                    }
                }
                Progress::Pending(_) => tokio::time::sleep(POLL_EVERY).await,
                Progress::Trouble(why) => return Err(Failure::new(Class::Transient, why)),
            }
        }
    }

    /// A schema that is at hand.
    pub fn known(&self, id: Id) -> Option<Arc<Registered>> {
        self.all_known().get(&id).cloned()
    }

    /// Each URL of the registry, and whether a registry answers us there.
    pub async fn probe(&self) -> Vec<(String, Result<(), String>)> {
        let Some(settings) = &self.0.registry else { return Vec::new() };
        let mut verdicts = Vec::new();
        for url in &settings.urls {
            let (settings, asked) = (settings.clone(), url.clone());
            let verdict = tokio::task::spawn_blocking(move || Client::probe(&settings, &asked)).await;
            verdicts.push((url.clone(), verdict.unwrap_or_else(|error| Err(error.to_string()))));
        }
        verdicts
    }

    /// Whether there is a registry to ask.
    pub fn has_registry(&self) -> bool {
        self.0.registry.is_some()
    }

    fn all_known(&self) -> RwLockReadGuard<'_, BTreeMap<Id, Arc<Registered>>> {
        self.0.known.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PartialEq for Schemas {
    /// Those of one registry are the same, however many were fetched.
    fn eq(&self, other: &Self) -> bool {
        self.0.registry == other.0.registry
            && (self.has_registry() || self.all_known().keys().eq(other.all_known().keys()))
    }
}

impl fmt::Debug for Schemas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Schemas").field(&self.0.registry).finish()
    }
}

/// Reason and message of a record whose bytes do not fit their format: the code `invalid_record`.
pub fn invalid(why: impl fmt::Display) -> (Reason, String) {
    (Reason::InvalidJson, format!("{}: {why}", BadRecord::INVALID_RECORD))
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
