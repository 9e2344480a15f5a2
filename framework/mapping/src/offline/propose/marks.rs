//! Writes the options that mark the columns whose types were guessed from values without a schema.

use super::ProposalBuilder;
use super::names::toml_string;
use crate::dialect::types::ColumnType;

impl ProposalBuilder<'_, '_> {
    /// Returns the lines of these options.
    pub(super) fn guess_marks(&self) -> String {
        use ColumnType::{Decimal, Double, Integer, LocalTimestamp, WideDecimal};

        let line = |option: &str, types: &[ColumnType], comment: &str| {
            let marked = self.columns.iter().filter(|column| column.is_guessed && types.contains(&column.of));
            let names = Vec::from_iter(marked.map(|column| toml_string(&column.name.replace("${", "$${"))));
            (!names.is_empty()).then(|| format!("{option} = [{}] # {comment}\n", names.join(", ")))
        };
        let lines = [
            line("guessed_numbers", &[Integer, Decimal, WideDecimal, Double], "rejects codes such as 007"),
            line("guessed_local_times", &[LocalTimestamp], "rejects times with an offset"),
        ];
        lines.into_iter().flatten().collect()
    }
}
