//! The signatures that a handler can have.

use std::error::Error;

use super::error::HandlerError;

/// An async function that takes a connection `C`, an input `T` and optionally a state `S`:
///
/// - `async fn(&mut C, T) -> Result<(), E>`
/// - `async fn(&mut C, T, &S) -> Result<(), E>`
///
/// `E` is `anyhow::Error`, a standard error, a boxed error, or any other type that converts into
/// [`HandlerError`]. `Shape` tells these forms apart, and the compiler infers it.
#[diagnostic::on_unimplemented(
    message = "this function cannot be used as a handler",
    note = "a handler is `async fn(&mut {C}, YourType) -> anyhow::Result<()>`, with an optional third parameter `&{S}`",
    note = "the error can also be a `Box<dyn Error + Send + Sync>`, or any type that is `Error + Send + Sync`",
    note = "use an `async fn` instead of a closure, and pass what it captures with `.state(..)`",
    note = "call `.state(..)` before `.on(..)`, and use `Consumer::with_driver` for a transaction of your own pool or driver",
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

impl<'a, C: 'a, T, S: 'a, F, Call, E, Kind> Handler<'a, C, T, S, (WithState, Kind)> for F
where
    F: Fn(&'a mut C, T, &'a S) -> Call + Send + Sync + 'static,
    Call: Future<Output = Result<(), E>> + Send + 'a,
    E: IntoHandlerError<Kind>,
{
    fn call(&self, connection: &'a mut C, input: T, state: &'a S) -> HandlerFuture<'a> {
        let call = self(connection, input, state);
        Box::pin(async move { call.await.map_err(E::into_handler_error) })
    }
}

impl<'a, C: 'a, T, S: 'a, F, Call, E, Kind> Handler<'a, C, T, S, (WithoutState, Kind)> for F
where
    F: Fn(&'a mut C, T) -> Call + Send + Sync + 'static,
    Call: Future<Output = Result<(), E>> + Send + 'a,
    E: IntoHandlerError<Kind>,
{
    fn call(&self, connection: &'a mut C, input: T, _: &'a S) -> HandlerFuture<'a> {
        let call = self(connection, input);
        Box::pin(async move { call.await.map_err(E::into_handler_error) })
    }
}

/// An error that a handler can return. A boxed error needs its own `Kind`, because a `From` for it would
/// overlap with the one for all standard errors.
pub trait IntoHandlerError<Kind> {
    fn into_handler_error(self) -> HandlerError;
}

pub enum Convertible {}
pub enum Boxed {}

impl<E: Into<HandlerError>> IntoHandlerError<Convertible> for E {
    fn into_handler_error(self) -> HandlerError {
        self.into()
    }
}

impl IntoHandlerError<Boxed> for Box<dyn Error + Send + Sync> {
    fn into_handler_error(self) -> HandlerError {
        HandlerError::classify(&*self)
    }
}

impl IntoHandlerError<Boxed> for Box<dyn Error> {
    fn into_handler_error(self) -> HandlerError {
        HandlerError::classify(&*self)
    }
}
