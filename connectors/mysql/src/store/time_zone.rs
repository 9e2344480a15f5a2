//! The time zone of our sessions, and that of the server's other clients.
//!
//! Invariant: the times in our own tables are in UTC. A session starts in UTC, and each transaction for a
//! sink's rows switches to the configured zone. Our statements in such a transaction either use
//! `UTC_TIMESTAMP` or go through [`ServerInfo::in_utc`].

use oncesink_engine::Failure;
use oncesink_sql::internal::time_zone::{DatabaseZone, SessionZone};
use sqlx::{AssertSqlSafe, Executor, MySqlConnection};

use super::{ServerInfo, Tx, classify};
use crate::error_numbers::ER_UNKNOWN_TIME_ZONE;

const SET_UTC: &str = "SET time_zone = '+00:00'";

impl ServerInfo {
    /// Returns the configured zone, unless it is UTC.
    pub(crate) fn local_zone(&self) -> Option<&SessionZone> {
        self.time_zone.as_ref().filter(|zone| !zone.is_utc())
    }

    /// Returns whether the configuration names a zone, which may be UTC.
    pub(crate) fn has_configured_zone(&self) -> bool {
        self.time_zone.is_some()
    }

    /// Returns the SQL that switches to the configured zone. It is empty, or another statement must follow.
    pub(super) fn set_time_zone(&self) -> String {
        self.local_zone().map(|zone| format!("SET time_zone = '{}'; ", zone.name())).unwrap_or_default()
    }

    /// Makes a statement run in UTC, in a transaction that has the configured zone.
    pub(super) fn in_utc(&self, statement: String) -> String {
        match self.local_zone() {
            Some(zone) => format!("{SET_UTC}; {statement}; SET time_zone = '{}'", zone.name()),
            None => statement,
        }
    }

    /// Makes a statement run in the configured zone, in a session that has UTC. If the statement fails, the
    /// session must be closed.
    pub(super) fn in_local_zone(&self, statement: String) -> String {
        match self.local_zone() {
            Some(_) => format!("{}{statement}; {SET_UTC}", self.set_time_zone()),
            None => statement,
        }
    }
}

/// Checks that the server accepts the configured zone.
pub(super) async fn require_known(
    connection: &mut MySqlConnection,
    server: &ServerInfo,
) -> Result<(), Failure> {
    let Some(zone) = server.local_zone() else { return Ok(()) };
    match connection.execute(AssertSqlSafe(format!("{}{SET_UTC}", server.set_time_zone()))).await {
        Ok(_) => Ok(()),
        Err(error) if classify::number(&error) == Some(ER_UNKNOWN_TIME_ZONE) => Err(Failure::fatal(format!(
            "the server does not know the time zone {}. Load its time zone tables with mysql_tzinfo_to_sql{}",
            zone.name(),
            way_without_tables(zone)
        ))),
        Err(error) => Err(error.into()),
    }
}

/// Returns the end of the advice for a zone that the server does not know. An offset would be wrong for a
/// part of the year if the zone has daylight saving time.
fn way_without_tables(zone: &SessionZone) -> String {
    match zone.lasting_offset() {
        _ if zone.is_offset() => String::new(),
        Some(offset) => format!(", or set session_time_zone = {offset:?}"),
        None => {
            ". If the server's operating system has that zone, and the sink writes no TIMESTAMP values, set \
                 session_time_zone = \"SYSTEM\" instead"
                .to_owned()
        }
    }
}

impl Tx {
    /// See [`oncesink_sql::internal::offsets::SqlStore::other_time_zone`].
    pub(crate) fn other_time_zone(&self) -> Option<DatabaseZone> {
        self.server().database_zone.clone().filter(|_| self.server().time_zone.is_none())
    }
}

/// Returns the server's default zone, given `@@global.time_zone` and `@@system_time_zone`.
pub(super) fn database_zone(global: String, system: String) -> Option<DatabaseZone> {
    if global == "SYSTEM" { DatabaseZone::of_system(system) } else { DatabaseZone::new(global, true) }
}
