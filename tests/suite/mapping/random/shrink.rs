//! Reduces a failing scenario to a small one that fails in the same way.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::{Duration, Instant};

use super::compare::Comparison;
use super::reference::Reference;
use super::scenario::{Body, Scenario, Topic};

const TIME_LIMIT: Duration = Duration::from_secs(20);

/// Removes the items of one kind whose positions are in the range, and returns how many there were in all.
type Removal = fn(&mut Scenario, Range<usize>) -> usize;

/// Returns the smallest scenario that was found in the time limit, and its error.
pub(super) async fn shrink(
    comparison: &mut Comparison<'_>,
    mut scenario: Scenario,
    mut error: String,
) -> (Scenario, String) {
    let began = Instant::now();
    for remove in [records as Removal, earlier_rows, rules, columns, records] {
        let mut width = remove(&mut scenario.clone(), 0..0);
        while width > 0 {
            let mut start = 0;
            while began.elapsed() < TIME_LIMIT {
                let mut smaller = scenario.clone();
                if remove(&mut smaller, start..start + width) <= start {
                    break;
                }
                let outcome = if is_valid(&smaller) { comparison.run(&smaller).await } else { Ok(()) };
                match outcome {
                    // The text before the first colon names the kind of error.
                    Err(other) if other.split(':').next() == error.split(':').next() => {
                        (scenario, error) = (smaller, other)
                    }
                    _ => start += width,
                }
            }
            width /= 2;
        }
    }
    (scenario, error)
}

fn is_valid(scenario: &Scenario) -> bool {
    !scenario.batches.is_empty() && scenario.topics.iter().all(|topic| Reference::new(topic).is_consistent())
}

/// Counts an item, and returns whether it lies outside the range.
fn keeps(count: &mut usize, range: &Range<usize>) -> bool {
    *count += 1;
    !range.contains(&(*count - 1))
}

/// Removes records, and the batches and topics that have none left.
fn records(scenario: &mut Scenario, range: Range<usize>) -> usize {
    let mut count = 0;
    scenario.batches.iter_mut().for_each(|batch| batch.retain(|_| keeps(&mut count, &range)));
    scenario.batches.retain(|batch| !batch.is_empty());
    let used = BTreeSet::from_iter(scenario.batches.iter().flatten().map(|record| record.topic));
    scenario.topics = used.iter().map(|topic| scenario.topics[*topic].clone()).collect();
    scenario
        .batches
        .iter_mut()
        .flatten()
        .for_each(|record| record.topic = used.range(..record.topic).count());
    count
}

fn earlier_rows(scenario: &mut Scenario, range: Range<usize>) -> usize {
    let mut count = 0;
    scenario.topics.iter_mut().for_each(|topic| topic.earlier_rows.retain(|_| keeps(&mut count, &range)));
    count
}

fn rules(scenario: &mut Scenario, range: Range<usize>) -> usize {
    let mut count = 0;
    for table in scenario.topics.iter_mut().flat_map(|topic| &mut topic.tables) {
        table.features.rules.retain(|_| keeps(&mut count, &range));
    }
    count
}

/// Removes columns that no mapping or rule names, together with their fields.
fn columns(scenario: &mut Scenario, range: Range<usize>) -> usize {
    let tables = scenario.topics.iter().flat_map(|topic| &topic.tables);
    let mut removed =
        BTreeSet::from_iter(tables.clone().flat_map(|table| &table.columns).map(|column| column.name));
    let mut count = 0;
    let mut named = vec!["id", "region", "nr", "n", "note", "version", "deleted", "mark"];
    named.extend(tables.flat_map(|table| &table.features.rules).flat_map(|rule| rule.columns()));
    removed.retain(|name| !named.contains(name) && !keeps(&mut count, &range));
    let mut rows = Vec::new();
    for Topic { tables, earlier_rows, .. } in &mut scenario.topics {
        tables.iter_mut().for_each(|table| table.columns.retain(|column| !removed.contains(column.name)));
        rows.extend(earlier_rows.iter_mut().map(|(_, fields)| fields));
    }
    for record in scenario.batches.iter_mut().flatten() {
        if let Body::Row { fields, lines, .. } = &mut record.body {
            rows.extend(lines.iter_mut().flatten().chain([fields]));
        }
    }
    rows.into_iter().for_each(|fields| fields.retain(|name, _| !removed.contains(name)));
    count
}
