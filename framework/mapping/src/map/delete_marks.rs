//! Advises on a field that has the name of the column of a soft delete.
//!
//! Invariant: a printed condition is met only by values that certainly mark a row as deleted.

use oncesink_engine::internal::path::Path;

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::config::quoting::toml_string;
use crate::convert::csv_boolean;
use crate::table::column::{AcceptedValueKind, Table};
use crate::value::Decimal;

impl<T: Table> Mapping<T> {
    /// Returns the column that a soft delete sets.
    pub(crate) fn delete_mark_column(&self) -> Option<usize> {
        self.sources.iter().position(|source| *source == Some(ColumnSource::DeleteMark))
    }

    /// Returns the answers for a field of the row whose JSON is `raw`. `is_in_array` says that the row is an
    /// element of an array, which no condition can test.
    #[cold]
    pub(crate) fn delete_mark_advice(&self, field: &str, raw: &str, is_in_array: bool) -> String {
        let section = &self.section;
        let exclude = section.excluded.line_with(&[field.to_owned()]);
        let drop = format!("To drop it, set {exclude}, which writes such rows as not deleted");

        // All conditions of `delete_when` must hold, so a further one would end the present deletes.
        if is_in_array || section.is_debezium || section.delete_when.is_some() {
            return format!("To store the field, name another column in the option delete. {drop}");
        }

        let takes = self.delete_mark_column().map(|column| self.table.columns()[column].takes);
        let is_time = takes == Some(AcceptedValueKind::Time);
        let path = Path::Value([section.rows.as_deref().unwrap_or_default(), &[field.to_owned()]].concat());
        let action = match self.condition_for_mark(raw, is_time) {
            Some(condition) => format!("set delete_when.{}{condition}", toml_string(&path.to_string())),
            None => "test it in delete_when".to_owned(),
        };
        let time =
            if is_time { ". The column then gets the record's timestamp, not the field's time" } else { "" };
        format!("If the field marks deleted rows, {action}{time}. {drop}")
    }

    /// Returns the end of a condition that fits the type of a value. There is none for a word such as `Y`.
    fn condition_for_mark(&self, raw: &str, is_time: bool) -> Option<&'static str> {
        let text = raw.trim_matches('"').trim();
        let is_csv = self.section.text.is_some();

        if Decimal::parse(text).is_some() {
            Some(".greater_than = 0")
        } else if matches!(text, "true" | "false") || (is_csv && csv_boolean(text).is_some()) {
            Some(" = true")
        } else if is_time {
            Some(".exists = true")
        } else {
            (raw == "null").then_some(" = true")
        }
    }
}
