//! Builds the histories from the stored offsets and the events.

use std::collections::BTreeMap;

use oncesink_engine::internal::store::events::{Event, EventKind};
use oncesink_engine::internal::store::halts::HaltKind;
use oncesink_engine::position::Interval;
use oncesink_engine::{Failure, TopicPartition};

use super::{EVERY_OFFSET, LetterRange, OffsetJump, PartitionHistory, length};
use crate::offsets::events::{EventQuery, LoggedEvent};
use crate::offsets::{QueryParameter, Session};

/// The history of each partition of one consumer group.
pub(crate) type GroupHistory = BTreeMap<TopicPartition, PartitionHistory>;

const KINDS: [EventKind; 11] = [
    EventKind::Started,
    EventKind::Adopted,
    EventKind::PartitionAdded,
    EventKind::Reset,
    EventKind::Skipped,
    EventKind::Expired,
    EventKind::Moved,
    EventKind::LogReplaced,
    EventKind::RowsDeleted,
    EventKind::Replayed,
    EventKind::DeadLettersDeleted,
];

/// Reads the history of one consumer group.
pub(crate) async fn read_group(session: &mut Session<'_>, group: &str) -> Result<GroupHistory, Failure> {
    Ok(read(session, Some(group)).await?.remove(group).unwrap_or_default())
}

/// Reads the histories of one consumer group or of all groups, and returns them by group.
pub(crate) async fn read(
    session: &mut Session<'_>,
    group: Option<&str>,
) -> Result<BTreeMap<String, GroupHistory>, Failure> {
    let query = format!(
        "SELECT consumer_group, topic, partition_id, last_offset, cluster_id, topic_id, sink, state,
                state_reason, {}
         FROM @offsets@ {}",
        (session.dialect().milliseconds)("updated_at"),
        if group.is_some() { "WHERE consumer_group = $1" } else { "" }
    );
    let values = Vec::from_iter(group.map(QueryParameter::from));

    let mut builders = BTreeMap::<String, HistoryBuilder>::new();
    for row in session.fetch(&query, &values).await? {
        let halt = HaltKind::of(row.maybe_text(7)?.as_deref(), row.maybe_text(8)?.as_deref());
        let history = PartitionHistory {
            stored: row.int(3)?,
            cluster_id: row.maybe_text(4)?,
            topic_id: row.maybe_text(5)?,
            sink: row.maybe_text(6)?,
            is_stopped: !matches!(halt, None | Some(HaltKind::Paused)),
            halt,
            updated_at: row.int(9)?,
            ..PartitionHistory::default()
        };
        builders.entry(row.text(0)?).or_default().histories.insert(row.partition(1)?, history);
    }

    for logged in EventQuery::of(&KINDS).group(group).read_in(session).await? {
        if let Some(builder) = builders.get_mut(&logged.group) {
            builder.add(logged);
        }
    }
    Ok(builders.into_iter().map(|(group, builder)| (group, builder.finish())).collect())
}

/// Collects the events of one consumer group.
#[derive(Default)]
struct HistoryBuilder {
    histories: GroupHistory,
    /// The jumps of all partitions, in the order of their events.
    jumps: Vec<(TopicPartition, OffsetJump)>,
    /// For each partition whose next reset leads to another log, the offset from which the logs differ.
    replaced_from: BTreeMap<TopicPartition, i64>,
    /// For each partition number, the offsets in the replaced logs of topics that have since been moved to a
    /// copy with another name.
    replaced_before_move: BTreeMap<i32, u64>,
}

impl HistoryBuilder {
    fn add(&mut self, logged: LoggedEvent) {
        let LoggedEvent { place, event, at, old_offset, new_offset, .. } = logged;
        let kind = event.kind();
        let from = old_offset.filter(|_| kind != EventKind::Adopted);
        // A partition that a reset removed starts at its beginning when it is created again.
        let to = new_offset.unwrap_or(0);

        let first_partition = TopicPartition::new(place.topic.clone(), 0);
        let Some(history) = self.histories.get_mut(&place) else {
            if kind == EventKind::LogReplaced && !self.histories.contains_key(&first_partition) {
                *self.replaced_before_move.entry(place.partition).or_default() +=
                    from.unwrap_or(0).unsigned_abs();
            }

            // The topic was created again with fewer partitions.
            if kind == EventKind::Reset
                && let Some(first) = self.histories.get_mut(&first_partition)
            {
                first.replaced += from.unwrap_or(0).unsigned_abs();
            }
            return;
        };

        if !matches!(kind, EventKind::Skipped | EventKind::Expired | EventKind::Moved) {
            history.revision += 1;
        }
        let jump = OffsetJump { kind, from, to, at, deleted: None, replaces_from: None };
        match kind {
            EventKind::DeadLettersDeleted => {
                history.has_letters = true;
                history.deleted_letters.push(letters(&event, Interval { from: from.unwrap_or(0), to }));
            }
            EventKind::Replayed => history.replays.push(letters(&event, EVERY_OFFSET)),
            EventKind::LogReplaced => {
                self.replaced_from.insert(place, to);
            }
            EventKind::RowsDeleted => {
                self.add_deletion(&place, matches!(event, Event::RowsDeleted { keeps_later_rows: true, .. }));
            }
            EventKind::PartitionAdded => {
                history.added_at = Some(at);
                self.jumps.push((place, OffsetJump { from: Some(0), ..jump }));
            }
            _ => {
                if kind == EventKind::Reset {
                    let first = self.jumps.iter().find(|(moved, _)| *moved == place);
                    history.was_reset = true;
                    history.was_reset_before_start |= first.is_none_or(|(_, first)| to < first.to);
                }
                if from.is_none() && kind != EventKind::Started {
                    // A first offset belongs to a new partition, unless partition 0 has just got one too.
                    let latest = self.jumps.iter().rfind(|(moved, _)| *moved == first_partition);
                    if place.partition > 0 && latest.is_none_or(|(_, jump)| jump.from.is_some()) {
                        history.added_at = Some(at);
                    }
                    history.was_taken_over |= to > 0 || history.added_at.is_none();
                }
                let replaces_from = self.replaced_from.remove(&place);
                self.jumps.push((place, OffsetJump { replaces_from, ..jump }));
            }
        }
    }

    /// Marks the jumps of the latest reset, which began with the partition `first`.
    fn add_deletion(&mut self, first: &TopicPartition, keeps_later_rows: bool) {
        let Some(start) = self.jumps.iter().rposition(|(place, _)| place == first) else { return };
        for (place, jump) in &mut self.jumps[start..] {
            if place.topic == first.topic && jump.kind == EventKind::Reset {
                let end = jump.from.filter(|_| keeps_later_rows).unwrap_or(i64::MAX);
                jump.deleted = Some(Interval { from: jump.to, to: end });
            }
        }
    }

    fn finish(mut self) -> GroupHistory {
        for (place, jump) in self.jumps {
            self.histories.entry(place).or_default().jumps.push(jump);
        }
        self.histories.values_mut().for_each(PartitionHistory::follow_jumps);

        // The number is an upper bound, so it can be added to every topic that may be the copy.
        for (place, history) in self.histories.iter_mut().filter(|(_, history)| history.was_reset) {
            history.replaced += self.replaced_before_move.get(&place.partition).copied().unwrap_or(0);
        }
        self.histories
    }
}

/// Returns the dead letters of an event, which are known to be within `bounds`.
fn letters(event: &Event, bounds: Interval) -> LetterRange {
    match *event {
        Event::Replayed { count, range, force, write_again } => {
            LetterRange { range, count, is_forced: force || write_again }
        }
        Event::DeadLettersDeleted { count, .. } => LetterRange { range: bounds, count, is_forced: false },
        // The reason was edited, so nothing can be ruled out.
        _ => LetterRange { range: bounds, count: length(bounds), is_forced: true },
    }
}
