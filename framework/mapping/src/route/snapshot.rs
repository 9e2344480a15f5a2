//! Recognizes the snapshot events of Debezium. `map::snapshot` explains why their log position must
//! not become the version of a row.

use oncesink_engine::internal::Decision;

use crate::change::Op;
use crate::map::key_fields::SOURCE_TABLE;
use crate::route::step::{RowAction, RowStep, StepKind};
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

impl RowStep<'_, '_> {
    /// Returns `None` unless this step applies a snapshot event whose version cannot be used. `cell` is the
    /// event's value for the version column.
    pub(crate) fn snapshot_version(&self, column: usize, cell: Option<Value<'_>>) -> Option<SnapshotVersion> {
        let mapping = self.mapping;
        let is_missing = cell.is_none_or(|cell| cell.is_null());
        let is_metadata = || {
            mapping.section.is_debezium
                && mapping.sources[column].as_ref().is_some_and(|source| !source.is_in_row())
        };
        let applies_row = self.action == RowAction::Write || self.kind == StepKind::Removal;
        if !applies_row || !(mapping.has_source_version() || (is_missing && is_metadata())) {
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

    /// Notes a doubt if this may be a snapshot event whose position would keep a later change from its row.
    #[inline]
    pub(crate) fn doubt_hidden_snapshot(&self, column: usize) {
        if self.mapping.has_flattened_statement_position() && self.hides_snapshots() {
            self.doubt_column(Decision::HiddenSnapshot, column, || {
                "the event has no __op, so it may be part of a snapshot, whose log position can be higher \
                 than that of a later change. Add op to add.fields in the source connector's \
                 ExtractNewRecordState transform. Until the sink has read the events without it, replace the \
                 option newer with mode = \"upsert\". Events are then applied in the order of their partition, \
                 even older ones"
                    .to_owned()
            });
        }
    }

    /// Returns whether this is the first event of its table in an initial or a blocking snapshot.
    pub(crate) fn begins_snapshot(&self) -> bool {
        match self.snapshot_mark() {
            Some("first") => true,
            // In a shared topic, the snapshots of other tables precede even the first one of this table.
            Some("first_in_data_collection") => !self.may_share_topic(),
            _ => false,
        }
    }

    /// Returns whether the topic seems to have the events of several source tables.
    fn may_share_topic(&self) -> bool {
        let section = &self.mapping.section;
        let is_routed = self.input.key.as_ref().is_ok_and(|key| key.has_field(SOURCE_TABLE));
        let source_table = self.metadata(&["source", "table"], &["__table", "__source_table"]);

        (is_routed || section.table_pattern().is_some() || !section.when.is_empty())
            && source_table.is_none_or(|table| self.input.record.topic().rsplit('.').next() != Some(table))
    }

    /// Returns the operation of the step's event. A flattened one may have it in a header.
    pub(super) fn op(&self) -> Op {
        let stated = self.change().map(|change| change.op).filter(|op| *op != Op::Unknown);
        stated.or_else(|| Op::from_letter(self.operation()?)).unwrap_or(Op::Unknown)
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
