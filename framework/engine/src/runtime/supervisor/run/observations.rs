//! Handles the observations of the background tasks: end offsets, topic ids, offset rows that others have
//! changed, and whether `until_end` is reached.

use super::*;
use crate::clients::kafka::{PartitionBounds, TopicFacts};
use crate::runtime::supervisor::foreign_members::ForeignPartition;
use crate::runtime::supervisor::stalls::REFUSED;
use crate::util::partition_log::log_partition;

/// A writer whose queue was empty within this time had room for the records that arrived since the previous
/// check.
const FULL_MAX: Duration = Duration::from_secs(2);

impl<S: Store> Supervisor<S> {
    /// Publishes the topics and partitions that the background tasks should check next.
    pub(super) fn update_watch_list(&mut self) {
        let mut look = WatchList { topics: self.subscription.topics(), ..WatchList::default() };
        for (place, partition) in self.partitions.iter() {
            look.has_waiting_partition |= !matches!(partition.lifecycle, PartitionState::Running { .. });
            look.places.insert(place.clone(), partition.stored);
            if !self.active.remove(place) && partition.is_settled() {
                let known = KnownRow { fence: partition.seen, stored: partition.stored };
                look.quiet.insert(place.clone(), known);
            }
        }
        self.active.clear();
        self.watch_list.set(look);
    }

    pub(super) fn on_observation(&mut self, seen: BackgroundTaskResult) {
        match seen {
            BackgroundTaskResult::Ends(ends) => {
                self.status_logger.ends(&ends);
                let ends_well = ends.iter().filter(|(_, stored, ends)| *stored >= Some(ends.last_stable));
                ends_well.for_each(|(place, ..)| self.status_logger.on_progress(place));
                self.check_fetch_stalls(&ends);
            }
            BackgroundTaskResult::Rows(rows) => {
                rows.iter().for_each(|(row, known)| self.row(row, *known));
                self.complete_epochs(rows);
            }
            BackgroundTaskResult::Absent(absent) => {
                absent.into_iter().for_each(|(place, known)| self.no_row(&place, known))
            }
            BackgroundTaskResult::Topics(topics) => {
                for topic in topics {
                    self.update_topic_stall(&topic);
                    // A single reply without a topic id does not show that the topic has changed.
                    if let TopicState::Exists { id: Some(id), .. } = topic.state {
                        self.check_topic_id(&topic.name, &id);
                    }
                }
            }
            BackgroundTaskResult::Oversized(found) => self.found_oversized(found),
            BackgroundTaskResult::NewTopics(arrived) => self.arrived(arrived),
            BackgroundTaskResult::Reached(Some(rows)) => self.reached(&rows),
            BackgroundTaskResult::Reached(None) => self.reading_ends = false,
            BackgroundTaskResult::ForeignPartitions(foreign) => self.show_foreign_partitions(foreign),
            BackgroundTaskResult::OtherProgram(why) if self.stopping.is_none() => {
                self.stop_as(SinkOutcome::Fatal(why))
            }
            BackgroundTaskResult::OtherProgram(why) => tracing::error!("{why}"),
            BackgroundTaskResult::Noted(place, claim, reason) => self.noted(&place, claim, reason),
        }
    }

    /// Raises or clears the stall of a topic that is missing or unreadable. A topic that only matched a
    /// pattern is allowed to disappear.
    fn update_topic_stall(&mut self, TopicFacts { name, state }: &TopicFacts) {
        let scope = StallScope::Topic(Arc::clone(name));
        match state {
            TopicState::Exists { .. } => self.live.clear_stall(&scope, StallCause::Topic),
            TopicState::Error(reason) => {
                self.live.raise_stall(scope, StallCause::Topic, REFUSED, reason, "");
            }
            // Some brokers do not know a topic right after it was created, so this is logged only if it
            // lasts.
            TopicState::Unknown if self.claimer.topics.is_named(name) => {
                self.live.report_missing_topic(name);
            }
            TopicState::Unknown => {}
        }
    }

    /// Publishes the partitions that foreign group members hold, including their lag, so that lag alerts keep
    /// working.
    fn show_foreign_partitions(&mut self, mut foreign: Vec<ForeignPartition>) {
        // A partition that has since been assigned to this process is reported like any other.
        foreign.retain(|one| self.partitions.get(&one.place).is_none());
        let is_there = |place: &TopicPartition| foreign.iter().any(|one| one.place == *place);
        let mut shown = self.live.partitions();
        let gone: Vec<TopicPartition> = shown
            .iter()
            .filter(|(place, shown)| shown.state == ASSIGNED_ELSEWHERE && !is_there(place))
            .map(|(place, _)| place.clone())
            .collect();
        shown.retain(|place, _| !gone.contains(place));
        for ForeignPartition { place, stored, ends, .. } in &foreign {
            let ends = Some((Some(*stored), *ends));
            shown.insert(
                place.clone(),
                PartitionView { state: ASSIGNED_ELSEWHERE, stored: Some(*stored), ends },
            );
        }
        drop(shown);
        gone.iter().for_each(|place| self.live.clear_stall(&place.into(), StallCause::ForeignMember));
        for ForeignPartition { place, holder, .. } in &foreign {
            let why = format!(
                "the consumer group assigned it to {holder}, which is not a sink or is hanging, and records \
                 are waiting. Stop that program, or give it another group"
            );
            self.live.raise_stall(place.into(), StallCause::ForeignMember, holder, &why, "");
        }
    }

    /// Checks that the partitions with lag receive records, and replaces a client that fetches nothing.
    fn check_fetch_stalls(&mut self, ends: &[(TopicPartition, Option<i64>, PartitionBounds)]) {
        if self.stopping.is_some() || self.session_end.is_some() {
            return;
        }
        let hungry = ends.iter().filter(|(place, stored, ends)| {
            let Some(partition) = self.partitions.get(place) else { return false };
            let writer = partition.writer().and_then(|writer| self.writers.get(writer));
            partition.state() == "running"
                && partition.stored == *stored
                && stored.is_some_and(|stored| stored < ends.last_stable)
                && !self.live.holds(place)
                && writer.is_some_and(|writer| writer.full_for() < FULL_MAX)
        });
        let hungry: Vec<TopicPartition> = hungry.map(|(place, ..)| place.clone()).collect();
        if let Some((place, lasts)) = self.fetch_stalls.look(hungry, Instant::now()) {
            log_partition!(
                error,
                place,
                "{}: {place} has lag, but the Kafka client has fetched nothing from it for {} s: creating a \
                 new client",
                self.settings.name,
                lasts.as_secs()
            );
            self.replace_client("starved");
        }
    }

    /// Adds new topics to the subscription. The assigned partitions keep running.
    fn arrived(&mut self, arrived: Vec<NewTopic>) {
        if self.stopping.is_some() {
            return;
        }
        for NewTopic { topic, target } in arrived {
            self.subscription.add(topic, target);
        }
        // If these are the sink's first topics, it still has to join the group.
        self.joined &= !std::mem::take(&mut self.no_topic_yet);
        let topics = self.subscription.topics().iter().map(|topic| topic.to_string()).collect();
        self.consumer.send(ConsumerCommand::Subscribe(topics));
    }

    /// Claims a partition again if somebody else has changed its offset row. The claim finds out what the
    /// change means.
    pub(super) fn row(&mut self, row: &Row, known: KnownRow) {
        let Some(partition) = self.partitions.get(&row.place) else { return };
        if self.outside_changes.changed_externally(partition, known, row) {
            log_partition!(
                info,
                row.place,
                "{}: its offset row was changed from outside; claiming again",
                row.place
            );
            self.step(PartitionEvent::RowChangedExternally(row.place.clone()));
        }
    }

    /// Claims a partition again if its offset row has been deleted, so that this is reported at once and not
    /// at the next record.
    pub(super) fn no_row(&mut self, place: &TopicPartition, known: KnownRow) {
        let Some(partition) = self.partitions.get(place) else { return };
        if known.fence.is_some() && partition.seen == known.fence && partition.is_settled() {
            log_partition!(info, place, "{place}: its offset row is gone; claiming again");
            self.step(PartitionEvent::RowChangedExternally(place.clone()));
        }
    }

    /// Stops a topic's partitions if its id differs from the claimed one. The topic was then recreated, so
    /// the stored offsets do not apply to it.
    pub(super) fn check_topic_id(&mut self, name: &Arc<str>, id: &str) {
        let Some(known) = self.topic_ids.get_mut(name) else { return };
        let Some(known) = known else {
            // The brokers were upgraded and now report ids. The next claim stores the id.
            *known = Some(id.to_owned());
            return;
        };
        if known == id {
            return;
        }
        let reason = format!("the topic was deleted and created again: its id was {known} and is now {id}");
        self.fetch_stalls.recreated(name);
        let places: Vec<TopicPartition> = self
            .partitions
            .iter()
            .map(|(place, _)| place)
            .filter(|place| place.topic == *name)
            .cloned()
            .collect();
        self.topic_ids.remove(name);
        for place in places {
            let halt = PartitionHalt::stopped(reason.clone());
            self.step(PartitionEvent::Halt { place, halt });
        }
    }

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
        let halted = |place: &TopicPartition| {
            self.partitions.get(place).is_some_and(|partition| partition.is_halted())
        };
        let ended = if short.is_empty() {
            self.end_of_all()
        } else if short.iter().all(halted) {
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
