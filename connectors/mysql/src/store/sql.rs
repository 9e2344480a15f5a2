//! Wraps the connection for a connector, and records the errors of its statements.
//!
//! After most errors, MySQL keeps the transaction open with all earlier changes. A connector that ignored the
//! error would commit a partial batch. Every error is therefore recorded here, including those that IGNORE
//! hides, and the guard rejects a transaction that had one. A connector must never get the raw connection,
//! which would bypass this.

mod counters;
mod open_query;
mod refused;
mod savepoints;

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream, Stream, StreamExt, TryStreamExt};
use futures_util::{FutureExt, TryFutureExt};
use oncesink_engine::Failure;
use oncesink_engine::internal::custom_sink::copy_failure;
use oncesink_engine::internal::store::SessionSharing;
use sqlx::mysql::{MySqlQueryResult, MySqlRow, MySqlStatement, MySqlTypeInfo};
use sqlx::{Either, Execute, Executor, MySql, MySqlConnection, SqlStr};

pub(super) use self::counters::Counters;
use self::open_query::OpenQuery;
pub(super) use self::savepoints::is_conflict_or_outage;
use self::savepoints::{SavepointStatement, Savepoints};
use super::ignored;
use super::script::{self, Command, Replies};
use super::sharing::LeasedConnection;

/// Runs a connector's statements in an open transaction. Use it as in `sqlx::query(..).execute(tx.sql())`, or
/// with any of the `fetch` methods.
///
/// The transaction cannot commit after a statement has failed, or if a result was not read to its end. To
/// recover from an error, use [`begin`](Self::begin), or run `SAVEPOINT x` and `ROLLBACK TO x` as separate
/// statements. A statement that would end the transaction, such as COMMIT or DDL, fails without being sent.
pub struct SqlExecutor {
    connection: LeasedConnection,
    tracker: StatementTracker,
    savepoints: Savepoints,
    /// The server's counters when the transaction began, if its statements are arbitrary.
    pub(super) counters_at_start: Option<Counters>,
    pub(super) nested_depth: usize,
    /// The savepoint of a nested transaction that was dropped, and has not been rolled back yet.
    pub(super) pending_rollback: Option<String>,
}

/// Tracks whether a connector's statements have failed or are still unfinished.
#[derive(Default)]
struct StatementTracker {
    /// The first error that no savepoint can forgive, or else the first error.
    failed: Option<Failure>,
    /// Whether the result of a statement has not been read to its end.
    open: bool,
}

impl StatementTracker {
    fn note(&mut self, error: &sqlx::Error) {
        self.open = false;
        let failure = super::classify::classify_borrowed(error);
        let outweighs = |first: &Failure| is_conflict_or_outage(&failure) && !is_conflict_or_outage(first);
        if self.failed.as_ref().is_none_or(outweighs) {
            self.failed = Some(failure);
        }
    }
}

impl SqlExecutor {
    pub(super) fn new(connection: LeasedConnection) -> Self {
        Self {
            connection,
            tracker: StatementTracker::default(),
            savepoints: Savepoints::default(),
            counters_at_start: None,
            nested_depth: 0,
            pending_rollback: None,
        }
    }

    /// Returns the raw connection for oncesink's own statements, whose errors are always propagated.
    pub(super) fn connection(&mut self) -> &mut MySqlConnection {
        &mut self.connection
    }

    /// Keeps the store's sessions from other sinks, because a user's code may run in them.
    pub(crate) fn stop_sharing_sessions(&self) {
        self.connection.restrict(SessionSharing::Sink);
    }

    pub(super) fn into_connection(self) -> LeasedConnection {
        self.connection
    }

    /// See [`super::Tx::run`].
    pub(super) async fn run(&mut self, limit: usize, commands: &[Command<'_>]) -> Replies {
        // The tracker records a failure of the rollback.
        let _ = self.finish_pending_rollback().await;
        let was_open = std::mem::replace(&mut self.tracker.open, true);
        let replies = script::run(&mut self.connection, limit, commands).await;
        self.tracker.open = was_open;
        if let Some(error) = &replies.error {
            self.note_error(error);
        }
        replies
    }

    /// See [`ignored::keep_warnings`].
    pub(crate) async fn keep_warnings(&mut self) -> Result<(), sqlx::Error> {
        ignored::keep_warnings(&mut self.connection).await
    }

    /// Records an error, which prevents the commit.
    pub(crate) fn note_error(&mut self, error: &sqlx::Error) {
        self.tracker.note(error);
    }

    /// Returns whether the result of a statement has not been read to its end.
    pub(super) fn is_busy(&self) -> bool {
        self.tracker.open
    }

    /// Returns the error that prevents the commit, if there is one.
    pub(super) async fn unrecovered_error(&mut self) -> Option<Failure> {
        // The tracker records a failure of the rollback.
        let _ = self.finish_pending_rollback().await;
        self.tracker.failed.as_ref().map(copy_failure)
    }

    /// Runs a statement that needs no special treatment for savepoints.
    fn run_tracked(&mut self, query: OpenQuery) -> BoxStream<'_, QueryResultOrRow> {
        self.savepoints.note_other_statement(query.sql.as_str());
        let SqlExecutor { connection, tracker, counters_at_start, .. } = self;
        tracker.open = true;
        let answer = if counters_at_start.is_some() && refused::ends_transaction(query.sql.as_str()) {
            connection.fetch_many(refused::REFUSAL)
        } else if ignored::may_hide(query.sql.as_str()) {
            run_with_ignore(connection, query).flatten_stream().boxed()
        } else {
            connection.fetch_many(query)
        };
        TrackedResults { answer, tracker }.boxed()
    }

    /// Returns a failure if the connector ignored an error or left a result unread.
    pub(super) async fn unrecovered_error_or_unread_result(&mut self) -> Option<Failure> {
        if let Some(failure) = self.unrecovered_error().await {
            let message = failure.to_string();
            let mut ignored = Failure::fatal(format!(
                "the connector swallowed an error of a statement and continued: {message}"
            ));
            ignored.sql_state = None;
            ignored.session_alive = failure.session_alive;
            return Some(ignored);
        }
        self.tracker.open.then(|| {
            Failure::fatal(
                "the connector did not read a statement's result to the end; the statement may still be \
                 running, and its error would be lost",
            )
        })
    }
}

impl fmt::Debug for SqlExecutor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SqlExecutor").finish_non_exhaustive()
    }
}

type QueryResultOrRow = Result<Either<MySqlQueryResult, MySqlRow>, sqlx::Error>;

/// A stream of results that records an error or its own end in the tracker.
struct TrackedResults<'e> {
    answer: BoxStream<'e, QueryResultOrRow>,
    tracker: &'e mut StatementTracker,
}

impl Stream for TrackedResults<'_> {
    type Item = QueryResultOrRow;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<QueryResultOrRow>> {
        let this = self.get_mut();
        let item = ready!(this.answer.poll_next_unpin(context));
        match &item {
            None => this.tracker.open = false,
            Some(Err(error)) => this.tracker.note(error),
            Some(Ok(_)) => {}
        }
        Poll::Ready(item)
    }
}

/// Runs a statement with IGNORE. Returns its results, followed by the error that it hid, if any.
async fn run_with_ignore(
    connection: &mut MySqlConnection,
    query: OpenQuery,
) -> stream::Iter<std::vec::IntoIter<QueryResultOrRow>> {
    let mut answer: Vec<QueryResultOrRow> = match ignored::keep_warnings(connection).await {
        Ok(()) => connection.fetch_many(query).collect().await,
        Err(error) => vec![Err(error)],
    };
    if answer.iter().all(Result::is_ok)
        && let Err(error) = ignored::check_warnings(connection).await
    {
        answer.push(Err(error));
    }
    stream::iter(answer)
}

impl<'c> Executor<'c> for &'c mut SqlExecutor {
    type Database = MySql;

    fn fetch_many<'e, 'q, E>(self, query: E) -> BoxStream<'e, QueryResultOrRow>
    where
        'c: 'e,
        E: Execute<'q, MySql>,
        'q: 'e,
        E: 'q,
    {
        let query = OpenQuery::new(query);
        let savepoint = SavepointStatement::parse(query.sql.as_str());
        if savepoint.is_none() && self.pending_rollback.is_none() {
            return self.run_tracked(query);
        }
        let results = async move {
            self.finish_pending_rollback().await?;
            let Some(savepoint) = savepoint else { return Ok(self.run_tracked(query)) };
            self.run_savepoint(savepoint).await?;
            Ok::<_, sqlx::Error>(stream::iter([Ok(Either::Left(MySqlQueryResult::default()))]).boxed())
        };
        results.try_flatten_stream().boxed()
    }

    /// Keeps reading after the first row, because an error may follow and a procedure returns several
    /// results.
    fn fetch_optional<'e, 'q, E>(self, query: E) -> BoxFuture<'e, Result<Option<MySqlRow>, sqlx::Error>>
    where
        'c: 'e,
        E: Execute<'q, MySql>,
        'q: 'e,
        E: 'q,
    {
        let mut answer = self.fetch_many(query);
        Box::pin(async move {
            let mut first = None;
            while let Some(part) = answer.try_next().await? {
                if let (None, Either::Right(row)) = (&first, part) {
                    first = Some(row);
                }
            }
            Ok(first)
        })
    }

    fn prepare_with<'e>(
        self,
        sql: SqlStr,
        parameters: &'e [MySqlTypeInfo],
    ) -> BoxFuture<'e, Result<MySqlStatement, sqlx::Error>>
    where
        'c: 'e,
    {
        let SqlExecutor { connection, tracker, .. } = self;
        tracker.open = true;
        Box::pin(async move {
            let prepared = connection.prepare_with(sql, parameters).await;
            match &prepared {
                Ok(_) => tracker.open = false,
                Err(error) => tracker.note(error),
            }
            prepared
        })
    }

    fn describe<'e>(self, sql: SqlStr) -> BoxFuture<'e, Result<sqlx::Describe<MySql>, sqlx::Error>>
    where
        'c: 'e,
    {
        let SqlExecutor { connection, tracker, .. } = self;
        tracker.open = true;
        Box::pin(async move {
            let described = connection.describe(sql).await;
            match &described {
                Ok(_) => tracker.open = false,
                Err(error) => tracker.note(error),
            }
            described
        })
    }
}
