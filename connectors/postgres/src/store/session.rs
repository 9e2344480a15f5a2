//! Opens connections, and identifies their sessions on the server.
//!
//! Invariant: a session is returned only if its server is the primary and replied within the connect timeout.
//! Dropping a session closes its connection, because there is no pool.

use std::sync::Arc;

use oncesink_engine::{Class, Failure};
use oncesink_sql::offsets::OwnTableNames;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection, Executor, PgConnection, Row};
use uuid::Uuid;

use super::config::Timeouts;
use super::encryption;
use super::names::{DEFAULT_OFFSETS, OffsetsTableName};
use super::session_settings::SessionSettings;
use super::tables::DIALECT;

/// Identifies a session on the server, even if a later session gets the same process id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SessionId(SessionKey);

/// The key by which a session is found in `pg_stat_activity`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum SessionKey {
    /// The backend's process id, and its start time by the server's clock in microseconds since the Unix
    /// epoch.
    Backend { pid: i32, started: i64 },
    /// A random key on which each transaction of the session holds an advisory lock. It is used with a
    /// pooler, where each transaction may run in a different backend.
    AdvisoryLock(i64),
}

impl SessionId {
    /// Creates an id with a random advisory lock key.
    fn marked() -> Self {
        let (number, _) = Uuid::new_v4().as_u64_pair();
        // Keep the key positive, so that it can be rebuilt from the two unsigned halves in `pg_locks`.
        Self(SessionKey::AdvisoryLock((number >> 2).cast_signed()))
    }

    /// Returns whether the session goes through a transaction pooler.
    pub(super) fn is_pooled(self) -> bool {
        matches!(self.0, SessionKey::AdvisoryLock(_))
    }

    /// Returns the SQL that makes a transaction identifiable. It is appended to the session settings.
    pub(super) fn mark(self) -> String {
        match self.0 {
            SessionKey::Backend { .. } => String::new(),
            SessionKey::AdvisoryLock(number) => format!("; SELECT pg_advisory_xact_lock({number})"),
        }
    }

    /// Returns a condition that selects this session in `pg_stat_activity`, for which `row` is the alias.
    /// With a pooler, it matches only during a transaction.
    pub(super) fn is(self, row: &str) -> String {
        match self.0 {
            SessionKey::Backend { pid, started } => format!(
                "{row}.pid = {pid} AND (EXTRACT(EPOCH FROM {row}.backend_start) * 1000000)::bigint = {started}"
            ),
            SessionKey::AdvisoryLock(number) => format!(
                "{row}.pid IN (SELECT l.pid FROM pg_locks AS l
                               WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND (l.classid::bigint << 32 | l.objid::bigint) = {number})"
            ),
        }
    }
}

/// A Postgres connection that has no open transaction.
pub struct Session {
    pub(super) connection: PgConnection,
    pub(super) id: SessionId,
    pub(super) names: Arc<OwnTableNames>,
    pub(super) version: Arc<str>,
    /// The index of the session's server among the hosts of the URL.
    pub(super) server: usize,
}

/// The first query on a new connection. It reads the backend's identity, whether the server accepts writes,
/// its version, and the schema of the offsets table.
const FIRST_QUERY: &str = "
    SELECT pg_backend_pid() AS pid,
           (SELECT (EXTRACT(EPOCH FROM backend_start) * 1000000)::bigint
            FROM pg_stat_activity
            WHERE pid = pg_backend_pid()) AS started,
           pg_is_in_recovery() AS recovering,
           current_setting('default_transaction_read_only') = 'on' AS read_only,
           current_setting('server_version') AS version,
           COALESCE(
               (SELECT n.nspname
                FROM pg_class AS c
                JOIN pg_namespace AS n ON n.oid = c.relnamespace
                WHERE c.relname = '@table@' AND n.nspname = ANY (current_schemas(false))
                ORDER BY array_position(current_schemas(false), n.nspname)
                LIMIT 1),
               current_schema())::text AS schema";

/// Opens a session. It rejects a standby and, if `must_write` is set, a read-only server. The offsets table
/// is in the configured schema, or else in the first schema of the search path that has it. If none has, the
/// first schema of the search path is used.
pub(super) async fn connect(
    server: usize,
    options: &PgConnectOptions,
    timeouts: &Timeouts,
    pooler: Option<&SessionSettings>,
    wanted: &OffsetsTableName,
    resolved: Option<&Arc<OwnTableNames>>,
    must_write: bool,
) -> Result<Session, Failure> {
    let place = format!("{}:{}", options.get_host(), options.get_port());
    let introduced = async {
        let mut connection = options.connect().await?;
        let mut question = FIRST_QUERY.replace("@table@", &wanted.table.replace('\'', "''"));
        if let Some(settings) = pooler {
            question = format!("{}; {question}; COMMIT", settings.begin_control());
        }
        // The session settings may return rows too, so take the last row.
        let row = connection.fetch_all(&*question).await?.pop().ok_or(sqlx::Error::RowNotFound)?;
        Ok::<_, sqlx::Error>((connection, row))
    };
    let (connection, row) = match tokio::time::timeout(timeouts.connect, introduced).await {
        Ok(Ok(introduced)) => introduced,
        Ok(Err(error)) => {
            let failure = connect_failure(error, options).await;
            return Err(failure.context(&format!("connecting to Postgres at {place}")));
        }
        Err(_) => {
            let waited = timeouts.connect;
            return Err(Failure::new(
                Class::Transient,
                format!(
                    "connecting to Postgres at {place}: no answer in {waited:?}. Is this a Postgres server? {CHECK_ADDRESS}"
                ),
            ));
        }
    };
    if row.try_get("recovering")? || (must_write && row.try_get("read_only")?) {
        let what = format!(
            "{place} is read-only (a standby, or default_transaction_read_only is on). Name the primary in the target's url"
        );
        return Err(Failure::new(Class::WrongServer, what));
    }
    let names = match (resolved, &wanted.schema) {
        (Some(names), _) => Arc::clone(names),
        (None, Some(schema)) => Arc::new(OwnTableNames::new(&DIALECT, schema, &wanted.table)),
        (None, None) => {
            let schema: Option<String> = row.try_get("schema")?;
            let Some(schema) = schema else {
                return Err(Failure::fatal(format!(
                    "no schema in the search_path is available to this role; GRANT USAGE ON SCHEMA .. TO \
                     it, or name one with offsets = \"schema.{DEFAULT_OFFSETS}\""
                )));
            };
            Arc::new(OwnTableNames::new(&DIALECT, &schema, &wanted.table))
        }
    };
    let id = match pooler {
        Some(_) => SessionId::marked(),
        None => SessionId(SessionKey::Backend { pid: row.try_get("pid")?, started: row.try_get("started")? }),
    };
    let version: String = row.try_get("version")?;
    Ok(Session { connection, id, names, version: version.into(), server })
}

const CHECK_ADDRESS: &str = "Check host and port in the target's url";

/// Converts a connection error to a failure that includes the fix. A TLS problem or an unusable file is
/// fatal, because retrying cannot fix it.
async fn connect_failure(error: sqlx::Error, options: &PgConnectOptions) -> Failure {
    let unreachable = matches!(&error, sqlx::Error::Io(_));
    if matches!(&error, sqlx::Error::Tls(_) | sqlx::Error::Io(_))
        && let Some(cause) = encryption::cause(&error, options).await
    {
        return Failure::fatal(cause);
    }
    // The server uses one SQLSTATE for several reasons, which only its own message tells apart.
    let server_message =
        error.as_database_error().map(|error| error.message().to_owned()).unwrap_or_default();
    let mut failure = Failure::from(error);
    let fix = match failure.sql_state.as_deref() {
        Some("28P01") if encryption::has_certificate(options) => {
            "Check the user and the password in the target's url, or the option password; the server may \
             also compare the role with the name in the certificate in sslcert"
        }
        Some("28P01") => "Check the user and the password in the target's url, or the option password",
        Some("28000") if server_message.contains("no encryption") => {
            "The server may require TLS: add sslmode=verify-full to the target's url, or allow this user in \
             the server's pg_hba.conf"
        }
        Some("28000") if server_message.contains("certificate") => {
            "Add sslcert and sslkey to the target's url; the name in the certificate must be the role's, or \
             mapped to it by the server"
        }
        Some("28000") => "Check the user in the target's url, and the server's pg_hba.conf",
        Some("08P01") if server_message.contains("startup parameter") => {
            failure.class = Class::Fatal;
            "A transaction pooler such as PgBouncer is in front of the database: set pooler = true in the \
             target"
        }
        Some("3D000") => "Create it, or name another in the target's url",
        Some("42501") => "GRANT CONNECT ON DATABASE .. TO the role",
        None if unreachable => CHECK_ADDRESS,
        _ => return failure,
    };
    failure.message = format!("{}. {fix}", failure.message);
    failure
}

impl Session {
    /// Returns the id by which the session's backend can be terminated.
    pub fn id(&self) -> SessionId {
        self.id
    }

    /// Closes the connection gracefully, so that the backend exits at once. Dropping the session also closes
    /// it.
    pub(super) async fn close(self) {
        // The error is ignored, because the connection is closed either way.
        let _ = self.connection.close().await;
    }
}
