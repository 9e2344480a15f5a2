//! Decides whether a delete can take the place of the earlier changes of its key.
//!
//! The [parent module](super) defines the terms.

use super::{FoldInput, NetChange};
use crate::batch::order::WriteOrder;

impl NetChange {
    /// Returns whether the delete in `input` can take the place of the changes so far.
    pub(super) fn can_absorb_delete(&self, input: &FoldInput<'_, '_>) -> bool {
        // An earlier delete with a version may leave the row in place, so it cannot stand for this one.
        if self.delete.is_some_and(|delete| delete.has_version) {
            return false;
        }

        self.write.is_none() || self.can_discard_write(input)
    }

    /// Returns whether the delete in `input` makes `write` unnecessary.
    fn can_discard_write(&self, input: &FoldInput<'_, '_>) -> bool {
        // A delete with a version may leave the row in place, and the write is then still needed.
        if input.row.version.is_some() {
            return false;
        }

        // If no other change lies between the write and the delete, nothing can depend on the write.
        if self.is_directly_before(input) {
            return true;
        }
        if self.is_pinned {
            return false;
        }

        // The write may free a unique value. For example, record 1 renames row A from `x` to `y`, record 2
        // gives the name `x` to row B, and record 3 deletes A. Record 1 can be discarded only if A is deleted
        // before record 2 is written.
        match input.rules.order {
            // The rows of this table are written in any order, so none can wait for such a value.
            WriteOrder::ByKey => true,
            // A write that changes a unique value would be pinned, and this one is not.
            WriteOrder::AllByRecord => true,
            // The deletes of the first pass run before all rows. In a later pass, only an earlier delete of A
            // is early enough.
            WriteOrder::RowsByRecord => input.is_first_pass || self.delete.is_some(),
        }
    }
}
