//! Decides where the written records end in the copy of a partition. This module does no I/O.
//!
//! Each record of the copy is paired with an equal one of the original, and identical records are paired in
//! their order. The position lies after every record whose partner is written, and before every record whose
//! partner is not. Records without a partner can lie in between, and most rules here are about those.

use std::collections::{BTreeSet, HashMap, HashSet};

use oncesink::position::after;

use super::problems::{Defect, Obstacle};
use super::search::{Fingerprint, LogRecord, StoredPosition, Window};

/// The next offset to read in the copy, and the defects of the records around it.
#[derive(Debug, Default)]
pub(super) struct Position {
    pub(super) offset: i64,
    /// Whether records of both logs were compared, or neither log has any.
    pub(super) is_proven: bool,
    /// The defects that the sink is not going to read.
    pub(super) defects_before: BTreeSet<Defect>,
    /// The defects that would become rows.
    pub(super) defects_after: BTreeSet<Defect>,
}

/// What a record of the copy corresponds to in the original.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Partner {
    /// The record with this index in the original's window.
    Record(usize),
    Defect(Defect),
    Unknown,
}

/// The windows of both logs, with their records paired.
pub(super) struct Comparison<'c> {
    old: &'c Window,
    new: &'c Window,
    stored: StoredPosition,
    /// Neither log has a record of this time or a later one before its window.
    since: i64,
    written: &'c [LogRecord],
    unwritten: &'c [LogRecord],
    /// The partner of each record in the copy's window.
    partners: Vec<Partner>,
    /// Whether each record in the original's window has a partner.
    is_copied: Vec<bool>,
    /// The index in the copy after the last record with a written partner, or 0 if there is none.
    written_end: usize,
    /// The index in the copy of the first record with an unwritten partner.
    first_unwritten: Option<usize>,
}

impl<'c> Comparison<'c> {
    pub(super) fn new(
        old: &'c Window,
        new: &'c Window,
        aborted: &HashSet<Fingerprint>,
        stored: StoredPosition,
        since: i64,
    ) -> Self {
        let mut unpaired = HashMap::<Fingerprint, Vec<usize>>::new();
        for (index, record) in old.records.iter().enumerate().rev() {
            unpaired.entry(record.print).or_default().push(index);
        }

        let mut is_copied = vec![false; old.records.len()];
        let mut partners = Vec::with_capacity(new.records.len());
        for record in &new.records {
            partners.push(match unpaired.get_mut(&record.print).map(Vec::pop) {
                Some(Some(index)) => {
                    is_copied[index] = true;
                    Partner::Record(index)
                }
                _ if aborted.contains(&record.print) => Partner::Defect(Defect::Aborted),
                // The partner may be just beyond the original's window.
                Some(None) if old.may_continue_with(record, stored) => Partner::Unknown,
                Some(None) => Partner::Defect(Defect::Repeated),
                None => Partner::Unknown,
            });
        }

        let split = old.records.partition_point(|record| record.offset < stored.offset);
        let (written, unwritten) = old.records.split_at(split);
        let last_written = partners.iter().rposition(|one| matches!(one, Partner::Record(at) if *at < split));
        let first_unwritten =
            partners.iter().position(|one| matches!(one, Partner::Record(at) if *at >= split));
        let written_end = last_written.map_or(0, |index| index + 1);
        Self {
            old,
            new,
            stored,
            since,
            written,
            unwritten,
            partners,
            is_copied,
            written_end,
            first_unwritten,
        }
    }

    pub(super) fn position(&self) -> Result<Position, Obstacle> {
        self.require_same_timestamps()?;
        self.require_clear_pairs()?;
        self.require_unwritten_records()?;
        let index = self.first_to_read()?;
        self.require_known_records_before(index)?;

        let offset = match self.new.records.get(index) {
            Some(record) => record.offset,
            None if self.new.reaches_end() => self.new.range.to,
            None => return Err(Obstacle::TooFar),
        };
        let (before, following) = self.partners.split_at(index);
        let mut defects_after = defects(following);
        defects_after.extend(self.doubt_about_records_from(index));

        let is_proven = self.has_pairs() || (self.is_log_empty(self.old) && self.is_log_empty(self.new));
        Ok(Position { offset, is_proven, defects_before: defects(before), defects_after })
    }

    /// Returns whether the log of a window has no record, not even one that is older than the window.
    fn is_log_empty(&self, window: &Window) -> bool {
        window.records.is_empty() && (self.since == 0 || window.facts.start >= window.facts.end)
    }

    /// Returns why the records without a partner, from an index of the copy onwards, may be written already.
    fn doubt_about_records_from(&self, index: usize) -> Option<Defect> {
        // The partners of later records may be beyond the original's window.
        let last = Partner::Record(self.old.records.len().saturating_sub(1));
        let compared = match self.partners.iter().position(|partner| *partner == last) {
            Some(last_index) if !self.old.reaches_end() => last_index,
            _ => self.partners.len(),
        };

        let mut unknown = (index..compared).filter(|index| self.partners[*index] == Partner::Unknown);
        if self.stored.is_beginning() && self.old.records.is_empty() {
            return unknown.next().map(|_| Defect::EmptyOriginal);
        }
        unknown.any(|index| self.new.records[index].print.time < self.since).then_some(Defect::Older)
    }

    fn has_pairs(&self) -> bool {
        self.is_copied.contains(&true)
    }

    /// Refuses a copy whose records differ from the original's only in their timestamps.
    fn require_same_timestamps(&self) -> Result<(), Obstacle> {
        if self.has_pairs() && !self.new.facts.has_append_times {
            return Ok(());
        }

        let content = |record: &LogRecord| (record.print.key_hash, record.print.value_hash);
        let uncopied = self.old.records.iter().zip(&self.is_copied).filter(|(_, is_copied)| !**is_copied);
        let contents: HashSet<_> = uncopied.map(|(record, _)| content(record)).collect();
        // Without any record of the original, only the stored time is left to go by.
        let relies_on_times =
            self.new.facts.has_append_times && self.old.records.is_empty() && !self.stored.is_beginning();

        let differs = self.new.records.iter().zip(&self.partners).any(|(record, partner)| {
            *partner == Partner::Unknown && (relies_on_times || contents.contains(&content(record)))
        });
        if differs { Err(Obstacle::OtherTimestamps) } else { Ok(()) }
    }

    /// Refuses if a written record could be mistaken for an identical unwritten one.
    fn require_clear_pairs(&self) -> Result<(), Obstacle> {
        let written: HashSet<_> = self.written.iter().map(|record| record.print).collect();
        let on_both_sides = self.unwritten.iter().filter(|record| written.contains(&record.print));
        let first = self.first_unwritten.filter(|_| !self.is_last_record_paired());
        let doubtful = on_both_sides.chain(first.map(|index| &self.new.records[index]));

        let mut surplus: HashMap<_, i64> = doubtful.map(|record| (record.print, 0)).collect();
        for (window, step) in [(self.old, -1), (self.new, 1)] {
            for record in &window.records {
                surplus.entry(record.print).and_modify(|count| *count += step);
            }
        }
        if self.has_pairs() && surplus.values().any(|count| *count != 0) {
            return Err(Obstacle::IdenticalRecords);
        }

        // If the copy begins amid identical records, they are paired with earlier ones that it lacks.
        let indexes = self.partners.iter().filter_map(|partner| match partner {
            Partner::Record(index) => Some(index),
            _ => None,
        });
        if self.written_end == 0 && !indexes.is_sorted() {
            return Err(Obstacle::OtherOrder);
        }

        match self.first_unwritten {
            Some(first) if first < self.written_end => Err(Obstacle::OtherOrder),
            _ => Ok(()),
        }
    }

    /// Refuses if the mirror has passed an unwritten record that is not in the copy.
    fn require_unwritten_records(&self) -> Result<(), Obstacle> {
        let keys: HashSet<u64> = self.new.records.iter().map(|record| record.print.key_hash).collect();
        let passed = self.is_copied.iter().rposition(|is_copied| *is_copied).unwrap_or(0);

        for index in (self.written.len()..passed).filter(|index| !self.is_copied[*index]) {
            // Retention cannot have removed a record that follows one which the copy still has.
            let missing = self.old.records[index].print;
            let is_superseded = missing.time >= self.since && keys.contains(&missing.key_hash);
            let was_compacted = self.new.facts.is_compacted && (self.written_end > 0 || is_superseded);
            if !was_compacted {
                return Err(Obstacle::MissingRecords);
            }
        }
        Ok(())
    }

    /// Returns whether both logs are known to have the last record that the sink processed.
    fn is_last_record_paired(&self) -> bool {
        self.written.last().is_some_and(|last| {
            let is_last = after(last.offset) == self.stored.offset || !self.old.facts.is_compacted;
            is_last && self.is_copied[self.written.len() - 1]
        })
    }

    /// Returns the index of the first record in the copy that the sink has to read.
    fn first_to_read(&self) -> Result<usize, Obstacle> {
        if self.is_last_record_paired() {
            return Ok(self.written_end);
        }
        if let Some(first) = self.first_unwritten {
            return self.position_before(first);
        }
        if self.unwritten.is_empty() && self.is_copied.last() != Some(&false) {
            return self.position_of_idle_partition();
        }

        Err(if !self.new.reaches_end() {
            Obstacle::TooFar
        } else if self.has_pairs() || self.new.records.is_empty() {
            Obstacle::Behind
        } else {
            Obstacle::OtherRecords
        })
    }

    /// Decides by the first unwritten record that both logs have. The records that directly precede it in the
    /// copy are written, unless the original has lost unwritten ones.
    fn position_before(&self, first: usize) -> Result<usize, Obstacle> {
        let Partner::Record(partner) = self.partners[first] else { return Err(Obstacle::Undecidable) };
        let skipped_offsets = self.old.records[partner].offset - self.stored.offset;
        let has_expired = self.stored.offset < self.old.facts.start;
        // Without a written record or a stored time, the window may begin after the position.
        let is_adjacent = first == self.written_end && (first > 0 || self.stored.time.is_some());
        let may_be_compacted = self.old.facts.is_compacted && skipped_offsets > 0 && !is_adjacent;

        match (has_expired, may_be_compacted) {
            (false, false) => Ok(first),
            (false, true) if self.stored.is_beginning() => Ok(0),
            _ => {
                let earliest = first.saturating_sub(usize::try_from(skipped_offsets).unwrap_or(usize::MAX));
                self.only_position_at_stored_time(earliest.max(self.written_end), first)
            }
        }
    }

    /// Decides for an original that has no unwritten record, and may have lost the last written one.
    fn position_of_idle_partition(&self) -> Result<usize, Obstacle> {
        let end = self.new.records.len();
        if self.stored.offset < self.old.facts.start {
            return self.only_position_at_stored_time(0, end);
        }
        if self.stored.is_beginning() {
            return Ok(0);
        }

        // If the original still has a record of the stored time, a further one in the copy may be new.
        let is_last_gone = self.written.last().is_none_or(|last| Some(last.print.time) != self.stored.time);
        let found = (self.written_end..=end).rfind(|index| self.follows_stored_time(*index));
        let index = found.filter(|_| is_last_gone).unwrap_or(self.written_end);

        // Any further record was produced to the copy itself, so it must be newer than the written ones.
        let is_new = |record: &LogRecord| self.stored.time.is_some_and(|time| record.print.time > time);
        if self.new.records[index..].iter().all(is_new) { Ok(index) } else { Err(Obstacle::Undecidable) }
    }

    fn only_position_at_stored_time(&self, earliest: usize, latest: usize) -> Result<usize, Obstacle> {
        let mut candidates = (earliest..=latest).filter(|index| self.follows_stored_time(*index));
        match (candidates.next(), candidates.next()) {
            (Some(index), None) => Ok(index),
            _ => Err(Obstacle::Undecidable),
        }
    }

    /// Returns whether the record before an index of the copy has the timestamp of the last written record.
    fn follows_stored_time(&self, index: usize) -> bool {
        self.new.records[..index].last().is_some_and(|record| Some(record.print.time) == self.stored.time)
    }

    /// Refuses if the sink would skip a record that did not come from the original.
    fn require_known_records_before(&self, index: usize) -> Result<(), Obstacle> {
        if self.written_end == 0 && self.follows_stored_time(index) {
            return Ok(());
        }

        let newest = self.written.iter().map(|record| record.print.time).chain(self.stored.time).max();
        let mut may_be_removed = true;
        for (record, partner) in self.new.records.iter().zip(&self.partners).take(index) {
            let time = record.print.time;
            let is_explained = time < self.since || (may_be_removed && time <= newest.unwrap_or(self.since));
            match partner {
                Partner::Record(_) => may_be_removed = self.old.facts.is_compacted,
                Partner::Unknown if !is_explained => return Err(Obstacle::OtherRecords),
                _ => {}
            }
        }
        Ok(())
    }
}

fn defects(partners: &[Partner]) -> BTreeSet<Defect> {
    let defect = |partner: &Partner| match partner {
        Partner::Defect(defect) => Some(*defect),
        _ => None,
    };
    partners.iter().filter_map(defect).collect()
}
