//! Prints the effective configuration: the file, the environment variables and the defaults, with the source
//! of each value.
//!
//! Invariants: the output can be parsed again and has the same meaning, except that secrets are replaced with
//! `***`. A secret from a file or a variable is shown as its reference. No secret is ever printed.

use std::collections::BTreeMap;
use std::path::Path;

use figment::value::Dict;

use super::error::{ConfigError, ConfigProblems, Location};
use super::files::ConfigFiles;
use super::layers::{self, ConfigLayers, DEFAULT};
use super::redact::redacted;
use super::relay::RELAY_REFERENCE;
use super::tree::{ConfigNode, ConfigTable, Value};
use super::{
    Config, Environment, REFERENCE, SinkKind, SinkSection, SupportedKindsAndProperties, kafka, section,
};
use crate::model::settings::defaults::MEMORY;
use crate::util::secret::Secret;
use crate::util::units::{show_bytes, show_duration};

/// One option of the effective configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct ResolvedOption {
    /// The option's sections and name, such as `["sinks", "orders", "batch", "rows"]`.
    pub path: Vec<String>,
    /// The value, with secrets redacted.
    pub value: serde_json::Value,
    /// The source of the value: a file and line, an environment variable, or `default`.
    pub from: String,
    toml: String,
    /// The comment that is printed after the value. It is empty for a value from the file.
    remark: String,
}

/// The effective configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct ResolvedConfig {
    keys: Vec<ResolvedOption>,
}

impl ResolvedConfig {
    /// Reads a configuration file and applies the environment variables, as [`Config::load`] does.
    ///
    /// # Errors
    /// Fails like [`Config::load`], so only a valid configuration is shown.
    pub fn load(
        path: &Path,
        environment: &Environment,
        known: &SupportedKindsAndProperties<'_>,
    ) -> Result<Self, ConfigError> {
        Self::parse_files(&ConfigFiles::read(path)?, environment, known)
    }

    /// Resolves the text of a configuration. `name` is the file's name in messages.
    ///
    /// # Errors
    /// Fails like [`Config::parse`].
    pub fn parse(
        text: &str,
        name: &str,
        environment: &Environment,
        known: &SupportedKindsAndProperties<'_>,
    ) -> Result<Self, ConfigError> {
        Self::parse_files(&ConfigFiles::of_text(text, name), environment, known)
    }

    /// Does the same as [`ResolvedConfig::parse`] for files that have been read.
    ///
    /// # Errors
    /// Fails like [`Config::parse`].
    pub fn parse_files(
        files: &ConfigFiles,
        environment: &Environment,
        known: &SupportedKindsAndProperties<'_>,
    ) -> Result<Self, ConfigError> {
        let config = Config::parse_files(files, environment, known, false)?;

        let (nobody, mut problems) = (Environment::default(), ConfigProblems::default());
        let examples = [REFERENCE, RELAY_REFERENCE].concat();
        let (reference, _) = layers::parse(&examples, DEFAULT, &mut problems)?;
        let layers =
            ConfigLayers::read(files, environment, &mut problems)?.over(defaults(reference, &config));
        let root = layers.tree(environment, &mut problems);
        let reference =
            ConfigLayers::read(&ConfigFiles::of_text(&examples, DEFAULT), &nobody, &mut problems)?
                .tree(&nobody, &mut problems);

        let mut keys = Vec::new();
        let mut printer = ResolvedPrinter { reference: &reference, kinds: known.kinds, keys: &mut keys };
        printer.kafka(table_in(&root, &["kafka"]).clone(), &config);
        printer.section(&["schema_registry"], table_in(&root, &["schema_registry"]));
        printer.section(&["http"], table_in(&root, &["http"]));
        for sink in &config.sinks {
            let [top, _] = sink.keys_in_file();
            printer.section(&[top, &sink.name], table_in(&root, &[top, &sink.name]));
        }

        note_shared_memory(&mut keys, &config);
        Ok(Self { keys })
    }

    /// Returns all options, in the order of their sections.
    pub fn keys(&self) -> &[ResolvedOption] {
        &self.keys
    }

    /// Adds a remark to an option about something else that affects it, such as a variable that a driver
    /// reads.
    pub fn remark(&mut self, path: &[&str], remark: &str) {
        for key in self.keys.iter_mut().filter(|key| key.path == path) {
            key.from = format!("{}; {remark}", key.from);
            key.remark =
                if key.remark.is_empty() { remark.to_owned() } else { format!("{}; {remark}", key.remark) };
        }
    }

    /// Returns whether this option has its default because nothing sets it.
    pub fn is_default(&self, path: &[&str]) -> bool {
        self.keys.iter().any(|key| key.path == path && key.from == DEFAULT)
    }

    /// Formats the configuration as a TOML file that the command can read.
    pub fn toml(&self) -> String {
        let mut text = String::from(
            "# Secrets are shown as ***. Options without a comment come from the configuration file.\n",
        );

        let mut section: &[String] = &[];
        for key in &self.keys {
            let Some((name, parents)) = key.path.split_last() else { continue };
            if parents != section {
                section = parents;
                let path: Vec<String> = section.iter().map(|part| toml_key(part)).collect();
                text.push_str(&format!("\n[{}]\n", path.join(".")));
            }

            // A dotted librdkafka property needs no quotes, unless its name is a prefix of another or the
            // other way round.
            let begins =
                |one: &str, other: &str| other.strip_prefix(one).is_some_and(|rest| rest.starts_with('.'));
            let same = self.keys.iter().filter(|other| other.path.starts_with(parents));
            let mut others = same.filter_map(|other| other.path.last());
            let bare =
                parents == ["kafka"] && !others.any(|other| begins(name, other) || begins(other, name));
            let name = if bare { name.clone() } else { toml_key(name) };

            let line = format!("{name} = {}", key.toml);
            text.push_str(&if key.remark.is_empty() { line } else { format!("{line:<40} # {}", key.remark) });
            text.push('\n');
        }

        text
    }
}

/// Says where the default of `memory` is only an upper limit. A file that sets it would lift the budget.
fn note_shared_memory(keys: &mut [ResolvedOption], config: &Config) {
    let sinks = config.sinks.iter().filter(|sink| sink.shares_memory()).count();
    if sinks <= 1 {
        return;
    }
    for key in keys.iter_mut().filter(|key| key.from == DEFAULT) {
        if matches!(key.path.as_slice(), [_, _, name] if name == "memory") {
            key.remark = format!("{DEFAULT}; without this line, {sinks} sinks share {}", show_bytes(MEMORY));
        }
    }
}

fn table_in<'t>(root: &'t ConfigTable, path: &[&str]) -> &'t ConfigTable {
    static NONE: ConfigTable = ConfigTable::new();
    path.iter().fold(root, |table, key| match table.get(*key).map(|node| &node.value) {
        Some(Value::Table(inner)) => inner,
        _ => &NONE,
    })
}

/// Returns the defaults for this configuration. They come from the reference, with a copy of its example for
/// each sink, and include the defaults that depend on other options.
fn defaults(mut reference: Dict, config: &Config) -> Dict {
    reference.remove("kafka");
    if let Some(wait) = config.sinks.iter().find_map(|sink| sink.schemas.unknown_schema_wait()) {
        let keys = Dict::from([("unknown_schema_wait".to_owned(), show_duration(wait).into())]);
        reference.insert("schema_registry".to_owned(), keys.into());
    }

    let sinks = reference.remove("sinks").and_then(figment::value::Value::into_dict).unwrap_or_default();
    let example = sinks.get("example").and_then(figment::value::Value::as_dict).cloned().unwrap_or_default();
    let of_sink = |sink: &SinkSection| {
        let mut keys = example.clone();
        keys.retain(|key, _| !["topics", "table", "tables"].contains(&key.as_str()));
        keys.insert("group".to_owned(), sink.group.as_str().into());
        keys.insert("mirror_offsets".to_owned(), sink.mirror_offsets.into());
        if let Some(dedupe) = &sink.dedupe {
            keys.insert("dedupe_for".to_owned(), show_duration(dedupe.window).into());
        }
        keys.insert("memory".to_owned(), show_bytes(sink.memory).into());
        keys.insert("writers".to_owned(), i64::try_from(sink.writers).unwrap_or(i64::MAX).into());
        if let Some(figment::value::Value::Dict(_, batch)) = keys.get_mut("batch") {
            batch.insert("bytes".to_owned(), show_bytes(sink.batch.bytes).into());
            batch.insert("interval".to_owned(), show_duration(sink.batch_interval).into());
            batch.insert("linger".to_owned(), show_duration(sink.batch.linger).into());
        }
        if sink.target.cluster().is_some() {
            keys.remove("target");
        }
        (sink.name.clone(), figment::value::Value::from(keys))
    };

    let (relays, sinks): (Vec<_>, Vec<_>) = config.sinks.iter().partition(|sink| sink.relay.is_some());
    let of_relay = reference.remove("relays").and_then(|relays| relays.find("example"));
    let relays: Dict =
        relays.iter().filter_map(|relay| Some((relay.name.clone(), of_relay.clone()?))).collect();
    reference.insert("relays".to_owned(), relays.into());

    let sinks: Dict = sinks.into_iter().map(of_sink).collect();
    reference.insert("sinks".to_owned(), sinks.into());
    reference
}

struct ResolvedPrinter<'r> {
    reference: &'r ConfigTable,
    kinds: &'r [SinkKind],
    keys: &'r mut Vec<ResolvedOption>,
}

impl ResolvedPrinter<'_> {
    fn kafka(&mut self, given: ConfigTable, config: &Config) {
        let mut flat: BTreeMap<String, ConfigNode> = BTreeMap::new();
        kafka::flatten(given, "", &mut |name, node| {
            let known = flat.get(&name).is_some_and(|other| other.at.is_variable());
            if !known {
                flat.insert(name, node);
            }
        });

        // A variable may set the brokers under another of their names, and then overrides the file.
        let aliases: Vec<String> = flat.keys().filter(|name| kafka::is_brokers(name)).cloned().collect();
        let variable = aliases.iter().any(|name| flat.get(name).is_some_and(|node| node.at.is_variable()));
        flat.retain(|name, node| !variable || !kafka::is_brokers(name) || node.at.is_variable());

        for (name, value) in &config.kafka.properties {
            if !flat.contains_key(name) && !kafka::is_brokers(name) {
                let at = Location::line(DEFAULT, 0);
                let value = Value::Text(value.clone());
                flat.insert(name.clone(), ConfigNode { at, path: name.clone(), value });
            }
        }

        let mut names: Vec<&String> = flat.keys().collect();
        names.sort_by_key(|name| !kafka::is_brokers(name));
        for name in names {
            self.key(&["kafka"], name, &flat[name]);
        }
    }

    /// Adds a section's options and then its subsections. They are sorted in the order of the reference, and
    /// then of the file.
    fn section(&mut self, path: &[&str], section: &ConfigTable) {
        let mut nodes: Vec<(&String, &ConfigNode)> = section.iter().collect();
        nodes.sort_by_key(|(key, node)| {
            let known = self.example(path, key).map(|known| known.at.clone());
            (known.is_none(), known.unwrap_or_else(|| node.at.clone()))
        });
        for (key, node) in &nodes {
            if !matches!(node.value, Value::Table(_)) {
                self.key(path, key, node);
            }
        }
        for (key, node) in nodes {
            if let Value::Table(inner) = &node.value {
                self.section(&[path, &[key]].concat(), inner);
            }
        }
    }

    fn key(&mut self, path: &[&str], key: &str, node: &ConfigNode) {
        let value = self.typed(path, key, node);
        let (from, remark) = match &node.at {
            at if at.is_line_of(DEFAULT) => (DEFAULT.to_owned(), DEFAULT.to_owned()),
            at if at.is_variable() => (at.to_string(), format!("from {at}")),
            at => (at.to_string(), String::new()),
        };
        // Any header may carry a credential, whatever its name is.
        let shown_as = if path == ["schema_registry", "headers"] { "secret" } else { key };
        self.keys.push(ResolvedOption {
            path: path.iter().copied().chain([key]).map(str::to_owned).collect(),
            value: json(shown_as, &value, self.kinds),
            from,
            toml: toml_value(shown_as, &value, self.kinds),
            remark,
        });
    }

    /// Returns an option's entry in the reference. The options of a sink are looked up in its example.
    fn example(&self, path: &[&str], key: &str) -> Option<&ConfigNode> {
        let mut path = path.to_vec();
        if let ["sinks" | "relays", name, ..] = path.as_mut_slice() {
            *name = "example";
        }
        if let ["sinks", _, "tables", ..] = path.as_slice() {
            path = vec!["sinks", "example", "table"];
        }
        table_in(self.reference, &path).get(key)
    }

    /// Converts the text of a variable to the number, boolean or list that a file would have for this option.
    fn typed(&self, path: &[&str], key: &str, node: &ConfigNode) -> Value {
        let Value::Text(text) = &node.value else { return node.value.clone() };
        let is_registry = path.first() == Some(&"schema_registry");
        if !node.at.is_variable() || path == ["kafka"] || (is_registry && key != "ignore_rules") {
            return node.value.clone();
        }

        let written = text.expose().trim();
        let is_list = matches!(key, "topics" | "key" | "ignore_rules") || written.starts_with('[');
        match self.example(path, key).map(|known| &known.value) {
            Some(Value::Text(_)) => node.value.clone(),
            Some(Value::Integer(_)) => integer(written).unwrap_or_else(|| node.value.clone()),
            _ if is_list => match section::listed(written) {
                Ok(items) => Value::List(
                    items
                        .into_iter()
                        .map(|item| ConfigNode { value: Value::Text(Secret::literal(item)), ..node.clone() })
                        .collect(),
                ),
                Err(_) => node.value.clone(),
            },
            Some(_) => node.value.clone(),
            None => match written {
                "true" => Value::Boolean(true),
                "false" => Value::Boolean(false),
                // A password such as 00123 is not a number.
                digits if digits.starts_with('0') && digits.len() > 1 => node.value.clone(),
                _ if matches!(key, "url" | "password" | "kind" | "offsets") => node.value.clone(),
                digits => integer(digits).unwrap_or_else(|| node.value.clone()),
            },
        }
    }
}

fn integer(text: &str) -> Option<Value> {
    text.replace('_', "").parse().ok().map(Value::Integer)
}

fn json(key: &str, value: &Value, kinds: &[SinkKind]) -> serde_json::Value {
    match value {
        Value::Text(text) => redacted(key, text, kinds).into(),
        Value::Integer(number) => (*number).into(),
        Value::Float(number) => (*number).into(),
        Value::Boolean(boolean) => (*boolean).into(),
        Value::Time(time) => time.as_str().into(),
        Value::List(items) => items.iter().map(|item| json(key, &item.value, kinds)).collect(),
        Value::Table(table) => {
            let entries = table.iter().map(|(key, node)| (key.clone(), json(key, &node.value, kinds)));
            serde_json::Value::Object(entries.collect())
        }
    }
}

fn toml_value(key: &str, value: &Value, kinds: &[SinkKind]) -> String {
    match value {
        Value::Text(text) => toml_text(&redacted(key, text, kinds)),
        Value::Integer(number) => number.to_string(),
        Value::Float(number) => toml::Value::Float(*number).to_string(),
        Value::Boolean(boolean) => boolean.to_string(),
        Value::Time(time) => time.clone(),
        Value::List(items) => {
            let items: Vec<String> = items.iter().map(|item| toml_value(key, &item.value, kinds)).collect();
            format!("[{}]", items.join(", "))
        }
        Value::Table(table) => {
            let entries: Vec<String> = table
                .iter()
                .map(|(key, node)| format!("{} = {}", toml_key(key), toml_value(key, &node.value, kinds)))
                .collect();
            format!("{{ {} }}", entries.join(", "))
        }
    }
}

/// Quotes a string on a single line, so that a comment can follow it.
fn toml_text(text: &str) -> String {
    let mut quoted = String::from("\"");
    for character in text.chars() {
        match character {
            '"' => quoted.push_str("\\\""),
            '\\' => quoted.push_str("\\\\"),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            '\t' => quoted.push_str("\\t"),
            control if control.is_control() => quoted.push_str(&format!("\\u{:04X}", u32::from(control))),
            other => quoted.push(other),
        }
    }
    quoted.push('"');
    quoted
}

fn toml_key(key: &str) -> String {
    let bare = !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'));
    if bare { key.to_owned() } else { toml_text(key) }
}
