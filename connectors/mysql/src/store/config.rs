//! The settings of the MySQL store: the connection, the offsets table and the timeouts.
//!
//! Invariant: neither the URL nor the password ever appears in a log.

use std::fmt;
use std::time::Duration;

use oncesink_engine::config::Secret;

/// The connection options in `[sinks.<name>.target]`. Secrets in files are read again for each connection, so
/// a rotated password needs no restart.
#[derive(Clone)]
pub struct MysqlConfig {
    /// The connection URL, in the form
    /// `mysql://user@host:port/database?ssl-mode=...`. The scheme `mariadb://` is equivalent.
    pub url: Secret,
    /// The password, as an alternative to one in the URL.
    pub password: Option<Secret>,
    /// The offsets table, as `database.table` or as a table in the URL's database. The default is
    /// `kafka_offsets`. The `oncesink_...` tables are in the same database.
    pub offsets: Option<String>,
    /// The timeouts for connections, statements and locks.
    pub timeouts: Timeouts,
}

impl MysqlConfig {
    /// Creates a configuration with this URL and defaults for everything else.
    pub fn new(url: impl Into<Secret>) -> Self {
        Self { url: url.into(), password: None, offsets: None, timeouts: Timeouts::default() }
    }

    /// Sets the name of the offsets table. See [`offsets`](Self::offsets).
    #[must_use]
    pub fn with_offsets(mut self, offsets: impl Into<String>) -> Self {
        self.offsets = Some(offsets.into());
        self
    }
}

impl fmt::Debug for MysqlConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MysqlConfig")
            .field("offsets", &self.offsets)
            .field("timeouts", &self.timeouts)
            .finish_non_exhaustive()
    }
}

/// The timeouts of the MySQL store. The server enforces all but `connect`, so they also apply to a frozen
/// client. It counts whole seconds, so fractions are rounded up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// The maximum duration of one statement. Only MariaDB enforces it. On MySQL, our own timer ends the
    /// session instead.
    pub statement: Duration,
    /// The maximum wait for a lock. It should be below `statement`, so that a locked row can be distinguished
    /// from a slow server.
    pub lock: Duration,
    /// The time allowed for connecting, the TLS handshake, and applying and checking the session settings.
    /// The URL's `connect-timeout` overrides it.
    pub connect: Duration,
    /// How long a session may be idle, inside or outside a transaction. This releases the locks of a frozen
    /// client.
    pub idle: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            statement: Duration::from_secs(30),
            lock: Duration::from_secs(1),
            connect: Duration::from_secs(5),
            idle: Duration::from_secs(10),
        }
    }
}
