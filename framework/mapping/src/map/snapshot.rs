//! Recognizes the snapshot events of Debezium, whose log position must not become the version of a row.
//!
//! A snapshot event has the position at which the snapshot began. On Postgres and Oracle, a change has the
//! position of its statement and not of its commit. A transaction that is open when the snapshot begins is
//! therefore missing from the snapshot, although its changes have lower positions.
//!
//! Invariant: a change that follows a snapshot event is never ignored because of that event's position.

use oncesink_engine::Diagnostic;

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::dialect::capability::Class;
use crate::route::step::{RowAction, RowStep};
use crate::table::column::Table;
use crate::value::Value;

/// The values of `source.snapshot` in an initial or a blocking snapshot.
const FULL_SNAPSHOT: [&str; 5] =
    ["true", "first", "first_in_data_collection", "last_in_data_collection", "last"];

/// The fields or headers that replace `source.snapshot` in a flattened event.
pub(crate) const FLATTENED_MARKS: [&str; 2] = ["__source_snapshot", "__snapshot"];

/// What a snapshot event does to the version of its row. The event is written whatever that version is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotVersion {
    /// The event is part of a stream of changes that continues, as in an incremental snapshot.
    Keep,
    /// The changes start anew after this event, possibly at lower positions.
    Clear,
}

impl<T: Table> Mapping<T> {
    /// Returns whether the version comes from the `source` block of change events, flattened or not.
    pub(crate) fn has_source_version(&self) -> bool {
        // `__ts_ms` is the time at which the connector processed the event, which is valid for snapshots too.
        let is_added = |name: &str| name.starts_with("__") && !name.starts_with("__ts_");
        let is_from_source = |source: &ColumnSource| match source {
            ColumnSource::Field(slot) => is_added(&self.slots[*slot]),
            ColumnSource::Header(name) => is_added(name),
            ColumnSource::Value(path) => path
                .first()
                .is_some_and(|name| is_added(name) || (name == "source" && self.reads_envelopes())),
            _ => false,
        };
        let source = self.merge.version.and_then(|column| self.sources[column].as_ref());
        source.is_some_and(|source| source.each().iter().any(is_from_source))
    }

    /// Returns whether `op` and `source` belong to a change event, instead of being fields of the row.
    fn reads_envelopes(&self) -> bool {
        self.section.is_debezium || self.section.rows.as_ref().is_some_and(|path| *path == ["after"])
    }

    /// Returns a value for the version column that is not newer than any change.
    pub(crate) fn cleared_version(&self, column: usize) -> Value<'static> {
        let (definition, converter) = (&self.table.columns()[column], &self.converters[column]);
        let json = match converter.class {
            _ if !definition.not_null => return Value::Null,
            _ if converter.is_number() => "0",
            _ if definition.type_name == "pg_lsn" => r#""0/0""#,
            // A MySQL timestamp cannot hold the first second of 1970.
            Class::Instant => r#""1970-01-02T00:00:00Z""#,
            Class::WallTime => r#""1970-01-02T00:00:00""#,
            Class::Date => r#""1970-01-02""#,
            _ => r#""0""#,
        };
        Value::Formatted { json, reading: None, uses_zone: false }
    }

    /// Returns the warning for events that [hide their snapshots](RowStep::hides_snapshots).
    pub(crate) fn hidden_snapshot_warning(&self) -> Diagnostic {
        let place = format!("option newer of table {}", self.table.display());
        let text = format!(
            "{place}: the sampled events have no __op, so snapshot events cannot be recognized. A change \
             that is in progress when a snapshot begins can then be lost"
        );
        Diagnostic::warning("hidden_snapshots", text)
            .about(place)
            .with_advice("Add op to add.fields in the source connector's ExtractNewRecordState transform")
    }
}

impl<T: Table> RowStep<'_, '_, T> {
    /// Returns `None` unless this step writes a snapshot event whose version cannot be used. `cell` is the
    /// event's value for the version column.
    pub(crate) fn snapshot_version(&self, column: usize, cell: Option<Value<'_>>) -> Option<SnapshotVersion> {
        let mapping = self.mapping;
        let is_missing = cell.is_none_or(|cell| cell.is_null());
        let is_metadata = || {
            mapping.section.is_debezium
                && mapping.sources[column].as_ref().is_some_and(|source| !source.is_in_row())
        };
        if self.action != RowAction::Write || !(mapping.has_source_version() || (is_missing && is_metadata()))
        {
            return None;
        }

        // With the transform ReadToInsertEvent, a snapshot event has the operation of an insert.
        let operation = self.operation();
        if matches!(operation, Some("u" | "d")) {
            return None;
        }

        let mark = self.snapshot_mark();
        let is_full = mark.is_some_and(|mark| FULL_SNAPSHOT.contains(&mark));
        let is_incremental =
            mark == Some("incremental") || (!is_full && is_missing && operation == Some("r"));
        // A required column cannot be left out of an insert.
        if is_incremental && !mapping.table.columns()[column].required {
            return Some(SnapshotVersion::Keep);
        }
        (is_full || is_incremental || operation == Some("r")).then_some(SnapshotVersion::Clear)
    }

    /// Returns whether this event has a log position as its version, but does not say if it is a snapshot.
    pub(crate) fn hides_snapshots(&self) -> bool {
        self.action == RowAction::Write
            && self.mapping.has_source_version()
            && self.operation().or_else(|| self.snapshot_mark()).is_none()
    }

    /// Returns whether this is the first event of its table in an initial or a blocking snapshot.
    pub(crate) fn begins_snapshot(&self) -> bool {
        matches!(self.snapshot_mark(), Some("first" | "first_in_data_collection"))
    }

    fn operation(&self) -> Option<&str> {
        self.metadata(&["op"], &["__op"])
    }

    fn snapshot_mark(&self) -> Option<&str> {
        self.metadata(&["source", "snapshot"], &FLATTENED_MARKS)
    }

    /// Returns a field of a whole event, or the field or header that replaces it in a flattened event.
    fn metadata(&self, path: &[&str], flattened: &[&str]) -> Option<&str> {
        let field = |path: &[&str]| Some(self.input.value?.json_at(path).ok()??.raw);
        let header = |name: &str| std::str::from_utf8(self.input.record.headers().last(name)?).ok();
        let text = if self.is_at_top() {
            flattened.iter().find_map(|name| field(&[*name]).or_else(|| header(name)))
        } else {
            field(path)
        };
        text.map(|text| text.trim_matches('"'))
    }
}
