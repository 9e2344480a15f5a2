//! The advice in the message of a bad record, if it is composed only when that message is shown.
//!
//! A running sink logs only a few bad records per second, and a dead letter is stored without its message.
//! Composing advice for all of them would cost more than writing their rows.
//!
//! Invariant: only the batches of a writer [allow](crate::Batch::allows_deferred_advice) deferred advice, and
//! whatever shows their bad records uses [`BadRecord::shown_message`].

use std::borrow::Cow;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use crate::model::error::BadRecord;

/// Composes advice. It follows from the rest of its bad record, so comparisons ignore it.
pub(crate) struct DeferredAdvice(AssertUnwindSafe<Arc<dyn Fn() -> String + Send + Sync>>);

impl BadRecord {
    /// Like [`Self::append_advice`], but `compose` is called only if the message is shown.
    #[doc(hidden)]
    pub fn defer_advice(&mut self, compose: impl Fn() -> String + Send + Sync + 'static) {
        self.advice_start = Some(self.message.len());
        self.deferred_advice = Some(DeferredAdvice(AssertUnwindSafe(Arc::new(compose))));
    }

    /// Returns the message with all of its advice.
    pub(crate) fn shown_message(&self) -> Cow<'_, str> {
        let Some(DeferredAdvice(compose)) = &self.deferred_advice else {
            return Cow::Borrowed(&self.message);
        };

        let (cause, rest) = self.message.split_at(self.cause().len());
        Cow::Owned([cause, &(compose.0)(), rest].concat())
    }
}

impl Clone for DeferredAdvice {
    fn clone(&self) -> Self {
        Self(AssertUnwindSafe(Arc::clone(&self.0.0)))
    }
}

impl fmt::Debug for DeferredAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DeferredAdvice")
    }
}

impl PartialEq for DeferredAdvice {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for DeferredAdvice {}

impl Hash for DeferredAdvice {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::decision::Decision;
    use crate::model::error::Reason;
    use crate::model::record::TopicPartition;

    #[test]
    fn deferred_advice_is_shown_where_appended_advice_would_be() {
        const ADVICE: &str = ". Remedy: To widen it";
        let bad = || BadRecord::new(TopicPartition::new("t", 0), 7, Reason::TooLong, "too long");
        let (mut appended, mut deferred) = (bad(), bad());
        appended.append_advice(ADVICE);
        deferred.defer_advice(|| ADVICE.to_owned());

        let [appended, deferred] = [appended, deferred].map(|mut bad| {
            bad.message += ". The record is not skipped";
            Decision::TakenId.blame(&mut bad);
            bad.with_unsaved_headers()
        });
        assert!(!deferred.message.contains(ADVICE));
        assert_eq!(deferred.shown_message(), appended.message);
        assert_eq!(deferred.to_string(), appended.to_string());
    }
}
