//! The ids for which the registry gave no schema: when each is asked for again, and when it counts as unknown. Pure.
//!
//! Invariant: a schema is unknown to a record only by an answer that is newer than the record, and only after a follower has had time to catch up.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use super::Id;

/// How far a follower of the registry may be behind its leader.
pub(super) const LAG: Duration = Duration::from_secs(5);
const AGAIN_MIN: Duration = Duration::from_millis(250);
const AGAIN_MAX: Duration = Duration::from_secs(5);
/// An answer that nobody has asked for again says nothing after this time.
const KEPT: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Questions {
    answers: HashMap<Id, Answer>,
    /// When an id was last found missing for all of [`LAG`].
    confirmed: Option<Instant>,
    /// A thread is asking. There is one at a time, so that nothing is fetched twice.
    pub(super) is_asking: bool,
    /// The URL that gave the last schema.
    pub(super) preferred: usize,
}

struct Answer {
    /// None: the registry does not have it.
    trouble: Option<String>,
    /// Since when the answers are of this kind.
    since: Instant,
    at: Instant,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum State<'q> {
    Unasked,
    /// With the time at which to ask again.
    Missing(Instant),
    Trouble(Instant, &'q str),
    Unknown,
}

impl Questions {
    /// What holds of an id for records that were `read` by then.
    pub(super) fn state(&self, id: Id, read: Instant) -> State<'_> {
        let Some(Answer { trouble, since, at }) = self.answers.get(&id).filter(|answer| answer.at >= read)
        else {
            return State::Unasked;
        };
        let lasted = *at - *since;
        let again = *at + (lasted / 2).clamp(AGAIN_MIN, AGAIN_MAX);
        // Among ids that are unknown indeed, the time that records have waited behind others counts: or each would cost seconds.
        let has_waited = self.confirmed.is_some() && *at >= read + LAG;
        match trouble {
            Some(why) => State::Trouble(again, why),
            None if lasted >= LAG || has_waited => State::Unknown,
            None => State::Missing(again.min(*since + LAG)),
        }
    }

    /// The registry, asked at this time, does not have it.
    pub(super) fn missing(&mut self, id: Id, asked: Instant) {
        if self.note(id, None, asked) >= LAG {
            self.confirmed = Some(asked);
        }
    }

    pub(super) fn trouble(&mut self, id: Id, why: String, now: Instant) {
        self.confirmed = None;
        self.note(id, Some(why), now);
    }

    pub(super) fn forget_old(&mut self, now: Instant) {
        self.answers.retain(|_, answer| now < answer.at + KEPT);
        self.confirmed = self.confirmed.filter(|at| now < *at + KEPT);
    }

    /// Gives how long the answers have been of this kind.
    fn note(&mut self, id: Id, trouble: Option<String>, at: Instant) -> Duration {
        let alike = self.answers.get(&id).filter(|last| last.trouble.is_some() == trouble.is_some());
        let since = alike.map_or(at, |last| last.since);
        self.answers.insert(id, Answer { trouble, since, at });
        at - since
    }
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use super::*;

    const ONE: Id = Id::Number(1);
    const OTHER: Id = Id::Number(2);

    fn at(second: u64) -> Instant {
        static BEGIN: LazyLock<Instant> = LazyLock::new(Instant::now);
        *BEGIN + Duration::from_secs(second)
    }

    /// Whether a 404 at this second settles it for a record that was read at that one.
    fn settles(questions: &mut Questions, id: Id, asked: u64, read: u64) -> bool {
        questions.forget_old(at(asked));
        questions.missing(id, at(asked));
        questions.state(id, at(read)) == State::Unknown
    }

    #[test]
    fn a_follower_has_time_to_catch_up_and_again_after_an_outage() {
        let questions = &mut Questions::default();
        assert!(!settles(questions, ONE, 10, 0) && !settles(questions, ONE, 14, 0));
        for second in [15, 25] {
            questions.trouble(ONE, "away".into(), at(second));
            assert!(matches!(questions.state(ONE, at(0)), State::Trouble(_, "away")));
        }
        assert!(!settles(questions, ONE, 30, 0) && settles(questions, ONE, 35, 0));
    }

    #[test]
    fn a_later_record_needs_a_later_answer() {
        let questions = &mut Questions::default();
        assert!(!settles(questions, ONE, 0, 0) && settles(questions, ONE, 5, 0));
        assert_eq!(questions.state(ONE, at(6)), State::Unasked);
        assert!(settles(questions, ONE, 6, 6), "without another wait");
        assert!(!settles(questions, ONE, 100, 100), "unless that was long ago");
    }

    #[test]
    fn records_that_waited_behind_an_unknown_id_do_not_wait_again() {
        let questions = &mut Questions::default();
        assert!(!settles(questions, ONE, 0, 0) && settles(questions, ONE, 5, 0));
        assert!(settles(questions, OTHER, 5, 0) && !settles(questions, OTHER, 5, 4));
    }
}
