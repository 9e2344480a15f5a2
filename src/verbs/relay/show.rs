//! `status` and `preview`: what waits in an outbox.

use std::fmt;

use oncesink::config::{RelaySection, SinkSection};
use oncesink::relay::{Event, Inspection};
use serde::Serialize;

use crate::exit::Failed;
use crate::verbs::preview::bytes;
use crate::verbs::{Context, at};

#[derive(Debug, Serialize)]
pub(crate) struct Waiting {
    pub(crate) relay: String,
    pub(crate) outbox: String,
    pub(crate) waiting_events: i64,
    pub(crate) oldest_event_seconds: Option<i64>,
    pub(crate) dead_events: i64,
}

impl Waiting {
    pub(super) fn of(sink: &SinkSection, Inspection { table, backlog, .. }: &Inspection) -> Self {
        Self {
            relay: sink.name.clone(),
            outbox: table.clone(),
            waiting_events: backlog.events,
            oldest_event_seconds: backlog.age_ms.map(|age| age.max(0) / 1000),
            dead_events: backlog.dead,
        }
    }
}

impl fmt::Display for Waiting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} waiting in {}", self.relay, self.waiting_events, self.outbox)?;
        if let Some(seconds) = self.oldest_event_seconds {
            write!(f, ", the oldest for {seconds} s")?;
        }
        write!(f, "; {} in oncesink_dead_events", self.dead_events)
    }
}

/// None for a sink, and where the outbox cannot be read, which is told as an obstacle.
pub(crate) async fn waiting(context: &Context, sink: &SinkSection) -> Option<Waiting> {
    sink.relay()?;
    Some(Waiting::of(sink, &context.relay(sink).ok()?.inspect(1).await.ok()?))
}

#[derive(Debug, Serialize)]
pub(crate) struct Previewed {
    #[serde(flatten)]
    waiting: Waiting,
    events: Vec<Shown>,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Shown {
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
    context: &Context,
    sink: &SinkSection,
    relay: &RelaySection,
    limit: usize,
) -> Result<Previewed, Failed> {
    let found = context.relay(sink)?.inspect(limit).await.map_err(|failure| at(sink, failure))?;
    let show = |event: &Event| match event.address(&relay.topic) {
        Ok(address) => Shown::Record {
            position: event.position,
            headers: event
                .all_headers(&address)
                .map(|(name, value)| (bytes(name), value.map(bytes)))
                .collect(),
            topic: address.topic,
            key: event.aggregate_id.as_deref().map(bytes),
            value: event.payload.as_deref().map(bytes),
        },
        Err(bad) => Shown::Bad { position: event.position, bad },
    };
    Ok(Previewed { waiting: Waiting::of(sink, &found), events: found.events.iter().map(show).collect() })
}

impl fmt::Display for Previewed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.waiting)?;
        self.events
            .iter()
            .try_for_each(|event| writeln!(f, "{}", serde_json::to_string(event).map_err(|_| fmt::Error)?))
    }
}
