//! Runs a writer's transaction on a connection of the application's own driver.
//!
//! We replace the driver's transaction with an XA transaction. A handler cannot commit that, and cannot write
//! in it after a deadlock. We do not see the errors of the handler's statements, so we ask the server instead.
//! A savepoint shows whether it has rolled back the transaction, and its counters show whether it has rolled
//! back a statement.
//!
//! Invariants: the session variables that we change are restored before the connection returns to its pool.
//! Nothing is committed after a lock timeout that the handler may have hidden.

use std::fmt::Write;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::store::{DeadLetterLimit, Step};
use oncesink_engine::{Class, CommitFailure, DeadLetter, Failure, Isolation, SinkError, TopicPartition};
use oncesink_sql::internal::bookkeeping;
use oncesink_sql::internal::driver::{self, DriverConnection, DriverDatabase, DriverSession, ServerError};
use oncesink_sql::internal::offsets::{QueryParameter, ResultRow};
use uuid::Uuid;

use super::partition_lists::by_topic;
use super::session::{Session, SessionId, new_lock_name};
use super::session_settings::seconds;
use super::sql::is_recoverable;
use super::tables::filled;
use super::tx::{self, GUARD_SAVEPOINT};
use super::{Mysql, ServerInfo, advance, classify, dead_letters, frozen_sessions, inbox, url};
use crate::error_numbers::{ER_LOCK_DEADLOCK, ER_WARNING_NOT_COMPLETE_ROLLBACK};

/// The session variables that a transaction may change. Each is saved in a user variable.
const SAVED_VARIABLES: [&str; 6] = [
    "autocommit",
    "wait_timeout",
    "net_write_timeout",
    "innodb_lock_wait_timeout",
    "lock_wait_timeout",
    "time_zone",
];

/// Ends a plain transaction, whatever `completion_type` is.
const ROLLBACK: &str = "ROLLBACK AND NO CHAIN NO RELEASE";

/// Reads the number that a script has left behind.
const RESULT: &str = "SELECT CAST(@oncesink_result AS CHAR) AS value";

/// How long transactions have no lock timeout after a handler may have hidden one.
const WITHOUT_LOCK_TIMEOUT_FOR: Duration = Duration::from_secs(300);

/// When a call last may have hidden a lock timeout. The call may also have been slow and have recovered from
/// an expected error. Its retry settles that, because it has no lock timeout.
#[derive(Default)]
pub(super) struct SuspectedLockTimeout(Mutex<Option<Instant>>);

impl SuspectedLockTimeout {
    fn time(&self) -> MutexGuard<'_, Option<Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The server's counts for one session.
#[derive(Clone, Copy, Default)]
struct RollbackCounts {
    statements: u64,
    savepoints: u64,
}

/// The state of a writer that uses the application's driver.
pub struct PoolSession {
    store: Arc<Mysql>,
    server: Arc<ServerInfo>,
    /// A session of our own, whose named lock the pool must see. It is kept only until the check.
    own: Option<Session>,
    /// The name of the lock that each transaction holds. It also names the XA transaction.
    name: Arc<str>,
    // The other fields describe the current transaction.
    counts_at_begin: RollbackCounts,
    has_lock_timeout: bool,
    places: Vec<TopicPartition>,
}

#[async_trait]
impl DriverDatabase for Mysql {
    type DriverSession = PoolSession;

    const EVENT_PARAMETERS: [&'static str; 5] = ["?"; 5];

    fn classify_reported(error: &ServerError) -> Option<Failure> {
        let state = error.sql_state.as_deref().unwrap_or_default();
        Some(classify::classify_statement_error(error.number?, state, &error.message))
    }

    async fn driver_session(self: Arc<Self>) -> Result<PoolSession, Failure> {
        let own = self.begin_query().await?.rollback().await?;
        Ok(PoolSession {
            server: Arc::clone(&own.server),
            own: Some(own),
            name: new_lock_name(&self.group).into(),
            store: self,
            counts_at_begin: RollbackCounts::default(),
            has_lock_timeout: true,
            places: Vec::new(),
        })
    }
}

impl PoolSession {
    /// Reads status variables of the session, in the order of their names.
    async fn status(&self, db: &mut dyn DriverConnection, names: &str) -> Result<Vec<String>, Failure> {
        let schema = if self.server.is_mariadb { "information_schema" } else { "performance_schema" };
        let query = format!(
            "SELECT CAST(VARIABLE_VALUE AS CHAR) AS value FROM {schema}.session_status
             WHERE VARIABLE_NAME IN ({names}) ORDER BY VARIABLE_NAME LIMIT 2"
        );
        db.query(&query, &[]).await
    }

    async fn counts(&self, db: &mut dyn DriverConnection) -> Result<RollbackCounts, Failure> {
        let rows = self.status(db, "'Handler_rollback', 'Handler_savepoint_rollback'").await?;
        Ok(RollbackCounts { statements: driver::number(&rows)?, savepoints: driver::number(&rows[1..])? })
    }

    /// Runs our statements in UTC, and returns the number of rows that they have changed.
    async fn change(&self, db: &mut dyn DriverConnection, statements: &[String]) -> Result<u64, Failure> {
        let mut script = "SET @oncesink_result = 0, time_zone = '+00:00'; ".to_owned();
        for statement in statements {
            let _ = write!(script, "{statement}; SET @oncesink_result = @oncesink_result + ROW_COUNT(); ");
        }
        script.push_str(&self.set_time_zone());

        db.execute(&script).await?;
        driver::number(&db.query(RESULT, &[]).await?)
    }

    /// Returns the statement that sets the handler's zone, which is the pool's unless the consumer names one.
    fn set_time_zone(&self) -> String {
        let configured = self.server.time_zone.as_ref();
        let name = configured.map(|zone| if zone.is_utc() { "+00:00" } else { zone.name() });
        format!(
            "SET time_zone = {}",
            name.map_or("@oncesink_time_zone".to_owned(), |name| format!("'{name}'"))
        )
    }

    /// Returns the statements that give the session back as we received it.
    fn restore(&self) -> String {
        let restored = SAVED_VARIABLES.map(|name| format!("{name} = @oncesink_{name}")).join(", ");
        let cleared = SAVED_VARIABLES.map(|name| format!("@oncesink_{name} = NULL")).join(", ");
        format!(
            "SET SESSION {restored}; SET {cleared}, @oncesink_result = NULL; DO RELEASE_LOCK('{}')",
            self.name
        )
    }

    /// Fails with a conflict if the server has rolled back the transaction.
    async fn require_transaction(&self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        let renew = format!("RELEASE SAVEPOINT {GUARD_SAVEPOINT}; SAVEPOINT {GUARD_SAVEPOINT}");
        match db.execute(&renew).await {
            Err(failure) if failure.session_alive => Err(conflict(
                "the server has rolled back the handler's transaction, as it does after a deadlock",
            )),
            other => other,
        }
    }
}

/// Returns a failure that is retried like a deadlock.
fn conflict(message: &str) -> Failure {
    Failure { message: message.to_owned(), ..classify::classify_error(ER_LOCK_DEADLOCK, "40001", "") }
}

fn error_number(failure: &Failure) -> Option<u16> {
    match failure.source.as_ref()?.downcast_ref()? {
        FailureCause::ErrorNumber(number) => Some(*number),
        _ => None,
    }
}

#[async_trait]
impl DriverSession for PoolSession {
    type Id = SessionId;

    fn id(&self) -> SessionId {
        SessionId { name: Some(Arc::clone(&self.name)) }
    }

    async fn check(&mut self, db: &mut dyn DriverConnection) -> Result<Vec<String>, Failure> {
        let Some((lock, own)) = self.own.take().and_then(|own| Some((own.id.name.clone()?, own))) else {
            return Err(Failure::configuration(format!("the server has no named locks. {NEEDS_OWN_DRIVER}")));
        };
        let query = "SELECT CAST(JSON_ARRAY(IF(IS_USED_LOCK(?) IS NULL, NULL, ''), DATABASE(), \
                     CAST(CURRENT_USER() AS CHAR), CAST(@@sql_mode AS CHAR)) AS CHAR) AS value";
        let rows = driver::unpack(&db.query(query, &[Some(&lock)]).await?)?;
        own.connection.release();

        let row = rows.first().ok_or_else(driver::unexpected_result)?;
        if row.maybe_text(0)?.is_none() {
            return Err(driver::other_database("they are on different servers"));
        }
        let of_pool = row.maybe_text(1)?.unwrap_or_default();
        let servers = url::servers(&self.store.config)?;
        let of_url = servers.first().and_then(|server| server.get_database()).unwrap_or_default();
        if !of_pool.eq_ignore_ascii_case(of_url) {
            return Err(driver::other_database(&format!("{of_pool:?} and {of_url:?}")));
        }

        if db.execute("DO 1; SIGNAL SQLSTATE '45000'").await.is_ok() {
            return Err(Failure::configuration(
                "Driver::execute has ignored the error of a second statement. It must read all results",
            ));
        }

        let try_xa = format!("{ROLLBACK}; XA START '{0}'; XA END '{0}'; XA ROLLBACK '{0}'", self.name);
        db.execute(&try_xa).await.map_err(|failure| {
            if !(failure.session_alive && is_recoverable(&failure)) {
                return failure;
            }
            Failure::configuration(format!(
                "the server refuses XA transactions: {failure}. {NEEDS_OWN_DRIVER}"
            ))
        })?;

        let mut warnings = Vec::new();
        let account = row.text(2)?;
        if account != self.server.account {
            warnings.push(format!(
                "the application's pool logs in as {account} and the consumer's URL as {}, so a frozen session \
                 of the pool ends only by its timeouts. Use one account for both",
                self.server.account
            ));
        }
        if !row.text(3)?.contains("STRICT_") {
            warnings.push(
                "the application's pool has no strict sql_mode, so the server truncates values that do not \
                 fit. Add STRICT_TRANS_TABLES to it"
                    .to_owned(),
            );
        }
        Ok(warnings)
    }

    async fn begin(&mut self, db: &mut dyn DriverConnection, isolation: Isolation) -> Result<(), Failure> {
        if self.store.incomplete_rollback.load(Ordering::Relaxed) {
            return Err(tx::incomplete_rollback());
        }
        let suspected = *self.store.suspected_lock_timeout.time();
        self.has_lock_timeout = suspected.is_none_or(|time| time.elapsed() > WITHOUT_LOCK_TIMEOUT_FOR);
        self.places.clear();

        // A handler is cancelled before a wait of this length can end. The counters do not show the timeout
        // of a metadata lock, so such a wait never has a shorter limit.
        let timeouts = self.store.timeouts();
        let unlimited = seconds(timeouts.statement * 2);
        let row_lock = if self.has_lock_timeout { seconds(timeouts.lock) } else { unlimited };
        let idle = seconds(timeouts.idle);
        let saved = SAVED_VARIABLES.map(|name| format!("@oncesink_{name} = @@session.{name}")).join(", ");
        let level = if isolation == Isolation::Serializable { "SERIALIZABLE" } else { "READ COMMITTED" };

        // The query makes InnoDB join the transaction. Only then are rollbacks to savepoints counted.
        let script = format!(
            "{ROLLBACK}; SET {saved}; SET SESSION autocommit = 0, wait_timeout = {idle}, \
             net_write_timeout = {idle}, innodb_lock_wait_timeout = {row_lock}, lock_wait_timeout = {unlimited}; \
             {}; DO GET_LOCK('{name}', 0); SET TRANSACTION ISOLATION LEVEL {level}; XA START '{name}'; \
             DO (SELECT 1 FROM {} WHERE false); SAVEPOINT {GUARD_SAVEPOINT}",
            self.set_time_zone(),
            self.store.names.offsets,
            name = self.name
        );
        db.execute(&script).await?;

        self.counts_at_begin = self.counts(db).await?;
        Ok(())
    }

    async fn advance(&mut self, db: &mut dyn DriverConnection, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        let offsets = &self.store.names.offsets;
        let group = self.store.group();
        let mark = frozen_sessions::mark(&self.id(), &Uuid::new_v4().simple().to_string());
        let lists = by_topic(steps, |step| &step.place);
        self.places.extend(steps.iter().map(|step| step.place.clone()));

        let updates =
            lists.iter().map(|(topic, steps)| advance::statement(offsets, group, topic, steps, &mark));
        if self.change(db, &Vec::from_iter(updates)).await? == steps.len() as u64 {
            return Ok(vec![true; steps.len()]);
        }

        let mut moved = Vec::new();
        for (topic, steps) in &lists {
            let query = packed(&advance::marked_query(offsets, group, topic, steps, &mark));
            for row in driver::unpack(&db.query(&query, &[]).await?)? {
                moved.push(row.partition(0)?);
            }
        }
        Ok(steps.iter().map(|step| moved.contains(&step.place)).collect())
    }

    async fn dead_letters(
        &self,
        db: &mut dyn DriverConnection,
        all: &[DeadLetter<'_>],
    ) -> Result<(), Failure> {
        const ROW: &str = "(UNHEX(?), ?, ?, ?, ?, UNHEX(?), UNHEX(?), UNHEX(?), ?, ?, ?, ?, ?, \
                           UTC_TIMESTAMP(6), UTC_TIMESTAMP(6))";
        let names = &self.store.names;

        for letters in dead_letters::chunks(all, self.server.max_allowed_packet / 2) {
            let values = Vec::from_iter(letters.iter().flat_map(|letter| {
                [
                    Some(hex::encode(self.store.group())),
                    Some(letter.topic_partition().topic.to_string()),
                    Some(letter.topic_partition().partition.to_string()),
                    Some(letter.offset().to_string()),
                    letter.timestamp().and_then(advance::storable),
                    letter.key().map(hex::encode),
                    letter.value().map(hex::encode),
                    letter.headers().map(hex::encode),
                    Some(letter.reason().class().to_owned()),
                    Some(letter.code().to_owned()),
                    letter.sql_state().map(str::to_owned),
                    letter.table().map(str::to_owned),
                    letter.column().map(str::to_owned),
                ]
            }));

            let rows = vec![ROW; letters.len()].join(", ");
            let upsert =
                format!("{}VALUES {rows}{}", dead_letters::insert_into(names), dead_letters::ON_DUPLICATE);
            let stored = db.query(&upsert, &Vec::from_iter(values.iter().map(Option::as_deref))).await;
            stored.map_err(|failure| failure.context(&names.shown(bookkeeping::DEAD_LETTERS)))?;
        }
        Ok(())
    }

    fn letter_room(&self) -> DeadLetterLimit {
        // The hexadecimal text is twice as long as the record.
        dead_letters::room(self.server.max_allowed_packet / 2)
    }

    async fn insert_event_ids(
        &self,
        db: &mut dyn DriverConnection,
        rows: &[(&EventIdEntry, &str)],
    ) -> Result<u64, Failure> {
        let mut inserted = 0;
        for insert in inbox::insert_statements(&self.store, &self.server, rows) {
            inserted += self.change(db, &[insert]).await?;
        }
        Ok(inserted)
    }

    async fn execute(
        &self,
        db: &mut dyn DriverConnection,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<u64, Failure> {
        self.change(db, &[filled(&self.store.names, statement, values)]).await
    }

    async fn fetch(
        &self,
        db: &mut dyn DriverConnection,
        query: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        driver::unpack(&db.query(&filled(&self.store.names, &packed(query), values), &[]).await?)
    }

    /// A rollback to a savepoint forgives the failed statements, as the counters do not say which it undid.
    async fn guard(&self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        let counts = self.counts(db).await;
        if counts.as_ref().is_ok_and(|counts| counts.statements == self.counts_at_begin.statements) {
            return Ok(());
        }

        self.require_transaction(db).await?;
        if counts?.savepoints != self.counts_at_begin.savepoints {
            return Ok(());
        }

        let ignored =
            Failure::fatal("the server has rolled back a statement, and its error was not returned");
        Err(Failure { session_alive: true, ..ignored.with_source(FailureCause::IgnoredError) })
    }

    async fn commit(&self, db: &mut dyn DriverConnection) -> Result<(), CommitFailure> {
        let id = self.id();
        let script = format!(
            "RELEASE SAVEPOINT {GUARD_SAVEPOINT}; XA END '{name}'; XA COMMIT '{name}' ONE PHASE; {}",
            self.restore(),
            name = self.name
        );

        self.store.record_commit_sent(&id, &self.places);
        let answer = match db.execute(&script).await {
            Ok(()) => Ok(()),
            Err(failure) if error_number(&failure).is_some_and(tx::is_rollback) => {
                Err(CommitFailure::RolledBack(Failure { class: Class::Transient, ..failure }))
            }
            Err(failure) => return Err(CommitFailure::InDoubt(failure)),
        };
        self.store.answered(&id);
        answer
    }

    async fn rollback(&self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        // XA END fails if the server has already rolled back. Only the result of XA ROLLBACK matters.
        let _ = db.execute(&format!("XA END '{}'", self.name)).await;
        let rollback = format!(
            "SET @oncesink_result = 0; XA ROLLBACK '{}'; GET DIAGNOSTICS CONDITION 1 @oncesink_result = MYSQL_ERRNO",
            self.name
        );
        db.execute(&rollback).await?;

        // MariaDB gives the same warning for a temporary table.
        if driver::number(&db.query(RESULT, &[]).await?)? == u64::from(ER_WARNING_NOT_COMPLETE_ROLLBACK)
            && self.status(db, "'Com_create_temporary_table'").await?.iter().all(|count| count == "0")
        {
            self.store.incomplete_rollback.store(true, Ordering::Relaxed);
        }

        db.execute(&format!("{ROLLBACK}; {}", self.restore())).await
    }

    async fn check_for_hidden_conflict(
        &self,
        db: &mut dyn DriverConnection,
        error: Option<&SinkError>,
        took: Duration,
    ) -> Result<(), Failure> {
        // The call was cancelled, or has returned its conflict.
        if let Some(SinkError::Failed(failure)) = error
            && !(failure.session_alive && is_recoverable(failure))
        {
            return Ok(());
        }

        let may_have_timed_out =
            self.has_lock_timeout && took.as_secs() >= seconds(self.store.timeouts().lock);
        if error.is_some() || may_have_timed_out {
            self.require_transaction(db).await?;
        }

        if may_have_timed_out && self.counts(db).await?.statements != self.counts_at_begin.statements {
            *self.store.suspected_lock_timeout.time() = Some(Instant::now());
            return Err(conflict("a statement of the handler may have run into a lock timeout"));
        }
        Ok(())
    }
}

const NEEDS_OWN_DRIVER: &str = "Another driver cannot be made safe without them, so use Consumer::mysql";

fn packed(query: &str) -> String {
    driver::with_packed_columns(query, |columns| {
        let texts = columns.join(" USING utf8mb4), CONVERT(");
        format!("CAST(JSON_ARRAY(CONVERT({texts} USING utf8mb4)) AS CHAR)")
    })
}
