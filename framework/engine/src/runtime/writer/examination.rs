//! Finds out whether a record causes an unexplained error, by comparing it with another record.
//!
//! The suspect and a control record that uses the same statements are written in turns, each alone in a
//! transaction. The suspect is at fault only if it fails with the same error every time and the control is
//! accepted every time. An outage that begins during the comparison fails the control, and one that ends
//! lets the suspect pass, so neither can put the blame on a good record.
//!
//! Invariant: every transaction here is rolled back.

use std::sync::Arc;

use crate::model::batch::{Batch, Part, StatementId};
use crate::model::error::Class;
use crate::model::suspicion::SuspectedCause;
use crate::runtime::writer::attempt::{SinkConnection, WriteAttempt};
use crate::runtime::writer::state::{ExaminationFinding, OtherRecordsEvidence};
use crate::runtime::writer::transaction::{TransactionOutcome, TrialEnd, run_trial};

/// The number of transactions in one comparison. An error that strikes at random passes all of them with a
/// probability of at most 1 in 65,536.
const TRIALS: u32 = 16;
/// The number of records among which controls are chosen.
const CANDIDATES_MAX: usize = 10_000;

/// The connection if it can be used again, and the records that were found to fail alone.
pub(super) type ExaminationResult = (Option<SinkConnection>, Vec<ExaminationFinding>);

/// The result of writing one record.
#[derive(PartialEq, Eq)]
enum SingleRecordResult {
    Written,
    /// It failed with the unexplained error that has this code.
    Failed(String),
    /// It says nothing about the error: the record was skipped, or it is bad for a known reason.
    Irrelevant,
}

/// The examination cannot continue, for example because the connection was lost or other records fail too.
struct ExaminationAborted;

struct RecordExamination {
    attempt: WriteAttempt,
    connection: Option<SinkConnection>,
    /// The parts from which controls are taken.
    parts: Vec<Part>,
}

/// Examines the records of the attempt's batch. Controls come from that batch and from `others`.
pub(super) async fn examine(
    attempt: WriteAttempt,
    connection: Option<SinkConnection>,
    others: Vec<Part>,
) -> ExaminationResult {
    let parts = attempt.batch.parts();
    let suspects: Vec<Part> = parts
        .iter()
        .flat_map(|part| part.records().filter_map(|record| part.only(record.offset())))
        .collect();
    let parts = parts.iter().cloned().chain(others).collect();
    let mut examination = RecordExamination { attempt, connection, parts };
    let mut findings = Vec::new();
    for suspect in &suspects {
        match examination.judge(suspect).await {
            Ok(finding) => findings.extend(finding),
            Err(ExaminationAborted) => break,
        }
    }
    (examination.connection, findings)
}

impl RecordExamination {
    /// Returns a finding if the record fails alone and no comparison speaks against it being the cause.
    async fn judge(&mut self, suspect: &Part) -> Result<Option<ExaminationFinding>, ExaminationAborted> {
        let SingleRecordResult::Failed(code) = self.write(suspect).await? else { return Ok(None) };
        let (mut evidence, mut others_fail) = (OtherRecordsEvidence::NoComparison, false);
        for control in self.controls(suspect) {
            match self.write(&control).await? {
                SingleRecordResult::Written => {
                    self.compare(suspect, &control, &code).await?;
                    (evidence, others_fail) = (OtherRecordsEvidence::OthersPass, false);
                    break;
                }
                SingleRecordResult::Failed(_) => others_fail = true,
                SingleRecordResult::Irrelevant => {}
            }
        }
        if others_fail {
            return Err(ExaminationAborted);
        }
        let (place, offset) = (suspect.topic_partition().clone(), suspect.interval().from);
        Ok(Some(ExaminationFinding { place, offset, code, evidence }))
    }

    /// Runs the remaining trials after the suspect has failed once and the control has passed once. They
    /// follow the Thue-Morse sequence, which has no period that a recurring error could keep in step with.
    async fn compare(
        &mut self,
        suspect: &Part,
        control: &Part,
        code: &str,
    ) -> Result<(), ExaminationAborted> {
        for number in 2..TRIALS {
            let (record, expected) = if number.count_ones().is_multiple_of(2) {
                (suspect, SingleRecordResult::Failed(code.to_owned()))
            } else {
                (control, SingleRecordResult::Written)
            };
            if self.write(record).await? != expected {
                return Err(ExaminationAborted);
            }
        }
        Ok(())
    }

    /// Chooses about a dozen records of the suspect's topic that use all of its statements. They lie further
    /// and further apart and include the last one, so that a long run of failing records is passed.
    fn controls(&self, suspect: &Part) -> Vec<Part> {
        let Some(needed) = self.statements(suspect) else { return Vec::new() };

        let (place, offset) = (suspect.topic_partition(), suspect.interval().from);
        let candidates: Vec<(&Part, i64)> = self
            .parts
            .iter()
            .filter(|part| part.topic_partition().topic == place.topic)
            .flat_map(|part| part.records().map(move |record| (part, record.offset())))
            .filter(|(part, at)| part.topic_partition() != place || *at != offset)
            .take(CANDIDATES_MAX)
            .collect();
        let uses_needed = |control: &Part| {
            self.statements(control).is_some_and(|used| needed.iter().all(|id| used.contains(id)))
        };

        let (mut controls, mut next) = (Vec::new(), 0);
        for (index, (part, at)) in candidates.iter().enumerate() {
            if (index >= next || index + 1 == candidates.len())
                && let Some(control) = part.only(*at).filter(uses_needed)
            {
                controls.push(control);
                next = if controls.len() < 5 { index + 1 } else { 3 * index + 1 };
            }
        }
        controls
    }

    /// Returns the statements that write a record, or `None` if it cannot be encoded. A sink that does not
    /// name its statements is assumed to have one for values and one for tombstones.
    fn statements(&self, record: &Part) -> Option<Vec<StatementId>> {
        let mut batch = batch_of(record);
        self.attempt.sink.as_ref()?.encode(&mut batch).ok()?;
        let has_value = record.records().all(|record| record.value().is_some());
        let assumed = [(0, if has_value { "value" } else { "tombstone" })];
        Some(batch.statements().unwrap_or(&assumed).to_vec())
    }

    /// Writes one record in a transaction that is rolled back.
    async fn write(&mut self, record: &Part) -> Result<SingleRecordResult, ExaminationAborted> {
        self.attempt.batch = batch_of(record);
        let gate = Arc::clone(&self.attempt.gate);
        let SinkConnection { session, sink } = tokio::select! {
            biased;
            () = gate.withdrawn() => return Err(ExaminationAborted),
            result = self.attempt.ensure_connected(self.connection.take()) => {
                result.map_err(|_| ExaminationAborted)?
            }
        };

        self.attempt.sink = Some(sink.clone());
        if sink.encode(&mut self.attempt.batch).is_err() {
            self.connection = Some(SinkConnection { session, sink });
            return Ok(SingleRecordResult::Irrelevant);
        }

        let TrialEnd { result, reusable_session } = run_trial(&self.attempt, &*sink.sink, session).await;
        self.connection = reusable_session.map(|session| SinkConnection { session, sink });
        match result {
            Ok(topics) if topics.iter().any(|topic| topic.counts.records + topic.counts.deleted > 0) => {
                Ok(SingleRecordResult::Written)
            }
            Ok(_) | Err(TransactionOutcome::Bad(_) | TransactionOutcome::SchemasMissing) => {
                Ok(SingleRecordResult::Irrelevant)
            }
            Err(TransactionOutcome::RolledBack(failure)) => match failure.suspicion() {
                Some((SuspectedCause::Unexplained, code)) => Ok(SingleRecordResult::Failed(code.to_owned())),
                Some(_) => Ok(SingleRecordResult::Irrelevant),
                None if failure.class == Class::BadRecord => Ok(SingleRecordResult::Irrelevant),
                None => Err(ExaminationAborted),
            },
            Err(_) => Err(ExaminationAborted),
        }
    }
}

fn batch_of(record: &Part) -> Batch {
    let mut batch = Batch::new(vec![record.clone()]);
    batch.suspect();
    batch
}
