//! Marks the proposed columns whose types were guessed from values without a schema.

use super::ProposalBuilder;
use crate::ddl::guess_marks::guess_marks;

impl ProposalBuilder<'_, '_> {
    /// Returns the lines of the options that do so.
    pub(super) fn guess_marks(&self) -> String {
        let guessed = self.columns.iter().filter(|column| column.is_guessed);
        guess_marks(&Vec::from_iter(guessed.map(|column| (column.name.clone(), column.of))), [&[], &[]])
    }
}
