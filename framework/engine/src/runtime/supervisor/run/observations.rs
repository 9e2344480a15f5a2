//! Handles the observations of the background tasks: end offsets, topic ids, and offset rows that others have
//! changed.

use super::*;
use crate::clients::kafka::TopicFacts;
use crate::runtime::supervisor::stalls::REFUSED;
use crate::util::partition_log::log_partition;

impl<S: Store> Supervisor<S> {
    /// Publishes the topics and partitions that the background tasks should check next.
    pub(super) fn update_watch_list(&mut self) {
        let mut look = WatchList { topics: self.subscription.topics(), ..WatchList::default() };
        for (place, partition) in self.partitions.iter() {
            look.has_waiting_partition |= !matches!(partition.lifecycle, PartitionState::Running { .. });
            look.places.insert(place.clone(), partition.stored);
            if self.active.remove(place) {
                self.silent_leaders.end(place);
            } else if partition.is_settled() {
                let known = KnownRow { fence: partition.seen, stored: partition.stored };
                look.quiet.insert(place.clone(), known);
            }
        }
        let fences =
            self.partitions.iter().filter_map(|(place, partition)| Some((place.clone(), partition.fence?)));
        self.live.own_fences().extend(fences);
        self.active.clear();
        self.watch_list.set(look);
    }

    pub(super) fn on_observation(&mut self, seen: BackgroundTaskResult) {
        match seen {
            BackgroundTaskResult::Ends(ends) => {
                self.status_logger.ends(&ends);
                let ends_well = ends.iter().filter(|(_, stored, ends)| *stored >= Some(ends.last_stable));
                ends_well.for_each(|(place, ..)| self.status_logger.on_progress(place));
                ends.iter().for_each(|(place, ..)| self.silent_leaders.end(place));
                self.watch_fetches(&ends);
            }
            BackgroundTaskResult::Rows(rows) => {
                rows.iter().for_each(|(row, known)| self.row(row, *known));
                self.complete_epochs(rows);
            }
            BackgroundTaskResult::Absent(absent) => {
                absent.into_iter().for_each(|(place, known)| self.no_row(&place, known))
            }
            BackgroundTaskResult::Topics(topics) => {
                self.watch_join(&topics);
                self.watch_leaders(&topics);
                // librdkafka joins no group while none of its topics exists, and there is nothing to take
                // over.
                self.live.rollout().is_admitted |=
                    !topics.is_empty() && topics.iter().all(|topic| topic.state == TopicState::Unknown);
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
            BackgroundTaskResult::RefusedTopic => self.give_up_refused_topics(),
            BackgroundTaskResult::Reached(Some(rows)) => self.reached(&rows),
            BackgroundTaskResult::Reached(None) => self.reading_ends = false,
            BackgroundTaskResult::Group(findings) => {
                self.watch_membership(findings.is_empty);
                self.watch_assignment(findings.missed);
                self.show_foreign_partitions(findings.foreign);
                self.obstacles.halted_elsewhere = findings.halted;
            }
            BackgroundTaskResult::OtherProgram(why) if self.stopping.is_none() => {
                self.stop_as(SinkOutcome::Fatal(why.with_source(FailureCause::UnsafeToRestart)))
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
            // A claim that was in progress when the topic was deleted may have raised a stall.
            TopicState::Unknown => self.live.clear_stall(&scope, StallCause::Topic),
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
        self.dirty = true;

        let topics: Vec<String> = self.subscription.topics().iter().map(|topic| topic.to_string()).collect();
        self.live.set_topics(topics.len());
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
        self.progress.recreated.insert(Arc::clone(name));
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
}
