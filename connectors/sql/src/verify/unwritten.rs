//! Reads the records that the sink has not written, to learn which rows they concern.
//!
//! Invariant: a skipped record that cannot be read counts as a change of any row.

use oncesink_engine::internal::verify::RangeChunk;
use oncesink_engine::position::Interval;
use oncesink_engine::{Failure, Part, TopicPartition};

use super::VerifiableDatabase;
use super::history::length;
use super::model::{RecordId, UnwrittenKind};
use super::run::Verification;

impl<D: VerifiableDatabase> Verification<'_, D> {
    /// Returns whether the records of a partition can change or delete existing rows.
    fn changes_rows(&self, source: usize) -> bool {
        let topic = &*self.sources.partitions[source].place.topic;
        let mut destinations = self.tables.iter().map(|table| &table.destination);
        destinations.any(|destination| destination.topics.contains(topic) && !destination.only_creates)
    }

    /// Returns the ranges that the stored offsets have jumped over, and whose keys have not been read.
    fn pending_skipped_ranges(&self) -> Vec<(TopicPartition, Interval)> {
        let mut ranges = Vec::new();
        for partition in
            self.sources.partitions.iter().filter(|partition| partition.unreadable_because.is_none())
        {
            for range in partition.skipped_ranges() {
                let from = range.from.max(partition.skipped_keys_read_until);
                if from < range.to && self.changes_rows(partition.index) {
                    ranges.push((partition.place.clone(), Interval { from, ..range }));
                }
            }
        }
        ranges.sort();
        ranges
    }

    pub(super) async fn read_skipped_records(&mut self) -> Result<(), Failure> {
        let mut chunks = self.logs.read(self.pending_skipped_ranges())?;
        loop {
            match chunks.next().await {
                Ok(None) => return Ok(()),
                Ok(Some(RangeChunk::Removed(place, range))) => self.note_unreadable(&place, range)?,
                Ok(Some(RangeChunk::Records(part))) => self.note_skipped(&part).await?,
                // The records may have been skipped precisely because they are corrupt or too large.
                Err(failure) => {
                    tracing::warn!("it is not known which rows the skipped records change: {failure}");
                    let mut ranges = self.pending_skipped_ranges().into_iter();
                    return ranges.try_for_each(|(place, range)| self.note_unreadable(&place, range));
                }
            }
        }
    }

    /// Reads the keys of the records that the sink has yet to write.
    pub(super) async fn read_backlog(&mut self) -> Result<(), Failure> {
        // A partition that cannot continue rules out a repair anyway.
        let partitions = self.sources.partitions.iter().filter(|partition| {
            length(partition.backlog) > 0 && !partition.is_stuck() && self.changes_rows(partition.index)
        });
        let mut chunks = self
            .logs
            .read(partitions.map(|partition| (partition.place.clone(), partition.backlog)).collect())?;
        while let Some(chunk) = chunks.next().await? {
            if let RangeChunk::Records(part) = chunk {
                let source = self.sources.index_of(part.topic_partition())?;
                self.note_unwritten(source, &part, UnwrittenKind::Pending).await?;
                self.sources.partitions[source].backlog.from = part.interval().to;
            }
        }
        Ok(())
    }

    async fn note_skipped(&mut self, part: &Part) -> Result<(), Failure> {
        let source = self.sources.index_of(part.topic_partition())?;
        let has_gaps = length(part.interval()) > part.read() as u64;
        if has_gaps && self.sources.may_be_compacted(&self.logs, source).await? {
            self.note_unreadable(part.topic_partition(), part.interval())?;
        }
        self.sources.partitions[source].skipped_keys_read_until = part.interval().to;
        self.note_unwritten(source, part, UnwrittenKind::Skipped).await
    }

    fn note_unreadable(&mut self, place: &TopicPartition, range: Interval) -> Result<(), Failure> {
        let source = self.sources.index_of(place)?;
        self.sources.partitions[source].skipped_keys_read_until = range.to;
        for table in self.tables.iter_mut().filter(|table| table.destination.topics.contains(&*place.topic)) {
            table.note_unknown_skipped(RecordId { source, offset: range.to - 1 });
        }
        Ok(())
    }

    /// Notes the keys of all records in a part.
    pub(super) async fn note_unwritten(
        &mut self,
        source: usize,
        part: &Part,
        kind: UnwrittenKind,
    ) -> Result<(), Failure> {
        if !self.changes_rows(source) {
            return Ok(());
        }

        let topic = &*part.topic_partition().topic;
        let records = Vec::from_iter(part.records());
        let mut tables =
            Vec::from_iter(self.tables.iter_mut().filter(|table| table.destination.topics.contains(topic)));
        let destinations = Vec::from_iter(tables.iter().map(|table| &table.destination));
        let map = || self.sink.mappings().row_changes(topic, &destinations, &records);
        let changes = self.request.sink.schemas.answer(&records, map).await??;

        for (record, found) in records.iter().zip(changes) {
            let id = RecordId { source, offset: record.offset() };
            if found.is_incomplete && kind == UnwrittenKind::Skipped {
                tables.iter_mut().for_each(|table| table.note_unknown_skipped(id));
            }
            for change in &found.changes {
                tables[change.table].note_unwritten(&self.storage, change, id, kind)?;
            }
        }
        Ok(())
    }
}
