//! `dead-letters` for a relay: lists, shows and replays the rows of `oncesink_dead_events`.
//!
//! Only `show` prints the key, headers or payload of an event.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use oncesink::command_hints::command;
use oncesink::config::{RelaySection, SinkSection};
use oncesink::internal::kafka::TopicState;
use oncesink::internal::outbox::dead_events::DeadEvent;
use oncesink::letters::NEW;
use serde_json::{Value, json};

use super::list::{cell, columns};
use crate::arguments::DeadLettersCommand;
use crate::commands::shared::cluster;
use crate::commands::{CommandContext, sink_error};
use crate::exit::{CliError, Exit};
use crate::output::bytes;

/// How many of the events that cannot be replayed the text output names.
const LISTED_MAX: usize = 10;

/// The dead events of one relay that a command line selects.
pub(super) struct SelectedDeadEvents<'c> {
    context: &'c CommandContext,
    sink: &'c SinkSection,
    relay: &'c RelaySection,
    /// Positions and topics. An empty list selects all events.
    selectors: &'c [String],
}

/// The reason why a dead event of a relay is not replayed.
struct ReplayObstacle {
    code: &'static str,
    message: String,
}

impl<'c> SelectedDeadEvents<'c> {
    /// Returns `None` unless the command names a relay, or the configuration has nothing but one relay.
    pub(super) fn named_by(context: &'c CommandContext, command: &'c DeadLettersCommand) -> Option<Self> {
        let words = match command {
            DeadLettersCommand::Show { letter } => letter,
            DeadLettersCommand::List { filter, .. } | DeadLettersCommand::Replay { filter, .. } => {
                &filter.places
            }
            DeadLettersCommand::Discard(discard) => &discard.filter.places,
            DeadLettersCommand::Delete(delete) => &delete.filter.places,
        };
        let sinks = context.config.sinks.as_slice();
        let named = words
            .split_first()
            .and_then(|(first, rest)| Some((sinks.iter().find(|sink| sink.name == *first)?, rest)));
        let (sink, selectors) = match (named, sinks) {
            (Some(named), _) => named,
            (None, [only]) => (only, words.as_slice()),
            (None, _) => return None,
        };
        Some(Self { context, sink, relay: sink.relay()?, selectors })
    }

    pub(super) async fn run(&self, command: &DeadLettersCommand) -> Result<Exit, CliError> {
        let name = &self.sink.name;
        if let Some(option) = option_for_sinks(command) {
            return Err(CliError::refused(format!(
                "{name} is a relay, and {option} applies only to sinks. Select dead events by position or by topic"
            )));
        }
        match command {
            DeadLettersCommand::List { limit, .. } => self.list(*limit as usize).await,
            DeadLettersCommand::Show { .. } => self.show().await,
            DeadLettersCommand::Replay { force, .. } => self.replay(*force).await,
            DeadLettersCommand::Discard(_) | DeadLettersCommand::Delete(_) => {
                Err(CliError::refused(format!(
                    "{name} is a relay, and its dead events have no status. To give one up, delete its row from \
                 oncesink_dead_events"
                )))
            }
        }
    }

    /// Returns all dead events of the relay. A selector that matches none of them is probably a typo.
    async fn load(&self) -> Result<Vec<DeadEvent>, CliError> {
        let all = self.context.relay(self.sink)?.dead_events(&self.relay.outbox).await;
        let all = all.map_err(|failure| sink_error(self.sink, failure))?;
        match self.selectors.iter().find(|word| !all.iter().any(|dead| self.matches(word, dead))) {
            None => Ok(all),
            Some(word) => Err(CliError::refused(format!(
                "{}: {word:?} is neither the position nor the topic of a dead event. See: {}",
                self.sink.name,
                command(format_args!("dead-letters list {}", self.sink.name))
            ))),
        }
    }

    fn topic(&self, dead: &DeadEvent) -> Option<String> {
        self.relay.topic.of(&dead.event).ok()
    }

    fn matches(&self, word: &str, dead: &DeadEvent) -> bool {
        match word.parse::<i64>() {
            Ok(position) => dead.event.position == position,
            Err(_) => self.topic(dead).is_some_and(|topic| topic == word),
        }
    }

    fn selects(&self, dead: &DeadEvent) -> bool {
        self.selectors.is_empty() || self.selectors.iter().any(|word| self.matches(word, dead))
    }

    fn describe(&self, dead: &DeadEvent) -> Value {
        json!({
            "position": dead.event.position,
            "event_id": dead.event.id,
            "topic": self.topic(dead),
            "bytes": dead.payload_bytes,
            "reason": dead.reason,
        })
    }

    async fn list(&self, limit: usize) -> Result<Exit, CliError> {
        let mut selected = self.load().await?;
        selected.retain(|dead| self.selects(dead));
        let mut counts = BTreeMap::<_, usize>::new();
        for dead in &selected {
            *counts.entry(self.topic(dead)).or_default() += 1;
        }
        let counts: Vec<Value> =
            counts.iter().map(|(topic, events)| json!({ "topic": topic, "events": events })).collect();
        let first: Vec<Value> = selected.iter().take(limit).map(|dead| self.describe(dead)).collect();
        let (name, total) = (&self.sink.name, selected.len());
        let text = format!(
            "{}{}{name}: {total} dead{}",
            columns(&first, &["position", "event_id", "topic", "reason"]),
            columns(&counts, &["topic", "events"]),
            if total > limit { "; use --limit to list more" } else { "" }
        );
        let object = json!({ "relay": name, "total": total, "counts": counts, "events": first });
        self.context.output.print(&object, &text)?;
        Ok(Exit::Done)
    }

    async fn show(&self) -> Result<Exit, CliError> {
        let name = &self.sink.name;
        if !matches!(self.selectors, [word] if word.parse::<i64>().is_ok()) {
            let example = command(format_args!("dead-letters show {name} 17"));
            return Err(CliError::configuration(format!(
                "name one dead event by its position, as in: {example}"
            )));
        }

        let relay = self.context.relay(self.sink)?;
        let (mut events, mut blocks) = (Vec::new(), Vec::new());
        // After a failover, two events can have had the same position.
        for dead in self.load().await?.iter().filter(|dead| self.selects(dead)) {
            let payload = relay.dead_payload(&self.relay.outbox, dead.row).await;
            let mut shown = self.describe(dead);
            shown["type"] = json!(dead.event.event_type);
            shown["headers"] = json!(dead.event.headers.as_deref().map(bytes));
            shown["key"] = json!(dead.event.aggregate_id.as_deref().map(bytes));
            shown["value"] =
                json!(payload.map_err(|failure| sink_error(self.sink, failure))?.as_deref().map(bytes));
            let members = ["position", "event_id", "reason", "topic", "type", "headers", "key", "value"];
            blocks.push(members.map(|member| format!("{member:<10} {}\n", cell(&shown, member))).concat());
            events.push(shown);
        }

        self.context.output.print(&json!({ "relay": name, "events": events }), &blocks.join("\n"))?;
        Ok(Exit::Done)
    }

    async fn replay(&self, force: bool) -> Result<Exit, CliError> {
        let all = self.load().await?;
        let unusable = self.unusable_topics(&all).await?;

        let (mut rows, mut left) = (Vec::new(), Vec::new());
        // The position of the first event of each aggregate that stays dead.
        let mut first_dead = HashMap::new();
        for dead in &all {
            let (event, is_selected) = (&dead.event, self.selects(dead));
            let aggregate = (&event.aggregate_type, &event.aggregate_id);
            let earlier = first_dead.get(&aggregate).copied().filter(|_| !force);
            match self.obstacle(dead, &unusable, earlier) {
                None if is_selected => rows.push(dead.row),
                obstacle => {
                    first_dead.entry(aggregate).or_insert(event.position);
                    left.extend(obstacle.filter(|_| is_selected).map(|obstacle| (event.position, obstacle)));
                }
            }
        }

        let replayed = if rows.is_empty() {
            0
        } else {
            let replayed = self.context.relay(self.sink)?.replay(&self.relay.outbox, &rows).await;
            replayed.map_err(|failure| sink_error(self.sink, failure))?
        };

        self.report(replayed, &left)?;
        Ok(match (replayed, left.len()) {
            (_, 0) => Exit::Done,
            (0, _) => Exit::Refused,
            _ => Exit::Fatal,
        })
    }

    /// Returns why each topic cannot be used. A replayed event for such a topic would block the relay.
    async fn unusable_topics(&self, all: &[DeadEvent]) -> Result<HashMap<Arc<str>, String>, CliError> {
        let selected = all.iter().filter(|dead| self.selects(dead));
        let topics: BTreeSet<Arc<str>> = selected.filter_map(|dead| Some(self.topic(dead)?.into())).collect();
        let kafka = &self.context.config.kafka;
        let facts = cluster::monitor(kafka)?.topics(&Vec::from_iter(topics)).await;
        let facts = facts.map_err(|error| cluster::kafka_error(kafka, &error))?.into_iter();
        let unusable = facts.filter(|facts| !matches!(facts.state, TopicState::Exists { .. }));
        Ok(unusable
            .filter_map(|facts| Some((facts.name.clone(), cluster::id_and_partition_count(facts).err()?)))
            .collect())
    }

    fn obstacle(
        &self,
        dead: &DeadEvent,
        unusable: &HashMap<Arc<str>, String>,
        earlier: Option<i64>,
    ) -> Option<ReplayObstacle> {
        let (code, message) = match dead.event.address(&self.relay.topic) {
            Err(why) => ("still_bad", format!("{why}. Correct its row in oncesink_dead_events")),
            Ok(address) => match unusable.get(address.topic.as_str()) {
                Some(why) => ("no_topic", why.clone()),
                None => (
                    "earlier_event",
                    format!(
                        "the earlier event of its aggregate at position {} stays dead. Replay both. To \
                         publish this one out of order, use --force",
                        earlier?
                    ),
                ),
            },
        };
        Some(ReplayObstacle { code, message })
    }

    fn report(&self, replayed: usize, left: &[(i64, ReplayObstacle)]) -> Result<(), CliError> {
        let name = &self.sink.name;
        let named = left.iter().take(LISTED_MAX);
        let mut lines: Vec<String> =
            named.map(|(position, obstacle)| format!("position {position}: {}", obstacle.message)).collect();
        let more = if left.len() > LISTED_MAX { "; use --json to list them all" } else { "" };
        lines.push(format!("{name}: {replayed} moved back to the outbox, {} left{more}", left.len()));
        let left = left.iter().map(|(position, ReplayObstacle { code, message })| {
            json!({ "position": position, "obstacle": code, "message": message })
        });
        let object = json!({ "relay": name, "replayed": replayed, "left": left.collect::<Value>() });
        self.context.output.print(&object, &lines.join("\n"))
    }
}

/// Returns an option that was given and has no meaning for a relay.
fn option_for_sinks(command: &DeadLettersCommand) -> Option<&'static str> {
    let (filter, reason) = match command {
        DeadLettersCommand::List { status, .. } if status != NEW => return Some("--status"),
        DeadLettersCommand::Replay { write_again: true, .. } => return Some("--write-again"),
        DeadLettersCommand::Replay { except_superseded: true, .. } => return Some("--except-superseded"),
        DeadLettersCommand::List { filter, reason, .. }
        | DeadLettersCommand::Replay { filter, reason, .. } => (filter, reason),
        DeadLettersCommand::Show { .. } | DeadLettersCommand::Discard(_) | DeadLettersCommand::Delete(_) => {
            return None;
        }
    };
    let options = [("--code", &filter.code), ("--reason", reason), ("--column", &filter.column)];
    options.into_iter().find(|(_, value)| value.is_some()).map(|(option, _)| option)
}
