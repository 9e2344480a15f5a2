//! Decides which table mappings take a record, and which rows and deletes each of them gets from it.
//!
//! [`router::RecordRouter`] decodes a record and tests the `when` conditions. [`step`] splits the record into
//! steps for each mapping that takes it. [`records::RecordReader`] then builds the row of each step.

pub(crate) mod changed_keys;
mod doubt;
mod envelopes;
mod excluded;
mod missed;
pub(crate) mod records;
mod removals;
pub(crate) mod router;
pub(crate) mod step;
mod tested_fields;
pub(crate) mod tombstones;
pub(crate) mod topic;
pub(crate) mod unread;
