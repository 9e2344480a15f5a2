//! Counts the events in the topics of a source. Equal tables prove nothing about a kind of event that
//! Debezium never sent.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::message::{BorrowedMessage, Headers};
use rdkafka::{Message, Offset, TopicPartitionList};

use crate::place::Kind;
use crate::source::Source;
use crate::tables::{self, LARGE, Table};

const TIMEOUT: Duration = Duration::from_secs(60);
/// The number of records in a sample, for each table and kind of event.
const SAMPLE: usize = 12;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Snapshot,
    Insert,
    Update,
    UpdateWithoutLargeValue,
    NewKey,
    Delete,
    Tombstone,
    Truncate,
}

/// Prints the counts, and returns the reasons why the run proves nothing, if there are any.
pub(crate) async fn count_events(source: &Source<'_>, sample: Option<&Path>) -> Vec<String> {
    use Event::*;
    let name = source.stream.name;
    let mut counts = BTreeMap::<Event, usize>::new();
    for table in tables::of(source.stream, true) {
        let consumer = consumer_for(source, &table);
        let before = counts.clone();
        let mut lines = String::new();
        for _ in 0..source.records(&table).await {
            let record = consumer.poll(TIMEOUT).expect("a record in time").expect("a record");
            let event = classify(&table, &record);
            let count = counts.entry(event).or_default();
            *count += 1;
            if *count <= before.get(&event).unwrap_or(&0) + SAMPLE {
                let key = text(record.key());
                let value = text(record.payload());
                lines += &format!("{{\"event\":\"{event:?}\",\"key\":{key},\"value\":{value}}}\n");
            }
        }
        if let Some(folder) = sample {
            fs::create_dir_all(folder).expect("making the folder of the sample");
            fs::write(folder.join(format!("{name}.{}.jsonl", table.name)), lines).expect("writing a sample");
        }
    }
    println!("{name}: {counts:?}");

    let mut needed = vec![Snapshot, Insert, Update, NewKey, Delete, Tombstone, Truncate];
    needed.extend((source.stream.kind == Kind::Postgres).then_some(UpdateWithoutLargeValue));
    needed.retain(|event| !counts.contains_key(event));
    let mut problems: Vec<String> =
        needed.iter().map(|event| format!("void: {name} has no {event:?}")).collect();

    // A change of a key is counted among the deletes.
    let changes: usize =
        [Insert, Update, UpdateWithoutLargeValue, Delete].iter().filter_map(|event| counts.get(event)).sum();
    if changes < (source.round * crate::ROUNDS) as usize {
        problems.push(format!("void: {name} has only {changes} changes"));
    }
    problems
}

fn consumer_for(source: &Source<'_>, table: &Table) -> BaseConsumer {
    let mut config = source.kafka.client_config();
    let consumer: BaseConsumer =
        config.set("group.id", "census").set("enable.auto.commit", "false").create().expect("a consumer");

    let mut partitions = TopicPartitionList::new();
    partitions.add_partition_range(&source.topic(table.name), 0, table.partitions() - 1);
    partitions.set_all_offsets(Offset::Beginning).expect("offsets");
    consumer.assign(&partitions).expect("assigning partitions");
    consumer
}

fn text(bytes: Option<&[u8]>) -> &str {
    bytes.map_or("null", |bytes| str::from_utf8(bytes).expect("JSON"))
}

/// Finds the operation by searching from the end of the value. Parsing every schema would take longer than
/// the run itself.
fn classify(table: &Table, record: &BorrowedMessage<'_>) -> Event {
    let value = text(record.payload());
    let had_another_key = record
        .headers()
        .is_some_and(|headers| headers.iter().any(|header| header.key == "__debezium.oldkey"));
    match value.rsplit_once("\"op\":\"").and_then(|(_, rest)| rest.chars().next()) {
        None if record.payload().is_none() => Event::Tombstone,
        Some('r') => Event::Snapshot,
        Some('c') if had_another_key => Event::NewKey,
        Some('c') => Event::Insert,
        Some('u') if table.name == LARGE && value.contains("__debezium_unavailable_value") => {
            Event::UpdateWithoutLargeValue
        }
        Some('u') => Event::Update,
        Some('d') => Event::Delete,
        Some('t') => Event::Truncate,
        _ => panic!("not a change event: {value}"),
    }
}
