//! Decides whether a new process could take over from the old ones, which `/startedz` reports.
//!
//! Neither condition needs a partition, because a standby has none. A condition that was met once stays met
//! until the sink fails, so an outage or a stopped partition does not block the rollout that fixes it.

/// What a sink has shown since it last started, apart from its startup checks.
#[derive(Clone, Debug, Default)]
pub(crate) struct RolloutProgress {
    /// Whether the stored offsets belong to this sink. It is `None` until they have been read.
    pub(crate) offsets: Option<Result<(), String>>,
    /// Whether the consumer group has accepted this process, or only another member keeps it out.
    pub(crate) is_admitted: bool,
    /// Whether the sink is new, and waits for Kafka Connect or a sink for another database to stop.
    pub(crate) waits_for_other_program: bool,
}

impl RolloutProgress {
    /// Records that the stored offsets are no obstacle.
    pub(crate) fn mark_offsets_accepted(&mut self) {
        self.offsets = Some(Ok(()));
    }

    /// Returns the first condition that is not met.
    pub(crate) fn obstacle(&self, group: &str) -> Option<String> {
        match &self.offsets {
            None => Some("reading the stored offsets".to_owned()),
            Some(Err(reason)) => Some(reason.clone()),
            Some(Ok(())) => (!self.is_admitted).then(|| format!("has not joined group {group} yet")),
        }
    }
}
