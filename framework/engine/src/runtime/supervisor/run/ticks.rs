//! The supervisor's periodic work: it watches its threads and publishes the state of the sink.

use super::*;

impl<S: Store> Supervisor<S> {
    pub(super) fn tick(&mut self) {
        self.step(PartitionEvent::Tick(self.began.elapsed()));

        self.client.oversized.probe(&self.partitions, &self.live, |place| self.background.is_active(place));
        self.resume_with_new_schemas();
        self.watch_login();
        self.update_watch_list();

        self.live.log_lasting_stalls();
        self.store_stalls();
        self.watch_threads();
        self.status_logger.tick();

        if let Some(until_end) = &mut self.until_end
            && !self.ending.is_stopping()
        {
            until_end.read_offsets();
        }

        self.enforce_stop_deadline();
    }

    fn resume_with_new_schemas(&mut self) {
        for place in self.unknown_schemas.take_arrived(&self.partitions) {
            tracing::info!("{place}: the schema registry now has the missing schema; resuming");
            self.step(PartitionEvent::RowChangedExternally(place));
        }
    }

    fn watch_login(&mut self) {
        self.client.login.report_missing_token(self.threads.consumer(), &self.live);

        if !self.ending.has_begun() && self.client.login.check_secrets(&self.settings) {
            self.replace_client("login");
        }
    }

    fn update_watch_list(&mut self) {
        for (place, _) in self.partitions.iter() {
            if self.background.is_active(place) {
                self.client.unread.on_leader_seen(place);
            }
        }

        let fences =
            self.partitions.iter().filter_map(|(place, partition)| Some((place.clone(), partition.fence?)));
        self.live.own_fences().extend(fences);

        self.background.update_watch_list(self.topics.subscription().topics(), &self.partitions);
    }

    pub(super) fn store_stalls(&mut self) {
        if !self.ending.is_stopping() {
            self.row_notes.store_stalls(&self.live, &self.partitions);
        }
    }

    fn watch_threads(&mut self) {
        self.live.beat(self.threads.longest_silence());

        if self.threads.has_finished_writer() && self.ending.session_end().is_none() {
            self.row_notes.remember_fences(&self.partitions);
            let failure = Failure::fatal("a writer thread ended unexpectedly; this is a bug");
            self.ending.end_sink(SinkOutcome::Fatal(failure));
        }
    }

    /// Publishes the current partition states to the metrics and health checks.
    pub(super) fn publish_state(&mut self) {
        if !std::mem::take(&mut self.has_unpublished_changes) {
            return;
        }

        publishing::publish_partitions(&self.partitions, self.topics.subscription(), &self.live);
        self.membership.publish(self.threads.consumer().was_member());
        publishing::publish_first_partition(&self.partitions, &self.live);
        self.membership.publish_ended_rebalances(&self.partitions);

        let is_settled = self.partitions.iter().all(|(_, partition)| partition.is_settled());
        self.status_logger.settled(is_settled, &self.partitions);
    }
}
