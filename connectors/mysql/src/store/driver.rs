//! Runs a writer's transaction on a connection of the application's own driver.
//!
//! We replace the driver's transaction with one that has a [`Guard`]. We do not see the errors of the
//! handler's statements, so the server's counters must show whether it has rolled back a statement.
//!
//! After a deadlock, sqlx fails to begin a nested transaction, and each failure costs it one level. It ends
//! up sending a real ROLLBACK, and then real BEGINs. Spare levels would cost a round trip each. We make the
//! session read-only instead, which applies only to the transactions that follow ours.
//!
//! Invariants: the session variables that we change are restored before the connection returns to its pool.
//! Nothing is committed after a lock timeout that the handler may have hidden.

mod counters;

use std::fmt::Write;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::internal::custom_sink;
use oncesink_engine::store::{DeadLetterLimit, Step};
use oncesink_engine::{Class, CommitFailure, DeadLetter, Failure, Isolation, SinkError, TopicPartition};
use oncesink_sql::internal::bookkeeping;
use oncesink_sql::internal::driver::{self, DriverConnection, DriverDatabase, DriverSession, ServerError};
use oncesink_sql::internal::offsets::{QueryParameter, ResultRow};
use sqlx::Executor;

use self::counters::{PoolConnection, RollbackCounts};
use super::advance::OffsetRows;
use super::guard::{self, Guard, ROLLBACK, SAVEPOINT_NAME, conflict};
use super::partition_lists::{by_topic, maybe_text};
use super::session::{Session, SessionId, new_lock_name};
use super::session_settings::seconds;
use super::tables::filled;
use super::{Mysql, ServerInfo, advance, classify, dead_letters, inbox, tx};
use crate::error_numbers::{
    ER_DATA_TOO_LONG, ER_DIVISION_BY_ZERO, ER_LOCK_DEADLOCK, ER_SIGNAL_EXCEPTION, ER_TRUNCATED_WRONG_VALUE,
    ER_WARN_DATA_OUT_OF_RANGE, ER_WARNING_NOT_COMPLETE_ROLLBACK,
};

/// Reads the number that a script has left behind.
const RESULT: &str = "SELECT CAST(@oncesink_result AS CHAR) AS value";

/// The SQLSTATE of a write in a read-only transaction.
const READ_ONLY_TRANSACTION: &str = "25006";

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

/// The state of a writer that uses the application's driver.
pub struct PoolSession {
    store: Arc<Mysql>,
    server: Arc<ServerInfo>,
    /// The default database of our own sessions.
    database: String,
    /// A session of our own, whose named lock the pool must see. It is kept only until the check.
    own: Option<Session>,
    /// The name of the lock that each transaction holds.
    name: Arc<str>,
    // The other fields describe the current transaction.
    guard: Guard,
    has_lock_timeout: bool,
    places: Vec<TopicPartition>,
}

#[async_trait]
impl DriverDatabase for Mysql {
    type DriverSession = PoolSession;

    const EVENT_PARAMETERS: [&'static str; 5] = ["?"; 5];

    fn classify_reported(error: &ServerError) -> Option<Failure> {
        let state = error.sql_state.as_deref().unwrap_or_default();
        let number = error.number.or_else(|| usual_number(state))?;
        Some(classify::classify_statement_error(number, state, &error.message))
    }

    async fn driver_session(self: Arc<Self>) -> Result<PoolSession, Failure> {
        let mut control = self.begin_query().await?;
        let database = control.sql().fetch_one("SELECT DATABASE()").await?;
        let own = control.rollback().await?;

        Ok(PoolSession {
            server: Arc::clone(&own.server),
            database: maybe_text(&database, 0)?.unwrap_or_default(),
            own: Some(own),
            name: new_lock_name(&self.group).into(),
            store: self,
            guard: Guard::default(),
            has_lock_timeout: true,
            places: Vec::new(),
        })
    }
}

impl PoolSession {
    /// Returns the session variables that a transaction may change. Each is saved in a user variable.
    fn saved_variables(&self) -> [&'static str; 9] {
        [
            "autocommit",
            "completion_type",
            if self.server.has_old_names { "tx_read_only" } else { "transaction_read_only" },
            "wait_timeout",
            "net_write_timeout",
            "innodb_lock_wait_timeout",
            "lock_wait_timeout",
            "time_zone",
            self.statement_timeout_variable(),
        ]
    }

    fn statement_timeout_variable(&self) -> &'static str {
        if self.server.is_mariadb { "max_statement_time" } else { "max_execution_time" }
    }

    /// Returns the error of the last statement, if that is certain not to be about its data.
    async fn last_error(&self, db: &mut dyn DriverConnection) -> Result<Option<Failure>, Failure> {
        const READ: &str = "GET DIAGNOSTICS @oncesink_result = NUMBER; \
                            GET DIAGNOSTICS CONDITION @oncesink_result @oncesink_result = MYSQL_ERRNO";
        db.execute(READ).await?;
        let number = u16::try_from(driver::number(&db.query(RESULT, &[]).await?)?).unwrap_or_default();

        // An unknown number may belong to a mere warning.
        let failure = classify::classify_error(number, "", "");
        Ok((failure.class != Class::BadRecord && !custom_sink::needs_search(&failure)).then_some(failure))
    }

    /// Returns the table of the session's status variables.
    fn status_table(&self) -> &'static str {
        if self.server.is_mariadb {
            "information_schema.session_status"
        } else {
            "performance_schema.session_status"
        }
    }

    async fn counts(&self, db: &mut dyn DriverConnection) -> Result<RollbackCounts, Failure> {
        RollbackCounts::read(db, self.status_table()).await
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
        let restored = self.saved_variables().map(|name| format!("{name} = @oncesink_{name}")).join(", ");
        let cleared = self.saved_variables().map(|name| format!("@oncesink_{name} = NULL")).join(", ");
        format!(
            "SET SESSION {restored}; SET {cleared}, @oncesink_result = NULL, {}; DO RELEASE_LOCK('{}')",
            counters::cleared(),
            self.name
        )
    }
}

/// Returns the usual error number of a SQLSTATE that has one meaning. Diesel reports no numbers.
fn usual_number(state: &str) -> Option<u16> {
    Some(match state {
        "22001" => ER_DATA_TOO_LONG,
        "22003" => ER_WARN_DATA_OUT_OF_RANGE,
        "22007" => ER_TRUNCATED_WRONG_VALUE,
        "22012" => ER_DIVISION_BY_ZERO,
        "40001" => ER_LOCK_DEADLOCK,
        "45000" => ER_SIGNAL_EXCEPTION,
        _ => return None,
    })
}

#[async_trait]
impl DriverSession for PoolSession {
    type Id = SessionId;

    fn id(&self) -> SessionId {
        SessionId { name: Some(Arc::clone(&self.name)) }
    }

    async fn check(&mut self, db: &mut dyn DriverConnection) -> Result<Vec<String>, Failure> {
        let Some((lock, own)) = self.own.take().and_then(|own| Some((own.id.name.clone()?, own))) else {
            return Err(Failure::configuration(
                "the server has no named locks. Another driver cannot be made safe without them, so use \
                 Consumer::mysql",
            ));
        };
        let query = "SELECT IS_USED_LOCK(?), DATABASE(), CURRENT_USER(), @@sql_mode FROM DUAL";
        let row = single_row(db, query, &[Some(&lock)]).await?;
        own.connection.release();

        if row.maybe_text(0)?.is_none() {
            return Err(driver::other_database("they are on different servers"));
        }
        let of_pool = row.maybe_text(1)?.unwrap_or_default();
        if of_pool != self.database {
            return Err(driver::other_database(&format!("{of_pool:?} and {:?}", self.database)));
        }

        if db.execute("DO 1; SIGNAL SQLSTATE '45000'").await.is_ok() {
            return Err(Failure::configuration(
                "Driver::execute has ignored the error of a second statement. It must read all results",
            ));
        }

        let mut warnings = Vec::new();
        let account = row.text(2)?;
        // KILL compares only the user names, and not the hosts.
        let user = |account: &str| account.rsplit_once('@').map(|(user, _)| user.to_owned());
        if user(&account) != user(&self.server.account) {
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
        self.guard = Guard::default();

        // A handler is cancelled before a wait of this length can end. We could not detect the hidden
        // timeout of a statement or of a metadata lock, so those never have a shorter limit.
        let timeouts = self.store.timeouts();
        let unlimited = seconds(timeouts.statement * 2);
        let row_lock = if self.has_lock_timeout { seconds(timeouts.lock) } else { unlimited };
        let idle = seconds(timeouts.idle);
        let saved =
            self.saved_variables().map(|name| format!("@oncesink_{name} = @@session.{name}")).join(", ");
        let level = if isolation == Isolation::Serializable { "SERIALIZABLE" } else { "READ COMMITTED" };

        // The query makes InnoDB join the transaction. Only then are rollbacks to savepoints counted. A
        // chained transaction would not be read-only.
        let script = format!(
            "{ROLLBACK}; SET {saved}; SET SESSION autocommit = 0, completion_type = NO_CHAIN, \
             wait_timeout = {idle}, net_write_timeout = {idle}, innodb_lock_wait_timeout = {row_lock}, \
             lock_wait_timeout = {unlimited}, {} = 0; {}; DO GET_LOCK('{name}', 0); \
             SET TRANSACTION ISOLATION LEVEL {level}; START TRANSACTION; DO (SELECT 1 FROM {} WHERE false); \
             SET SESSION TRANSACTION READ ONLY; SAVEPOINT {SAVEPOINT_NAME}; {}",
            self.statement_timeout_variable(),
            self.set_time_zone(),
            self.store.names.offsets,
            counters::save("start"),
            name = self.name
        );
        db.execute(&script).await
    }

    async fn advance(&mut self, db: &mut dyn DriverConnection, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        let rows = OffsetRows::new(&self.store.names.offsets, self.store.group(), &self.id());
        let lists = by_topic(steps, |step| &step.place);
        self.places.extend(steps.iter().map(|step| step.place.clone()));

        let marks = Vec::from_iter(lists.iter().map(|(topic, steps)| self.guard.mark(&rows, topic, steps)));
        if self.change(db, &marks).await? == steps.len() as u64 {
            return Ok(vec![true; steps.len()]);
        }

        let mut moved = Vec::new();
        for (topic, steps) in &lists {
            let query = packed(&rows.held_query(topic, &advance::partitions(steps)));
            for row in driver::unpack(&db.query(&query, &[]).await?)? {
                moved.push(row.partition(0)?);
            }
        }
        Ok(steps.iter().map(|step| moved.contains(&step.place)).collect())
    }

    async fn prepare_stop(
        &mut self,
        db: &mut dyn DriverConnection,
        place: &TopicPartition,
        reason: &str,
    ) -> Result<bool, Failure> {
        let rows = OffsetRows::new(&self.store.names.offsets, self.store.group(), &self.id());
        db.execute(&self.guard.mark_for_replay(&rows, place, reason)).await?;
        Ok(true)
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
            if stored.as_ref().is_err_and(is_read_only) {
                self.guard.require_transaction(&mut PoolConnection(db)).await?;
            }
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
    async fn guard(&mut self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        let counts = self.counts(db).await;
        if counts.as_ref().is_ok_and(|counts| counts.statements == 0) {
            return Ok(());
        }

        self.guard.require_transaction(&mut PoolConnection(db)).await?;
        if counts?.savepoints == 0 { Err(guard::hidden_error()) } else { Ok(()) }
    }

    async fn commit(&mut self, db: &mut dyn DriverConnection) -> Result<(), CommitFailure> {
        let id = self.id();
        self.store.record_commit_sent(&id, &self.places);

        let answer = self.guard.commit(&mut PoolConnection(db), &format!("; {}", self.restore())).await;
        if !matches!(answer, Err(CommitFailure::InDoubt(_))) {
            self.store.record_commit_answered(&id);
        }
        answer
    }

    async fn rollback(&self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        let rollback = format!(
            "SET @oncesink_result = 0; {ROLLBACK}; GET DIAGNOSTICS CONDITION 1 @oncesink_result = MYSQL_ERRNO"
        );
        db.execute(&rollback).await?;

        // MariaDB gives the same warning for a temporary table.
        let temporary_tables = format!(
            "SELECT SUM(VARIABLE_VALUE) FROM {} WHERE VARIABLE_NAME = 'Com_create_temporary_table'",
            self.status_table()
        );
        if driver::number(&db.query(RESULT, &[]).await?)? == u64::from(ER_WARNING_NOT_COMPLETE_ROLLBACK)
            && single_row(db, &temporary_tables, &[]).await?.maybe_int(0)?.unwrap_or(0) == 0
        {
            self.store.incomplete_rollback.store(true, Ordering::Relaxed);
        }

        db.execute(&format!("{ROLLBACK}; UNLOCK TABLES; {}", self.restore())).await
    }

    async fn check_after_call(
        &mut self,
        db: &mut dyn DriverConnection,
        error: Option<&SinkError>,
        took: Duration,
    ) -> Result<(), Failure> {
        let was_read_only = matches!(error, Some(SinkError::Failed(failure)) if is_read_only(failure));
        if error.is_some_and(guard::is_retried) && !was_read_only {
            return Ok(());
        }

        // This must come first, because any other statement clears the error.
        let is_rejection = error.is_some_and(custom_sink::is_rejection);
        let last_error = if is_rejection { self.last_error(db).await } else { Ok(None) };

        let may_have_timed_out =
            self.has_lock_timeout && took.as_secs() >= seconds(self.store.timeouts().lock);
        if error.is_some() || may_have_timed_out || !db.is_open() {
            self.guard.require_transaction(&mut PoolConnection(db)).await?;
        }

        if may_have_timed_out && self.counts(db).await?.statements != 0 {
            *self.store.suspected_lock_timeout.time() = Some(Instant::now());
            return Err(conflict("a statement of the handler may have run into a lock timeout"));
        }

        last_error?.map_or(Ok(()), |failure| Err(custom_sink::rejected_after(&failure)))
    }
}

/// Returns whether a write was refused as it is once our transaction has ended.
fn is_read_only(failure: &Failure) -> bool {
    failure.sql_state.as_deref() == Some(READ_ONLY_TRANSACTION)
}

/// Runs a query that returns exactly one row.
async fn single_row(
    db: &mut dyn DriverConnection,
    query: &str,
    parameters: &[Option<&str>],
) -> Result<ResultRow, Failure> {
    // The limit overrides the pool's `sql_select_limit`.
    let rows = db.query(&format!("{} LIMIT 1", packed(query)), parameters).await?;
    driver::unpack(&rows)?.pop().ok_or_else(driver::unexpected_result)
}

fn packed(query: &str) -> String {
    driver::with_packed_columns(query, |columns| {
        let texts = columns.join(" USING utf8mb4), CONVERT(");
        format!("CAST(JSON_ARRAY(CONVERT({texts} USING utf8mb4)) AS CHAR)")
    })
}

#[cfg(test)]
mod tests {
    use oncesink_engine::Reason;

    use super::*;

    #[test]
    fn a_sql_state_without_a_number_is_classified_only_if_it_has_one_meaning() {
        let classify = |state: &str| {
            let mut error = ServerError::default();
            error.sql_state = Some(state.to_owned());
            Mysql::classify_reported(&error)
        };

        assert_eq!(classify("22001").unwrap().data.unwrap().reason, Reason::TooLong);
        assert_eq!(classify("40001").unwrap().class, Class::Transient);
        assert!(classify("HY000").is_none() && classify("23000").is_none());
    }
}
