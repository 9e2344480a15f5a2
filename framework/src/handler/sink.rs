//! The [`Sink`] that calls handlers.
//!
//! Invariant: handlers see the records in the order of the batch, on which the writer's rules for rejected
//! records rely.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use oncesink_engine::{Batch, Encoded, Failure, Isolation, Sink, SinkError, Topics, Written};
use serde::{Deserialize, Deserializer};

use super::database::HandlerDatabase;
use super::error::HandlerError;
use super::route::{Inputs, Route};

/// The kind of the sink, and its default target. Both are stored.
pub(super) const KIND: &str = "handler";

/// A topic or a pattern, and its handler.
type TopicRoute<C> = (Topics, Arc<dyn Route<C>>);

/// The handlers of a consumer. The sink is its own configuration.
pub struct HandlerSink<D: HandlerDatabase> {
    pub(super) routes: Vec<TopicRoute<D::Connection>>,
    pub(super) target: String,
    pub(super) isolation: Isolation,
}

/// Consecutive parts of a batch that have the same handler.
struct DecodedParts {
    route: usize,
    parts: Range<usize>,
    inputs: Inputs,
}

/// Handlers consume their inputs, so a batch that is written again is also decoded again.
type DecodedBatch = Mutex<Option<Vec<DecodedParts>>>;

impl<D: HandlerDatabase> HandlerSink<D> {
    /// Returns the index of the handler that names the topic, or else of the first whose pattern matches.
    fn route_of(&self, topic: &str) -> Result<usize, Failure> {
        let named = self.routes.iter().position(|(topics, _)| topics.is_named(topic));
        named
            .or_else(|| self.routes.iter().position(|(topics, _)| topics.select(topic)))
            .ok_or_else(|| Failure::configuration(format!("no handler is registered for topic {topic:?}")))
    }

    fn decode(&self, batch: &Batch) -> Result<Vec<DecodedParts>, SinkError> {
        let routes = batch.parts().iter().map(|part| self.route_of(&part.topic_partition().topic));
        let routes = routes.collect::<Result<Vec<_>, _>>()?;
        let (mut decoded, mut bad, mut next) = (Vec::new(), Vec::new(), 0);
        for same in routes.chunk_by(usize::eq) {
            let (route, parts) = (same[0], next..next + same.len());
            next = parts.end;
            let inputs = self.routes[route].1.decode(&batch.parts()[parts.clone()], &mut bad)?;
            decoded.push(DecodedParts { route, parts, inputs });
        }
        if bad.is_empty() { Ok(decoded) } else { Err(SinkError::Bad(bad)) }
    }
}

#[async_trait]
impl<D: HandlerDatabase> Sink<D> for HandlerSink<D> {
    const KIND: &'static str = KIND;
    type Config = Self;

    async fn open(config: Self, topics: &[String], _: &mut D::Tx) -> Result<Self, SinkError> {
        topics.iter().try_for_each(|topic| config.route_of(topic).map(drop))?;
        Ok(config)
    }

    fn isolation(&self) -> Isolation {
        self.isolation
    }

    fn target(&self, _: &str) -> String {
        self.target.clone()
    }

    fn encode(&self, batch: &Batch) -> Result<Encoded, SinkError> {
        Ok(Encoded::new(DecodedBatch::new(Some(self.decode(batch)?))))
    }

    async fn write(&self, tx: &mut D::Tx, batch: &Batch) -> Result<Written, SinkError> {
        let decoded = batch.encoded::<DecodedBatch>().and_then(|decoded| decoded.lock().ok()?.take());
        for DecodedParts { route, parts, inputs } in decoded.map_or_else(|| self.decode(batch), Ok)? {
            let handled = self.routes[route].1.handle(D::connection(tx), &batch.parts()[parts], inputs);
            handled.await.map_err(HandlerError::into_sink_error)?;
        }
        Ok(Written::records(batch.len()))
    }
}

impl<D: HandlerDatabase> Clone for HandlerSink<D> {
    fn clone(&self) -> Self {
        Self { routes: self.routes.clone(), target: self.target.clone(), isolation: self.isolation }
    }
}

// The trait `Sink` requires this, but handlers always come from a `Consumer`.
impl<'de, D: HandlerDatabase> Deserialize<'de> for HandlerSink<D> {
    fn deserialize<De: Deserializer<'de>>(_: De) -> Result<Self, De::Error> {
        Err(serde::de::Error::custom("handlers are registered in code, with Consumer::on"))
    }
}
