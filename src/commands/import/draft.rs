//! The configuration file that `import` builds.

use std::collections::BTreeMap;

use toml::Value;

/// The lines of a TOML section, in the order in which they were set.
#[derive(Default)]
pub(super) struct TomlSectionLines(String);

impl TomlSectionLines {
    /// Appends `key = value` to the section, and returns that line for the import report.
    pub(super) fn set(&mut self, key: &str, value: impl Into<Value>) -> String {
        let line = format!("{key} = {}", value.into());
        self.0 += &format!("{line}\n");
        line
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.0.lines().any(|line| line.split_once(" = ").is_some_and(|(name, _)| name == key))
    }
}

/// The sections of the configuration file that `import` is building.
#[derive(Default)]
pub(super) struct ConfigDraft {
    pub(super) name: String,
    /// Whether the file is written into a directory, which it shares with other sinks.
    pub(super) is_in_directory: bool,
    pub(super) kind: &'static str,
    /// The schema in which the connector finds a table whose name has none.
    pub(super) schema: String,
    pub(super) kafka: TomlSectionLines,
    pub(super) registry: BTreeMap<String, String>,
    pub(super) sink: TomlSectionLines,
    pub(super) target: TomlSectionLines,
    /// The table name for each topic. A topic of `None` means all topics.
    pub(super) tables: Vec<(Option<String>, String)>,
    /// The mapping options that apply to every table.
    pub(super) rows: TomlSectionLines,
    /// In a table of inserted change events, the column that says whether the event was a delete.
    pub(super) deleted_column: Option<String>,
}

impl ConfigDraft {
    /// Returns the name of the environment variable for a secret that is this sink's own.
    pub(super) fn variable(&self, secret: &str) -> String {
        if self.is_in_directory {
            format!("{}_{secret}", self.name.to_uppercase())
        } else {
            secret.to_owned()
        }
    }

    pub(super) fn text(&self) -> String {
        let Self {
            name,
            kafka: TomlSectionLines(kafka),
            sink: TomlSectionLines(sink),
            target: TomlSectionLines(target),
            rows: TomlSectionLines(rows),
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

/// Formats a name as a single TOML key, with quotes if it needs them.
pub(super) fn key(name: &str) -> String {
    let is_bare = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    if is_bare { name.to_owned() } else { serde_json::Value::from(name).to_string() }
}
