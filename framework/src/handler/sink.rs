//! The [`Sink`] that calls handlers.
//!
//! A batch is decoded first, and its handlers are then called inside the writer's transaction.
//!
//! A handler *rejects* a record by returning an error that makes it a bad record. It can also ask for a
//! *limited retry*, with `retry_for`, which becomes a rejection when its time is up.
//!
//! On Postgres, we see only the errors that a handler returns. A failed call can therefore hide a conflict or
//! a stray commit, and `write` looks for them by *repeating* calls. `restart_without_conflicts` first rolls
//! back the rows and the advanced offsets. It then begins a transaction that cannot commit, at READ COMMITTED
//! and without a lock timeout. After a repetition, `write` always returns an error.
//!
//! Invariant: handlers see the records in the order of the batch, on which the writer's rules for rejected
//! records rely.

use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use oncesink_engine::internal::custom_sink::{self, AfterCommit};
use oncesink_engine::{Batch, Class, Encoded, Failure, Isolation, Part, Record, Sink, SinkError, Written};
use serde::{Deserialize, Deserializer};

use super::call::TopicHandler;
use super::context;
use super::database::HandlerDatabase;
use super::route::Inputs;

/// The kind of the sink, and its default target. Both are stored.
pub(super) const KIND: &str = "handler";

/// The time that a repetition may wait for locks. Postgres reports a deadlock after one second, and the
/// handler could hide that error again, so this is shorter.
const REPETITION_LOCK_WAIT: Duration = Duration::from_millis(750);
const SERIALIZATION_FAILURE: &str = "40001";

/// The handlers of a consumer. The sink is its own configuration.
pub struct HandlerSink<D: HandlerDatabase> {
    pub(super) handlers: Arc<[TopicHandler<D>]>,
    pub(super) target: String,
    pub(super) isolation: Isolation,
}

/// Consecutive parts of a batch that have the same handler.
struct DecodedParts {
    /// The index of the handler.
    handler: usize,
    /// The indexes of the parts in the batch.
    parts: Range<usize>,
    inputs: Inputs,
}

/// The inputs that `encode` leaves for `write`. Handlers consume them, so a batch that is written again is
/// also decoded again.
type DecodedBatch = Mutex<Option<Vec<DecodedParts>>>;

impl<D: HandlerDatabase> HandlerSink<D> {
    /// Returns the index of the handler that names the topic, or else of the first whose pattern matches.
    fn handler_index(&self, topic: &str) -> Result<usize, Failure> {
        let named = self.handlers.iter().position(|handler| handler.topics.is_named(topic));
        named
            .or_else(|| self.handlers.iter().position(|handler| handler.topics.select(topic)))
            .ok_or_else(|| Failure::configuration(format!("no handler is registered for topic {topic:?}")))
    }

    /// Decodes each record into the input of its handler, or returns all records that cannot be decoded.
    fn decode(&self, batch: &Batch) -> Result<Vec<DecodedParts>, SinkError> {
        let handlers = batch.parts().iter().map(|part| self.handler_index(&part.topic_partition().topic));
        let handlers = handlers.collect::<Result<Vec<_>, _>>()?;

        let mut decoded = Vec::new();
        let mut bad = Vec::new();
        let mut next_part = 0;
        for same_handler in handlers.chunk_by(usize::eq) {
            let handler = same_handler[0];
            let parts = next_part..next_part + same_handler.len();
            next_part = parts.end;

            let inputs = self.handlers[handler].function.decode(&batch.parts()[parts.clone()], &mut bad)?;
            decoded.push(DecodedParts { handler, parts, inputs });
        }

        if bad.is_empty() { Ok(decoded) } else { Err(SinkError::Bad(bad)) }
    }

    /// Returns whether one of the handlers takes a single record in each call, instead of a batch.
    fn has_record_handler(&self, decoded: &[DecodedParts]) -> bool {
        decoded.iter().any(|parts| !self.handlers[parts.handler].function.is_batch())
    }

    /// Calls the handlers in the order of the batch. Returns the futures that they have registered to run
    /// after the commit.
    async fn call_handlers(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
        decoded: Vec<DecodedParts>,
    ) -> Result<Vec<AfterCommit>, SinkError> {
        let outbox = D::outbox(tx);
        let calls = async {
            for DecodedParts { handler, parts, mut inputs } in decoded {
                let handler = &self.handlers[handler];
                let records: Vec<_> = batch.parts()[parts].iter().flat_map(Part::records).collect();
                let per_call = if handler.function.is_batch() { usize::MAX } else { 1 };

                for records in records.chunks(per_call) {
                    handler.call(tx, &mut inputs, records).await?;
                }
            }
            Ok(())
        };

        context::run_calls(outbox, calls).await
    }

    /// Fails if a call has ended the transaction and has then returned success. This runs after a failed call
    /// has found the transaction ended. `took` is the time that the calls took.
    ///
    /// For example, call 1 sends ROLLBACK and succeeds. Postgres then commits each statement of call 2 by
    /// itself, without the offsets. If call 3 fails, a retry would write those rows twice. But a retry is
    /// allowed if it was call 3 that sent the ROLLBACK. To tell these cases apart, the calls are repeated,
    /// and the transaction is checked after each one.
    async fn ensure_no_stray_commit(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
        took: Duration,
    ) -> Result<(), SinkError> {
        // Only Postgres gets here, and it always restarts, so the returned flag is not needed.
        D::restart_without_conflicts(tx, repetition_time_limit(took)).await?;

        match self.call_handlers(tx, batch, self.decode(batch)?).await {
            // A stray commit ends the session, and the writer stops the partitions for it. Any other failure
            // that ends the session, such as a cancelled call, is returned as well.
            Err(SinkError::Failed(failure)) if !failure.session_alive => Err(failure.into()),
            _ => Ok(()),
        }
    }

    /// Returns the error to report for a rejection or a limited retry.
    ///
    /// A handler may turn every error into a rejection, as with `.map_err(|_| reject("invalid"))`. A deadlock
    /// would then make a good record a dead letter. The call is therefore repeated where no conflict can
    /// occur, and the result of the repetition counts.
    async fn confirm_rejection(
        &self,
        tx: &mut D::Tx,
        batch: &Batch,
        rejection: SinkError,
        took: Duration,
    ) -> SinkError {
        let Some(first) = batch.records().next() else { return rejection };
        let to_repeat = match RejectedRecords::of(&rejection, &first) {
            RejectedRecords::Several => batch,
            RejectedRecords::First => &custom_sink::first_record_alone(batch),
            RejectedRecords::Later => return rejection,
        };

        let time_limit = repetition_time_limit(took);
        let can_hide_conflicts = match D::restart_without_conflicts(tx, time_limit).await {
            Ok(has_restarted) => has_restarted,
            Err(failure) => return failure.into(),
        };
        if !can_hide_conflicts {
            return rejection;
        }

        let repetition = async { self.call_handlers(tx, to_repeat, self.decode(to_repeat)?).await };
        match tokio::time::timeout(time_limit, repetition).await {
            Ok(Err(repeated_error)) => repeated_error,
            Ok(Ok(_)) => hidden_conflict().into(),
            Err(_elapsed) => unconfirmed_rejection(to_repeat, &first).into(),
        }
    }
}

/// Which records of a batch a rejection concerns. That decides which calls are repeated to confirm it.
enum RejectedRecords {
    /// Only a batch handler rejects several records at once, and it needs the whole batch to do so again.
    Several,
    /// The first record depends on no other record of the batch, so it is repeated alone.
    First,
    /// Nothing is repeated yet. The writer first commits the earlier records. The rejected one is then the
    /// first of the next transaction, and is confirmed there. This also covers an error that names no record.
    Later,
}

impl RejectedRecords {
    fn of(rejection: &SinkError, first: &Record<'_>) -> Self {
        match rejection {
            SinkError::Bad(records) if records.len() > 1 => Self::Several,
            _ if names_record(rejection, first) => Self::First,
            _ => Self::Later,
        }
    }
}

/// Returns how long it may take to repeat calls that took `took` the first time.
fn repetition_time_limit(took: Duration) -> Duration {
    2 * took + REPETITION_LOCK_WAIT
}

fn is_rejection_or_limited_retry(error: &SinkError) -> bool {
    custom_sink::is_rejection(error) || custom_sink::record_with_retry_limit(error).is_some()
}

/// Returns whether a rejection or a limited retry names this record.
fn names_record(error: &SinkError, record: &Record<'_>) -> bool {
    let place = record.topic_partition();
    let offset = record.offset();

    match error {
        SinkError::Bad(records) => records.iter().any(|bad| bad.place == *place && bad.offset == offset),
        _ => custom_sink::record_with_retry_limit(error) == Some((place.clone(), offset)),
    }
}

/// Returns the failure for a rejection that did not recur. The writer retries it like any other conflict.
fn hidden_conflict() -> Failure {
    let conflict =
        Failure::new(Class::Transient, "the handler rejected a record because of a concurrent transaction");
    Failure { sql_state: Some(SERIALIZATION_FAILURE.to_owned()), session_alive: true, ..conflict }
}

/// Returns the failure for a repetition that has run out of time. The connection is closed, because a
/// statement may still be running, and the record is tried again later.
fn unconfirmed_rejection(repeated: &Batch, first: &Record<'_>) -> Failure {
    let failure = custom_sink::cancelled(
        "the handler's rejection could not be confirmed, probably because another transaction holds a lock",
    );

    // If the failure names its record, the writer need not search for it.
    if repeated.len() == 1 { custom_sink::at_record(failure, first) } else { failure }
}

#[async_trait]
impl<D: HandlerDatabase> Sink<D> for HandlerSink<D> {
    const KIND: &'static str = KIND;
    // `TopicHandler::call` applies the time limit and catches panics for each call.
    const NEEDS_SUPERVISOR: bool = false;
    type Config = Self;

    async fn open(config: Self, topics: &[String], _: &mut D::Tx) -> Result<Self, SinkError> {
        // Every topic needs a handler.
        for topic in topics {
            config.handler_index(topic)?;
        }
        Ok(config)
    }

    fn isolation(&self) -> Isolation {
        self.isolation
    }

    fn target(&self, _: &str) -> String {
        self.target.clone()
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        let decoded = self.decode(batch)?;
        let has_record_handler = self.has_record_handler(&decoded);
        let encoded = Encoded::new(DecodedBatch::new(Some(decoded)));

        // The writer keeps its transactions short if a handler is called for each record.
        Ok(if has_record_handler { custom_sink::for_record_handler(encoded) } else { encoded })
    }

    async fn write(&self, tx: &mut D::Tx, batch: &Batch) -> Result<Written, SinkError> {
        let unused_inputs = batch.encoded::<DecodedBatch>().and_then(|decoded| decoded.lock().ok()?.take());
        let decoded = match unused_inputs {
            Some(decoded) => decoded,
            None => self.decode(batch)?,
        };

        // The transaction keeps the locks of all its calls, which makes a deadlock more likely.
        if batch.len() > 1 && self.has_record_handler(&decoded) {
            D::shorten_lock_waits(tx).await?;
        }

        let began = Instant::now();
        let called = self.call_handlers(tx, batch, decoded).await;
        let took = began.elapsed();

        // Only a failed call raises this suspicion. If there was no stray commit, its error is handled below.
        if D::may_have_ended_transaction(tx) {
            self.ensure_no_stray_commit(tx, batch, took).await?;
        }

        match called {
            Ok(after_commit) => {
                batch.replace_after_commit(after_commit);
                Ok(Written::records(batch.len()))
            }
            Err(error) if is_rejection_or_limited_retry(&error) => {
                Err(self.confirm_rejection(tx, batch, error, took).await)
            }
            Err(error) => Err(error),
        }
    }
}

impl<D: HandlerDatabase> Clone for HandlerSink<D> {
    fn clone(&self) -> Self {
        Self { handlers: Arc::clone(&self.handlers), target: self.target.clone(), isolation: self.isolation }
    }
}

// The trait `Sink` requires this, but handlers always come from a `Consumer`.
impl<'de, D: HandlerDatabase> Deserialize<'de> for HandlerSink<D> {
    fn deserialize<De: Deserializer<'de>>(_: De) -> Result<Self, De::Error> {
        Err(serde::de::Error::custom("handlers are registered in code, with Consumer::on"))
    }
}
