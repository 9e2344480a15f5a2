//! The route `/startedz`, with which a rollout waits until every sink of a new process could take over.

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use oncesink::LiveSink;

use super::probe_response;

pub(crate) fn routes(sinks: Vec<Arc<LiveSink>>) -> Router {
    let started = move || async move {
        let reasons = Vec::from_iter(sinks.iter().filter_map(|sink| sink.can_take_over().err()));
        probe_response(if reasons.is_empty() { Ok(()) } else { Err(reasons.join("\n")) }, &[])
    };
    Router::new().route("/startedz", get(started))
}
