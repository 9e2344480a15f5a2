//! Advances the stored offsets. A row is updated only if it has our fence and the expected offset.
//!
//! MySQL reports how many rows a statement matched, but not which. If it matched fewer than expected, the
//! updated rows are found by the unique holder that the statement wrote.

use std::collections::HashSet;
use std::fmt::{Display, Write};
use std::sync::Arc;

use oncesink_engine::Failure;
use oncesink_engine::store::Step;
use uuid::Uuid;

use super::frozen_sessions;
use super::names::literal;
use super::partition_lists::{by_topic, list, place};
use super::script::Command;
use super::session::SessionId;
use super::tx::Tx;

/// Advances or marks all offsets in sorted order in one script, with one statement for every 200 partitions of
/// a topic.
pub(super) async fn advance(tx: &mut Tx, group: &str, steps: &[Step]) -> Result<Vec<bool>, Failure> {
    let names = Arc::clone(&tx.names);
    let rows = OffsetRows::new(&names.offsets, group, &tx.session_id());
    let lists = by_topic(steps, |step| &step.place);
    tx.places.extend(steps.iter().map(|step| step.place.clone()));

    let updates = Vec::from_iter(lists.iter().map(|(topic, steps)| {
        Command::new(match tx.marking_guard() {
            Some(guard) => guard.mark(&rows, topic, steps),
            None => rows.update(&OffsetRows::moved(steps), &rows.owned(topic, steps)),
        })
    }));
    let replies = tx.run(&updates).await.all()?;
    let matched: u64 = replies.iter().map(|reply| reply.matched).sum();
    if matched == steps.len() as u64 {
        return Ok(vec![true; steps.len()]);
    }

    let queries = Vec::from_iter(
        lists.iter().map(|(topic, steps)| Command::query(rows.held_query(topic, &partitions(steps)))),
    );
    let replies = tx.run(&queries).await.all()?;
    let held: HashSet<_> =
        replies.iter().flat_map(|reply| &reply.rows).map(place).collect::<Result<_, _>>()?;
    Ok(steps.iter().map(|step| held.contains(&step.place)).collect())
}

/// Builds the statements of one transaction on the offset rows. Each `topic` is a literal.
pub(super) struct OffsetRows<'a> {
    table: &'a str,
    group: &'a str,
    /// The unique value that the transaction writes into the column `holder`.
    holder: String,
}

impl<'a> OffsetRows<'a> {
    pub(super) fn new(table: &'a str, group: &'a str, session: &SessionId) -> Self {
        Self { table, group, holder: frozen_sessions::mark(session, &Uuid::new_v4().simple().to_string()) }
    }

    /// Returns an UPDATE that also sets the holder.
    pub(super) fn update(&self, assignments: &str, condition: &str) -> String {
        format!("UPDATE {} SET {assignments}, holder = '{}' WHERE {condition}", self.table, self.holder)
    }

    /// Returns the assignments that move the offsets.
    pub(super) fn moved(steps: &[&Step]) -> String {
        let null = || "NULL".to_owned();
        format!(
            "last_offset = {}, leader_epoch = {},
             record_timestamp = COALESCE(CAST({} AS DATETIME(6)), record_timestamp),
             updated_at = UTC_TIMESTAMP(6)",
            for_each_partition(steps, |step| step.interval.to),
            for_each_partition(steps, |step| step
                .end
                .leader_epoch
                .map_or_else(null, |epoch| epoch.to_string())),
            for_each_partition(steps, |step| {
                step.end.timestamp.and_then(storable).map_or_else(null, |time| format!("'{time}'"))
            }),
        )
    }

    /// Returns the condition for the rows of these partitions.
    pub(super) fn listed(&self, topic: &str, partitions: &[i32]) -> String {
        format!(
            "consumer_group = {} AND topic = {topic} AND partition_id IN ({})",
            literal(self.group),
            list(partitions)
        )
    }

    /// Returns the condition for the rows that have the fences and the offsets of these steps.
    pub(super) fn owned(&self, topic: &str, steps: &[&Step]) -> String {
        let epoch = for_each_partition(steps, |step| step.fence.epoch);
        let token = for_each_partition(steps, |step| format!("'{}'", step.fence.token));
        let offset = for_each_partition(steps, |step| step.interval.from);
        format!(
            "{}
             AND NOT (CAST(state AS BINARY) <=> 'paused')
             AND owner_epoch = {epoch}
             AND owner_token = {token}
             AND last_offset = {offset}",
            self.listed(topic, &partitions(steps))
        )
    }

    /// Returns the condition for those rows of these partitions that the transaction has updated.
    pub(super) fn held(&self, topic: &str, partitions: &[i32]) -> String {
        format!("{} AND holder = '{}'", self.listed(topic, partitions), self.holder)
    }

    /// Returns a query for the topic and the partition of the rows of [`Self::held`].
    pub(super) fn held_query(&self, topic: &str, partitions: &[i32]) -> String {
        format!("SELECT topic, partition_id FROM {} WHERE {}", self.table, self.held(topic, partitions))
    }
}

pub(super) fn partitions(steps: &[&Step]) -> Vec<i32> {
    steps.iter().map(|step| step.place.partition).collect()
}

/// Returns an expression that has each step's value in the row of its partition.
pub(super) fn for_each_partition<V: Display>(steps: &[&Step], value: impl Fn(&Step) -> V) -> String {
    let mut cases = String::new();
    for step in steps {
        let _ = write!(cases, " WHEN {} THEN {}", step.place.partition, value(step));
    }
    format!("CASE partition_id{cases} END")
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
