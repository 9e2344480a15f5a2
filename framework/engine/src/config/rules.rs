//! Checks the rules that span several options, whose values are valid alone but not together.

use std::collections::BTreeMap;

use super::error::{ConfigProblems, Location};
use super::sink::SinkSection;
use crate::model::settings::payload_limit;
use crate::util::units::show_bytes;

/// A writer must be able to hold one record of Kafka's default limit.
const LEAST_PAYLOAD: u64 = 1 << 20;

pub(crate) fn check(sinks: &[SinkSection], problems: &mut ConfigProblems) {
    let mut groups: BTreeMap<&str, &str> = BTreeMap::new();
    for sink in sinks {
        if let Some(other) = groups.insert(&sink.group, &sink.name) {
            problems.add(
                &sink.places.group,
                format!(
                    "sinks.{}.group: {:?} is also the group of [sinks.{other}]; each sink needs its own \
                     consumer group",
                    sink.name, sink.group
                ),
            );
        }
        let batch = sink.places.batch_bytes.as_ref().map(|at| (sink.batch.bytes, at));
        memory(&sink.name, sink.writers, (sink.memory, &sink.places.memory), batch, problems);
    }
}

/// Checks that the memory is enough for the writers, and for `batch.bytes` if that was set.
pub(super) fn memory(
    name: &str,
    writers: usize,
    (memory, memory_at): (u64, &Location),
    batch: Option<(u64, &Location)>,
    problems: &mut ConfigProblems,
) {
    let writers = i64::try_from(writers).unwrap_or(i64::MAX);
    let limit = payload_limit(memory, writers);
    let needed = |payload: u64| show_bytes(payload * 3 * writers as u64);
    let plural = if writers == 1 { "" } else { "s" };

    if limit < LEAST_PAYLOAD {
        problems.add(
            memory_at,
            format!(
                "sinks.{name}.memory: {} is too small for {writers} writer{plural}, at least {} is needed",
                show_bytes(memory),
                needed(LEAST_PAYLOAD)
            ),
        );
    } else if let Some((batch_bytes, at)) = batch
        && batch_bytes > limit
    {
        problems.add(
            at,
            format!(
                "sinks.{name}.batch.bytes: {} does not fit memory = {:?} with {writers} writer{plural}, \
                 because each writer needs room for three batches; set memory to at least {}",
                show_bytes(batch_bytes),
                show_bytes(memory),
                needed(batch_bytes)
            ),
        );
    }
}
