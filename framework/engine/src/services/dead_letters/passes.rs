//! Works out from the events of a partition which of its records the sink has not written. This module does
//! no I/O.
//!
//! Invariant: a record counts as written unless the events prove otherwise, because a replay could otherwise
//! overwrite its row.

use std::collections::{BTreeSet, HashSet};

use super::EVERY_OFFSET;
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::store::controls::{EventFilter, StoredEvent};
use crate::model::store::events::{Event, EventKind};

/// Whether the sink has written a record that is not a dead letter now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Written {
    Yes,
    /// An operator has skipped the record, or has discarded and deleted its dead letter.
    No,
    /// A reset jumped over the record. Operators do that to drop records, but also if their rows exist
    /// already.
    Maybe,
}

/// The ranges of offsets that the sink has read between its skips and resets.
#[derive(Default)]
pub(super) struct ReadPasses {
    /// The passes over the current log. The last one has no end.
    current: Vec<Interval>,
    /// The passes over logs that were replaced, as by a move to another cluster.
    replaced: Vec<Interval>,
    skipped: HashSet<i64>,
    /// The offsets of discarded dead letters that were deleted.
    discarded: BTreeSet<i64>,
    /// The time of the last reset that is known to have led to another log.
    pub(super) replaced_at: Option<i64>,
}

impl ReadPasses {
    /// Returns the filter for the events that [`Self::new`] needs.
    pub(super) fn filter(group: &str, place: &TopicPartition) -> EventFilter {
        use EventKind::{DeadLettersDeleted, LogReplaced, Replayed, Reset, Rewound, Skipped};

        let kinds = [Skipped, Reset, Rewound, LogReplaced, Replayed, DeadLettersDeleted];
        EventFilter {
            group: Some(group.to_owned()),
            places: vec![(place.topic.to_string(), Some(place.partition))],
            kinds: kinds.map(|kind| kind.name().to_owned()).into(),
        }
    }

    /// Follows the events of a partition, which are given newest first.
    pub(super) fn new(events: &[StoredEvent]) -> Self {
        let mut passes = Self { discarded: discarded_offsets(events), ..Self::default() };
        let mut from = 0;
        let mut is_other_log = false;

        for event in events.iter().rev() {
            let kind = EventKind::parse(&event.kind);
            is_other_log |= kind == Some(EventKind::LogReplaced);
            if !matches!(kind, Some(EventKind::Skipped | EventKind::Reset | EventKind::Rewound)) {
                continue;
            }

            passes.current.extend(event.old_offset.map(|to| Interval { from, to }));
            from = event.new_offset.unwrap_or(0);
            if kind == Some(EventKind::Skipped) {
                passes.skipped.extend(event.old_offset);
            } else if is_other_log || (kind == Some(EventKind::Reset) && event.old_offset.is_none()) {
                // The earlier records of the new log may be copies of records that were written.
                passes.replaced.append(&mut passes.current);
                passes.current.push(Interval { from: 0, to: from });
                passes.skipped.clear();
                passes.replaced_at = Some(event.at_ms);
                is_other_log = false;
            }
        }

        passes.current.push(Interval { from, to: i64::MAX });
        passes
    }

    pub(super) fn written(&self, offset: i64) -> Written {
        let readings = |passes: &[Interval]| passes.iter().filter(|pass| contains(**pass, offset)).count();

        match readings(&self.current) {
            0 if self.skipped.contains(&offset) => Written::No,
            0 => Written::Maybe,
            // If the offset was read twice, the dead letter tells the outcome of only one reading.
            1 if self.discarded.contains(&offset) && readings(&self.replaced) == 0 => Written::No,
            _ => Written::Yes,
        }
    }
}

/// Returns the offsets of the deleted dead letters that no replay can have written. A deletion names only its
/// first and last dead letter, so the others are known only if they fill the range between those.
fn discarded_offsets(events: &[StoredEvent]) -> BTreeSet<i64> {
    let mut deleted = BTreeSet::new();
    let mut replays = Vec::new();

    for event in events {
        let Some(kind) = EventKind::parse(&event.kind) else { continue };
        match (Event::parse(kind, &event.reason), event.old_offset.zip(event.new_offset)) {
            (Event::DeadLettersDeleted { count, .. }, Some((from, to))) if count == to.abs_diff(from) => {
                deleted.extend(from..to);
            }
            (Event::DeadLettersDeleted { .. }, Some((from, to))) => deleted.extend([from, to - 1]),
            (Event::Replayed { range, .. }, _) => replays.push(range),
            // The text of the event was edited, so nothing can be ruled out.
            _ if kind == EventKind::Replayed => replays.push(EVERY_OFFSET),
            _ => {}
        }
    }

    for Interval { from, to } in replays {
        deleted.extract_if(from..to, |_| true).for_each(drop);
    }
    deleted
}

fn contains(range: Interval, offset: i64) -> bool {
    (range.from..range.to).contains(&offset)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes events as `KIND OLD NEW REASON`, the oldest first. Returns a letter for each of the first
    /// offsets.
    fn written(events: &[&str]) -> String {
        let parse = |line: &&str| {
            let mut words = line.splitn(4, ' ');
            StoredEvent {
                kind: words.next().unwrap().to_owned(),
                old_offset: words.next().unwrap().parse().ok(),
                new_offset: words.next().unwrap().parse().ok(),
                reason: words.next().unwrap_or_default().to_owned(),
                ..StoredEvent::default()
            }
        };
        let events: Vec<_> = events.iter().rev().map(parse).collect();
        let passes = ReadPasses::new(&events);

        let letter = |offset| match passes.written(offset) {
            Written::Yes => 'y',
            Written::No => 'n',
            Written::Maybe => '?',
        };
        (0..6).map(letter).collect()
    }

    #[test]
    fn skipped_record_is_unwritten_unless_another_pass_has_read_it() {
        assert_eq!(written(&[]), "yyyyyy");
        assert_eq!(written(&["skipped 2 3", "skipped 3 4"]), "yynnyy");
        assert_eq!(written(&["skipped 2 3", "reset 5 0"]), "yyyyyy");
        assert_eq!(written(&["skipped 2 3", "rewound 5 1"]), "yyyyyy");
        assert_eq!(written(&["reset 5 0", "skipped 2 3"]), "yyyyyy");
        assert_eq!(written(&["skipped 2 3", "reset 5 0", "skipped 2 3"]), "yynyyy");
    }

    #[test]
    fn records_that_a_reset_jumped_over_may_have_been_written() {
        assert_eq!(written(&["reset 2 5"]), "yy???y");
        assert_eq!(written(&["reset 4 1", "reset 2 5"]), "yyyy?y");
    }

    #[test]
    fn events_of_a_replaced_log_say_nothing_about_the_current_one() {
        assert_eq!(written(&["skipped 1 2", "log_replaced 3 0", "reset 3 5"]), "yyyyyy");
        assert_eq!(written(&["skipped 1 2", "reset 3 -", "reset - 5"]), "yyyyyy");
        assert_eq!(written(&["log_replaced 5 0", "reset 5 0", "skipped 2 3"]), "yynyyy");
    }

    #[test]
    fn deleted_dead_letter_is_unwritten_if_it_is_known_and_was_not_replayed() {
        let all = "dead_letters_deleted 1 5 4 of the dead letters: test";
        let some = "dead_letters_deleted 1 5 3 of the dead letters: test";

        assert_eq!(written(&[all]), "ynnnny");
        assert_eq!(written(&[some]), "ynyyny");
        assert_eq!(written(&["replayed - - 2 of the dead letters in 1..3", all]), "yyynny");
        assert_eq!(written(&["replayed - - edited", all]), "yyyyyy");
        assert_eq!(written(&["reset 6 3", all]), "ynnyyy");
        assert_eq!(written(&["log_replaced 3 0", "reset 3 0", all]), "yyynny");
    }
}
