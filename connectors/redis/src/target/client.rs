//! [`Client`], which gives each call a connection of its own, and keeps it for the next call.
//!
//! Invariant: a command runs only on a connection whose server was found suitable within the last second.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::config::Secret;
use oncesink_engine::{Class, Failure};
use redis::{Cmd, FromRedisValue};
use tokio::time::timeout;

use super::address::Address;
use super::connection::{CallError, Connection, refused};
use super::server::ServerInfo;

/// The time allowed for connecting and for inspecting the server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a connection inspects its server, whose settings can change at any time.
const INSPECT_EVERY: Duration = Duration::from_secs(1);

/// The connections to one server.
pub(super) struct Client {
    url: Secret,
    password: Option<Secret>,
    /// The unused connections, each with the time of its last inspection.
    idle: Mutex<Vec<(Connection, Instant)>>,
}

impl Client {
    pub(super) fn new(url: Secret, password: Option<Secret>) -> Self {
        Self { url, password, idle: Mutex::default() }
    }

    /// Returns the address with the current contents of the secrets' files.
    pub(super) fn address(&self) -> Result<Address, Failure> {
        let mut address = self.url.current().and_then(|url| Address::parse(&url)).map_err(refused)?;
        if let Some(password) = &self.password {
            address.password = Some(password.current().map_err(refused)?.into_bytes());
        }
        Ok(address)
    }

    /// Opens a connection to a server that may be unsuitable.
    pub(super) async fn connect(&self) -> Result<(Connection, ServerInfo), Failure> {
        let address = self.address()?;
        let connecting = async {
            let mut connection = Connection::open(&address).await?;
            let info = ServerInfo(connection.call(&redis::cmd("INFO")).await?);
            // In cluster mode, the error of SELECT would hide the real problem.
            if address.database != 0 && info.problems().is_empty() {
                connection.call::<()>(redis::cmd("SELECT").arg(address.database)).await?;
            }
            Ok((connection, info))
        };
        timeout(CONNECT_TIMEOUT, connecting).await.unwrap_or_else(|_| {
            let message =
                format!("Redis did not answer within {} s of connecting", CONNECT_TIMEOUT.as_secs());
            Err(Failure::new(Class::Transient, message))
        })
    }

    pub(super) async fn call<T: FromRedisValue>(&self, command: &Cmd) -> Result<T, CallError> {
        let (mut connection, inspected) = self.take_connection().await.map_err(CallError::NotApplied)?;
        let reply = connection.call(command).await;
        match reply {
            Ok(_) => self.idle().push((connection, inspected)),
            // The other connections are probably broken too, or lead to a former primary.
            Err(_) => self.idle().clear(),
        }
        reply
    }

    async fn take_connection(&self) -> Result<(Connection, Instant), Failure> {
        let idle = self.idle().pop();
        if let Some((mut connection, inspected)) = idle {
            if inspected.elapsed() < INSPECT_EVERY {
                return Ok((connection, inspected));
            }
            if let Ok(Ok(info)) = timeout(CONNECT_TIMEOUT, connection.call(&redis::cmd("INFO"))).await
                && require_suitable(&ServerInfo(info)).is_ok()
            {
                return Ok((connection, Instant::now()));
            }
            self.idle().clear();
        }
        let (connection, info) = self.connect().await?;
        require_suitable(&info)?;
        Ok((connection, Instant::now()))
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(Connection, Instant)>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn require_suitable(info: &ServerInfo) -> Result<(), Failure> {
    match info.problems().as_slice() {
        [] => info.require_ready(),
        problems => Err(refused(problems.join("; "))),
    }
}
