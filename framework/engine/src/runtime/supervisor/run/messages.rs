//! Turns the messages of the Kafka client, the writers and the claimer into events of the state machine.

use super::*;
use crate::clients::kafka::ConsumerEvent;
use crate::runtime::supervisor::state::{ClaimFinding, HaltCategory};
use crate::util::manual::RECOVERING_OFFSETS;
use crate::util::units::show_duration;

impl<S: Store> Supervisor<S> {
    pub(super) fn on_kafka_event(&mut self, event: ConsumerEvent) {
        match event {
            ConsumerEvent::Joined => {
                self.membership.on_joined();
                self.status_logger.joined();
                self.has_unpublished_changes = true;
            }
            ConsumerEvent::Assigned { places, tenure } => {
                self.membership.on_assigned(&places);
                self.status_logger.joined();
                self.status_logger.assigned(places.len());
                self.step(PartitionEvent::Assigned { places, assignment_epoch: tenure });
            }
            ConsumerEvent::Revoked(places) => {
                self.membership.on_revoked();
                self.step(PartitionEvent::Revoked(places));
            }
            ConsumerEvent::Lost(places) => {
                self.membership.on_evicted(places.len());
                self.step(PartitionEvent::Lost(places));
            }

            ConsumerEvent::Positioned { place, claim } => {
                self.live.clear_stall(&StallScope::from(&place), StallCause::Kafka);
                self.step(PartitionEvent::Positioned { place, claim });
            }
            ConsumerEvent::Refused { place, claim, reason } => {
                let reason = format!("it cannot be read: {reason}");
                let now = Instant::now();
                self.live.stall_table().raise_delayed_stall((&place).into(), StallCause::Kafka, &reason, now);
                self.step(PartitionEvent::NotPositioned { place, claim });
            }
            ConsumerEvent::Unassigned { places } => self.step(PartitionEvent::Unassigned(places)),
            ConsumerEvent::Stray { place, offset } => self.step(PartitionEvent::Stray { place, offset }),

            ConsumerEvent::Oversized(response) => self.client.oversized.on_size_error(response),
            ConsumerEvent::Error { code, reason } => self.on_client_error(code, &reason),
            ConsumerEvent::Fatal { kind, reason } => self.on_client_died(&kind, &reason),
            ConsumerEvent::Stopped { .. } => self.replace_client("died"),
        }
    }

    pub(super) fn on_writer_message(&mut self, writer: usize, message: WriterMessage) {
        match message {
            WriterMessage::HandedOver { place, claim } => {
                self.step(PartitionEvent::HandedOver { place, claim })
            }
            WriterMessage::Released { place, claim } => self.step(PartitionEvent::Released { place, claim }),
            WriterMessage::AtEnd { place, claim } => {
                if let Some(until_end) = &mut self.until_end {
                    until_end.confirm(&place, claim);
                }
            }
            WriterMessage::Committed { records } if !self.live.is_of_relay() => {
                self.live.add_processed(records)
            }
            WriterMessage::Committed { .. } => {}
            WriterMessage::Report(report) => self.on_writer_report(report),
            WriterMessage::SettleToken(token) => self.outside_changes.settles(writer, token),

            WriterMessage::PartitionFailed { place, reason, sql_state } => {
                if let Some(until_end) = &mut self.until_end {
                    until_end.on_table_failed(&place, sql_state.as_deref());
                }

                let reason = Failure::fatal(reason).of_sink(&self.settings.name).message;
                let outlook = "; trying again, other partitions continue";
                self.status_logger.report_failure(&place, &reason, sql_state, outlook);
            }
            WriterMessage::DatabaseDown(reason) => {
                self.set_writer_stall(writer, StallCause::Database, Some(&reason))
            }
            WriterMessage::DatabaseUp => self.set_writer_stall(writer, StallCause::Database, None),
            WriterMessage::Registry(reason) => {
                self.set_writer_stall(writer, StallCause::Registry, reason.as_deref())
            }
            WriterMessage::AwaitsSchemas { place, schemas } => self.unknown_schemas.set(place, schemas),

            WriterMessage::Fatal(failure) => {
                let failure = failure.of_sink(&self.settings.name);
                tracing::error!(writer, "{failure}");

                self.row_notes.remember_fences(&self.partitions);
                self.step(PartitionEvent::ClientLost);
                self.ending.end_sink(SinkOutcome::Fatal(failure));
            }
        }
    }

    /// Raises or clears a stall for all partitions of a writer. The writer has already logged the change.
    fn set_writer_stall(&self, writer: usize, cause: StallCause, reason: Option<&str>) {
        let mut stall_table = self.live.stall_table();
        let now = Instant::now();

        for (place, _) in self.partitions.iter().filter(|(_, partition)| partition.writer() == Some(writer)) {
            if let Some(reason) = reason {
                stall_table.raise_stall(place.into(), cause, "", reason, now);
            } else {
                stall_table.clear_stall(&place.into(), cause, now);
            }
        }
    }

    fn on_writer_report(&mut self, report: WriterReport) {
        match report {
            WriterReport::Stored { place, claim, offset, fence, records } => {
                self.background.on_stored(&place);
                self.status_logger.stored(&place, records);
                self.foreign_key_waits.stored(&place, offset);
                self.row_notes.update_fence(&place, fence);
                if let Some(until_end) = &mut self.until_end {
                    until_end.confirm(&place, claim);
                }

                self.step(PartitionEvent::Stored { place, claim, offset, fence });
            }
            WriterReport::Refenced { place, claim, fence } => {
                self.row_notes.update_fence(&place, fence);
                self.step(PartitionEvent::Refenced { place, claim, fence });
            }
            WriterReport::Gone { place, claim, reason } => {
                self.on_partition_given_up(&place, &reason);
                self.step(PartitionEvent::Gone { place, claim, reason });
            }
            // The error was already sent as `WriterMessage::Fatal`.
            WriterReport::Fatal => {}
        }
    }

    fn on_partition_given_up(&mut self, place: &TopicPartition, reason: &GiveUpReason) {
        if let Some(until_end) = &mut self.until_end {
            until_end.on_given_up(place, reason);
        }

        if let GiveUpReason::Waiting { bad, leader_epoch } = reason {
            self.row_notes.wait_at(place, bad.offset, *leader_epoch);
        }

        match reason {
            GiveUpReason::Rewound { found } | GiveUpReason::UnexpectedOffset { found } => {
                let expected = self.partitions.get(place).and_then(|partition| partition.stored);
                self.row_notes.store_rewind(rewinds::report_changed_offset(
                    &self.settings,
                    place,
                    expected,
                    *found,
                ));
            }
            // After a resume, the foreign key wait starts again.
            GiveUpReason::Stopped { .. } | GiveUpReason::TooManyBadRecords { .. } => {
                self.foreign_key_waits.forget(place)
            }
            GiveUpReason::MissingParentRow { bad, read } => self.start_foreign_key_wait(bad, *read),
            other => failures::report_given_up(place, other, &self.settings, &self.live),
        }
    }

    /// Starts the wait of a record whose foreign key refers to a missing row. Its partition leaves the writer
    /// in the meantime, so that the row can arrive.
    fn start_foreign_key_wait(&mut self, bad: &BadRecord, read: i64) {
        let (BadRecord { place, offset, .. }, message) = (bad, bad.shown_message());
        self.foreign_key_waits.record_missing_row(place, *offset, read, Instant::now());

        let wait = show_duration(self.settings.foreign_key_wait);
        let reason =
            format!("offset {offset}: {message}; waiting up to {wait} for the records of the related rows");
        self.status_logger.report_failure(place, &reason, None, "");
    }

    pub(super) fn on_claim_result(&mut self, result: ClaimResult) {
        if let ClaimResult::Claimed { place, .. } | ClaimResult::Halted { place, .. } = &result {
            self.live.stall_table().clear_stall(&place.into(), StallCause::Claim, Instant::now());
        }

        match result {
            ClaimResult::TargetEmptied => self.start_over(),
            ClaimResult::NoTable(places) => places.iter().for_each(|place| self.log_last_offset(place)),
            ClaimResult::Claimed { place, topic_id, claim, claimed } => {
                if self.partitions.is_current(&place, claim) {
                    self.topics.on_claimed(&place.topic, &topic_id);
                    self.on_claimed(place, claim, &claimed);
                }
            }
            ClaimResult::Halted { place, claim, halt, found } => {
                if let (HaltCategory::Paused, ClaimFinding::Ours { fence, .. }) = (&halt.category, found) {
                    self.outside_changes.found_paused(&place, fence);
                }

                if found == ClaimFinding::NoRow {
                    self.log_last_offset(&place);
                }

                self.partitions.record_claim_finding(&place, claim, found);
                self.step(PartitionEvent::ClaimHalted { place, claim, halt });
            }
        }
    }

    /// Logs the offset of a partition whose row has disappeared. This process may have its only copy.
    fn log_last_offset(&self, place: &TopicPartition) {
        let Some(offset) = self.partitions.get(place).and_then(|partition| partition.stored) else { return };
        tracing::error!(
            topic = &*place.topic,
            partition = place.partition,
            offset,
            "{place}: its stored offset cannot be found. The last offset that this process knows to be \
             committed is {offset}, which is the next one to read. See {RECOVERING_OFFSETS}"
        );
    }

    fn on_claimed(&mut self, place: TopicPartition, claim: ClaimNumber, claimed: &Claimed) {
        self.report_rewinds(&place, claimed);
        if claimed.owner.as_deref() != Some(&*self.settings.owner) {
            self.partitions.record_other_owner(&place, claimed.owner.as_deref());
        }
        self.status_logger.claimed(&place, claimed.offset);

        let has_table_stall = self.live.stall_table().holds(&(&place).into(), StallCause::Table);
        let start = StartPosition { offset: claimed.offset, leader_epoch: claimed.leader_epoch };
        self.step(PartitionEvent::Claimed { place, claim, fence: claimed.fence, start });

        // Store the stall reason now, because the partition may leave its writer again before the next tick.
        if has_table_stall {
            self.store_stalls();
        }
    }

    /// Compares a claimed row with what this process remembers of it, and reports what the target has lost.
    fn report_rewinds(&mut self, place: &TopicPartition, claimed: &Claimed) {
        if self.outside_changes.lost_pause(place, claimed.previous) {
            self.row_notes.store_rewind(rewinds::report_lost_pause(&self.settings, place, claimed.offset));
        }

        if let Some(partition) = self.partitions.get(place)
            && self.outside_changes.went_back(partition, claimed.previous, claimed.offset)
        {
            let event =
                rewinds::report_changed_offset(&self.settings, place, partition.stored, claimed.offset);
            self.row_notes.store_rewind(event);
        }
    }

    /// Ends this session, so that the sink fills its emptied target again.
    fn start_over(&mut self) {
        if self.ending.has_begun() {
            return;
        }

        tracing::warn!(
            "{}: the target has lost its data and offsets, and with them any pauses and dead letters",
            self.settings.name
        );
        for topic in self.topics.subscription().topics() {
            emit::rewound(&self.settings.group, &topic);
        }

        self.abandon_client();
        self.ending.end_session(SessionEnd::TargetEmptied);
    }
}
