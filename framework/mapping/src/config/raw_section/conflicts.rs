//! The combinations of options that one table mapping must not have.

use super::{DeleteOption, RawSection, UnknownFieldsOption};
use crate::change::binlog;
use crate::config::FieldPath;
use crate::config::format::ValueFormat;
use crate::config::quoting::toml_key;
use crate::config::{MovedRowsAction, RecordFilter, TruncateAction, WriteMode};
use crate::config::{TombstoneAction, UnknownFields};
use crate::convert::options::EpochUnitOption;
use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::Path;

impl RawSection {
    /// Returns the error message for the first combination of options that is not allowed.
    pub(super) fn conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        self.delete_when_conflict(write_mode)
            .or_else(|| self.column_conflict(write_mode))
            .or_else(|| self.event_filter_conflict(write_mode))
            .or_else(|| self.mode_conflict(write_mode))
            .or_else(|| self.format_conflict(write_mode))
            .or_else(|| self.merge_conflict(write_mode))
            .or_else(|| self.tombstone_row_conflict(write_mode))
    }

    /// Fails if it is open what a record without unknown fields does to those that its row has collected.
    pub(super) fn check_collected_fields(&self, write_mode: WriteMode) -> Result<(), String> {
        let Some(UnknownFieldsOption::Other(UnknownFields::Column(name))) = &self.unknown_fields else {
            return Ok(());
        };
        let is_decided = self.columns.iter().any(|(other, entry)| {
            (self.names.matches(other, name) || self.names.matches(name, other))
                && (entry.value.optional.is_some() || entry.value.has_source())
        });

        // A change event has all fields of its row.
        if is_decided || !is_by_key(write_mode) || self.is_debezium() {
            return Ok(());
        }
        let entry = format!("columns.{}", toml_key(name));
        Err(Decision::CollectedFields.label(format_args!(
            "unknown_fields = \"column:{name}\" does not say what an update does to the fields that earlier records \
             have stored. To keep them, set unknown_fields = \"merge:{name}\". If every record is complete, set \
             optional = true in {entry}. To replace them only if a record has an unknown field, set optional = false \
             there"
        )))
    }

    /// Checks the option `delete_when`.
    fn delete_when_conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let delete_when = self.delete_when.as_ref();
        let sql = self.sql.is_some();
        let by_key = is_by_key(write_mode);
        let debezium = self.is_debezium();

        first_conflict([
            (
                delete_when.is_some_and(RecordFilter::is_empty),
                "delete_when has no condition, so every record would delete its row; write for instance \
                 delete_when = { \"value.type\" = \"delete\" }",
            ),
            (
                delete_when.is_some() && (sql || !(by_key || write_mode == WriteMode::Replace)),
                "delete_when requires mode = \"upsert\", \"update\" or \"replace\", and cannot be used with sql",
            ),
            (
                delete_when.is_some_and(|condition| condition.excludes(&self.when)),
                "no record can meet both when and delete_when, so nothing would be deleted; check the spelling \
                 of the values, and add those of delete_when to when",
            ),
            (
                delete_when.is_some() && debezium,
                "format = \"debezium\" recognizes deletes by itself; remove delete_when",
            ),
            (
                delete_when.is_none() && self.partitioned_by_table,
                "partitioned_by_table has no effect without delete_when; remove it",
            ),
        ])
    }

    /// Checks the options that compute or create columns.
    fn column_conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let sql = self.sql.is_some();
        let adds_columns = self.unknown_fields == Some(UnknownFieldsOption::Add);
        let computes = self.columns.values().any(|column| column.value.sql.is_some());

        first_conflict([
            (
                self.create && self.create_like.is_some(),
                "create and create_like cannot be used together, because a new table gets its columns either \
                 from a schema or from the template; remove one of them",
            ),
            (
                self.create_like.is_some() && (sql || write_mode == WriteMode::Skip),
                "create_like needs a table, so it cannot be used with sql or mode = \"skip\"; remove it",
            ),
            (
                computes && sql,
                "a parameter of a statement cannot have an expression; write the expression into the statement",
            ),
            (
                computes && (self.create || adds_columns),
                "create and unknown_fields = \"add\" cannot be used with sql in columns, because no schema \
                 gives the type of an expression; create and alter the table yourself",
            ),
            (
                (self.create || adds_columns) && (sql || write_mode == WriteMode::Skip),
                "create and unknown_fields = \"add\" need a table, so they cannot be used with sql or mode \
                 = \"skip\"; remove them",
            ),
            (
                (self.create || adds_columns)
                    && matches!(self.format, Some(ValueFormat::Text | ValueFormat::Csv)),
                "create and unknown_fields = \"add\" need a schema, which text and CSV do not have; remove \
                 them, and use oncesink preview --ddl to print a CREATE TABLE statement",
            ),
            (
                adds_columns && self.by_name == Some(false),
                "unknown_fields = \"add\" names new columns after fields, and by_name = false would leave \
                 them empty; remove one of the two options",
            ),
        ])
    }

    /// Checks that the delete events of Debezium are neither missed nor taken for writes.
    fn event_filter_conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let debezium = self.is_debezium();
        let sql = self.sql.is_some();
        let by_key = is_by_key(write_mode);
        let copies_deletes = debezium && by_key && (self.deletes() || self.delete.is_none());
        let has_rows_in_data =
            self.rows == Some(FieldPath::Record(Path::Value(vec![binlog::ROWS.to_owned()])));
        let copies_binlog = !debezium && by_key && has_rows_in_data && self.delete_when.is_some();
        let tests = |part: &str| self.when.field_paths().any(|path| begins_with(path, &[part]));
        let is_upsert = write_mode == WriteMode::Upsert;
        let mut paths =
            self.when.field_paths().chain(self.columns.values().flat_map(|column| &column.value.from));
        let reads_op = paths.any(|path| begins_with(path, &["op", "__op", "__deleted"]));

        first_conflict([
            (
                self.moved_rows.is_some() && !copies_deletes && !copies_binlog,
                "moved_rows applies only to a copy that updates its rows and applies deletes, either with format = \
                 \"debezium\" or with rows = \"value.data\" and delete_when; remove it",
            ),
            (
                copies_deletes && (tests("before") || (tests("after") && !is_upsert)),
                "when on a field of before or after would miss events that lack that field, including \
                 deletes; filter on the key or on value.source. If deletes do not matter, set delete = \
                 \"none\", with which deleted rows stay in the table, and a soft delete no longer marks them",
            ),
            (
                copies_deletes && tests("after") && self.moved_rows != Some(MovedRowsAction::Remove),
                "when on a field of after would miss deletes, and keep the rows that leave the filter. To delete \
                 them, set moved_rows = \"remove\", which needs one source row for each record key, and REPLICA \
                 IDENTITY FULL to test large values. If deletes do not matter, set delete = \"none\", with which \
                 deleted rows stay in the table, and a soft delete no longer marks them",
            ),
            (
                !(debezium && by_key) && (!self.accept_in_copy.is_empty() || self.source_cascades.is_some()),
                "accept_in_copy and source_cascades apply only to a copy, which has format = \"debezium\" and \
                 updates its rows; remove them",
            ),
            (
                debezium && sql && !reads_op,
                "sql would also run for delete events; set when = { \"value.op\" = [\"c\", \"r\", \"u\"] } \
                 and add a table mapping for \"d\", or pass columns.op = \"value.op\"",
            ),
        ])
    }

    /// Checks what `sql` and the modes `skip` and `replace` require or exclude.
    fn mode_conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let sql = self.sql.is_some();
        let of_table = self.table.is_some()
            || !self.key.is_empty()
            || self.newer.is_some()
            || self.adds()
            || self.deletes()
            || self.truncates();

        first_conflict([
            (
                sql && (of_table || self.mode.is_some()),
                "sql cannot be combined with table, mode, key, newer or add; delete can only be \"none\", \
                 and truncate only \"skip\"",
            ),
            (
                sql && self.harmless_triggers,
                "harmless_triggers has no effect with sql, which runs for each record in a session of its own; \
                 remove it",
            ),
            (
                sql && self.optional,
                "optional in a table mapping covers nullable columns, which sql does not have; set it in \
                 columns for each parameter that may be NULL",
            ),
            (!sql && self.missing_row.is_some(), "missing_row requires sql; remove it"),
            (
                write_mode == WriteMode::Skip
                    && (of_table || self.rows.is_some() || !self.columns.is_empty()),
                "mode = \"skip\" writes nothing; remove every option except when",
            ),
            (
                self.null_rows.is_some()
                    && (self.rows.is_none() || !(is_by_key(write_mode) || write_mode == WriteMode::Replace)),
                "null_rows applies only to a mapping that has rows and updates or replaces them; remove it",
            ),
            (
                write_mode == WriteMode::Replace && self.key.is_empty(),
                "mode = \"replace\" needs the columns that the rows of one record share; write for instance key = [\"order_id\"]",
            ),
            (
                write_mode == WriteMode::Replace && self.rows.is_none(),
                "mode = \"replace\" needs the field path of the rows; write for instance rows = \
                 \"value.lines\"",
            ),
            (
                write_mode == WriteMode::Replace && !self.accept_unique_indexes.is_empty(),
                "mode = \"replace\" only deletes and inserts; remove accept_unique_indexes",
            ),
        ])
    }

    /// Checks the options that depend on the format of the records.
    fn format_conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let debezium = self.is_debezium();
        let adds = self.adds();

        first_conflict([
            (debezium && self.rows.is_some(), "format = \"debezium\" finds the row by itself; remove rows"),
            (
                debezium && write_mode == WriteMode::InsertIgnore,
                "format = \"debezium\" requires mode = \"upsert\" (a copy), \"update\" or \"insert\" (a \
                 history)",
            ),
            (
                debezium && adds,
                "a change event contains the whole row and may be delivered twice, so add would count it \
                 each time. Replicate the table and compute the sum in a view",
            ),
            (
                !debezium && self.truncate.is_some(),
                "truncate requires format = \"debezium\"; set that, or remove truncate",
            ),
            (
                !debezium && (self.flattened.is_some() || self.delete_events.is_some()),
                "flattened and delete_events require format = \"debezium\"; set that, or remove them",
            ),
            (
                !debezium && self.times == Some(EpochUnitOption::Adaptive),
                "times = \"adaptive\" requires format = \"debezium\"; set that, or remove times",
            ),
            (
                self.flatten.as_deref() == Some(""),
                "flatten needs the separator that joins nested field names; write for instance flatten = \
                 \"_\"",
            ),
        ])
    }

    /// Checks the options that combine a record with the stored row of its key.
    fn merge_conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let by_key = is_by_key(write_mode);
        let adds = self.adds();
        let newer = self.newer.is_some();
        let soft = self.deletes() && self.marks_rows();
        let truncates = self.truncates();

        first_conflict([
            (adds && !by_key, "add requires mode = \"upsert\" or \"update\""),
            (newer && !by_key, "newer requires mode = \"upsert\" or \"update\""),
            (soft && !by_key, "delete = \"soft:...\" requires mode = \"upsert\" or \"update\""),
            (
                adds && newer,
                "add and newer cannot be used together, because the amount of an older record would be \
                 lost. Use two table mappings, one for each",
            ),
            (
                truncates && (soft || newer),
                "truncate = \"apply\" deletes all rows, which defeats newer and delete = \"soft:...\"; set \
                 truncate = \"skip\", with which the rows stay when the source is truncated",
            ),
        ])
    }

    /// Checks the option `delete = "row:..."`.
    fn tombstone_row_conflict(&self, write_mode: WriteMode) -> Option<&'static str> {
        let writes_tombstones = self.marks_rows() && !self.deletes();

        first_conflict([
            (
                writes_tombstones && write_mode != WriteMode::Insert,
                "delete = \"row:...\" requires mode = \"insert\". In the modes upsert and update, delete = \
                 \"tombstone\" deletes the row with a tombstone's key, and \"soft:...\" marks it. To skip \
                 tombstones, set delete = \"none\"",
            ),
            (
                writes_tombstones && (self.sql.is_some() || self.rows.is_some()),
                "delete = \"row:...\" cannot be used with sql or rows; to skip tombstones, set \
                 delete = \"none\"",
            ),
        ])
    }

    /// Returns whether the option `delete` names a column.
    fn marks_rows(&self) -> bool {
        self.delete.as_ref().is_some_and(|delete| delete.value.1.is_some())
    }

    /// Returns whether the option `delete` is set to delete rows, softly or not.
    fn deletes(&self) -> bool {
        self.delete
            .as_ref()
            .is_some_and(|delete| matches!(delete.value, DeleteOption(TombstoneAction::Tombstone, _)))
    }

    fn truncates(&self) -> bool {
        self.truncate == Some(TruncateAction::Apply)
    }
}

/// Returns the message of the first condition that is true.
fn first_conflict<const N: usize>(conflicts: [(bool, &'static str); N]) -> Option<&'static str> {
    conflicts.into_iter().find_map(|(applies, message)| applies.then_some(message))
}

fn is_by_key(write_mode: WriteMode) -> bool {
    matches!(write_mode, WriteMode::Upsert | WriteMode::Update)
}

/// Returns whether a path begins with a field of the value, or is a header, that has one of these names.
fn begins_with(path: &FieldPath, words: &[&str]) -> bool {
    match path {
        FieldPath::Record(Path::Value(names)) | FieldPath::Row(names) => {
            names.first().is_some_and(|name| words.contains(&name.as_str()))
        }
        FieldPath::Record(Path::Header(name)) => words.contains(&name.as_str()),
        _ => false,
    }
}
