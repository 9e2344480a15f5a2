//! What every transaction sets for itself, right behind its BEGIN.
//!
//! Invariants: `SET LOCAL` only, so that nothing outlives the transaction; a transaction that holds no rows of a sink (a claim, a settle, a verb) waits for the disk,
//! whatever the file says of rows. The server writes its log in order, so that what a claim found is then on the disk as well. Behind a pooler the session was
//! somebody else's a moment ago: what he may have left in it, and would change where or whether we write, is set aside too.

use std::fmt::Write;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_engine::config::Durability;

use super::config::{PostgresConfig, Timeouts};
use super::{names, url};

/// Whether the server is to be read only is asked of its own settings, not of those that others left in the session.
const TAKES_WRITES: &str = "DO $$ BEGIN
    IF current_setting('default_transaction_read_only') = 'on' THEN
        RAISE read_only_sql_transaction USING MESSAGE = 'default_transaction_read_only is on';
    END IF; END $$";

/// The settings of a store's transactions.
pub(super) struct SessionSettings {
    timeouts: Timeouts,
    durability: Durability,
    /// Behind a pooler what else a session of ours would have begun with.
    session: Option<String>,
    /// Whether the server must reject every write.
    pub(super) is_read_only: bool,
}

impl SessionSettings {
    pub(super) fn new(config: &PostgresConfig, group: &str) -> Result<Self, Failure> {
        let session = if config.pooler { Some(session(config, group)?) } else { None };
        Ok(Self { timeouts: config.timeouts, durability: config.durability, session, is_read_only: false })
    }

    /// Of a transaction of rows, its BEGIN included. Without a pooler not READ WRITE: a server that was made read-only while we are connected
    /// (`default_transaction_read_only`) is obeyed, and left.
    pub(super) fn of_rows(&self) -> String {
        let pins = self.text(self.timeouts.lock, self.durability);
        match self.session {
            _ if self.is_read_only => format!("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY; {pins}"),
            None => format!("BEGIN ISOLATION LEVEL READ COMMITTED; {pins}"),
            Some(_) => format!("BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; {pins}; {TAKES_WRITES}"),
        }
    }

    /// Returns the start of a transaction that reads from one snapshot and may create temporary tables.
    pub(super) fn of_snapshot(&self) -> String {
        let pins = self.text(self.timeouts.lock, self.durability);
        format!("BEGIN ISOLATION LEVEL REPEATABLE READ READ WRITE; {pins}")
    }

    /// Of a transaction of our own, its BEGIN included.
    pub(super) fn of_ours(&self) -> String {
        if self.is_read_only { self.of_rows() } else { self.patient(self.timeouts.lock) }
    }

    /// The same with another patience for locks.
    pub(super) fn patient(&self, lock: Duration) -> String {
        let pins = self.text(lock, Durability::Synchronous);
        format!("BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; {pins}")
    }

    fn text(&self, lock: Duration, durability: Durability) -> String {
        let commit = match durability {
            Durability::Synchronous => "on",
            Durability::Asynchronous => "off",
        };
        format!(
            "{}SET LOCAL lock_timeout = {}; \
             SET LOCAL statement_timeout = {}; \
             SET LOCAL idle_in_transaction_session_timeout = {}; \
             SET LOCAL synchronous_commit = {commit}; \
             SET LOCAL timezone = 'UTC'; \
             SET LOCAL client_encoding = 'UTF8'; \
             SET LOCAL standard_conforming_strings = on",
            self.session.as_deref().unwrap_or_default(),
            lock.as_millis(),
            self.timeouts.statement.as_millis(),
            self.timeouts.idle_in_transaction.as_millis(),
        )
    }
}

/// By the name the sessions of a group know one another, as long as their transactions last.
fn session(config: &PostgresConfig, group: &str) -> Result<String, Failure> {
    let mut text = "SET LOCAL role TO DEFAULT; SET LOCAL search_path TO DEFAULT; \
                    SET LOCAL default_transaction_read_only TO DEFAULT; "
        .to_owned();
    let name = ("application_name".to_owned(), names::application_name(group));
    for (name, value) in url::settings(config)?.into_iter().chain([name]) {
        let [name, value] = [name, value].map(|text| text.replace('\'', "''"));
        // As the server reads what a session begins with, lists and all.
        let _ = write!(text, "SELECT set_config('{name}', '{value}', true); ");
    }
    Ok(text)
}
