//! Quotes identifiers as the SQL standard specifies, using the shared implementation.

pub(crate) use oncesink_sql::plan::quote::{identifier, list};

/// Quotes a text in a way that does not depend on `standard_conforming_strings`.
pub(crate) fn literal(text: &str) -> String {
    format!("E'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}
