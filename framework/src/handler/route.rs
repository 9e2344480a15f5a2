//! A registered handler, with the types of its input and its state hidden.

use std::any::Any;
use std::marker::PhantomData;
use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::{BadRecord, Part, SinkError};

use super::error::HandlerResult;
use super::event::FromRecord;
use super::function::Handler;

/// The inputs of a handler for some parts, as a `Vec` of its type.
pub(super) type Inputs = Box<dyn Any + Send>;

/// A handler that writes through the connection `C`.
#[async_trait]
pub(super) trait Route<C>: Send + Sync {
    /// Decodes the records, and adds those that do not fit to `bad`.
    fn decode(&self, parts: &[Part], bad: &mut Vec<BadRecord>) -> Result<Inputs, SinkError>;

    /// Calls the handler with the inputs that [`Route::decode`] has returned for these parts.
    async fn handle(&self, connection: &mut C, parts: &[Part], inputs: Inputs) -> HandlerResult;
}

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
impl<C, F, S, T, Format, Shape> Route<C> for TypedRoute<F, S, (T, Format, Shape), false>
where
    C: Send + 'static,
    F: for<'a> Handler<'a, C, T, S, Shape>,
    S: Send + Sync + 'static,
    T: FromRecord<Format>,
{
    fn decode(&self, parts: &[Part], bad: &mut Vec<BadRecord>) -> Result<Inputs, SinkError> {
        decode::<T, Format>(parts, bad)
    }

    async fn handle(&self, connection: &mut C, parts: &[Part], inputs: Inputs) -> HandlerResult {
        let mut inputs = unbox::<T>(inputs).into_iter();
        for part in parts {
            for (record, input) in part.records().zip(&mut inputs) {
                self.handler
                    .call(connection, input, &self.state)
                    .await
                    .map_err(|error| error.of_record(&record))?;
            }
        }
        Ok(())
    }
}

#[async_trait]
impl<C, F, S, T, Format, Shape> Route<C> for TypedRoute<F, S, (T, Format, Shape), true>
where
    C: Send + 'static,
    F: for<'a> Handler<'a, C, Vec<T>, S, Shape>,
    S: Send + Sync + 'static,
    T: FromRecord<Format>,
{
    fn decode(&self, parts: &[Part], bad: &mut Vec<BadRecord>) -> Result<Inputs, SinkError> {
        decode::<T, Format>(parts, bad)
    }

    async fn handle(&self, connection: &mut C, parts: &[Part], inputs: Inputs) -> HandlerResult {
        let inputs = unbox::<T>(inputs);
        let Some(first) = parts.iter().find_map(|part| part.records().next()) else { return Ok(()) };
        let is_alone = inputs.len() == 1;
        let result = self.handler.call(connection, inputs, &self.state).await;
        result.map_err(|error| if is_alone { error.of_record(&first) } else { error })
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
    Ok(Box::new(inputs))
}

fn unbox<T: Any>(inputs: Inputs) -> Vec<T> {
    *inputs.downcast().unwrap_or_else(|_| unreachable!("a route receives only what it has decoded"))
}
