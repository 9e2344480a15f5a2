//! Decides when a run with `until_end` is over: each partition has reached its end, or needs an operator.

use super::*;
use crate::model::tables;

/// How long a run keeps trying once only failures that need an operator are left. It is enough for a table
/// to be swapped, and for the reasons to be stored for `status`.
const GIVES_UP_AFTER: Duration = Duration::from_secs(10);

/// What is known about the partitions that will not reach their end by waiting.
#[derive(Default)]
pub(super) struct Obstacles {
    /// Whether the latest failure of each partition needs an operator.
    needs_operator: HashMap<TopicPartition, bool>,
    pub(super) halted_elsewhere: HashSet<TopicPartition>,
    /// Since when every unfinished partition has had an obstacle.
    since: Option<Instant>,
}

impl Obstacles {
    pub(super) fn table_failed(&mut self, place: &TopicPartition, sql_state: Option<&str>) {
        self.needs_operator.insert(place.clone(), tables::needs_operator(sql_state));
    }

    /// Notes that a partition has left its writer. A record that the database keeps rejecting needs an
    /// operator, whereas a sink that asks for a retry expects its problem to end.
    pub(super) fn given_up(&mut self, place: &TopicPartition, why: &GiveUpReason) {
        let needs_operator = match why {
            GiveUpReason::Waiting { bad } => bad.sql_state.is_some(),
            GiveUpReason::MissingParentRow { .. } => false,
            _ => return,
        };
        self.needs_operator.insert(place.clone(), needs_operator);
    }
}

impl<S: Store> Supervisor<S> {
    /// Reads the stored offsets in the background. They decide whether `until_end` is reached, whichever
    /// process wrote them.
    pub(super) fn read_ends(&mut self) {
        self.reading_ends = true;
        let places: Vec<TopicPartition> = self.ends.keys().cloned().collect();
        let (store, seen) = (Arc::clone(&self.store), self.observations.clone());
        tokio::spawn(async move {
            let rows = tokio::time::timeout(NOTE_MAX, store.rows(&places)).await;
            let _ = seen.send(BackgroundTaskResult::Reached(rows.ok().and_then(Result::ok)));
        });
    }

    /// Returns whether a partition's stored offset can be trusted for `until_end`.
    ///
    /// For our own partition, that requires a granted claim and confirmation from the Kafka client that the
    /// log reaches the offset. Otherwise the topic may have been recreated or truncated, and its current
    /// records would count as stored. Another process's partition is left to that process, once we have
    /// joined the group.
    fn is_offset_trusted(&self, place: &TopicPartition) -> bool {
        match self.partitions.get(place) {
            None => self.joined,
            Some(AssignedPartition { lifecycle: PartitionState::Halted(halt), .. }) => halt.in_place,
            Some(partition) => self.confirmed.get(place) == Some(&partition.claim),
        }
    }

    /// Returns the result of a run that has reached all its end offsets. It is an error if a named topic is
    /// missing or a matched topic was left out.
    fn end_of_all(&self) -> SinkOutcome {
        let stall_table = self.live.stall_table();
        let absent =
            |name: &&Arc<str>| stall_table.holds(&StallScope::Topic(Arc::clone(name)), StallCause::Topic);
        let absent: Vec<&str> = self
            .claimer
            .topics
            .names()
            .iter()
            .filter(absent)
            .chain(&self.left_out)
            .map(|name| &**name)
            .collect();
        if absent.is_empty() {
            return SinkOutcome::Reached;
        }
        let plural = if absent.len() == 1 { "topic" } else { "topics" };
        SinkOutcome::Fatal(Failure::fatal(format!(
            "the end of all available topics was reached, but {plural} {} cannot be read",
            absent.join(", ")
        )))
    }

    fn is_waiting_pointless(&mut self, unfinished: &[TopicPartition]) -> bool {
        let is_halted =
            |place: &TopicPartition| self.partitions.get(place).is_some_and(AssignedPartition::is_halted);
        if unfinished.iter().all(is_halted) {
            return true;
        }
        let are_obstructed = unfinished.iter().all(|place| is_halted(place) || self.has_obstacle(place));
        self.obstacles.since = are_obstructed.then(|| self.obstacles.since.unwrap_or_else(Instant::now));
        self.obstacles.since.is_some_and(|since| since.elapsed() >= GIVES_UP_AFTER)
    }

    fn has_obstacle(&self, place: &TopicPartition) -> bool {
        let is_foreign =
            self.live.partitions().get(place).is_some_and(|view| view.state == ASSIGNED_ELSEWHERE);
        let stall_table = self.live.stall_table();
        let table_needs_operator = self.obstacles.needs_operator.get(place) == Some(&true)
            && stall_table.holds(&place.into(), StallCause::Table);
        is_foreign
            || table_needs_operator
            || self.obstacles.halted_elsewhere.contains(place)
            || stall_table.holds(&StallScope::Topic(Arc::clone(&place.topic)), StallCause::Topic)
    }

    pub(super) fn reached(&mut self, rows: &[Row]) {
        self.reading_ends = false;
        let stored: HashMap<&TopicPartition, i64> = rows.iter().map(|row| (&row.place, row.offset)).collect();
        let far_enough = |place: &TopicPartition, end: i64| {
            end == 0 || stored.get(place).is_some_and(|offset| *offset >= end)
        };
        let short: Vec<TopicPartition> = self
            .ends
            .iter()
            .filter(|(place, end)| !far_enough(place, **end) || !self.is_offset_trusted(place))
            .map(|(place, _)| place.clone())
            .collect();
        let ended = if short.is_empty() {
            self.end_of_all()
        } else if self.is_waiting_pointless(&short) {
            SinkOutcome::Short(short)
        } else {
            return;
        };
        self.status_logger.reached(&ended);
        self.ends.clear();
        self.settings.base.until_end = false;
        self.stop_as(ended);
    }
}
