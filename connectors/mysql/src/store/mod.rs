//! The store for MySQL and MariaDB. It keeps offsets and claims, and provides the transaction that covers
//! both rows and offsets.
//!
//! A *control transaction* works only on oncesink's own tables, for example to claim a partition. It writes
//! no rows of a sink.
//!
//! All SQL must work on both MySQL 8 and MariaDB 10.11.
//!
//! Invariant: a session has one owner at a time, and cancelling a call in the middle of a statement closes
//! its connection. If the server keeps running the statement, another session terminates it.

// The configuration.
mod config;
mod names;
mod url;
mod url_parameters;
pub use config::{MysqlConfig, Timeouts};
pub use url::check_url;

// Connections and their errors.
pub(crate) mod classify;
mod connect_failure;
mod encryption;
mod relayed_login;
pub(crate) mod script;
mod server;
mod session;
mod session_settings;
mod sharing;
mod time_zone;
pub use server::ServerInfo;
pub use session::{Session, SessionId};

// The transaction of a writer.
mod advance;
mod dead_letters;
mod driver;
mod guard;
pub(crate) mod ignored; // Finds the errors that IGNORE hides.
mod nested;
mod sql;
mod tx;
pub use nested::NestedTransaction;
pub use sql::SqlExecutor;
pub use tx::Tx;

// Claims, and the other work on oncesink's own tables.
mod claim;
mod control_transaction;
mod frozen_sessions;
mod inbox;
mod operable;
mod outbox;
mod partition_lists;
mod settle;
mod sql_transaction;
mod tables;

// Checks of the server and its tables.
mod check;
pub(crate) mod replication;
mod row_size;
pub(crate) mod storage;
pub(crate) use replication::requires_primary_key;

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use oncesink_engine::internal::FailureCause;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::internal::store::SessionSharing;
use oncesink_engine::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Settled, Starts, Step, Store, Wanted,
};
use oncesink_engine::{
    CommitFailure, DeadLetter, Failure, Isolation, SinkSettings, Statements, TopicPartition,
};
use oncesink_sql::internal::bookkeeping;
use oncesink_sql::internal::hosts::CurrentPrimary;
use oncesink_sql::internal::offsets::{self, OwnTableNames};
use oncesink_sql::internal::pool::{PoolMember, Purpose};
use oncesink_sql::internal::time_zone::SessionZone;
use uuid::Uuid;

use self::control_transaction::ControlTransaction;
use self::driver::SuspectedLockTimeout;
use self::frozen_sessions::RowLockHolders;
use self::sharing::MysqlDriver;
use crate::error_numbers::{ER_CHECKREAD, ER_LOCK_DEADLOCK, ER_LOCK_WAIT_TIMEOUT};

/// Stores the offsets of one consumer group in a MySQL or MariaDB database.
pub struct Mysql {
    config: MysqlConfig,
    /// The timeouts of `config`, with the connect timeout of the URL if it has one.
    timeouts: Timeouts,
    /// A copy of `timeouts` with the sink's `timeout` for statements. It is set, and takes precedence, only
    /// if the configured statement timeout is the default.
    timeouts_of_sink: OnceLock<Timeouts>,
    names: Arc<OwnTableNames>,
    primary: CurrentPrimary,
    group: Arc<str>,
    /// See [`Self::acting_as`].
    event_author: Arc<str>,
    is_replica: bool,
    time_zone: Option<SessionZone>,
    pool: PoolMember<MysqlDriver>,
    /// The sessions that sent COMMIT and got no reply, with their partitions. `Store::settle` terminates them
    /// before it reads the offsets.
    unanswered: Mutex<HashMap<SessionId, Vec<TopicPartition>>>,
    /// The transactions that have been seen locking an offset row. A claim terminates one that is frozen.
    lock_holders: RowLockHolders,
    sessions_ended: AtomicU64,
    summaries: offsets::Summaries,
    /// Set once a rollback could not undo a write to a non-transactional table. No transaction is begun after
    /// that.
    incomplete_rollback: AtomicBool,
    /// The last time at which a handler was suspected of ignoring a lock timeout.
    suspected_lock_timeout: SuspectedLockTimeout,
}

impl Mysql {
    /// Creates the store for a consumer group, without connecting.
    ///
    /// # Errors
    /// Returns a `Fatal` failure for an invalid URL, table name or group name.
    pub fn new(config: MysqlConfig, group: &str) -> Result<Self, Failure> {
        Self::in_time_zone(config, group, None)
    }

    /// Does the same as [`Self::new`], with a time zone that takes precedence over one in the URL.
    fn in_time_zone(config: MysqlConfig, group: &str, zone: Option<SessionZone>) -> Result<Self, Failure> {
        classify::register_error_classifier();
        bookkeeping::check_group(group)?;

        // Validate the URL now. The connection options are built again for each connection.
        let servers = url::servers(&config)?;
        let database = servers.first().and_then(|options| options.get_database());
        let names = names::parse(config.offsets.as_deref(), database)?;
        let parameters = url::parameters(&config)?;
        let connect = parameters.connect_timeout.unwrap_or(config.timeouts.connect);

        Ok(Self {
            timeouts: Timeouts { connect, ..config.timeouts },
            timeouts_of_sink: OnceLock::new(),
            config,
            names: Arc::new(names),
            primary: CurrentPrimary::default(),
            group: group.into(),
            event_author: format!("oncesink {group}").into(),
            is_replica: false,
            time_zone: zone.or(parameters.time_zone),
            pool: PoolMember::new(servers.iter().map(sharing::address)),
            unanswered: Mutex::new(HashMap::new()),
            lock_holders: RowLockHolders::default(),
            sessions_ended: AtomicU64::new(0),
            summaries: offsets::Summaries::default(),
            incomplete_rollback: AtomicBool::new(false),
            suspected_lock_timeout: SuspectedLockTimeout::default(),
        })
    }

    /// Turns replica mode on or off. In that mode, a sink's writes ignore foreign keys.
    #[must_use]
    pub fn with_replica_mode(mut self, is_replica: bool) -> Self {
        self.is_replica = is_replica;
        self
    }

    /// Limits the connections of all sinks of this process to this store's server, like the option
    /// `connections`. The smallest limit among their stores applies, but at least 3.
    #[must_use]
    pub fn with_connections(self, connections: impl Into<Option<usize>>) -> Self {
        self.pool.set_connections(connections.into());
        self
    }

    /// Sets the name that is recorded as the author of events in `oncesink_events`.
    #[must_use]
    pub fn acting_as(mut self, author: &str) -> Self {
        self.event_author = author.into();
        self
    }

    /// Returns the number of frozen sessions that this store has terminated.
    pub fn sessions_ended(&self) -> u64 {
        self.sessions_ended.load(Ordering::Relaxed)
    }

    /// Returns the name of the offsets table as `database.table`.
    pub fn offsets_table(&self) -> String {
        self.names.display()
    }

    fn count_terminated(&self) {
        self.sessions_ended.fetch_add(1, Ordering::Relaxed);
    }

    fn group(&self) -> &str {
        &self.group
    }

    /// Checks that `group` is this store's consumer group, whose name its sessions carry.
    fn check_same_group(&self, group: &str) -> Result<(), Failure> {
        bookkeeping::same_group(&self.group, group)
    }

    /// Returns whether a session is on the current primary.
    fn is_current(&self, session: &Session) -> bool {
        self.primary.is(session.server.host_index)
    }

    fn timeouts(&self) -> &Timeouts {
        self.timeouts_of_sink.get().unwrap_or(&self.timeouts)
    }

    /// Begins the transaction for a sink's rows.
    async fn begin_rows(
        &self,
        session: Session,
        statements: Statements,
        isolation: Isolation,
    ) -> Result<Tx, Failure> {
        if self.incomplete_rollback.load(Ordering::Relaxed) {
            return Err(tx::incomplete_rollback());
        }
        if statements == Statements::Foreign {
            session.connection.restrict(SessionSharing::Writer);
        }
        tx::begin(session, Arc::clone(&self.names), self.timeouts(), statements, isolation).await
    }

    /// Begins a transaction that reads from one snapshot, on a new session.
    pub(crate) async fn begin_snapshot(&self) -> Result<Tx, Failure> {
        tx::begin_snapshot(self.session(Purpose::Rows).await?, Arc::clone(&self.names)).await
    }

    /// Begins a control transaction on a new session.
    async fn begin_control(&self) -> Result<ControlTransaction, Failure> {
        ControlTransaction::begin(self.session(Purpose::Control).await?, Arc::clone(&self.names)).await
    }

    /// Begins a short control transaction on an idle session, or on a new one if that no longer works.
    async fn begin_query(&self) -> Result<ControlTransaction, Failure> {
        let session = self.session(Purpose::Query).await?;
        match ControlTransaction::begin(session, Arc::clone(&self.names)).await {
            Ok(control) => Ok(control),
            Err(_) => self.begin_control().await,
        }
    }

    /// Records that COMMIT is about to be sent for these partitions.
    fn record_commit_sent(&self, id: &SessionId, places: &[TopicPartition]) {
        let mut unanswered = self.unanswered.lock().unwrap_or_else(PoisonError::into_inner);
        unanswered.insert(id.clone(), places.to_vec());
    }

    /// Records that the result of a session's COMMIT is known.
    fn record_commit_answered(&self, id: &SessionId) {
        self.unanswered.lock().unwrap_or_else(PoisonError::into_inner).remove(id);
    }

    /// Returns the sessions with an unanswered COMMIT for any of these partitions.
    fn unanswered_of(&self, steps: &[Step]) -> Vec<SessionId> {
        let unanswered = self.unanswered.lock().unwrap_or_else(PoisonError::into_inner);
        let overlaps_steps =
            |places: &[TopicPartition]| steps.iter().any(|step| places.contains(&step.place));
        unanswered.iter().filter(|(_, places)| overlaps_steps(places)).map(|(id, _)| id.clone()).collect()
    }

    /// Forgets the unanswered commits of these partitions. We have just locked their rows, so those
    /// transactions have ended.
    fn forget_unanswered<'a>(&self, places: impl Iterator<Item = &'a TopicPartition>) {
        let mut unanswered = self.unanswered.lock().unwrap_or_else(PoisonError::into_inner);
        for place in places {
            unanswered.retain(|_, session_places| !session_places.contains(place));
        }
    }
}

// The macro adds the remaining methods of `Store`, which are the same for all SQL databases.
oncesink_sql::with_shared_methods! {
    impl Store for Mysql {
        type Session = Session;
        type SessionId = SessionId;
        type Tx = Tx;

        async fn connect(&self) -> Result<Session, Failure> {
            self.session(Purpose::Rows).await
        }

        async fn verify(&self) -> Result<String, Failure> {
            let found = self.preflight().await?;
            if found.problems.is_empty() {
                for warning in self.advice().await?.warnings {
                    tracing::warn!("{warning}");
                }
                return Ok(found.offsets);
            }
            Err(Failure::fatal(found.problems.join("\n")))
        }

        fn session_id(session: &Session) -> SessionId {
            session.id()
        }

        fn tx_session_id(tx: &Tx) -> SessionId {
            tx.session_id()
        }

        async fn end_session(&self, id: SessionId) -> Result<bool, Failure> {
            frozen_sessions::end_session(self, &id).await
        }

        async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
            self.check_same_group(&identity.group)?;
            offsets::register(self, &identity.cluster_id, starts).await
        }

        async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
            claim::claim(self, identity, wanted).await
        }

        async fn claim_waiting(
            &self,
            identity: &Identity,
            wanted: &Wanted,
            end_frozen: bool,
        ) -> Result<Claim, Failure> {
            claim::claim_waiting(self, identity, wanted, end_frozen).await
        }

        fn set_idle(&self, session: &mut Session) {
            session.connection.park();
        }

        async fn rested(&self, mut session: Session) -> Option<Session> {
            let has_connection = self.is_current(&session) && session.connection.resume();
            (has_connection && session.is_alive().await).then_some(session)
        }

        async fn begin(&self, session: Session, statements: Statements) -> Result<Tx, Failure> {
            self.begin_rows(session, statements, Isolation::ReadCommitted).await
        }

        async fn begin_plain(&self, session: Session, statements: Statements) -> Result<Tx, Failure> {
            let mut tx = self.begin(session, statements).await?;
            // The sink has promised not to commit, so a lower level of protection is enough.
            tx.omit_marks();
            Ok(tx)
        }

        async fn begin_serializable(&self, session: Session) -> Result<Tx, Failure> {
            self.begin_rows(session, Statements::Foreign, Isolation::Serializable).await
        }

        fn is_conflict(&self, failure: &Failure) -> bool {
            // MariaDB reports a row that has changed since the snapshot with `ER_CHECKREAD`.
            [ER_LOCK_DEADLOCK, ER_LOCK_WAIT_TIMEOUT, ER_CHECKREAD]
                .into_iter()
                .any(|number| failure.has_cause(FailureCause::ErrorNumber(number)))
        }

        async fn advance(&self, tx: &mut Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
            advance::advance(tx, &self.group, steps).await
        }

        async fn dead_letters(&self, tx: &mut Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
            dead_letters::store(tx, &self.group, letters).await
        }

        fn letter_room(&self, tx: &Tx) -> Option<DeadLetterLimit> {
            Some(dead_letters::room(tx.server().max_allowed_packet))
        }

        fn probe(tx: &mut Tx) -> Option<&mut dyn TransactionProbe> {
            Some(tx)
        }

        async fn guard(&self, tx: &mut Tx) -> Result<(), Failure> {
            tx::check_before_commit(tx).await
        }

        async fn commit(&self, tx: Tx) -> Result<Session, CommitFailure> {
            let id = tx.session_id();
            self.record_commit_sent(&id, &tx.places);
            let answer = tx::commit(tx).await;
            if !matches!(answer, Err(CommitFailure::InDoubt(_))) {
                self.record_commit_answered(&id);
            }
            answer
        }

        async fn rollback(&self, tx: Tx) -> Option<Session> {
            tx::rollback(tx, &self.incomplete_rollback).await
        }

        async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
            settle::locked(self, steps).await
        }

        async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
            settle::settle(self, steps, token).await
        }

        async fn record(&self, event: &EventRow) -> Result<(), Failure> {
            offsets::record(self, event).await
        }

        async fn note_state(
            &self,
            place: &TopicPartition,
            fence: Fence,
            state: &'static str,
            reason: Option<&str>,
            leader_epoch: Option<i32>,
        ) -> Result<(), Failure> {
            offsets::note_state(self, place, fence, state, reason, leader_epoch).await
        }
    }
}

oncesink_sql::with_shared_methods! {
    impl BuiltInStore for Mysql {
        fn apply_settings(&self, settings: &SinkSettings) -> Result<(), Failure> {
            if self.timeouts.statement == Timeouts::default().statement {
                self.timeouts_of_sink.get_or_init(|| Timeouts { statement: settings.timeout, ..self.timeouts });
            }
            self.pool.set_writers(settings.writers);
            settings.require_group(&self.group)
        }
    }
}
