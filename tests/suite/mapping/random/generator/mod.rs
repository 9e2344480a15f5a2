//! Draws a scenario from a seed. It needs no server, and the scenario is valid on every database.

mod features;
mod records;
mod topics;

use oncesink_test_support::SeededRandom;

use self::records::Producer;
use super::reference::Reference;
use super::scenario::{PARTITIONS, Scenario};

/// The scenarios to draw from.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Family {
    /// Any mode. Only tables for which no conflict is resolved by key can have a second unique index.
    General,
    /// Upserts and `insert-ignore` by key, into tables with a second unique index.
    SecondUniqueIndex,
    /// The tables of the other families, with the [features](super::features) of an application's tables.
    Application,
}

/// Returns the scenario of a seed. One seed in 16 has batches that are large enough for bulk writing.
pub(crate) fn scenario(seed: u64, family: Family) -> Scenario {
    let dice = &mut SeededRandom::new(seed);
    let is_large = seed % 16 == 15;
    let count = if is_large { 1 } else { dice.choose(&[1, 1, 2, 3]) };
    let mut topics = Vec::from_iter((0..count).map(|nth| topics::draw(dice, format!("t{nth}"), family)));
    let partitions = dice.choose(&[1, 1, 2, PARTITIONS]);
    let hides_triggers = family == Family::Application && dice.chance(25);
    // One bad record splits the batch of all topics, which would hide faults in the order of a whole batch.
    let avoids_bad_records = family == Family::Application && seed % 3 != 2;
    let mut producers = Vec::new();
    for (nth, topic) in topics.iter_mut().enumerate() {
        if family == Family::Application {
            features::add(dice, topic, partitions, hides_triggers);
        }
        let mut producer = Producer::new(dice, nth, topic, partitions, is_large, family);
        topic.earlier_rows = producer.earlier_rows();
        if family == Family::Application && dice.chance(40) {
            producer.produce_runs();
        }
        if avoids_bad_records {
            producer.avoid_bad_records();
        }
        producers.push(producer);
    }
    let mut references = Vec::from_iter(topics.iter().map(Reference::new));
    let sizes = if is_large {
        vec![dice.within(1500..2200), dice.within(1..600)]
    } else {
        (0..dice.within(1..5)).map(|_| dice.choose(&[1, 3, 10, 25, 25, 60])).collect()
    };
    let batch = |size| {
        let mut places =
            Vec::from_iter((0..size).map(|_| (dice.index(count), dice.index(partitions as usize))));
        // A batch is written partition by partition.
        places.sort_unstable();
        let record =
            |(nth, partition): (usize, usize)| producers[nth].next(partition as i32, &mut references[nth]);
        places.into_iter().map(record).collect()
    };
    let batches = sizes.into_iter().map(batch).collect();
    Scenario { topics, batches, is_pooled: dice.chance(30), hides_triggers }
}
