//! A connection between transactions, and its identity on the server.
//!
//! Invariant: only a writable server's sessions come out of here, within the connect timeout. Dropping a session closes its connection; nothing is pooled.

use std::sync::Arc;

use oncesink_engine::{Class, Failure};
use oncesink_sql::offsets::Names;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection, Executor, PgConnection, Row};
use uuid::Uuid;

use super::config::Timeouts;
use super::encryption;
use super::names::{DEFAULT_OFFSETS, Wanted};
use super::session_settings::SessionSettings;
use super::tables::DIALECT;

/// A session on the server, told apart from a later one with the same process id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SessionId(Known);

/// By what the server knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Known {
    /// Process id of the backend, and when it started, microseconds since the epoch by the server's clock.
    Backend { pid: i32, started: i64 },
    /// Behind a pooler each transaction runs in another backend: a random number on which it holds an advisory lock as long as it lasts.
    Mark(i64),
}

impl SessionId {
    /// A number that no other session has.
    fn marked() -> Self {
        let (number, _) = Uuid::new_v4().as_u64_pair();
        // As positive as the halves in which the server shows it.
        Self(Known::Mark((number >> 2).cast_signed()))
    }

    /// Whether a pooler hands out the server's sessions.
    pub(super) fn is_pooled(self) -> bool {
        matches!(self.0, Known::Mark(_))
    }

    /// What makes a transaction known, to stand behind its pins.
    pub(super) fn mark(self) -> String {
        match self.0 {
            Known::Backend { .. } => String::new(),
            Known::Mark(number) => format!("; SELECT pg_advisory_xact_lock({number})"),
        }
    }

    /// A condition that holds for its row in `pg_stat_activity`, by the name that a statement has for that. Behind a pooler there is one only during a transaction.
    pub(super) fn is(self, row: &str) -> String {
        match self.0 {
            Known::Backend { pid, started } => format!(
                "{row}.pid = {pid} AND (EXTRACT(EPOCH FROM {row}.backend_start) * 1000000)::bigint = {started}"
            ),
            Known::Mark(number) => format!(
                "{row}.pid IN (SELECT l.pid FROM pg_locks AS l
                               WHERE l.locktype = 'advisory' AND l.objsubid = 1 AND (l.classid::bigint << 32 | l.objid::bigint) = {number})"
            ),
        }
    }
}

/// A connection between transactions.
pub struct Session {
    pub(super) connection: PgConnection,
    pub(super) id: SessionId,
    pub(super) names: Arc<Names>,
    pub(super) version: Arc<str>,
    /// Which of the URL's servers it is on.
    pub(super) server: usize,
}

/// What the first question on a new connection brings.
const INTRODUCTION: &str = "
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

/// Connects, and accepts the session only when it can write. The offsets stand in the schema asked for, else in the first one of the search path that
/// has such a table, else in its first one.
pub(super) async fn connect(
    server: usize,
    options: &PgConnectOptions,
    timeouts: &Timeouts,
    pooler: Option<&SessionSettings>,
    wanted: &Wanted,
    resolved: Option<&Arc<Names>>,
    must_write: bool,
) -> Result<Session, Failure> {
    let place = format!("{}:{}", options.get_host(), options.get_port());
    let introduced = async {
        let mut connection = options.connect().await?;
        let mut question = INTRODUCTION.replace("@table@", &wanted.table.replace('\'', "''"));
        if let Some(pins) = pooler {
            question = format!("{}; {question}; COMMIT", pins.of_ours());
        }
        // The pins may answer, too.
        let row = connection.fetch_all(&*question).await?.pop().ok_or(sqlx::Error::RowNotFound)?;
        Ok::<_, sqlx::Error>((connection, row))
    };
    let (connection, row) = match tokio::time::timeout(timeouts.connect, introduced).await {
        Ok(Ok(introduced)) => introduced,
        Ok(Err(error)) => {
            let failure = refused(error, options).await;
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
        (None, Some(schema)) => Arc::new(Names::new(&DIALECT, schema, &wanted.table)),
        (None, None) => {
            let schema: Option<String> = row.try_get("schema")?;
            let Some(schema) = schema else {
                return Err(Failure::fatal(format!(
                    "no schema in the search_path is available to this role; GRANT USAGE ON SCHEMA .. TO \
                     it, or name one with offsets = \"schema.{DEFAULT_OFFSETS}\""
                )));
            };
            Arc::new(Names::new(&DIALECT, &schema, &wanted.table))
        }
    };
    let id = match pooler {
        Some(_) => SessionId::marked(),
        None => SessionId(Known::Backend { pid: row.try_get("pid")?, started: row.try_get("started")? }),
    };
    let version: String = row.try_get("version")?;
    Ok(Session { connection, id, names, version: version.into(), server })
}

const CHECK_ADDRESS: &str = "Check host and port in the target's url";

/// What was answered, with the remedy. What TLS fails of, or a file that cannot be used, has answered and refused: waiting mends nothing.
async fn refused(error: sqlx::Error, options: &PgConnectOptions) -> Failure {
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
    let remedy = match failure.sql_state.as_deref() {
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
    failure.message = format!("{}. {remedy}", failure.message);
    failure
}

impl Session {
    /// The identity by which the server's backend can be ended.
    pub fn id(&self) -> SessionId {
        self.id
    }

    /// Says goodbye to the server, so that the backend goes at once. Dropping the session closes the connection as well.
    pub(super) async fn close(self) {
        // The connection is gone either way.
        let _ = self.connection.close().await;
    }
}
