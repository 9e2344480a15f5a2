//! The supervisor's periodic work: it watches its threads and publishes the state of the sink.

use super::*;

impl<S: Store> Supervisor<S> {
    pub(super) fn tick(&mut self) {
        self.step(PartitionEvent::Tick(self.began.elapsed()));
        self.look_for_oversized();
        self.resume_with_new_schemas();
        self.watch_login();
        self.update_watch_list();
        self.live.log_lasting_stalls();
        self.note();
        self.watch_threads();
        self.status_logger.tick();
        if self.settings.until_end && !self.reading_ends && self.stopping.is_none() {
            self.read_ends();
        }
        let now = Instant::now();
        match self.stopping {
            Some(StopPhase::Draining { until }) if until <= now => self.withdraw(),
            Some(StopPhase::Withdrawing { until }) if until <= now => {
                self.session_end = Some(SessionEnd::Ended(SinkOutcome::DrainPassed));
            }
            _ => {}
        }
    }

    fn watch_threads(&mut self) {
        let slowest =
            self.writers.iter().map(WriterHandle::idle_for).fold(self.consumer.last_tick(), Duration::max);
        self.live.beat(slowest);
        if self.writers.iter().any(WriterHandle::is_finished) && self.session_end.is_none() {
            self.remember_fences();
            let failure = Failure::fatal("a writer thread ended unexpectedly; this is a bug");
            self.session_end = Some(SessionEnd::Ended(SinkOutcome::Fatal(failure)));
        }
    }

    /// Publishes the current partition states to the metrics and health checks.
    pub(super) fn publish_state(&mut self) {
        if !std::mem::take(&mut self.dirty) {
            return;
        }
        let here = |partition: &AssignedPartition| !partition.is_leaving();
        let halted =
            |place: &TopicPartition| self.partitions.get(place).is_some_and(AssignedPartition::is_halted);
        // The partitions of a withheld topic are reported by its watcher, although they are not assigned.
        let is_here = |place: &TopicPartition| match self.partitions.get(place) {
            Some(partition) => here(partition),
            None => !self.subscription.contains(&place.topic),
        };
        self.live.stall_table().tidy(Instant::now(), is_here, halted);
        let leaderless: HashSet<_> =
            self.live.stall_table().partitions_with(StallCause::Leader).into_iter().collect();
        let mut shown = self.live.partitions();
        shown.retain(|place, shown| is_here(place) || shown.state == ASSIGNED_ELSEWHERE);
        for (place, partition) in self.partitions.iter().filter(|(_, partition)| here(partition)) {
            let ends = shown.get(place).and_then(|shown| shown.ends);
            let state = if leaderless.contains(place) { "blocked" } else { partition.state() };
            shown.insert(place.clone(), PartitionView { state, stored: partition.stored, ends });
        }
        drop(shown);
        self.live.set_joined(self.joined);
        // A process whose only topics are withheld has not asked the group yet.
        let has_joined = self.joined && !(self.no_topic_yet && self.has_withheld_topics);
        self.live.rollout().is_admitted |= has_joined || self.consumer.was_member();
        let first = self
            .partitions
            .iter()
            .next()
            .filter(|(_, first)| matches!(first.lifecycle, PartitionState::Running { .. }));
        self.live
            .held
            .send_replace(first.and_then(|(_, first)| {
                Some(RunningPartition { fence: first.fence?, stored: first.stored? })
            }));
        let has_settled =
            |place: &TopicPartition| self.partitions.get(place).is_none_or(AssignedPartition::is_settled);
        for (kind, lasted) in self.rebalance_stalls.settled(has_settled, Instant::now()) {
            emit::stall(&self.settings.group, kind, lasted);
        }
        let settled = self.partitions.iter().all(|(_, partition)| partition.is_settled());
        self.status_logger.settled(settled, &self.partitions);
    }
}
