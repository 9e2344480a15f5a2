//! Finds the mappings whose version is a log position. That of a snapshot event must not become the version
//! of a row.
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
use crate::value::Value;

impl Mapping {
    /// Returns whether the version comes from the `source` block of change events, flattened or not.
    pub(crate) fn has_source_version(&self) -> bool {
        // `__ts_ms` is the time at which the connector processed the event, which is valid for snapshots too.
        let is_added = |name: &str| name.starts_with("__") && !name.starts_with("__ts_");
        let is_in_block = |source: &ColumnSource| match source {
            ColumnSource::Value(path) => path.first().is_some_and(|name| name == "source"),
            _ => false,
        };

        self.has_version_from(is_added)
            || (self.reads_envelopes() && self.version_sources().iter().any(is_in_block))
    }

    /// Returns whether the version is the log position in a flattened event of Postgres or Oracle.
    pub(crate) fn has_flattened_statement_position(&self) -> bool {
        const POSITIONS: [&str; 4] = ["__lsn", "__source_lsn", "__scn", "__source_scn"];

        self.has_version_from(|name| POSITIONS.contains(&name))
    }

    /// Returns whether the version comes from a header, or from a top-level field, with a matching name.
    fn has_version_from(&self, matches: impl Fn(&str) -> bool) -> bool {
        let is_match = |source: &ColumnSource| match source {
            ColumnSource::Field(slot) => matches(&self.slots[*slot]),
            ColumnSource::Header(name) => matches(name),
            ColumnSource::Value(path) => path.first().is_some_and(|name| matches(name)),
            _ => false,
        };
        self.version_sources().iter().any(is_match)
    }

    fn version_sources(&self) -> &[ColumnSource] {
        let source = self.merge.version.and_then(|column| self.sources[column].as_ref());
        source.map_or(&[], ColumnSource::each)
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

    /// Returns the warning for events that hide their snapshots.
    pub(crate) fn hidden_snapshot_warning(&self) -> Diagnostic {
        let place = format!("option newer of table {}", self.table.display());
        let text = format!(
            "{place}: the sampled events have no __op, so snapshot events cannot be recognized. A new \
             snapshot then leaves the rows alone whose stored versions are higher, as after a failover"
        );
        Diagnostic::warning("hidden_snapshots", text)
            .about(place)
            .with_advice("Add op to add.fields in the source connector's ExtractNewRecordState transform, which also needs \
                 replace.null.with.default=false")
    }
}
