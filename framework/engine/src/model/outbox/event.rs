//! Converts a row of an outbox table into a Kafka record.
//!
//! This module does no I/O. A message may contain the name of an event's topic, but nothing else of the
//! event.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use super::{Columns, LEDGER_PREFIX};
use crate::model::record::Header;
use crate::model::topics::check_name;

/// One row of an outbox table. `None` stands for NULL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Event {
    /// The row's position, which orders the events of the outbox.
    pub position: i64,
    /// The event's id, as text.
    pub id: String,
    /// The type of entity that the event is about, such as `order`.
    pub aggregate_type: Option<String>,
    /// The id of that entity, which becomes the record's key.
    pub aggregate_id: Option<Vec<u8>>,
    /// The type of the event, such as `OrderPaid`.
    pub event_type: Option<String>,
    /// The event's body, which becomes the record's value.
    pub payload: Option<Vec<u8>>,
    /// Additional headers, as a JSON object.
    pub headers: Option<Vec<u8>>,
}

/// The topic of an event, and the headers from its `headers` column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventDestination {
    /// The topic.
    pub topic: String,
    headers: Vec<(String, Option<String>)>,
}

impl Event {
    pub(crate) fn size(&self) -> usize {
        let bytes = [&self.aggregate_id, &self.payload, &self.headers];
        self.id.len() + bytes.into_iter().flatten().map(Vec::len).sum::<usize>()
    }

    /// Returns the topic and the additional headers of this event.
    ///
    /// # Errors
    ///
    /// Returns the reason why the event cannot be published.
    pub fn address(&self, rule: &TopicTemplate) -> Result<EventDestination, String> {
        if self.aggregate_id.is_none() {
            return Err(
                "its aggregate_id is NULL, and events without a key cannot be kept in order".to_owned()
            );
        }
        let headers = self.headers.as_deref().map(headers).transpose()?.unwrap_or_default();
        Ok(EventDestination { topic: rule.of(self)?, headers })
    }

    /// Iterates over all headers of the event's record: `id`, `type` and the additional ones.
    pub fn all_headers<'e>(&'e self, address: &'e EventDestination) -> impl Iterator<Item = Header<'e>> {
        let ours = [("id", Some(&self.id)), ("type", self.event_type.as_ref())];
        let own = address.headers.iter().map(|(name, value)| (name.as_str(), value.as_ref()));
        let all = ours.into_iter().filter(|(_, value)| value.is_some()).chain(own);
        all.map(|(name, value)| (name.as_bytes(), value.map(String::as_bytes)))
    }
}

fn headers(json: &[u8]) -> Result<Vec<(String, Option<String>)>, String> {
    let object: Option<BTreeMap<String, &RawValue>> =
        serde_json::from_slice(json).map_err(|_| "its headers are not a JSON object")?;
    let header = |(name, value): (String, &RawValue)| match name.as_str() {
        // Consumers would mistake it for the relay's header, and could drop events as duplicates.
        "id" | "type" => Err(format!("it has a header named {name:?}, which is reserved for the relay")),
        _ => Ok((name, serde_json::from_str(value.get()).unwrap_or_else(|_| Some(value.get().to_owned())))),
    };
    object.into_iter().flatten().map(header).collect()
}

/// The parsed `topic` option of a relay, a template that yields each event's topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicTemplate(Vec<TemplatePiece>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum TemplatePiece {
    Text(String),
    AggregateType,
    EventType,
}

impl TopicTemplate {
    pub(crate) fn parse(mut text: &str, columns: &Columns) -> Result<Self, String> {
        let mut pieces = Vec::new();
        while let Some((before, (name, rest))) =
            text.split_once("${").and_then(|(before, rest)| Some((before, rest.split_once('}')?)))
        {
            let (piece, column) = match name {
                "aggregate_type" => (TemplatePiece::AggregateType, &columns.aggregate_type),
                "event_type" => (TemplatePiece::EventType, &columns.event_type),
                _ => {
                    return Err(format!(
                        "unknown ${{{name}}}; expected one of: ${{aggregate_type}}, ${{event_type}}"
                    ));
                }
            };
            if column.is_empty() {
                return Err(format!("${{{name}}} needs a column, but columns.{name} is empty"));
            }

            pieces.extend([TemplatePiece::Text(before.to_owned()), piece]);
            text = rest;
        }
        pieces.push(TemplatePiece::Text(text.to_owned()));

        let (rule, word) = (Self(pieces), Some("x".to_owned()));
        rule.of(&Event { aggregate_type: word.clone(), event_type: word, ..Event::default() })?;
        Ok(rule)
    }

    /// Returns the topic if it is the same for all events.
    pub fn fixed(&self) -> Option<String> {
        self.of(&Event::default()).ok()
    }

    /// Returns the topic of an event, or why it has none.
    #[doc(hidden)]
    pub fn of(&self, event: &Event) -> Result<String, String> {
        let mut topic = String::with_capacity(64);
        for piece in &self.0 {
            topic.push_str(match piece {
                TemplatePiece::Text(text) => text,
                TemplatePiece::AggregateType => {
                    event.aggregate_type.as_ref().ok_or("its aggregate_type is NULL")?
                }
                TemplatePiece::EventType => event.event_type.as_ref().ok_or("its event_type is NULL")?,
            });
        }
        if check_name(&topic).is_err() {
            return Err(
                "the resulting topic name is invalid; it must have 1 to 249 letters, digits, '.', '_' and \
                 '-'"
                .to_owned(),
            );
        }
        if topic.starts_with(LEDGER_PREFIX) {
            return Err(format!("topics that begin with {LEDGER_PREFIX} are reserved for relay ledgers"));
        }
        Ok(topic)
    }
}
