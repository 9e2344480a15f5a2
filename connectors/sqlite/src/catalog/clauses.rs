//! Finds `ON CONFLICT` clauses in a table definition. They can make a plain INSERT drop its row, delete other
//! rows or end the transaction, and still report success.
//!
//! A conflict clause in our own statement would override them, but it would also override those in triggers.
//! Such tables are therefore rejected.

use oncesink_sql::internal::dialect::SQLITE;

/// Returns `IGNORE`, `REPLACE` or `ROLLBACK` if a table definition resolves conflicts in one of these ways.
pub(super) fn silent_conflict(definition: &str) -> Option<&'static str> {
    let tokens = SQLITE.tokens(definition).filter(|token| !token.is_space_or_comment());
    let words: Vec<String> = tokens.map(|token| token.text.to_ascii_uppercase()).collect();
    words.windows(3).find_map(|three| match three {
        [on, conflict, what] if on == "ON" && conflict == "CONFLICT" => {
            ["IGNORE", "REPLACE", "ROLLBACK"].into_iter().find(|silent| what == silent)
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clauses_are_found_and_nothing_else() {
        for (definition, expected) in [
            ("CREATE TABLE t (id INTEGER PRIMARY KEY ON CONFLICT REPLACE)", Some("REPLACE")),
            ("CREATE TABLE t (a, UNIQUE (a) on  conflict\n/* x */ Ignore)", Some("IGNORE")),
            ("CREATE TABLE t (a NOT NULL ON -- y\nCONFLICT ROLLBACK)", Some("ROLLBACK")),
            ("CREATE TABLE t (a UNIQUE ON CONFLICT ABORT, b UNIQUE ON CONFLICT FAIL)", None),
            ("CREATE TABLE t (a DEFAULT 'ON CONFLICT IGNORE')", None),
            ("CREATE TABLE t (a DEFAULT 'it''s ON CONFLICT IGNORE')", None),
            (
                "CREATE TABLE t (\"ON CONFLICT IGNORE\" TEXT, [ON CONFLICT IGNORE], `ON CONFLICT IGNORE`)",
                None,
            ),
            ("CREATE TABLE t (a) -- ON CONFLICT IGNORE", None),
            ("CREATE TABLE t (a /* ON CONFLICT IGNORE */)", None),
            ("CREATE TABLE \"ON\" (CONFLICT, IGNORE)", None),
        ] {
            assert_eq!(silent_conflict(definition), expected, "{definition}");
        }
    }
}
