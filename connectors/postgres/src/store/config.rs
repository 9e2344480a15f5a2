//! The settings of the Postgres store: the connection, the offsets table and the timeouts.
//!
//! Invariant: neither the URL nor the password ever appears in a log.

use std::fmt;
use std::time::Duration;

use oncesink_engine::config::{Durability, Secret};

/// The connection options in `[sinks.<name>.target]`. Secrets in files are read again for each connection, so
/// a rotated password needs no restart.
#[derive(Clone)]
pub struct PostgresConfig {
    /// The connection URL, in the form `postgres://user@host:port/database?sslmode=...`.
    pub url: Secret,
    /// The password, as an alternative to one in the URL.
    pub password: Option<Secret>,
    /// The offsets table, as `schema.table` or as a table on the search path. Names are spelled as in the
    /// catalog, and the default is `kafka_offsets`. The `oncesink_...` tables are in the same schema.
    pub offsets: Option<String>,
    /// Whether a commit of rows waits for the disk. Claims always do.
    pub durability: Durability,
    /// Whether to work in pooled mode even if no pooler is detected. In that mode, no session state outlives
    /// a transaction, and each transaction applies the session settings itself.
    pub pooler: bool,
    /// The timeouts for connections, statements and locks.
    pub timeouts: Timeouts,
}

impl PostgresConfig {
    /// Creates a configuration with this URL and defaults for everything else.
    pub fn new(url: impl Into<Secret>) -> Self {
        Self {
            url: url.into(),
            password: None,
            offsets: None,
            durability: Durability::default(),
            pooler: false,
            timeouts: Timeouts::default(),
        }
    }

    /// Sets the name of the offsets table. See [`offsets`](Self::offsets).
    #[must_use]
    pub fn with_offsets(mut self, offsets: impl Into<String>) -> Self {
        self.offsets = Some(offsets.into());
        self
    }
}

impl fmt::Debug for PostgresConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PostgresConfig")
            .field("offsets", &self.offsets)
            .field("durability", &self.durability)
            .field("pooler", &self.pooler)
            .field("timeouts", &self.timeouts)
            .finish_non_exhaustive()
    }
}

/// The timeouts of the Postgres store. The server enforces all but `connect`, so they also apply to a frozen
/// client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// The maximum duration of one statement. If it has its default value, the sink's `timeout` applies.
    pub statement: Duration,
    /// The maximum wait for a lock. It should be below `statement`, so that a locked row can be distinguished
    /// from a slow server.
    pub lock: Duration,
    /// The time allowed for connecting, the TLS handshake and the first query. The URL's `connect_timeout`
    /// overrides it.
    pub connect: Duration,
    /// How long a transaction may be idle. This releases the locks of a frozen client.
    pub idle_in_transaction: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            statement: Duration::from_secs(30),
            lock: Duration::from_secs(1),
            connect: Duration::from_secs(5),
            idle_in_transaction: Duration::from_secs(10),
        }
    }
}
