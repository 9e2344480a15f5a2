//! Gets sessions from the pool that the stores of a process share.
//!
//! Invariant: a direct session that has run a connector's statements is reset before anybody else uses it. A
//! pooled session cannot be reset, because the server session may belong to another client by then. It is
//! therefore not shared after a user's SQL.

use std::sync::Arc;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_engine::config::Secret;
use oncesink_engine::internal::store::ServerCapacity;
use oncesink_sql::internal::pool::{Driver, Purpose};
use sqlx::postgres::PgConnectOptions;
use sqlx::{Connection, Executor, PgConnection};

use super::session::{Session, SessionId};
use super::session_settings::set_application_name;
use super::{Postgres, unnamed};

/// Does what DISCARD ALL does, which cannot share its round trip with other statements. Cached plans stay.
const RESET: &str = "CLOSE ALL; RESET SESSION AUTHORIZATION; RESET ROLE; RESET ALL; DEALLOCATE ALL; UNLISTEN *; \
                     SELECT pg_catalog.pg_advisory_unlock_all(); DISCARD TEMP; DISCARD SEQUENCES";

/// Returns the connection limit that has the least room, and the number of other programs' connections.
const CAPACITY: &str = "
    WITH others AS (SELECT usename, datname FROM pg_catalog.pg_stat_activity
                    WHERE datname IS NOT NULL AND usename IS NOT NULL AND application_name NOT LIKE 'oncesink %')
    SELECT l.setting, l.allowed::bigint, l.used
    FROM pg_catalog.pg_roles AS r, pg_catalog.pg_database AS d, LATERAL (VALUES
        ('max_connections',
         current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
             - COALESCE(current_setting('reserved_connections', true)::int, 0),
         (SELECT count(*) FROM others)),
        ('the role''s CONNECTION LIMIT', CASE WHEN NOT r.rolsuper THEN r.rolconnlimit END,
         (SELECT count(*) FROM others WHERE usename = r.rolname)),
        ('the database''s CONNECTION LIMIT', CASE WHEN NOT r.rolsuper THEN d.datconnlimit END,
         (SELECT count(*) FROM others WHERE datname = d.datname))) AS l (setting, allowed, used)
    WHERE r.rolname = session_user AND d.datname = current_database() AND l.allowed >= 0
    ORDER BY l.allowed - l.used
    LIMIT 1";

pub(super) enum PostgresDriver {}

impl Driver for PostgresDriver {
    type Connection = PgConnection;
    type Facts = ConnectionFacts;

    const IDLE_MAX: Duration = Duration::from_secs(30);

    async fn close(connection: PgConnection) {
        // The error is ignored, because the connection is closed either way.
        let _ = connection.close().await;
    }
}

/// What is known about a connection, whichever store uses it.
#[derive(Clone)]
pub(super) struct ConnectionFacts {
    pub(super) id: SessionId,
    /// The index of the server among the hosts of the URL.
    pub(super) server: usize,
    pub(super) version: Arc<str>,
    pub(super) role: Arc<str>,
}

/// Returns the address by which stores recognize that they use the same server.
pub(super) fn address(options: &PgConnectOptions) -> String {
    let socket = options.get_socket().map(|path| path.display().to_string());
    format!("{}:{}", socket.unwrap_or_else(|| options.get_host().to_lowercase()), options.get_port())
}

impl Postgres {
    /// Returns a session within the budget.
    pub(super) async fn session(&self, purpose: Purpose) -> Result<Session, Failure> {
        let password = self.config.password.as_ref().map(Secret::expose);
        let login = (self.config.url.expose(), password, self.is_pooled(), self.settings.is_read_only);
        let mut lease =
            self.pool.lease(purpose, format!("{login:?}"), self.settings.statement_timeout()).await?;
        let adopted = match lease.take() {
            Some((connection, facts)) => self.adopt(connection, facts, purpose).await,
            None => None,
        };
        let (connection, facts) = match adopted {
            Some(adopted) => adopted,
            None => self.open_connection().await?,
        };
        lease.fill(connection, facts.clone());
        Ok(Session {
            connection: lease,
            id: if facts.id.is_pooled() { SessionId::pooled(&self.group) } else { facts.id },
            names: self.table_names(None)?,
            version: facts.version,
            role: facts.role,
            is_replica: self.is_replica,
            has_time_zone: self.settings.time_zone.is_some(),
            database_zone: None,
            server: facts.server,
            was_used: false,
        })
    }

    /// Prepares a connection that has been used before. Returns `None` if a new one is needed.
    async fn adopt(
        &self,
        mut connection: PgConnection,
        facts: ConnectionFacts,
        purpose: Purpose,
    ) -> Option<(PgConnection, ConnectionFacts)> {
        // A store finds its tables with its first connection.
        self.names.get()?;
        if !self.is_current(facts.server, facts.id) {
            return None;
        }
        if let Some(prepare_marker) = facts.id.prepare_marker().filter(|_| purpose == Purpose::Rows) {
            let set_name = set_application_name(&self.group, false);
            // The marker comes first, so that nothing is reset in a session that a pooler has replaced.
            let reset = format!("{}; {RESET}; {set_name}; {prepare_marker}", facts.id.mark());
            let resetting = async {
                connection.execute(&*reset).await?;
                connection.clear_cached_statements().await
            };
            tokio::time::timeout(self.config.timeouts.connect, resetting).await.ok()?.ok()?;
        }
        Some((connection, facts))
    }

    /// Reads how many connections the server accepts.
    pub(super) async fn capacity(&self) -> Result<ServerCapacity, Failure> {
        let mut capacity = ServerCapacity::default();
        capacity.server = self.pool.server().to_owned();
        let mut control = self.begin_query().await?;
        if !control.id().is_pooled() {
            let (setting, limit, in_use): (String, i64, i64) =
                unnamed::query_as(CAPACITY).fetch_one(control.sql()).await?;
            capacity.setting = setting;
            capacity.limit = usize::try_from(limit).ok();
            capacity.in_use = usize::try_from(in_use).unwrap_or(0);
        }
        control.rollback().await?.close().await;
        Ok(capacity)
    }
}
