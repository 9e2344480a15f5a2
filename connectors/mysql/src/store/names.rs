//! Names of our tables: qualified and quoted once, used in every statement.
//!
//! Must not: let a name into a statement unquoted, or one that the server would refuse or cut.

use oncesink_engine::Failure;
use oncesink_sql::offsets::Names;

use super::tables::DIALECT;

/// Longest identifier of both servers, in characters.
const IDENTIFIER_MAX: usize = 64;

/// The table of the offsets when none is named.
const DEFAULT_OFFSETS: &str = "kafka_offsets";

/// Quotes an identifier.
pub(super) fn quote(identifier: &str) -> String {
    format!("`{}`", identifier.replace('`', "``"))
}

/// Whether the servers take a name as it is.
pub(super) fn fits(name: &str) -> bool {
    name.chars().count() <= IDENTIFIER_MAX
}

/// Text as a literal of bytes: compared byte by byte with the columns of groups and topics, whatever the connection's collation, and never in need of escapes.
pub(super) fn literal(text: &str) -> String {
    format!("X'{}'", hex::encode(text))
}

/// Reads `database.table` or `table`, which stands in the database of the URL then.
pub(super) fn parse(offsets: Option<&str>, of_url: Option<&str>) -> Result<Names, Failure> {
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
    Ok(Names::new(&DIALECT, database, table))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_quoted_and_never_cut() {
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
