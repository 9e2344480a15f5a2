//! Counts what happened to the records of a batch, topic by topic.
//!
//! The sink counts the records that it was given. The framework counts the bad records and duplicates that it
//! left out.
//!
//! Invariant: a batch commits only if the counts add up for every topic. So `read = written + collapsed +
//! deleted + skipped + dead-lettered + duplicate` holds for each metric series.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::model::batch::Batch;
use crate::model::settings::OnBadRecord;
use crate::model::unknown_fields::UnknownFieldCounts;

/// The number of records that were written, skipped, collapsed or deleted a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Counts {
    /// Records that became rows (a record may become several).
    pub records: usize,
    /// Records that were left out because of the configuration.
    pub skipped: usize,
    /// Records that were merged into another record with the same key.
    pub collapsed: usize,
    /// Records that deleted a row.
    pub deleted: usize,
}

impl Counts {
    /// Returns the total number of records.
    pub const fn total(&self) -> usize {
        self.records + self.skipped + self.collapsed + self.deleted
    }

    /// Adds the counts of `other` to these.
    pub fn add(&mut self, other: &Self) {
        self.records += other.records;
        self.skipped += other.skipped;
        self.collapsed += other.collapsed;
        self.deleted += other.deleted;
    }
}

/// A sink's report of what it did with a batch. The framework compares it with the records that it read.
///
/// A sink that turns every record into rows returns [`Written::records`]. A sink that skips, collapses or
/// deletes uses [`Written::topic`] to count each record exactly once under its topic.
#[derive(Clone, Debug, Default, Eq)]
pub struct Written {
    /// The number of records that became rows and were not counted by topic.
    all: usize,
    topics: BTreeMap<Arc<str>, Counts>,
    rows: BTreeMap<Arc<str>, usize>,
    unknown_fields: BTreeMap<Arc<str>, UnknownFieldCounts>,
}

/// Compares only the record counts, because not every sink reports its row counts.
impl PartialEq for Written {
    fn eq(&self, other: &Self) -> bool {
        (self.all, &self.topics) == (other.all, &other.topics)
    }
}

/// How many records of one topic a batch read, and what happened to them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicCounts {
    pub(crate) topic: Arc<str>,
    pub(crate) read: usize,
    pub(crate) counts: Counts,
    pub(crate) rows: usize,
    pub(crate) duplicates: usize,
    /// How many of the skipped records were bad.
    pub(crate) skipped_bad: usize,
    /// The number of dead letters for each reason code.
    pub(crate) dead_lettered: BTreeMap<&'static str, usize>,
    pub(crate) unknown_fields: UnknownFieldCounts,
}

impl TopicCounts {
    fn new(topic: &Arc<str>) -> Self {
        Self {
            topic: Arc::clone(topic),
            read: 0,
            rows: 0,
            duplicates: 0,
            skipped_bad: 0,
            counts: Counts::default(),
            dead_lettered: BTreeMap::new(),
            unknown_fields: UnknownFieldCounts::default(),
        }
    }

    /// Returns the number of records that are accounted for.
    fn total(&self) -> usize {
        self.counts.total() + self.duplicates + self.dead_lettered.values().sum::<usize>()
    }
}

/// Returns the framework's own counts for each topic: the records read, the duplicates and the bad records.
fn opened(batch: &Batch, policy: OnBadRecord) -> BTreeMap<Arc<str>, TopicCounts> {
    let mut opened: BTreeMap<Arc<str>, TopicCounts> = BTreeMap::new();
    for part in batch.parts() {
        let topic = &part.topic_partition().topic;
        let topic_counts = opened.entry(Arc::clone(topic)).or_insert_with(|| TopicCounts::new(topic));
        topic_counts.read += part.read();
        topic_counts.duplicates += part.duplicates();
        for (_, bad) in part.bad_records() {
            match part.policy_at(bad.offset, policy) {
                // This policy leaves out no bad records. If it did, the counts would not add up.
                OnBadRecord::Stop => {}
                OnBadRecord::DeadLetter => *topic_counts.dead_lettered.entry(bad.code()).or_default() += 1,
                OnBadRecord::Skip => {
                    topic_counts.counts.skipped += 1;
                    topic_counts.skipped_bad += 1;
                }
            }
        }
    }
    opened
}

impl Written {
    /// Reports that all records of the batch became rows. `records` is their number.
    pub const fn records(records: usize) -> Self {
        Self { all: records, topics: BTreeMap::new(), rows: BTreeMap::new(), unknown_fields: BTreeMap::new() }
    }

    /// Returns the counts of a topic for updating. For example, `written.topic(record.topic()).records += 1`
    /// counts a record that became rows.
    pub fn topic(&mut self, topic: &str) -> &mut Counts {
        // This runs for every record, so only the first record of a topic may allocate.
        let known = self.topics.get_key_value(topic).map(|(known, _)| Arc::clone(known));
        self.topics.entry(known.unwrap_or_else(|| topic.into())).or_default()
    }

    /// Reports to the metrics how many rows a topic's records contained before any were collapsed. Without
    /// this call, each written or collapsed record counts as one row.
    pub fn add_rows(&mut self, topic: &Arc<str>, rows: usize) {
        *self.rows.entry(Arc::clone(topic)).or_default() += rows;
    }

    /// Reports the fields of a topic's records that had no column.
    #[doc(hidden)]
    pub fn add_unknown_fields(&mut self, topic: &Arc<str>, fields: &UnknownFieldCounts) {
        if *fields != UnknownFieldCounts::default() {
            self.unknown_fields.entry(Arc::clone(topic)).or_default().add(fields);
        }
    }

    /// Returns the sum of the counts of all topics.
    pub fn total(&self) -> Counts {
        let mut total = Counts { records: self.all, ..Counts::default() };
        self.topics.values().for_each(|counts| total.add(counts));
        total
    }

    /// Combines the sink's counts with the framework's, for each topic of the batch.
    ///
    /// # Errors
    ///
    /// Returns a description of the difference if the counts do not add up.
    pub(crate) fn reconcile(&self, batch: &Batch, policy: OnBadRecord) -> Result<Vec<TopicCounts>, String> {
        let mut given: BTreeMap<&Arc<str>, usize> = BTreeMap::new();
        for part in batch.parts() {
            *given.entry(&part.topic_partition().topic).or_default() += part.len();
        }
        if let Some(unread) = self.topics.keys().find(|topic| !given.contains_key(topic)) {
            return Err(format!("counts records of topic {unread:?}, of which the batch has none"));
        }

        let whole = self.topics.is_empty() && self.all == batch.len();
        let mut opened = opened(batch, policy);
        for (topic, given) in given {
            let counts = match self.topics.get(topic) {
                _ if whole => Counts { records: given, ..Counts::default() },
                Some(counts) => *counts,
                None => Counts::default(),
            };
            if counts.total() != given {
                return Err(self.difference(topic, &counts, given, batch.len()));
            }

            if let Some(topic_counts) = opened.get_mut(topic) {
                topic_counts.counts.add(&counts);
                topic_counts.rows =
                    self.rows.get(topic).copied().unwrap_or(counts.records + counts.collapsed);
                topic_counts.unknown_fields = self.unknown_fields.get(topic).cloned().unwrap_or_default();
            }
        }
        if !whole && self.all > 0 {
            return Err(self.difference("", &self.total(), batch.len(), batch.len()));
        }

        let topic_counts: Vec<TopicCounts> = opened.into_values().collect();
        match topic_counts.iter().find(|topic_counts| topic_counts.total() != topic_counts.read) {
            Some(topic_counts) => Err(unbalanced(topic_counts)),
            None => Ok(topic_counts),
        }
    }

    fn difference(&self, topic: &str, counts: &Counts, read: usize, batch: usize) -> String {
        if self.topics.is_empty() || topic.is_empty() {
            return format!("accounts for {} of {batch} records", self.total().total());
        }
        format!("accounts for {} of {read} records of topic {topic:?}", counts.total())
    }
}

/// Describes a difference in the framework's own counts.
fn unbalanced(topic_counts: &TopicCounts) -> String {
    let (total, read, topic) = (topic_counts.total(), topic_counts.read, &topic_counts.topic);
    format!("and the bad records account for {total} of {read} records of topic {topic:?}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::batch::{Part, SliceBuilder};
    use crate::model::error::BadRecord;
    use crate::model::error::Reason;
    use crate::model::record::TopicPartition;

    fn batch(parts: &[(&str, i32, i64)]) -> Batch {
        let part = |(topic, partition, records): &(&str, i32, i64)| {
            let mut slice = SliceBuilder::new(TopicPartition::new(*topic, *partition), 0);
            (0..*records).for_each(|offset| slice.push(offset, None, None, None, None, []));
            slice.pass_to(records + 1);
            Part::whole(Arc::new(slice.build()))
        };
        Batch::new(parts.iter().map(part).collect())
    }

    fn counts(records: usize, skipped: usize) -> Counts {
        Counts { records, skipped, ..Counts::default() }
    }

    #[test]
    fn total_count_must_match_the_batch_and_is_divided_by_topic() {
        let batch = batch(&[("a", 0, 3), ("a", 1, 2), ("b", 0, 4), ("c", 0, 0)]);
        let topic_counts = Written::records(9).reconcile(&batch, OnBadRecord::Stop).unwrap();
        let shares: Vec<_> = topic_counts.iter().map(|of| (&*of.topic, of.read, of.counts)).collect();
        assert_eq!(shares, [("a", 5, counts(5, 0)), ("b", 4, counts(4, 0)), ("c", 0, counts(0, 0))]);
        for wrong in [0, 8, 10] {
            let error = Written::records(wrong).reconcile(&batch, OnBadRecord::Stop).unwrap_err();
            assert_eq!(error, format!("accounts for {wrong} of 9 records"));
        }
    }

    #[test]
    fn skipped_records_are_counted_by_topic() {
        let batch = batch(&[("a", 0, 3), ("b", 0, 4)]);
        let mut written = Written::default();
        *written.topic("a") = counts(2, 1);
        written.topic("b").skipped += 4;
        assert_eq!(written.total(), counts(2, 5));
        let topic_counts = written.reconcile(&batch, OnBadRecord::Stop).unwrap();
        let shares: Vec<_> = topic_counts.iter().map(|of| (&*of.topic, of.read, of.counts)).collect();
        assert_eq!(shares, [("a", 3, counts(2, 1)), ("b", 4, counts(0, 4))]);
    }

    #[test]
    fn counts_must_match_for_each_topic() {
        let batch = batch(&[("a", 0, 3), ("b", 0, 4)]);
        let mut written = Written::default();
        *written.topic("a") = counts(4, 0);
        *written.topic("b") = counts(3, 0);
        let error = written.reconcile(&batch, OnBadRecord::Stop).unwrap_err();
        assert_eq!(error, "accounts for 4 of 3 records of topic \"a\"");

        let mut foreign = Written::default();
        foreign.topic("x").records = 7;
        assert!(foreign.reconcile(&batch, OnBadRecord::Stop).unwrap_err().contains("topic \"x\""));

        let mut mixed = Written::records(4);
        *mixed.topic("a") = counts(3, 0);
        assert!(mixed.reconcile(&batch, OnBadRecord::Stop).is_err());
    }

    /// Builds a batch in which topic a has offsets 0 to 4, of which 1 and 3 are bad, and topic b has two bad
    /// records.
    fn with_bad_records() -> Batch {
        let mut parts = batch(&[("a", 0, 5), ("b", 0, 2)]).parts().to_vec();
        let bad =
            |part: &Part, offset, reason| BadRecord::new(part.topic_partition().clone(), offset, reason, "");
        for (part, offset, reason) in
            [(0, 1, Reason::Check), (0, 3, Reason::InvalidJson), (1, 0, Reason::Check), (1, 1, Reason::Check)]
        {
            let bad = bad(&parts[part], offset, reason);
            assert!(parts[part].set_aside(bad));
        }
        Batch::new(parts)
    }

    #[test]
    fn bad_records_are_counted_according_to_the_policy() {
        let batch = with_bad_records();
        let sum = |topic_counts: &[TopicCounts]| {
            topic_counts
                .iter()
                .map(|topic_counts| (topic_counts.read, topic_counts.counts))
                .collect::<Vec<_>>()
        };
        let dead = Written::records(3).reconcile(&batch, OnBadRecord::DeadLetter).unwrap();
        assert_eq!(sum(&dead), [(5, counts(3, 0)), (2, counts(0, 0))]);
        assert_eq!(dead[0].dead_lettered, BTreeMap::from([("invalid_json", 1), ("check", 1)]));
        assert_eq!(dead[1].dead_lettered, BTreeMap::from([("check", 2)]));

        let skipped = Written::records(3).reconcile(&batch, OnBadRecord::Skip).unwrap();
        assert_eq!(sum(&skipped), [(5, counts(3, 2)), (2, counts(0, 2))]);
        assert!(skipped.iter().all(|topic_counts| topic_counts.dead_lettered.is_empty()));
        let mut reported = Written::default();
        *reported.topic("a") = counts(2, 1);
        assert_eq!(sum(&reported.reconcile(&batch, OnBadRecord::Skip).unwrap())[0], (5, counts(2, 3)));

        assert!(
            Written::records(3).reconcile(&batch, OnBadRecord::Stop).is_err(),
            "nothing is set aside under it"
        );
        for (written, policy) in
            [(5, OnBadRecord::DeadLetter), (7, OnBadRecord::DeadLetter), (2, OnBadRecord::Skip)]
        {
            assert!(Written::records(written).reconcile(&batch, policy).is_err(), "{written} {policy:?}");
        }
    }

    #[test]
    fn empty_batch_matches_a_count_of_zero() {
        assert!(Written::default().reconcile(&batch(&[("a", 0, 0)]), OnBadRecord::Stop).is_ok());
        assert!(Written::records(0).reconcile(&batch(&[("a", 0, 0)]), OnBadRecord::Stop).is_ok());
    }
}
