//! Reads one section of the configuration option by option. Any option that is left over is reported as
//! unknown.
//!
//! Invariant: an error never stops the reading. It is added to the list, and the default is used instead.

use std::time::Duration;

use super::alternatives;
use super::error::{ConfigProblems, Location, hint};
use super::tree::{ConfigNode, ConfigTable, Value};
use crate::util::secret::Secret;
use crate::util::units;

/// Reads the options of one configuration section, and collects their errors.
pub(crate) struct SectionReader<'p> {
    pub(crate) path: String,
    pub(crate) at: Location,
    table: ConfigTable,
    known: Vec<&'static str>,
    pub(crate) problems: &'p mut ConfigProblems,
}

impl<'p> SectionReader<'p> {
    /// Starts to read a node as a section. If it is not a table, an error is recorded and the section is
    /// empty.
    pub(crate) fn new(node: ConfigNode, problems: &'p mut ConfigProblems) -> Self {
        let ConfigNode { at, path, value } = node;
        let table = match value {
            Value::Table(table) => table,
            other => {
                problems.add_invalid(&at, &path, format!("expected a table, found {}", other.kind()));
                ConfigTable::new()
            }
        };
        Self { path, at, table, known: Vec::new(), problems }
    }

    /// Removes an option and returns its node, for the caller to parse.
    pub(crate) fn take(&mut self, key: &'static str) -> Option<ConfigNode> {
        self.known.push(key);
        self.table.remove(key)
    }

    /// Removes an option and parses it. An error is recorded with the option's location and path.
    pub(crate) fn optional<T>(
        &mut self,
        key: &'static str,
        read: impl FnOnce(&ConfigNode) -> Result<T, String>,
    ) -> Option<T> {
        let node = self.take(key)?;
        match read(&node) {
            Ok(value) => Some(value),
            Err(message) => {
                self.problems.add_invalid(&node.at, &node.path, node.hidden_in(message));
                None
            }
        }
    }

    /// Removes an option and parses it, and records an error if it is missing.
    pub(crate) fn required<T>(
        &mut self,
        key: &'static str,
        example: &str,
        read: impl FnOnce(&ConfigNode) -> Result<T, String>,
    ) -> Option<T> {
        if !self.table.contains_key(key) {
            self.known.push(key);
            if self.problems.is_invalid(&format!("{}.{key}", self.path)) {
                return None;
            }
            self.problems.add(
                &self.at,
                format!(
                    "option {key:?} is missing in [{}]; write for instance: {key} = {example}",
                    self.path
                ),
            );
            return None;
        }
        self.optional(key, read)
    }

    /// Returns whether an option is set and has not been removed yet.
    pub(crate) fn has(&self, key: &str) -> bool {
        self.table.contains_key(key)
    }

    /// Returns the location of an option that has not been removed yet, or else that of the section.
    pub(crate) fn location_of(&self, key: &str) -> Location {
        self.table.get(key).map_or_else(|| self.at.clone(), |node| node.at.clone())
    }

    /// Removes and returns all unread options, for another reader to parse.
    pub(crate) fn rest(&mut self) -> ConfigTable {
        std::mem::take(&mut self.table)
    }

    /// Reports every unread option as unknown.
    pub(crate) fn finish(self) {
        for (key, node) in &self.table {
            self.problems.add(&node.at, unknown(key, &self.path, &self.known));
        }
    }
}

/// Returns the error message for an unknown option.
pub(crate) fn unknown(key: &str, section: &str, known: &[&str]) -> String {
    let place = if section.is_empty() { "at the top level".to_owned() } else { format!("in [{section}]") };
    if let Some(alternative) = alternatives::instead_of(section, key) {
        return format!("unknown option {key:?} {place}; {alternative}");
    }
    if section.ends_with(".target") {
        // Suggest the sink's own options and those of the connection. The table options belong in other
        // sections.
        let own = known.iter().filter(|key| !matches!(**key, "table" | "tables"));
        let all: Vec<&str> = own.copied().chain(super::target::KEYS).collect();
        return format!("unknown option {key:?} {place}{}", hint(key, &all));
    }
    format!("unknown option {key:?} {place}{}", hint(key, known))
}

/// Reads a string, with its references resolved.
pub(crate) fn text(node: &ConfigNode) -> Result<&str, String> {
    secret(node).map(Secret::expose)
}

/// Reads a string as a secret, which keeps its template.
pub(crate) fn secret(node: &ConfigNode) -> Result<&Secret, String> {
    match &node.value {
        Value::Text(text) => Ok(text),
        other => Err(format!("expected a string, found {}", other.kind())),
    }
}

/// Reads a string that must not be empty.
pub(crate) fn non_empty(node: &ConfigNode) -> Result<&str, String> {
    match text(node)? {
        "" => Err("must not be empty".to_owned()),
        text => Ok(text),
    }
}

/// Reads an integer within the given bounds.
pub(crate) fn integer(node: &ConfigNode, least: i64, most: i64) -> Result<i64, String> {
    let number = match &node.value {
        Value::Integer(number) => *number,
        Value::Text(text) if node.at.is_variable() => text
            .expose()
            .replace('_', "")
            .parse()
            .map_err(|_| format!("{:?} is not a whole number", text.template()))?,
        other => return Err(format!("expected a whole number, found {}", other.kind())),
    };
    if (least..=most).contains(&number) {
        Ok(number)
    } else {
        Err(format!("{number} is out of range; the allowed range is {least} to {most}"))
    }
}

/// Reads a boolean.
pub(crate) fn boolean(node: &ConfigNode) -> Result<bool, String> {
    match &node.value {
        Value::Boolean(boolean) => Ok(*boolean),
        Value::Text(text) if node.at.is_variable() => {
            text.expose().parse().map_err(|_| format!("{:?} is neither true nor false", text.template()))
        }
        other => Err(format!("expected true or false, found {}", other.kind())),
    }
}

/// Reads a duration within the given bounds.
pub(crate) fn duration(node: &ConfigNode, least: Duration, most: Duration) -> Result<Duration, String> {
    let example = if most < Duration::from_secs(20) { "\"20 ms\"" } else { "\"20 s\"" };
    let duration = with_unit(node, units::duration, example)?;
    if (least..=most).contains(&duration) {
        return Ok(duration);
    }
    let [asked, least, most] = [duration, least, most].map(units::show_duration);
    Err(format!("{asked} is out of range; the allowed range is {least} to {most}"))
}

/// Reads a size in bytes within the given bounds.
pub(crate) fn bytes(node: &ConfigNode, least: u64, most: u64) -> Result<u64, String> {
    let size = with_unit(node, units::bytes, "\"4 MiB\"")?;
    if (least..=most).contains(&size) {
        return Ok(size);
    }
    let [asked, least, most] = [size, least, most].map(units::show_bytes);
    Err(format!("{asked} is out of range; the allowed range is {least} to {most}"))
}

fn with_unit<T>(
    node: &ConfigNode,
    read: impl FnOnce(&str) -> Result<T, String>,
    example: &str,
) -> Result<T, String> {
    match &node.value {
        Value::Integer(number) => Err(format!("{number} has no unit; write for instance {example}")),
        _ => read(text(node)?),
    }
}

/// Reads a string that must be one of `words`.
pub(crate) fn word<'w>(node: &ConfigNode, words: &[&'w str]) -> Result<&'w str, String> {
    let text = text(node)?;
    if let Some(word) = words.iter().find(|word| **word == text) {
        return Ok(word);
    }
    Err(format!("unknown value {text:?}{}", hint(text, words)))
}

/// Reads a list of strings. In a variable, the list is either separated by commas or written as in TOML, such
/// as `["a", "^b{1,2}"]`.
pub(crate) fn strings(node: &ConfigNode) -> Result<Vec<(Location, String)>, String> {
    match &node.value {
        Value::List(items) => items
            .iter()
            .map(|item| {
                Ok((item.at.clone(), text(item).map_err(|e| format!("in the list: {e}"))?.to_owned()))
            })
            .collect(),
        Value::Text(text) if node.at.is_variable() => {
            Ok(listed(text.expose())?.into_iter().map(|item| (node.at.clone(), item)).collect())
        }
        other => Err(format!("expected a list of strings, found {}", other.kind())),
    }
}

/// Splits the text of a variable into the elements of a list.
pub(crate) fn listed(text: &str) -> Result<Vec<String>, String> {
    if text.trim_start().starts_with('[') {
        // A TOML list can only be parsed as the value of a key.
        let written =
            toml::from_str::<std::collections::BTreeMap<String, Vec<String>>>(&format!("list = {text}"));
        let mut list = written.map_err(|_| {
            "a value that begins with [ must be a TOML list of strings, such as [\"a\", \"b\"]".to_owned()
        })?;
        return Ok(list.remove("list").unwrap_or_default());
    }
    Ok(text.split(',').map(|item| item.trim().to_owned()).filter(|item| !item.is_empty()).collect())
}
