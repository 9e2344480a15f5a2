//! Decides which table mappings take a record, and which rows and deletes each of them gets from it.
//!
//! [`router::RecordRouter`] decodes a record. [`verdicts`] says what each mapping makes of its value, with
//! the help of [`filter`] if that is a [change event](crate::change). [`split`] turns the verdicts into
//! [steps](step), and [`crate::row::records::RecordReader`] then builds the row of each step.
//!
//! A test ensures that these modules do not import from each other in a cycle.

mod actions;
mod cascades;
pub(crate) mod changed_keys;
mod changes;
mod concerned;
pub(crate) mod doubt;
mod envelopes;
mod excluded;
pub(crate) mod filter;
mod key_fields;
pub(crate) mod misses;
pub(crate) mod moved_keys;
pub(crate) mod patterns;
mod removals;
pub(crate) mod router;
pub(crate) mod snapshot;
mod split;
pub(crate) mod step;
mod step_doubts;
mod stored_fields;
pub(crate) mod tombstones;
pub(crate) mod topic;
mod trial;
mod truncates;
mod unmatched;
mod unopened;
pub(crate) mod unread;
mod verdicts;
