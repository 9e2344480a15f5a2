//! Runs a writer's transaction on a connection of the application's own driver.
//!
//! The application's pool is treated like a pooler. Every setting is local to the transaction, and an
//! advisory lock identifies it. The role, the search path and the time zone stay as the application set them.
//!
//! Invariant: we send COMMIT ourselves, so that the connection can still be closed if no reply arrives. We
//! then begin an empty transaction for the driver to end.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::relay::OUTBOX;
use oncesink_engine::store::{DeadLetterLimit, Step};
use oncesink_engine::{CommitFailure, DeadLetter, Failure, Isolation, SinkError};
use oncesink_sql::internal::bookkeeping;
use oncesink_sql::internal::driver::{self, DriverConnection, DriverDatabase, DriverSession, ServerError};
use oncesink_sql::internal::offsets::{self, OwnTableNames, QueryParameter, ResultRow, SqlStore};

use super::guard::{Guard, blame_connector};
use super::session::SessionId;
use super::tables::DIALECT;
use super::tx::{self, storable};
use super::{Postgres, classify, dead_letters, handlers, inbox, serializable, unnamed};

/// Returns the server's start time, the database and the role. Unlike the system identifier, the start time
/// differs on a standby and on a restored copy.
const IDENTITY: &str =
    "SELECT unnest(ARRAY[(EXTRACT(EPOCH FROM pg_postmaster_start_time()) * 1000000)::bigint::text,
                                            current_database()::text, session_user::text]) AS value";

/// Returns the qualified name of the table `$1`, if the search path has it.
const QUALIFIED_NAME: &str = "SELECT format('%s.%I', relnamespace::regnamespace, relname) AS value
                              FROM pg_catalog.pg_class WHERE oid = to_regclass($1::text)";

/// The state of a writer that uses the application's driver.
pub struct PoolSession {
    store: Arc<Postgres>,
    names: Arc<OwnTableNames>,
    id: SessionId,
    /// The result of [`IDENTITY`] on our own connection.
    identity: Vec<String>,
    /// The outbox that our own connection finds. The check keeps it only if the pool finds none.
    outbox: Option<Arc<str>>,
    isolation: Isolation,
    guard: Guard,
}

#[async_trait]
impl DriverDatabase for Postgres {
    type DriverSession = PoolSession;

    const EVENT_PARAMETERS: [&'static str; 5] =
        ["$1::text", "$2::text", "$3::text", "$4::text", "$5::text::jsonb"];

    fn classify_reported(error: &ServerError) -> Option<Failure> {
        classify::classify_reported(error)
    }

    async fn driver_session(self: Arc<Self>) -> Result<PoolSession, Failure> {
        let mut control = self.begin_query().await?;
        let names = control.names();
        let identity = unnamed::query_scalar(IDENTITY).fetch_all(control.sql()).await?;
        let outbox: Option<String> =
            unnamed::query_scalar(QUALIFIED_NAME).bind(OUTBOX).fetch_optional(control.sql()).await?;
        self.finish(control).await?;

        let id = SessionId::pooled(&self.group);
        Ok(PoolSession {
            store: self,
            names,
            id,
            identity,
            outbox: outbox.map(Arc::from),
            isolation: Isolation::ReadCommitted,
            guard: Guard::default(),
        })
    }
}

impl PoolSession {
    /// Returns the settings that follow BEGIN.
    fn settings(&self, level: &str) -> String {
        format!("{}{}", self.store.settings.for_driver(level), self.id.mark())
    }

    /// Runs a statement whose parameters are text, or are cast to their type.
    async fn query(
        &self,
        db: &mut dyn DriverConnection,
        statement: &str,
        parameters: &[String],
    ) -> Result<Vec<String>, Failure> {
        let statement = offsets::fill(statement, &self.names, &DIALECT, |number| format!("${number}::text"));
        db.query(&statement, &Vec::from_iter(parameters.iter().map(|text| Some(&**text)))).await
    }

    /// Runs one of the statements that all SQL stores share.
    async fn query_shared(
        &self,
        db: &mut dyn DriverConnection,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<String>, Failure> {
        let typed = Vec::from_iter(values.iter().map(|value| match *value {
            QueryParameter::Text(text) => ("", text.map(str::to_owned)),
            QueryParameter::Int(number) => ("::bigint", number.map(|number| number.to_string())),
            QueryParameter::Token(token) => ("::uuid", Some(token.to_string())),
        }));

        let placeholder = |number: usize| format!("${number}::text{}", typed[number - 1].0);
        let statement = offsets::fill(statement, &self.names, &DIALECT, placeholder);
        db.query(&statement, &Vec::from_iter(typed.iter().map(|(_, text)| text.as_deref()))).await
    }
}

/// Makes a statement return the number of rows that it has changed.
fn counted(statement: &str) -> String {
    format!("WITH changed AS ({statement} RETURNING 1) SELECT count(*)::text AS value FROM changed")
}

/// Formats one field of all items in the input syntax of an array.
fn array<'i, T, V: ToString>(items: &'i [T], field: impl Fn(&'i T) -> Option<V>) -> String {
    let element = |item| match field(item) {
        Some(value) => format!("\"{}\"", value.to_string().replace('\\', "\\\\").replace('"', "\\\"")),
        None => "NULL".to_owned(),
    };
    format!("{{{}}}", Vec::from_iter(items.iter().map(element)).join(","))
}

fn bytea(bytes: &[u8]) -> String {
    format!("\\x{}", hex::encode(bytes))
}

#[async_trait]
impl DriverSession for PoolSession {
    type Id = SessionId;

    fn id(&self) -> SessionId {
        self.id
    }

    async fn check(&mut self, db: &mut dyn DriverConnection) -> Result<Vec<String>, Failure> {
        let of_pool = db.query(IDENTITY, &[]).await?;
        let ([started, database, role], [pool_started, pool_database, pool_role]) =
            (&self.identity[..], &of_pool[..])
        else {
            return Err(driver::unexpected_result());
        };

        if pool_started != started {
            return Err(driver::other_database("they are on different servers"));
        }
        if pool_database != database {
            return Err(driver::other_database(&format!("{pool_database:?} and {database:?}")));
        }

        if self.outbox.is_some() && !db.query(QUALIFIED_NAME, &[Some(OUTBOX)]).await?.is_empty() {
            self.outbox = None;
        }

        let other_role = format!(
            "the application's pool logs in as {pool_role:?} and the consumer's URL as {role:?}, so a frozen \
             session of the pool ends only by its timeouts. Use one role for both"
        );
        Ok(Vec::from_iter((pool_role != role).then_some(other_role)))
    }

    async fn begin(&mut self, db: &mut dyn DriverConnection, isolation: Isolation) -> Result<(), Failure> {
        let level = if isolation == Isolation::Serializable { "SERIALIZABLE" } else { "READ COMMITTED" };
        self.isolation = isolation;
        self.guard = Guard::for_custom_code(&self.store.left_savepoints);
        db.execute(&format!("{}; {}", self.settings(level), self.guard.start())).await
    }

    async fn advance(&mut self, db: &mut dyn DriverConnection, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        self.guard.note_steps(&self.names.offsets, &self.store.group, steps);

        let place = "concat(o.topic, '/', o.partition_id) AS value";
        let statement = match self.isolation {
            Isolation::Serializable => serializable::advance_statement("@offsets@", place),
            _ => tx::advance_statement("@offsets@", place),
        };
        let parameters = [
            self.store.group.to_string(),
            array(steps, |step| Some(&step.place.topic)),
            array(steps, |step| Some(step.place.partition)),
            array(steps, |step| Some(step.fence.epoch)),
            array(steps, |step| Some(step.fence.token)),
            array(steps, |step| Some(step.interval.from)),
            array(steps, |step| Some(step.interval.to)),
            array(steps, |step| step.end.leader_epoch),
            array(steps, |step| step.end.timestamp.and_then(storable)),
        ];

        let mut moved = self.query(db, &statement, &parameters).await?;
        moved.sort_unstable();

        let name = |step: &Step| format!("{}/{}", step.place.topic, step.place.partition);
        Ok(steps.iter().map(|step| moved.binary_search(&name(step)).is_ok()).collect())
    }

    async fn dead_letters(
        &self,
        db: &mut dyn DriverConnection,
        all: &[DeadLetter<'_>],
    ) -> Result<(), Failure> {
        let statement = counted(&dead_letters::statement("@dead_letters@"));
        let table = self.names.shown(bookkeeping::DEAD_LETTERS);

        for letters in dead_letters::chunks(all) {
            let parameters = [
                self.store.group.to_string(),
                array(letters, |letter| Some(&letter.topic_partition().topic)),
                array(letters, |letter| Some(letter.topic_partition().partition)),
                array(letters, |letter| Some(letter.offset())),
                array(letters, |letter| letter.timestamp().and_then(storable)),
                array(letters, |letter| letter.key().map(bytea)),
                array(letters, |letter| letter.value().map(bytea)),
                array(letters, |letter| letter.headers().map(|headers| bytea(&headers))),
                array(letters, |letter| Some(letter.reason().class())),
                array(letters, |letter| Some(letter.code())),
                array(letters, DeadLetter::sql_state),
                array(letters, DeadLetter::table),
                array(letters, DeadLetter::column),
            ];
            let kept = self.query(db, &statement, &parameters).await;
            let kept = kept.map_err(|failure| blame_connector(failure).context(&table))?;
            dead_letters::require_all(&table, driver::number(&kept)?, letters.len())?;
        }
        Ok(())
    }

    fn letter_room(&self) -> DeadLetterLimit {
        // The hexadecimal text is twice as long as the record.
        DeadLetterLimit { bytes: dead_letters::ROOM.bytes / 2, ..dead_letters::ROOM }
    }

    async fn insert_event_ids(
        &self,
        db: &mut dyn DriverConnection,
        rows: &[(&EventIdEntry, &str)],
    ) -> Result<u64, Failure> {
        let parameters = [
            array(rows, |(record, _)| Some(record.id)),
            self.store.group.to_string(),
            array(rows, |(_, topic)| Some(topic)),
            array(rows, |(record, _)| Some(record.place.partition)),
            array(rows, |(record, _)| Some(record.offset)),
        ];
        driver::number(&self.query(db, &counted(&inbox::insert_statement("@seen@")), &parameters).await?)
    }

    async fn execute(
        &self,
        db: &mut dyn DriverConnection,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<u64, Failure> {
        driver::number(&self.query_shared(db, &counted(statement), values).await?)
    }

    async fn fetch(
        &self,
        db: &mut dyn DriverConnection,
        query: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let pack =
            |columns: &[&str]| format!("json_build_array(({})::text)::text", columns.join(")::text, ("));
        driver::unpack(&self.query_shared(db, &driver::with_packed_columns(query, pack), values).await?)
    }

    fn outbox(&self) -> Option<Arc<str>> {
        self.outbox.clone()
    }

    async fn guard(&mut self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        self.guard.check(db).await
    }

    async fn check_after_call(
        &mut self,
        db: &mut dyn DriverConnection,
        error: Option<&SinkError>,
        _: Duration,
    ) -> Result<(), Failure> {
        self.guard.check_after_call(db, error).await
    }

    async fn commit(&mut self, db: &mut dyn DriverConnection) -> Result<(), CommitFailure> {
        self.guard.allow_commit(db).await.map_err(CommitFailure::RolledBack)?;
        db.execute("COMMIT; BEGIN").await.map_err(tx::commit_failure)
    }

    async fn rollback(&self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        db.execute("ROLLBACK; BEGIN").await?;

        // The driver may believe that it has no transaction, and would then leave this one open in its pool.
        if self.guard.was_ended || !db.is_open() {
            return Err(Failure::fatal("a handler has ended the driver's transaction"));
        }
        Ok(())
    }

    async fn shorten_lock_waits(&self, db: &mut dyn DriverConnection) -> Result<(), Failure> {
        match self.isolation {
            Isolation::Serializable => Ok(()),
            _ => db.execute(&handlers::short_lock_timeout()).await,
        }
    }

    async fn restart_without_conflicts(
        &mut self,
        db: &mut dyn DriverConnection,
        patience: Duration,
    ) -> Result<bool, Failure> {
        let begin = format!("BEGIN; {}; {}", self.settings("READ COMMITTED"), self.guard.restart());
        db.execute(&handlers::restart_statement(&begin, patience)).await?;
        Ok(true)
    }
}
