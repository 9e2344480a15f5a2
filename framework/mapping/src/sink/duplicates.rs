//! Refers the error for a duplicate key to the manual. It names no remedy, because the remedy for one of its
//! causes drops or overwrites rows if it has another.

use oncesink_engine::{Reason, SinkError};

const CAUSES: &str =
    ". For the possible causes, see \"Duplicate keys\" in docs/operations/troubleshooting.md";

pub(crate) fn refer_to_manual(error: &mut SinkError) {
    match error {
        SinkError::Bad(records) => {
            for bad in records.iter_mut().filter(|bad| bad.reason == Reason::Unique) {
                bad.message += CAUSES;
            }
        }
        SinkError::Failed(failure) => {
            if failure.data.as_ref().is_some_and(|data| data.reason == Reason::Unique) {
                failure.message += CAUSES;
            }
        }
    }
}
