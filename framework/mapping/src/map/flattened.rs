//! Handles what a Debezium source leaves in a record after it has flattened a change event: the field
//! `__deleted`, and the placeholder for a large value that an update did not change.
//!
//! Both are also recognized without `format = "debezium"`, because a flattened event looks like a plain row.

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::decode::arena::RecordArena;
use crate::decode::debezium::{DELETED, is_unavailable, may_be_unavailable, mentions_unavailable};
use crate::decode::document::{Document, RowLocation};
use crate::dialect::tokens::SqlTokenKind;
use crate::table::column::AcceptedValueKind;
use crate::value::{Value, ValueInterpretation};

impl Mapping {
    /// Returns whether a value is the placeholder, so that its column must keep its current value.
    #[inline(always)]
    pub(crate) fn is_omission_placeholder<'b>(&self, value: &Value<'b>, arena: &'b RecordArena) -> bool {
        // The quick test does not know all forms that the placeholder takes in an array or a map.
        let may_be = match self.section.is_debezium {
            true => matches!(value, Value::Json(_)) || may_be_unavailable(value),
            false => self.mode.folds() && may_be_unavailable(value),
        };
        may_be && is_unavailable(arena.json(*value)) && !self.sql_names_placeholder()
    }

    /// Returns whether the custom statement handles the placeholder itself.
    fn sql_names_placeholder(&self) -> bool {
        self.section.sql.as_ref().is_some_and(|sql| mentions_unavailable(&sql.value))
    }

    /// Returns whether the custom statement is an `INSERT` that leaves existing rows alone.
    fn sql_only_inserts(&self) -> bool {
        let Some((sql, dialect)) = self.section.sql.as_ref().zip(self.table.dialect()) else { return false };
        let words = dialect.tokens(&sql.value).filter(|token| matches!(token.kind, SqlTokenKind::Word));
        let words = Vec::from_iter(words.map(|token| token.text.to_uppercase()));

        words.first().is_some_and(|keyword| keyword == "INSERT")
            && !words.iter().any(|word| word == "UPDATE")
            && !words.windows(2).any(|pair| pair == ["OR", "REPLACE"])
    }

    /// Returns whether the mapping has a custom statement that could overwrite a value with the placeholder.
    pub(crate) fn sql_may_store_placeholder(&self) -> bool {
        self.is_statement() && !self.sql_names_placeholder() && !self.sql_only_inserts()
    }

    /// Chooses the columns through which the placeholder could overwrite a stored value.
    pub(super) fn choose_overwriting_columns(&mut self) {
        let writes_every_value = self.sql_may_store_placeholder() || self.replaces();

        // A column of an upsert is left out if its own field is the placeholder, but a document is written.
        let may_get_placeholder = |column: usize, source: &ColumnSource| match source {
            ColumnSource::Value(path)
                if self.section.is_debezium && !path.is_empty() && *path != ["after"] =>
            {
                false
            }
            ColumnSource::Row | ColumnSource::Value(_) => writes_every_value || self.mode.folds(),
            // A column of the source is omitted as a whole, and never in part.
            ColumnSource::Field(_) | ColumnSource::Below(..) if !self.section.is_debezium => {
                writes_every_value || (self.mode.folds() && self.takes_documents(column))
            }
            _ => false,
        };
        let columns = (0..self.sources.len()).filter(|column| {
            let mut sources = self.sources[*column].iter().flat_map(ColumnSource::each);
            sources.any(|source| may_get_placeholder(*column, source))
        });
        self.overwriting_columns = columns.collect();
    }

    fn takes_documents(&self, column: usize) -> bool {
        let converter = &self.converters[column];
        self.table.columns()[column].takes == AcceptedValueKind::Json
            || converter.form.reading == Some(ValueInterpretation::JsonText)
            // A selection sets its converters later, and has no types that reject a document.
            || self.table.dialect().is_none()
    }

    /// Returns whether the row of a delete event is written instead of deleted. This is the case for a
    /// flattened event if the table has a column for its field `__deleted`.
    pub(crate) fn stores_delete_mark(&self, value: &Document<'_>, row: RowLocation<'_>) -> bool {
        matches!(row, RowLocation::TopLevel)
            && self.has_column_for_delete_mark()
            && matches!(value.field(DELETED), Ok(Some(mark)) if mark.raw != "null")
    }

    /// Returns whether a column stores the field `__deleted` like any other field.
    pub(crate) fn has_column_for_delete_mark(&self) -> bool {
        self.section.soft.is_none()
            && (self.delete_marker_slot.is_some_and(|slot| self.has(&ColumnSource::Field(slot)))
                || self.has(&ColumnSource::Value(vec![DELETED.to_owned()])))
    }
}
