//! Decides which records of one transaction are written and which are duplicates. This module does no I/O.
//!
//! A decision must not outlive its transaction. Only within one transaction is it certain that the first
//! record with an id commits whenever its duplicates are left out.

use std::collections::{BTreeMap, HashSet};

use super::{DedupeOptions, EventIdEntry, StoredEventIds};
use crate::model::batch::Batch;
use crate::model::error::BadRecord;
use crate::model::record::TopicPartition;

/// The event ids of a batch's records, except known bad ones. They are sorted by id, then in batch order.
pub(crate) struct BatchEventIds(pub(crate) Vec<EventIdEntry>);

/// The ids that a transaction must store, and the records that it leaves out as duplicates.
#[derive(Default)]
pub(crate) struct DedupePlan {
    /// The ids to store. They are sorted, because two writers could otherwise deadlock.
    pub(crate) new_ids: Vec<EventIdEntry>,
    /// The sorted offsets of the duplicates in each partition.
    pub(crate) duplicates: BTreeMap<TopicPartition, Vec<i64>>,
    /// The first and the second record of each new id that has several.
    pairs: Vec<(EventIdEntry, EventIdEntry)>,
}

impl BatchEventIds {
    /// Reads the ids of a batch. If some records have no id, returns all of those as bad records.
    pub(crate) fn of(batch: &Batch, dedupe: &DedupeOptions, group: &str) -> Result<Self, Vec<BadRecord>> {
        let (mut ids, mut without) = (Vec::with_capacity(batch.len()), Vec::new());
        for record in batch.records() {
            match dedupe.id(group, &record) {
                Ok(id) => {
                    ids.push(EventIdEntry {
                        id,
                        place: record.topic_partition().clone(),
                        offset: record.offset(),
                    });
                }
                Err(bad) => without.push(*bad),
            }
        }
        ids.sort_unstable();
        if without.is_empty() { Ok(Self(ids)) } else { Err(without) }
    }

    /// Plans a transaction, given the ids that are `known` to be stored already.
    pub(crate) fn sift(&self, known: &StoredEventIds) -> DedupePlan {
        let mut sifted = DedupePlan::default();
        for same in self.0.chunk_by(|one, next| one.id == next.id) {
            let first = &same[0];
            let written = match known.get(&first.id) {
                // A record that is read again after a reset is not a duplicate of itself.
                Some(stored_for) => stored_for.as_ref(),
                None => {
                    sifted.new_ids.push(first.clone());
                    sifted.pairs.extend(same.get(1).map(|second| (first.clone(), second.clone())));
                    Some(first)
                }
            };
            for copy in same.iter().filter(|record| Some(*record) != written) {
                sifted.duplicates.entry(copy.place.clone()).or_default().push(copy.offset);
            }
        }
        sifted.duplicates.values_mut().for_each(|offsets| offsets.sort_unstable());
        sifted
    }
}

impl DedupePlan {
    /// Keeps only those rejected records that are certainly bad. The duplicate of a bad record is written in
    /// its place, so records after that duplicate may have been rejected only because its row was missing.
    pub(crate) fn keep_certainly_bad(&self, mut refused: Vec<BadRecord>) -> Vec<BadRecord> {
        let bad: HashSet<_> = refused.iter().map(|bad| (&bad.place, bad.offset)).collect();
        let of_bad = self.pairs.iter().filter(|(first, _)| bad.contains(&(&first.place, first.offset)));
        if let Some(copy) = of_bad.map(|(_, second)| (&second.place, second.offset)).min() {
            refused.retain(|bad| (&bad.place, bad.offset) < copy);
        }
        refused
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{Part, Reason, SliceBuilder};

    /// Builds a batch with one partition per word and one record per letter. The letter is the event id.
    fn batch(words: &str) -> (Batch, BatchEventIds) {
        let parts = (0..).zip(words.split(' ')).map(|(partition, word)| {
            let mut slice = SliceBuilder::new(TopicPartition::new("t", partition), 0);
            (0..).zip(word.bytes()).for_each(|(at, id)| slice.push(at, None, None, Some(&[id]), None, []));
            Part::whole(Arc::new(slice.build()))
        });
        let batch = Batch::new(parts.collect());
        let ids = BatchEventIds::of(&batch, &DedupeOptions::by("key").unwrap(), "g").unwrap();
        (batch, ids)
    }

    fn written(batch: &mut Batch, sifted: &DedupePlan) -> Vec<(i32, i64)> {
        batch.leave_out(&sifted.duplicates);
        assert_eq!(batch.len(), batch.records().count());
        batch.records().map(|record| (record.partition(), record.offset())).collect()
    }

    #[test]
    fn first_record_with_an_id_is_written_unless_another_record_stored_it() {
        let (mut batch, ids) = batch("aab bac");
        let sifted = ids.sift(&StoredEventIds::new());
        assert_eq!(written(&mut batch, &sifted), [(0, 0), (0, 2), (1, 2)]);
        assert!(sifted.new_ids.len() == 3 && sifted.new_ids.is_sorted());

        let at = |offset| ids.0.iter().find(|one| (one.place.partition, one.offset) == (1, offset)).unwrap();
        let sifted = ids.sift(&[(at(0).id, None), (at(1).id, Some(at(1).clone()))].into());
        assert_eq!(written(&mut batch, &sifted), [(1, 1), (1, 2)]);
        assert_eq!(sifted.new_ids, [at(2).clone()]);
    }

    #[test]
    fn record_rejected_after_the_duplicate_of_a_bad_record_is_retried() {
        let (batch, ids) = batch("abac");
        let bad = |offsets: &[i64]| -> Vec<BadRecord> {
            let records = batch.records().filter(|record| offsets.contains(&record.offset()));
            records.map(|record| record.bad_record(Reason::Check, "")).collect()
        };
        let sifted = ids.sift(&StoredEventIds::new());
        assert_eq!(sifted.keep_certainly_bad(bad(&[0, 1, 3])), bad(&[0, 1]));
        assert_eq!(sifted.keep_certainly_bad(bad(&[1, 3])), bad(&[1, 3]));
    }
}
