//! The configuration: one file, the environment over it, and every mistake named with its place.
//!
//! In the order of reading: figment merges the layers, file and variables; they become a tree whose values know their lines, sections are read key by key, rules
//! over several keys are checked. Every default stands in [`REFERENCE`], which a test compares with the code.
//!
//! Must not: open a connection, or print a value that may be a secret.

#[doc(hidden)]
pub mod address;
mod choice;
mod de;
mod environment;
mod error;
mod handover;
mod http;
mod kafka;
mod later;
mod layers;
mod librdkafka;
mod located;
mod loops;
mod redact;
mod registry;
mod relay;
mod resolved;
mod rules;
mod section;
mod settings;
mod sink;
mod target;
#[cfg(test)]
mod tests;
mod text;
mod tree;
mod with_topics;

use std::path::Path;

pub use choice::{Choice, ONE_WRITER};
pub use error::ConfigError;
pub(crate) use handover::handover_conflict;
pub use http::HttpSection;
pub use kafka::{KafkaProperties, KafkaSection, RefusedProperty};
pub use librdkafka::Librdkafka;
pub use located::Located;
#[doc(hidden)]
pub use relay::RELAY_REFERENCE;
pub use relay::RelaySection;
#[doc(hidden)]
pub use resolved::{Resolved, ResolvedKey};
pub(crate) use settings::SinkConfig;
#[doc(hidden)]
pub use sink::parse_policy;
pub use sink::{BatchSection, SinkSection};
pub use target::{Durability, Kind, TargetSection};
#[doc(hidden)]
pub use with_topics::WithTopics;

pub use crate::model::settings::{BadRecordsMax, GroupProtocol, OnBadRecord, OnExpired};
pub use crate::util::environment::Environment;
pub use crate::util::secret::Secret;
#[doc(hidden)]
pub use crate::util::spelling::nearest;

use error::{Place, Problems};
use layers::Layers;
use section::Section;
use tree::{Node, Table, Value};

/// Every key with its default and what it means.
pub const REFERENCE: &str = include_str!("reference.toml");

/// What a program knows beside the framework's own keys.
#[derive(Clone, Copy)]
pub struct Known<'a> {
    /// librdkafka's properties.
    pub kafka: &'a dyn KafkaProperties,
    /// Sink kinds.
    pub kinds: &'a [Kind],
}

/// The configuration of a process.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// `[kafka]`.
    pub kafka: KafkaSection,
    /// `[http]`.
    pub http: HttpSection,
    /// `[sinks.<name>]` by name, then the [relays](SinkSection::relay); at least one.
    pub sinks: Vec<SinkSection>,
}

impl Config {
    /// Reads a file and lays the environment over it.
    ///
    /// # Errors
    /// All mistakes that can be found at once, one a line.
    pub fn load(path: &Path, environment: &Environment, known: &Known<'_>) -> Result<Self, ConfigError> {
        let name = path.display().to_string();
        Self::parse(&Self::text(path)?, &name, environment, known)
    }

    /// The text of a file, for those who read it more than once: it may be a pipe.
    ///
    /// # Errors
    /// It cannot be read, or is no UTF-8.
    pub fn text(path: &Path) -> Result<String, ConfigError> {
        text::read(path)
    }

    /// The bytes of any file as text, or what helps.
    #[doc(hidden)]
    pub fn decoded(bytes: Vec<u8>, name: &str) -> Result<String, ConfigError> {
        text::decoded(bytes, name)
    }

    /// The same for text; `name` stands for the file in messages.
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn parse(
        text: &str,
        name: &str,
        environment: &Environment,
        known: &Known<'_>,
    ) -> Result<Self, ConfigError> {
        let mut problems = Problems::default();
        let layers = Layers::read(text, name, environment, &mut problems)?;
        let root = layers.tree(environment, &mut problems);

        let node = Node { at: Place::file(name), path: String::new(), value: Value::Table(root) };
        let mut top = Section::of(node, &mut problems);
        let [kafka, http, sinks, relays] = ["kafka", "http", "sinks", "relays"].map(|key| top.take(key));
        let registry = top.take("schema_registry");
        top.finish();

        let section = |node: Option<Node>, key: &str| {
            node.unwrap_or_else(|| Node {
                at: Place::file(name),
                path: key.to_owned(),
                value: Value::Table(Table::new()),
            })
        };
        let kafka = kafka::read(Section::of(section(kafka, "kafka"), &mut problems), known.kafka);
        let http = http::read(Section::of(section(http, "http"), &mut problems));
        let mut read = Vec::new();
        for (sink, node) in Section::of(section(sinks, "sinks"), &mut problems).rest() {
            read.extend(sink::read(&sink, node, known.kinds, &mut problems));
        }
        for (relay, node) in Section::of(section(relays, "relays"), &mut problems).rest() {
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
            problems.add(&Place::file(name), "there is no sink; add a [sinks.<name>] section");
        }
        if let Some(kafka) = &kafka {
            read.iter_mut().for_each(|sink| sink.target.set_cluster(kafka));
        }
        if let Some(schemas) = registry.and_then(|node| registry::read(Section::of(node, &mut problems))) {
            read.iter_mut().for_each(|sink| sink.schemas = schemas.clone());
        }
        rules::check(&read, &mut problems);
        loops::check(&read, &mut problems);
        let config = match (kafka, http) {
            (Some(kafka), Some(http)) => Some(Self { kafka, http, sinks: read }),
            _ => None,
        };
        problems.or(config)
    }
}
