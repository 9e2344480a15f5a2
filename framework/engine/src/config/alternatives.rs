//! Options that users expect from other tools. Their error names the alternative instead of suggesting a typo.

/// Returns what to use instead of an option that this section does not have.
pub(crate) fn instead_of(section: &str, key: &str) -> Option<&'static str> {
    Some(match (kind_of(section), key) {
        ("http", "admin") => {
            "the HTTP endpoints are read-only, so use commands such as pause, resume and reset"
        }
        ("tables", "schema") => {
            "write table = \"schema.table\" for a database schema, or name a schema file in value_schema"
        }
        ("sink", "dead_letters") => "write on_bad_record = \"dead-letter\"",
        ("sink", "transforms") => "use the options of a table mapping, such as columns, when and flatten",
        ("sink", "enable" | "auto" | "fetch" | "session") => {
            "Kafka properties, such as enable.auto.commit, belong in [kafka]"
        }
        ("", "resolve_before_running") => {
            "this file is a draft of import, so resolve each entry and then remove this option"
        }
        _ => return None,
    })
}

/// Returns the kind of a section. `sinks.x` is a sink, and `sinks.x.table` and `sinks.x.tables.<topic>` are
/// tables. A topic name can itself contain dots.
fn kind_of(section: &str) -> &str {
    let mut parts = section.splitn(3, '.');
    match (parts.next(), parts.next(), parts.next()) {
        (Some("sinks"), Some(_), None) => "sink",
        (Some("sinks"), Some(_), Some(rest)) if rest == "table" || rest.starts_with("tables.") => "tables",
        (Some(first), None, None) => first,
        _ => "",
    }
}
