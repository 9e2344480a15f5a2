//! Tells how to apply the advice for a column to only one table of a [pattern](super::patterns).
//!
//! An entry of `columns` in the pattern itself could halt each table that lacks the column, or change the
//! values of the others.

use super::step::RowStep;
use crate::config::quoting::toml_string;

impl RowStep<'_, '_> {
    /// Returns the sentences that follow the advice to add an entry to `columns`. They are empty unless the
    /// table belongs to a pattern.
    #[cold]
    pub(crate) fn own_mapping_advice(&self) -> String {
        let section = &self.mapping.section;
        let Some((pattern, name)) = section.table_pattern().zip(section.named_table()) else {
            return String::new();
        };
        let warning = ". If you add an entry to columns, it applies to all tables of the pattern";

        // The option `table` cannot express these characters.
        let table = name.display();
        let can_be_written = !name.table.contains('.') && !table.contains("${");
        match pattern.conditions_of(self.input.tested).filter(|_| can_be_written) {
            Some(conditions) => format!(
                "{warning}. For this table alone, put it into a copy of the mapping that has table = {}, {}",
                toml_string(&table),
                conditions.join(", ")
            ),
            None => warning.to_owned(),
        }
    }
}
