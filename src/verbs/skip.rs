//! `skip`: one record is left out, by its offset, with a reason.

use oncesink::config::SinkSection;
use serde_json::json;

use super::{Context, MovedRow, answer, partition, place, relay};
use crate::arguments::Skip;
use crate::exit::{Exit, Failed};

pub(crate) async fn run(context: &Context, skip: &Skip) -> Result<Exit, Failed> {
    let is_relay = |sink: &&SinkSection| sink.relay().is_some() && skip.at.place == [sink.name.as_str()];
    if let Some(relay) = context.config.sinks.iter().find(is_relay) {
        return relay::skip(context, relay, skip).await;
    }
    let place = place(&skip.at.place)?;
    let sink = place.sink(&context.config)?;
    let partition = partition(&place)?;
    relay::refuse_skip(context, sink).await?;
    let store = context.store(sink)?;
    let moved = answer(sink, store.skip(&partition, skip.expect, &skip.reason).await)?;
    let next = match sink.target.cluster() {
        Some(_) => "start the sink again",
        None => "a running sink continues within two seconds",
    };
    let line = format!("{}: skipped {partition}@{}; {next}", sink.name, skip.expect);
    context.output.print(&json!({ "sink": sink.name, "skipped": MovedRow::from(&moved) }), &line)?;
    Ok(Exit::Done)
}
