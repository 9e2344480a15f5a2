//! Opens connections, and identifies their sessions on the server.
//!
//! Invariant: a session is returned only if it has our settings, its server is writable, and all this took
//! less than the connect timeout. Dropping a session closes its connection, because there is no pool.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::{Class, Failure};
use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use sqlx::{ConnectOptions, Connection, Executor, MySqlConnection, Row};
use tokio::sync::OwnedMutexGuard;
use uuid::Uuid;

use super::config::Timeouts;
use super::server::{self, ServerInfo};
use super::{encryption, session_settings};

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
    pub(super) connection: MySqlConnection,
    pub(super) id: SessionId,
    pub(super) server: Arc<ServerInfo>,
    used: Instant,
}

/// The first query on a new connection.
const FIRST_QUERY: &str = "SELECT VERSION(), CURRENT_USER(), @@max_allowed_packet";
/// Reads the read-only settings. Any of them means that the server is not the primary. `sql_select_limit` is
/// lifted first, because MySQL applies it to SHOW as well, which could hide these rows.
const VARIABLES: &str = "SET sql_select_limit = 18446744073709551615; SHOW SESSION VARIABLES WHERE Variable_name IN
    ('read_only', 'super_read_only', 'innodb_read_only', 'tx_read_only', 'transaction_read_only', 'tx_isolation', 'transaction_isolation')";
const CIPHER: &str = "SHOW SESSION STATUS LIKE 'Ssl_version'";

/// Returns the prefix of the lock names of a group's sessions. A full name has 58 of the allowed 64
/// characters.
pub(super) fn lock_name_prefix(group: &str) -> String {
    format!("oncesink/{:016x}/", fnv1a(group.as_bytes()))
}

/// Computes the FNV-1a hash. Unlike the standard library's hasher, it is the same in every release.
fn fnv1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}

/// Opens a session and applies our settings. It rejects a read-only server.
pub(super) async fn connect(
    host_index: usize,
    options: &MySqlConnectOptions,
    timeouts: &Timeouts,
    group: &str,
) -> Result<Session, Failure> {
    let place = format!("{}:{}", options.get_host(), options.get_port());
    let turn = turn(options, &place, timeouts.connect).await;
    let connecting = async {
        let connected = options.connect().await;
        drop(turn);
        match connected {
            Ok(connection) => initialize(connection, host_index, options, timeouts, group).await,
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
                    "connecting to MySQL at {place}: no answer in {waited:?}. Is this a server of MySQL or MariaDB? {CHECK_ADDRESS}"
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
    mut connection: MySqlConnection,
    host_index: usize,
    options: &MySqlConnectOptions,
    timeouts: &Timeouts,
    group: &str,
) -> Result<Session, Failure> {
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
    };
    connection
        .execute(&*session_settings::statement(&server, timeouts))
        .await
        .map_err(|error| settings_failure(Failure::from(error)))?;
    session_settings::verify(&mut connection, &server, timeouts).await?;
    let id = named(&mut connection, group).await?;
    connection.execute("ROLLBACK").await?;
    Ok(Session { connection, id, server: Arc::new(server), used: Instant::now() })
}

/// Classifies a failure to apply the session settings. It is fatal unless it is transient or the server is
/// read-only.
fn settings_failure(failure: Failure) -> Failure {
    let class = match failure.class {
        Class::Transient | Class::WrongServer => failure.class,
        _ => Class::Fatal,
    };
    Failure { class, ..failure.context("the server rejects oncesink's session settings") }
}

/// Takes the named lock that identifies the session.
async fn named(connection: &mut MySqlConnection, group: &str) -> Result<SessionId, Failure> {
    let name = format!("{}{}", lock_name_prefix(group), Uuid::new_v4().simple());
    match connection.fetch_one(&*format!("SELECT GET_LOCK('{name}', 0)")).await {
        Ok(row) => {
            let taken = row.try_get_unchecked::<Option<i64>, _>(0)? == Some(1);
            Ok(SessionId { name: taken.then(|| name.into()) })
        }
        Err(sqlx::Error::Database(_)) => Ok(SessionId { name: None }),
        Err(error) => Err(error.into()),
    }
}

const CHECK_ADDRESS: &str = "Check host and port in the target's url";

/// Converts a connection error to a failure that includes the fix. A TLS problem or an unusable file is
/// fatal, because retrying cannot fix it.
async fn connect_failure(error: sqlx::Error, options: &MySqlConnectOptions) -> Failure {
    let unreachable = matches!(&error, sqlx::Error::Io(_));
    if matches!(&error, sqlx::Error::Tls(_) | sqlx::Error::Io(_))
        && let Some(cause) = encryption::cause(&error, options).await
    {
        return Failure::fatal(cause);
    }
    let number = super::classify::number(&error);
    let mut failure = Failure::from(error);
    if matches!(number, Some(1045 | 1698))
        && let Some(flaw) = encryption::flaw(options)
    {
        failure.message = format!("{}. {flaw}", failure.message);
        return failure;
    }
    // To hide which accounts exist, MySQL may challenge an unknown user with a plugin that is not loaded.
    if number == Some(1524) {
        let user = options.get_username();
        failure.message = format!(
            "{}. Check the user in the target's url: the server has no account {user}, or the account's \
             authentication plugin is not loaded. To change the plugin, run: ALTER USER {user} IDENTIFIED \
             WITH caching_sha2_password BY ..",
            failure.message
        );
        return failure;
    }
    // At login, a denied database (1044) needs an operator. So does an account that MariaDB has blocked or
    // locked (4150, 4151). MySQL uses these two numbers for other errors, but never at login.
    if matches!(number, Some(1044 | 4150 | 4151)) {
        failure.class = Class::Fatal;
    }
    if number == Some(1045)
        && let Some(way) = encryption::over_socket(options).await
    {
        failure.message = format!("{}. {way}", failure.message);
        return failure;
    }
    let fix = match number {
        Some(1045 | 1698) if encryption::has_certificate(options) => {
            "Check the user and the password in the target's url, or the option password; the account may \
             also require a different certificate than the one in ssl-cert"
        }
        Some(1045 | 1698) => {
            "Check the user and the password in the target's url, or the option password; an account may \
             also be restricted to a host, or require TLS or a certificate"
        }
        Some(3159) => "The server requires TLS: add ssl-mode=VERIFY_IDENTITY to the target's url",
        Some(1049) => "Create it, or name another in the target's url",
        Some(1130) => "Create an account for this host, or connect from another",
        Some(4150 | 4151) => "Unlock it: ALTER USER .. ACCOUNT UNLOCK",
        None if unreachable => CHECK_ADDRESS,
        _ => return failure,
    };
    failure.message = format!("{}. {fix}", failure.message);
    failure
}

impl Session {
    /// Rebuilds the session after the server has confirmed the end of its transaction.
    pub(super) fn from_parts(connection: MySqlConnection, id: SessionId, server: Arc<ServerInfo>) -> Self {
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
        // The error is ignored, because the connection is closed either way.
        let _ = self.connection.close().await;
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
}
