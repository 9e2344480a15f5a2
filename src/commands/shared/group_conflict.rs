//! Detects a member of a sink's consumer group that does not write to the sink's database. It is usually a sink
//! for another database.
//!
//! A process claims the offset rows of its partitions as soon as it gets them. A member that has claimed none
//! in this database therefore writes elsewhere, whatever its `client.id` and its URL are.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use oncesink::Topics;
use oncesink::config::SinkSection;
use oncesink::internal::kafka::{GroupMember, GroupMembers, Monitor};
use oncesink::internal::store::StoredState;
use oncesink::internal::store::halts::{ASSIGNED_TO, group_conflict, group_in_use};
use oncesink::store::operator_rules::StatusRow;

use crate::commands::CommandContext;

/// The time that a member gets to claim one of its partitions.
const CLAIMS_WITHIN: Duration = Duration::from_secs(5);
const POLL_EVERY: Duration = Duration::from_millis(250);

/// Returns the message about such a member. Other checks report a group or a database that cannot be read.
pub(crate) async fn find(context: &CommandContext, monitor: &Monitor, sink: &SinkSection) -> Option<String> {
    // A sink that writes to Kafka keeps its offsets in the group itself.
    if sink.target.cluster().is_some() {
        return None;
    }
    let store = context.store(sink).ok()?;
    let topics = Topics::parse(&sink.topics).ok()?;
    let began = Instant::now();
    loop {
        let is_confirmed = began.elapsed() >= CLAIMS_WITHIN;
        let group =
            monitor.group_members(&sink.group).await.ok().filter(|group| !group.members.is_empty())?;
        let rows = store.status(&sink.group).await.ok()?;
        let member = *foreign_members(&group, &rows, &topics).first()?;
        if is_confirmed {
            let member = format!("{} at {}", member.client_id, member.host);
            return Some(if rows.is_empty() {
                group_in_use(&sink.name, &sink.group, &member)
            } else {
                group_conflict(&sink.group, &member)
            });
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
}

/// Returns the members that have partitions of these topics, but have claimed none of them. This is also true of
/// the sink's own processes for a moment after they have joined.
pub(crate) fn foreign_members<'g>(
    group: &'g GroupMembers,
    rows: &[StatusRow],
    topics: &Topics,
) -> Vec<&'g GroupMember> {
    let rows: HashMap<_, _> = rows.iter().map(|row| (&row.place, row)).collect();
    let is_foreign = |member: &&GroupMember| {
        let mut places = member.partitions.iter().filter(|place| topics.select(&place.topic)).peekable();
        places.peek().is_some()
            && places.all(|place| rows.get(place).is_none_or(|row| is_unclaimed(row, member)))
    };
    group.members.iter().filter(is_foreign).collect()
}

fn is_unclaimed(row: &StatusRow, member: &GroupMember) -> bool {
    match row.stored_state() {
        // Any other reason comes from a process that works with this database.
        Some(StoredState::Blocked) => {
            row.state_reason.as_deref().is_some_and(|why| why.starts_with(ASSIGNED_TO))
        }
        Some(StoredState::Ended) => !member.is_static,
        _ => row.owner.is_none(),
    }
}
