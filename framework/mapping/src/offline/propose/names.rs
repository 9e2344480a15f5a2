//! Turns the names of fields and topics into names for SQL and TOML.
//!
//! Invariant: the content of a name is never interpreted. It cannot end a quote, a comment or a line, or
//! refer to a variable or a file.

use std::collections::HashSet;

pub(crate) use crate::config::quoting::toml_key;
pub use crate::config::quoting::toml_string;
use crate::dialect::{BUNDLED, SqlDialect};
use oncesink_engine::internal::path::Path;

/// The maximum length of a name in Postgres, which has the lowest limit.
const BYTES_MAX: usize = 63;

/// The names that are already in use, in lower case because MySQL and SQLite ignore case.
pub(super) struct NameAllocator(HashSet<String>);

impl NameAllocator {
    /// Starts with the names of the database's system columns.
    pub(super) fn for_columns(dialect: &SqlDialect) -> Self {
        Self::without(&[dialect.names.system_columns, dialect.names.avoided_columns].concat())
    }

    fn without(taken: &[impl AsRef<str>]) -> Self {
        Self(taken.iter().map(|name| name.as_ref().to_lowercase()).collect())
    }

    /// Reserves a name unchanged, and returns true, if it is free and valid on every database.
    pub(super) fn reserve(&mut self, name: &str) -> bool {
        let is_odd = |c: char| c.is_control() || c > '\u{ffff}';
        (1..=BYTES_MAX).contains(&name.len())
            && name.trim() == name
            && !name.contains(is_odd)
            && self.0.insert(name.to_lowercase())
    }

    /// Reserves and returns a valid, free name that is similar to this one.
    pub(super) fn reserve_similar(&mut self, name: &str) -> String {
        let words: Vec<&str> = name
            .split(|c: char| !c.is_alphanumeric() || c > '\u{ffff}')
            .filter(|word| !word.is_empty())
            .collect();
        let mut stem = if words.is_empty() { "field".to_owned() } else { words.join("_") };
        stem.truncate(stem.floor_char_boundary(BYTES_MAX - "_1000".len()));
        let stem = stem.trim_end_matches('_');
        let numbered = (2_usize..).map(|nth| format!("{stem}_{nth}"));
        std::iter::once(stem.to_owned()).chain(numbered).find(|name| self.reserve(name)).unwrap_or_default()
    }
}

/// Returns a table name for a topic. It is also valid as a sink name, and is not reserved by oncesink or the
/// database.
pub(super) fn table(topic: &str, taken: &[String], dialect: &SqlDialect) -> String {
    let name = topic.to_lowercase().replace(['.', '-'], "_");
    let system = BUNDLED.into_iter().chain([dialect]).filter_map(|dialect| dialect.names.system_prefix);
    let is_reserved = system.chain(["oncesink_", "kafka_offsets"]).any(|prefix| name.starts_with(prefix));
    let prefix = if is_reserved || !name.starts_with(char::is_alphabetic) { "topic_" } else { "" };
    NameAllocator::without(taken).reserve_similar(&format!("{prefix}{name}"))
}

/// Returns the field path below `value` or `row` as it is written in the configuration, or `None` if the
/// names cannot be written as a path.
pub(super) fn place(root: &str, names: &[String]) -> Option<String> {
    let path = Path::Value(names.to_vec());
    let text = path.to_string();
    (Path::parse(&text) == Ok(path)).then(|| text.replacen("value", root, 1).replace("${", "$${"))
}
