//! The `[kafka]` section. It accepts librdkafka's own properties, except those that would break the
//! exactly-once guarantee.
//!
//! Invariant: librdkafka has validated every property in the result, and none of them is one that the sink
//! sets itself.

use std::collections::BTreeMap;
use std::fmt;

use super::error::{Location, hint};
use super::files::describe_conflict;
use super::section::SectionReader;
use super::tree::{ConfigNode, ConfigTable, Value};
use crate::clients::kafka::GroupProtocol;
use crate::clients::kafka::login::{self, TokenLogin};
use crate::util::secret::Secret;

/// Validates librdkafka properties. It is a trait so that a configuration can be parsed without a Kafka
/// client.
pub trait KafkaPropertyValidator: Sync {
    /// Returns the property names that librdkafka knows, possibly without aliases. They are used to suggest a
    /// similar name.
    fn known(&self) -> Vec<String>;

    /// Asks librdkafka whether it would accept this value.
    ///
    /// # Errors
    /// Returns whether it is the name or the value that is invalid.
    fn check(&self, property: &str, value: &str) -> Result<(), RefusedProperty>;
}

/// Why librdkafka rejects a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RefusedProperty {
    /// No property has this name.
    Unknown,
    /// The value is invalid. The text is librdkafka's message.
    Invalid(String),
}

/// The `[kafka]` section of the configuration.
#[derive(Clone, PartialEq)]
pub struct KafkaSection {
    /// The librdkafka properties by name, including `bootstrap.servers` and `group.protocol`.
    pub properties: BTreeMap<String, Secret>,
    /// The rebalance protocol.
    pub protocol: GroupProtocol,
}

impl KafkaSection {
    /// Returns the bootstrap brokers, for use in messages.
    pub fn brokers(&self) -> &str {
        self.properties.get(BROKERS).map_or("", Secret::expose)
    }

    /// Returns whether connections use TLS.
    pub fn is_encrypted(&self) -> bool {
        let protocol = self.properties.get("security.protocol").map_or("", Secret::expose);
        protocol.to_ascii_lowercase().ends_with("ssl")
    }

    /// Returns the properties, with the current content of any secret files.
    ///
    /// # Errors
    /// Fails if a file can no longer be read. The message names the property and the file.
    pub fn current(&self) -> Result<BTreeMap<String, String>, String> {
        let read = |(name, value): (&String, &Secret)| match value.current() {
            Ok(value) => Ok((name.clone(), value)),
            Err(error) => Err(format!("kafka: {name:?}: {error}")),
        };
        self.properties.iter().map(read).collect()
    }
}

impl fmt::Debug for KafkaSection {
    /// Prints only the names of the properties, because many of them can contain a password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KafkaSection")
            .field("protocol", &self.protocol)
            .field("properties", &self.properties.keys())
            .finish()
    }
}

const BROKERS: &str = "bootstrap.servers";
const ALIASES: [&str; 2] = ["brokers", "metadata.broker.list"];
const PROTOCOL: &str = "group.protocol";
const SESSION_TIMEOUT: &str = "session.timeout.ms";
const POLL_INTERVAL: &str = "max.poll.interval.ms";

/// The default session timeout. It is short because a killed process blocks its successor until its session
/// expires. A false eviction is cheap, because the database fences the evicted process.
pub(crate) const SESSION_TIMEOUT_MS: &str = "10000";

/// The properties that the sink sets itself, each with the reason why the user cannot.
const FORCED: [(&str, &str); 15] = [
    (
        "enable.auto.commit",
        "offsets are stored in the database, in the same transaction as the rows; offsets committed to \
         Kafka are not used",
    ),
    (
        "auto.commit.enable",
        "offsets are stored in the database, in the same transaction as the rows; offsets committed to \
         Kafka are not used",
    ),
    ("enable.auto.offset.store", "offsets are stored in the database, in the same transaction as the rows"),
    (
        "auto.offset.reset",
        "every start position comes from the database, and an automatic reset would lose or duplicate rows; \
         use the sink's options start and on_expired instead",
    ),
    ("isolation.level", "records of aborted transactions must not become rows"),
    (
        "enable.partition.eof",
        "it is always on, because the sink needs the end-of-partition event to advance past offsets that \
         have no records",
    ),
    (
        "partition.assignment.strategy",
        "it is always cooperative-sticky, so that partitions that are not reassigned keep running during a \
         rebalance",
    ),
    ("group.id", "each sink has its own consumer group; set group in [sinks.<name>]"),
    ("allow.auto.create.topics", "a mistyped topic must be an error, not a new topic"),
    (
        "api.version.request",
        "it is always on; without it, the client uses an old protocol version that also delivers the \
         records of aborted transactions",
    ),
    (
        "broker.version.fallback",
        "an old protocol version would also deliver the records of aborted transactions",
    ),
    ("topic.blacklist", "the topics to read are set only by the sink's option topics"),
    ("check.crcs", "it is always on; without it, corrupted data would be delivered as a record"),
    (
        "heartbeat.interval.ms",
        "it is derived from session.timeout.ms; with group.protocol = \"consumer\", the broker sets both",
    ),
    ("queued.max.messages.kbytes", "the sink's option memory limits how much is prefetched"),
];

/// The forced properties that checklists tell users to set, each with the spellings of the sink's own value.
/// As in librdkafka, their case does not matter.
const RESTATED: [(&str, &[&str]); 3] = [
    ("enable.auto.commit", &["false", "f", "0"]),
    ("auto.commit.enable", &["false", "f", "0"]),
    ("isolation.level", &["read_committed"]),
];

pub(crate) fn read(
    mut section: SectionReader<'_>,
    known: &dyn KafkaPropertyValidator,
) -> Option<KafkaSection> {
    let mut given = given_properties(&mut section);
    given.retain(|name, (_, node)| !restates_forced_value(name, &node.value));

    let names = known.known();
    let names: Vec<&str> = names.iter().map(String::as_str).chain(["brokers"]).chain(login::KEYS).collect();
    let mut properties = BTreeMap::new();
    let mut locations: BTreeMap<String, Location> = BTreeMap::new();
    let count = given.len();
    for (name, (written, node)) in given {
        match property(&name, &written, &node, &names, known) {
            Ok(value) => {
                locations.insert(name.clone(), node.at);
                properties.insert(name, value);
            }
            Err(message) => section.problems.add(&node.at, message),
        }
    }

    if !properties.contains_key(BROKERS) && section.problems.is_empty() {
        section.problems.add(
            &section.at,
            "option \"brokers\" is missing in [kafka]; write for instance: brokers = \"localhost:9092\"",
        );
    }

    // Skip this check if a property was rejected, because it would be reported again as missing.
    if properties.len() == count
        && let Err(mistake) = TokenLogin::read(&|key| properties.get(key).map(Secret::expose))
    {
        section.problems.add(locations.get(mistake.key).unwrap_or(&section.at), format!("kafka: {mistake}"));
    }

    let protocol = match properties.get(PROTOCOL).map(Secret::expose) {
        Some("consumer") => GroupProtocol::Consumer,
        _ => GroupProtocol::Cooperative,
    };
    properties.entry(PROTOCOL.to_owned()).or_insert_with(|| Secret::literal("classic"));
    apply_session_timeout(&mut section, protocol, &mut properties, &locations);
    Some(KafkaSection { properties, protocol })
}

/// Returns the spelling and the value of each property by its name, and reports those that are given twice.
fn given_properties(section: &mut SectionReader<'_>) -> BTreeMap<String, (String, ConfigNode)> {
    let mut given: BTreeMap<String, (String, ConfigNode)> = BTreeMap::new();
    flatten(section.rest(), "", &mut |written, node| {
        let name = if ALIASES.contains(&written.as_str()) { BROKERS.to_owned() } else { written.clone() };
        match given.get(&name) {
            Some((_, other)) if other.at.is_variable() && !node.at.is_variable() => {}
            Some((_, other)) if other.at.is_in_another_file(&node.at) => {
                if other.value != node.value {
                    let message = describe_conflict(&["kafka".to_owned(), name.clone()], &other.at);
                    section.problems.add(&node.at, message);
                }
            }
            Some((first, other)) if other.at.is_variable() == node.at.is_variable() => {
                let and =
                    if *first == written { String::new() } else { format!(" as {first:?} and {written:?}") };
                section
                    .problems
                    .add((&node.at).max(&other.at), format!("kafka: {name:?} is given twice{and}"));
            }
            _ => {
                given.insert(name, (written, node));
            }
        }
    });
    given
}

/// Returns the values with which a forced property is accepted.
fn accepted_values(name: &str) -> &'static [&'static str] {
    RESTATED.iter().find(|(restated, _)| *restated == name).map_or(&[], |(_, values)| values)
}

/// Returns whether a property only says what the sink does anyway.
fn restates_forced_value(name: &str, value: &Value) -> bool {
    let is_accepted = |text: &str| accepted_values(name).iter().any(|value| value.eq_ignore_ascii_case(text));
    match value {
        Value::Text(text) => is_accepted(text.expose()),
        Value::Boolean(boolean) => is_accepted(&boolean.to_string()),
        Value::Integer(number) => is_accepted(&number.to_string()),
        _ => false,
    }
}

/// Sets the default session timeout if the protocol has one, and reports the timeouts that do not fit.
fn apply_session_timeout(
    section: &mut SectionReader<'_>,
    protocol: GroupProtocol,
    properties: &mut BTreeMap<String, Secret>,
    locations: &BTreeMap<String, Location>,
) {
    match protocol {
        GroupProtocol::Cooperative => {
            properties
                .entry(SESSION_TIMEOUT.to_owned())
                .or_insert_with(|| Secret::literal(SESSION_TIMEOUT_MS));
            let milliseconds =
                |name| properties.get(name).and_then(|value| value.expose().parse::<u64>().ok());
            if let Some(at) = locations.get(POLL_INTERVAL)
                && milliseconds(POLL_INTERVAL) < milliseconds(SESSION_TIMEOUT)
            {
                section.problems.add(
                    at,
                    format!(
                        "kafka: {POLL_INTERVAL:?} must be at least as long as {SESSION_TIMEOUT:?}; remove \
                         it to have it set automatically"
                    ),
                );
            }
        }
        GroupProtocol::Consumer => {
            if let Some(at) = locations.get(SESSION_TIMEOUT) {
                section.problems.add(
                    at,
                    "kafka: \"session.timeout.ms\" cannot be set under group.protocol = \"consumer\": the \
                     broker's group.consumer.session.timeout.ms applies instead",
                );
            }
        }
    }
}

/// Returns whether this is one of the names of the property that lists the brokers.
pub(crate) fn is_brokers(name: &str) -> bool {
    name == BROKERS || ALIASES.contains(&name)
}

/// Flattens nested tables, so that a dotted property has the same name whether or not it is quoted.
pub(crate) fn flatten(table: ConfigTable, parent: &str, found: &mut impl FnMut(String, ConfigNode)) {
    for (key, node) in table {
        let name = if parent.is_empty() { key } else { format!("{parent}.{key}") };
        match node.value {
            Value::Table(inner) => flatten(inner, &name, found),
            value => found(name.clone(), ConfigNode { value, path: name, at: node.at }),
        }
    }
}

fn property(
    name: &str,
    written: &str,
    node: &ConfigNode,
    names: &[&str],
    known: &dyn KafkaPropertyValidator,
) -> Result<Secret, String> {
    if let Some((_, reason)) = FORCED.iter().find(|(forced, _)| *forced == name) {
        let exception = accepted_values(name).first().map(|value| format!(". Only {value} is accepted"));
        return Err(format!("kafka: {written:?} cannot be set: {reason}{}", exception.unwrap_or_default()));
    }

    let value = match &node.value {
        Value::Text(text) => text.clone(),
        Value::Integer(number) => Secret::literal(number.to_string()),
        Value::Float(number) => Secret::literal(number.to_string()),
        Value::Boolean(boolean) => Secret::literal(boolean.to_string()),
        other => {
            return Err(format!(
                "kafka: {written:?}: expected a string, a number or a boolean, found {}",
                other.kind()
            ));
        }
    };

    if name == BROKERS && value.expose().trim().is_empty() {
        return Err(format!("kafka: {written:?} must not be empty"));
    }
    if name == PROTOCOL && !["classic", "consumer"].contains(&value.expose()) {
        return Err(format!(
            "kafka: {written:?}: unknown value {:?}; expected one of: classic, consumer",
            value.template()
        ));
    }

    if login::KEYS.contains(&name) {
        return Ok(value);
    }
    match known.check(name, value.expose()) {
        Ok(()) => Ok(value),
        Err(RefusedProperty::Unknown) => {
            Err(format!("unknown option {written:?} in [kafka]{}", hint(written, names)))
        }
        Err(RefusedProperty::Invalid(message)) => {
            Err(format!("kafka: {written:?}: {}", value.hidden_in(message)))
        }
    }
}
