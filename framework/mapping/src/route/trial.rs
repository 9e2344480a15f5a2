//! The decisions of routing that depend on the converted values of a row.
//!
//! This is the only module of `route` that uses the row builder, which is in a higher layer.

use oncesink_engine::BadRecord;

use super::doubt::Doubt;
use super::step::{RoutedValue, RowStep};
use crate::row::RowBuilder;

impl RowStep<'_, '_> {
    /// Returns the key of this step's row, or `None` if its columns do not accept it.
    pub(super) fn converted_key(&self) -> Option<Vec<u8>> {
        RowBuilder::new(self.mapping, self.input.arena).build_key(self)
    }

    /// Returns whether two steps have the same key after its conversion, as two times of one day have in a
    /// date column. A target without tables compares its own keys.
    pub(super) fn has_same_key_as(&self, other: &Self) -> bool {
        !self.mapping.is_selection()
            && self.converted_key().is_some_and(|key| Some(key) == other.converted_key())
    }

    /// Returns the error or the doubt that the row of this step would have, without noting it.
    #[cold]
    pub(super) fn try_row(&self) -> Result<(), Box<BadRecord>> {
        let mut doubt = Doubt::default();
        let input = RoutedValue { doubt: &doubt, ..*self.input };
        let step = RowStep { input: &input, ..*self };

        let mut row = RowBuilder::new(self.mapping, input.arena);
        row.build(&step)?;
        (0..row.cells.len()).try_for_each(|column| row.encoded(&step, column).map(drop))?;
        doubt.take().map_or(Ok(()), Err)
    }
}
