//! Gives the captured events of each history their own topics, and repeats some of them.

use std::collections::BTreeMap;
use std::ops::Range;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::{SeededRandom, unique};

use super::capture::{Event, Recording};
use super::{Origin, Shape};

/// The source tables whose events a topic has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Feed {
    Boats,
    BoatsAndBerths,
    Docks,
}

/// The topics of all histories that have one origin and one shape.
pub(super) struct Topics {
    pub(super) origin: Origin,
    pub(super) shape: Shape,
    pub(super) histories: Vec<String>,
    prefix: String,
}

impl Topics {
    pub(super) async fn fill(
        kafka: &Kafka,
        recording: &Recording,
        origin: Origin,
        shape: Shape,
        seeds: Range<u64>,
    ) -> Result<Self, String> {
        let histories = Vec::from_iter(seeds.clone().map(|seed| origin.history(seed)));
        let topics = Self { origin, shape, histories, prefix: unique("history") };
        kafka.create_topics(&BTreeMap::from_iter(topics.all().map(|name| (name, 1))), &[]).await;

        let mut records = Vec::new();
        for (seed, history) in seeds.zip(&topics.histories) {
            let events = recording.events.get(history).ok_or(format!("the seed {seed} was not captured"))?;
            let events = events.iter().filter(|event| event.shape == shape);
            let (docks, events): (Vec<_>, Vec<_>) =
                events.partition(|event| event.table.starts_with("docks"));
            records
                .extend(docks.into_iter().map(|event| (topics.name(Feed::Docks, history), record_of(event))));

            // Half of the histories have no repetitions, which could heal a copy as well as harm it.
            for event in if seed % 2 == 0 { events } else { with_repetitions(&events, seed) } {
                let record = record_of(event);
                if event.table.starts_with("boats") {
                    records.push((topics.name(Feed::Boats, history), record.clone()));
                }
                records.push((topics.name(Feed::BoatsAndBerths, history), record));
            }
        }
        kafka.produce_to_each(&records).await;
        Ok(topics)
    }

    /// Returns the topic of a history. Its second segment is the name of that history.
    pub(super) fn name(&self, feed: Feed, history: &str) -> String {
        format!("{}.{history}.{feed:?}", self.prefix)
    }

    pub(super) async fn delete(self, kafka: &Kafka) {
        futures_util::future::join_all(self.all().map(async |name| kafka.delete_topic(&name).await)).await;
    }

    fn all(&self) -> impl Iterator<Item = String> {
        let names = |history: &String| {
            [Feed::Boats, Feed::BoatsAndBerths, Feed::Docks].map(|feed| self.name(feed, history))
        };
        self.histories.iter().flat_map(names)
    }
}

fn record_of(event: &Event) -> Record {
    event.value.iter().fold(Record::to(0).key(&*event.key), |record, value| record.value(&**value))
}

/// Returns the events as a connector sends them that crashes now and then, and resumes at an earlier one.
fn with_repetitions<'e>(events: &[&'e Event], seed: u64) -> Vec<&'e Event> {
    let mut random = SeededRandom::new(seed);
    let mut sent = Vec::new();
    for end in 1..=events.len() {
        sent.push(events[end - 1]);
        if random.chance(3) {
            let repeated = &events[end.saturating_sub(random.index(25))..end];
            let last_unusable = (0..repeated.len()).rfind(|nth| needs_deleted_row(&repeated[*nth..]));
            sent.extend(&repeated[last_unusable.map_or(0, |nth| nth + 1)..]);
        }
    }
    sent
}

/// Returns whether the first event has TOAST's placeholder, and a later one deletes its row. No option lets
/// a copy pass such an event again.
fn needs_deleted_row(events: &[&Event]) -> bool {
    let has = |event: &Event, text: &str| event.value.as_ref().is_some_and(|value| value.contains(text));
    let is_delete = |event: &Event| has(event, r#""op":"d""#) || has(event, r#""__deleted":"true""#);

    has(events[0], "__debezium_unavailable_value")
        && events[1..].iter().any(|later| later.key == events[0].key && is_delete(later))
}
