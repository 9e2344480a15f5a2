//! The time zone of our sessions, and that of the database's other clients.
//!
//! Our own tables have only `timestamptz` columns, so every transaction can use the configured zone.

use oncesink_engine::Failure;
use oncesink_sql::internal::time_zone::{DatabaseZone, SessionZone};
use sqlx::{Executor, PgConnection, Row};

use super::session_settings::literal;
use super::{PostgresConfig, Tx, url};

/// Reads the default zone of the role or the database, and whether we may read the server's files.
const DEFAULT_ZONE: &str = "
    SELECT (SELECT split_part(setting, '=', 2)
              FROM pg_catalog.pg_db_role_setting s, UNNEST(s.setconfig) AS setting
             WHERE setting ILIKE 'timezone=%'
               AND s.setdatabase IN (0, (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database()))
               AND s.setrole IN (0, quote_ident(session_user)::regrole::oid)
             ORDER BY s.setrole DESC, s.setdatabase DESC
             LIMIT 1) AS zone,
           has_function_privilege('pg_catalog.pg_show_all_file_settings()', 'EXECUTE') AS sees_files,
           current_setting('log_timezone') AS log_zone";

const ZONE_IN_FILES: &str = "
    SELECT setting FROM pg_catalog.pg_show_all_file_settings() WHERE lower(name) = 'timezone'
     ORDER BY seqno DESC LIMIT 1";

/// Returns the argument of SET TIME ZONE for the option, or else for the URL.
pub(super) fn setting(
    config: &PostgresConfig,
    option: Option<SessionZone>,
) -> Result<Option<String>, Failure> {
    Ok(match option {
        // As a string, an offset would count westwards.
        Some(zone) if zone.is_offset() => Some(format!("INTERVAL {} HOUR TO MINUTE", literal(zone.name()))),
        Some(zone) => Some(literal(zone.name())),
        None => url::time_zone(config)?.as_deref().map(literal),
    })
}

impl Tx {
    /// See [`oncesink_sql::internal::offsets::SqlStore::other_time_zone`].
    pub(crate) async fn other_time_zone(&mut self) -> Result<Option<DatabaseZone>, sqlx::Error> {
        if !self.session.has_time_zone && self.session.database_zone.is_none() {
            self.session.database_zone = Some(database_zone(self.sql()).await?);
        }
        let name = self.session.database_zone.clone().filter(|name| name != "GMT");
        Ok(name.and_then(|name| {
            let is_offset = name.starts_with(['+', '-']);
            DatabaseZone::new(name, !is_offset)
        }))
    }
}

/// Returns the zone that a client gets if it names none. The session does not show it, because the driver asks
/// for UTC when it connects. The last resort is the zone of the log, to which `initdb` gives the same value.
async fn database_zone(connection: &mut PgConnection) -> Result<String, sqlx::Error> {
    let row = connection.fetch_one(DEFAULT_ZONE).await?;
    if let Some(zone) = row.try_get("zone")? {
        return Ok(zone);
    }
    if row.try_get("sees_files")?
        && let Some(file) = connection.fetch_optional(ZONE_IN_FILES).await?
    {
        return file.try_get(0);
    }
    row.try_get("log_zone")
}
