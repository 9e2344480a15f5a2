//! Parses, qualifies and quotes the names of oncesink's tables.
//!
//! Invariant: a name enters a statement only in quotes, and only if the server would neither reject nor
//! truncate it.

use oncesink_engine::Failure;
use oncesink_sql::internal::offsets::OwnTableNames;

use super::tables::DIALECT;

/// The maximum length of an identifier in characters, on both MySQL and MariaDB.
const IDENTIFIER_MAX: usize = 64;

/// The default name of the offsets table.
const DEFAULT_OFFSETS: &str = "kafka_offsets";

/// Quotes an identifier.
pub(super) fn quote(identifier: &str) -> String {
    format!("`{}`", identifier.replace('`', "``"))
}

/// Returns whether a name is short enough for the server.
pub(super) fn fits(name: &str) -> bool {
    name.chars().count() <= IDENTIFIER_MAX
}

/// Formats text as a hexadecimal literal, which needs no escaping. It is compared byte by byte with the group
/// and topic columns, whatever the connection's collation is.
pub(super) fn literal(text: &str) -> String {
    format!("X'{}'", hex::encode(text))
}

/// Parses `database.table`, or a `table` in the database of the URL.
pub(super) fn parse(offsets: Option<&str>, of_url: Option<&str>) -> Result<OwnTableNames, Failure> {
    let text = offsets.unwrap_or(DEFAULT_OFFSETS);
    let (database, table) = match text.split_once('.') {
        Some((database, table)) => (Some(database), table),
        None => (of_url, text),
    };
    let Some(database) = database else {
        return Err(Failure::fatal(
            "the url names no database, which is needed for the offsets table; write \
             mysql://user@host:port/database",
        ));
    };
    for part in [database, table] {
        if part.is_empty() || !fits(part) || part.contains(['.', '\0', '/', '\\']) || part.ends_with(' ') {
            return Err(Failure::fatal(format!(
                "offsets = {text:?} is not of the form database.table with names of 1 to {IDENTIFIER_MAX} characters"
            )));
        }
    }
    Ok(OwnTableNames::new(&DIALECT, database, table))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_quoted_and_invalid_names_are_rejected() {
        let names = parse(None, Some("od`d")).unwrap();
        assert_eq!(names.offsets, "`od``d`.`kafka_offsets`");
        assert_eq!(parse(Some("ops.o"), Some("shop")).unwrap().display(), "ops.o");
        let long = "x".repeat(65);
        for (offsets, database) in [
            (Some("a.b.c"), Some("d")),
            (Some(long.as_str()), Some("d")),
            (Some(".b"), Some("d")),
            (Some("b "), Some("d")),
            (Some("b"), None),
        ] {
            assert!(parse(offsets, database).is_err(), "{offsets:?}");
        }
    }

    #[test]
    fn literals_need_no_escapes() {
        assert_eq!(literal("a'b"), "X'612762'");
        assert_eq!(literal(""), "X''");
    }
}
