//! The file that is being made.

use std::collections::BTreeMap;

use toml::Value;

/// The lines of a section, in the order in which they were set.
#[derive(Default)]
pub(super) struct Lines(String);

impl Lines {
    /// Gives the line, for a verdict.
    pub(super) fn set(&mut self, key: &str, value: impl Into<Value>) -> String {
        let line = format!("{key} = {}", value.into());
        self.0 += &format!("{line}\n");
        line
    }
}

#[derive(Default)]
pub(super) struct Draft {
    pub(super) name: String,
    pub(super) kind: &'static str,
    pub(super) kafka: Lines,
    pub(super) registry: BTreeMap<String, String>,
    pub(super) sink: Lines,
    pub(super) target: Lines,
    /// The table of each topic, or of all.
    pub(super) tables: Vec<(Option<String>, String)>,
    /// What holds for every table.
    pub(super) rows: Lines,
    /// In a table of inserted change events, the column that says whether the event was a delete.
    pub(super) deleted_column: Option<String>,
}

impl Draft {
    pub(super) fn text(&self) -> String {
        let Self {
            name,
            kafka: Lines(kafka),
            sink: Lines(sink),
            target: Lines(target),
            rows: Lines(rows),
            ..
        } = self;
        let mut text = format!("[kafka]\n{kafka}");
        if !self.registry.is_empty() {
            text += "\n[schema_registry]\n";
            text.extend(
                self.registry.iter().map(|(key, value)| format!("{key} = {}\n", Value::from(value.as_str()))),
            );
        }
        text += &format!("\n[sinks.{name}]\n{sink}\n[sinks.{name}.target]\n{target}");
        for (topic, table) in &self.tables {
            let head = match topic {
                Some(topic) => format!("[sinks.{name}.tables.{}]", key(topic)),
                None => format!("[sinks.{name}.table]"),
            };
            let options = format!("table = {}\n{rows}", Value::from(table.as_str()));
            let Some(column) = self.deleted_column.as_deref().map(key) else {
                text += &format!("\n{head}\n{options}");
                continue;
            };
            for (ops, deleted) in [(r#""d""#, true), (r#"["c", "r", "u", "t"]"#, false)] {
                text += &format!(
                    "\n[{head}]\nwhen = {{ \"value.op\" = {ops} }}\n{options}\
                     columns.{column} = {{ constant = \"{deleted}\" }}\n"
                );
            }
        }
        text
    }
}

/// A name as one key of TOML.
pub(super) fn key(name: &str) -> String {
    let is_bare = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    if is_bare { name.to_owned() } else { serde_json::Value::from(name).to_string() }
}
