//! The [`Sink`] that calls handlers.
//!
//! A batch is decoded first, and its handlers are then called inside the writer's transaction.
//!
//! If a call fails, the transaction is always rolled back. On Postgres, the call may be repeated first, to
//! confirm a rejection. See [`repetition`].
//!
//! Invariant: handlers see the records in the order of the batch, on which the writer's rules for rejected
//! records rely.

mod repetition;

use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use async_trait::async_trait;
use oncesink_engine::internal::custom_sink::{self, AfterCommit};
use oncesink_engine::internal::sink::Provenance;
use oncesink_engine::{Batch, Encoded, Failure, Isolation, Part, Sink, SinkError, Written};
use serde::{Deserialize, Deserializer};

use super::call::TopicHandler;
use super::context;
use super::database::HandlerDatabase;
use super::route::Inputs;

/// The kind of the sink, and its default target. It must not change, because the offset rows store it.
pub(super) const KIND: &str = "handler";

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
}

#[async_trait]
impl<D: HandlerDatabase> Sink<D> for HandlerSink<D> {
    const KIND: &'static str = KIND;
    const PROVENANCE: Provenance = Provenance::Handler;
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
        match self.call_handlers(tx, batch, decoded).await {
            Ok(after_commit) => {
                batch.replace_after_commit(after_commit);
                Ok(Written::records(batch.len()))
            }
            Err(error) => Err(self.examine_failed_call(tx, batch, error, began.elapsed()).await),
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
