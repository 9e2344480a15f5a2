//! Options that are planned but not implemented. Their error says so, instead of suggesting a typo.

/// The planned options, each as the kind of its section and its name.
const KEYS: &[(&str, &str)] = &[
    ("http", "admin"),
    ("tables", "create"),
    ("tables", "schema"),
    ("sink", "dead_letters"),
    ("sink", "transforms"),
];

/// Returns whether an option of this section is planned.
pub(crate) fn key(section: &str, key: &str) -> bool {
    KEYS.contains(&(kind_of(section), key))
}

/// Returns the kind of a section. `sinks.x` is a sink, and `sinks.x.table` and `sinks.x.tables.<topic>` are
/// tables. A topic name can itself contain dots.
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
