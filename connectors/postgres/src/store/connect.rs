//! Opens sessions, and finds out whether they go through a pooler.
//!
//! A session counts as direct only if the server started its backend for this connection. Otherwise, the store
//! switches to pooled mode for good, before it has written anything or left anything in the session.
//!
//! Invariant: a session is returned only if its server is the primary and replied within the connect timeout.

use std::sync::Arc;

use oncesink_engine::internal::ca_file::ConnectError;
use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::offsets::OwnTableNames;
use sqlx::postgres::{PgConnectOptions, PgRow};
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection, Row};

use super::connect_failure::{CHECK_ADDRESS, connect_failure};
use super::names::DEFAULT_OFFSETS;
use super::session::{SessionId, marker_statement};
use super::session_settings::SessionSettings;
use super::sharing::ConnectionFacts;
use super::tables::DIALECT;
use super::{Postgres, encryption, url};

/// The oldest major version that has all the catalogs and functions that we use.
const OLDEST_VERSION: i32 = 13;

/// The first query on a new connection. It reads the backend's identity, whether the server accepts writes,
/// its version, and the schema of the offsets table. It also reads the application name with which the backend
/// was started, and whether any client has prepared a statement in it.
const FIRST_QUERY: &str = "
    SELECT pg_backend_pid() AS pid,
           (SELECT (EXTRACT(EPOCH FROM backend_start) * 1000000)::bigint
            FROM pg_stat_activity
            WHERE pid = pg_backend_pid()) AS started,
           (SELECT setting FROM pg_settings WHERE name = 'application_name' AND source = 'client') AS started_as,
           EXISTS (SELECT FROM pg_prepared_statements) AS has_statements,
           current_setting('server_version_num')::integer / 10000 AS major_version,
           pg_is_in_recovery() AS recovering,
           current_setting('default_transaction_read_only') = 'on' AS read_only,
           current_setting('server_version') AS version,
           current_user::text AS role,
           COALESCE(
               (SELECT n.nspname
                FROM pg_class AS c
                JOIN pg_namespace AS n ON n.oid = c.relnamespace
                WHERE c.relname = '@table@' AND n.nspname = ANY (current_schemas(false))
                ORDER BY array_position(current_schemas(false), n.nspname)
                LIMIT 1),
               current_schema())::text AS schema";

/// A new connection with its id, and its answer to the first query.
type NewConnection = (PgConnection, SessionId, PgRow);

impl Postgres {
    /// Opens a new connection. The first one resolves the table names, and later ones reuse them.
    pub(super) async fn open_connection(&self) -> Result<(PgConnection, ConnectionFacts), Failure> {
        let servers = url::servers_in_mode(&self.config, &self.group, false)?;
        self.primary.find(servers, |server, direct| self.session_on(server, direct)).await
    }

    /// Returns whether new sessions are in pooled mode.
    pub(super) fn is_pooled(&self) -> bool {
        self.pooled_settings.get().is_some()
    }

    /// Returns the settings for pooled mode, and switches to that mode if necessary.
    pub(super) fn enter_pooled_mode(&self) -> Result<&SessionSettings, Failure> {
        if let Some(settings) = self.pooled_settings.get() {
            return Ok(settings);
        }
        let settings = self.settings.pooled(&self.config, &self.group)?;
        Ok(self.pooled_settings.get_or_init(|| settings))
    }

    /// Opens a session on one server. It rejects a standby, and a read-only server unless the store only reads.
    async fn session_on(
        &self,
        server: usize,
        direct: PgConnectOptions,
    ) -> Result<(PgConnection, ConnectionFacts), Failure> {
        let place = format!("{}:{}", direct.get_host(), direct.get_port());
        let (connection, id, row) = self
            .open(server, &direct)
            .await
            .map_err(|failure| failure.context(&format!("connecting to Postgres at {place}")))?;

        let version: String = row.try_get("version")?;
        if row.try_get::<i32, _>("major_version")? < OLDEST_VERSION {
            return Err(Failure::fatal(format!(
                "{place} is Postgres {version}; {OLDEST_VERSION} or newer is needed. Upgrade it, or set the \
                 target's url to another server"
            )));
        }
        if row.try_get("recovering")? || (!self.settings.is_read_only && row.try_get("read_only")?) {
            let what = format!(
                "{place} is read-only (a standby, or default_transaction_read_only is on). Name the primary in the target's url"
            );
            return Err(Failure::new(Class::WrongServer, what));
        }

        self.table_names(row.try_get("schema")?)?;
        let role = row.try_get::<&str, _>("role")?.into();
        Ok((connection, ConnectionFacts { id, server, version: version.into(), role }))
    }

    async fn open(&self, server: usize, direct: &PgConnectOptions) -> Result<NewConnection, Failure> {
        if !self.is_pooled() {
            let direct = &url::with_token(&self.config, direct).await?;
            if let Some(opened) = self.in_time(direct, self.open_direct(direct)).await? {
                return Ok(opened);
            }
        }

        let settings = self.enter_pooled_mode()?;
        let servers = url::servers_in_mode(&self.config, &self.group, true)?;
        let changed = || Failure::new(Class::Transient, "the target's url has just changed");
        let options = &url::with_token(&self.config, servers.get(server).ok_or_else(changed)?).await?;
        self.in_time(options, self.open_pooled(options, settings)).await
    }

    /// Opens a direct connection. Returns `None` if there is a pooler.
    async fn open_direct(&self, options: &PgConnectOptions) -> Result<Option<NewConnection>, ConnectError> {
        let mut connection = match encryption::connect(options).await {
            Err(failed) if rejects_startup_parameters(&failed.error) => return Ok(None),
            other => other?,
        };
        let row = connection.fetch_one(AssertSqlSafe(self.first_query())).await?;
        // A pooler starts its backends itself, and applies a client's application name with SET.
        if row.try_get::<Option<&str>, _>("started_as")? == options.get_application_name()
            && !row.try_get::<bool, _>("has_statements")?
        {
            // The start time is hidden after SET ROLE. Such a session is never found, and never terminated.
            let (pid, started) =
                (row.try_get("pid")?, row.try_get::<Option<i64>, _>("started")?.unwrap_or(0));
            let mark =
                format!("PREPARE {} AS SELECT; SELECT pg_backend_pid()", marker_statement(pid, started));
            if connection.fetch_one(AssertSqlSafe(mark)).await?.try_get::<i32, _>(0)? == pid {
                return Ok(Some((connection, SessionId::backend(pid, started), row)));
            }
        }
        // The error is ignored, because the connection is closed either way.
        let _ = connection.close().await;
        Ok(None)
    }

    async fn open_pooled(
        &self,
        options: &PgConnectOptions,
        settings: &SessionSettings,
    ) -> Result<NewConnection, ConnectError> {
        let mut connection = encryption::connect(options).await?;
        let query = format!("{}; {}", settings.begin_read_only(), self.first_query());
        // The session settings may return rows too, so take the last row.
        let row = connection.fetch_all(AssertSqlSafe(query)).await?.pop().ok_or(sqlx::Error::RowNotFound)?;
        // This is a separate message, so that a pooler in statement mode refuses the connection now.
        connection.execute("ROLLBACK").await?;
        Ok((connection, SessionId::pooled(&self.group), row))
    }

    /// Limits an attempt to the connect timeout, and explains its failure.
    async fn in_time<T>(
        &self,
        options: &PgConnectOptions,
        attempt: impl Future<Output = Result<T, ConnectError>>,
    ) -> Result<T, Failure> {
        let timeout = self.config.timeouts.connect;
        match tokio::time::timeout(timeout, attempt).await {
            Ok(Ok(opened)) => Ok(opened),
            Ok(Err(error)) => {
                let failure = connect_failure(error, options).await;
                Err(url::parse(&self.config)?.iam.explain(failure))
            }
            Err(_) => Err(Failure::new(
                Class::Transient,
                format!(
                    "no answer in {timeout:?}. Is this a Postgres server? {CHECK_ADDRESS}, or add a longer \
                     connect_timeout to it. If it is a pooler, its pool may have no free session"
                ),
            )),
        }
    }

    fn first_query(&self) -> String {
        FIRST_QUERY.replace("@table@", &self.table.table.replace('\'', "''"))
    }

    /// Returns the names of our tables. Unless a schema is configured, they are in `found`: the first schema
    /// of the search path that has the offsets table, or else the first schema of the search path.
    pub(super) fn table_names(&self, found: Option<&str>) -> Result<Arc<OwnTableNames>, Failure> {
        if let Some(names) = self.names.get() {
            return Ok(Arc::clone(names));
        }
        let Some(schema) = self.table.schema.as_deref().or(found) else {
            return Err(Failure::fatal(format!(
                "no schema in the search_path exists and is available to this role; create it, GRANT USAGE \
                 ON SCHEMA .. TO the role, or, for a new sink, name one with offsets = \
                 \"schema.{DEFAULT_OFFSETS}\""
            )));
        };
        Ok(Arc::clone(
            self.names.get_or_init(|| Arc::new(OwnTableNames::new(&DIALECT, schema, &self.table.table))),
        ))
    }
}

/// Returns whether a login failed over a startup parameter that Postgres itself accepts.
fn rejects_startup_parameters(error: &sqlx::Error) -> bool {
    error.as_database_error().is_some_and(|error| {
        error.message().contains("startup parameter") || error.code().as_deref() == Some("0A000")
    })
}
