//! Writes the notes about columns whose type the sample does not settle.

use super::ProposalBuilder;
use super::names::toml_key;
use crate::dialect::epoch_columns::EpochColumn;
use crate::dialect::types::ColumnType;

impl<T> ProposalBuilder<'_, '_, T> {
    /// Adds the notes, after all columns have their names. `new_table` is `None` if the table exists, in which
    /// case its columns may have other types than the proposed ones.
    pub(super) fn add_column_notes(&mut self, new_table: Option<&str>) {
        let unknown = self.columns.iter().filter(|column| column.is_type_unknown);
        let unknown = Vec::from_iter(unknown.map(|column| toml_key(&column.name)));
        if new_table.is_some() && !unknown.is_empty() {
            self.notes.push(format!(
                "these columns are text, because their fields were null in every sampled record: {}. If you \
                 expect numbers, times or objects, change their types",
                unknown.join(", ")
            ));
        }

        self.add_epoch_notes(new_table);
    }

    fn add_epoch_notes(&mut self, new_table: Option<&str>) {
        let dialect = self.table_factory.dialect;
        for column in &self.columns {
            let Some((per_second, unit)) = column.epoch_unit else { continue };
            let key = toml_key(&column.name);
            let option = match column.line() {
                Some(_) => format!("set as = \"{unit}\" in columns.{key}"),
                None => format!("add columns.{key} = {{ as = \"{unit}\" }} to the mapping"),
            };

            let steps = match new_table.zip(dialect.ddl.epoch_conversion) {
                Some((table, conversion)) => {
                    let spare = self.names.reserve_similar(&format!("{}_new", column.name));
                    let [table, column, spare] =
                        &[table, &column.name, &spare].map(|name| dialect.identifier(name));
                    let sql = conversion(&EpochColumn { table, column, spare, per_second });
                    format!("stop the sink, {option}, and run: {sql}")
                }
                None => format!("use a {} column, and {option}", ColumnType::Instant.name(dialect)),
            };
            self.notes.push(format!(
                "column {key} gets numbers that look like times. To store them as times, {steps}"
            ));
        }
    }
}
