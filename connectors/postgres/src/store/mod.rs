//! The Postgres store. It keeps offsets and claims, and provides the transaction that covers both rows and
//! offsets.
//!
//! A *control transaction* works only on oncesink's own tables, for example to claim a partition. It writes
//! no rows of a sink.
//!
//! A session is *direct* if its connection keeps one server session, and *pooled* if it goes through a
//! transaction pooler such as PgBouncer. The store switches to pooled mode when it detects a pooler.
//!
//! Invariant: a session has one owner at a time, and cancelling a call in the middle of a statement closes
//! its connection.

// The configuration.
mod config;
mod left_open; // Reports the settings that a URL leaves to the environment.
mod names;
mod url;
mod url_parameters;
pub use config::{PostgresConfig, Timeouts};
pub use url::check_url;

// Connections and their errors.
pub(crate) mod classify;
mod connect;
mod connect_failure;
mod encryption;
mod kept_plans;
mod link;
mod replica;
mod server_stream;
mod session;
mod session_settings;
mod sharing;
mod time_zone;
mod unnamed; // Builds queries as unnamed prepared statements.
mod zone_login;
mod zone_reader;
pub(crate) use classify::CaughtError;
pub(crate) use kept_plans::KEPT_STATEMENTS_MAX;
pub(crate) use link::Link;
pub use session::{Session, SessionId};

// The transaction of a writer.
mod dead_letters;
mod driver;
mod guard;
mod handlers;
mod left_savepoints;
mod serializable;
mod tx;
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
mod advice;
mod check;
mod dead_letter_access;
pub(crate) mod exposure;
pub(crate) mod policies;
pub(crate) mod storage;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Settled, Starts, Step, Store, Wanted,
};
use oncesink_engine::{Class, CommitFailure, DeadLetter, Failure, SinkSettings, Statements, TopicPartition};
use oncesink_sql::internal::bookkeeping;
use oncesink_sql::internal::hosts::CurrentPrimary;
use oncesink_sql::internal::offsets::{self, OwnTableNames};
use oncesink_sql::internal::pool::{PoolMember, Purpose};
use oncesink_sql::internal::time_zone::SessionZone;
use uuid::Uuid;

use self::control_transaction::ControlTransaction;
use self::guard::Guard;
use self::left_savepoints::LeftSavepoints;
pub(crate) use self::names::IDENTIFIER_MAX;
use self::names::OffsetsTableName;
use self::session_settings::SessionSettings;
use self::sharing::PostgresDriver;
use self::tables::DIALECT;

/// The SQLSTATE for a prepared statement that does not exist.
const NO_SUCH_PREPARED_STATEMENT: &str = "26000";

/// Stores the offsets of one consumer group in a Postgres database.
pub struct Postgres {
    config: PostgresConfig,
    /// The settings for direct sessions.
    settings: SessionSettings,
    /// The settings for pooled sessions. They are present once a pooler is declared or detected.
    pooled_settings: OnceLock<SessionSettings>,
    /// The configured name of the offsets table, which may lack a schema.
    table: OffsetsTableName,
    /// The qualified names of oncesink's own tables, once a session has determined their schema.
    names: OnceLock<Arc<OwnTableNames>>,
    /// Which of the URL's hosts is the primary.
    primary: CurrentPrimary,
    group: Arc<str>,
    /// See [`Self::acting_as`].
    event_author: Arc<str>,
    /// See [`Self::with_replica_mode`].
    is_replica: bool,
    pool: Arc<PoolMember<PostgresDriver>>,
    /// Whether a table may run a user's queries, as in a trigger.
    has_user_queries: Arc<AtomicBool>,
    link: Arc<Link>,
    left_savepoints: LeftSavepoints,
    /// See [`Self::sessions_ended`].
    sessions_ended: AtomicU64,
    /// The cached summaries that `status` and `monitor` show.
    summaries: offsets::Summaries,
}

impl Postgres {
    /// Creates the store for a consumer group, without connecting.
    ///
    /// # Errors
    /// Returns a `Fatal` failure for an invalid URL, table name or group name.
    pub fn new(config: PostgresConfig, group: &str) -> Result<Self, Failure> {
        Self::in_time_zone(config, group, None)
    }

    /// Does the same as [`Self::new`], with a time zone that takes precedence over one in the URL.
    fn in_time_zone(
        mut config: PostgresConfig,
        group: &str,
        zone: Option<SessionZone>,
    ) -> Result<Self, Failure> {
        classify::register_error_classifier();
        let table = OffsetsTableName::parse(config.offsets.as_deref())?;
        bookkeeping::check_group(group)?;

        // Validate the URL now. The connection options are built again for each connection.
        let servers = url::servers(&config, group)?;
        let url = url::parse(&config)?;
        config.pooler |= url.is_pooled;
        config.timeouts.connect = url.connect_timeout.unwrap_or(config.timeouts.connect);
        let settings = SessionSettings::new(&config, group, time_zone::setting(&config, zone)?);

        Ok(Self {
            pooled_settings: if config.pooler {
                settings.pooled(&config, group)?.into()
            } else {
                OnceLock::new()
            },
            settings,
            config,
            table,
            names: OnceLock::new(),
            primary: CurrentPrimary::default(),
            group: group.into(),
            event_author: names::application_name(group).into(),
            is_replica: false,
            pool: Arc::new(PoolMember::new(servers.iter().map(sharing::address))),
            has_user_queries: Arc::default(),
            link: Arc::default(),
            left_savepoints: LeftSavepoints::default(),
            sessions_ended: AtomicU64::new(0),
            summaries: offsets::Summaries::default(),
        })
    }

    /// Turns replica mode on or off. In that mode, a sink's writes ignore foreign keys and triggers.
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

    /// Makes the transactions read-only, and accepts a role that has `default_transaction_read_only`. A
    /// standby is still refused, because its offsets may be out of date.
    #[doc(hidden)]
    #[must_use]
    pub fn read_only(mut self) -> Self {
        self.settings.is_read_only = true;
        if let Some(settings) = self.pooled_settings.get_mut() {
            settings.is_read_only = true;
        }
        self
    }

    /// Sends rows as if each round trip took this long, so that a test does not depend on the measurement.
    #[doc(hidden)]
    #[must_use]
    pub fn assuming_round_trip(mut self, round_trip: Duration) -> Self {
        self.link = Arc::new(Link::assuming(round_trip));
        self
    }

    /// Returns the number of frozen sessions that this store has terminated. A session is frozen if its
    /// process has stalled while it holds the lock on an offset row.
    pub fn sessions_ended(&self) -> u64 {
        self.sessions_ended.load(Ordering::Relaxed)
    }

    /// Returns the name of the offsets table as `schema.table`. It connects if the schema is neither
    /// configured nor known yet.
    ///
    /// # Errors
    /// Fails like [`Store::connect`].
    pub async fn offsets_table(&self) -> Result<String, Failure> {
        Ok(self.resolve_table_names().await?.display())
    }

    /// Returns the names of oncesink's tables. This needs a connection only if no schema is configured.
    async fn resolve_table_names(&self) -> Result<Arc<OwnTableNames>, Failure> {
        if let Some(names) = self.names.get() {
            return Ok(Arc::clone(names));
        }
        if let Some(schema) = &self.table.schema {
            return Ok(Arc::new(OwnTableNames::new(&DIALECT, schema, &self.table.table)));
        }

        let session = self.session(Purpose::Control).await?;
        let names = Arc::clone(&session.names);
        session.close().await;
        Ok(names)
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

    /// Returns whether a session is still usable: it is on the current primary, and it is pooled exactly if
    /// the store is. `server` is the index of its host in the URL.
    fn is_current(&self, server: usize, id: SessionId) -> bool {
        self.primary.is(server) && id.is_pooled() == self.is_pooled()
    }

    /// Begins a transaction of any kind. `begin_sql` builds the BEGIN statement from the direct or the pooled
    /// settings, and `open_transaction` sends it.
    ///
    /// Each direct session has prepared a marker statement, which every BEGIN executes. If the marker is
    /// missing, a pooler has swapped the server session, and the store switches to pooled mode.
    async fn begin_on<T, Opening>(
        &self,
        session: Session,
        begin_sql: impl Fn(&SessionSettings) -> String,
        open_transaction: impl Fn(Session, String) -> Opening,
    ) -> Result<T, Failure>
    where
        Opening: Future<Output = Result<T, Failure>>,
    {
        const POOLER_DETECTED: &str =
            "a pooler has replaced or reset the database session, so oncesink switches to pooled mode";

        if session.id.is_pooled() {
            let pooled_settings = self.enter_pooled_mode()?;
            return open_transaction(session, begin_sql(pooled_settings)).await;
        }

        let was_used_by_sink = session.was_used;
        let purpose = session.connection.purpose();
        match open_transaction(session, begin_sql(&self.settings)).await {
            Err(failure) if failure.sql_state.as_deref() == Some(NO_SUCH_PREPARED_STATEMENT) => {
                let pooled_settings = self.enter_pooled_mode()?;
                if was_used_by_sink {
                    // The sink may rely on temporary tables in the lost session. This failure makes the
                    // writer open the sink again.
                    return Err(Failure::new(Class::Transient, POOLER_DETECTED));
                }

                tracing::info!("{POOLER_DETECTED}");
                open_transaction(self.session(purpose).await?, begin_sql(pooled_settings)).await
            }
            other => other,
        }
    }

    /// Begins the transaction for a sink's rows, at the level READ COMMITTED.
    async fn begin_rows(
        &self,
        session: Session,
        statements: Statements,
        guard: Guard,
    ) -> Result<Tx, Failure> {
        // JIT compilation can take seconds for one of our statements that runs in a millisecond, so we turn
        // it off. That would also affect a user's queries, so those keep the server's setting.
        let runs_only_our_statements =
            statements == Statements::Known && !self.has_user_queries.load(Ordering::Relaxed);
        let begin_sql = if runs_only_our_statements {
            SessionSettings::begin_rows_without_jit
        } else {
            SessionSettings::begin_rows
        };
        let open_transaction = |session, sql| tx::begin_rows(session, sql, guard.clone());

        let mut tx = self.begin_on(session, begin_sql, open_transaction).await?;
        tx.is_jit_disabled = runs_only_our_statements;
        tx.needs_guard = statements == Statements::Foreign;
        tx.session.expect_statements(statements);
        Ok(tx)
    }

    /// Begins a control transaction on this session.
    async fn begin_control_on(&self, session: Session) -> Result<ControlTransaction, Failure> {
        self.begin_on(session, SessionSettings::begin_control, ControlTransaction::begin).await
    }

    /// Begins a transaction that reads from one snapshot, on a new session.
    pub(crate) async fn begin_snapshot(&self) -> Result<Tx, Failure> {
        self.begin_on(self.session(Purpose::Rows).await?, SessionSettings::begin_snapshot, tx::begin).await
    }

    /// Begins a control transaction on a new session.
    async fn begin_control(&self) -> Result<ControlTransaction, Failure> {
        self.begin_control_on(self.session(Purpose::Control).await?).await
    }

    /// Begins a short control transaction on an idle session, or on a new one if that no longer works.
    async fn begin_query(&self) -> Result<ControlTransaction, Failure> {
        let session = self.session(Purpose::Query).await?;
        match self.begin_control_on(session).await {
            Ok(control) => Ok(control),
            Err(_) => self.begin_control().await,
        }
    }
}

// The macro adds the remaining methods of `Store`, which are the same for all SQL databases.
oncesink_sql::with_shared_methods! {
    impl Store for Postgres {
        type Session = Session;
        type SessionId = SessionId;
        type Tx = Tx;

        async fn connect(&self) -> Result<Session, Failure> {
            self.session(Purpose::Rows).await
        }

        async fn verify(&self) -> Result<String, Failure> {
            let report = self.preflight().await?;
            if !report.problems.is_empty() {
                return Err(Failure::fatal(report.problems.join("\n")));
            }

            if self.is_pooled() && !self.config.pooler {
                tracing::info!("detected a pooler in front of the database; working in pooled mode");
            }
            for warning in self.advice().await?.warnings {
                tracing::warn!("{warning}");
            }
            Ok(report.offsets)
        }

        fn session_id(session: &Session) -> SessionId {
            session.id()
        }

        fn tx_session_id(tx: &Tx) -> SessionId {
            tx.session_id()
        }

        async fn end_session(&self, id: SessionId) -> Result<bool, Failure> {
            frozen_sessions::end_session(self, id).await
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
            // While the session was idle, the primary may have changed, or the pool may have taken its
            // connection.
            let is_usable = self.is_current(session.server, session.id) && session.connection.resume();
            is_usable.then_some(session)
        }

        async fn begin(&self, session: Session, statements: Statements) -> Result<Tx, Failure> {
            let guard = match statements {
                Statements::Known => Guard::default(),
                Statements::Foreign => Guard::for_custom_code(&self.left_savepoints),
            };
            self.begin_rows(session, statements, guard).await
        }

        async fn begin_plain(&self, session: Session, statements: Statements) -> Result<Tx, Failure> {
            // The sink has promised not to commit, so it gets the default guard, which does not block COMMIT.
            self.begin_rows(session, statements, Guard::default()).await
        }

        async fn begin_serializable(&self, session: Session) -> Result<Tx, Failure> {
            let guard = Guard::for_custom_code(&self.left_savepoints);
            let open_transaction = |session, sql| tx::begin_rows(session, sql, guard.clone());

            let mut tx = self.begin_on(session, SessionSettings::begin_serializable, open_transaction).await?;
            tx.is_serializable = true;
            tx.session.expect_statements(Statements::Foreign);
            Ok(tx)
        }

        fn is_conflict(&self, failure: &Failure) -> bool {
            serializable::is_conflict(failure)
        }

        async fn advance(&self, tx: &mut Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
            tx.guard.note_steps(&tx.session.names.offsets, &self.group, steps);
            if tx.is_serializable {
                return serializable::advance(tx, &self.group, steps).await;
            }
            tx::advance(tx, &self.group, steps).await
        }

        async fn dead_letters(&self, tx: &mut Tx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
            dead_letters::store(tx, &self.group, letters).await
        }

        fn letter_room(&self, _: &Tx) -> Option<DeadLetterLimit> {
            Some(dead_letters::ROOM)
        }

        fn probe(tx: &mut Tx) -> Option<&mut dyn TransactionProbe> {
            Some(tx)
        }

        async fn guard(&self, tx: &mut Tx) -> Result<(), Failure> {
            tx::check_before_commit(tx).await
        }

        async fn commit(&self, tx: Tx) -> Result<Session, CommitFailure> {
            tx::commit(tx).await
        }

        async fn rollback(&self, tx: Tx) -> Option<Session> {
            tx::rollback(tx).await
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
    impl BuiltInStore for Postgres {
        fn apply_settings(&self, settings: &SinkSettings) -> Result<(), Failure> {
            self.settings.use_timeout_of_sink(settings.timeout);
            self.pool.set_writers(settings.writers);
            settings.require_group(&self.group)
        }
    }
}
