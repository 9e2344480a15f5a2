//! What `verify` needs from the mappings: how they use their tables, what each record does to which row, and
//! a way to fill scratch tables.

pub(crate) mod access;
pub(crate) mod destination;
pub(crate) mod row_change;
pub(crate) mod scratch;
