//! Quotes identifiers for MySQL.
//!
//! Invariant: every identifier that this connector puts into a statement goes through [`identifier`].

use oncesink_sql::internal::dialect::MYSQL;

/// Quotes an identifier, which may contain any characters.
pub(crate) fn identifier(name: &str) -> String {
    MYSQL.identifier(name)
}

/// Returns a comma-separated list of quoted identifiers.
pub(crate) fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    names.into_iter().map(identifier).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backticks_are_doubled() {
        assert_eq!(identifier("a`; DROP TABLE t; -- \\"), "`a``; DROP TABLE t; -- \\`");
        assert_eq!(list(["a", "B.c"]), "`a`, `B.c`");
    }
}
