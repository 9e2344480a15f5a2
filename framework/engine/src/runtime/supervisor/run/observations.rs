//! Handles the observations of the background tasks: end offsets, topic ids, and offset rows that others have
//! changed.

use super::*;
use crate::clients::kafka::watchdog::{Activity, Overdue};
use crate::clients::kafka::{PartitionBounds, TopicFacts, TopicState};
use crate::runtime::supervisor::foreign_members::GroupFindings;
use crate::runtime::supervisor::new_topics::NewTopic;
use crate::runtime::supervisor::state::OffsetFault;
use crate::runtime::supervisor::watch::KnownRow;
use crate::util::partition_log::log_partition;

impl<S: Store> Supervisor<S> {
    pub(super) fn on_observation(&mut self, observation: BackgroundTaskResult) {
        match observation {
            BackgroundTaskResult::Ends(ends) => self.on_end_offsets(&ends),
            BackgroundTaskResult::Topics(topics) => self.on_topic_metadata(&topics),
            BackgroundTaskResult::NewTopics(new_topics) => self.on_new_topics(new_topics),
            BackgroundTaskResult::RefusedTopic => self.give_up_refused_topics(),
            BackgroundTaskResult::Group(findings) => self.on_group_findings(findings),
            BackgroundTaskResult::Oversized(found) => {
                for (place, halt) in self.client.oversized.on_probed(found, &self.partitions, &self.live) {
                    self.step(PartitionEvent::Halt { place, halt });
                }
            }

            BackgroundTaskResult::Rows(rows) => {
                rows.iter().for_each(|(row, known)| self.on_offset_row(row, *known))
            }
            BackgroundTaskResult::Absent(absent) => {
                absent.into_iter().for_each(|(place, known)| self.on_missing_offset_row(&place, known))
            }
            BackgroundTaskResult::Noted(place, claim, reason) => {
                // A newer claim has rewritten the row, and may have erased the reason.
                if claim.is_none_or(|claim| self.partitions.is_current(&place, claim)) {
                    self.live.stall_table().noted(&place, reason);
                }
            }

            BackgroundTaskResult::Reached(rows) => self.stop_if_at_end(rows),
            BackgroundTaskResult::OtherProgram(failure) if !self.ending.is_stopping() => {
                self.stop_as(SinkOutcome::Fatal(failure.with_cause(FailureCause::UnsafeToRestart)))
            }
            BackgroundTaskResult::OtherProgram(failure) => tracing::error!("{failure}"),
        }
    }

    fn on_end_offsets(&mut self, ends: &[(TopicPartition, Option<i64>, PartitionBounds)]) {
        self.status_logger.ends(ends);
        for (place, stored, bounds) in ends {
            if *stored >= Some(bounds.last_stable) {
                self.status_logger.on_progress(place);
            }
            self.client.unread.on_leader_seen(place);
        }

        let starved = stalled_client::starved_partitions(ends, &self.partitions, &self.threads, &self.live);
        if self.threads.consumer().is_throttled() {
            self.client.progress.report_throttling(&starved, &self.settings.name, &self.live);
        }
        self.check_progress(|progress, _| progress.watch_fetches(&starved));
    }

    fn on_topic_metadata(&mut self, topics: &[TopicFacts]) {
        let is_joining = self.membership.is_joining();
        self.check_progress(|progress, live| progress.watch_join(topics, is_joining, live));
        self.client.unread.watch_leaders(topics, &self.partitions, &self.live);

        // librdkafka joins no group while none of its topics exists, and there is nothing to take over.
        self.live.rollout().is_admitted |=
            !topics.is_empty() && topics.iter().all(|topic| topic.state == TopicState::Unknown);

        for topic in topics {
            self.topics.update_stall(topic, &self.live);

            // A single reply without a topic id does not show that the topic has changed.
            if let TopicState::Exists { id: Some(id), .. } = &topic.state
                && let Some(reason) = self.topics.check_id(&topic.name, id)
            {
                self.stop_recreated_topic(&topic.name, &reason);
            }
        }
    }

    fn stop_recreated_topic(&mut self, topic: &Arc<str>, reason: &str) {
        self.client.progress.on_recreated(topic);

        let places = self.partitions.iter().map(|(place, _)| place);
        let places: Vec<TopicPartition> = places.filter(|place| place.topic == *topic).cloned().collect();
        for place in places {
            let halt = PartitionHalt::with_fault(OffsetFault::Recreated, reason);
            self.step(PartitionEvent::Halt { place, halt });
        }
    }

    /// Adds new topics to the subscription. The assigned partitions keep running.
    fn on_new_topics(&mut self, new_topics: Vec<NewTopic>) {
        if self.ending.is_stopping() {
            return;
        }

        self.topics.add(new_topics);
        self.membership.on_new_topics();
        self.has_unpublished_changes = true;

        let topics = self.topics.subscription().topics();
        self.live.set_topics(topics.len());
        self.threads.subscribe(&topics);
    }

    /// Ends this session, so that the next Kafka client leaves the refused topics to other processes.
    fn give_up_refused_topics(&mut self) {
        if !self.ending.has_begun() {
            self.abandon_client();
            self.ending.end_session(SessionEnd::TopicRefused);
        }
    }

    fn on_group_findings(&mut self, findings: GroupFindings) {
        self.check_progress(|progress, live| progress.watch_membership(findings.is_empty, live));

        let overdue = self.client.unread.watch_assignment(findings.missed, &self.partitions, &self.live);
        if let Some(place) = overdue
            && !self.ending.is_stopping()
        {
            let reason = unread_partitions::MISSED_ASSIGNMENT;
            tracing::error!("{}: {place}: {reason}: creating a new client", self.settings.name);
            self.replace_client("starved");
        }

        foreign_partitions::publish(findings.foreign, &self.settings.group, &self.partitions, &self.live);
        if let Some(until_end) = &mut self.until_end {
            until_end.set_halted_elsewhere(findings.halted);
        }
    }

    /// Runs a check of the consumer's progress, and replaces the client if an activity is overdue.
    fn check_progress(&mut self, check: impl FnOnce(&mut ConsumerProgress, &LiveSink) -> Option<Overdue>) {
        if self.ending.has_begun() {
            return;
        }
        let Some(overdue) = check(&mut self.client.progress, &self.live) else { return };

        if let Activity::Fetch(place) = &overdue.activity {
            log_partition!(error, place, "{}: {overdue}", self.settings.name);
            self.replace_client("starved");
        } else {
            tracing::error!("{}: {overdue}", self.settings.name);
            self.replace_client("join");
        }
    }

    /// Claims a partition again if somebody else has changed its offset row. The claim finds out what the
    /// change means.
    fn on_offset_row(&mut self, row: &Row, known: KnownRow) {
        let place = &row.place;
        let Some(partition) = self.partitions.get(place) else { return };

        if self.outside_changes.changed_externally(partition, known, row) {
            log_partition!(info, place, "{place}: its offset row was changed from outside; claiming again");
            self.step(PartitionEvent::RowChangedExternally(place.clone()));
        }
    }

    /// Claims a partition again if its offset row has been deleted, so that this is reported at once and not
    /// at the next record.
    fn on_missing_offset_row(&mut self, place: &TopicPartition, known: KnownRow) {
        let Some(partition) = self.partitions.get(place) else { return };

        if known.fence.is_some() && partition.seen_fence == known.fence && partition.is_settled() {
            log_partition!(info, place, "{place}: its offset row is gone; claiming again");
            self.step(PartitionEvent::RowChangedExternally(place.clone()));
        }
    }
}
