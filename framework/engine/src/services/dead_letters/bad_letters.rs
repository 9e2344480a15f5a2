//! Holds back the dead letters that would supersede an earlier one that is still bad. This module does no
//! I/O.
//!
//! Invariant: a dead letter is held back only if it is known to share a row with the earlier one, or if their
//! Kafka key stands for the row. An unreadable record without a key therefore holds back nothing.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

use super::NotReplayedReason;
use super::order::{RecordEffect, conflicts, record_effects};
use crate::model::preview::Touches;
use crate::model::record::Record;

/// The dead letters of a partition that stay pending because they are bad, or because an earlier one is.
#[derive(Default)]
pub(super) struct BadLetters {
    /// The first of them that each effect would supersede, by the hash of that effect.
    pending: HashMap<u64, PendingLetter>,
    /// The dead letters that are being decided, by offset.
    batch: HashMap<i64, LetterEffects>,
    hasher: RandomState,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PendingLetter {
    offset: i64,
    /// The offset of the bad dead letter, which is this one or the one that it waits for.
    cause: i64,
}

/// The hashes of the effects that a dead letter has, and of those that would supersede it.
struct LetterEffects {
    own: Vec<u64>,
    conflicts: Vec<u64>,
}

impl BadLetters {
    /// Replaces the dead letters that the other methods are called for.
    pub(super) fn begin_batch<'r>(&mut self, letters: impl Iterator<Item = (Record<'r>, Touches)>) {
        let effects = letters.map(|(letter, touches)| (letter.offset(), self.effects(letter.key(), touches)));
        self.batch = effects.collect();
    }

    /// Notes that a dead letter is still bad.
    pub(super) fn note_bad(&mut self, offset: i64) {
        self.note_pending(PendingLetter { offset, cause: offset });
    }

    /// Returns why a dead letter has to wait, in which case the later ones of all its rows wait too. The dead
    /// letters must be passed in order.
    pub(super) fn hold_back(&mut self, offset: i64) -> Option<NotReplayedReason> {
        let earlier = self.batch.get(&offset)?.own.iter().filter_map(|effect| self.pending.get(effect));
        let cause = earlier.filter(|letter| letter.offset < offset).min()?.cause;

        self.note_pending(PendingLetter { offset, cause });
        Some(NotReplayedReason::EarlierLetter(cause))
    }

    fn note_pending(&mut self, letter: PendingLetter) {
        for effect in self.batch.get(&letter.offset).into_iter().flat_map(|effects| &effects.conflicts) {
            let first = self.pending.entry(*effect).or_insert(letter);
            *first = letter.min(*first);
        }
    }

    fn effects(&self, key: Option<&[u8]>, touches: Touches) -> LetterEffects {
        let hashes = |effects: Vec<(RecordEffect, _)>| {
            let certain = effects.into_iter().map(|(effect, _)| effect).filter(RecordEffect::is_certain);
            certain.map(|effect| self.hasher.hash_one(effect)).collect()
        };

        // An unreadable dead letter waits for no other, so that the write reports why it is bad.
        let (own, touches) = match touches {
            Touches::Unreadable(Some(rows)) if !rows.is_empty() => (Vec::new(), Touches::Keys(rows)),
            Touches::Unreadable(_) => (Vec::new(), Touches::Unknown),
            touches => (hashes(record_effects(&touches, key)), touches),
        };
        LetterEffects { own, conflicts: hashes(conflicts(&touches, key)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Touches::{Everything, Keys, Sums, Unknown, Unreadable};
    use crate::{SliceBuilder, TopicPartition};

    fn rows(names: &str) -> Vec<Vec<u8>> {
        names.bytes().map(|name| vec![name]).collect()
    }

    /// Returns for each dead letter whether it waits for the one at offset `bad`. An empty key is null.
    fn waiting(letters: &[(&str, Touches)], bad: i64) -> Vec<bool> {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        for (offset, (key, _)) in (0..).zip(letters) {
            slice.push(offset, None, None, Some(key.as_bytes()).filter(|key| !key.is_empty()), None, []);
        }
        let slice = slice.build();

        let mut pending = BadLetters::default();
        pending.begin_batch(
            (0..).zip(letters).map(|(nth, (_, touches))| (slice.record(nth).unwrap(), touches.clone())),
        );
        pending.note_bad(bad);
        let waits = |offset| pending.hold_back(offset) == Some(NotReplayedReason::EarlierLetter(bad));
        (0..).take(letters.len()).map(waits).collect()
    }

    #[test]
    fn dead_letter_waits_only_if_it_would_supersede_the_bad_one() {
        for (bad, later, waits) in [
            (("k", Keys(rows("a"))), ("l", Keys(rows("a"))), true),
            (("k", Keys(rows("a"))), ("k", Keys(rows("b"))), false),
            (("k", Keys(rows(""))), ("k", Keys(rows(""))), false),
            (("k", Sums(rows("a"))), ("k", Sums(rows("a"))), false),
            (("k", Sums(rows("a"))), ("k", Keys(rows("a"))), true),
            (("", Everything), ("k", Keys(rows(""))), true),
            (("k", Unknown), ("k", Unknown), true),
            (("k", Unknown), ("l", Unknown), false),
            (("", Unknown), ("", Unknown), false),
            (("", Unreadable(Some(rows("a")))), ("", Keys(rows("a"))), true),
            (("k", Unreadable(Some(rows("a")))), ("k", Keys(rows("b"))), false),
            (("k", Unreadable(Some(rows("")))), ("k", Keys(rows(""))), false),
            (("k", Unreadable(None)), ("k", Keys(rows("a"))), true),
            (("", Unreadable(None)), ("", Keys(rows("a"))), false),
            (("k", Keys(rows("a"))), ("k", Unreadable(Some(rows("a")))), false),
        ] {
            let letters = [bad, later];
            assert_eq!(waiting(&letters, 0), [false, waits], "{letters:?}");
        }
    }

    #[test]
    fn waiting_dead_letter_holds_back_the_later_ones_of_its_other_rows() {
        let letters = ["ab", "a", "b", "ab", "b", "c"].map(|names| ("", Keys(rows(names))));
        assert_eq!(waiting(&letters, 1), [false, false, false, true, true, false]);
    }
}
