//! The transactions of a replay. Each locks the offset row, checks the records that were applied up to it,
//! marks the dead letters, stores their event ids, writes the rows, runs the guard and commits. If the sink
//! could commit by itself, the dead letters are marked last.
//!
//! Invariants: rows are written only if all their dead letters change from new to replayed in the same
//! transaction. COMMIT is sent once. If it gets no answer, the status of the dead letters shows its outcome.

use std::collections::HashMap;

use super::replay::{DeadLetterReplay, PartitionReplay};
use super::{DeadLetterContent, DeadLetterFilter, NotReplayedReason, REPLAYED, records};
use crate::model::batch::Batch;
use crate::model::commit_refusal::CommitRefusal;
use crate::model::custom_sink::{
    CallSupervisor, catch_panic, classify_guard_failure, classify_missing_row, stray_commit,
};
use crate::model::error::{Class, CommitFailure, Failure, FailureCause, SinkError};
use crate::model::inbox::{self, BatchEventIds, DedupePlan};
use crate::model::position::{Interval, after};
use crate::model::record::TopicPartition;
use crate::model::schemas::are_unfetched;
use crate::model::settings::OnBadRecord;
use crate::model::sink::Statements;
use crate::model::store::events::Event;
use crate::model::store::{Step, Store};
use crate::runtime::erased::{ErasedHandle, OpenSink};

impl DeadLetterReplay<'_> {
    /// Writes dead letters in order. If the server rejects one without identifying it, it is found by
    /// bisection.
    pub(super) async fn write(
        &mut self,
        attempt: &mut PartitionReplay,
        letters: Vec<DeadLetterContent>,
    ) -> Result<(), Failure> {
        let (mut waiting, mut suspected) = (vec![letters], false);
        while let Some(mut letters) = waiting.pop() {
            self.take_out(&attempt.place, &mut letters, |offset| {
                attempt.order.obstacle(offset).or_else(|| attempt.bad_letters.hold_back(offset))
            });
            let Some(first) = letters.first().map(|first| first.offset) else { continue };

            let bad = match self.transaction(attempt, &letters, suspected).await {
                Ok(true) => continue,
                Ok(false) => {
                    waiting.push(letters);
                    continue;
                }
                Err(SinkError::Bad(bad)) => bad,
                Err(SinkError::Failed(failure)) if failure.class != Class::BadRecord => return Err(failure),
                Err(SinkError::Failed(failure)) if letters.len() == 1 => {
                    vec![failure.into_bad_record(attempt.place.clone(), first)]
                }
                Err(SinkError::Failed(_)) => {
                    waiting.extend([letters.split_off(letters.len() / 2), letters]);
                    suspected = true;
                    continue;
                }
            };

            // The rejection may depend on the earlier dead letters, so they are committed first.
            if let [only] = &bad[..]
                && let Some(index @ 1..) = letters.iter().position(|letter| letter.offset == only.offset)
                && !self.config.connector.is_built_in()
            {
                waiting.extend([letters.split_off(index), letters]);
                continue;
            }

            bad.iter().for_each(|bad| attempt.bad_letters.note_bad(bad.offset));
            let mut bad: HashMap<i64, NotReplayedReason> =
                bad.into_iter().map(|bad| (bad.offset, NotReplayedReason::StillBad(Box::new(bad)))).collect();
            let before = letters.len();
            self.take_out(&attempt.place, &mut letters, |offset| bad.remove(&offset));
            if letters.len() == before {
                let message = format!(
                    "the connector {:?} reported bad records that are not in the batch",
                    self.config.connector.kind
                );
                return Err(Failure::fatal(message));
            }
            waiting.push(letters);
        }
        Ok(())
    }

    fn take_out(
        &mut self,
        place: &TopicPartition,
        letters: &mut Vec<DeadLetterContent>,
        mut obstacle: impl FnMut(i64) -> Option<NotReplayedReason>,
    ) {
        letters.retain(|letter| {
            obstacle(letter.offset).map(|found| self.leave(place, letter.offset, found)).is_none()
        });
    }

    /// Runs one transaction. Returns false if it did not commit because a dead letter has just been
    /// superseded.
    async fn transaction(
        &mut self,
        attempt: &mut PartitionReplay,
        letters: &[DeadLetterContent],
        suspected: bool,
    ) -> Result<bool, SinkError> {
        let mut batch = Batch::new(vec![records(&attempt.place, letters)?]);
        // A single dead letter gets no second attempt.
        if suspected || letters.len() == 1 {
            batch.suspect();
        }
        let dedupe_plan = self.sift(&batch).await?;
        batch.leave_out(&dedupe_plan.duplicates);
        let committed = batch.is_empty() || self.apply(attempt, batch, &dedupe_plan).await?;
        // Duplicates are reported only after the commit, because the first record with their id may still
        // turn out to be bad.
        if committed {
            for offset in dedupe_plan.duplicates.values().flatten() {
                self.leave(&attempt.place, *offset, NotReplayedReason::Duplicate);
            }
        }
        Ok(committed)
    }

    async fn sift(&mut self, batch: &Batch) -> Result<DedupePlan, SinkError> {
        let Some(dedupe) = self.dedupe else { return Ok(DedupePlan::default()) };
        let ids = BatchEventIds::of(batch, dedupe, &self.settings.group).map_err(SinkError::Bad)?;
        let mut tx = self.begin(Statements::Known).await?;
        let known = self
            .timed(inbox::of(self.store)?.look(&mut tx, &ids.0))
            .await
            .map_err(inbox::as_inbox_table_failure)?;
        self.roll_back(tx).await?;
        Ok(ids.sift(&known))
    }

    async fn apply(
        &mut self,
        attempt: &mut PartitionReplay,
        mut batch: Batch,
        dedupe_plan: &DedupePlan,
    ) -> Result<bool, SinkError> {
        // The loop is needed because a sink may look up its schemas only while it writes.
        loop {
            let records = Vec::from_iter(batch.records());
            let encode = || {
                catch_panic(self.config.connector.kind, || attempt.sink.encode_unguarded(&batch))
                    .map_err(as_data_error)
            };
            let encoded = self.schemas.answer(&records, encode).await???;
            batch.set_encoded(encoded);
            let written = self.apply_encoded(attempt, &batch, dedupe_plan).await;
            if let Err(SinkError::Failed(failure)) = &written
                && failure.has_cause(FailureCause::StrayCommit)
            {
                return Err(self.stop_partition(&attempt.place, &batch, failure).await.into());
            }
            if !are_unfetched(batch.parts()) {
                return written;
            }
        }
    }

    /// Stops a partition after a stray commit, and returns the failure that ends the replay.
    async fn stop_partition(&self, place: &TopicPartition, batch: &Batch, cause: &Failure) -> Failure {
        let offsets = Vec::from_iter(batch.records().map(|letter| letter.offset()));
        let reason = stray_commit::reason_of_replay(span(&offsets));

        let stopping = async {
            for row in self.timed(self.store.rows(std::slice::from_ref(place))).await? {
                stray_commit::stop(self.store, place, row.fence, &reason).await?;

                // A settlement raises the fence, by which even an idle owner notices the stop.
                let interval = Interval { from: row.offset, to: row.offset };
                let step = Step { place: row.place, fence: row.fence, interval, end: Default::default() };
                self.timed(self.store.settle(&[step], uuid::Uuid::new_v4())).await?;
            }
            Ok::<_, Failure>(())
        };
        let status = crate::util::command_hints::command("status");
        Failure::fatal(match stopping.await {
            Ok(()) => format!("{cause}. The partition has stopped, because {reason}. See: {status}"),
            Err(failure) => format!("{cause}. The partition could not be stopped: {failure}"),
        })
        .with_cause(FailureCause::StrayCommit)
    }

    async fn apply_encoded(
        &mut self,
        attempt: &mut PartitionReplay,
        batch: &Batch,
        dedupe_plan: &DedupePlan,
    ) -> Result<bool, SinkError> {
        let offsets: Vec<i64> = batch.records().map(|letter| letter.offset()).collect();
        let session = self.connect().await?;
        let mut tx = self.timed(attempt.sink.transaction_kind().begin(self.store, session)).await?;

        let written = match self.take(attempt, &mut tx, &offsets).await.map_err(own_table_failure)? {
            true => self
                .mark_and_write(attempt, &mut tx, batch, dedupe_plan, &offsets)
                .await
                .map(|()| !are_unfetched(batch.parts())),
            false => Ok(false),
        };

        match &written {
            Ok(true) => {
                self.commit(tx, offsets).await.map_err(|failure| match failure.commit_refusal() {
                    Some(CommitRefusal::Bad(records)) => {
                        SinkError::Bad(dedupe_plan.keep_certainly_bad(records.clone()))
                    }
                    _ => failure.into(),
                })?;
                attempt.history.replays += 1;
                self.after_commit.start(batch);
            }
            // Part of a reply may be left on the connection, so it is closed, which rolls back.
            Err(SinkError::Failed(failure)) if !failure.session_alive => drop(tx),
            _ => self.roll_back(tx).await?,
        }
        written
    }

    /// Locks the partition. Returns false if one of the dead letters has been superseded in the meantime.
    async fn take(
        &self,
        attempt: &mut PartitionReplay,
        tx: &mut ErasedHandle,
        offsets: &[i64],
    ) -> Result<bool, Failure> {
        let now = self.timed(self.locked_letters.lock(tx, &attempt.place)).await?.ok_or_else(changed)?;
        let known = &attempt.history;
        if now.offset < known.offset || now.resets != known.resets || now.replays != known.replays {
            return Err(changed());
        }
        self.read_log(attempt, now.offset).await?;
        if offsets.iter().any(|offset| attempt.order.obstacle(*offset).is_some()) {
            return Ok(false);
        }
        Ok(true)
    }

    async fn mark_and_write(
        &self,
        attempt: &PartitionReplay,
        tx: &mut ErasedHandle,
        batch: &Batch,
        dedupe_plan: &DedupePlan,
        offsets: &[i64],
    ) -> Result<(), SinkError> {
        let reason = stray_commit::reason_of_replay(span(offsets));
        let may_commit = self.timed(self.locked_letters.prepare_stop(tx, &attempt.place, &reason)).await;

        if may_commit.map_err(own_table_failure)? {
            self.rows(&*attempt.sink, tx, batch, dedupe_plan).await?;
            Ok(self.mark(attempt, tx, offsets).await.map_err(own_table_failure)?)
        } else {
            self.mark(attempt, tx, offsets).await.map_err(own_table_failure)?;
            self.rows(&*attempt.sink, tx, batch, dedupe_plan).await
        }
    }

    /// Marks the dead letters as replayed.
    async fn mark(
        &self,
        attempt: &PartitionReplay,
        tx: &mut ErasedHandle,
        offsets: &[i64],
    ) -> Result<(), Failure> {
        let marked =
            self.timed(self.locked_letters.mark(tx, &attempt.place, offsets, &self.note(offsets))).await?;
        if marked != offsets.len() as u64 {
            return Err(changed());
        }
        Ok(())
    }

    /// Returns the text of the event that records this replay.
    fn note(&self, offsets: &[i64]) -> String {
        let event = Event::Replayed {
            count: offsets.len() as u64,
            range: span(offsets),
            force: self.permissions.force,
            write_again: self.permissions.write_again,
        };
        event.reason()
    }

    async fn rows(
        &self,
        sink: &dyn OpenSink,
        tx: &mut ErasedHandle,
        batch: &Batch,
        dedupe_plan: &DedupePlan,
    ) -> Result<(), SinkError> {
        if !dedupe_plan.new_ids.is_empty() {
            let noted = self.timed(inbox::of(self.store)?.note(tx, &dedupe_plan.new_ids)).await;
            if !noted.map_err(inbox::as_inbox_table_failure)? {
                return Err(inbox::duplicate_id_failure().into());
            }
        }

        let calls = CallSupervisor::of_connector(self.config.connector.kind, self.settings.timeout);
        let write = sink.write_supervised(&calls, tx, batch);
        let written = self.timed(write).await.map_err(|error| match error {
            SinkError::Bad(refused) => SinkError::Bad(dedupe_plan.keep_certainly_bad(refused)),
            SinkError::Failed(failure) => as_data_error(classify_missing_row(failure)).into(),
        })?;

        let guarded = self.timed(self.store.guard(tx)).await;
        guarded
            .map_err(|failure| {
                if self.config.connector.is_built_in() {
                    failure
                } else {
                    classify_guard_failure(failure, self.config.connector.kind)
                }
            })
            .map_err(as_data_error)?;

        written.reconcile(batch, OnBadRecord::Stop).map(drop).map_err(|difference| {
            Failure::fatal(format!(
                "the record counts do not add up: the connector {:?} {difference}",
                self.config.connector.kind
            ))
            .into()
        })
    }

    async fn commit(&mut self, tx: ErasedHandle, offsets: Vec<i64>) -> Result<(), Failure> {
        match self.timed(async { Ok(self.store.commit(tx).await) }).await {
            Ok(Ok(session)) => {
                self.session = Some(session);
                self.report.replayed += offsets.len();
                Ok(())
            }
            Ok(Err(CommitFailure::RolledBack(failure))) => Err(failure),
            Ok(Err(CommitFailure::InDoubt(failure))) | Err(failure) => {
                self.in_doubt = offsets;
                Err(Failure { class: Class::Transient, ..failure })
            }
        }
    }

    /// Counts the dead letters that were replayed by a COMMIT that got no answer. That transaction has ended
    /// once the lock can be taken.
    pub(super) async fn settle(&mut self, place: &TopicPartition) -> Result<(), Failure> {
        if self.in_doubt.is_empty() {
            return Ok(());
        }
        let mut tx = self.begin(Statements::Known).await?;
        self.timed(self.locked_letters.lock(&mut tx, place)).await?;
        self.roll_back(tx).await?;
        let filter = DeadLetterFilter { status: Some(REPLAYED.to_owned()), ..DeadLetterFilter::default() };
        let mut letters = self.list(&filter, place, span(&self.in_doubt)).await?;
        letters.retain(|letter| self.in_doubt.contains(&letter.offset));
        self.report.replayed += letters.len();
        self.in_doubt.clear();
        Ok(())
    }

    async fn begin(&mut self, statements: Statements) -> Result<ErasedHandle, Failure> {
        let session = self.connect().await?;
        self.timed(self.store.begin(session, statements)).await
    }

    async fn roll_back(&mut self, tx: ErasedHandle) -> Result<(), Failure> {
        self.session = self.timed(async { Ok::<_, Failure>(self.store.rollback(tx).await) }).await?;
        Ok(())
    }
}

fn changed() -> Failure {
    Failure::new(Class::Transient, "a reset, a discard or another replay ran at the same time")
}

/// Returns the interval from the first to the last of some sorted offsets.
fn span(offsets: &[i64]) -> Interval {
    Interval { from: offsets.first().copied().unwrap_or(0), to: offsets.last().copied().map_or(0, after) }
}

/// Treats an error that a record may have caused as a data error, so that the other dead letters are still
/// replayed. No proof is needed here, because a dead letter that fails stays as it is.
fn as_data_error(failure: Failure) -> Failure {
    let failure = failure.caused_by_writing();
    if failure.suspicion().is_some() { Failure { class: Class::BadRecord, ..failure } } else { failure }
}

/// Makes a data error in one of oncesink's own tables fatal, because no record can be at fault.
fn own_table_failure(failure: Failure) -> Failure {
    match failure.class {
        Class::BadRecord => Failure { class: Class::Fatal, ..failure.context("marking the dead letters") },
        _ => failure,
    }
}
