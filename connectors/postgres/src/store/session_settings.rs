//! The settings that every transaction applies directly after its BEGIN.
//!
//! Only `SET LOCAL` is used, so no setting outlives its transaction.
//!
//! A control transaction, such as a claim, always commits synchronously, whatever the configured durability
//! is. The server writes its log in order, so everything that a claim has read is then on disk too.
//!
//! JIT compilation is turned off, because it can take seconds for a statement that runs in a millisecond.
//! Transactions in which a user's queries may run keep the server's setting.
//!
//! With a pooler, another client has just used the session. Any of its settings that affect where or whether
//! we write are overridden.

use std::fmt::Write;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_engine::config::Durability;

use super::config::{PostgresConfig, Timeouts};
use super::{names, url};

/// Fails if the server is configured as read-only. It runs after the setting was reset to its default, so a
/// value that another client left in the session does not count.
const REQUIRE_WRITABLE: &str = "DO $$ BEGIN
    IF current_setting('default_transaction_read_only') = 'on' THEN
        RAISE read_only_sql_transaction USING MESSAGE = 'default_transaction_read_only is on';
    END IF; END $$";

/// Raises `synchronous_commit` to `on`, but keeps `remote_apply`, which is stronger.
const COMMIT_SYNCHRONOUSLY: &str = "SELECT set_config('synchronous_commit', 'on', true) \
                                    WHERE current_setting('synchronous_commit') <> 'remote_apply'";

pub(super) const DISABLE_JIT: &str = "SET LOCAL jit = off";

/// Builds the BEGIN and `SET LOCAL` statements for a store's transactions.
pub(super) struct SessionSettings {
    timeouts: Timeouts,
    /// The sink's `timeout`, if it replaces the default statement timeout.
    timeout_of_sink: Arc<OnceLock<Duration>>,
    durability: Durability,
    /// The statement that names the group in a control transaction, whose session other sinks use too.
    set_name: String,
    /// With a pooler, the statements that apply the settings that a direct session would get at startup.
    session: Option<String>,
    /// The argument of SET TIME ZONE, if the user has named a zone.
    pub(super) time_zone: Option<String>,
    /// Whether the server must reject every write.
    pub(super) is_read_only: bool,
}

impl SessionSettings {
    /// Returns the settings for direct sessions.
    pub(super) fn new(config: &PostgresConfig, group: &str, time_zone: Option<String>) -> Self {
        Self {
            timeouts: config.timeouts,
            timeout_of_sink: Arc::default(),
            durability: config.durability,
            set_name: set_application_name(group, true),
            session: None,
            time_zone,
            is_read_only: false,
        }
    }

    /// Returns the same settings for pooled sessions.
    pub(super) fn pooled(&self, config: &PostgresConfig, group: &str) -> Result<Self, Failure> {
        Ok(Self {
            session: Some(session(config, group)?),
            timeout_of_sink: Arc::clone(&self.timeout_of_sink),
            time_zone: self.time_zone.clone(),
            set_name: self.set_name.clone(),
            ..*self
        })
    }

    /// Makes this the statement timeout, unless the store was configured with one of its own.
    pub(super) fn use_timeout_of_sink(&self, timeout: Duration) {
        if self.timeouts.statement == Timeouts::default().statement {
            self.timeout_of_sink.get_or_init(|| timeout);
        }
    }

    /// Returns the start of a transaction that a standby accepts too.
    pub(super) fn begin_read_only(&self) -> String {
        let settings = self.text(self.timeouts.lock, self.durability);
        format!("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; {settings}")
    }

    /// Returns the start of a transaction that writes a sink's rows. Without a pooler it does not say READ
    /// WRITE. The sink then respects a server that is made read-only with `default_transaction_read_only`,
    /// and leaves it.
    pub(super) fn begin_rows(&self) -> String {
        self.begin_rows_at("READ COMMITTED")
    }

    /// Does the same as [`Self::begin_rows`] for a transaction that runs only our own statements.
    pub(super) fn begin_rows_without_jit(&self) -> String {
        format!("{}; {DISABLE_JIT}", self.begin_rows())
    }

    /// Does the same as [`Self::begin_rows`] for a serializable transaction.
    pub(super) fn begin_serializable(&self) -> String {
        self.begin_rows_at("SERIALIZABLE")
    }

    fn begin_rows_at(&self, level: &str) -> String {
        let settings = self.text_for_rows();
        match self.session {
            _ if self.is_read_only => self.begin_read_only(),
            None => format!("BEGIN ISOLATION LEVEL {level}; {settings}"),
            Some(_) => {
                format!("BEGIN ISOLATION LEVEL {level} READ WRITE; {settings}; {REQUIRE_WRITABLE}")
            }
        }
    }

    /// Returns the start of a transaction that reads from one snapshot and may create temporary tables.
    pub(super) fn begin_snapshot(&self) -> String {
        let settings = self.text(self.timeouts.lock, self.durability);
        format!("BEGIN ISOLATION LEVEL REPEATABLE READ READ WRITE; {settings}")
    }

    /// Returns the start of a control transaction.
    pub(super) fn begin_control(&self) -> String {
        if self.is_read_only { self.begin_rows() } else { self.begin_with_lock_timeout(self.timeouts.lock) }
    }

    /// Returns the start of a control transaction with this lock timeout.
    pub(super) fn begin_with_lock_timeout(&self, lock: Duration) -> String {
        let settings = self.text(lock, Durability::Synchronous);
        format!("BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; {settings}; {}", self.set_name)
    }

    pub(super) fn statement_timeout(&self) -> Duration {
        *self.timeout_of_sink.get().unwrap_or(&self.timeouts.statement)
    }

    /// Returns the settings for a transaction that the application's driver has begun.
    pub(super) fn for_driver(&self, level: &str) -> String {
        let limits = self.limits(&self.set_timeout_for_rows(), self.timeouts.lock, self.durability);
        let set_zone = self.time_zone.as_ref().map(|zone| format!("; SET LOCAL TIME ZONE {zone}"));
        let set_zone = set_zone.unwrap_or_default();
        format!("SET TRANSACTION ISOLATION LEVEL {level}; {limits}; {}{set_zone}", self.set_name)
    }

    fn text_for_rows(&self) -> String {
        let settings = self.text_with(&self.set_timeout_for_rows(), self.timeouts.lock, self.durability);
        if self.statement_timeout() != Timeouts::default().statement {
            return settings;
        }
        format!("SET LOCAL statement_timeout TO DEFAULT; {settings}")
    }

    /// The default timeout does not replace a shorter one of the database, the role or the URL.
    fn set_timeout_for_rows(&self) -> String {
        let milliseconds = self.statement_timeout().as_millis();
        if self.statement_timeout() != Timeouts::default().statement {
            return format!("SET LOCAL statement_timeout = {milliseconds}");
        }
        format!(
            "SELECT set_config('statement_timeout', '{milliseconds}', true) \
             WHERE current_setting('statement_timeout')::interval NOT BETWEEN '1 ms' AND '{milliseconds} ms'"
        )
    }

    fn text(&self, lock: Duration, durability: Durability) -> String {
        let set_timeout = format!("SET LOCAL statement_timeout = {}", self.statement_timeout().as_millis());
        format!("{}; {DISABLE_JIT}", self.text_with(&set_timeout, lock, durability))
    }

    fn text_with(&self, set_timeout: &str, lock: Duration, durability: Durability) -> String {
        format!(
            "{}{}; \
             SET LOCAL TIME ZONE {}; \
             SET LOCAL client_encoding = 'UTF8'; \
             SET LOCAL standard_conforming_strings = on",
            self.session.as_deref().unwrap_or_default(),
            self.limits(set_timeout, lock, durability),
            self.time_zone.as_deref().unwrap_or("'UTC'"),
        )
    }

    /// Returns the statements that set the timeouts and the durability.
    fn limits(&self, set_timeout: &str, lock: Duration, durability: Durability) -> String {
        let commit = match durability {
            Durability::Synchronous => COMMIT_SYNCHRONOUSLY,
            Durability::Asynchronous => "SET LOCAL synchronous_commit = off",
        };
        format!(
            "SET LOCAL lock_timeout = {}; \
             {set_timeout}; \
             SET LOCAL idle_in_transaction_session_timeout = {}; \
             {commit}",
            lock.as_millis(),
            self.timeouts.idle_in_transaction.as_millis(),
        )
    }
}

/// Returns the statements that set up a pooled session for one transaction. They include the application
/// name, by which the sessions of a group recognize each other.
fn session(config: &PostgresConfig, group: &str) -> Result<String, Failure> {
    let mut text = "SET LOCAL role TO DEFAULT; SET LOCAL search_path TO DEFAULT; \
                    SET LOCAL synchronous_commit TO DEFAULT; SET LOCAL extra_float_digits = 2; \
                    SET LOCAL datestyle = 'ISO, MDY'; SET LOCAL intervalstyle TO DEFAULT; \
                    SET LOCAL default_transaction_read_only TO DEFAULT; "
        .to_owned();
    let name = ("application_name".to_owned(), names::application_name(group));
    for (name, value) in url::settings(config)?.into_iter().chain([name]) {
        let [name, value] = [name, value].map(|text| literal(&text));
        // `set_config` parses a value like a startup option does, including lists.
        let _ = write!(text, "SELECT set_config({name}, {value}, true); ");
    }
    Ok(text)
}

/// Returns the statement that sets a group's application name, for the transaction or for the session.
pub(super) fn set_application_name(group: &str, is_local: bool) -> String {
    format!("SELECT set_config('application_name', {}, {is_local})", literal(&names::application_name(group)))
}

/// Quotes a string in a way that does not depend on `standard_conforming_strings`.
pub(super) fn literal(text: &str) -> String {
    format!("E'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}
