//! Merges the layers of the configuration: the file, the environment variables over it and, optionally, the
//! defaults below it. figment merges them and tracks which layer each value came from. The file's layer also
//! tracks line numbers.
//!
//! This module must not know any particular option.

use std::collections::BTreeMap;

use figment::value::{Dict, Map, Num, Tag, Value};
use figment::{Error, Figment, Metadata, Profile, Provider};
use toml::de::{DeTable, DeValue};

use super::error::{ConfigError, ConfigProblems, Location};
use super::files::ConfigFiles;
use super::tree::{self, ConfigNode, ConfigTable};
use super::{environment, text};
use crate::util::environment::Environment;
use crate::util::secret::Secret;

/// The name of the layer with the defaults.
pub(crate) const DEFAULT: &str = "default";
/// The name of the layer with the file's options.
const FILE: &str = "file";
/// The key under which a TOML datetime is stored, because figment has no such type. The toml crate uses the
/// same key for serde.
const TIME: &str = "$__toml_private_datetime";

/// The file and the line of each option's path. A list element has its index as the last part of its path.
pub(super) type OptionLocations = BTreeMap<Vec<String>, Location>;

/// The merged layers of a configuration.
pub(crate) struct ConfigLayers {
    merged: Figment,
    file: String,
    lines: OptionLocations,
}

/// One layer of the configuration. Its name is `file`, `default`, or the name of a variable.
pub(super) struct ConfigLayer {
    pub(super) name: String,
    pub(super) keys: Dict,
}

impl Provider for ConfigLayer {
    fn metadata(&self) -> Metadata {
        Metadata::named(self.name.clone())
    }

    fn data(&self) -> Result<Map<Profile, Dict>, Error> {
        Ok(Profile::Default.collect(self.keys.clone()))
    }
}

impl ConfigLayers {
    /// Parses the files, and merges the environment variables over them.
    pub(crate) fn read(
        files: &ConfigFiles,
        environment: &Environment,
        problems: &mut ConfigProblems,
    ) -> Result<Self, ConfigError> {
        let (keys, lines) = files.merge(problems)?;
        let merged = Figment::from(ConfigLayer { name: FILE.to_owned(), keys });
        let merged = environment::overlay(merged, environment, problems);
        Ok(Self { merged, file: files.name.clone(), lines })
    }

    /// Adds a layer of defaults below the others.
    pub(crate) fn over(self, keys: Dict) -> Self {
        let defaults = ConfigLayer { name: DEFAULT.to_owned(), keys };
        Self { merged: self.merged.join(defaults), ..self }
    }

    /// Returns the merged options as a tree in which every value has its location. References in strings are
    /// resolved, and those that cannot be are added to `problems`.
    pub(crate) fn tree(&self, environment: &Environment, problems: &mut ConfigProblems) -> ConfigTable {
        self.table(keys(&self.merged), &mut Vec::new(), environment, problems)
    }

    fn table(
        &self,
        keys: Dict,
        path: &mut Vec<String>,
        environment: &Environment,
        problems: &mut ConfigProblems,
    ) -> ConfigTable {
        let mut table = ConfigTable::new();
        for (key, value) in keys {
            path.push(key.clone());
            table.extend(self.node(value, path, environment, problems).map(|node| (key, node)));
            path.pop();
        }
        table
    }

    fn node(
        &self,
        value: Value,
        path: &mut Vec<String>,
        environment: &Environment,
        problems: &mut ConfigProblems,
    ) -> Option<ConfigNode> {
        let at = self.place(&value, path);
        let shown = path.join(".");

        let value = match value {
            Value::String(_, text) => match Secret::resolve(&text, environment) {
                Ok(text) => tree::Value::Text(text),
                Err(message) if at.is_variable() => {
                    problems.add(&at, message);
                    return None;
                }
                Err(message) => {
                    problems.add_invalid(&at, &shown, message);
                    return None;
                }
            },
            Value::Char(_, character) => tree::Value::Text(Secret::literal(character)),
            Value::Bool(_, boolean) => tree::Value::Boolean(boolean),
            Value::Num(_, Num::I64(number)) => tree::Value::Integer(number),
            Value::Num(_, number) => tree::Value::Float(number.to_f64().unwrap_or(f64::NAN)),
            Value::Empty(..) => return None,
            Value::Dict(_, keys) => match keys.get(TIME).and_then(Value::as_str) {
                Some(time) => tree::Value::Time(time.to_owned()),
                None => tree::Value::Table(self.table(keys, path, environment, problems)),
            },
            Value::Array(_, items) => {
                let mut list = Vec::with_capacity(items.len());
                for (nth, item) in items.into_iter().enumerate() {
                    path.push(nth.to_string());
                    let node = self.node(item, path, environment, problems);
                    path.pop();
                    list.extend(node.map(|node| ConfigNode { path: shown.clone(), ..node }));
                }
                tree::Value::List(list)
            }
        };

        Some(ConfigNode { at, path: shown, value })
    }

    /// Returns where a value was written. A section that is in the file has that location even if a variable
    /// sets one of its options.
    fn place(&self, value: &Value, path: &[String]) -> Location {
        let layer = self.merged.get_metadata(value.tag()).map_or(FILE, |metadata| &*metadata.name);
        let line = self.lines.get(path);
        match (layer, line) {
            (_, Some(line)) if layer == FILE || value.as_dict().is_some() => line.clone(),
            (FILE, _) => Location::file(&self.file),
            (DEFAULT, _) => Location::line(DEFAULT, 0),
            (variable, _) => Location::variable(variable),
        }
    }
}

/// Returns the merged options that figment holds.
pub(super) fn keys(merged: &Figment) -> Dict {
    let mut profiles = merged.data().unwrap_or_default();
    profiles.remove(&Profile::Default).unwrap_or_default()
}

/// Parses TOML into figment values, and records the line of each option.
pub(super) fn parse(
    text: &str,
    file: &str,
    problems: &mut ConfigProblems,
) -> Result<(Dict, OptionLocations), ConfigError> {
    let starts: Vec<usize> = text.match_indices('\n').map(|(at, _)| at + 1).collect();
    let line = |offset: usize| 1 + starts.partition_point(|start| *start <= offset);
    let root = DeTable::parse(text).map_err(|error| {
        let at =
            error.span().map_or_else(|| Location::file(file), |span| Location::line(file, line(span.start)));
        let message = error.span().and_then(|span| text::explain_lookalike(text, span.start));
        let message = message.unwrap_or_else(|| error.message().lines().collect::<Vec<_>>().join(", "));
        ConfigError::one(&at, format!("invalid TOML: {message}"))
    })?;
    let mut reader = TomlConverter { file, line: &line, lines: OptionLocations::new(), problems };
    let keys = reader.table(root.get_ref(), &mut Vec::new());
    Ok((keys, reader.lines))
}

/// Converts parsed TOML to figment values, and records their line numbers.
struct TomlConverter<'r> {
    file: &'r str,
    line: &'r dyn Fn(usize) -> usize,
    lines: OptionLocations,
    problems: &'r mut ConfigProblems,
}

impl TomlConverter<'_> {
    fn table(&mut self, table: &DeTable<'_>, path: &mut Vec<String>) -> Dict {
        let mut keys = Dict::new();
        for (key, value) in table {
            let name = key.get_ref().to_string();
            path.push(name.clone());
            let line = (self.line)(key.span().start);
            keys.extend(self.value(value.get_ref(), line, path).map(|value| (name, value)));
            path.pop();
        }
        keys
    }

    fn value(&mut self, value: &DeValue<'_>, line: usize, path: &mut Vec<String>) -> Option<Value> {
        self.lines.insert(path.clone(), Location::line(self.file, line));
        Some(match value {
            DeValue::String(text) => Value::from(text.as_ref()),
            DeValue::Integer(number) => {
                match i64::from_str_radix(&number.as_str().replace('_', ""), number.radix()) {
                    Ok(number) => Value::from(number),
                    Err(_) => {
                        let message = format!("{} is out of range", number.as_str());
                        self.problems.add_invalid(&Location::line(self.file, line), &path.join("."), message);
                        return None;
                    }
                }
            }
            DeValue::Float(number) => {
                Value::from(number.as_str().replace('_', "").parse::<f64>().unwrap_or(f64::NAN))
            }
            DeValue::Boolean(boolean) => Value::from(*boolean),
            DeValue::Datetime(time) => {
                Value::Dict(Tag::Default, [(TIME.to_owned(), Value::from(time.to_string()))].into())
            }
            DeValue::Array(items) => {
                let mut list = Vec::with_capacity(items.len());
                for item in items.iter() {
                    path.push(list.len().to_string());
                    let line = (self.line)(item.span().start);
                    list.extend(self.value(item.get_ref(), line, path));
                    path.pop();
                }
                Value::Array(Tag::Default, list)
            }
            DeValue::Table(table) => Value::Dict(Tag::Default, self.table(table, path)),
        })
    }
}
