//! Keys that are planned and not here yet, so that who reads ahead is told so instead of being sent to look for a typing mistake.

/// The last part of the section (`*` for any) and the key.
const KEYS: &[(&str, &str)] = &[
    ("http", "admin"),
    ("tables", "create"),
    ("tables", "schema"),
    ("sink", "dead_letters"),
    ("sink", "transforms"),
];

/// Whether a key of this section is planned.
pub(crate) fn key(section: &str, key: &str) -> bool {
    KEYS.contains(&(kind_of(section), key))
}

/// `sinks.x` is a sink, `sinks.x.table` and `sinks.x.tables.<topic>` are tables; topics hold dots of their own.
fn kind_of(section: &str) -> &str {
    let mut parts = section.splitn(3, '.');
    match (parts.next(), parts.next(), parts.next()) {
        (Some("sinks"), Some(_), None) => "sink",
        (Some("sinks"), Some(_), Some("target")) => "target",
        (Some("sinks"), Some(_), Some(rest)) if rest == "table" || rest.starts_with("tables.") => "tables",
        (Some(first), None, None) => first,
        _ => "",
    }
}
