//! Computes how many connections a process may open to one database server.
//!
//! Writers that may use each other's sessions form a group, and each group has a quota. No sink then takes a
//! connection from a sink that would have to log in again. The quotas give way to one limit for all writers if
//! a sink sets `connections`, or if the server has few connections left.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::settings::defaults::WRITERS;
use crate::util::ordered::ordered_map;

/// The connections for rows that the sinks without a user's code share.
const SHARED_ROWS: usize = 12;
/// The connections for claims and short queries.
const RESERVED: usize = 4;
/// The smallest budget, unless a sink sets `connections`.
const DEFAULT_CONNECTIONS: usize = SHARED_ROWS + RESERVED;
/// With more groups than this, the writers of a sink have one connection together.
const FEW_GROUPS: usize = 20;
/// The connections for rows that any group can have beyond its quota.
const SPARE: usize = 4;
/// A sink needs one connection to write, one to claim, and one to terminate a session that blocks the claim.
pub(crate) const CONNECTIONS_MIN: usize = 3;
/// Why other targets refuse the option `connections`.
pub(crate) const NO_BUDGET: &str = "this option applies only to SQL servers. Remove it";

/// Who may use a session after a sink has written with it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum SessionSharing {
    /// Every sink with the same login, because only our own statements run in it.
    #[default]
    Process,
    /// The writers of the sink, because a user's SQL or trigger may leave state in it.
    Sink,
    /// One writer, because a custom sink may rely on what it has left there.
    Writer,
}

/// The writers that may use each other's connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum ConnectionGroup {
    /// Those of all sinks that have this login and run no code of a user.
    Login(u64),
    /// Those of the sink with this id.
    Sink(u64),
}

/// What one sink needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectionDemand {
    /// The number of writers. It is 0 for a store that belongs to no sink.
    pub writers: usize,
    /// The option `connections`.
    pub connections: Option<usize>,
    /// Who may use the sink's sessions.
    pub sharing: SessionSharing,
    /// A hash of everything that a connection is opened with, once that is known.
    pub login: Option<u64>,
}

impl ConnectionDemand {
    /// Returns the group of the sink that has this demand and this id.
    pub fn group(&self, id: u64) -> ConnectionGroup {
        match (self.sharing, self.login) {
            (SessionSharing::Process, Some(login)) => ConnectionGroup::Login(login),
            _ => ConnectionGroup::Sink(id),
        }
    }

    fn has_raised_writers(&self) -> bool {
        self.writers as i64 > WRITERS
    }
}

/// The connection budget that all sinks of one server have together.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectionBudget {
    configured: Option<usize>,
    /// The number of connections for which the server has room, if that is known.
    room: Option<usize>,
    /// The connections for rows that each group can rely on.
    quotas: BTreeMap<ConnectionGroup, usize>,
    spare: usize,
    logins: usize,
}

impl ConnectionBudget {
    /// Creates the budget for the sinks with these ids and demands.
    pub fn new(demands: &BTreeMap<u64, ConnectionDemand>, room: Option<usize>) -> Self {
        let sinks = demands.iter().filter(|(_, demand)| demand.writers > 0 && demand.login.is_some());
        let mut groups = BTreeMap::<_, Vec<&ConnectionDemand>>::new();
        for (id, demand) in sinks.clone().filter(|(_, demand)| !demand.has_raised_writers()) {
            groups.entry(demand.group(*id)).or_default().push(demand);
        }

        let least = if groups.len() <= FEW_GROUPS { WRITERS as usize } else { 1 };
        let sharing =
            groups.values().flatten().filter(|demand| demand.sharing == SessionSharing::Process).count();
        let quota = |members: &[&ConnectionDemand]| match members[0].sharing {
            SessionSharing::Process => {
                (SHARED_ROWS * members.len() / sharing).clamp(least, members.len() * WRITERS as usize)
            }
            SessionSharing::Sink => least,
            SessionSharing::Writer => members[0].writers,
        };
        let quotas = ordered_map(groups.iter().map(|(group, members)| (*group, quota(members))));

        let unused = SHARED_ROWS.saturating_sub(quotas.values().sum());
        Self {
            configured: demands.values().filter_map(|demand| demand.connections).min(),
            room,
            spare: if quotas.len() > 1 { unused.max(SPARE) } else { unused },
            quotas,
            logins: BTreeSet::from_iter(sinks.map(|(_, demand)| demand.login)).len().max(1),
        }
    }

    /// Returns the number of connections with which no sink has to give up its own.
    pub fn wanted(&self) -> usize {
        self.quotas.values().sum::<usize>() + self.spare + RESERVED + self.logins - 1
    }

    /// Returns whether the budget depends on how many connections the server has left.
    pub fn depends_on_room(&self) -> bool {
        self.configured.is_none() && self.wanted() > DEFAULT_CONNECTIONS
    }

    /// Returns whether the server has too few connections left for what the sinks want.
    pub fn lacks_room(&self) -> bool {
        self.configured.is_none() && self.shared() < self.wanted()
    }

    /// Returns whether all writers compete for the same connections, instead of each group having its quota.
    pub fn is_limited(&self) -> bool {
        self.configured.is_some() || self.lacks_room()
    }

    /// Returns the number of connections that the sinks have together.
    pub fn shared(&self) -> usize {
        match self.configured {
            Some(configured) => configured.max(CONNECTIONS_MIN),
            None => self.wanted().min(self.room.unwrap_or(usize::MAX)).max(DEFAULT_CONNECTIONS),
        }
    }

    /// Returns how many of the shared connections never write rows. They keep claims and settlements going
    /// while all writers are blocked. If there are enough, each login also keeps one for its short queries.
    pub fn reserved(&self) -> usize {
        let for_logins = (self.logins - 1).saturating_sub(self.wanted().saturating_sub(self.shared()));
        (self.shared() / 3).clamp(2, RESERVED) + for_logins
    }

    /// Returns the number of connections for rows that a group can rely on, unless the budget is limited.
    pub fn quota(&self, group: ConnectionGroup) -> usize {
        self.quotas.get(&group).copied().unwrap_or(1)
    }

    /// Returns the number of connections for rows that the groups may have beyond their quotas.
    pub fn spare(&self) -> usize {
        self.spare
    }

    /// Returns the number of different logins of the sinks.
    pub fn logins(&self) -> usize {
        self.logins
    }

    /// Returns whether a sink gets the connections of its writers in addition to the shared ones.
    pub fn has_own_connections(&self, demand: &ConnectionDemand) -> bool {
        self.configured.is_none() && demand.has_raised_writers()
    }
}

/// One limit of a database server on the number of connections.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectionLimit {
    /// The name of the setting that has this limit.
    pub setting: String,
    /// Whether it counts all connections, instead of those of one role or database.
    pub is_server_wide: bool,
    /// The number of connections that it allows.
    pub allowed: usize,
    /// The number of connections that count against it now.
    pub in_use: usize,
    /// How many of those belong to other programs.
    pub used_by_others: usize,
}

impl ConnectionLimit {
    /// Returns how many connections a process may have while `others` are open. A quarter of the limit stays
    /// free, for the server's other users and for a process that replaces this one.
    pub fn room_beside(&self, others: usize) -> usize {
        self.allowed.saturating_sub(others + self.allowed / 4)
    }
}

/// How many connections a database server accepts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServerCapacity {
    /// The hosts and ports of the server. Sinks with the same value share a budget.
    pub server: String,
    /// See [`ConnectionDemand::login`].
    pub login: Option<u64>,
    /// The limits that apply to the sink. They are unknown behind a pooler.
    pub limits: Vec<ConnectionLimit>,
}
