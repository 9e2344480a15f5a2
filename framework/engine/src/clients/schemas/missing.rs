//! Decides when a schema that the registry did not return is requested again, and when it counts as unknown.
//! This module does no I/O.
//!
//! Invariant: a schema is unknown to a record only after an answer that is newer than the record, and only
//! after a lagging registry has had time to catch up.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use super::SchemaKey;

const AGAIN_MIN: Duration = Duration::from_millis(250);
const AGAIN_MAX: Duration = Duration::from_secs(5);
/// A response is forgotten after this time, unless the schema is requested again.
const KEPT: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct MissingSchemas {
    answers: HashMap<SchemaKey, LastResponse>,
    /// The longest time for which any schema has recently been missing, and when that was last confirmed.
    confirmed: Option<(Duration, Instant)>,
    /// Whether a thread is sending requests. There is only one at a time, so that nothing is fetched twice.
    pub(super) is_fetching: bool,
    /// The index of the URL that returned the last schema.
    pub(super) preferred: usize,
}

struct LastResponse {
    /// Why the request failed, or `None` if the registry does not have the schema.
    trouble: Option<String>,
    /// Since when the responses have been of this kind.
    since: Instant,
    at: Instant,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum RequestState<'q> {
    Unasked,
    /// The registry does not have the schema yet. Holds the time at which to ask again.
    Missing(Instant),
    Trouble(Instant, &'q str),
    Unknown,
}

impl MissingSchemas {
    /// Returns the state of a schema for records that were read by the time `read`. A lagging registry gets
    /// `wait` to catch up.
    pub(super) fn state(&self, id: &SchemaKey, read: Instant, wait: Duration) -> RequestState<'_> {
        let Some(LastResponse { trouble, since, at }) =
            self.answers.get(id).filter(|answer| answer.at >= read)
        else {
            return RequestState::Unasked;
        };
        let lasted = *at - *since;
        let again = *at + (lasted / 2).clamp(AGAIN_MIN, AGAIN_MAX);
        // Once one schema has proved to be unknown, the time that other records spent waiting for it counts
        // for them too. Otherwise each unknown id would cost a full wait.
        let has_waited = self.confirmed.is_some_and(|(longest, _)| longest >= wait) && *at >= read + wait;
        match trouble {
            Some(why) => RequestState::Trouble(again, why),
            None if lasted >= wait || has_waited => RequestState::Unknown,
            None => RequestState::Missing(again.min(*since + wait)),
        }
    }

    /// Notes that the registry did not have the schema at this time. `wait` is the longest that any record
    /// waits.
    pub(super) fn missing(&mut self, id: &SchemaKey, asked: Instant, wait: Duration) {
        let lasted = self.note(id, None, asked).min(wait);
        if self.confirmed.is_none_or(|(longest, _)| lasted >= longest) {
            self.confirmed = Some((lasted, asked));
        }
    }

    pub(super) fn trouble(&mut self, id: &SchemaKey, why: String, now: Instant) {
        self.confirmed = None;
        self.note(id, Some(why), now);
    }

    pub(super) fn forget_old(&mut self, now: Instant) {
        self.answers.retain(|_, answer| now < answer.at + KEPT);
        self.confirmed = self.confirmed.filter(|(_, at)| now < *at + KEPT);
    }

    /// Records a response, and returns how long the responses have been of this kind.
    fn note(&mut self, id: &SchemaKey, trouble: Option<String>, at: Instant) -> Duration {
        let alike = self.answers.get(id).filter(|last| last.trouble.is_some() == trouble.is_some());
        let since = alike.map_or(at, |last| last.since);
        self.answers.insert(id.clone(), LastResponse { trouble, since, at });
        at - since
    }
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use super::*;
    use crate::clients::schemas::SchemaId;

    const ONE: &SchemaKey = &SchemaKey { id: SchemaId::Number(1), subject: None };
    const OTHER: &SchemaKey = &SchemaKey { id: SchemaId::Number(2), subject: None };
    const WAIT: Duration = Duration::from_secs(5);

    fn at(second: u64) -> Instant {
        static BEGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
        *BEGIN + Duration::from_secs(second)
    }

    /// Returns whether a 404 at second `asked` makes the schema unknown for a record that was read at second
    /// `read`.
    fn settles(missing_schemas: &mut MissingSchemas, id: &SchemaKey, asked: u64, read: u64) -> bool {
        missing_schemas.forget_old(at(asked));
        missing_schemas.missing(id, at(asked), WAIT);
        missing_schemas.state(id, at(read), WAIT) == RequestState::Unknown
    }

    #[test]
    fn wait_for_an_unknown_schema_restarts_after_an_outage() {
        let missing_schemas = &mut MissingSchemas::default();
        assert!(!settles(missing_schemas, ONE, 10, 0) && !settles(missing_schemas, ONE, 14, 0));
        for second in [15, 25] {
            missing_schemas.trouble(ONE, "away".into(), at(second));
            assert!(matches!(missing_schemas.state(ONE, at(0), WAIT), RequestState::Trouble(_, "away")));
        }
        assert!(!settles(missing_schemas, ONE, 30, 0) && settles(missing_schemas, ONE, 35, 0));
    }

    #[test]
    fn a_brief_wait_of_a_command_does_not_shorten_the_wait_of_a_sink() {
        let (missing_schemas, minute) = (&mut MissingSchemas::default(), Duration::from_secs(60));
        for second in (0..60).step_by(5) {
            missing_schemas.missing(ONE, at(second), minute);
            assert_eq!(missing_schemas.state(ONE, at(0), WAIT) == RequestState::Unknown, second >= 5);
            assert!(
                matches!(missing_schemas.state(ONE, at(0), minute), RequestState::Missing(_)),
                "{second}"
            );
        }
        missing_schemas.missing(ONE, at(60), minute);
        assert_eq!(missing_schemas.state(ONE, at(0), minute), RequestState::Unknown);
    }

    #[test]
    fn later_record_requires_a_new_registry_response() {
        let missing_schemas = &mut MissingSchemas::default();
        assert!(!settles(missing_schemas, ONE, 0, 0) && settles(missing_schemas, ONE, 5, 0));
        assert_eq!(missing_schemas.state(ONE, at(6), WAIT), RequestState::Unasked);
        assert!(settles(missing_schemas, ONE, 6, 6), "without another wait");
        assert!(!settles(missing_schemas, ONE, 100, 100), "unless that was long ago");
    }

    #[test]
    fn records_that_waited_behind_an_unknown_id_do_not_wait_again() {
        let missing_schemas = &mut MissingSchemas::default();
        assert!(!settles(missing_schemas, ONE, 0, 0) && settles(missing_schemas, ONE, 5, 0));
        assert!(settles(missing_schemas, OTHER, 5, 0) && !settles(missing_schemas, OTHER, 5, 4));
    }
}
