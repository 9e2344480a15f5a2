//! Properties that hold in every record format, for seeded random records.
//!
//! A [`datum::Datum`] is the meaning of a record, and a [`encode::Format`] turns it into a schema and bytes.

pub(super) mod datum;
pub(super) mod encode;
mod parameters;
mod properties;
