//! Quotes names and texts for a configuration file, or for an option that a message suggests.

use serde_json::Value;

use crate::decode::json;

/// Quotes a text as a TOML string. TOML has the escapes of JSON, and also requires one for U+007F.
pub fn toml_string(text: &str) -> String {
    json::string(text).replace('\u{7f}', "\\u007f")
}

/// Like [`toml_string`], for a text in which `${` must not stand for an environment variable.
pub(crate) fn literal_string(text: &str) -> String {
    toml_string(&text.replace("${", "$${"))
}

/// Quotes a name if it cannot be a bare key of TOML.
pub fn toml_key(name: &str) -> String {
    if name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
        name.to_owned()
    } else {
        toml_string(name)
    }
}

/// Writes a value of the configuration as TOML, on one line.
pub(crate) fn toml_value(value: &Value) -> String {
    match value {
        Value::String(text) => toml_string(text),
        Value::Array(elements) => format!("[{}]", Vec::from_iter(elements.iter().map(toml_value)).join(", ")),
        Value::Object(members) => {
            let members =
                members.iter().map(|(name, value)| format!("{} = {}", toml_key(name), toml_value(value)));
            format!("{{ {} }}", Vec::from_iter(members).join(", "))
        }
        scalar => scalar.to_string(),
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
