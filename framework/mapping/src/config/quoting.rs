//! Quotes names and texts for a configuration file, or for an option that a message suggests.

use crate::decode::json;

/// Quotes a text as a TOML string. TOML has the escapes of JSON, and also requires one for U+007F.
pub fn toml_string(text: &str) -> String {
    json::string(text).replace('\u{7f}', "\\u007f")
}

/// Quotes a name if it cannot be a bare key of TOML.
pub fn toml_key(name: &str) -> String {
    if name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        name.to_owned()
    } else {
        toml_string(name)
    }
}

/// Returns the line that adds entries to a list option. It repeats the `existing` entries, because it
/// replaces the line that has them.
pub(crate) fn extended_list(option: &str, existing: &[String], added: &[String]) -> String {
    let mut entries = Vec::new();
    for entry in existing.iter().chain(added).map(|entry| toml_string(entry)) {
        if !entries.contains(&entry) {
            entries.push(entry);
        }
    }
    format!("{option} = [{}]", entries.join(", "))
}
