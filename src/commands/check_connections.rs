//! Compares the connections that a process opens to each database server with the server's limit.

use std::collections::BTreeMap;

use oncesink::config::SinkSection;
use oncesink::internal::store::{ConnectionBudget, ServerCapacity};

use super::check::CheckFinding;
use crate::output::counted;

/// Besides its writer, a relay has one connection that scans the outbox and one that measures its backlog.
const RELAY_CONNECTIONS: usize = 2;

/// The sinks of each server, with the limit that applies to each of them.
#[derive(Debug, Default)]
pub(crate) struct ServerUsers(BTreeMap<String, Vec<(SinkSection, ServerCapacity)>>);

impl ServerUsers {
    pub(super) fn add(&mut self, sink: &SinkSection, capacity: Option<ServerCapacity>) {
        if let Some(capacity) = capacity {
            self.0.entry(capacity.server.clone()).or_default().push((sink.clone(), capacity));
        }
    }

    pub(super) fn findings(&self) -> Vec<CheckFinding> {
        self.0.iter().map(|(server, sinks)| finding(server, sinks)).collect()
    }
}

fn finding(server: &str, sinks: &[(SinkSection, ServerCapacity)]) -> CheckFinding {
    let budget = ConnectionBudget::new(sinks.iter().filter_map(|(sink, _)| sink.connections()));
    let mut own = 0;
    let mut sharing = 0;
    for (sink, _) in sinks {
        if budget.has_own_connections(sink.writers) {
            own += sink.writers;
        } else {
            sharing += sink.writers + sink.relay().map_or(0, |_| RELAY_CONNECTIONS);
        }
    }
    let total = own + budget.shared();
    let usual = total.min(own + sharing + budget.reserved());
    let mut says = format!("at most {total} connections per process for {}", counted(sinks.len(), "sink"));
    if usual < total {
        says += &format!(" (usually up to {usual})");
    }
    let for_rows = budget.shared() - budget.reserved();
    let is_held_back =
        |sink: &SinkSection| !budget.has_own_connections(sink.writers) && sink.writers > for_rows;
    if sinks.iter().any(|(sink, _)| is_held_back(sink)) {
        says += &format!(", so only {} can run at a time", counted(for_rows, "writer"));
    }
    let limits = sinks.iter().filter_map(|(_, capacity)| Some((capacity.limit?, capacity)));
    let Some((limit, capacity)) =
        limits.min_by_key(|(limit, capacity)| limit.saturating_sub(capacity.in_use))
    else {
        return CheckFinding::new("server", server, Ok(format!("{says}; the pooler's limit is unknown")));
    };
    says += &format!("; {} allows {limit}", capacity.setting);
    let is_too_many = usual + capacity.in_use > limit;
    if is_too_many {
        says += &format!(
            ", of which other programs use {}. Raise that limit, or set a lower number with the sink option \
             connections",
            capacity.in_use
        );
    }
    CheckFinding::new("server", server, Ok(says)).warning_if(is_too_many)
}
