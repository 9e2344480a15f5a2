//! Lets a batch handler reject several events in one call.

use oncesink_engine::SinkError;

use super::error::HandlerError;
use super::event::Event;
use super::standard;

/// The events that a batch handler rejects. The handler is then called again without them.
///
/// Judge the events in order, and each as if the rejected ones before it did not exist.
///
/// ```
/// use oncesink::handler::{Event, HandlerResult, Rejections};
/// use oncesink::sqlx::PgConnection;
///
/// async fn pay(_db: &mut PgConnection, payments: Vec<Event<i64>>) -> HandlerResult {
///     let mut rejections = Rejections::default();
///     for payment in payments.iter().filter(|payment| payment.value < 0) {
///         rejections.add(payment, "negative");
///     }
///     rejections.into_result()?;
///     // Write the payments here.
///     Ok(())
/// }
/// ```
#[derive(Debug, Default)]
#[must_use = "return the rejections with `rejections.into_result()?`"]
pub struct Rejections(Vec<HandlerError>);

impl Rejections {
    /// Rejects an event with a code, as [`Event::reject`] does.
    pub fn add<T>(&mut self, event: &Event<T>, code: &'static str) {
        self.0.push(event.reject(code));
    }

    /// Returns `Ok` if no event was added.
    ///
    /// # Errors
    /// Returns one error that rejects all events that were added.
    pub fn into_result(self) -> Result<(), standard::Error> {
        let mut rejected = Vec::new();
        for error in self.0 {
            match error.into_sink_error() {
                SinkError::Bad(records) => rejected.extend(records),
                invalid_code => return Err(standard::Error(Box::new(invalid_code))),
            }
        }
        if rejected.is_empty() { Ok(()) } else { Err(standard::Error(Box::new(SinkError::Bad(rejected)))) }
    }
}
