//! Advances the stored offsets. A row is updated only if it has our fence and the expected offset.
//!
//! MySQL reports how many rows a statement matched, but not which. If it matched fewer than expected, the
//! updated rows are found by a unique marker that the statement wrote.

use std::collections::HashSet;
use std::fmt::Write;

use oncesink_engine::store::Step;
use oncesink_engine::{Failure, TopicPartition};
use uuid::Uuid;

use super::frozen_sessions;
use super::names::literal;
use super::partition_lists::{by_topic, list, place};
use super::script::Command;
use super::tx::Tx;

/// Advances all offsets in sorted order in one script, with one statement for every 200 partitions of a
/// topic.
pub(super) async fn advance(tx: &mut Tx, group: &str, steps: &[Step]) -> Result<Vec<bool>, Failure> {
    let mark = frozen_sessions::mark(&tx.session_id(), &Uuid::new_v4().simple().to_string());
    tx.places.extend(steps.iter().map(|step| step.place.clone()));
    let lists = by_topic(steps, |step| &step.place);
    let commands: Vec<Command<'_>> = lists
        .iter()
        .map(|(topic, steps)| Command::new(statement(&tx.names.offsets, group, topic, steps, &mark)))
        .collect();
    let replies = tx.run(&commands).await.all().map_err(|error| Failure::from(error).context("advance"))?;
    let matched: u64 = replies.iter().map(|reply| reply.matched).sum();
    if matched == steps.len() as u64 {
        return Ok(vec![true; steps.len()]);
    }
    let moved = marked(tx, group, &lists, &mark).await?;
    Ok(steps.iter().map(|step| moved.contains(&step.place)).collect())
}

pub(super) fn statement(offsets: &str, group: &str, topic: &str, steps: &[&Step], mark: &str) -> String {
    let mut cases = [const { String::new() }; 6];
    let [from, to, epochs, tokens, leaders, times] = &mut cases;
    for step in steps {
        let partition = step.place.partition;
        let _ = write!(from, " WHEN {partition} THEN {}", step.interval.from);
        let _ = write!(to, " WHEN {partition} THEN {}", step.interval.to);
        let _ = write!(epochs, " WHEN {partition} THEN {}", step.fence.epoch);
        let _ = write!(tokens, " WHEN {partition} THEN '{}'", step.fence.token);
        let leader = step.end.leader_epoch.map_or("NULL".to_owned(), |epoch| epoch.to_string());
        let _ = write!(leaders, " WHEN {partition} THEN {leader}");
        let time =
            step.end.timestamp.and_then(storable).map_or("NULL".to_owned(), |time| format!("'{time}'"));
        let _ = write!(times, " WHEN {partition} THEN {time}");
    }
    format!(
        "UPDATE {offsets}
         SET last_offset = CASE partition_id{to} END,
             leader_epoch = CASE partition_id{leaders} END,
             record_timestamp = COALESCE(CAST(CASE partition_id{times} END AS DATETIME(6)), record_timestamp),
             holder = '{mark}',
             updated_at = UTC_TIMESTAMP(6)
         WHERE consumer_group = {}
           AND NOT (CAST(state AS BINARY) <=> 'paused')
           AND topic = {topic}
           AND partition_id IN ({})
           AND owner_epoch = CASE partition_id{epochs} END
           AND owner_token = CASE partition_id{tokens} END
           AND last_offset = CASE partition_id{from} END",
        literal(group),
        list(steps.iter().map(|step| step.place.partition))
    )
}

/// Returns the partitions whose rows have this transaction's marker. It takes no locks.
async fn marked(
    tx: &mut Tx,
    group: &str,
    lists: &[(String, Vec<&Step>)],
    mark: &str,
) -> Result<HashSet<TopicPartition>, Failure> {
    let mut commands = Vec::new();
    for (topic, steps) in lists {
        commands.push(Command::query(marked_query(&tx.names.offsets, group, topic, steps, mark)));
    }
    let replies = tx.run(&commands).await.all()?;
    Ok(replies.iter().flat_map(|reply| &reply.rows).map(place).collect::<Result<_, _>>()?)
}

pub(super) fn marked_query(offsets: &str, group: &str, topic: &str, steps: &[&Step], mark: &str) -> String {
    format!(
        "SELECT topic, partition_id FROM {offsets} WHERE consumer_group = {} AND topic = {topic} AND partition_id IN ({}) AND holder = '{mark}'",
        literal(group),
        list(steps.iter().map(|step| step.place.partition))
    )
}

/// Formats a record's timestamp if it is in the supported range of `datetime`, the years 1000 to 9999 without
/// the very end. Producers can write any number, and that must not prevent an offset from advancing.
pub(super) fn storable(milliseconds: i64) -> Option<String> {
    if !(-30_610_224_000_000..253_402_207_200_000).contains(&milliseconds) {
        return None;
    }
    let time = jiff::Timestamp::from_millisecond(milliseconds).ok()?;
    Some(time.strftime("%Y-%m-%d %H:%M:%S%.3f").to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_beyond_the_columns_range_are_left_out() {
        assert_eq!(storable(0).as_deref(), Some("1970-01-01 00:00:00.000"));
        assert_eq!(storable(-1).as_deref(), Some("1969-12-31 23:59:59.999"));
        assert_eq!(storable(-30_610_224_000_000).as_deref(), Some("1000-01-01 00:00:00.000"));
        assert_eq!(storable(253_402_207_199_999).as_deref(), Some("9999-12-30 21:59:59.999"));
        for time in [i64::MAX, i64::MIN, 253_402_207_200_000, -30_610_224_000_001] {
            assert_eq!(storable(time), None);
        }
    }
}
