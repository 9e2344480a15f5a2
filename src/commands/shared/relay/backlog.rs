//! `status` and `preview` for a relay: shows the events that are waiting in its outbox.

use std::fmt;

use oncesink::config::{RelaySection, SinkSection};
use oncesink::relay::{Event, OutboxSnapshot};
use serde::Serialize;

use crate::commands::{CommandContext, sink_error};
use crate::exit::CliError;
use crate::output::bytes;

/// The number and the age of the events that are waiting in a relay's outbox.
#[derive(Debug, Serialize)]
pub(crate) struct OutboxBacklog {
    pub(crate) relay: String,
    pub(crate) outbox: String,
    pub(crate) waiting_events: i64,
    pub(crate) oldest_event_seconds: Option<i64>,
    pub(crate) dead_events: i64,
}

impl OutboxBacklog {
    pub(crate) fn new(sink: &SinkSection, OutboxSnapshot { table, backlog, .. }: &OutboxSnapshot) -> Self {
        Self {
            relay: sink.name.clone(),
            outbox: table.clone(),
            waiting_events: backlog.events,
            oldest_event_seconds: backlog.age_ms.map(|age| age.max(0) / 1000),
            dead_events: backlog.dead,
        }
    }
}

impl fmt::Display for OutboxBacklog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} waiting in {}", self.relay, self.waiting_events, self.outbox)?;
        if let Some(seconds) = self.oldest_event_seconds {
            write!(f, ", the oldest for {seconds} s")?;
        }
        write!(f, "; {} in oncesink_dead_events", self.dead_events)
    }
}

/// Returns the backlog of a relay. Returns `None` for a sink, and for an unreadable outbox, which is reported
/// separately.
pub(crate) async fn waiting(context: &CommandContext, sink: &SinkSection) -> Option<OutboxBacklog> {
    sink.relay()?;
    Some(OutboxBacklog::new(sink, &context.relay(sink).ok()?.inspect(1).await.ok()?))
}

#[derive(Debug, Serialize)]
pub(crate) struct RelayPreview {
    #[serde(flatten)]
    waiting: OutboxBacklog,
    events: Vec<OutboxEventPreview>,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum OutboxEventPreview {
    Record {
        position: i64,
        topic: String,
        key: Option<String>,
        headers: Vec<(String, Option<String>)>,
        value: Option<String>,
    },
    Bad {
        position: i64,
        bad: String,
    },
}

pub(crate) async fn preview(
    context: &CommandContext,
    sink: &SinkSection,
    relay: &RelaySection,
    limit: usize,
) -> Result<RelayPreview, CliError> {
    let found = context.relay(sink)?.inspect(limit).await.map_err(|failure| sink_error(sink, failure))?;
    let show = |event: &Event| match event.address(&relay.topic) {
        Ok(address) => OutboxEventPreview::Record {
            position: event.position,
            headers: event
                .all_headers(&address)
                .map(|(name, value)| (bytes(name), value.map(bytes)))
                .collect(),
            topic: address.topic,
            key: event.aggregate_id.as_deref().map(bytes),
            value: event.payload.as_deref().map(bytes),
        },
        Err(bad) => OutboxEventPreview::Bad { position: event.position, bad },
    };

    Ok(RelayPreview {
        waiting: OutboxBacklog::new(sink, &found),
        events: found.events.iter().map(show).collect(),
    })
}

impl fmt::Display for RelayPreview {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.waiting)?;
        self.events
            .iter()
            .try_for_each(|event| writeln!(f, "{}", serde_json::to_string(event).map_err(|_| fmt::Error)?))
    }
}
