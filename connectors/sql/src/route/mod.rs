//! Decides which table mappings take a record, and which rows and deletes each of them gets from it.

pub(crate) mod records;
pub(crate) mod topic;
