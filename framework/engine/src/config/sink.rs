//! The `[sinks.<name>]` section, which says what a sink reads, and how and where it writes.
//!
//! `SinkSection` and `SinkSettings` duplicate most of their fields. Both are converted to the private
//! `SinkConfig`, which the supervisor uses. To add an option, add a private field to the section and to
//! `SinkSettings`, and a method to `SinkTask`.

use std::time::Duration;

use serde::de::DeserializeOwned;

use super::choice::ONE_WRITER;
use super::de;
use super::error::{ConfigError, ConfigProblems, Location, hint};
use super::handover::handover_conflict;
use super::limits;
use super::relay::RelaySection;
use super::schema_files::SchemaFileOptions;
use super::section::{self, SectionReader};
use super::target::{self, SinkKind, TargetSection};
use super::tree::{ConfigNode, ConfigTable, Value};
use crate::clients::schemas::Schemas;
use crate::model::inbox::DedupeOptions;
use crate::model::position::StartPolicy;
use crate::model::settings::defaults::{
    BAD_RECORDS_MAX, BATCH_BYTES, BATCH_INTERVAL, BATCH_INTERVAL_MAX, BATCH_LINGER, BATCH_ROWS, DRAIN,
    FOREIGN_KEY_WAIT, MEMORY, TIMEOUT, WRITERS,
};
use crate::model::settings::{BadRecordsMax, OnBadRecord, OnExpired, payload_limit};
use crate::model::store::budget::NO_BUDGET;
use crate::model::topics::Topics;

/// The default linger time for a Kafka target. A commit costs the brokers the same however few records it
/// has.
const KAFKA_LINGER: Duration = Duration::from_millis(100);

/// Why a Kafka target cannot have both `start = "none"` and a pattern.
pub(crate) const NONE_NEEDS_NAMES: &str = "a sink that writes to Kafka cannot tell a new match of a pattern from \
     a topic whose offsets have expired. To use \"none\", list the topics by name";

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3600);

/// A `[sinks.<name>]` section of the configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct SinkSection {
    /// The sink's name, which matches `[a-z][a-z0-9_]*`.
    pub name: String,
    /// The topic names and the patterns, which begin with `^`. There is at least one, and none is repeated.
    /// See [`Topics`].
    pub topics: Vec<String>,
    /// The Kafka consumer group, which is also the `consumer_group` of the stored offsets. It has at most 255
    /// characters.
    pub group: String,
    /// Where to start reading a topic that has no stored offsets, unless the sink [requires
    /// them](Self::requires_offsets).
    pub start: StartPolicy,
    /// The group in `start = "group:NAME"`, which replaces the start policy. See
    /// [`SinkTask::start_group`](crate::SinkTask::start_group).
    pub start_group: Option<String>,
    /// Whether the stored offsets are also committed to the Kafka consumer group.
    pub mirror_offsets: bool,
    /// The schemas from `[schema_registry]`, which all sinks of a file share.
    pub schemas: Schemas,
    /// The number of writers. Each runs one transaction at a time.
    pub writers: usize,
    /// The limits on the size of a batch.
    pub batch: BatchSection,
    /// The memory limit in bytes for the records of all partitions that are read but not yet committed.
    pub memory: u64,
    /// How long SIGTERM waits for the transaction in flight.
    pub drain: Duration,
    /// The timeout of one statement.
    pub timeout: Duration,
    /// What to do if a stored offset is below the log start offset.
    pub on_expired: OnExpired,
    /// What to do with a record that cannot be written.
    pub on_bad_record: OnBadRecord,
    /// The limit at which a run of bad records is treated as an outage. `None` means no limit.
    pub bad_records_max: Option<BadRecordsMax>,
    /// How long a record may wait for the row that its foreign key refers to before it counts as bad.
    pub foreign_key_wait: Duration,
    /// Whether `into_rows = "accept"` is set, so that the first claim may proceed although the table has
    /// rows.
    pub into_rows: bool,
    /// The options `dedupe` and `dedupe_for`.
    pub dedupe: Option<DedupeOptions>,
    /// The `[sinks.<name>.target]` section.
    pub target: TargetSection,
    /// The sections `table`, `tables` and `operations`, for the sinks that accept them.
    pub(crate) tables: ConfigTable,
    /// The other sinks of the configuration that write alike.
    pub(crate) copies: Vec<super::copies::SinkCopy>,
    pub(crate) batch_interval: Duration,
    connections: Option<usize>,
    pub(crate) requires_offsets: bool,
    pub(crate) places: OptionLocations,
    pub(crate) relay: Option<Box<RelaySection>>,
}

/// The limits of one batch. A batch consists of the records that arrived while the previous one was
/// committing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchSection {
    /// The maximum number of records.
    pub rows: usize,
    /// The maximum total size of the keys, values and headers.
    pub bytes: u64,
    /// How long a batch that is not full waits for more.
    pub linger: Duration,
}

/// The locations of the options that rules across sections report errors for. All values compare equal, so
/// that locations do not affect the equality of configurations.
#[derive(Clone, Debug)]
pub(crate) struct OptionLocations {
    pub(crate) group: Location,
    pub(crate) memory: Location,
    /// Whether `memory` is the location of the option itself, and not that of its section.
    pub(crate) has_memory: bool,
    pub(crate) batch_bytes: Option<Location>,
}

impl PartialEq for OptionLocations {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl SinkSection {
    /// Returns the relay's settings, if this is the sink of a relay's ledger.
    pub fn relay(&self) -> Option<&RelaySection> {
        self.relay.as_deref()
    }

    /// Returns whether the sink takes its memory from the budget of the process.
    pub(crate) fn shares_memory(&self) -> bool {
        !self.places.has_memory && self.memory == MEMORY && self.relay.is_none()
    }

    /// Returns the option `connections`, which limits the connections of the process to the sink's server.
    pub fn connections(&self) -> Option<usize> {
        self.connections
    }

    /// Returns whether the sink has `start = "none"`. See
    /// [`SinkTask::require_offsets`](crate::SinkTask::require_offsets).
    pub fn requires_offsets(&self) -> bool {
        self.requires_offsets
    }

    /// Returns the name of the top-level table that contains this section, and the name of its database
    /// option.
    pub fn keys_in_file(&self) -> [&'static str; 2] {
        if self.relay.is_some() { ["relays", "source"] } else { ["sinks", "target"] }
    }

    /// Deserializes the sink's `Config` from its own options in `[sinks.<name>.target]`, and from `table`,
    /// `tables` and `operations` if they are present.
    ///
    /// # Errors
    /// Fails for unknown, missing or invalid options. The error has the file, the line and the most similar
    /// option.
    pub fn sink_config<C: DeserializeOwned>(&self) -> Result<C, ConfigError> {
        if let Some(relay) = &self.relay {
            let keys = serde_json::to_value(&relay.outbox).and_then(serde_json::from_value);
            let unfit = format!("relays.{}: this program does not support relays", self.name);
            return keys.map_err(|_| ConfigError::one(&self.target.at, unfit));
        }
        let mut keys = self.target.own.clone();
        keys.extend(self.tables.clone());
        let path = format!("sinks.{}.target", self.name);
        let root = ConfigNode { at: self.target.at.clone(), path, value: Value::Table(keys) };
        de::from_node(root, &self.topics)
    }
}

pub(crate) fn read(
    name: &str,
    node: ConfigNode,
    kinds: &[SinkKind],
    directory: &std::path::Path,
    problems: &mut ConfigProblems,
) -> Option<SinkSection> {
    if !is_name(name) {
        problems.add(
            &node.at,
            format!(
                "{name:?} is not a valid sink name: use only lowercase letters, digits and _, start with a \
                 letter, and do not use __, so that ONCESINK_SINKS__... can address it"
            ),
        );
    }
    let mut section = SectionReader::new(node, problems);
    let group_at = section.location_of("group");
    let memory_at = section.location_of("memory");
    let has_memory = section.has("memory");
    let topics = section.required("topics", "[\"orders\"]", |node| Ok(node.clone()));
    let group = section.optional("group", |node| group(section::non_empty(node)?));
    let start_at = section.location_of("start");
    let StartOption { policy: start, group: start_group, requires_offsets } =
        section.optional("start", start).unwrap_or_default();
    let mirror_at = section.location_of("mirror_offsets");
    let mirror_offsets = section.optional("mirror_offsets", section::boolean);
    let writers_at = section.location_of("writers");
    let writers = section.optional("writers", limits::writers);
    let connections_at = section.location_of("connections");
    let connections = section.optional("connections", limits::connections);
    let batch_node = section.take("batch");
    let memory = section.optional("memory", limits::memory).unwrap_or(MEMORY);
    let drain = section.optional("drain", limits::wait).unwrap_or(DRAIN);
    let timeout = section.optional("timeout", limits::timeout).unwrap_or(TIMEOUT);
    let on_expired = section.optional("on_expired", on_expired).unwrap_or_default();
    let on_bad_record = section.optional("on_bad_record", on_bad_record).unwrap_or_default();
    let bad_records_max =
        section.optional("bad_records_max", bad_records_max).unwrap_or(Some(BAD_RECORDS_MAX));
    let foreign_key_wait = section.optional("foreign_key_wait", limits::wait).unwrap_or(FOREIGN_KEY_WAIT);
    let into_rows = section.optional("into_rows", |node| section::word(node, &["accept"])).is_some();
    let dedupe = dedupe(&mut section);
    let schema_files = SchemaFileOptions::take(&mut section);
    let mut tables = ConfigTable::new();
    for key in ["table", "tables", "operations"] {
        if let Some(node) = section.take(key) {
            tables.insert(key.to_owned(), node);
        }
    }
    let example = kinds.first().map(|kind| format!("{{ kind = {:?}, url = {:?} }}", kind.name, kind.example));
    let target = section.required("target", &example.unwrap_or_default(), |node| Ok(node.clone()));
    let (path, sink_at) = (section.path.clone(), section.at.clone());
    section.finish();

    let (topics, read) = topics.map(|node| read_topics(&node, problems)).unwrap_or_default();
    check_tables(&tables, &read, &path, problems);
    let target = target.and_then(|node| target::read(SectionReader::new(node, problems), kinds));
    let kind = target.as_ref().and_then(|target| kinds.iter().find(|kind| kind.name == target.kind));
    let writers = match (kind, writers) {
        (Some(kind), Some(given)) if kind.one_writer && given > 1 => {
            problems.add(
                &writers_at,
                format!("{path}.writers: kind = {:?} has one writer, since {}", kind.name, ONE_WRITER),
            );
            1
        }
        (Some(kind), None) if kind.one_writer => 1,
        (_, given) => given.unwrap_or(WRITERS),
    };
    let limit = payload_limit(memory, writers);
    let bytes_at = batch_node.as_ref().and_then(bytes_place);
    let to_kafka = kind.is_some_and(SinkKind::writes_to_kafka);
    if connections.is_some() && (to_kafka || kind.is_some_and(|kind| kind.one_writer)) {
        problems.add(&connections_at, format!("{path}.connections: {NO_BUDGET}"));
    }
    let linger = if to_kafka { KAFKA_LINGER } else { BATCH_LINGER };
    let mut section = batch_reader(batch_node, &path, &sink_at, problems);
    let default_interval = if to_kafka || section.has("linger") { Duration::ZERO } else { BATCH_INTERVAL };
    let batch_interval = section
        .optional("interval", |node| section::duration(node, Duration::ZERO, BATCH_INTERVAL_MAX))
        .unwrap_or(default_interval);
    let batch = read_batch(section, limit, linger);
    if to_kafka && start != StartPolicy::Earliest {
        problems.add(&start_at, format!("{path}.start: {}", crate::clients::kafka::ONLY_EARLIEST));
    }
    if to_kafka && requires_offsets && !read.patterns().is_empty() {
        problems.add(&start_at, format!("{path}.start: {NONE_NEEDS_NAMES}"));
    }
    let group = group.unwrap_or_else(|| format!("oncesink-{name}"));
    let mirror_offsets = mirror_offsets.unwrap_or(!to_kafka);
    if let Some((key, why)) = handover_conflict(start_group.as_deref(), mirror_offsets, &group, to_kafka) {
        problems.add(if key == "start" { &start_at } else { &mirror_at }, format!("{path}.{key}: {why}"));
    }
    // A custom connector that writes to Kafka may decode its records, but the bundled one only copies them.
    let only_copies = to_kafka && kind.is_some_and(|kind| kind.name == "kafka");
    let schemas = Schemas::from_files(schema_files.read(directory, only_copies, dedupe.as_ref(), problems));
    let target = target?;
    Some(SinkSection {
        name: name.to_owned(),
        topics,
        group,
        start,
        start_group,
        mirror_offsets,
        writers: usize::try_from(writers).ok()?,
        batch,
        memory,
        drain,
        timeout,
        on_expired,
        on_bad_record,
        bad_records_max,
        foreign_key_wait,
        into_rows,
        dedupe,
        target,
        tables,
        copies: Vec::new(),
        places: OptionLocations { group: group_at, memory: memory_at, has_memory, batch_bytes: bytes_at },
        batch_interval,
        connections,
        requires_offsets,
        relay: None,
        schemas,
    })
}

fn bytes_place(batch: &ConfigNode) -> Option<Location> {
    match &batch.value {
        Value::Table(table) => table.get("bytes").map(|node| node.at.clone()),
        _ => None,
    }
}

pub(super) fn batch_reader<'p>(
    node: Option<ConfigNode>,
    parent: &str,
    at: &Location,
    problems: &'p mut ConfigProblems,
) -> SectionReader<'p> {
    let node = node.unwrap_or_else(|| ConfigNode {
        at: at.clone(),
        path: format!("{parent}.batch"),
        value: Value::Table(ConfigTable::new()),
    });
    SectionReader::new(node, problems)
}

pub(super) fn read_batch(mut section: SectionReader<'_>, limit: u64, linger: Duration) -> BatchSection {
    let rows = section.optional("rows", limits::batch_rows).unwrap_or(BATCH_ROWS);
    let bytes = section.optional("bytes", limits::batch_bytes).unwrap_or_else(|| BATCH_BYTES.min(limit));
    let linger = section.optional("linger", limits::linger).unwrap_or(linger);
    section.finish();
    BatchSection { rows: usize::try_from(rows).unwrap_or(1), bytes, linger }
}

fn read_topics(node: &ConfigNode, problems: &mut ConfigProblems) -> (Vec<String>, Topics) {
    let mut read = Topics::default();
    let mut topics = Vec::new();
    let listed = match section::strings(node) {
        Ok(listed) => listed,
        Err(message) => {
            problems.add(&node.at, format!("{}: {message}", node.path));
            return (topics, read);
        }
    };
    if listed.is_empty() {
        problems.add(&node.at, format!("{}: must name at least one topic", node.path));
    }
    for (at, topic) in listed {
        match read.add(&topic) {
            Ok(()) => topics.push(topic),
            Err(message) => problems.add(&at, format!("{}: {}", node.path, node.hidden_in(message))),
        }
    }
    (topics, read)
}

/// Rejects table mappings for topics that the sink does not read, because they would be silently ignored.
fn check_tables(tables: &ConfigTable, topics: &Topics, path: &str, problems: &mut ConfigProblems) {
    let Some(Value::Table(by_topic)) = tables.get("tables").map(|node| &node.value) else { return };
    // An invalid list of topics has already been reported.
    if topics.is_empty() {
        return;
    }
    for (topic, node) in by_topic.iter().filter(|(topic, _)| !topics.select(topic)) {
        let names: Vec<&str> = topics.names().iter().map(|name| &**name).collect();
        let none = if topics.patterns().is_empty() { "" } else { ", and no pattern there matches it" };
        problems.add(
            &node.at,
            format!(
                "{path}.tables.{topic:?}: this topic is not listed in topics{none}{}",
                hint(topic, &names)
            ),
        );
    }
}

fn dedupe(section: &mut SectionReader<'_>) -> Option<DedupeOptions> {
    let mut is_given = false;
    let dedupe = section.optional("dedupe", |node| {
        is_given = true;
        match &node.value {
            Value::Text(text) if !node.at.is_variable() => DedupeOptions::by(text.expose()),
            Value::Text(_) | Value::List(_) => {
                DedupeOptions::by_all(section::strings(node)?.iter().map(|(_, path)| path))
            }
            other => Err(format!("expected a string or a list of strings, found {}", other.kind())),
        }
    });

    let window = section.optional("dedupe_for", |node| match is_given {
        true => section::duration(node, SECOND, HOUR * 24 * 3650),
        false => {
            Err("has no effect without dedupe; set dedupe to the location of the event id, as in dedupe = \
                 \"header:id\""
                .to_owned())
        }
    });

    let dedupe = dedupe?;
    Some(match window {
        Some(window) => dedupe.within(window),
        None => dedupe,
    })
}

pub(super) fn group(text: &str) -> Result<String, String> {
    let length = text.chars().count();
    if length > 255 {
        return Err(format!("a group name can have at most 255 characters, but this one has {length}"));
    }
    if text != text.trim() {
        return Err(format!(
            "{text:?} begins or ends with a space; remove it, because some databases ignore such spaces and \
             would confuse this group with another"
        ));
    }
    Ok(text.to_owned())
}

/// The value of the option `start`.
#[derive(Default)]
struct StartOption {
    policy: StartPolicy,
    group: Option<String>,
    requires_offsets: bool,
}

/// Reads the option `start`, which is a start policy, `none` or `group:NAME`.
fn start(node: &ConfigNode) -> Result<StartOption, String> {
    const EXAMPLE: &str = "\"group:connect-orders\"";
    if section::text(node) == Ok("none") {
        return Ok(StartOption { requires_offsets: true, ..StartOption::default() });
    }

    match section::text(node).ok().and_then(|text| text.strip_prefix("group:")) {
        Some(name) if name.is_empty() || name != name.trim() || name.contains('\0') => {
            Err(format!("write the group name after the colon, without surrounding spaces, as in {EXAMPLE}"))
        }
        Some(name) => Ok(StartOption { group: Some(name.to_owned()), ..StartOption::default() }),
        None => {
            let policy = policy(node, "none, ").map_err(|why| format!("{why}, or a group like {EXAMPLE}"))?;
            Ok(StartOption { policy, ..StartOption::default() })
        }
    }
}

/// Reads a start policy. `other_values` lists what else the key accepts, for the error message.
fn policy(node: &ConfigNode, other_values: &str) -> Result<StartPolicy, String> {
    let text = match &node.value {
        Value::Time(time) => time.as_str(),
        _ => section::text(node)?,
    };
    parse_policy(text).ok_or_else(|| {
        format!("unknown value {text:?}; write {other_values}earliest, latest or a time like \"2026-11-01T00:00:00Z\"")
    })
}

/// Parses a start policy, which is `earliest`, `latest` or an RFC 3339 time.
pub fn parse_policy(text: &str) -> Option<StartPolicy> {
    match text {
        "earliest" => Some(StartPolicy::Earliest),
        "latest" => Some(StartPolicy::Latest),
        time => {
            time.parse::<jiff::Timestamp>().ok().map(|time| StartPolicy::Timestamp(time.as_millisecond()))
        }
    }
}

fn on_expired(node: &ConfigNode) -> Result<OnExpired, String> {
    if matches!(&node.value, Value::Text(text) if text.expose() == "stop") {
        return Ok(OnExpired::Stop);
    }
    policy(node, "stop, ").map(OnExpired::Continue)
}

fn on_bad_record(node: &ConfigNode) -> Result<OnBadRecord, String> {
    if let Value::Table(_) = &node.value {
        return Err(
            "write \"stop\", \"dead-letter\" or \"skip\", and set a limit with bad_records_max".to_owned()
        );
    }
    let word = section::word(node, &OnBadRecord::WORDS)?;
    let policies = [OnBadRecord::Stop, OnBadRecord::DeadLetter, OnBadRecord::Skip];
    Ok(policies.into_iter().find(|policy| policy.word() == word).unwrap_or_default())
}

/// Reads the option `bad_records_max`, such as `10_000`, `"90 % of 1000"` or `"none"`.
pub(super) fn bad_records_max(node: &ConfigNode) -> Result<Option<BadRecordsMax>, String> {
    const MOST: i64 = 1_000_000_000;
    let text = match &node.value {
        Value::Text(text) => text.expose(),
        _ => "",
    };
    if text == "none" {
        return Ok(None);
    }

    let Some((share, number)) = text.split_once(" of ") else {
        let number = section::integer(node, 1, MOST).map_err(|message| {
            format!("{message}; write a number, as in 10_000, \"90 % of 1000\", or \"none\"")
        })?;
        return Ok(Some(BadRecordsMax { number: number.unsigned_abs(), share: 100 }));
    };

    let digits = |text: &str| text.trim().replace('_', "").parse::<u64>().ok();
    let share = share.trim().strip_suffix('%').and_then(digits).filter(|share| (1..=100).contains(share));
    let number = digits(number).filter(|number| (1..=MOST.unsigned_abs()).contains(number));
    match share.zip(number) {
        Some((share, number)) => Ok(Some(BadRecordsMax { number, share })),
        None => {
            Err("expected a percentage from 1 % to 100 % and a number of records, as in \"90 % of 1000\""
                .to_owned())
        }
    }
}

pub(super) fn is_name(name: &str) -> bool {
    let mut characters = name.chars();
    characters.next().is_some_and(|c| c.is_ascii_lowercase())
        && characters.all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        && !name.contains("__")
}
