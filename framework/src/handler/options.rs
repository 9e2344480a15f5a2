//! Collects a consumer's options in the form of a configuration file, so that they get the same defaults and
//! checks.

use oncesink_engine::config::{
    Config, Environment, LibrdkafkaValidator, SinkKind, SupportedKindsAndProperties,
};
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

use super::consumer_error::{ConsumerError, ConsumerErrorKind};
use crate::internal::time_zone::SessionZone;

/// The sections of the configuration, and the mistakes that were found while they were collected.
#[derive(Clone, Default)]
pub(super) struct ConsumerOptions {
    pub(super) name: String,
    pub(super) topics: Vec<String>,
    root: Table,
    mistakes: Vec<String>,
}

/// The options that a handler accepts in `target`, besides those of the connection.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TargetOptions {
    /// This option is only validated here. The store applies it.
    #[serde(default, rename = "session_time_zone")]
    _session_time_zone: Option<SessionZone>,
}

impl ConsumerOptions {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    pub(super) fn set(&mut self, path: &[&str], value: impl Serialize) {
        match (Value::try_from(value), slot(&mut self.root, path)) {
            (Ok(value), Some(slot)) => *slot = value,
            (Err(error), _) => self.mistakes.push(format!("{}: {error}", path.join("."))),
            (_, None) => self.mistakes.push(format!("{}: there is no such option", path.join("."))),
        }
    }

    pub(super) fn set_of_sink(&mut self, key: &str, value: impl Serialize) {
        self.set_in("sinks", &self.name.clone(), key, value);
    }

    pub(super) fn set_of_relay(&mut self, key: &str, value: impl Serialize) {
        self.set_in("relays", &format!("{}_outbox", self.name), key, value);
    }

    fn set_in(&mut self, section: &str, name: &str, key: &str, value: impl Serialize) {
        self.set(&Vec::from_iter([section, name].into_iter().chain(key.split('.'))), value);
    }

    pub(super) fn of_sink(&self, key: &str) -> Option<&Value> {
        key.split('.').try_fold(self.root.get("sinks")?.get(&self.name)?, |section, key| section.get(key))
    }

    /// Returns the text of the equivalent file. `database` is the kind of the relay's source.
    pub(super) fn text(&self, database: &str) -> Result<String, ConsumerError> {
        let mut all = self.clone();
        if self.topics.is_empty() || self.of_sink("topics").is_some() {
            all.mistakes.push(format!("sinks.{}.topics: register each topic with Consumer::on", self.name));
        }
        all.set_of_sink("topics", &self.topics);
        if self.root.contains_key("relays") {
            let mut source = self.of_sink("target").and_then(Value::as_table).cloned().unwrap_or_default();
            source.remove("session_time_zone");
            all.set_of_relay("source", source);
            all.set_of_relay("source.kind", database);
        }
        if all.mistakes.is_empty() { Ok(all.root.to_string()) } else { Err(invalid(all.mistakes.join("\n"))) }
    }

    /// Checks the options. The first sink of the result is the consumer, and the second is its relay.
    pub(super) fn parse(&self, kind: SinkKind, database: &'static str) -> Result<Config, ConsumerError> {
        let kinds = [kind, SinkKind { name: database, ..kind }];
        let known = SupportedKindsAndProperties { kafka: &LibrdkafkaValidator, kinds: &kinds };
        let environment = Environment::process().without_overrides();
        let config = Config::parse(&self.text(database)?, "consumer", &environment, &known);
        let config = config.and_then(|config| config.sinks[0].sink_config::<TargetOptions>().map(|_| config));
        let config = config.map_err(|error| invalid(error.without_locations()))?;
        crate::plan::check_schema_files(&config.sinks[0].schemas).map_err(invalid)?;
        Ok(config)
    }
}

fn invalid(message: String) -> ConsumerError {
    ConsumerError::new(ConsumerErrorKind::InvalidOption, message)
}

/// Returns the place of an option, and creates the tables that lead to it.
fn slot<'t>(table: &'t mut Table, path: &[&str]) -> Option<&'t mut Value> {
    let (key, rest) = path.split_first()?;
    let value = table.entry(*key).or_insert_with(|| Table::new().into());
    if rest.is_empty() { Some(value) } else { slot(value.as_table_mut()?, rest) }
}
