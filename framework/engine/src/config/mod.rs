//! Loads the configuration from its files and the environment variables, and reports every error with its
//! location.
//!
//! figment first merges the file and the variables. The result becomes a tree whose values have their line
//! numbers. The sections are then read option by option, and finally the rules that span several options are
//! checked. Every default is listed in [`REFERENCE`], which a test compares with the code.
//!
//! This module must not open a connection, or print a value that may be a secret.
//!
//! figment's own extraction is not used, because it stops at the first error.

pub(crate) mod address;
mod alternatives;
mod choice;
pub(crate) mod copies;
mod de;
mod environment;
mod error;
pub(crate) mod files;
mod handover;
mod http;
mod kafka;
mod layers;
mod librdkafka;
mod limits;
mod located;
mod loops;
pub(crate) mod other_cluster;
mod redact;
mod registry;
pub(crate) mod relay;
pub(crate) mod resolved;
mod rules;
mod schema_files;
mod section;
mod settings;
pub(crate) mod sink;
mod target;
#[cfg(test)]
mod tests;
mod text;
mod tree;
mod validate;
pub(crate) mod with_topics;

use std::path::Path;

pub use choice::{ONE_WRITER, OptionalFeature};
pub use error::ConfigError;
pub(crate) use handover::handover_conflict;
pub use http::HttpSection;
pub use kafka::{KafkaPropertyValidator, KafkaSection, RefusedProperty};
pub use librdkafka::LibrdkafkaValidator;
pub use located::Located;
pub use relay::RelaySection;
pub(crate) use settings::SinkConfig;
pub(crate) use sink::NONE_NEEDS_NAMES;
pub use sink::{BatchSection, SinkSection};
pub use target::{Durability, SinkKind, TargetSection};

pub use crate::model::settings::{BadRecordsMax, GroupProtocol, OnBadRecord, OnExpired};
pub use crate::util::environment::Environment;
pub use crate::util::secret::Secret;
pub(crate) use crate::util::spelling::nearest;

use error::{ConfigProblems, Location};
use files::ConfigFiles;
use layers::ConfigLayers;
use section::SectionReader;
use tree::{ConfigNode, ConfigTable, Value};

/// A commented TOML file that lists every option with its default and its meaning.
pub const REFERENCE: &str = include_str!("reference.toml");

/// The Kafka properties and sink kinds that a program supports, which the configuration is checked against.
#[derive(Clone, Copy)]
pub struct SupportedKindsAndProperties<'a> {
    /// The validator for librdkafka's properties.
    pub kafka: &'a dyn KafkaPropertyValidator,
    /// The kinds of sinks.
    pub kinds: &'a [SinkKind],
}

/// The configuration of a process.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// The `[kafka]` section.
    pub kafka: KafkaSection,
    /// The `[http]` section.
    pub http: HttpSection,
    /// The `[sinks.<name>]` sections sorted by name, followed by the [relays](SinkSection::relay). There is
    /// at least one entry.
    pub sinks: Vec<SinkSection>,
}

impl Config {
    /// Reads a configuration file, or all TOML files of a directory, and applies the environment variables.
    ///
    /// # Errors
    /// Returns all errors that can be found in one pass, one per line.
    pub fn load(
        path: &Path,
        environment: &Environment,
        known: &SupportedKindsAndProperties<'_>,
    ) -> Result<Self, ConfigError> {
        Self::parse_files(&ConfigFiles::read(path)?, environment, known, false)
    }

    /// Reads the text of a file. Use this to parse a file more than once, because it may be a pipe.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is neither valid UTF-8 nor UTF-16 with a byte order mark.
    pub fn text(path: &Path) -> Result<String, ConfigError> {
        text::read(path)
    }

    /// Parses the text of a configuration, and applies the environment variables over it. `name` is the
    /// file's name in messages.
    ///
    /// # Errors
    /// Fails like [`Config::load`].
    pub fn parse(
        text: &str,
        name: &str,
        environment: &Environment,
        known: &SupportedKindsAndProperties<'_>,
    ) -> Result<Self, ConfigError> {
        Self::parse_files(&ConfigFiles::of_text(text, name), environment, known, false)
    }

    /// Parses like [`Config::parse`]. With `any_kind`, a sink of an unknown kind gets the store that its URL
    /// belongs to, which is enough for the commands that write no records.
    #[doc(hidden)]
    pub fn parse_files(
        files: &ConfigFiles,
        environment: &Environment,
        known: &SupportedKindsAndProperties<'_>,
        any_kind: bool,
    ) -> Result<Self, ConfigError> {
        let mut problems = ConfigProblems::default();
        let name = files.name.as_str();
        let layers = ConfigLayers::read(files, environment, &mut problems)?;
        let root = layers.tree(environment, &mut problems);

        let node = ConfigNode { at: Location::file(name), path: String::new(), value: Value::Table(root) };
        let mut top = SectionReader::new(node, &mut problems);
        let [kafka, http, sinks, relays] = ["kafka", "http", "sinks", "relays"].map(|key| top.take(key));
        let registry = top.take("schema_registry");
        top.finish();

        let section = |node: Option<ConfigNode>, key: &str| {
            node.unwrap_or_else(|| ConfigNode {
                at: Location::file(name),
                path: key.to_owned(),
                value: Value::Table(ConfigTable::new()),
            })
        };
        let kafka = kafka::read(SectionReader::new(section(kafka, "kafka"), &mut problems), known.kafka);
        let http = http::read(SectionReader::new(section(http, "http"), &mut problems));
        let mut read = Vec::new();
        for (sink, mut node) in SectionReader::new(section(sinks, "sinks"), &mut problems).rest() {
            let lacks_connector = any_kind && target::replace_unknown_kind(&mut node, known.kinds).is_some();
            if let Some(mut sink) = sink::read(&sink, node, known.kinds, &files.directory, &mut problems) {
                sink.target.lacks_connector = lacks_connector;
                read.push(sink);
            }
        }
        for (relay, node) in SectionReader::new(section(relays, "relays"), &mut problems).rest() {
            if read.iter().any(|sink| sink.name == relay) {
                problems.add(
                    &node.at,
                    format!(
                        "{relay:?} is also the name of a sink; rename one of them, because commands select \
                         sinks and relays by name"
                    ),
                );
            }
            read.extend(relay::read(&relay, node, known.kinds, &mut problems));
        }
        if read.is_empty() && problems.is_empty() {
            problems.add(&Location::file(name), "there is no sink; add a [sinks.<name>] section");
        }
        if let Some(kafka) = &kafka {
            read.iter_mut().for_each(|sink| sink.target.set_cluster(kafka));
        }
        if let Some(schemas) =
            registry.and_then(|node| registry::read(SectionReader::new(node, &mut problems)))
        {
            read.iter_mut().for_each(|sink| sink.schemas = sink.schemas.with_registry_of(&schemas));
        }
        rules::check(&read, &mut problems);
        loops::check(&read, &mut problems);
        copies::find(&mut read);
        let config = match (kafka, http) {
            (Some(kafka), Some(http)) => Some(Self { kafka, http, sinks: read }),
            _ => None,
        };
        problems.or(config)
    }
}
