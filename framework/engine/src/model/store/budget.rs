//! Computes how many connections a process may open to one database server.

use crate::model::settings::defaults::WRITERS;

/// The number of connections that the sinks of a server share, unless one of them sets `connections`.
const DEFAULT_CONNECTIONS: usize = 16;
/// A sink needs one connection to write, one to claim, and one to terminate a session that blocks the claim.
pub(crate) const CONNECTIONS_MIN: usize = 3;
/// Why other targets refuse the option `connections`.
pub(crate) const NO_BUDGET: &str = "this option applies only to SQL servers. Remove it";

/// The connection budget that all sinks of one server have together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConnectionBudget {
    configured: Option<usize>,
}

impl ConnectionBudget {
    /// Creates the budget from the sinks' values of the option `connections`. The smallest one applies.
    pub fn new(configured: impl IntoIterator<Item = usize>) -> Self {
        Self { configured: configured.into_iter().min() }
    }

    /// Returns the number of connections that the sinks share.
    pub fn shared(self) -> usize {
        self.configured.unwrap_or(DEFAULT_CONNECTIONS).max(CONNECTIONS_MIN)
    }

    /// Returns how many of the shared connections never write rows. They keep claims and settlements going
    /// while all writers are blocked.
    pub fn reserved(self) -> usize {
        (self.shared() / 3).clamp(2, 4)
    }

    /// Returns whether a sink with this many writers gets their connections in addition to the shared ones.
    pub fn has_own_connections(self, writers: usize) -> bool {
        self.configured.is_none() && writers as i64 > WRITERS
    }
}

/// How many connections a database server accepts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServerCapacity {
    /// The hosts and ports of the server. Sinks with the same value share a budget.
    pub server: String,
    /// The lowest of the limits that apply to the sink. It is unknown behind a pooler.
    pub limit: Option<usize>,
    /// The name of the setting that has this limit.
    pub setting: String,
    /// The number of connections of other programs that count against this limit now.
    pub in_use: usize,
}
