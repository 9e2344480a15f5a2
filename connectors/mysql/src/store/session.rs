//! Opens connections, and identifies their sessions on the server.
//!
//! Invariant: a session is returned only if it has our settings, its server is writable, and all this took
//! less than the connect timeout. Dropping a session closes its connection.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::bookkeeping::group_hash;
use sqlx::mysql::{MySqlConnectOptions, MySqlRow, MySqlSslMode};
use sqlx::{AssertSqlSafe, Connection, Executor, MySqlConnection, Row};
use tokio::sync::OwnedMutexGuard;
use uuid::Uuid;

use super::connect_failure::{CHECK_ADDRESS, connect_failure};
use super::server::{self, ServerInfo};
use super::sharing::{LeasedConnection, OpenConnection};
use super::{Mysql, encryption, session_settings, time_zone};

/// A session that has been idle for longer than this is pinged before use, because the server closes it after
/// the idle timeout.
const PING_AFTER: Duration = Duration::from_secs(3);

/// Identifies a session on the server by a lock with a random name, which the session holds for as long as it
/// exists. Unlike a connection id, it cannot match a later session after a restart or on another server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SessionId {
    /// The name of the lock, which starts with a prefix for the group. It is `None` if the server has no
    /// named locks. Such a session cannot be terminated, and ends only by its timeouts.
    pub(super) name: Option<Arc<str>>,
}

/// A MySQL or MariaDB connection that has no open transaction.
pub struct Session {
    pub(super) connection: LeasedConnection,
    pub(super) id: SessionId,
    pub(super) server: Arc<ServerInfo>,
    used: Instant,
}

/// The first query on a new connection.
const FIRST_QUERY: &str =
    "SELECT VERSION(), CURRENT_USER(), @@max_allowed_packet, @@global.time_zone, @@system_time_zone";
/// Reads the read-only settings. Any of them means that the server is not the primary. `sql_select_limit` is
/// lifted first, because MySQL applies it to SHOW as well, which could hide these rows.
const VARIABLES: &str = "SET sql_select_limit = 18446744073709551615; SHOW SESSION VARIABLES WHERE Variable_name IN
    ('read_only', 'super_read_only', 'innodb_read_only', 'tx_read_only', 'transaction_read_only', 'tx_isolation', 'transaction_isolation')";
const CIPHER: &str = "SHOW SESSION STATUS LIKE 'Ssl_version'";

/// Returns the prefix of the lock names of a group's sessions. A full name has 58 of the allowed 64
/// characters.
pub(super) fn lock_name_prefix(group: &str) -> String {
    format!("oncesink/{:016x}/", group_hash(group))
}

/// Returns a name that no other session has.
pub(super) fn new_lock_name(group: &str) -> String {
    format!("{}{}", lock_name_prefix(group), Uuid::new_v4().simple())
}

/// Opens a session and applies our settings. It rejects a read-only server.
pub(super) async fn connect(
    store: &Mysql,
    host_index: usize,
    options: &MySqlConnectOptions,
) -> Result<OpenConnection, Failure> {
    let timeouts = store.timeouts();
    let place = format!("{}:{}", options.get_host(), options.get_port());
    let turn = turn(options, &place, timeouts.connect).await;

    let connecting = async {
        let connected = encryption::connect(options).await;
        drop(turn);
        match connected {
            Ok(connection) => initialize(store, connection, host_index, options).await,
            Err(error) => Err(connect_failure(error, options).await),
        }
    };

    match tokio::time::timeout(timeouts.connect, connecting).await {
        Ok(connected) => {
            connected.map_err(|failure| failure.context(&format!("connecting to MySQL at {place}")))
        }
        Err(_) => {
            let waited = timeouts.connect;
            Err(Failure::new(
                Class::Transient,
                format!(
                    "connecting to MySQL at {place}: no answer in {waited:?}. Is this a server of MySQL or MariaDB? {CHECK_ADDRESS}, or add a longer connect-timeout to it. If it is a proxy, it may have no free connection"
                ),
            ))
        }
    }
}

/// Waits for our turn to connect, so that connections that may use TLS are made one at a time for each
/// server. Each handshake takes up to 0.1 s of CPU. On a busy machine, concurrent attempts would all time out
/// together, again and again. After waiting for one connect timeout, a caller goes ahead anyway.
async fn turn(options: &MySqlConnectOptions, place: &str, patience: Duration) -> Option<OwnedMutexGuard<()>> {
    static TURNS: Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>> = Mutex::new(BTreeMap::new());
    if matches!(options.get_ssl_mode(), MySqlSslMode::Disabled) {
        return None;
    }
    let turn = {
        let mut turns = TURNS.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(turns.entry(place.to_owned()).or_default())
    };
    tokio::time::timeout(patience, turn.lock_owned()).await.ok()
}

async fn initialize(
    store: &Mysql,
    mut connection: MySqlConnection,
    host_index: usize,
    options: &MySqlConnectOptions,
) -> Result<OpenConnection, Failure> {
    let timeouts = store.timeouts();
    let row = connection.fetch_one(FIRST_QUERY).await?;
    let version: String = row.try_get_unchecked(0)?;
    let is_mariadb = server::is_mariadb(&version)?;

    let mut has_old_names = true;
    for row in connection.fetch_all(VARIABLES).await? {
        let (name, value): (String, String) = (row.try_get_unchecked(0)?, row.try_get_unchecked(1)?);
        match &*name.to_ascii_lowercase() {
            "transaction_isolation" => has_old_names = false,
            "tx_isolation" => {}
            _ if matches!(&*value, "OFF" | "0") => {}
            setting => {
                return Err(Failure::new(
                    Class::WrongServer,
                    format!(
                        "the server is read-only ({setting} is {value}) and may be a replica. Name the \
                         primary in the target's url"
                    ),
                ));
            }
        }
    }

    let cipher = connection.fetch_optional(CIPHER).await?;
    let cipher: Option<String> = cipher.map(|row| row.try_get_unchecked(1)).transpose()?;
    let encryption = match cipher.filter(|cipher| !cipher.is_empty()) {
        Some(cipher) => cipher,
        None if options.get_socket().is_some() => "local socket".to_owned(),
        None => "not encrypted".to_owned(),
    };

    let server = ServerInfo {
        version,
        is_mariadb,
        max_allowed_packet: usize::try_from(row.try_get_unchecked::<u64, _>(2)?).unwrap_or(usize::MAX),
        account: row.try_get_unchecked(1)?,
        encryption,
        has_old_names,
        host_index,
        is_replica: store.is_replica,
        time_zone: store.time_zone.clone(),
        database_zone: time_zone::database_zone(row.try_get_unchecked(3)?, row.try_get_unchecked(4)?),
    };

    connection
        .execute(AssertSqlSafe(session_settings::statement(&server, timeouts)))
        .await
        .map_err(|error| settings_failure(Failure::from(error)))?;
    session_settings::verify(&mut connection, &server, timeouts).await?;
    time_zone::require_known(&mut connection, &server).await?;

    let id = named(&mut connection, &store.group).await?;
    connection.execute("ROLLBACK").await?;
    Ok((connection, (id, Arc::new(server))))
}

/// Classifies a failure to apply the session settings. It is fatal unless it is transient or the server is
/// read-only.
fn settings_failure(failure: Failure) -> Failure {
    let class = match failure.class {
        Class::Transient | Class::WrongServer => failure.class,
        _ => Class::Fatal,
    };
    failure.context("the server rejects oncesink's session settings").with_class(class)
}

/// Takes the named lock that identifies the session.
pub(super) async fn named(connection: &mut MySqlConnection, group: &str) -> Result<SessionId, Failure> {
    let name = new_lock_name(group);
    match connection.fetch_one(AssertSqlSafe(format!("SELECT GET_LOCK('{name}', 0)"))).await {
        Ok(row) => {
            let taken = row.try_get_unchecked::<Option<i64>, _>(0)? == Some(1);
            Ok(SessionId { name: taken.then(|| name.into()) })
        }
        Err(sqlx::Error::Database(_)) => Ok(SessionId { name: None }),
        Err(error) => Err(error.into()),
    }
}

impl Session {
    /// Builds the session of a connection that has no open transaction.
    pub(super) fn from_parts(connection: LeasedConnection, id: SessionId, server: Arc<ServerInfo>) -> Self {
        Self { connection, id, server, used: Instant::now() }
    }

    /// Returns the id by which the session can be terminated on the server.
    pub fn id(&self) -> SessionId {
        self.id.clone()
    }

    /// Returns the facts about the session's server.
    pub fn server(&self) -> &ServerInfo {
        &self.server
    }

    /// Runs the statements that begin a transaction, and returns their rows. In the same round trip, it checks
    /// that the server session is still ours. Another would have other settings and prepared statements.
    pub(super) async fn begin(&mut self, text: &str) -> Result<Vec<MySqlRow>, sqlx::Error> {
        let Some(name) = &self.id.name else { return self.connection.fetch_all(AssertSqlSafe(text)).await };
        let text = format!("{text}; SELECT IS_USED_LOCK('{name}') <=> CONNECTION_ID()");
        let mut rows = self.connection.fetch_all(AssertSqlSafe(text)).await?;
        if rows.pop().ok_or(sqlx::Error::RowNotFound)?.try_get_unchecked::<i64, _>(0)? == 1 {
            return Ok(rows);
        }
        Err(sqlx::Error::Io(std::io::Error::other(
            "the server session was replaced or reset. If a proxy shares sessions between clients, turn off \
             its multiplexing for this account, or connect directly",
        )))
    }

    /// Returns whether the session has replied recently, or replies to a ping now.
    pub(super) async fn is_alive(&mut self) -> bool {
        if self.used.elapsed() < PING_AFTER {
            return true;
        }
        let answers = self.connection.ping().await.is_ok();
        self.used = Instant::now();
        answers
    }

    /// Records that the server has just replied.
    pub(super) fn answered(&mut self) {
        self.used = Instant::now();
    }

    /// Closes the connection gracefully, so that its locks are released at once. Dropping the session also
    /// closes it.
    pub(super) async fn close(self) {
        self.connection.close().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_fit_and_differ_by_group() {
        let name = format!("{}{}", lock_name_prefix(&"g".repeat(255)), Uuid::nil().simple());
        assert_eq!(name.len(), 58);
        assert_ne!(lock_name_prefix("a"), lock_name_prefix("b"));
    }

    #[test]
    fn lock_name_of_a_group_never_changes() {
        assert_eq!(lock_name_prefix("bücher"), "oncesink/245d24a5f2e63fd2/");
    }
}
