//! Writes the records that the sink has written into scratch tables, with the sink's own statements.
//!
//! Invariant: every record that is read is replayed or counted under the reason for which it was left out.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use oncesink_engine::config::{OnBadRecord, SinkSection};
use oncesink_engine::inbox::{self, DedupeOptions, EventIdEntry};
use oncesink_engine::verify::event_ids;
use oncesink_engine::{BadRecord, Batch, Class, Encoded, Failure, Part, Reason, SinkError, SliceBuilder};

use super::VerifiableDatabase;
use super::history::{self, PartitionHistory, ReplayedContent, length};
use super::report::RecordCounts;
use super::sources::ReplayFindings;
use crate::TableSink;
use crate::plan::ConfiguredTableMappings;

/// The number of event IDs in one statement. MariaDB handles longer lists much more slowly.
const IDS_MAX: usize = 999;

/// Replays records into one set of scratch tables.
pub(super) struct Replayer<'r, D: VerifiableDatabase> {
    pub(super) store: &'r D::Store,
    pub(super) section: &'r SinkSection,
    pub(super) sink: TableSink<D, ConfiguredTableMappings>,
    /// A temporary table for the event IDs that have been replayed but are not in `oncesink_seen`.
    pub(super) ids_table: String,
}

/// Where the outcome of a replay is counted.
pub(super) struct ReplayCounters<'t> {
    pub(super) records: &'t mut RecordCounts,
    pub(super) findings: &'t mut ReplayFindings,
}

impl<D: VerifiableDatabase> Replayer<'_, D> {
    /// Replays the next records of a partition.
    pub(super) async fn replay(
        &self,
        tx: &mut D::Tx,
        mut part: Part,
        history: &PartitionHistory,
        tally: &mut ReplayCounters<'_>,
    ) -> Result<(), Failure> {
        if part.read() as u64 != length(part.interval()) {
            tally.findings.gaps_until.insert(part.topic_partition().partition, part.interval().to);
        }
        if history.has_letters {
            self.leave_out_letters(tx, &mut part, history, tally).await?;
        }
        if let Some(dedupe) = &self.section.dedupe {
            self.leave_out_duplicates(tx, &mut part, dedupe, tally).await?;
        }
        let mut pending = vec![part];
        while let Some(mut part) = pending.pop() {
            if part.is_empty() {
                continue;
            }
            let bad = match self.write(tx, &part).await {
                Ok(()) => {
                    tally.records.replayed += part.len() as u64;
                    continue;
                }
                Err(SinkError::Bad(bad)) => bad,
                Err(SinkError::Failed(failure)) if failure.class != Class::BadRecord => return Err(failure),
                Err(SinkError::Failed(failure)) => match part.halves().filter(|_| part.len() > 1) {
                    Some((first, second)) => {
                        pending.extend([second, first]);
                        continue;
                    }
                    None => {
                        let reason = failure.data.map_or(Reason::ServerData, |data| data.reason);
                        part.records().map(|record| record.bad_record(reason, "")).collect()
                    }
                },
            };
            self.reject(&mut part, bad, tally)?;
            pending.push(part);
        }
        Ok(())
    }

    /// Writes all records of a part or none.
    async fn write(&self, tx: &mut D::Tx, part: &Part) -> Result<(), SinkError> {
        let mut batch = Batch::new(vec![part.clone()]);
        let records = Vec::from_iter(part.records());
        let plan = self.section.schemas.answer(&records, || D::plan(self.sink.mappings(), &batch)).await??;
        batch.set_encoded(Encoded::new(plan));
        D::execute(tx, "SAVEPOINT oncesink_batch").await?;
        let written = self.sink.write(tx, &batch).await;
        match &written {
            Err(SinkError::Failed(failure)) if failure.class != Class::BadRecord => return written.map(drop),
            Err(_) => D::execute(tx, "ROLLBACK TO SAVEPOINT oncesink_batch").await?,
            Ok(_) => {}
        }
        D::execute(tx, "RELEASE SAVEPOINT oncesink_batch").await?;
        written.map(drop)
    }

    /// Leaves out bad records. Unless the sink skips such records, it must have accepted them at the time.
    fn reject(
        &self,
        part: &mut Part,
        bad: Vec<BadRecord>,
        tally: &mut ReplayCounters<'_>,
    ) -> Result<(), Failure> {
        let before = part.len();
        for bad in bad {
            let (offset, code, reason) = (bad.offset, bad.code(), bad.reason);
            if !part.set_aside(bad) {
                continue;
            }
            if self.section.on_bad_record == OnBadRecord::Skip {
                tally.records.bad += 1;
                continue;
            }
            if tally.findings.rejected == 0 {
                tally.findings.first_rejected = format!("{}@{offset} ({code})", part.topic_partition());
            }
            tally.findings.rejected += 1;
            tally.findings.rejected_values |= reason != Reason::MissingRow;
        }
        if part.len() == before {
            return Err(Failure::fatal("the mapping reported bad records that are not in the batch"));
        }
        Ok(())
    }

    /// Leaves out the dead letters that were never written. A range that was skipped is read if it contains
    /// replayed dead letters, so its other records are left out as well.
    async fn leave_out_letters(
        &self,
        tx: &mut D::Tx,
        part: &mut Part,
        history: &PartitionHistory,
        tally: &mut ReplayCounters<'_>,
    ) -> Result<(), Failure> {
        let (place, range) = (part.topic_partition(), part.interval());
        let letters = history::letters::<D::Store>(tx, &self.section.group, place, range).await?;
        leave_out(part, |offset| match letters.get(&offset) {
            Some(letter) if letter.is_replayed || history.wrote_despite(offset, letter) => false,
            Some(_) => {
                tally.records.dead_letters += 1;
                true
            }
            None => !history.has_read(offset),
        });
        if !part.is_empty() && letters.values().any(|letter| letter.is_replayed) {
            let place = part.topic_partition();
            let contents =
                history::replayed_contents::<D::Store>(tx, &self.section.group, place, range).await?;
            *part = with_contents(part, &contents);
        }
        Ok(())
    }

    /// Keeps one record for each event ID: the one that the ID was stored for, or else the first.
    async fn leave_out_duplicates(
        &self,
        tx: &mut D::Tx,
        part: &mut Part,
        dedupe: &DedupeOptions,
        tally: &mut ReplayCounters<'_>,
    ) -> Result<(), Failure> {
        let ids = loop {
            match event_ids(part, dedupe, &self.section.group) {
                Ok(ids) if ids.is_empty() => return Ok(()),
                Ok(ids) => break ids,
                Err(without_id) => self.reject(part, without_id, tally)?,
            }
        };
        let known = inbox::of(self.store)?.look(tx, &ids).await?;
        let (mut written, mut unrecorded) = (HashSet::new(), Vec::new());
        let mut unrecorded_records = 0;
        for copies in ids.chunk_by(|one, next| one.id == next.id) {
            match known.get(&copies[0].id) {
                Some(stored_for) => written.extend(stored_for.as_ref().map(|record| record.offset)),
                None => {
                    unrecorded.push(&copies[0]);
                    unrecorded_records += copies.len();
                }
            }
        }
        let first = self.first_occurrences(tx, &unrecorded).await?;
        tally.findings.unrecorded_duplicates += (unrecorded_records - first.len()) as u64;
        written.extend(first);
        tally.records.duplicates += (ids.len() - written.len()) as u64;
        leave_out(part, |offset| !written.contains(&offset));
        Ok(())
    }

    /// Returns the offsets of the records whose IDs have not been replayed before, and remembers their IDs.
    async fn first_occurrences(
        &self,
        tx: &mut D::Tx,
        records: &[&EventIdEntry],
    ) -> Result<Vec<i64>, Failure> {
        let list = |records: &[&EventIdEntry], separator: &str| {
            let ids = records.iter().map(|record| format!("'{}'", record.id.simple()));
            ids.collect::<Vec<_>>().join(separator)
        };
        let (table, mut offsets) = (&self.ids_table, Vec::new());
        for records in records.chunks(IDS_MAX) {
            let mut seen = HashSet::new();
            let query = format!("SELECT id FROM {table} WHERE id IN ({})", list(records, ","));
            D::scan(tx, &query, &mut |row| seen.extend(row[0].map(<[u8]>::to_vec))).await?;
            let mut new = records.to_vec();
            new.retain(|record| !seen.contains(record.id.simple().to_string().as_bytes()));
            if !new.is_empty() {
                D::execute(tx, &format!("INSERT INTO {table} VALUES ({})", list(&new, "),("))).await?;
            }
            offsets.extend(new.iter().map(|record| record.offset));
        }
        Ok(offsets)
    }
}

/// Returns the records of a part, each replayed dead letter with the content that was written for it.
fn with_contents(part: &Part, contents: &BTreeMap<i64, ReplayedContent>) -> Part {
    let mut slice = SliceBuilder::new(part.topic_partition().clone(), part.interval().from);
    for record in part.records() {
        let (key, value) = match contents.get(&record.offset()) {
            Some(content) => (content.key.as_deref(), content.value.as_deref()),
            None => (record.key(), record.value()),
        };
        slice.push(record.offset(), record.timestamp(), None, key, value, record.headers().bytes());
    }
    Part::whole(Arc::new(slice.build()))
}

fn leave_out(part: &mut Part, mut is_left_out: impl FnMut(i64) -> bool) {
    let left_out = part.records().filter(|record| is_left_out(record.offset()));
    let left_out: Vec<BadRecord> = left_out.map(|record| record.bad_record(Reason::Rejected, "")).collect();
    for record in left_out {
        // The result can be ignored, because each record was just taken from this part.
        let _ = part.set_aside(record);
    }
}
