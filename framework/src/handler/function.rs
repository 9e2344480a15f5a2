//! The signatures that a handler can have.

use super::error::HandlerError;

/// An async function that takes a connection `C`, an input `T` and optionally a state `S`:
///
/// - `async fn(&mut C, T) -> Result<(), E>`
/// - `async fn(&mut C, T, &S) -> Result<(), E>`
///
/// `E` is [`HandlerError`] or any error that converts into it. `Shape` tells the two forms apart, and the
/// compiler infers it.
#[diagnostic::on_unimplemented(
    message = "this function cannot be used as a handler",
    note = "a handler is `async fn(&mut {C}, YourType) -> HandlerResult`, with an optional third parameter `&{S}`",
    note = "use an `async fn` instead of a closure, and pass what it captures with `.state(..)`",
    note = "call `.state(..)` before `.on(..)`, and use the connection type of sqlx 0.8",
    note = "a handler must not hold a value that is not `Send`, such as a `MutexGuard`, across an `.await`"
)]
pub trait Handler<'a, C: 'a, T, S: 'a, Shape>: Send + Sync + 'static {
    /// Calls the function.
    #[doc(hidden)]
    fn call(&self, connection: &'a mut C, input: T, state: &'a S) -> HandlerFuture<'a>;
}

type HandlerFuture<'a> = futures_util::future::BoxFuture<'a, Result<(), HandlerError>>;

pub enum WithState {}
pub enum WithoutState {}

impl<'a, C: 'a, T, S: 'a, F, Call, E> Handler<'a, C, T, S, WithState> for F
where
    F: Fn(&'a mut C, T, &'a S) -> Call + Send + Sync + 'static,
    Call: Future<Output = Result<(), E>> + Send + 'a,
    E: Into<HandlerError>,
{
    fn call(&self, connection: &'a mut C, input: T, state: &'a S) -> HandlerFuture<'a> {
        let call = self(connection, input, state);
        Box::pin(async move { call.await.map_err(Into::into) })
    }
}

impl<'a, C: 'a, T, S: 'a, F, Call, E> Handler<'a, C, T, S, WithoutState> for F
where
    F: Fn(&'a mut C, T) -> Call + Send + Sync + 'static,
    Call: Future<Output = Result<(), E>> + Send + 'a,
    E: Into<HandlerError>,
{
    fn call(&self, connection: &'a mut C, input: T, _: &'a S) -> HandlerFuture<'a> {
        let call = self(connection, input);
        Box::pin(async move { call.await.map_err(Into::into) })
    }
}
