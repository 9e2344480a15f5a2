//! [`Client`], which gives each call a connection of its own, and keeps it for the next call.
//!
//! Invariant: a command runs only on a connection whose server was found suitable within the last second, and
//! whose data was found intact when the connection was opened.

use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use oncesink_engine::config::Secret;
use oncesink_engine::{Class, Failure};
use redis::{Cmd, FromRedisValue};
use tokio::time::timeout;

use super::address::{Address, Endpoint};
use super::check::{is_available, setting};
use super::connection::{CallError, Connection, refused};
use super::evictions::EvictionGuard;
use super::integrity::{DamageGuard, rewrite_once};
use super::sentinel::Sentinels;
use super::server::ServerInfo;

/// The time allowed for connecting and for inspecting the server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a connection inspects its server, whose settings can change at any time.
const INSPECT_EVERY: Duration = Duration::from_secs(1);

/// A connection with the result of its last inspection.
pub(super) struct InspectedConnection {
    pub(super) connection: Connection,
    pub(super) info: ServerInfo,
    pub(super) server: Endpoint,
    inspected_at: Instant,
    /// The URL's choice, or the default once a write has needed it.
    rewrites_aof: Option<bool>,
}

/// The increments and streams of a sink, which a repeated or a lost command leaves wrong for good.
pub(super) struct Totals {
    pub(super) exist: bool,
    /// This is present if some of them are in keys with an expiry.
    pub(super) evictions: Option<EvictionGuard>,
}

/// The connections to one server, or to the primary that the sentinels name.
pub(super) struct Client {
    url: Secret,
    password: Option<Secret>,
    pub(super) damage: DamageGuard,
    pub(super) totals: Totals,
    /// The first connection starts the polling, if the URL names sentinels.
    pub(super) sentinels: OnceLock<Sentinels>,
    idle: Mutex<Vec<InspectedConnection>>,
}

impl Client {
    pub(super) fn new(url: Secret, password: Option<Secret>, damage: DamageGuard, totals: Totals) -> Self {
        Self { url, password, damage, totals, sentinels: OnceLock::new(), idle: Mutex::default() }
    }

    /// Returns the address with the current contents of the secrets' files.
    pub(super) fn address(&self) -> Result<Address, Failure> {
        let mut address = Address::current(&self.url)?;
        if let Some(password) = &self.password {
            address.login.password = Some(password.current().map_err(refused)?.into_bytes());
        }
        Ok(address)
    }

    /// Opens a connection to a server that may be unsuitable.
    pub(super) async fn connect(&self) -> Result<InspectedConnection, Failure> {
        let address = self.address()?;
        if address.sentinel.is_none() {
            return connect_to(&address.endpoints[0], &address).await;
        }
        let sentinels = self.sentinels.get_or_init(|| Sentinels::start(&self.url, &address.endpoints));
        let primary = sentinels.primary().await?;
        let connected = connect_to(&primary, &address).await;
        connected.map_err(|failure| failure.context(&format!("the sentinels name the primary {primary}")))
    }

    /// Opens a connection to a suitable server, whose data may be damaged.
    pub(super) async fn connect_suitable(&self) -> Result<InspectedConnection, Failure> {
        let open = self.connect().await?;
        require_suitable(&open.info)?;
        Ok(open)
    }

    /// Runs a command that only reads.
    pub(super) async fn call<T: FromRedisValue>(&self, command: &Cmd) -> Result<T, CallError> {
        self.call_on(self.take_connection().await.map_err(CallError::NotApplied)?, command).await
    }

    /// Runs a command that may write.
    pub(super) async fn write<T: FromRedisValue>(
        &self,
        command: &Cmd,
        may_create_offsets: bool,
    ) -> Result<T, CallError> {
        let mut open = self.take_connection().await.map_err(CallError::NotApplied)?;
        if open.info.may_have_fragment()
            && self.rewrites_aof(&mut open).await.map_err(CallError::NotApplied)?
        {
            match rewrite_once(&mut open.connection, &mut open.info).await {
                // The rewrite can fail, and a hosted server can reject a command that its ACL allows.
                Err(failure)
                    if failure.refused && self.address().is_ok_and(|url| url.rewrites_aof.is_none()) =>
                {
                    tracing::warn!(
                        "writing without a rewrite of the append-only file: {failure}. If a crash cuts off \
                         that file, the sink can stop after a later restart. Set aof-load-truncated to no"
                    );
                    open.rewrites_aof = Some(false);
                }
                result => result.map_err(CallError::NotApplied)?,
            }
        }

        if may_create_offsets && let Some(evictions) = &self.totals.evictions {
            let prepared = tokio::select! {
                prepared = evictions.prepare(&mut open.connection) => prepared,
                failure = self.failover_from(&open.server) => Err(failure),
            };
            prepared.inspect_err(|_| self.idle().clear()).map_err(CallError::NotApplied)?;
        }
        self.call_on(open, command).await
    }

    /// Returns whether the append-only file is rewritten before the first write. By default, it is for a sink
    /// with totals, if the server may keep a fragment of a batch and the file can be rewritten.
    pub(super) async fn rewrites_aof(&self, open: &mut InspectedConnection) -> Result<bool, Failure> {
        if let Some(choice) = open.rewrites_aof {
            return Ok(choice);
        }

        let rewrites = self.totals.exist
            && !open.info.cannot_remove_fragment()
            && is_available(&mut open.connection, &["BGREWRITEAOF"]).await?
            && setting(&mut open.connection, "aof-load-truncated").await?.as_deref() != Some("no");
        Ok(*open.rewrites_aof.insert(rewrites))
    }

    async fn call_on<T: FromRedisValue>(
        &self,
        mut open: InspectedConnection,
        command: &Cmd,
    ) -> Result<T, CallError> {
        let reply = tokio::select! {
            reply = open.connection.call(command) => reply,
            failure = self.failover_from(&open.server) => Err(CallError::Unanswered(failure)),
        };
        match reply {
            Ok(_) => self.idle().push(open),
            // The other connections are probably broken too, or lead to a former primary.
            Err(_) => self.idle().clear(),
        }
        reply
    }

    /// Completes when the sentinels have replaced a server, which may then never answer.
    async fn failover_from(&self, server: &Endpoint) -> Failure {
        let Some(sentinels) = self.sentinels.get() else { return std::future::pending().await };
        sentinels.replaced(server).await;
        Failure::new(Class::Transient, format!("the sentinels have replaced the primary {server}"))
    }

    async fn take_connection(&self) -> Result<InspectedConnection, Failure> {
        let idle = self.idle().pop();
        if let Some(mut open) = idle {
            if self.is_usable(&mut open).await {
                return Ok(open);
            }
            self.idle().clear();
        }
        let mut open = self.connect_suitable().await?;
        self.require_intact(&mut open.connection, &open.info).await?;
        Ok(open)
    }

    async fn is_usable(&self, open: &mut InspectedConnection) -> bool {
        if self.sentinels.get().is_some_and(|sentinels| !sentinels.is_primary(&open.server)) {
            return false;
        }
        if open.inspected_at.elapsed() < INSPECT_EVERY {
            return true;
        }

        let inspecting = async {
            (open.info, open.inspected_at) = (ServerInfo::read(&mut open.connection).await?, Instant::now());
            require_suitable(&open.info)?;
            self.require_no_evictions(&mut open.connection).await
        };
        matches!(timeout(CONNECT_TIMEOUT, inspecting).await, Ok(Ok(())))
    }

    /// Fails if the sink's data may not match its offsets.
    pub(super) async fn require_intact(
        &self,
        connection: &mut Connection,
        info: &ServerInfo,
    ) -> Result<(), Failure> {
        self.damage.require_intact(connection, info).await?;
        self.require_no_evictions(connection).await
    }

    async fn require_no_evictions(&self, connection: &mut Connection) -> Result<(), Failure> {
        let Some(evictions) = &self.totals.evictions else { return Ok(()) };
        evictions.require_none(connection).await
    }

    fn idle(&self) -> MutexGuard<'_, Vec<InspectedConnection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn require_suitable(info: &ServerInfo) -> Result<(), Failure> {
    match info.problems().as_slice() {
        [] => info.require_ready(),
        problems => Err(refused(problems.join("; "))),
    }
}

async fn connect_to(server: &Endpoint, address: &Address) -> Result<InspectedConnection, Failure> {
    let connecting = async {
        let mut connection = Connection::open(server, address.tls.as_ref()).await?;
        connection.log_in(&address.login).await?;
        let info = ServerInfo::read(&mut connection).await?;
        // In cluster mode, the error of SELECT would hide the real problem.
        if address.database != 0 && info.problems().is_empty() {
            connection.call::<()>(redis::cmd("SELECT").arg(address.database)).await?;
        }
        let (server, rewrites_aof) = (server.clone(), address.rewrites_aof);
        Ok(InspectedConnection { connection, info, server, inspected_at: Instant::now(), rewrites_aof })
    };
    timeout(CONNECT_TIMEOUT, connecting).await.unwrap_or_else(|_| {
        let message = format!("Redis did not answer within {} s of connecting", CONNECT_TIMEOUT.as_secs());
        Err(Failure::new(Class::Transient, message))
    })
}
