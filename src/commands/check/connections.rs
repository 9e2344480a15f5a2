//! Compares the connections that a process opens to each database server with the server's limit.

use std::collections::BTreeMap;

use oncesink::config::SinkSection;
use oncesink::internal::store::{
    ConnectionBudget, ConnectionDemand, ConnectionLimit, ServerCapacity, SessionSharing,
};

use super::report::CheckFinding;
use crate::output::counted;

/// Besides its writer, a relay has one connection that scans the outbox and one that measures its backlog.
const RELAY_CONNECTIONS: usize = 2;

/// The sinks of each server.
#[derive(Debug, Default)]
pub(crate) struct ServerUsers(BTreeMap<String, Server>);

#[derive(Debug, Default)]
struct Server {
    demands: BTreeMap<u64, ConnectionDemand>,
    relays: usize,
    /// The limits, each with the login that has found it.
    limits: Vec<(Option<u64>, ConnectionLimit)>,
}

impl ServerUsers {
    pub(super) fn add(
        &mut self,
        sink: &SinkSection,
        sharing: SessionSharing,
        capacity: Option<ServerCapacity>,
    ) {
        let Some(capacity) = capacity else { return };
        let mut demand = ConnectionDemand::default();
        demand.writers = sink.writers;
        demand.connections = sink.connections();
        demand.sharing = sharing;
        demand.login = capacity.login;

        let server = self.0.entry(capacity.server).or_default();
        server.demands.insert(server.demands.len() as u64, demand);
        server.relays += usize::from(sink.relay().is_some());
        server.limits.extend(capacity.limits.into_iter().map(|limit| (capacity.login, limit)));
    }

    pub(super) fn findings(&self) -> Vec<CheckFinding> {
        self.0.iter().map(|(name, server)| server.finding(name)).collect()
    }
}

impl Server {
    fn writers(&self, is_counted: impl Fn(&ConnectionDemand) -> bool) -> usize {
        self.demands.values().filter(|demand| is_counted(demand)).map(|demand| demand.writers).sum()
    }

    fn finding(&self, name: &str) -> CheckFinding {
        let wanted = ConnectionBudget::new(&self.demands, None);
        let own = self.writers(|demand| wanted.has_own_connections(demand));
        let counts_all_sinks = |limit: &ConnectionLimit| limit.is_server_wide || wanted.logins() == 1;
        let common_limits = self.limits.iter().filter(|(_, limit)| counts_all_sinks(limit));
        let room = common_limits.map(|(_, limit)| limit.room_beside(limit.used_by_others + own)).min();
        let budget = ConnectionBudget::new(&self.demands, room);

        let total = own + budget.shared();
        let unhindered = self.writers(|_| true) + self.relays * RELAY_CONNECTIONS + budget.reserved();
        let usual = total.min(unhindered);
        let mut says =
            format!("at most {total} connections per process for {}", counted(self.demands.len(), "sink"));
        if usual < total {
            says += &format!(" (usually up to {usual})");
        }

        let for_rows = budget.shared() - budget.reserved();
        let takes_turns = budget.is_limited() && self.writers(|_| true) - own > for_rows;
        if takes_turns {
            says += &format!(", so only {} can run at a time", counted(for_rows, "writer"));
        }

        // Besides its writers, a login needs a connection for claims and one for short queries.
        let needs = self.limits.iter().map(|(login, limit)| {
            let of_login = usual.min(self.writers(|demand| demand.login == *login) + 2);
            (limit, limit.used_by_others + if counts_all_sinks(limit) { usual } else { of_login })
        });
        let Some((limit, needed)) = needs.min_by_key(|(limit, needed)| limit.allowed as i64 - *needed as i64)
        else {
            return CheckFinding::new("server", name, Ok(format!("{says}; the pooler's limit is unknown")));
        };

        says += &format!("; {} allows {}", limit.setting, limit.allowed);
        let is_too_many = needed > limit.allowed || (takes_turns && budget.lacks_room());
        if is_too_many {
            says += &format!(
                ", of which other programs use {}. Raise that limit, or set a lower number with the sink option \
                 connections",
                limit.used_by_others
            );
        }
        CheckFinding::new("server", name, Ok(says)).warning_if(is_too_many)
    }
}
