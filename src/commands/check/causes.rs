//! Groups the bad records of a topic by their cause, so that `check` reports each cause once.
//!
//! A cause fails the check if a waiting record would stop its partition, and a decision or the printed SQL
//! removes it. Any other cause may be a stray record, and fails the check only if a partition cannot write
//! anything.

use std::collections::{BTreeSet, HashMap};

use oncesink::config::{OnBadRecord, SinkSection};
use oncesink::internal::offline::DdlPlan;
use oncesink::internal::sink::RecordJudgement;
use oncesink::internal::{Decision, Explanation, names};
use oncesink::{BadRecord, Reason, Record, command_hints};

use super::report::CheckFinding;
use crate::commands::shared::sample::TopicSample;
use crate::output::counted;

/// The most fields without a column that are counted separately for one table. Records can have any number.
const FIELDS_MAX: usize = 20;

/// What the records of one cause have in common.
#[derive(Clone, PartialEq, Eq, Hash)]
struct CauseKey {
    reason: Reason,
    table: Option<String>,
    column: Option<String>,
    /// The message of a decision, which has its answers. That of an error can differ for each record.
    answers: Option<String>,
}

struct Cause {
    /// The problem of the first record that has this cause. A waiting record is preferred.
    example: BadRecord,
    /// The tables of those records.
    tables: BTreeSet<String>,
    records: usize,
    waiting: usize,
    /// Whether a waiting record would stop its partition.
    stops: bool,
    /// Whether a decision or the printed SQL removes the cause.
    has_remedy: bool,
    /// Whether the partition of `example` would stop there before it writes anything.
    is_next: bool,
}

/// The result of judging the records of one topic.
#[derive(Default)]
pub(super) struct TopicCauses {
    causes: Vec<Cause>,
    indices: HashMap<CauseKey, usize>,
    /// The number of causes with a field's name, by their table.
    field_counts: HashMap<Option<String>, usize>,
    pub(super) records: usize,
    pub(super) bad_records: usize,
    /// Those of the bad records that are valid, and only lack their table.
    without_table: usize,
    /// Whether the records name their tables, so that one new field can be missing from many.
    has_table_pattern: bool,
    waiting: usize,
    /// Whether any record writes or deletes something.
    pub(super) has_written_record: bool,
}

impl TopicCauses {
    /// `records` must begin with the next records of the sample, each partition in the order of its offsets.
    pub(super) fn new(
        sink: &SinkSection,
        sample: &TopicSample,
        plan: Option<&dyn DdlPlan>,
        records: &[Record<'_>],
        judgements: Vec<RecordJudgement>,
    ) -> Self {
        let has_table_pattern =
            plan.zip(records.first()).is_some_and(|(plan, record)| plan.has_table_pattern(record.topic()));
        let mut found = Self { records: records.len(), has_table_pattern, ..Self::default() };
        let next_count = sample.records(usize::MAX).len();
        let mut begun = BTreeSet::new();

        for (index, (record, judgement)) in records.iter().zip(judgements).enumerate() {
            let is_waiting = sample.is_waiting(record);
            found.waiting += usize::from(is_waiting);

            // A skipped record decides nothing about its partition.
            let is_next = !matches!(judgement, RecordJudgement::Skipped)
                && is_waiting
                && index < next_count
                && begun.insert(record.partition())
                && sample.has_certain_start(record.topic_partition());

            let RecordJudgement::Bad { reason, mut problems } = judgement else {
                found.has_written_record |= matches!(judgement, RecordJudgement::Written);
                continue;
            };
            // A reader that sees the whole partition knows that such a tombstone has no row.
            if reason == Reason::LoneTombstone && (!is_waiting || sample.is_read_from_beginning(record)) {
                continue;
            }

            // An event from before a rename would advise renaming the column back.
            problems.retain(|problem| is_waiting || problem.decision != Some(Decision::RenamedColumn));
            if problems.is_empty() {
                continue;
            }

            found.bad_records += 1;
            found.without_table +=
                usize::from(problems.iter().all(|problem| problem.reason == Reason::MissingTable));
            for problem in problems {
                let stops = is_waiting && stops_partition(sink, sample, reason, &problem);
                let has_remedy =
                    problem.decision.is_some() || plan.is_some_and(|plan| plan.removes(&problem));
                let waiting = usize::from(is_waiting);
                found.add(Cause {
                    tables: problem.table.iter().cloned().collect(),
                    example: problem,
                    records: 1,
                    waiting,
                    stops,
                    has_remedy,
                    is_next: is_next && stops,
                });
            }
        }
        found
    }

    fn add(&mut self, new: Cause) {
        let key = self.key_of(&new.example);
        let index = *self.indices.entry(key).or_insert(self.causes.len());
        let Some(cause) = self.causes.get_mut(index) else { return self.causes.push(new) };

        if (new.is_next, new.stops, new.waiting > 0) > (cause.is_next, cause.stops, cause.waiting > 0) {
            cause.example = new.example;
        }
        cause.tables.extend(new.tables);
        cause.records += 1;
        cause.waiting += new.waiting;
        cause.stops |= new.stops;
        cause.has_remedy |= new.has_remedy;
        cause.is_next |= new.is_next;
    }

    fn key_of(&mut self, bad: &BadRecord) -> CauseKey {
        let reason = bad.reason;
        let table = bad.table.clone().filter(|_| !(self.has_table_pattern && reason == Reason::UnknownField));
        let answers = bad.decision.map(|_| bad.message.clone());
        // The message of a decision tells the columns apart.
        let column = bad.column.clone().filter(|_| answers.is_none());
        let key = CauseKey { reason, table, column, answers };
        if !matches!(reason, Reason::UnknownField | Reason::UnreadField) || self.indices.contains_key(&key) {
            return key;
        }

        let count = self.field_counts.entry(key.table.clone()).or_default();
        *count += 1;
        if *count > FIELDS_MAX { CauseKey { column: None, answers: None, ..key } } else { key }
    }

    /// Says how many of the records cannot be written, as in `3 of them bad`.
    pub(super) fn describe_unwritten(&self) -> String {
        match (self.bad_records - self.without_table, self.without_table) {
            (bad, 0) => format!("{bad} of them bad"),
            (0, without_table) => format!("{without_table} of them without a table"),
            (bad, without_table) => format!("{bad} of them bad and {without_table} without a table"),
        }
    }

    /// Returns whether some cause fails the check.
    pub(super) fn fail(&self) -> bool {
        self.causes.iter().any(Cause::fails)
    }

    /// Returns whether the check fails for a decision about a table whose name ends `subject`.
    pub(super) fn has_decision(&self, wanted: Decision, subject: &str) -> bool {
        self.causes.iter().filter(|cause| cause.fails()).map(|cause| &cause.example).any(|bad| {
            bad.decision == Some(wanted) && bad.table.as_ref().is_some_and(|table| subject.ends_with(table))
        })
    }

    /// Returns a finding for each cause, beginning with those that fail the check. If the mapping fits no
    /// record, `all_fail` is set.
    pub(super) fn findings(mut self, sink: &SinkSection, topic: &str, all_fail: bool) -> Vec<CheckFinding> {
        self.causes.sort_by_key(|cause| (!cause.fails(), !cause.stops));
        let finding = |cause: &Cause| {
            let why =
                Explanation { text: cause.describe(sink, self.waiting), decision: cause.example.decision };
            let table = cause.example.table.as_ref();
            let location = table.map_or_else(|| topic.to_owned(), |table| format!("{topic} -> {table}"));
            CheckFinding::explained("mapping", location, !(all_fail || cause.fails()), why)
                .warning_if(true)
                .of_records(cause.records, cause.position())
        };
        self.causes.iter().map(finding).collect()
    }
}

impl Cause {
    fn fails(&self) -> bool {
        self.is_next || (self.stops && self.has_remedy)
    }

    fn position(&self) -> String {
        format!("{}@{}", self.example.place, self.example.offset)
    }

    /// `all_waiting` is the number of the topic's waiting records that were judged.
    fn describe(&self, sink: &SinkSection, all_waiting: usize) -> String {
        let BadRecord { place, offset, .. } = &self.example;
        let count = match self.waiting {
            0 => counted(self.records, "earlier record"),
            waiting if waiting == self.records => counted(waiting, "waiting record"),
            waiting => format!("{} records ({waiting} waiting)", self.records),
        };
        let at = if self.records == 1 { "at" } else { "such as" };

        // The advice on values follows the results, together with the SQL.
        let cause = self.example.cause();
        let mut text = format!("{count}, {at} {}: {cause}", self.position());

        if self.tables.len() > 1 {
            text += &format!(". This concerns the tables {}", names::list(&self.tables));
        }

        let lacks_table = self.example.reason == Reason::MissingTable;
        if self.is_next && lacks_table {
            text += &format!(". {place} waits for that table");
        } else if self.is_next {
            text += &format!(". {place} cannot continue, because its next record is bad");
        }

        let may_be_stray = !lacks_table && (self.waiting == 1 || self.waiting * 2 < all_waiting);
        if self.is_next && may_be_stray && !self.has_remedy {
            let skip = format!("skip {} {place} --expect {offset} --reason \"...\"", sink.name);
            text += &format!(
                ". If it may be lost, let the sink stop there, and then run: {}",
                command_hints::command(skip)
            );
        }
        text
    }
}

/// Returns whether a waiting record would stop its partition if the sink reports it with this reason.
pub(super) fn stops_partition(
    sink: &SinkSection,
    sample: &TopicSample,
    reason: Reason,
    bad: &BadRecord,
) -> bool {
    match sink.on_bad_record {
        _ if reason.always_stops() => true,
        _ if sample.is_in_dead_letter_range(bad) => false,
        OnBadRecord::Stop => true,
        OnBadRecord::DeadLetter => false,
        OnBadRecord::Skip => {
            !reason.is_skippable() || (reason == Reason::UnknownSchema && sink.schemas.may_be_hidden())
        }
    }
}
