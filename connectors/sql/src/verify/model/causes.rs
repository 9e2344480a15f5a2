//! Collects the causes that apply to a table, each with its reach and its message.

use oncesink_engine::command_hints::command;
use oncesink_mapping::internal::dialect::SqlDialect;
use oncesink_mapping::internal::statement_access;

use super::TableModel;
use crate::verify::doubts::Evidence::{Certain, Possible, Untraceable};
use crate::verify::doubts::{Cause, Causes, Doubts, Evidence, Scope, list};
use crate::verify::history::length;
use crate::verify::sources::{CleanupPolicy, SourcePartition, Sources};

/// The causes that any expected row can carry, with the evidence that such a mark provides.
const MARKS: [(Cause, Evidence); 14] = [
    (Cause::PartitionOrder, Certain),
    (Cause::EqualKeys, Certain),
    (Cause::MissingRow, Certain),
    (Cause::Reset, Certain),
    (Cause::UpdateMode, Certain),
    (Cause::UnknownTotal, Certain),
    (Cause::LateRecords, Possible),
    (Cause::UpdatedRow, Possible),
    (Cause::SkippedRecords, Possible),
    (Cause::UniqueIndex, Possible),
    (Cause::Cascade, Possible),
    (Cause::OmittedField, Possible),
    (Cause::Uncommitted, Possible),
    (Cause::UncommittedTotal, Certain),
];

/// Returns the message for a cause that needs no details.
fn message(cause: Cause) -> &'static str {
    match cause {
        Cause::PartitionOrder => {
            "records in several partitions write the same rows, and the order in which the sink wrote them is \
             not recorded"
        }
        Cause::EqualKeys => "records spell a key in different ways that its collation considers equal",
        Cause::MissingRow => "records update rows that no record in the topic creates",
        Cause::Reset => {
            "a reset moved the sink back, and it is not known what remains of the first reading. If the sink \
             is still catching up, verify again later"
        }
        Cause::UpdateMode | Cause::UpdatedRow => {
            "with mode = \"update\", the topic does not show which rows exist, or their initial totals and \
             versions"
        }
        Cause::UnknownTotal => "records add to a column's default, or to a value that is not a finite number",
        Cause::LateRecords => "a replay of dead letters or a reset has written records out of their order",
        Cause::ExpiredIds => {
            "some event IDs have expired, so it is not known which copies of the events were written"
        }
        Cause::SkippedRecords => {
            "on_bad_record = \"skip\" keeps no trace of the records that the database rejected. Use \
             on_bad_record = \"dead-letter\" to make these rows verifiable"
        }
        Cause::UniqueIndex => "the rows depend on conflicts between several keys or unique indexes",
        Cause::Cascade => "a foreign key may have passed on the delete of a row that these rows refer to",
        Cause::SkippedOffsets => {
            "the sink has skipped offsets, and their changes may have reached the table in another way"
        }
        Cause::OmittedField => {
            "the events of these rows lack a column, which a migration may have added, renamed or filled"
        }
        Cause::Uncommitted => {
            "these rows have records beyond the group's committed offsets, which it may or may not have written"
        }
        Cause::UncommittedTotal => {
            "records beyond the group's committed offsets add to these rows. If the group has written such a \
             record, a takeover would add it again"
        }
        Cause::RowSecurity => "row-level security may hide rows from this role",
        Cause::CustomSql => "the statement of a table mapping with sql may also write this table",
        Cause::DeletedDeadLetters => {
            "dead letters were deleted while Kafka still has their records, so it is not known what was \
             written for them"
        }
        _ => "some records that the sink has written could not be replayed",
    }
}

impl TableModel {
    pub(crate) fn note(&mut self, cause: Cause, scope: Scope, evidence: Evidence, rows_max: Option<u64>) {
        self.causes.add(cause, scope, evidence, rows_max, message(cause));
    }

    pub(crate) fn note_untraced_rejections(&mut self) {
        self.note(Cause::SkippedRecords, Scope::AllRows, Possible, None);
    }

    pub(super) fn note_untraced_conflicts(&mut self, evidence: Evidence) {
        self.note(Cause::UniqueIndex, Scope::AllRows, evidence, None);
    }

    /// Notes a record that the mappings reject, although the sink may have written it.
    pub(super) fn note_rejected(&mut self, cause: Cause, record: &str, has_unknown_keys: bool) {
        let (scope, evidence) =
            if has_unknown_keys { (Scope::AnyKey, Untraceable) } else { (Scope::MarkedRows, Certain) };
        self.recent.iter_mut().for_each(|recent| recent.is_unbounded |= has_unknown_keys);
        if cause != Cause::RejectedRecords {
            return self.note(cause, scope, evidence, self.rows_of(1));
        }
        let message = format!(
            "the mappings reject records that have no dead letter, first {record}. The mapping, the table or \
             on_bad_record may have changed, or dead letters may have been deleted with SQL"
        );
        self.causes.add(cause, scope, evidence, self.rows_of(1), &message);
    }

    /// Notes a record of the sink's predecessor that would be a bad record for the sink.
    pub(super) fn note_unfit_mapping(&mut self, record: &str, code: &str) {
        let message = format!(
            "the mappings reject some of the group's records, first {record} ({code}). To see why, run this with the \
             role of the sink: {}",
            command(format_args!("preview {record}"))
        );
        self.causes.add(Cause::RejectedRecords, Scope::MarkedRows, Untraceable, Some(0), &message);
    }

    pub(super) fn add_causes_of_the_definition(&mut self) {
        if self.rules.hides_rows {
            self.note(Cause::RowSecurity, Scope::AllRows, Untraceable, None);
        }
        if self.skips_bad_records && (self.rules.has_other_constraints || self.rules.has_other_unique_indexes)
        {
            self.note_untraced_rejections();
        }
        let is_inexact = |column: &usize| {
            !self.table().knows_equal_keys(*column) || self.rules.constant_defaults.contains(column)
        };
        if self.rules.has_other_unique_indexes
            || self.claimed_indexes.iter().flatten().any(is_inexact)
            || self.destination.keys.len() > 1
            || self.destination.versions.len() > 1
        {
            self.note_untraced_conflicts(Possible);
        }
    }

    /// Notes a custom statement of the sink.
    pub(crate) fn note_statement(&mut self, statement: &str, dialect: &SqlDialect) {
        if statement_access(statement, dialect).may_write(&self.table().display()) {
            self.note(Cause::CustomSql, Scope::AllRows, Untraceable, None);
        }
    }

    /// Returns all causes that apply after the records so far. `others` are those from outside the sink.
    pub(crate) fn all_causes(&self, sources: &Sources, others: &Causes) -> Causes {
        let mut causes = self.causes.clone();
        for (cause, reach) in &others.0 {
            causes.add(*cause, reach.scope, reach.evidence, reach.rows_max, &reach.message);
        }
        if self.seen.truncated_at.is_some() {
            causes.0.remove(&Cause::EarlierRows);
        }

        let partitions = sources.of_topics(&self.destination.topics);
        self.add_gaps(&mut causes, &partitions);
        partitions.iter().for_each(|partition| self.add_history(&mut causes, partition));

        // A row that is not known may hold a value of a unique index, and so keep a known row out.
        let has_unknown_rows = !causes.0.is_empty() || self.seen.key_moved_at.is_some();
        let has_claims = !self.claimed_indexes.is_empty();
        if (has_claims && has_unknown_rows) || (self.seen.has_keys && !self.is_keyed()) {
            causes.add(Cause::UniqueIndex, Scope::AllRows, Possible, None, message(Cause::UniqueIndex));
        }

        let skipped: u64 =
            partitions.iter().flat_map(|partition| partition.skipped_ranges()).map(length).sum();
        if skipped > 0 {
            let cause = Cause::SkippedOffsets;
            let rows_max = self.rows_of(skipped).filter(|_| !self.unwritten_records.has_truncate);
            causes.add(cause, Scope::MarkedRows, Possible, rows_max, message(cause));
        }

        for (cause, evidence) in MARKS {
            causes.add(cause, Scope::MarkedRows, evidence, None, message(cause));
        }
        if !self.key.is_empty() {
            let reaches = causes.0.values_mut().filter(|reach| reach.scope == Scope::AnyKey);
            reaches.for_each(|reach| reach.scope = Scope::AllRows);
        }
        causes
    }

    fn add_gaps(&self, causes: &mut Causes, partitions: &[&SourcePartition]) {
        let with = |cause| {
            let has = move |partition: &&&SourcePartition| {
                partition.gaps.doubts_after(self.seen.truncated_at).has(cause)
            };
            partitions.iter().filter(has)
        };

        let ranges = Vec::from_iter(with(Cause::Retention).map(|partition| {
            let last = partition.gaps.expired_until - 1;
            format!("{} offsets {} to {last}", partition.place, partition.history.start())
        }));
        if let Some(ranges) = list(&ranges) {
            let rows = self.rows_of(with(Cause::Retention).map(|partition| partition.expired_offsets).sum());
            let message = format!("retention has removed {ranges}, so what they wrote could not be checked");
            causes.add(Cause::Retention, Scope::OtherRows, Untraceable, rows, &message);
        }

        // A removed record may be the only one that had a value for such a column.
        let has_unwritten_column =
            self.unwritten_columns().iter().any(|column| self.destination.mapped.contains(column));
        for partition in with(Cause::Compaction) {
            // An unread, bad or skipped record replaces the earlier records of its key, but not their row.
            let has_every_key =
                self.destination.last_record_wins && !self.skips_bad_records && partition.is_fully_written();
            let scope = if has_every_key { Scope::MarkedRows } else { Scope::OtherRows };
            let evidence = if has_every_key && !has_unwritten_column { Certain } else { Untraceable };

            let topic = &partition.place.topic;
            let message = match partition.cleanup_policy == Some(CleanupPolicy::Unreadable) {
                false => format!("compaction may have removed records of {topic} that the sink has written"),
                true => format!(
                    "some offsets of {topic} have no record, because of transactions or compaction. Allow \
                     DescribeConfigs on the topic, so that verify can read its cleanup.policy"
                ),
            };
            causes.add(
                Cause::Compaction,
                scope,
                evidence,
                self.rows_of(partition.compacted_offsets),
                &message,
            );
        }
    }

    fn add_history(&self, causes: &mut Causes, partition: &SourcePartition) {
        let (history, place) = (&partition.history, &partition.place);
        if let Some(reason) = &partition.unreadable_because {
            let message = format!("records of {} could not be read again, because {reason}", place.topic);
            causes.add(Cause::OtherLog, Scope::AnyKey, Untraceable, None, &message);
        }
        if history.replaced > 0 {
            let message =
                format!("the sink has written records of {} before its log was replaced", place.topic);
            let scope = if history.was_truncated { Scope::AnyKey } else { Scope::OtherRows };
            causes.add(Cause::OtherLog, scope, Untraceable, self.rows_of(history.replaced), &message);
        }

        if partition.has_unknown_start {
            let message = format!(
                "the offsets at which the sink started to read {} are not recorded, so it may never have read \
                 the oldest records",
                place.topic
            );
            causes.add(Cause::UnknownStart, Scope::AllRows, Possible, None, &message);
        }

        for letters in
            history.deleted_letters.iter().filter(|letters| letters.range.to > partition.gaps.expired_until)
        {
            // A letter that was corrected before its replay has written another row than its record.
            let (scope, factor) =
                if history.replays.is_empty() { (Scope::MarkedRows, 1) } else { (Scope::OtherRows, 2) };
            let (cause, rows) = (Cause::DeletedDeadLetters, self.rows_of(factor * letters.count));
            causes.add(cause, scope, Certain, rows, message(cause));
        }

        // The keys of late records are not known if Kafka has removed them, or if their letters were deleted.
        let has_unknown_late_records = history.replays.iter().any(|replay| {
            (replay.is_forced || !self.destination.versions.is_empty())
                && (partition.gaps.doubts_after(Some(replay.range.from - 1)) != Doubts::NONE
                    || !history.deleted_letters.is_empty())
        });
        if !self.key.is_empty() && (has_unknown_late_records || history.has_abandoned_pass()) {
            causes.add(Cause::LateRecords, Scope::AllRows, Possible, None, message(Cause::LateRecords));
        }
    }
}
