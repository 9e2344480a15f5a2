//! Decides which table mappings take a record, and which rows and deletes each of them gets from it.
//!
//! [`router::RecordRouter`] decodes a record and tests the `when` conditions. [`step`] splits the record into
//! steps for each mapping that takes it. [`crate::row::records::RecordReader`] then builds the row of each
//! step.

mod cascades;
pub(crate) mod changed_keys;
mod concerned;
pub(crate) mod doubt;
mod envelopes;
mod excluded;
mod key_fields;
pub(crate) mod missed;
pub(crate) mod moved;
mod own_mapping;
pub(crate) mod patterns;
mod removals;
pub(crate) mod router;
pub(crate) mod snapshot;
pub(crate) mod step;
mod stored_fields;
mod tested_fields;
pub(crate) mod tombstones;
pub(crate) mod topic;
mod trial;
pub(crate) mod unkeyed;
pub(crate) mod unread;
