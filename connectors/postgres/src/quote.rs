//! Quotes identifiers as the SQL standard specifies, using the shared implementation.

pub(crate) use oncesink_sql::plan::quote::{identifier, list};
