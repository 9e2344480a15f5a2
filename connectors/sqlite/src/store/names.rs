//! Parses and quotes the names of oncesink's tables.
//!
//! Invariant: a name enters a statement only in quotes and qualified with `main`, so that a temporary table
//! cannot hide it.

use oncesink_engine::Failure;
use oncesink_sql::internal::offsets::OwnTableNames;

use super::tables::DIALECT;

/// The default name of the offsets table.
const DEFAULT_OFFSETS: &str = "kafka_offsets";

/// Quotes an identifier.
pub(super) fn quote(identifier: &str) -> String {
    format!("\"{}\"", identifier.replace('"', "\"\""))
}

/// Parses `table` or `main.table`.
pub(super) fn parse(offsets: Option<&str>) -> Result<OwnTableNames, Failure> {
    let text = offsets.unwrap_or(DEFAULT_OFFSETS);
    let table = text.strip_prefix("main.").unwrap_or(text);
    if table.is_empty() || table.contains(['.', '\0']) {
        return Err(Failure::fatal(format!(
            "offsets = {text:?} is not a valid SQLite table name; write a name without a dot, such as \
             offsets = \"{DEFAULT_OFFSETS}\""
        )));
    }
    if table.to_ascii_lowercase().starts_with("sqlite_") {
        return Err(Failure::fatal(format!(
            "offsets = {text:?}: SQLite reserves names that begin with sqlite_"
        )));
    }
    Ok(OwnTableNames::new(&DIALECT, "main", table))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_quoted_and_must_be_in_the_main_database() {
        assert_eq!(parse(Some("Od\"d")).unwrap().offsets, "\"main\".\"Od\"\"d\"");
        assert_eq!(parse(Some("main.o")).unwrap(), parse(Some("o")).unwrap());
        assert_eq!(parse(None).unwrap().table, "kafka_offsets");
        for refused in ["", "main.", "ops.kafka_offsets", "temp.x", "sqlite_x", "a\0b"] {
            assert!(parse(Some(refused)).is_err(), "{refused:?}");
        }
    }
}
