//! Reads what a replay must know about the order of a partition's dead letters: the later records that were
//! written, and the earlier dead letters that are still bad.

use std::collections::HashSet;

use super::log::{ReplayLog, read_failure};
use super::order::ReplayOrder;
use super::passes::{ReadPasses, Written};
use super::replay::{DeadLetterReplay, PartitionReplay};
use super::{DeadLetterFilter, EVERY_OFFSET, ListedLetter, NEW, NotReplayedReason, REPLAYED};
use crate::model::batch::{Batch, Part};
use crate::model::error::{Class, Failure, SinkError};
use crate::model::position::{Interval, after};
use crate::model::preview::Touches;
use crate::model::record::Record;
use crate::runtime::erased::OpenSink;
use crate::util::partition_log::log_partition;

impl DeadLetterReplay<'_> {
    /// Compares the dead letters with the later records that were written, up to the stored offset.
    pub(super) async fn check_order(
        &self,
        attempt: &mut PartitionReplay,
        letters: &[ListedLetter],
    ) -> Result<(), Failure> {
        let filter = ReadPasses::filter(&self.settings.group, &attempt.place);
        attempt.sink_passes = ReadPasses::new(&self.timed(self.letters.read_events(&filter)).await?);
        attempt.order = self.order_expecting(attempt, letters).await?;
        let Some(first) = attempt.order.first_offset() else { return Ok(()) };

        // A dead letter can be superseded by another one, or by a record in the log.
        self.read_replayed_letters(attempt, first).await?;
        self.open_log(attempt, letters, first).await?;
        self.read_log(attempt, attempt.history.offset).await?;

        // This comes last, because a superseded dead letter holds back no other.
        self.find_bad_letters(attempt, letters).await?;

        if let (place, letters @ 1..) = (&attempt.place, attempt.order.unconfirmed().count()) {
            log_partition!(
                warn,
                place,
                "{place}: {letters} of the dead letters are no longer in the topic. They cannot overwrite a higher \
                 version, but a later record with the same version may have gone unnoticed"
            );
        }
        Ok(())
    }

    /// Returns an order that knows the rows of these dead letters, and no later record yet.
    async fn order_expecting(
        &self,
        attempt: &mut PartitionReplay,
        letters: &[ListedLetter],
    ) -> Result<ReplayOrder, Failure> {
        let replaced_at = if self.letters.records_replaced_logs() {
            attempt.sink_passes.replaced_at
        } else {
            attempt.history.resets.iter().map(|(at, _)| *at).max()
        };
        let of_earlier_log = letters.iter().filter(|letter| Some(letter.last_seen) <= replaced_at);
        let mut order =
            ReplayOrder::new(of_earlier_log.map(|letter| letter.offset).collect(), self.permissions.force);

        for offsets in self.batches(letters) {
            let part = self.records(&attempt.place, &offsets).await?;
            for (letter, touches) in part.records().zip(self.letter_touches(&*attempt.sink, &part).await?) {
                order.expect(&letter, &touches);
            }
        }
        Ok(order)
    }

    /// Records which dead letters are superseded by others that were replayed. A replay has written the
    /// stored content, which may differ from the log or be gone from it.
    async fn read_replayed_letters(&self, attempt: &mut PartitionReplay, from: i64) -> Result<(), Failure> {
        let filter = DeadLetterFilter { status: Some(REPLAYED.to_owned()), ..DeadLetterFilter::default() };
        let mut replayed = self.list(&filter, &attempt.place, Interval { from, ..EVERY_OFFSET }).await?;
        replayed.retain(|letter| !attempt.history.went_back_before(letter));

        for offsets in self.batches(&replayed) {
            let part = self.records(&attempt.place, &offsets).await?;
            for (letter, touches) in part.records().zip(self.touches(&*attempt.sink, &part).await?) {
                attempt.order.note_record(&letter, &touches, Written::Yes);
            }
        }
        Ok(())
    }

    /// Opens the log at the offset `first`, or at its start if that is later. If it is compacted, this also
    /// notes which of the dead letters need all of its later records.
    async fn open_log(
        &self,
        attempt: &mut PartitionReplay,
        letters: &[ListedLetter],
        first: i64,
    ) -> Result<(), Failure> {
        let log = match &mut attempt.log {
            Some(log) => log,
            None => {
                attempt.log.insert(ReplayLog::new(self.settings, &attempt.place, self.schemas.is_glue())?)
            }
        };
        attempt.read_until = log.open(&attempt.place, &attempt.history).await?.map(|start| first.max(start));
        if attempt.read_until.is_none()
            || !self.config.connector.is_built_in()
            || !log.is_compacted(&attempt.place.topic).await?
        {
            return Ok(());
        }

        for offsets in self.batches(letters) {
            let part = self.records(&attempt.place, &offsets).await?;
            let is_only_in_value =
                |letter: &Record<'_>| attempt.sink.facts().has_row_key_only_in_value(letter);
            let answers = self.ask(&part, |letters| letters.iter().map(is_only_in_value).collect()).await?;
            for (letter, _) in part.records().zip(answers).filter(|(_, is_only_in_value)| *is_only_in_value) {
                attempt.order.expect_whole_log(letter.offset());
            }
        }
        Ok(())
    }

    /// Reads the log up to the stored offset `to`, and records which dead letters are superseded.
    pub(super) async fn read_log(&self, attempt: &mut PartitionReplay, to: i64) -> Result<(), Failure> {
        let (Some(log), Some(from)) = (&mut attempt.log, attempt.read_until.filter(|from| *from < to)) else {
            return Ok(());
        };
        let mut within = Interval { from, to };
        let mut letters = self.list(&DeadLetterFilter::default(), &attempt.place, within).await?;
        // After a reset, the record at such an offset was read again, and may even belong to another log.
        letters.retain(|letter| !attempt.history.went_back_before(letter));
        let letters: HashSet<i64> = letters.into_iter().map(|letter| letter.offset).collect();

        // A missing record matters only if it may have been written.
        let note_gap = |order: &mut ReplayOrder, gap: std::ops::Range<i64>| {
            let matters = |offset: &i64| {
                !letters.contains(offset) && attempt.sink_passes.written(*offset) != Written::No
            };
            gap.rev().find(matters).into_iter().for_each(|missing| order.note_missing(missing));
        };

        let mut next = from;
        log.reader.begin(from).map_err(read_failure)?;
        while let Some(part) = log.reader.next(&mut within).await.map_err(read_failure)? {
            for (record, touches) in part.records().zip(self.touches(&*attempt.sink, &part).await?) {
                note_gap(&mut attempt.order, next..record.offset());
                next = after(record.offset());

                attempt.order.note_in_log(&record);
                if !letters.contains(&record.offset()) {
                    attempt.order.note_record(
                        &record,
                        &touches,
                        attempt.sink_passes.written(record.offset()),
                    );
                }
            }
        }

        note_gap(&mut attempt.order, next..to);
        attempt.read_until = Some(to);
        Ok(())
    }

    /// Finds the bad ones among the pending dead letters that this replay will not try to write, because they
    /// are not `selected` or their order is in doubt. Only a write could show that the server or custom code
    /// accepts one that it has rejected, so such a dead letter counts as bad.
    async fn find_bad_letters(
        &self,
        attempt: &mut PartitionReplay,
        selected: &[ListedLetter],
    ) -> Result<(), Failure> {
        let filter = DeadLetterFilter { status: Some(NEW.to_owned()), ..DeadLetterFilter::default() };
        let before_last = Interval { from: 0, to: selected.last().map_or(0, |last| last.offset) };
        let mut untried = self.list(&filter, &attempt.place, before_last).await?;
        untried.retain(|letter| match attempt.order.obstacle(letter.offset) {
            _ if attempt.history.went_back_before(letter) => false,
            Some(obstacle) => !matches!(obstacle, NotReplayedReason::Superseded(_)),
            None => selected.binary_search_by_key(&letter.offset, |selected| selected.offset).is_err(),
        });

        let needs_write =
            untried.iter().filter(|letter| letter.is_found_by_write || !self.config.connector.is_built_in());
        let mut bad: HashSet<i64> = needs_write.map(|letter| letter.offset).collect();

        for offsets in self.batches(&untried) {
            let part = self.records(&attempt.place, &offsets).await?;
            attempt
                .bad_letters
                .begin_batch(part.records().zip(self.letter_touches(&*attempt.sink, &part).await?));

            if self.config.connector.is_built_in() {
                let batch = Batch::new(vec![part]);
                let letters = Vec::from_iter(batch.records());
                match self
                    .schemas
                    .answer(&letters, || attempt.sink.encode_unguarded(&batch).map(drop))
                    .await?
                {
                    Ok(()) => {}
                    Err(SinkError::Bad(records)) => bad.extend(records.iter().map(|record| record.offset)),
                    // They need a table or a column that only their own replay creates.
                    Err(SinkError::Failed(_)) => bad.extend(&offsets),
                }
            }

            for offset in offsets.into_iter().filter(|offset| bad.contains(offset)) {
                attempt.bad_letters.note_bad(offset);
            }
        }
        Ok(())
    }

    /// Prepares the decisions about the next dead letters to be written. Fails if one of them was corrected,
    /// or has become readable, after its order was checked.
    pub(super) async fn begin_batch(
        &self,
        attempt: &mut PartitionReplay,
        letters: &Part,
    ) -> Result<(), Failure> {
        let touches = self.letter_touches(&*attempt.sink, letters).await?;
        if letters
            .records()
            .zip(&touches)
            .any(|(letter, touches)| attempt.order.has_changed(&letter, touches))
        {
            return Err(Failure::new(Class::Transient, "a dead letter has changed during the replay"));
        }

        attempt.bad_letters.begin_batch(letters.records().zip(touches));
        Ok(())
    }

    async fn touches(&self, sink: &dyn OpenSink, part: &Part) -> Result<Vec<Touches>, Failure> {
        self.ask(part, |records| {
            let mut touches =
                sink.facts().record_touches(records).unwrap_or_else(|| touches_of_each(sink, records));
            for (touches, _) in
                touches.iter_mut().zip(records).filter(|(_, record)| record.header_error().is_some())
            {
                *touches = Touches::Unreadable(None);
            }
            touches
        })
        .await
    }

    async fn letter_touches(&self, sink: &dyn OpenSink, part: &Part) -> Result<Vec<Touches>, Failure> {
        self.ask(part, |letters| {
            sink.facts().letter_touches(letters).unwrap_or_else(|| touches_of_each(sink, letters))
        })
        .await
    }

    /// Asks the sink about all records, and fetches the schemas that it needs for that. There is one answer
    /// for each record.
    async fn ask<T: Send>(
        &self,
        part: &Part,
        question: impl Fn(&[Record<'_>]) -> Vec<T> + Send + Sync,
    ) -> Result<Vec<T>, Failure> {
        let records: Vec<Record<'_>> = part.records().collect();
        self.schemas.answer(&records, || question(&records)).await
    }
}

fn touches_of_each(sink: &dyn OpenSink, records: &[Record<'_>]) -> Vec<Touches> {
    records.iter().map(|record| sink.touches(record)).collect()
}
