//! The inbox: of all records with one event id, one is written.
//!
//! Invariants: an id is stored by the transaction that writes its record, and by no other. A record is left out only when its id is stored, or is stored by the
//! same transaction. Which records those are is decided anew for every transaction: the first of an id may turn out bad, or leave with its partition.

mod id;
mod paths;
mod sieve;

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use uuid::Uuid;

pub use self::id::Dedupe;
pub use self::paths::IdPaths;
pub(crate) use self::paths::require_same_paths;
#[doc(hidden)]
pub use self::paths::{StoredIds, change_paths};
pub(crate) use self::sieve::{Ids, Sifted};
use crate::error::{Class, Failure};
use crate::record::TopicPartition;
use crate::store::Store;

/// A record and its id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Sighting {
    /// 16 bytes of a hash of group and event id.
    pub id: Uuid,
    /// The record's partition.
    pub place: TopicPartition,
    /// The record's offset.
    pub offset: i64,
}

/// Ids that are stored. Each has the record that it was stored for, if that is among those asked about: a topic that was created again has other records.
pub type Known = HashMap<Uuid, Option<Sighting>>;

/// The ids that a group has seen, kept where its rows and offsets are: see [`Store::seen_ids`].
///
/// # Errors
/// By class, as those of the store.
#[async_trait]
pub trait SeenIds<Tx>: Send + Sync {
    /// Makes what they are kept in, where that is not there; then a line for people.
    async fn migrate(&self) -> Result<Option<String>, Failure>;

    /// The same as text, for whoever may apply it.
    async fn migration_text(&self) -> Result<String, Failure>;

    /// What a person must mend before a start, and how.
    async fn problem(&self) -> Result<Option<String>, Failure>;

    /// Stores ids, which are sorted, all different and at least one. Answers false when one is there already; the transaction is then rolled back. Where an open
    /// transaction has one, it waits for its end.
    async fn note(&self, tx: &mut Tx, new: &[Sighting]) -> Result<bool, Failure>;

    /// Which of these ids are stored. They are sorted and at least one.
    async fn look(&self, tx: &mut Tx, asked: &[Sighting]) -> Result<Known, Failure>;

    /// In a transaction of its own, deletes at most `most` ids that were stored longer than `window` before the time until which all these topics are
    /// [complete](Store::note_complete). Answers how many.
    async fn forget(&self, topics: &[&str], window: Duration, most: u64) -> Result<u64, Failure>;

    /// Returns the record of the paths from which the ids were read. Without one, a change of `dedupe` is not
    /// detected.
    fn paths(&self) -> Option<&dyn IdPaths> {
        None
    }
}

/// The ids of a store.
///
/// # Errors
/// `Fatal` for one that keeps none.
pub fn of<S: Store>(store: &S) -> Result<Box<dyn SeenIds<S::Tx> + '_>, Failure> {
    store.seen_ids().ok_or_else(|| {
        Failure::fatal(
            "dedupe: this kind of target cannot store event ids, so duplicates would be written. Remove \
             this option, or implement Store::seen_ids for its store",
        )
    })
}

/// No record is at fault when the table of ids refuses.
pub(crate) fn of_the_table(failure: Failure) -> Failure {
    let class = match failure.class {
        Class::BadRecord | Class::StaleCatalog => Class::SickObject,
        class => class,
    };
    Failure { class, ..failure.context("event ids") }
}

/// An id was not there at the look, and was there a moment later.
pub(crate) fn overtaken() -> Failure {
    Failure::new(Class::Transient, "event ids: another writer stored some of them first")
}
