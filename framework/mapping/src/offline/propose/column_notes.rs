//! Writes the notes about columns whose type the sample does not settle.

use super::names::{toml_key, toml_string};
use super::strings::StringContent;
use super::{ProposalBuilder, ProposedColumn};
use crate::dialect::epoch_columns::EpochColumn;
use crate::dialect::types::ColumnType;
use oncesink_engine::internal::names;

const CHANGING_A_TYPE: &str = "to change the type of a column, edit the CREATE TABLE statement. If the table exists \
    and is still empty, drop the column and add it again";

impl ProposalBuilder<'_, '_> {
    /// Adds the notes, after all columns have their names. `new_table` is `None` if the table exists, in which
    /// case its columns may have other types than the proposed ones.
    pub(super) fn add_column_notes(&mut self, new_table: Option<&str>) {
        let unknown = self.columns.iter().filter(|column| column.is_type_unknown);
        let unknown = Vec::from_iter(unknown.map(|column| toml_key(&column.name)));
        if new_table.is_some() && !unknown.is_empty() {
            self.notes.push(format!(
                "these columns are text, because their fields were null in every sampled record: {}. If you \
                 expect numbers, times or objects, change their types",
                names::list(&unknown)
            ));
        }

        self.add_epoch_notes(new_table);
        if new_table.is_some() {
            self.add_odd_value_notes();
        }

        let earlier_notes = self.notes.len();
        self.add_time_format_notes();
        // CSV has its own note about numbers in quotes.
        if new_table.is_some() && self.sample.csv.is_none() {
            self.add_number_note();
        }
        if new_table.is_some() {
            self.add_double_notes();
        }
        if self.notes.len() > earlier_notes {
            self.notes.push(CHANGING_A_TYPE.to_owned());
        }
    }

    fn add_odd_value_notes(&mut self) {
        for column in &self.columns {
            let key = toml_key(&column.name);
            if column.rejects_null_characters {
                self.notes.push(format!(
                    "column {key} cannot store the character U+0000, so a sampled record that has it is bad. To \
                     store such texts without it, add null_characters = \"remove\" to the mapping"
                ));
            }
            if column.quotes_strings {
                self.notes.push(format!(
                    "column {key} holds JSON, because its field is not always a string. Its strings keep their quotes"
                ));
            }
        }
    }

    fn add_double_notes(&mut self) {
        for column in self.columns.iter().filter(|column| column.may_change_doubles) {
            self.notes.push(format!(
                "column {} has a JSON type that can change the last digit of a double. To keep every digit, \
                 give it the type {} before the first run, and {}",
                toml_key(&column.name),
                ColumnType::JsonText.name(self.table_factory.dialect),
                column.how_to_set("as = \"json-text\"")
            ));
        }
    }

    fn add_time_format_notes(&mut self) {
        for column in &self.columns {
            let Some(StringContent::Times { of, pattern, alternative }) = &column.string_content else {
                continue;
            };
            let mut note = format!(
                "column {} gets strings that look like times. To store them as times, give it the type {} \
                 before the first run, and {}",
                toml_key(&column.name),
                of.name(self.table_factory.dialect),
                column.how_to_set(&format!("time_format = \"{pattern}\""))
            );

            if let Some(alternative) = alternative {
                note += &format!(
                    ". The sample also fits \"{alternative}\", so find out whether the day or the month comes first"
                );
            }
            if !pattern.contains("yyyy") {
                note += ". This reads the last two digits of the date as a year from 2000 to 2099";
            }
            self.notes.push(note);
        }
    }

    fn add_number_note(&mut self) {
        let columns =
            self.columns.iter().filter(|column| column.string_content == Some(StringContent::Numbers));
        let quoted = Vec::from_iter(columns.map(|column| toml_key(&column.name)));
        if !quoted.is_empty() {
            self.notes.push(format!(
                "these columns are text, because their numbers are in quotes: {}. To sort one as numbers, \
                 give it the type {} before the first run. The mapping needs no change",
                names::list(&quoted),
                ColumnType::WideDecimal.name(self.table_factory.dialect)
            ));
        }
    }

    fn add_epoch_notes(&mut self, new_table: Option<&str>) {
        let dialect = self.table_factory.dialect;
        for column in &self.columns {
            let Some((per_second, unit)) = column.epoch_unit else { continue };
            let key = toml_key(&column.name);
            let option = column.how_to_set(&format!("as = \"{unit}\""));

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

impl ProposedColumn {
    /// Returns the instruction that gives this column an option.
    fn how_to_set(&self, option: &str) -> String {
        let key = toml_key(&self.name);
        match (&self.from, self.optional) {
            (None, false) => format!("add columns.{key} = {{ {option} }} to the mapping"),
            (Some(from), false) => {
                format!("change its line to columns.{key} = {{ from = {}, {option} }}", toml_string(from))
            }
            (_, true) => format!("set {option} in columns.{key}"),
        }
    }
}
