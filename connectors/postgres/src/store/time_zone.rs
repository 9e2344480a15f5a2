//! The time zone of our sessions, and that of the database's other clients.
//!
//! Our own tables have only `timestamptz` columns, so every transaction can use the configured zone.

use oncesink_engine::Failure;
use oncesink_sql::internal::time_zone::{DatabaseZone, SessionZone};
use sqlx::{Executor, Row};

use super::session_settings::literal;
use super::{PostgresConfig, Tx, url};

/// Reads the default zone of the role or the database. It also reads the server's clock, and
/// when the configuration files were last loaded, both in microseconds.
const DEFAULT_ZONE: &str = "
    SELECT (SELECT split_part(setting, '=', 2)
              FROM pg_catalog.pg_db_role_setting s, UNNEST(s.setconfig) AS setting
             WHERE setting ILIKE 'timezone=%'
               AND s.setdatabase IN (0, (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database()))
               AND s.setrole IN (0, quote_ident(session_user)::regrole::oid)
             ORDER BY s.setrole DESC, s.setdatabase DESC
             LIMIT 1) AS zone,
           (EXTRACT(EPOCH FROM clock_timestamp()) * 1000000)::bigint AS now,
           (EXTRACT(EPOCH FROM pg_conf_load_time()) * 1000000)::bigint AS loaded";

/// Returns the argument of SET TIME ZONE for the option, or else for the URL.
pub(super) fn setting(
    config: &PostgresConfig,
    option: Option<SessionZone>,
) -> Result<Option<String>, Failure> {
    Ok(match option {
        Some(zone) if zone.is_system() => {
            return Err(Failure::configuration(
                "session_time_zone = \"SYSTEM\" applies only to MySQL and MariaDB. Set it to the zone that SHOW \
                 timezone prints in psql",
            ));
        }
        // As a string, an offset would count westwards.
        Some(zone) if zone.is_offset() => Some(format!("INTERVAL {} HOUR TO MINUTE", literal(zone.name()))),
        Some(zone) => Some(literal(zone.name())),
        None => url::time_zone(config)?.as_deref().map(literal),
    })
}

impl Tx {
    /// Returns whether the user has named the session's time zone.
    pub(crate) fn has_time_zone(&self) -> bool {
        self.session.zone_reader.is_none()
    }

    /// See [`oncesink_sql::internal::offsets::SqlStore::other_time_zone`]. It may cost a login, whose failure
    /// is the inner error. A caller that `waits` for the zone repeats a failed login sooner.
    pub(crate) async fn other_time_zone(
        &mut self,
        waits: bool,
    ) -> Result<Result<Option<DatabaseZone>, Failure>, sqlx::Error> {
        let Some(reader) = self.session.zone_reader.clone() else { return Ok(Ok(None)) };
        let row = self.sql().fetch_one(DEFAULT_ZONE).await?;
        if let Some(name) = row.try_get("zone")? {
            return Ok(Ok(database_zone(name)));
        }

        let mut reading = Box::pin(reader.server_zone(row.try_get("now")?, row.try_get("loaded")?, waits));
        let announced = loop {
            match tokio::time::timeout(reader.idle_max() / 4, &mut reading).await {
                Ok(announced) => break announced,
                // The server would end a transaction that stays idle.
                Err(_) => self.sql().execute("SELECT 1").await?,
            };
        };

        Ok(announced.map(database_zone))
    }
}

/// Returns `None` for UTC, by whichever name.
fn database_zone(name: String) -> Option<DatabaseZone> {
    let is_offset = name.starts_with(['+', '-']);
    let zone = DatabaseZone::new(name, !is_offset)?;

    let offset = zone.option.as_ref().and_then(SessionZone::lasting_offset);
    (offset.as_deref() != Some("+00:00")).then_some(zone)
}
