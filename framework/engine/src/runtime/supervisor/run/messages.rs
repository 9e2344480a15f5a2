//! Turns the messages of the Kafka client, the writers and the claimer into events of the state machine.

use super::*;
use crate::runtime::supervisor::state::{ClaimFinding, HaltCategory};

impl<S: Store> Supervisor<S> {
    pub(super) fn on_kafka_event(&mut self, event: kafka::ConsumerEvent) {
        let group = Arc::clone(&self.settings.group);

        match event {
            kafka::ConsumerEvent::Joined => {
                self.dirty = true;
                self.on_joined();
            }
            kafka::ConsumerEvent::Assigned { places, tenure } => {
                emit::rebalance(&group, "assign");
                self.rebalance_stalls.assigned(&places, Instant::now());
                self.on_joined();
                self.status_logger.assigned(places.len());
                self.step(PartitionEvent::Assigned { places, tenure });
            }
            kafka::ConsumerEvent::Revoked(places) => {
                emit::rebalance(&group, "revoke");
                self.rebalance_stalls.revoked(Instant::now());
                self.step(PartitionEvent::Revoked(places));
            }
            kafka::ConsumerEvent::Lost(places) => {
                emit::rebalance(&group, "lost");
                tracing::warn!(
                    group = &*group,
                    "lost {} in a consumer group rebalance",
                    counted(places.len(), "partition")
                );
                (self.revoke, self.was_evicted) = (None, true);
                self.rebalance_stalls.lost(Instant::now());
                self.awaits_group();
                self.step(PartitionEvent::Lost(places));
            }

            kafka::ConsumerEvent::Positioned { place, claim } => {
                self.live.clear_stall(&StallScope::from(&place), StallCause::Kafka);
                self.step(PartitionEvent::Positioned { place, claim });
            }
            kafka::ConsumerEvent::Refused { place, claim, reason } => {
                let why = format!("it cannot be read: {reason}");
                self.live.stall_table().raise_delayed_stall(
                    (&place).into(),
                    StallCause::Kafka,
                    &why,
                    Instant::now(),
                );
                self.step(PartitionEvent::NotPositioned { place, claim });
            }
            kafka::ConsumerEvent::Unassigned { places } => self.step(PartitionEvent::Unassigned(places)),
            kafka::ConsumerEvent::Stray { place, offset } => {
                self.step(PartitionEvent::Stray { place, offset })
            }
            kafka::ConsumerEvent::Oversized(refused) => self.refused_for_size(refused),
            kafka::ConsumerEvent::Error { code, reason } => self.on_client_error(code, &reason),
            kafka::ConsumerEvent::Fatal { kind, reason } => self.client_died(&kind, &reason),
            kafka::ConsumerEvent::Stopped { .. } => self.replace_client("died"),
        }
    }

    /// Ends this session, so that a new Kafka client and new writers are created.
    pub(super) fn replace_client(&mut self, cause: &'static str) {
        emit::client_replaced(&self.settings.group, cause);
        self.step(PartitionEvent::ClientLost);
        self.joined = false;
        self.session_end.get_or_insert(SessionEnd::ClientLost);
    }

    /// Ends this session, so that the next Kafka client leaves the refused topics to other processes.
    pub(super) fn give_up_refused_topics(&mut self) {
        if self.stopping.is_some() || self.session_end.is_some() {
            return;
        }

        self.step(PartitionEvent::ClientLost);
        self.joined = false;
        self.session_end = Some(SessionEnd::TopicRefused);
    }

    /// Ends this session, so that the sink fills its emptied target again.
    fn start_over(&mut self) {
        if self.stopping.is_some() || self.session_end.is_some() {
            return;
        }
        tracing::warn!(
            "{}: the target has lost its data and offsets, and with them any pauses and dead letters. Starting \
             over from {}; records that Kafka has deleted cannot be written again",
            self.settings.name,
            self.settings.start
        );
        self.subscription.topics().iter().for_each(|topic| emit::rewound(&self.settings.group, topic));
        self.step(PartitionEvent::ClientLost);
        self.joined = false;
        self.session_end = Some(SessionEnd::TargetEmptied);
    }

    pub(super) fn on_writer_message(&mut self, writer: usize, message: WriterMessage) {
        match message {
            WriterMessage::HandedOver { place, claim } => {
                self.step(PartitionEvent::HandedOver { place, claim })
            }
            WriterMessage::Released { place, claim } => self.step(PartitionEvent::Released { place, claim }),
            WriterMessage::AtEnd { place, claim } => {
                self.confirmed.insert(place, claim);
            }
            WriterMessage::Report(report) => self.report(report),
            WriterMessage::PartitionFailed { place, reason, sql_state } => {
                self.obstacles.table_failed(&place, sql_state.as_deref());
                let reason = Failure::fatal(reason).of_sink(&self.settings.name).message;
                self.status_logger.report_failure(
                    &place,
                    &reason,
                    sql_state,
                    "; trying again, other partitions continue",
                );
            }
            WriterMessage::DatabaseDown(reason) => {
                self.set_writer_stall(writer, StallCause::Database, Some(&reason))
            }
            WriterMessage::DatabaseUp => self.set_writer_stall(writer, StallCause::Database, None),
            WriterMessage::Registry(reason) => {
                self.set_writer_stall(writer, StallCause::Registry, reason.as_deref())
            }
            WriterMessage::AwaitsSchemas { place, schemas } => self.await_schemas(place, schemas),
            WriterMessage::SettleToken(token) => self.outside_changes.settles(writer, token),
            WriterMessage::Fatal(failure) => {
                let failure = failure.of_sink(&self.settings.name);
                tracing::error!(writer, "{failure}");
                self.remember_fences();
                self.step(PartitionEvent::ClientLost);
                self.session_end = Some(SessionEnd::Ended(SinkOutcome::Fatal(failure)));
            }
        }
    }

    fn report(&mut self, report: WriterReport) {
        match report {
            WriterReport::Stored { place, claim, offset, fence, records } => {
                self.active.insert(place.clone());
                self.status_logger.stored(&place, records);
                self.foreign_key_waits.stored(&place, offset);
                self.update_remembered_fence(&place, fence);
                if self.settings.until_end {
                    self.confirmed.insert(place.clone(), claim);
                }
                self.step(PartitionEvent::Stored { place, claim, offset, fence });
            }
            WriterReport::Refenced { place, claim, fence } => {
                self.update_remembered_fence(&place, fence);
                self.step(PartitionEvent::Refenced { place, claim, fence });
            }
            WriterReport::Gone { place, claim, why } => {
                self.obstacles.given_up(&place, &why);
                self.on_partition_given_up(&place, &why);
                self.step(PartitionEvent::Gone { place, claim, why });
            }
            // The error was already sent as `WriterMessage::Fatal`.
            WriterReport::Fatal => {}
        }
    }

    pub(super) fn claim_ended(&mut self, result: ClaimResult) {
        if let ClaimResult::Claimed { place, .. } | ClaimResult::Halted { place, .. } = &result {
            self.live.stall_table().clear_stall(&place.into(), StallCause::Claim, Instant::now());
        }
        match result {
            ClaimResult::TargetEmptied => self.start_over(),
            ClaimResult::Claimed { place, topic_id, claim, claimed } => {
                if !self.partitions.is_current(&place, claim) {
                    return;
                }
                self.compare_with_memory(&place, &claimed);
                if claimed.owner.as_deref() != Some(&*self.settings.owner) {
                    self.partitions.record_other_owner(&place, claimed.owner.as_deref());
                }
                self.status_logger.claimed(&place, claimed.offset);
                let topic_id = (!topic_id.is_empty()).then(|| topic_id.to_string());
                self.topic_ids.insert(Arc::clone(&place.topic), topic_id);
                let start = StartPosition { offset: claimed.offset, leader_epoch: claimed.leader_epoch };
                let is_sick = self.live.stall_table().holds(&(&place).into(), StallCause::Table);
                self.step(PartitionEvent::Claimed { place, claim, fence: claimed.fence, start });
                // Store the stall reason now, because the partition may leave its writer again before the
                // next tick.
                if is_sick {
                    self.note();
                }
            }
            ClaimResult::Halted { place, claim, halt, found } => {
                if let (HaltCategory::Paused, ClaimFinding::Ours { fence, .. }) = (&halt.state, found) {
                    self.outside_changes.found_paused(&place, fence);
                }
                self.partitions.learn(&place, claim, found);
                self.step(PartitionEvent::ClaimHalted { place, claim, halt });
            }
        }
    }
}
