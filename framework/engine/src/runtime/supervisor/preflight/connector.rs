//! Keeps one connector from writing with the offsets and dead letters of another.
//!
//! The identity in an offset row has only the names of the sink and its target, and older processes compare
//! it. The kind of a custom connector is therefore recorded as an event. A group that has only ever used
//! built-in connectors has no such event.

use crate::model::error::Failure;
use crate::model::settings::SinkSettings;
use crate::model::sink::ConnectorFacts;
use crate::model::store::pauses::PauseScope;
use crate::model::store::{EventRow, Store};
use crate::model::tables::CONNECTOR_EVENT;

/// Returns the stored description of a connector, which must never change.
fn description(connector: ConnectorFacts) -> String {
    let origin = if connector.is_built_in() { "built-in" } else { "custom" };
    format!("{origin} connector {}", connector.kind)
}

fn refusal(settings: &SinkSettings, recorded: &str, ours: &str) -> Failure {
    let SinkSettings { name, group, .. } = settings;
    Failure::configuration(format!(
        "sinks.{name}: the records of group {group:?} are written by the {recorded}, and the {ours} would \
         bypass its rules. Use the program that contains that connector. To change the connector on purpose, \
         run the sink once with sinks.{name}.into_rows = \"accept\", which also turns off the checks against \
         duplicates"
    ))
}

/// Fails if another connector was the last to run for this consumer group.
pub(crate) async fn refuse_other_connector<S: Store>(
    store: &S,
    connector: ConnectorFacts,
    settings: &SinkSettings,
) -> Result<(), Failure> {
    let Some(tables) = store.tables() else { return Ok(()) };
    let ours = description(connector);
    match tables.connector().await? {
        Some(recorded) if recorded != ours => Err(refusal(settings, &recorded, &ours)),
        _ => Ok(()),
    }
}

/// Checks the connector at a start, and records it if `may_record` is set.
pub(super) async fn check_connector<S: Store>(
    store: &S,
    connector: ConnectorFacts,
    settings: &SinkSettings,
    may_record: bool,
) -> Result<(), Failure> {
    let Some(tables) = store.tables() else { return Ok(()) };
    let ours = description(connector);
    match tables.connector().await? {
        Some(recorded) if recorded == ours => Ok(()),
        Some(recorded) if !settings.into_rows => Err(refusal(settings, &recorded, &ours)),
        None if connector.is_built_in() => Ok(()),
        _ if !may_record => Ok(()),
        _ => {
            let place = PauseScope::Sink.stored();
            store
                .record(&EventRow {
                    place,
                    kind: CONNECTOR_EVENT,
                    old_offset: None,
                    new_offset: None,
                    reason: ours,
                })
                .await
        }
    }
}
