//! The inbox, which writes only one of all the records that have the same event id.
//!
//! Invariants: an id is stored only by the transaction that writes its record. A record is left out only if
//! its id is already stored, or is stored by the same transaction. The duplicates are determined again for
//! every transaction, because the first record with an id may turn out to be bad, or its partition may be
//! revoked.

mod id;
mod nulls;
mod paths;
mod plan;

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use uuid::Uuid;

pub use self::id::DedupeOptions;
pub use self::paths::EventIdPathStore;
pub(crate) use self::paths::require_same_paths;
pub(crate) use self::plan::{BatchEventIds, DedupePlan};
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::model::store::Store;

/// An event id, together with the partition and offset of a record that has it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct EventIdEntry {
    /// The first 16 bytes of a hash of the consumer group and the event id.
    pub id: Uuid,
    /// The record's partition.
    pub place: TopicPartition,
    /// The record's offset.
    pub offset: i64,
}

/// The ids that a lookup found to be stored. An id maps to the record that it was stored for, if that record
/// was part of the lookup. A record at the same offset of a recreated topic is a different record.
pub type StoredEventIds = HashMap<Uuid, Option<EventIdEntry>>;

/// The event ids that a consumer group has seen. They are stored in the same database as its rows and
/// offsets. See [`Store::seen_ids`].
///
/// # Errors
///
/// The methods return classified failures, as those of the store do.
#[async_trait]
pub trait SeenIds<Tx>: Send + Sync {
    /// Creates the tables for the ids if they do not exist. Returns a line for the operator if it created
    /// them.
    async fn migrate(&self) -> Result<Option<String>, Failure>;

    /// Returns the SQL that `migrate` would run, so that an administrator can apply it.
    async fn migration_text(&self) -> Result<String, Failure>;

    /// Returns a problem that an operator must fix before the sink can start, with instructions.
    async fn problem(&self) -> Result<Option<String>, Failure>;

    /// Stores new ids. The list is sorted, is not empty and has no repeated ids. Returns `false` if an id is
    /// already stored, and the caller then rolls back. If another open transaction has inserted one of the
    /// ids, this waits for that transaction to end.
    async fn note(&self, tx: &mut Tx, new: &[EventIdEntry]) -> Result<bool, Failure>;

    /// Returns those of the ids that are stored. The list is sorted and is not empty.
    async fn look(&self, tx: &mut Tx, asked: &[EventIdEntry]) -> Result<StoredEventIds, Failure>;

    /// Deletes at most `most` expired ids in a separate transaction, and returns their number. An id has
    /// expired if it was stored more than `window` before the time up to which all these topics are
    /// [complete](Store::note_complete).
    async fn forget(&self, topics: &[&str], window: Duration, most: u64) -> Result<u64, Failure>;

    /// Returns the record of the paths from which the ids were read. Without one, a change of `dedupe` is not
    /// detected.
    fn paths(&self) -> Option<&dyn EventIdPathStore> {
        None
    }
}

/// Returns the event ids of a store.
///
/// # Errors
///
/// Returns `Fatal` if the store cannot keep event ids.
pub fn of<S: Store>(store: &S) -> Result<Box<dyn SeenIds<S::Tx> + '_>, Failure> {
    store.seen_ids().ok_or_else(|| {
        Failure::fatal(
            "dedupe: this kind of target cannot store event ids, so duplicates would be written. Remove \
             this option, or implement Store::seen_ids for its store",
        )
    })
}

/// Reclassifies a failure of the table of event ids, so that no record is blamed for it.
pub(crate) fn as_inbox_table_failure(failure: Failure) -> Failure {
    let class = match failure.class {
        Class::BadRecord | Class::StaleCatalog => Class::SickObject,
        class => class,
    };
    Failure { class, ..failure.context("event ids") }
}

/// Returns the failure for ids that another writer stored between our lookup and our insert.
pub(crate) fn duplicate_id_failure() -> Failure {
    Failure::new(Class::Transient, "event ids: another writer stored some of them first")
}
