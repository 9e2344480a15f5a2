//! Keeps the decision of a `reset` valid until the store has locked the offsets.
//!
//! The command chooses its positions and checks the target without a lock, while a sink may be committing.
//!
//! Invariant: an offset is lowered only from a value for which the command has judged that.

use crate::util::ordered::ordered_map;
use std::collections::BTreeMap;

use super::leader_epochs::LeaderEpochs;
use super::operator_rules::{CommandError, OffsetMove, StatusRow};

/// What a reset does if a partition's stored offset is beyond the new one when it is locked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ResetGuard {
    /// The partition was planned to stay or advance, so it keeps its stored offset.
    NeverLower,
    /// The reset is refused unless the stored offset is still this one. `None` means that there was none.
    LowerOnlyFrom(Option<i64>),
}

/// The guards of one topic by partition number. A partition without a guard may move back from any offset.
#[derive(Clone, Debug, Default)]
pub struct ResetGuards {
    by_partition: BTreeMap<i32, ResetGuard>,
    /// The number of partitions that the topic has in Kafka, if the command has supplied it.
    partition_count: Option<i32>,
    /// Whether the command may repeat the reset after a refusal, which must therefore have changed nothing.
    is_repeatable: bool,
    /// The leader epochs that the command has seen. They keep the new offsets valid until a sink claims them.
    pub epochs: LeaderEpochs,
}

impl FromIterator<(i32, ResetGuard)> for ResetGuards {
    fn from_iter<I: IntoIterator<Item = (i32, ResetGuard)>>(guards: I) -> Self {
        Self { by_partition: ordered_map(guards), ..Self::default() }
    }
}

impl ResetGuards {
    /// Sets the leader epochs to store with the new offsets.
    #[must_use]
    pub fn with_epochs(self, epochs: LeaderEpochs) -> Self {
        Self { epochs, ..self }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_partition.is_empty()
    }

    /// Announces that a refused reset may be [renewed](Self::renew) and repeated.
    pub fn set_repeatable(&mut self) {
        self.is_repeatable = true;
    }

    pub(crate) fn is_repeatable(&self) -> bool {
        self.is_repeatable
    }

    /// Lets the reset of one partition be the first to give its topic a stored offset.
    pub fn set_partition_count(&mut self, count: i32) {
        self.partition_count = Some(count);
    }

    /// Returns the partition count that the reset of one partition must record, if no partition of its topic is
    /// `recorded` yet. The others then have a missing row, so they stop instead of following a start policy.
    pub fn count_to_record(&self, recorded: Option<i32>) -> Option<i32> {
        self.partition_count.filter(|_| recorded.is_none_or(|count| count == 0))
    }

    /// Lets each partition that may move back do so from its offset in `rows`, which must be those of one
    /// topic. Returns whether any of them had been judged at another offset.
    pub fn renew<'r>(&mut self, rows: impl IntoIterator<Item = &'r StatusRow>) -> bool {
        let mut has_moved = false;
        for row in rows {
            if let Some(ResetGuard::LowerOnlyFrom(judged)) = self.by_partition.get_mut(&row.place.partition) {
                has_moved |= judged.replace(row.offset) != Some(row.offset);
            }
        }
        has_moved
    }

    /// Lets each partition that may move back do so from any offset.
    pub fn allow_any_offset(&mut self) {
        self.by_partition.retain(|_, guard| *guard == ResetGuard::NeverLower);
    }

    /// Corrects the moves that a store has decided from its locked offsets.
    ///
    /// # Errors
    /// Refuses if a partition would move back from an offset that the command has not judged.
    pub fn apply(&self, moves: &mut [OffsetMove]) -> Result<(), CommandError> {
        for moved in moves {
            let (Some(old), Some(new)) = (moved.old, moved.new) else { continue };

            match self.by_partition.get(&moved.place.partition).filter(|_| new < old) {
                Some(ResetGuard::NeverLower) => moved.new = moved.old,
                Some(ResetGuard::LowerOnlyFrom(judged)) if *judged != moved.old => {
                    return Err(CommandError::Refused(format!(
                        "{} has moved to offset {old} since this reset checked the target, so offset {new} could \
                         write records a second time; nothing was changed. Stop or pause the sink, and run the \
                         command again",
                        moved.place
                    )));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
