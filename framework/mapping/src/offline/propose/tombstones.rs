//! Proposes what a tombstone does, and the write mode that this needs.
//!
//! Invariant: a sampled tombstone gets a row or deletes one. If an existing table allows neither, nothing is
//! proposed. A new table has rows for tombstones even if none was sampled.

use oncesink_engine::Record;

use super::names::{toml_key, toml_string};
use super::record_keys::KEY_COLUMN;
use super::{ProposalBuilder, ProposedColumn, option_line};
use crate::dialect::types::{ColumnType, KEY_LENGTH};

const MARK_COLUMN: &str = "kafka_tombstone";
const LACKS_KEYS: &str =
    "Tombstones cannot delete rows by the record key, because some sampled records have no key";

impl ProposalBuilder<'_, '_> {
    /// Adds the options `mode` and `delete`, after all other columns. A history of change events already has
    /// its mode. The error says how the existing table could take the sampled tombstones.
    pub(super) fn add_mode_and_delete(&mut self, table: &str, records: &[Record<'_>]) -> Result<(), String> {
        let (has_tombstones, is_history) = (self.sample.has_tombstones, self.sample.is_debezium);
        let mark = self.names.reserve_similar(MARK_COLUMN);
        let has_mark = self.request.ledger.is_none() && self.request.allows(&mark);
        let has_keys = records.iter().all(|record| record.key().is_some());

        let mut mode =
            option_line("mode = \"insert\"", "one row per record; \"upsert\" keeps one row per key");
        let delete = if (has_tombstones || has_mark) && !is_history && self.adopt_primary_key(records) {
            mode = option_line(
                "mode = \"upsert\"",
                "one row per key, because the record key fills the primary key",
            );
            Some(option_line("delete = \"tombstone\"", "a record without a value deletes the row of its key"))
        } else if has_mark && self.columns_that_need_a_value(&mark).is_empty() {
            Some(self.add_tombstone_mark(mark, has_keys))
        } else if !has_tombstones {
            None
        } else if self.request.ledger.is_some() || !self.sample.deleted_rows.is_empty() {
            // Each row of a ledger stands for a value, and a delete event has a row of its own.
            Some(option_line("delete = \"none\"", "records without a value are skipped"))
        } else {
            return Err(self.describe_choices(table, &mark, has_keys));
        };

        if is_history {
            self.keys.extend(delete);
        } else {
            self.keys.splice(0..0, std::iter::once(mode).chain(delete));
        }
        Ok(())
    }

    /// Adds the column that marks the rows of tombstones, and returns the option that fills it.
    fn add_tombstone_mark(&mut self, mark: String, has_keys: bool) -> String {
        if self.sample.has_tombstones && !self.sample.is_debezium {
            let advice = if has_keys {
                format!(
                    "If records should overwrite and delete the rows of their keys, give the table a primary \
                     key that is filled from the record's key{}, and set mode = \"upsert\" and delete = \
                     \"tombstone\". Do this before the first run",
                    self.key_definition().map(|definition| format!(" ({definition})")).unwrap_or_default()
                )
            } else {
                LACKS_KEYS.to_owned()
            };
            self.notes.push(format!(
                "some records are tombstones (they have no value), and each gets a row in which {} is true. \
                 {advice}",
                toml_key(&mark)
            ));
        }

        let option = format!("delete = {}", toml_string(&format!("row:{mark}")));
        self.columns.push(ProposedColumn::extra(mark.clone(), ColumnType::Boolean));
        self.tombstone_mark = Some(mark);
        option_line(&option, "a record without a value gets a row, marked in this column")
    }

    /// Returns the columns of the existing table that the row of a tombstone could not leave empty.
    fn columns_that_need_a_value(&self, mark: &str) -> Vec<&str> {
        let is_outside_value = |name: &str| {
            let column = self.columns.iter().find(|column| column.name == name);
            let from = column.and_then(|column| column.from.as_deref());
            name == mark || matches!(from, Some("key" | "partition" | "offset"))
        };

        let required = self.request.existing_columns.into_iter().flatten().filter(|column| column.required);
        required.map(|column| column.name.as_str()).filter(|name| !is_outside_value(name)).collect()
    }

    /// Returns the definition that makes the column for the record key a primary key.
    fn key_definition(&self) -> Option<String> {
        let dialect = self.table_factory.dialect;
        let column = self.columns.iter().find(|column| column.takes_record_key())?;
        let of = if column.can_be_key() { column.of } else { ColumnType::Text };
        Some(format!(
            "{} {} PRIMARY KEY",
            dialect.identifier(&column.name),
            of.name_in_key(dialect, KEY_LENGTH)
        ))
    }

    /// Returns what the user must do so that the row of a tombstone can be stored.
    fn steps_to_store_rows(&self, table: &str, mark: &str) -> String {
        let required = self.columns_that_need_a_value(mark);
        let mut primary = self.request.existing_primary_key.into_iter().flat_map(|key| &key.columns);
        if let Some(name) = primary.find(|name| required.contains(&name.as_str())) {
            return format!(
                "use a table without this primary key, because a tombstone has no value for its column {name}"
            );
        }

        let dialect = self.table_factory.dialect;
        let add = |name: &str, of: ColumnType| {
            let [table, column] = [table, name].map(|name| dialect.identifier(name));
            format!("ALTER TABLE {table} ADD {column} {};", of.name(dialect))
        };

        let key = self.columns.iter().find(|column| column.takes_record_key());
        let wanted = [
            key.map_or((KEY_COLUMN, ColumnType::Bytes), |column| (column.name.as_str(), column.of)),
            (mark, ColumnType::Boolean),
        ];
        let missing = wanted.into_iter().filter(|(name, _)| !self.request.allows(name));
        let statements = Vec::from_iter(missing.map(|(name, of)| add(name, of))).join(" ");
        let required = required.join(", ");
        let steps = [
            (!required.is_empty()).then(|| format!("allow NULL in {required}")),
            (!statements.is_empty()).then(|| format!("run: {statements}")),
        ];
        Vec::from_iter(steps.into_iter().flatten()).join(", and ")
    }

    fn describe_choices(&self, table: &str, mark: &str, has_keys: bool) -> String {
        let delete = match self.key_definition() {
            _ if self.sample.is_debezium || !has_keys => String::new(),
            definition => format!(
                "\n- To delete the row with its key, give the table a primary key that the record key \
                 fills{}. The mapping then has mode = \"upsert\" and delete = \"tombstone\".",
                definition.map(|definition| format!(", such as {definition}")).unwrap_or_default()
            ),
        };
        let obstacle = if has_keys { String::new() } else { format!(" {LACKS_KEYS}.") };
        format!(
            "some records are tombstones (they have no value), and the record keys do not fill a primary key \
             of table {table}.{obstacle} Choose what a tombstone does, and repeat this command:{delete}\n\
             - To store it as a row, with delete = \"row:{mark}\", {}\nTo skip tombstones instead, write \
             the mapping yourself, with delete = \"none\"",
            self.steps_to_store_rows(table, mark)
        )
    }
}
