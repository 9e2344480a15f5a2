//! Builds the bad records of a table mapping, which name its table and a column.

use oncesink_engine::internal::{Decision, names};
use oncesink_engine::{BadRecord, Reason, Record};

use super::mapping::Mapping;
use super::projection::{UnmappedFields, paths};
use crate::decode::BRANCH_FIELD;
use crate::decode::error::RecordError;
use crate::dialect::capability::Class;
use crate::table::column::Column;
use crate::value::ConversionError;

impl Mapping {
    /// Returns the bad record for a value that does not fit its column.
    #[cold]
    pub(crate) fn value_error(
        &self,
        record: &Record<'_>,
        index: usize,
        fault: &ConversionError,
    ) -> Box<BadRecord> {
        let Column { name, type_name, .. } = &self.table.columns()[index];
        let (field, table) = (names::field(name), self.table.display());
        if fault.reason == Reason::Ambiguous && self.converters[index].class == Class::Bytes {
            let message = format!(
                "field {field} is a UUID, and column {table}.{name} is binary. To store its 16 bytes, set as = \"hex\" \
                 in {}. If other rows have the swapped form, that would double them, so write UUID_TO_BIN(:{name}, 1) \
                 with the option sql. To store its text, set as = \"utf8\"",
                self.entry_name(index)
            );
            return Box::new(self.undecided(record, Decision::BinaryUuid, message, Some(index)));
        }

        let mut message =
            format!("field {field}: {} does not fit column {table}.{name} {type_name}", fault.what);
        if self.takes_key_by_default(index) {
            message += ", which is filled from the record key. If that is not the row's key, set ";
            message += &self.options_for_key_in_value(&[index]);
        }
        let error = RecordError { reason: fault.reason, message, decision: fault.decision };
        Box::new(self.reject(record, error, Some(index)))
    }

    /// Returns the bad record for a rule of a column. `why` completes a sentence whose subject is the column.
    #[cold]
    pub(crate) fn column_error(
        &self,
        record: &Record<'_>,
        index: usize,
        reason: Reason,
        why: &str,
    ) -> BadRecord {
        let Column { name, type_name, .. } = &self.table.columns()[index];
        let (field, table) = (names::field(name), self.table.display());
        self.bad_record(
            record,
            reason,
            format!("field {field}: column {table}.{name} {type_name} {why}"),
            Some(index),
        )
    }

    /// Returns the bad record for a required column or parameter that has no value.
    #[cold]
    pub(crate) fn missing_field_error(&self, record: &Record<'_>, index: usize) -> BadRecord {
        let name = &self.table.columns()[index].name;
        let message = if self.is_statement() {
            format!(
                "parameter :{name}: the record has no value for it (set columns.{name} to its field path; \
                 if the field may be absent, optional = true there passes NULL)"
            )
        } else {
            let (field, table) = (names::field(name), self.table.display());
            format!("field {field} is missing, and column {table}.{name} is NOT NULL without a default")
        };
        self.bad_record(record, Reason::MissingField, message, Some(index))
    }

    /// Returns the bad record for fields without a column. The first of them is reported as its column, so
    /// that dead letters can be counted by it.
    #[cold]
    pub(crate) fn unknown_field_error(
        &self,
        record: &Record<'_>,
        unmapped: &UnmappedFields<'_>,
        message: String,
    ) -> BadRecord {
        // The name of a union's branch is no fault of the producer, so its record must not be skipped.
        let paths = paths(unmapped);
        let is_branch_name = |path: &String| path.rsplit('.').next() == Some(BRANCH_FIELD);
        let has_only_branch_names = !paths.is_empty() && paths.iter().all(is_branch_name);

        let mut bad = match has_only_branch_names {
            true => self.undecided(record, Decision::UnreadField, message, None),
            false => self.bad_record(record, Reason::UnknownField, message, None),
        };
        bad.column = paths.first().map(|path| names::kept(path));
        bad
    }

    /// Returns a bad record that names this mapping's table, and the column with this index if there is one.
    #[cold]
    pub(crate) fn bad_record(
        &self,
        record: &Record<'_>,
        reason: Reason,
        message: String,
        column: Option<usize>,
    ) -> BadRecord {
        self.reject(record, RecordError::new(reason, message), column)
    }

    /// Like [`Mapping::bad_record`], but for a record that needs a decision.
    #[cold]
    pub(crate) fn undecided(
        &self,
        record: &Record<'_>,
        decision: Decision,
        message: String,
        column: Option<usize>,
    ) -> BadRecord {
        self.reject(record, RecordError::undecided(decision, message), column)
    }

    /// Like [`Mapping::bad_record`], but for a [`RecordError`].
    #[cold]
    pub(crate) fn reject(&self, record: &Record<'_>, error: RecordError, column: Option<usize>) -> BadRecord {
        let mut bad = error.into_bad_record(record);
        bad.table = Some(self.table.display());
        bad.column =
            column.and_then(|index| self.table.columns().get(index)).map(|column| column.name.clone());
        if bad.reason == Reason::NoKey && (record.key().is_some() || !self.reads_key) {
            self.blame_replaced_key(&mut bad);
        }
        bad.sql_state = self.table.sql_state(bad.reason).map(ToOwned::to_owned);
        bad
    }
}
