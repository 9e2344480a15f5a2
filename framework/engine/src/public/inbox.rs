//! The inbox, which writes only one of all the records that have the same event id.

pub use crate::model::inbox::{DedupeOptions, EventIdEntry, EventIdPathStore, SeenIds, StoredEventIds, of};
