//! The SQLite store. It keeps offsets and claims in a file that one process owns, and provides the
//! transaction that covers both rows and offsets.
//!
//! Invariants: every writer holds the file's write lock from its first statement. A claim or settlement that
//! gets the lock therefore knows that all earlier transactions have ended. There is no pool, so cancelling a
//! call in the middle of a statement closes its connection.

mod config;
pub use config::{SqliteConfig, check_url};

mod ffi;
pub(crate) use ffi::{HASH_FUNCTION, MERGE_FUNCTION};
mod library;
mod names;
mod operable;
mod sql_transaction;

mod session;
pub(crate) use session::VERSION_COLLATION;
pub use session::{Session, SessionId};

mod checkpoint;
mod write_queue;

mod control_transaction;
mod dead_letters;
mod lock;
mod partition_lists;

mod claim;
mod lock_owner;

mod tx;
pub use tx::Tx;

mod inbox;

mod settle;

mod tables;

pub(crate) mod storage;

pub(crate) mod classify;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use classify::is_busy;
use oncesink_engine::config::Durability;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Settled, Starts, Step, Store, Wanted,
};
use oncesink_engine::{CommitFailure, DeadLetter, Failure, Statements, TopicPartition};
use oncesink_sql::internal::bookkeeping;
use oncesink_sql::internal::offsets::{self, OwnTableNames};
use uuid::Uuid;

use self::checkpoint::Checkpoint;
use self::control_transaction::ControlTransaction;
use self::lock::ProcessLock;
use self::session::SessionOptions;
use self::write_queue::WriteQueue;

/// An expression for the current time in the form that time columns store: UTC with milliseconds.
const NOW: &str = "strftime('%Y-%m-%dT%H:%M:%fZ', 'now')";
/// The minimum interval between warnings about the holder of the write lock.
const HOLDER_WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// Stores the offsets of one consumer group in a SQLite file.
pub struct Sqlite {
    path: PathBuf,
    timeout: Duration,
    /// The durability of the transactions that write a sink's rows.
    durability: Durability,
    names: Arc<OwnTableNames>,
    group: Arc<str>,
    who: Arc<str>,
    is_replica: bool,
    /// The lock that excludes other processes. It is taken by the first claim at the latest, and held until
    /// the store is dropped.
    process: OnceLock<Arc<ProcessLock>>,
    queue: OnceLock<WriteQueue>,
    /// An idle session for the short queries that run every second. It is taken out while in use, so a
    /// cancelled call drops it too.
    spare: Mutex<Option<Session>>,
    /// Whether a transaction may have committed since the last [`Checkpoint`].
    has_written: AtomicBool,
    named: Mutex<Option<Instant>>,
    read_only: bool,
    summaries: offsets::Summaries,
}

impl Sqlite {
    /// Creates the store for a consumer group, without opening the file.
    ///
    /// # Errors
    /// Returns a `Fatal` failure for an invalid URL, table name or group name.
    pub fn new(config: SqliteConfig, group: &str) -> Result<Self, Failure> {
        classify::register_error_classifier();
        let names = Arc::new(names::parse(config.offsets.as_deref())?);
        bookkeeping::check_group(group)?;
        Ok(Self {
            path: config.path()?,
            timeout: config.lock,
            durability: config.durability,
            names,
            group: group.into(),
            who: format!("oncesink {group}").into(),
            process: OnceLock::new(),
            queue: OnceLock::new(),
            is_replica: false,
            spare: Mutex::new(None),
            has_written: AtomicBool::new(false),
            named: Mutex::new(None),
            read_only: false,
            summaries: offsets::Summaries::default(),
        })
    }

    /// Turns replica mode on or off. In that mode, a sink's writes ignore foreign keys and triggers.
    #[must_use]
    pub fn with_replica_mode(mut self, is_replica: bool) -> Self {
        self.is_replica = is_replica;
        self
    }

    /// Sets the name that is recorded as the author of events in `oncesink_events`.
    #[must_use]
    pub fn acting_as(mut self, who: &str) -> Self {
        self.who = who.into();
        self
    }

    /// Opens the file for reading only, so that even its journal mode stays unchanged.
    #[doc(hidden)]
    #[must_use]
    pub fn read_only(mut self) -> Self {
        self.read_only = true;
        self
    }

    fn group(&self) -> &str {
        &self.group
    }

    /// Checks that `group` is this store's consumer group, and takes the lock that excludes other processes.
    fn take_process_lock(&self, group: &str) -> Result<(), Failure> {
        bookkeeping::same_group(&self.group, group)?;
        if self.process.get().is_none() {
            // Concurrent calls get the same lock, so it does not matter which one stores it.
            let _ = self.process.set(lock::acquire(&self.path)?);
        }
        Ok(())
    }

    async fn open(&self, lock: Duration, timeout: Duration, create: bool) -> Result<Session, Failure> {
        let (durability, read_only) = (Durability::Synchronous, self.read_only);
        session::open(&SessionOptions {
            path: &self.path,
            lock,
            timeout,
            create,
            read_only,
            is_replica: self.is_replica,
            durability,
        })
        .await
    }

    /// Begins a transaction that reads from one snapshot, on a new session.
    pub(crate) async fn begin_snapshot(&self) -> Result<Tx, Failure> {
        let session = self.open(self.timeout, self.timeout, false).await?;
        tx::begin_snapshot(session, Arc::clone(&self.names)).await
    }

    /// Begins a control transaction for writing, on a new session.
    async fn begin_control(&self) -> Result<ControlTransaction, Failure> {
        self.write(self.timeout, false).await
    }

    /// Begins a control transaction for writing, with this lock timeout. With `create`, a missing file is
    /// created.
    async fn write(&self, timeout: Duration, create: bool) -> Result<ControlTransaction, Failure> {
        let session = self.open(write_queue::ATTEMPT, timeout, create).await?;
        self.has_written.store(true, Ordering::SeqCst);

        let waiting = async {
            let turn = write_queue::wait(self.queue(), Some(timeout)).await?;
            ControlTransaction::writing(session, Arc::clone(&self.names), turn, timeout).await
        };
        waiting.await.map_err(|failure| self.with_lock_holder(failure))
    }

    /// Returns the queue for the write lock. It must be called only once the file exists.
    fn queue(&self) -> &WriteQueue {
        self.queue.get_or_init(|| write_queue::queue(&self.path))
    }

    /// Begins a control transaction for reading, on the spare session if that still works.
    async fn begin_on_spare(&self) -> Result<ControlTransaction, Failure> {
        let spare = self.spare.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(session) = spare
            && let Ok(control) = ControlTransaction::reading(session, Arc::clone(&self.names)).await
        {
            return Ok(control);
        }
        let session = self.open(self.timeout, self.timeout, false).await?;
        ControlTransaction::reading(session, Arc::clone(&self.names)).await
    }

    /// Keeps a session as the spare for the next short query.
    fn keep_spare(&self, session: Session) {
        *self.spare.lock().unwrap_or_else(PoisonError::into_inner) = Some(session);
    }

    /// Returns the checkpoint for the writes since the last one, or `None` if there were no writes.
    fn take_checkpoint(&self) -> Option<Checkpoint> {
        self.has_written.swap(false, Ordering::SeqCst).then(|| Checkpoint {
            path: self.path.clone(),
            spare: self.spare.lock().unwrap_or_else(PoisonError::into_inner).take(),
        })
    }

    /// Adds the holder of the write lock to a SQLITE_BUSY failure.
    fn with_lock_holder(&self, mut failure: Failure) -> Failure {
        if is_busy(&failure) {
            failure.message = format!("{}: held by {}", failure.message, self.holder());
        }
        failure
    }

    fn holder(&self) -> String {
        lock_owner::write_lock_holder(&self.path)
            .or_else(|| lock::holder(&self.path))
            .unwrap_or_else(|| "an unknown process".to_owned())
    }

    /// Records a failed write in the lock file, where `status` finds it, or clears it after a successful
    /// write.
    fn record_write_result(&self, result: Result<(), Failure>) -> Result<(), Failure> {
        match (&result, self.process.get()) {
            (Err(failure), Some(process)) => process.record_error(&failure.to_string()),
            (Ok(()), Some(process)) => process.clear_error(),
            _ => {}
        }
        result
    }

    /// Logs a rate-limited warning that names the holder of the write lock.
    fn warn_about_holder(&self) {
        let mut named = self.named.lock().unwrap_or_else(PoisonError::into_inner);
        if named.is_some_and(|named| named.elapsed() < HOLDER_WARNING_INTERVAL) {
            return;
        }
        *named = Some(Instant::now());
        drop(named);
        tracing::warn!(
            "{}: {} holds the write lock; waiting for it. End its transaction, or the process if it hangs",
            self.path.display(),
            self.holder()
        );
    }
}

/// Completes the file after a command or a replay. A sink cannot rely on this, because its threads may still
/// hold the store when the process exits.
impl Drop for Sqlite {
    fn drop(&mut self) {
        let Some(checkpoint) = self.take_checkpoint() else { return };

        match std::thread::Builder::new().spawn(|| checkpoint.run()) {
            Ok(thread) => drop(thread.join()),
            Err(error) => tracing::warn!("{}: cannot start a checkpoint: {error}", self.path.display()),
        }
    }
}

oncesink_sql::with_shared_methods! {
    impl Store for Sqlite {
        type Session = Session;
        type SessionId = SessionId;
        type Tx = Tx;

        async fn connect(&self) -> Result<Session, Failure> {
            let (path, durability) = (&*self.path, self.durability);
            let (lock, timeout) = (write_queue::ATTEMPT, self.timeout);
            session::open(&SessionOptions {
                path,
                lock,
                timeout,
                create: false,
                read_only: self.read_only,
                is_replica: self.is_replica,
                durability,
            })
            .await
        }

        async fn verify(&self) -> Result<String, Failure> {
            let found = self.preflight().await?;
            if found.problems.is_empty() {
                return Ok(found.offsets);
            }
            Err(Failure::fatal(found.problems.join("\n")))
        }

        async fn take_possession(&self) -> Result<(), Failure> {
            library::log_warning();
            self.take_process_lock(&self.group)
        }

        fn session_id(session: &Session) -> SessionId {
            session.id()
        }

        fn tx_session_id(tx: &Tx) -> SessionId {
            tx.session_id()
        }

        async fn end_session(&self, id: SessionId) -> Result<bool, Failure> {
            Ok(id.end())
        }

        async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
            self.take_process_lock(&identity.group)?;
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

        async fn begin(&self, session: Session, _: Statements) -> Result<Tx, Failure> {
            let turn = write_queue::wait(self.queue(), None).await?;
            let begun = tx::begin(session, Arc::clone(&self.names), turn, self.timeout).await;
            begun.map_err(|failure| self.with_lock_holder(failure))
        }

        async fn begin_serializable(&self, session: Session) -> Result<Tx, Failure> {
            // Every transaction holds the write lock of the file from its beginning.
            self.begin(session, Statements::Foreign).await
        }

        async fn advance(&self, tx: &mut Tx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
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
            tx::guard(tx).await
        }

        async fn commit(&self, tx: Tx) -> Result<Session, CommitFailure> {
            self.has_written.store(true, Ordering::SeqCst);

            let committed = tx::commit(tx).await;
            if let (Ok(_), Some(process)) = (&committed, self.process.get()) {
                process.clear_error();
            }
            committed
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
            self.record_write_result(offsets::record(self, event).await)
        }

        async fn note_state(
            &self,
            place: &TopicPartition,
            fence: Fence,
            state: &'static str,
            reason: Option<&str>,
            leader_epoch: Option<i32>,
        ) -> Result<(), Failure> {
            self.record_write_result(
                offsets::note_state(self, place, fence, state, reason, leader_epoch).await,
            )
        }
    }
}

oncesink_sql::with_shared_methods! {
    impl BuiltInStore for Sqlite {
        fn apply_settings(&self, settings: &oncesink_engine::SinkSettings) -> Result<(), Failure> {
            settings.require_group(&self.group)
        }

        async fn on_sink_end(&self) {
            if let Some(checkpoint) = self.take_checkpoint() {
                // This fails only if the runtime shuts down, or after a panic that has been reported.
                let _ = tokio::task::spawn_blocking(|| checkpoint.run()).await;
            }
        }
    }
}
