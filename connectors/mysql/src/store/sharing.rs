//! Gets sessions from the pool that the stores of a process share.
//!
//! Invariant: a session in which a user's SQL or a trigger may have run belongs to its sink. The driver
//! cannot reset a session, and no statement removes its variables and temporary tables.

use std::sync::Arc;
use std::time::Duration;

use oncesink_engine::Failure;
use oncesink_engine::config::Secret;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::internal::store::{ConnectionLimit, ServerCapacity};
use oncesink_sql::internal::pool::{Driver, Lease, Purpose};
use sqlx::mysql::{MySqlConnectOptions, MySqlRow};
use sqlx::{AssertSqlSafe, Connection, Executor, MySqlConnection, Row};

use super::server::ServerInfo;
use super::session::{self, Session, SessionId};
use super::{Mysql, url};
use crate::error_numbers::{ER_CON_COUNT_ERROR, ER_TOO_MANY_USER_CONNECTIONS, ER_USER_LIMIT_REACHED};

/// The errors with which the server refuses a connection because of a limit.
const SERVER_IS_FULL: [u16; 3] = [ER_CON_COUNT_ERROR, ER_TOO_MANY_USER_CONNECTIONS, ER_USER_LIMIT_REACHED];

/// Reads the limits of the server and the account, and the numbers of their connections.
const LIMITS: &str = "
    SELECT @@max_connections, @@max_user_connections,
           (SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = SUBSTRING_INDEX(USER(), '@', 1));
    SHOW GLOBAL STATUS LIKE 'Threads_connected'";

pub(super) type LeasedConnection = Lease<MysqlDriver>;
pub(super) type OpenConnection = (MySqlConnection, (SessionId, Arc<ServerInfo>));

pub(super) enum MysqlDriver {}

impl Driver for MysqlDriver {
    type Connection = MySqlConnection;
    type Facts = (SessionId, Arc<ServerInfo>);

    /// This is below the default idle timeout, after which the server would count an aborted client.
    const IDLE_MAX: Duration = Duration::from_secs(8);

    async fn close(connection: MySqlConnection) {
        // The error is ignored, because the connection is closed either way.
        let _ = connection.close().await;
    }
}

/// Returns the address by which stores recognize that they use the same server.
pub(super) fn address(options: &MySqlConnectOptions) -> String {
    match options.get_socket() {
        Some(path) => path.display().to_string(),
        None => format!("{}:{}", options.get_host().to_lowercase(), options.get_port()),
    }
}

impl Mysql {
    /// Returns a session on the primary, within the budget.
    pub(super) async fn session(&self, purpose: Purpose) -> Result<Session, Failure> {
        let password = self.config.password.as_ref().map(Secret::expose);
        let login = (self.config.url.expose(), password, self.timeouts(), self.is_replica, &self.time_zone);
        let mut lease = self.pool.lease(purpose, format!("{login:?}"), self.timeouts().statement).await?;
        let adopted = match lease.take() {
            Some(open) => self.adopt(open, purpose).await,
            None => None,
        };

        let (connection, (id, server)) = match adopted {
            Some(adopted) => adopted,
            None => self.open_for(&mut lease).await?,
        };
        lease.fill(connection, (id.clone(), Arc::clone(&server)));
        Ok(Session::from_parts(lease, id, server))
    }

    /// Opens the connection of a lease, and tells the pool how much room the server has.
    async fn open_for(&self, lease: &mut LeasedConnection) -> Result<OpenConnection, Failure> {
        let connect = |server, options| self.log_in(server, options);
        let opened = lease.log_in(Box::pin(self.primary.find(url::servers(&self.config)?, connect))).await;
        let (mut connection, facts) = opened.inspect_err(|failure| self.note_refusal(failure))?;

        if self.pool.needs_limits() {
            let reading = async {
                // Without autocommit, the query may have begun a transaction.
                Ok(limits(&connection.fetch_all(AssertSqlSafe(format!("{LIMITS}; ROLLBACK"))).await?))
            };
            self.pool.set_limits(reading, self.timeouts.connect).await?;
        }
        Ok((connection, facts))
    }

    /// Opens a connection to one server, with a new IAM token as its password if the URL asks for one.
    async fn log_in(
        &self,
        server: usize,
        mut options: MySqlConnectOptions,
    ) -> Result<OpenConnection, Failure> {
        let iam = url::parameters(&self.config)?.iam;
        if let Some(token) = iam.token(options.get_host(), options.get_port(), options.get_username()).await?
        {
            options = options.password(&token);
        }
        session::connect(self, server, &options).await.map_err(|failure| iam.explain(failure))
    }

    /// Prepares a connection that has been used before. Returns `None` if a new one is needed.
    async fn adopt(&self, open: OpenConnection, purpose: Purpose) -> Option<OpenConnection> {
        let (mut connection, (mut id, server)) = open;
        if !self.primary.is(server.host_index) {
            return None;
        }
        if purpose == Purpose::Rows {
            let renaming = self.rename(&mut connection, &id);
            id = tokio::time::timeout(self.timeouts.connect, renaming).await.ok()??;
        }
        Some((connection, (id, server)))
    }

    /// Gives a session a name of this group, so that the group's other members can terminate it if it freezes.
    async fn rename(&self, connection: &mut MySqlConnection, old: &SessionId) -> Option<SessionId> {
        if let Some(name) = &old.name {
            let row = connection
                .fetch_one(AssertSqlSafe(format!("SELECT RELEASE_LOCK('{name}') <=> 1")))
                .await
                .ok()?;
            // Otherwise a proxy has replaced the server session.
            row.try_get_unchecked::<i64, _>(0).ok().filter(|was_ours| *was_ours == 1)?;
        }
        session::named(connection, &self.group).await.ok()
    }

    /// Reads how many connections the server accepts.
    pub(super) async fn capacity(&self) -> Result<ServerCapacity, Failure> {
        let mut control = self.begin_query().await?;
        let rows = control.sql().fetch_all(LIMITS).await?;
        control.rollback().await?.close().await;
        Ok(self.pool.capacity(limits(&rows)))
    }

    fn note_refusal(&self, failure: &Failure) {
        if SERVER_IS_FULL.into_iter().any(|number| failure.has_cause(FailureCause::ErrorNumber(number))) {
            self.pool.set_full();
        }
    }
}

/// Reads the result of [`LIMITS`]. A limit of 0 means that there is none.
fn limits(rows: &[MySqlRow]) -> Vec<ConnectionLimit> {
    let number = |row: usize, column: usize| -> usize {
        let text = rows.get(row).and_then(|row| row.try_get_unchecked::<String, _>(column).ok());
        text.and_then(|text| text.parse().ok()).unwrap_or(0)
    };

    let mut account = ConnectionLimit::default();
    account.setting = "max_user_connections".to_owned();
    account.allowed = number(0, 1);
    account.in_use = number(0, 2);

    let mut server = ConnectionLimit::default();
    server.setting = "max_connections".to_owned();
    server.is_server_wide = true;
    server.allowed = number(0, 0);
    server.in_use = number(1, 1);
    server.used_by_others = server.in_use.saturating_sub(account.in_use);

    [server, account].into_iter().filter(|limit| limit.allowed > 0).collect()
}
