//! `events`: lists who paused, resumed, skipped or reset what, and why.

use oncesink::config::SinkSection;
use oncesink::internal::store::controls::{EventFilter, StoredEvent};
use serde::Serialize;

use super::shared::pauses::unsupported;
use super::{CommandContext, sink_error};
use crate::exit::{CliError, Exit};
use crate::output::timestamp;
use crate::partition_selector;
use crate::terminal::{Terminal, escaped};

#[derive(Debug, clap::Args)]
pub(crate) struct EventsArgs {
    /// Show only the events of these topics or partitions. If there are several sinks, put the sink's name
    /// first. The default is all sinks
    #[arg(value_name = "PLACE")]
    places: Vec<String>,

    /// Show only events of this kind, such as paused, resumed, skipped or reset. Can be repeated
    #[arg(long, value_name = "KIND")]
    kind: Vec<String>,

    /// The number of events to show. The latest ones are shown
    #[arg(long, value_name = "COUNT", default_value_t = 50)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
}

#[derive(Debug, Serialize)]
struct SinkEvent<'s> {
    sink: &'s str,
    #[serde(flatten)]
    event: StoredEvent,
}

pub(crate) async fn run(context: &CommandContext, events: &EventsArgs) -> Result<Exit, CliError> {
    let (sinks, places): (Vec<&SinkSection>, _) = if events.places.is_empty() {
        (context.config.sinks.iter().collect(), Vec::new())
    } else {
        partition_selector::parse_selectors(&events.places, &context.config)
            .map(|(sink, places)| (vec![sink], places))?
    };

    // One more event shows whether the list is cut off.
    let limit = events.limit as usize;
    let (mut lines, mut without_events) = (Vec::new(), Vec::new());
    for sink in &sinks {
        let store = context.store(sink)?;
        let Some(controls) = store.controls() else {
            without_events.push(unsupported(sink, "events"));
            continue;
        };
        let mut filter = EventFilter::of_group(Some(&sink.group));
        filter.places = places.iter().map(|place| (place.topic.clone(), place.partition)).collect();
        filter.kinds.clone_from(&events.kind);
        let found = controls.events(&filter, limit + 1).await.map_err(|failure| sink_error(sink, failure))?;
        lines.extend(found.into_iter().rev().map(|event| SinkEvent { sink: &sink.name, event }));
    }

    if without_events.len() == sinks.len()
        && let Some(failed) = without_events.pop()
    {
        return Err(failed);
    }
    without_events.iter().for_each(|failed| tracing::warn!("{failed}"));

    if sinks.len() > 1 {
        // Within one table, the ids give the order.
        lines.sort_by_key(|line| line.event.at_ms);
    }
    let omitted = lines.drain(..lines.len().saturating_sub(limit)).count();

    let mut text = if lines.is_empty() { "no events".to_owned() } else { table(&lines) };
    if omitted > 0 {
        text += "There are earlier events. To see them, raise --limit";
    }
    context.output.print(&lines, &text)?;
    Ok(Exit::Done)
}

fn table(lines: &[SinkEvent<'_>]) -> String {
    let mut rows =
        vec![["TIME", "SINK", "PLACE", "EVENT", "OFFSET", "WHO", "REASON"].map(ToOwned::to_owned).to_vec()];
    rows.extend(lines.iter().map(|SinkEvent { sink, event }| {
        let place = match (&event.topic, event.partition) {
            (Some(topic), Some(partition)) => format!("{topic}/{partition}"),
            (topic, _) => topic.clone().unwrap_or_else(|| "-".to_owned()),
        };
        let shown = |offset: Option<i64>| offset.map_or_else(|| "-".to_owned(), |offset| offset.to_string());
        let offset = match (event.old_offset, event.new_offset) {
            (old, new) if old == new => shown(old),
            (old, new) => format!("{} -> {}", shown(old), shown(new)),
        };
        let cells = [&*timestamp(event.at_ms), sink, &place, &event.kind, &offset, &event.who, &event.reason];
        cells.map(escaped).to_vec()
    }));
    Terminal::stdout().table(&rows)
}
