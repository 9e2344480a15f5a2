//! A registered handler, with the types of its input and its state hidden.

use std::any::Any;
use std::marker::PhantomData;
use std::sync::Arc;
use std::vec::IntoIter;

use async_trait::async_trait;
use oncesink_engine::{BadRecord, Part, SinkError};

use super::error::HandlerResult;
use super::event::FromRecord;
use super::function::Handler;

/// The inputs of a handler for some parts, as an iterator over its type.
pub(super) type Inputs = Box<dyn Any + Send>;

/// A handler that writes through the connection `C`.
#[async_trait]
pub(super) trait Route<C>: Send + Sync {
    /// Decodes the records, and adds those that do not fit to `bad`.
    fn decode(&self, parts: &[Part], bad: &mut Vec<BadRecord>) -> Result<Inputs, SinkError>;

    /// Returns whether one call takes all inputs, instead of a single one.
    fn is_batch(&self) -> bool;

    /// Calls the handler with the next of the inputs that [`Route::decode`] has returned.
    async fn call_next(&self, connection: &mut C, inputs: &mut Inputs) -> HandlerResult;
}

/// The values of a [`TypedRoute`]'s parameter `IS_BATCH`.
pub(super) const PER_RECORD: bool = false;
pub(super) const PER_BATCH: bool = true;

/// A handler with its state. `Types` are its input, the input's format and the shape of its signature.
pub(super) struct TypedRoute<F, S, Types, const IS_BATCH: bool> {
    handler: F,
    state: Arc<S>,
    types: PhantomData<fn() -> Types>,
}

impl<F, S, Types, const IS_BATCH: bool> TypedRoute<F, S, Types, IS_BATCH> {
    pub(super) fn new(handler: F, state: &Arc<S>) -> Self {
        Self { handler, state: Arc::clone(state), types: PhantomData }
    }
}

#[async_trait]
impl<C, F, S, T, Format, Shape> Route<C> for TypedRoute<F, S, (T, Format, Shape), PER_RECORD>
where
    C: Send + 'static,
    F: for<'a> Handler<'a, C, T, S, Shape>,
    S: Send + Sync + 'static,
    T: FromRecord<Format>,
{
    fn decode(&self, parts: &[Part], bad: &mut Vec<BadRecord>) -> Result<Inputs, SinkError> {
        decode::<T, Format>(parts, bad)
    }

    fn is_batch(&self) -> bool {
        false
    }

    async fn call_next(&self, connection: &mut C, inputs: &mut Inputs) -> HandlerResult {
        let input = remaining::<T>(inputs).next().unwrap_or_else(|| unreachable!("each record has an input"));
        self.handler.call(connection, input, &self.state).await
    }
}

#[async_trait]
impl<C, F, S, T, Format, Shape> Route<C> for TypedRoute<F, S, (T, Format, Shape), PER_BATCH>
where
    C: Send + 'static,
    F: for<'a> Handler<'a, C, Vec<T>, S, Shape>,
    S: Send + Sync + 'static,
    T: FromRecord<Format>,
{
    fn decode(&self, parts: &[Part], bad: &mut Vec<BadRecord>) -> Result<Inputs, SinkError> {
        decode::<T, Format>(parts, bad)
    }

    fn is_batch(&self) -> bool {
        true
    }

    async fn call_next(&self, connection: &mut C, inputs: &mut Inputs) -> HandlerResult {
        let input = remaining::<T>(inputs).collect::<Vec<T>>();
        self.handler.call(connection, input, &self.state).await
    }
}

fn decode<T: FromRecord<Format>, Format>(
    parts: &[Part],
    bad: &mut Vec<BadRecord>,
) -> Result<Inputs, SinkError> {
    let mut inputs = Vec::with_capacity(parts.iter().map(Part::len).sum());
    for part in parts {
        for record in part.records() {
            match T::from_record(&record, part.slice()) {
                Ok(input) => inputs.push(input),
                Err(SinkError::Bad(records)) => bad.extend(records),
                Err(failed) => return Err(failed),
            }
        }
    }
    Ok(Box::new(inputs.into_iter()))
}

fn remaining<T: Any>(inputs: &mut Inputs) -> &mut IntoIter<T> {
    inputs.downcast_mut().unwrap_or_else(|| unreachable!("a route receives only what it has decoded"))
}
