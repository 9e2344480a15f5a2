//! Gets sessions from the pool that the stores of a process share.
//!
//! Invariant: a session in which a user's code may have run belongs to its sink. No statement restores such a
//! session. A custom parameter, for example, stays defined once it has been set.

use std::sync::Arc;
use std::time::Duration;

use oncesink_engine::config::Secret;
use oncesink_engine::internal::store::{ConnectionLimit, ServerCapacity};
use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::pool::{Driver, Lease, Purpose};
use sqlx::postgres::{PgConnectOptions, PgRow};
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, Row};

use super::Postgres;
use super::kept_plans::PlannedSizes;
use super::session::{Session, SessionId};
use super::session_settings::set_application_name;

/// The SQLSTATEs with which the server and PgBouncer refuse one more connection.
const SERVER_IS_FULL: [&str; 2] = ["53300", "08P01"];

/// Returns each connection limit, with the number of all connections and of those of other programs.
const LIMITS: &str = "
    SELECT l.setting, l.role IS NULL AND l.database IS NULL, l.allowed::bigint,
           count(a.pid), count(a.pid) FILTER (WHERE a.application_name NOT LIKE 'oncesink %')
    FROM pg_catalog.pg_roles AS r
    JOIN pg_catalog.pg_database AS d ON r.rolname = session_user AND d.datname = current_database()
    CROSS JOIN LATERAL (VALUES
        ('max_connections', NULL, NULL,
         current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
             - COALESCE(current_setting('reserved_connections', true)::int, 0)),
        ('the role''s CONNECTION LIMIT', r.rolname, NULL, CASE WHEN NOT r.rolsuper THEN r.rolconnlimit END),
        ('the database''s CONNECTION LIMIT', NULL, d.datname, CASE WHEN NOT r.rolsuper THEN d.datconnlimit END))
        AS l (setting, role, database, allowed)
    LEFT JOIN pg_catalog.pg_stat_activity AS a
        ON a.usename = COALESCE(l.role, a.usename) AND a.datname = COALESCE(l.database, a.datname)
    WHERE l.allowed >= 0
    GROUP BY 1, 2, 3";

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
        let login = format!("{login:?}");
        let mut lease = self.pool.lease(purpose, login.clone(), self.settings.statement_timeout()).await?;
        let adopted = match lease.take() {
            Some((connection, facts)) => self.adopt(connection, facts, purpose).await,
            None => None,
        };

        let (connection, facts) = match adopted {
            Some(adopted) => adopted,
            None => self.open_for(&mut lease).await?,
        };
        lease.fill(connection, facts.clone());

        Ok(Session {
            connection: lease,
            id: if facts.id.is_pooled() { SessionId::pooled(&self.group) } else { facts.id },
            names: self.table_names(None)?,
            version: Arc::clone(&facts.version),
            role: Arc::clone(&facts.role),
            is_replica: self.is_replica,
            has_user_queries: Arc::clone(&self.has_user_queries),
            link: Arc::clone(&self.link),
            planned_sizes: PlannedSizes::default(),
            zone_reader: self.zone_reader(login, &facts),
            server: facts.server,
            was_used: false,
        })
    }

    /// Opens the connection of a lease, and tells the pool how much room the server has.
    async fn open_for(
        &self,
        lease: &mut Lease<PostgresDriver>,
    ) -> Result<(PgConnection, ConnectionFacts), Failure> {
        let opened = lease.log_in(Box::pin(self.open_connection())).await;
        let (mut connection, facts) = opened.inspect_err(|failure| self.note_refusal(failure))?;

        if facts.id.is_pooled() {
            self.pool.set_limits_hidden();
        } else if self.pool.needs_limits() {
            self.pool.set_limits(read_limits(&mut connection), self.config.timeouts.connect).await?;
        }
        Ok((connection, facts))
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
        if purpose == Purpose::Rows && !facts.id.is_pooled() {
            // The marker comes first, so that nothing changes in a session that a pooler has replaced.
            let rename = format!("{}; {}", facts.id.mark(), set_application_name(&self.group, false));
            let handover = async {
                connection.execute(AssertSqlSafe(rename)).await?;
                // They may have been prepared for a table that has been altered since.
                connection.clear_cached_statements().await
            };
            tokio::time::timeout(self.config.timeouts.connect, handover).await.ok()?.ok()?;
        }
        Some((connection, facts))
    }

    /// Reads how many connections the server accepts.
    pub(super) async fn capacity(&self) -> Result<ServerCapacity, Failure> {
        let mut control = self.begin_query().await?;
        let limits = if control.id().is_pooled() { Vec::new() } else { read_limits(control.sql()).await? };
        control.rollback().await?.close().await;
        Ok(self.pool.capacity(limits))
    }

    fn note_refusal(&self, failure: &Failure) {
        let is_full = failure.sql_state.as_deref().is_some_and(|state| SERVER_IS_FULL.contains(&state));
        if is_full && failure.class != Class::Fatal {
            self.pool.set_full();
        }
    }
}

async fn read_limits(connection: &mut PgConnection) -> Result<Vec<ConnectionLimit>, Failure> {
    let limit = |row: &PgRow| -> Result<_, Failure> {
        let number = |column| row.try_get::<i64, usize>(column).map(|number| number as usize);
        let mut limit = ConnectionLimit::default();
        limit.setting = row.try_get(0)?;
        limit.is_server_wide = row.try_get(1)?;
        limit.allowed = number(2)?;
        limit.in_use = number(3)?;
        limit.used_by_others = number(4)?;
        Ok(limit)
    };
    connection.fetch_all(LIMITS).await?.iter().map(limit).collect()
}
