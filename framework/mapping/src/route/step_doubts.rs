//! Words the [doubts](super::doubt) of a step.

use oncesink_engine::internal::Decision;

use super::step::RowStep;
use crate::config::quoting::toml_string;

impl RowStep<'_, '_> {
    /// Notes a doubt about the record. `why` gives the cause and the answers.
    #[cold]
    pub(super) fn doubt(&self, decision: Decision, why: &str) {
        let mapping = self.mapping;
        self.input.doubt.note(|| {
            mapping.undecided(
                self.input.record,
                decision,
                format!("{}: {why}", mapping.table.display()),
                None,
            )
        });
    }

    /// Notes that the value for a column is ambiguous. `why` gives the cause and the answers.
    #[cold]
    pub(crate) fn doubt_column(&self, decision: Decision, column: usize, why: impl FnOnce() -> String) {
        let mapping = self.mapping;
        self.input.doubt.note(|| {
            let name = &mapping.table.columns()[column].name;
            let message = match mapping.is_statement() {
                true => format!("parameter :{name}: {}", why()),
                false if mapping.is_selection() => format!("{}: {name}: {}", mapping.table.display(), why()),
                false => format!("column {}.{name}: {}", mapping.table.display(), why()),
            };
            mapping.undecided(self.input.record, decision, message + &self.own_mapping_advice(), Some(column))
        });
    }

    /// Returns the sentences that follow the advice to add an entry to `columns`. They are empty unless the
    /// table belongs to a [pattern](super::patterns). An entry in the pattern itself could halt each table
    /// that lacks the column, or change the values of the others.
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
                "{warning}. For this table alone, find all values that name it, and put the entry into a copy of the mapping that has table = {}, {}",
                toml_string(&table),
                conditions.join(", ")
            ),
            None => warning.to_owned(),
        }
    }
}
