//! Finds out whether existing tables need the option `session_time_zone`.

use std::sync::Arc;

use oncesink::config::SinkSection;

use crate::commands::operator_name;
use crate::registry::ConnectorRegistry;

/// Returns whether the table of some topic needs `session_time_zone`. One that cannot be inspected does not.
pub(super) async fn needs_time_zone(
    registry: &ConnectorRegistry,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> bool {
    let Ok(connector) = registry.connector(sink) else { return false };
    for topic in topics.chunks(1) {
        if connector.inspect(sink, topic, &operator_name()).await.is_ok_and(|found| found.needs_time_zone) {
            return true;
        }
    }
    false
}
