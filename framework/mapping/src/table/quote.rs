//! Quotes identifiers as standard SQL does.
//!
//! Invariant: every identifier that a connector puts into a statement passes through [`identifier`].

/// Quotes an identifier. The result is safe for any name, and the database does not change its case.
pub fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Quotes each identifier and joins them with commas.
pub fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    names.into_iter().map(identifier).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_are_doubled() {
        assert_eq!(identifier(r#"a"; DROP TABLE t; --"#), r#""a""; DROP TABLE t; --""#);
        assert_eq!(list(["a", "B.c"]), r#""a", "B.c""#);
    }
}
