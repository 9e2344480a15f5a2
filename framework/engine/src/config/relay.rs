//! The `[relays.<name>]` section, which names an outbox table and the topics that its events go to.
//!
//! A relay is represented as the sink of its ledger, which contains a [`RelaySection`]. It therefore has the
//! same offsets, claims, status and metrics as any sink.

use std::time::Duration;

use super::Secret;
use super::error::{ConfigProblems, hint};
use super::section::{self, SectionReader};
use super::sink::{self, BatchSection, SinkSection};
use super::target::{self, SinkKind};
use super::tree::{ConfigNode, ConfigTable, Value};
use crate::model::outbox::{
    Columns, LEDGER_PREFIX, OUTBOX, OutboxTableConfig, RelayDeleteCounter, TopicTemplate,
};
use crate::model::settings::OnBadRecord;

/// A commented TOML file that lists every option of a relay with its default.
pub const RELAY_REFERENCE: &str = include_str!("relay.toml");

/// The default linger time of a relay. A commit costs the brokers the same however few events it has.
const LINGER: Duration = Duration::from_millis(50);

/// The settings of a relay, other than those of its ledger's sink.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct RelaySection {
    /// The quoted name of the table.
    pub outbox: OutboxTableConfig,
    /// The rule that chooses the topic of an event.
    pub topic: TopicTemplate,
    /// The limits of one Kafka transaction.
    pub batch: BatchSection,
    /// What to do with a bad event. It is never [`OnBadRecord::Skip`], because the row is the only copy of
    /// the event.
    pub on_bad_event: OnBadRecord,
}

pub(super) fn read(
    name: &str,
    node: ConfigNode,
    kinds: &[SinkKind],
    problems: &mut ConfigProblems,
) -> Option<SinkSection> {
    let mut section = SectionReader::new(node, problems);
    let (path, at) = (section.path.clone(), section.at.clone());
    let node = |value| ConfigNode { at: at.clone(), path: path.clone(), value };
    let table = section.optional("outbox", |node| target::table_name(section::non_empty(node)?));
    let columns = section.take("columns").unwrap_or_else(|| node(Value::Table(ConfigTable::new())));
    let columns = read_columns(SectionReader::new(columns, section.problems));
    let topic = section.required("topic", "\"${aggregate_type}.events\"", |node| {
        TopicTemplate::parse(section::non_empty(node)?, &columns)
    });
    let on_bad_event =
        match section.optional("on_bad_event", |node| section::word(node, &["stop", "dead-letter"])) {
            Some("dead-letter") => OnBadRecord::DeadLetter,
            _ => OnBadRecord::Stop,
        };
    let batch = sink::batch_reader(section.take("batch"), &path, &at, section.problems);
    let batch = sink::read_batch(batch, u64::MAX, LINGER);
    let example = kinds.first().map(|kind| format!("{{ kind = {:?}, url = {:?} }}", kind.name, kind.example));
    let source = section.required("source", &example.unwrap_or_default(), |node| Ok(node.clone()));
    let shared = ["drain", "timeout", "connections"].map(|key| Some((key, section.take(key)?)));
    section.finish();
    if !sink::is_name(name) {
        problems.add(
            &at,
            format!(
                "{name:?} is not a valid relay name: use only lowercase letters, digits and _, start with a \
                 letter, and do not use __"
            ),
        );
        return None;
    }

    let text = |text: String| node(Value::Text(Secret::literal(text)));
    let derived = [
        ("topics", node(Value::List(vec![text(format!("{LEDGER_PREFIX}{name}"))]))),
        ("group", text(format!("oncesink-relay-{name}"))),
        ("writers", node(Value::Integer(1))),
        ("target", source?),
    ];
    let keys =
        derived.into_iter().chain(shared.into_iter().flatten()).map(|(key, node)| (key.to_owned(), node));
    let mut sink =
        sink::read(name, node(Value::Table(keys.collect())), kinds, std::path::Path::new(""), problems)?;
    for (key, node) in &sink.target.own {
        problems
            .add(&node.at, format!("unknown option {key:?} in [{path}.source]{}", hint(key, &target::KEYS)));
    }
    let table = table.unwrap_or_else(|| OUTBOX.to_owned());
    let outbox = OutboxTableConfig {
        relay: name.to_owned(),
        table,
        columns,
        own_deletes: RelayDeleteCounter::default(),
    };
    sink.relay = Some(Box::new(RelaySection { outbox, topic: topic?, batch, on_bad_event }));
    sink.mirror_offsets = false;
    // Lingering would not help, because the publisher waits for each ledger record before it writes the next.
    sink.batch.linger = Duration::ZERO;
    sink.batch_interval = Duration::ZERO;
    Some(sink)
}

fn read_columns(mut section: SectionReader<'_>) -> Columns {
    let mut name = |key: &'static str, read: fn(&ConfigNode) -> Result<&str, String>| {
        section.optional(key, |node| read(node).map(str::to_owned)).unwrap_or_else(|| key.to_owned())
    };
    let columns = Columns {
        position: name("position", section::non_empty),
        event_id: name("event_id", section::non_empty),
        aggregate_id: name("aggregate_id", section::non_empty),
        payload: name("payload", section::non_empty),
        aggregate_type: name("aggregate_type", section::text),
        event_type: name("event_type", section::text),
        headers: name("headers", section::text),
        created_at: name("created_at", section::text),
    };
    section.finish();
    columns
}
