//! Exactly-once delivery to any storage system that can compare and write several keys atomically.
//!
//! A connector implements [`EntryTarget`], which only stores *entries*: keys with values that this module
//! defines. [`EntryStore`] turns such a target into a [`Store`](crate::store::Store), with claims, fencing,
//! the resolution of commits in doubt, dead letters, event ids for `dedupe` and the operator commands.
//!
//! Every change reads some entries, decides, and writes only if those entries are still the same. A
//! transaction expects the entry of each of its partitions to be unchanged. That entry has the offset and the
//! owner's fencing token, so a transaction fails once another process has claimed the partition.

pub use crate::services::entries::{
    CommitOutcome, EntryStore, EntryTarget, EntryTx, EntryUpdate, TargetCheck,
};
