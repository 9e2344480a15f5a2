//! Decides whether two writes of one key can become one write, and merges them.
//!
//! The later row *covers* the earlier one if it has a value for every column that the earlier one has. The
//! *related columns* are those through which rows depend on each other, such as a column with a unique index.
//! Merging must not move a change to one of them past the records of other keys. The [parent module](super)
//! defines the other terms.

use oncesink_engine::Counts;

use super::{FoldInput, FoldOutcome, MissingRowAction, NetChange, PendingWrite, collapse};
use crate::batch::order::{OrderRules, WriteOrder};
use crate::row::groups::{RowGroups, RowPosition};

/// What the versions of two writes say about the later write.
#[derive(Clone, Copy, PartialEq, Eq)]
enum VersionComparison {
    /// It has a lower version, so it changes nothing.
    Outdated,
    /// It overwrites the earlier write. That is also the case if neither has a version.
    Newer,
    /// Only the stored row can decide what the two writes do.
    Incomparable,
}

/// Two writes of one key, and how they relate.
struct WritePair {
    earlier: PendingWrite,
    later: PendingWrite,
    later_covers_earlier: bool,
    is_later_outdated: bool,
    /// Whether the later write may change a related column in a table that is written in record order.
    affects_other_keys: bool,
}

impl WritePair {
    /// Returns whether the earlier write does nothing if its row is missing, as a soft delete does.
    fn is_earlier_optional(&self) -> bool {
        self.earlier.if_missing == MissingRowAction::Skip
    }
}

impl NetChange {
    /// Folds a `later` write into the `earlier` write of its key, under
    /// [`FoldRule::Last`](super::FoldRule::Last).
    #[inline]
    pub(super) fn overwrite(
        &mut self,
        earlier: PendingWrite,
        later: PendingWrite,
        input: &FoldInput<'_, '_>,
        groups: &RowGroups,
        counts: &mut [Counts],
    ) -> FoldOutcome {
        let later_covers_earlier = covers(groups, later.row, earlier.row);
        let comparison = self.compare_versions(earlier, later, input, later_covers_earlier);
        if comparison == VersionComparison::Incomparable
            || would_bypass_insert_triggers(earlier, later, input)
        {
            return FoldOutcome::NeedsNextPass;
        }

        let is_later_outdated = comparison == VersionComparison::Outdated;
        let affects_other_keys = input.rules.order != WriteOrder::ByKey
            && self.changes_related_columns(input.rules, earlier, later, groups);
        let pair = WritePair { earlier, later, later_covers_earlier, is_later_outdated, affects_other_keys };
        if let Some(obstacle) = self.merge_obstacle(&pair, input) {
            return obstacle;
        }

        if is_later_outdated {
            collapse(counts, later.counted);
            return FoldOutcome::Accepted;
        }
        if !self.accumulate(input) {
            return FoldOutcome::NeedsNextPass;
        }

        collapse(counts, earlier.counted);
        self.merge(&pair, input, groups);
        FoldOutcome::Accepted
    }

    #[inline]
    fn compare_versions(
        &self,
        earlier: PendingWrite,
        later: PendingWrite,
        input: &FoldInput<'_, '_>,
        later_covers_earlier: bool,
    ) -> VersionComparison {
        let earlier_version = self.extras.as_ref().and_then(|extras| extras.version.as_ref());
        let (new, old) = match (&input.row.version, earlier_version) {
            (None, None) => return VersionComparison::Newer,
            (Some(new), Some(old)) if later.if_missing == earlier.if_missing => (new, old),
            _ => return VersionComparison::Incomparable,
        };

        if new < old {
            VersionComparison::Outdated
        } else if later_covers_earlier {
            VersionComparison::Newer
        } else {
            // The stored version may lie between the two. The columns that only the earlier row has must then
            // not be written.
            VersionComparison::Incomparable
        }
    }

    /// Returns the outcome for two writes that must be kept apart, or `None` if they can be merged.
    #[inline]
    fn merge_obstacle(&self, pair: &WritePair, input: &FoldInput<'_, '_>) -> Option<FoldOutcome> {
        let moves_past_other_changes = !pair.is_later_outdated && !self.is_directly_before(input);
        if moves_past_other_changes && pair.affects_other_keys {
            return Some(FoldOutcome::NeedsNextPass);
        }
        if moves_past_other_changes && self.is_pinned {
            return Some(FoldOutcome::EarlierWriteIsPinned);
        }

        // The columns of an optional update must not end up in a row that the later record creates.
        if pair.is_earlier_optional() && !pair.later_covers_earlier {
            return Some(FoldOutcome::NeedsNextPass);
        }

        None
    }

    /// Makes the later write the write of this change, and keeps what is still needed of the earlier one.
    #[inline]
    fn merge(&mut self, pair: &WritePair, input: &FoldInput<'_, '_>, groups: &RowGroups) {
        let WritePair { earlier, later, .. } = *pair;

        if input.rules.order == WriteOrder::AllByRecord || self.is_directly_before(input) {
            self.sequence = input.sequence;
            self.is_pinned |= input.rules.pins_writes && pair.affects_other_keys;
        }

        // Equal keys can be spelled differently, as `a` and `A` are in a case-insensitive column. A row keeps
        // the spelling with which it was inserted.
        let needs_earlier_spelling =
            || !pair.is_earlier_optional() && groups.differ(earlier.row, later.row, &input.mapping.key);
        if !pair.later_covers_earlier || needs_earlier_spelling() {
            self.extras().earlier_rows.push(earlier.row);
        }

        let if_missing = if pair.is_earlier_optional() { later.if_missing } else { earlier.if_missing };
        self.set_write(PendingWrite { if_missing, ..later }, &input.row.version);
    }

    /// Returns whether the `later` row may leave other values in the related columns than the `earlier` one.
    fn changes_related_columns(
        &self,
        rules: &OrderRules,
        earlier: PendingWrite,
        later: PendingWrite,
        groups: &RowGroups,
    ) -> bool {
        let may_create_row =
            later.if_missing == MissingRowAction::Insert && earlier.if_missing == MissingRowAction::Skip;
        let keeps_value = |column: usize| {
            let mut rows = self.extras.iter().flat_map(|extras| &extras.earlier_rows).chain([&earlier.row]);
            let latest = rows.rfind(|row| groups.has(**row, column));
            latest.is_some_and(|latest| !groups.differ(*latest, later.row, &[column]))
        };

        rules
            .related_columns
            .iter()
            .any(|column| may_create_row || (groups.has(later.row, *column) && !keeps_value(*column)))
    }
}

/// Returns whether merging would turn an upsert into a part of an update, which runs no insert triggers.
#[inline]
fn would_bypass_insert_triggers(
    earlier: PendingWrite,
    later: PendingWrite,
    input: &FoldInput<'_, '_>,
) -> bool {
    earlier.if_missing == MissingRowAction::Reject
        && later.if_missing == MissingRowAction::Insert
        && input.mapping.table.behaviour().insert_triggers.is_some()
}

/// Returns whether the later row has a value for every column that the earlier one has.
fn covers(groups: &RowGroups, later: RowPosition, earlier: RowPosition) -> bool {
    if later.group == earlier.group {
        return true;
    }

    let columns = |row: RowPosition| groups.groups().get(row.group).map_or(&[][..], |group| &group.columns);
    columns(earlier).iter().all(|column| columns(later).binary_search(column).is_ok())
}
