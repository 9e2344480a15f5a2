//! Shares the connections to one server among the stores of a process, within a budget.
//!
//! Invariant: a connection returns to the pool only by an explicit call between two transactions. Dropping its
//! [`Lease`] closes it. The engine cancels a call by dropping its future, and relies on that. The driver's own
//! pool would keep such a connection, and cannot share a limit between different logins.

mod queue;
#[cfg(test)]
mod simulation;
mod slots;
#[cfg(test)]
mod tests;

use std::any::Any;
use std::collections::HashMap;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Mutex, Once, PoisonError, Weak};
use std::time::{Duration, Instant};

use oncesink_engine::internal::store::{
    ConnectionBudget, ConnectionDemand, ConnectionLimit, ServerCapacity, SessionSharing,
};
use oncesink_engine::{Class, Failure};
use tokio::runtime::{self, Handle};
use tokio::sync::oneshot;
use tokio::time::timeout;

pub use self::slots::Purpose;
use self::slots::{Grant, Idle, Request, Slots, TURN};

/// A connection that does not close gracefully within this time is dropped.
const CLOSE_MAX: Duration = Duration::from_secs(1);
/// How often the pool looks for expired connections.
const EXPIRE_EVERY: Duration = Duration::from_secs(1);
/// Ends the message about taking turns if some sinks have private sessions.
const SHARING_ADVICE: &str = ". If triggers keep sinks from sharing connections, but neither leave state in \
                              the session nor need to see every record, set harmless_triggers = true in the \
                              table mappings, which merges the records of a key";

/// What the pool needs to know about a database.
pub trait Driver: 'static {
    /// The driver's connection.
    type Connection: Send + 'static;
    /// What a store has learned while it opened a connection.
    type Facts: Send + 'static;

    /// The time after which an idle connection is closed.
    const IDLE_MAX: Duration;

    /// Closes a connection gracefully.
    fn close(connection: Self::Connection) -> impl Future<Output = ()> + Send;
}

type OpenConnection<D> = (<D as Driver>::Connection, <D as Driver>::Facts);

struct Pool<D: Driver> {
    server: String,
    /// A connection works only as long as its runtime does, so runtimes share nothing.
    runtime: Option<runtime::Id>,
    state: Mutex<PoolState<D>>,
    starts_expiry: Once,
    logs_turns: Once,
}

struct PoolState<D: Driver> {
    slots: Slots<OpenConnection<D>>,
    replies: HashMap<u64, oneshot::Sender<Grant<OpenConnection<D>>>>,
}

impl<D: Driver> Pool<D> {
    /// Returns the pool of a server. It exists for as long as a store or a connection uses it.
    fn of(server: String) -> Arc<Self> {
        static POOLS: Mutex<Vec<Weak<dyn Any + Send + Sync>>> = Mutex::new(Vec::new());
        let runtime = Handle::try_current().ok().map(|handle| handle.id());
        let mut pools = POOLS.lock().unwrap_or_else(PoisonError::into_inner);
        pools.retain(|pool| pool.strong_count() > 0);
        let mut of_driver = pools.iter().filter_map(|pool| pool.upgrade()?.downcast::<Self>().ok());
        if let Some(pool) = of_driver.find(|pool| pool.server == server && pool.runtime == runtime) {
            return pool;
        }
        let state = Mutex::new(PoolState { slots: Slots::new(), replies: HashMap::new() });
        let pool =
            Arc::new(Self { server, runtime, state, starts_expiry: Once::new(), logs_turns: Once::new() });
        pools.push(Arc::<Self>::downgrade(&pool));
        pool
    }

    /// Changes the state, and then answers every request that can be granted.
    fn change<T>(&self, change: impl FnOnce(&mut PoolState<D>) -> T) -> T {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let result = change(&mut state);
        while let Some((id, grant)) = state.slots.next_grant(Instant::now()) {
            // If the caller is being cancelled, its lease frees the slot.
            let _ = state.replies.remove(&id).map(|reply| reply.send(grant));
        }

        if state.slots.has_taken_turns
            && let Some(budget) = state.slots.budget()
        {
            self.logs_turns.call_once(|| self.log_turns(&state.slots, budget));
        }
        result
    }

    fn log_turns(&self, slots: &Slots<OpenConnection<D>>, budget: &ConnectionBudget) {
        let server = &self.server;
        let wanted = budget.wanted();
        let turns = format!(
            "writers take turns, because this process has {} connections to {server}",
            budget.shared()
        );
        let sharing = if slots.has_private_sessions() { SHARING_ADVICE } else { "" };

        if slots.is_queued() {
            tracing::warn!(
                "writers take turns, because a pooler or proxy at {server} has no free session, and queues new \
                 connections. The sinks of this process could use {wanted}. Enlarge the pool, or choose a \
                 number that fits with the sink option connections{sharing}"
            );
        } else if budget.lacks_room() {
            tracing::warn!(
                "{turns}. Its sinks could use {wanted}, but the server has few connections left. Raise the \
                 server's limit, or choose a number with the sink option connections{sharing}"
            );
        } else {
            tracing::info!("{turns}, as the sink option connections says{sharing}");
        }
    }

    async fn close_expired(pool: Weak<Self>) {
        let next =
            |pool: Arc<Self>| pool.change(|state| state.slots.next_expired(Instant::now(), D::IDLE_MAX));
        while let Some(expired) = pool.upgrade().map(next) {
            match expired {
                Some((connection, _)) => close::<D>(connection).await,
                None => tokio::time::sleep(EXPIRE_EVERY).await,
            }
        }
    }
}

async fn close<D: Driver>(connection: D::Connection) {
    let _ = timeout(CLOSE_MAX, D::close(connection)).await;
}

/// A store's access to the pool of its server.
pub struct PoolMember<D: Driver> {
    pool: Arc<Pool<D>>,
    id: u64,
}

impl<D: Driver> PoolMember<D> {
    /// Joins the pool of the server with these addresses.
    pub fn new(addresses: impl IntoIterator<Item = String>) -> Self {
        let mut addresses = Vec::from_iter(addresses);
        addresses.sort();
        let pool = Pool::<D>::of(addresses.join(","));
        let id = pool.change(|state| state.slots.join());
        Self { pool, id }
    }

    /// Returns the addresses of the server.
    fn server(&self) -> &str {
        &self.pool.server
    }

    /// Declares that the store belongs to a sink with this many writers. The budget applies from then on.
    pub fn set_writers(&self, writers: usize) {
        self.configure(|demand| demand.writers = writers);
    }

    /// Sets this store's value of the option `connections`.
    pub fn set_connections(&self, connections: Option<usize>) {
        self.configure(|demand| demand.connections = connections);
    }

    fn configure(&self, change: impl FnOnce(&mut ConnectionDemand)) {
        self.pool.change(|state| state.slots.configure(self.id, change));
    }

    /// Returns who may use this store's sessions.
    pub fn sharing(&self) -> SessionSharing {
        self.pool.change(|state| state.slots.demand(self.id).sharing)
    }

    /// Describes the server that has these limits.
    pub fn capacity(&self, limits: Vec<ConnectionLimit>) -> ServerCapacity {
        let mut capacity = ServerCapacity::default();
        capacity.server = self.server().to_owned();
        capacity.login = self.pool.change(|state| state.slots.demand(self.id).login);
        capacity.limits = limits;
        capacity
    }

    /// Returns whether each new connection should read the server's limits, for [`Self::set_limits`].
    pub fn needs_limits(&self) -> bool {
        self.pool.change(|state| state.slots.budget().is_some_and(ConnectionBudget::depends_on_room))
    }

    /// Fits the budget into the limits that `reading` returns.
    ///
    /// # Errors
    /// Fails if `reading` fails or takes longer than `wait_max`.
    pub async fn set_limits(
        &self,
        reading: impl Future<Output = Result<Vec<ConnectionLimit>, Failure>>,
        wait_max: Duration,
    ) -> Result<(), Failure> {
        let late = |_| Failure::new(Class::Transient, "reading the server's connection limits timed out");
        let limits = timeout(wait_max, reading).await.map_err(late)??;
        self.pool.change(|state| state.slots.set_limits(&limits));
        Ok(())
    }

    /// Declares that the server's limits cannot be read, because the connections go through a pooler.
    pub fn set_limits_hidden(&self) {
        self.pool.change(|state| state.slots.set_limits_hidden());
    }

    /// Falls back to the smallest budget, because the server or a pooler has refused one more connection.
    pub fn set_full(&self) {
        self.pool.change(|state| state.slots.set_room(Some(0)));
    }

    /// Waits for the right to have a connection. The lease may come with one that has the same `login`.
    ///
    /// # Errors
    /// Returns a `Transient` failure after `wait_max`.
    pub async fn lease(
        &self,
        purpose: Purpose,
        login: String,
        wait_max: Duration,
    ) -> Result<Lease<D>, Failure> {
        let pool = &self.pool;
        pool.starts_expiry.call_once(|| drop(tokio::spawn(Pool::close_expired(Arc::downgrade(pool)))));

        let since = Instant::now();
        let (reply, mut granted) = oneshot::channel();
        let id = pool.change(|state| {
            let id = state.slots.request(Request { member: self.id, purpose, login, since });
            state.replies.insert(id, reply);
            id
        });
        let mut lease = Lease { pool: Arc::clone(pool), member: self.id, id, purpose, open: None };

        let grant = loop {
            if let Ok(Ok(grant)) = timeout(TURN / 4, &mut granted).await {
                break grant;
            }
            // This also grants the requests that have only waited for the end of a turn.
            let budget = pool.change(|state| state.slots.budget().map(ConnectionBudget::shared));
            if let Some(budget) = budget.filter(|_| since.elapsed() >= wait_max.max(2 * TURN)) {
                return Err(self.exhausted(budget, since.elapsed()));
            }
        };

        match grant {
            Grant::Open => {}
            Grant::Replace((connection, _)) => close::<D>(connection).await,
            Grant::Reuse(open) => lease.open = Some(open),
        }
        Ok(lease)
    }

    fn exhausted(&self, connections: usize, waited: Duration) -> Failure {
        let message = format!(
            "waited {} s for one of the {} connections that this process shares for {}. Find out why its other \
             transactions are slow, or raise the sink option connections",
            waited.as_secs(),
            connections,
            self.server()
        );
        Failure::new(Class::Transient, message)
    }
}

impl<D: Driver> Drop for PoolMember<D> {
    fn drop(&mut self) {
        self.pool.change(|state| state.slots.leave(self.id));
    }
}

/// A connection and its place in the budget. Dropping the lease closes the connection.
///
/// It dereferences to the connection, which it must have at that time.
pub struct Lease<D: Driver> {
    pool: Arc<Pool<D>>,
    member: u64,
    id: u64,
    purpose: Purpose,
    open: Option<OpenConnection<D>>,
}

impl<D: Driver> Lease<D> {
    /// Returns the purpose for which the lease was granted.
    pub fn purpose(&self) -> Purpose {
        self.purpose
    }

    /// Removes the connection that came with the lease, so that the store can decide whether to use it.
    pub fn take(&mut self) -> Option<OpenConnection<D>> {
        self.open.take()
    }

    /// Runs `login`, which opens a connection. If a pooler seems to queue it, idle connections are closed.
    ///
    /// # Errors
    /// Fails if `login` fails.
    pub async fn log_in<T>(
        &mut self,
        mut login: impl Future<Output = Result<T, Failure>> + Unpin,
    ) -> Result<T, Failure> {
        let began = Instant::now();
        let mut granted = self.ask_for_place();
        let result = loop {
            tokio::select! {
                biased;
                grant = &mut granted => {
                    if let Ok(Grant::Replace((connection, _))) = grant {
                        tokio::spawn(close::<D>(connection));
                    }
                    granted = self.ask_for_place();
                }
                result = &mut login => break result,
                // The login may have become overdue.
                () = tokio::time::sleep(TURN / 4) => self.pool.change(|_| ()),
            }
        };

        self.pool.change(|state| {
            state.replies.remove(&self.id);
            match &result {
                Ok(_) => state.slots.set_connected(self.id, began, Instant::now()),
                Err(_) => state.slots.set_login_failed(self.id),
            }
        });
        result
    }

    /// Asks for an idle connection to close, which is granted only once the login is overdue.
    fn ask_for_place(&self) -> oneshot::Receiver<Grant<OpenConnection<D>>> {
        let (reply, granted) = oneshot::channel();
        self.pool.change(|state| {
            state.replies.insert(self.id, reply);
            state.slots.set_logging_in(self.id, Instant::now());
        });
        granted
    }

    /// Gives the lease its connection. A new one should first read the limits, because other logins wait for
    /// that.
    pub fn fill(&mut self, connection: D::Connection, facts: D::Facts) {
        self.open = Some((connection, facts));
        self.pool.change(|state| state.slots.set_ready(self.id));
    }

    /// Keeps all sessions of this store from other sinks, because a user's code may leave state in them.
    ///
    /// The first call decides. It happens while the sink is opened, when a custom sink can be told from a
    /// built-in one that runs a user's SQL.
    pub fn restrict(&self, sharing: SessionSharing) {
        let restrict = |demand: &mut ConnectionDemand| {
            if demand.sharing == SessionSharing::Process {
                demand.sharing = sharing;
            }
        };
        self.pool.change(|state| state.slots.configure(self.member, restrict));
    }

    /// Lets the pool close the connection or give it to others, until [`Self::resume`] is called.
    pub fn park(&mut self) {
        if let Some(connection) = self.open.take() {
            let idle = Idle { connection, since: Instant::now() };
            self.pool.change(|state| state.slots.park(self.id, idle));
        }
    }

    /// Takes a parked connection back. Returns whether the lease has its connection, which nobody else has used.
    pub fn resume(&mut self) -> bool {
        if self.open.is_none() {
            self.open = self.pool.change(|state| state.slots.resume(self.id));
        }
        self.open.is_some()
    }

    /// Leaves the connection to the pool.
    pub fn release(mut self) {
        self.park();
        self.pool.change(|state| state.slots.detach(self.id));
    }

    /// Closes the connection gracefully.
    pub async fn close(mut self) {
        if let Some((connection, _)) = self.open.take() {
            close::<D>(connection).await;
        }
    }
}

impl<D: Driver> Drop for Lease<D> {
    fn drop(&mut self) {
        // The connection is closed before somebody else gets its slot.
        self.open = None;
        self.pool.change(|state| {
            state.replies.remove(&self.id);
            state.slots.remove(self.id);
        });
    }
}

impl<D: Driver> Deref for Lease<D> {
    type Target = D::Connection;

    fn deref(&self) -> &D::Connection {
        &self.open.as_ref().unwrap_or_else(|| not_resumed()).0
    }
}

impl<D: Driver> DerefMut for Lease<D> {
    fn deref_mut(&mut self) -> &mut D::Connection {
        &mut self.open.as_mut().unwrap_or_else(|| not_resumed()).0
    }
}

fn not_resumed() -> ! {
    unreachable!("a session was used after Store::set_idle without a call of Store::rested")
}
