//! Compares the events that a `read_committed` consumer sees with those that were written.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use super::numbers;
use crate::kafka::Kafka;

/// The result of the comparison for one topic.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Count {
    /// Events that were written.
    pub events: usize,
    /// Events that are missing from the topic.
    pub lost: usize,
    /// Extra records: duplicates, and records of events that were never committed.
    pub doubled: usize,
    /// Events that arrived after a later event of the same aggregate.
    pub out_of_order: usize,
}

impl Count {
    /// Reads a topic whose writers have finished. `versions` holds the number of events of each aggregate.
    pub async fn of(kafka: &Kafka, topic: &str, versions: &[i64]) -> Self {
        kafka.wait_decided(topic).await;
        let mut tally = Tally::default();
        tokio::task::block_in_place(|| {
            kafka.reader(topic).to_end(|read| tally.add(numbers(read.value_text())))
        });
        tally.against(versions)
    }

    /// Returns whether each event is present once and in order.
    pub fn is_exact(&self) -> bool {
        *self == Self { events: self.events, ..Self::default() }
    }
}

#[derive(Debug, Default)]
struct Tally {
    /// For each aggregate, which events have arrived, up to the highest number seen.
    arrived: BTreeMap<i64, Vec<bool>>,
    records: usize,
    out_of_order: usize,
}

impl Tally {
    fn add(&mut self, (aggregate, number): (i64, i64)) {
        let arrived = self.arrived.entry(aggregate).or_default();
        let index = number as usize - 1;

        self.records += 1;
        self.out_of_order += usize::from(arrived.get(index) == Some(&false));
        arrived.resize(arrived.len().max(index + 1), false);
        arrived[index] = true;
    }

    fn of(&self, aggregate: i64) -> &[bool] {
        self.arrived.get(&aggregate).map_or(&[], Vec::as_slice)
    }

    fn against(&self, versions: &[i64]) -> Count {
        let wanted = (0..).zip(versions).flat_map(|(id, version)| self.of(id).iter().take(*version as usize));
        let found = wanted.filter(|arrived| **arrived).count();
        let events = versions.iter().sum::<i64>() as usize;
        Count { events, lost: events - found, doubled: self.records - found, out_of_order: self.out_of_order }
    }
}

/// A reader that follows a topic while it is written, until it is dropped.
pub struct Follower(Arc<Mutex<Tally>>);

impl Follower {
    /// Starts reading from the beginning of the topic.
    pub fn start(kafka: &Kafka, topic: &str) -> Self {
        let reader = kafka.reader(topic);
        let tally = Arc::<Mutex<Tally>>::default();
        let shared = Arc::downgrade(&tally);

        std::thread::spawn(move || {
            while let Some(tally) = shared.upgrade() {
                if let Some(read) = reader.next(Duration::from_millis(200)) {
                    tally.lock().expect("the tally's lock").add(numbers(read.value_text()));
                }
            }
        });
        Self(tally)
    }

    /// Returns the number of records that it has read.
    pub fn records(&self) -> usize {
        self.tally().records
    }

    /// Returns the reader's progress in events, ignoring losses and duplicates.
    pub fn reached(&self) -> usize {
        self.tally().arrived.values().map(Vec::len).sum()
    }

    /// Returns whether it has read this event of each aggregate, or a later one.
    pub fn has_reached(&self, versions: &[i64]) -> bool {
        let tally = self.tally();
        (0..).zip(versions).all(|(aggregate, version)| tally.of(aggregate).len() as i64 >= *version)
    }

    /// Returns the result of the comparison so far.
    pub fn count(&self, versions: &[i64]) -> Count {
        self.tally().against(versions)
    }

    fn tally(&self) -> MutexGuard<'_, Tally> {
        self.0.lock().expect("the tally's lock")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_duplicated_and_reordered_events_are_counted() {
        let cases: [(&[i64], [usize; 3]); 6] = [
            (&[1, 2, 3], [0, 0, 0]),
            (&[1, 3], [1, 0, 0]),
            (&[], [3, 0, 0]),
            (&[1, 2, 1, 2, 3], [0, 2, 0]),
            (&[1, 2, 4], [1, 1, 0]),
            (&[1, 3, 2], [0, 0, 1]),
        ];

        for (read, [lost, doubled, out_of_order]) in cases {
            let mut tally = Tally::default();
            read.iter().for_each(|number| tally.add(numbers(&crate::events::value(1, number))));
            assert_eq!(tally.against(&[0, 3]), Count { events: 3, lost, doubled, out_of_order }, "{read:?}");
        }
    }
}
