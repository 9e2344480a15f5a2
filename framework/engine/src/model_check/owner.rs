//! Models one process of the sink. It has both state machines, and event loops that behave like the product's
//! without threads, clocks or servers.
//!
//! Messages between the supervisor, the writer and the consumer thread keep their order on each channel. They
//! arrive at once, unless the scenario allows delays. This module must leave all decisions to the state
//! machines.

use std::sync::Arc;

use uuid::Uuid;

use super::consumer::{Channel, Channels, ConsumerCommand, ModelConsumer};
use super::{LoopBugs, PerPartition, place};
use crate::clients::kafka::ClaimNumber;
use crate::model::batch::{Part, SliceBuilder};
use crate::model::record::TopicPartition;
use crate::model::settings::OnBadRecord;
use crate::model::store::{Fence, Step};
use crate::runtime::supervisor::state::{
    self as partitions, ClaimFinding, PartitionHalt, PartitionMachine, StartPosition,
};
use crate::runtime::writer::GiveUpReason;
use crate::runtime::writer::state::{
    self as writing, RecordAcceptance, SettleOutcome, WriterReport, WriterState,
};

/// One running process in the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ModelProcess {
    pub(super) machine: PartitionMachine,
    pub(super) writer: WriterState,
    pub(super) consumer: ModelConsumer,
    /// The records that were read and are not in a transaction yet.
    pub(super) gathering: PerPartition<Option<ReadRecords>>,
    /// The running transaction.
    pub(super) flight: Option<ModelTransaction>,
    /// The steps of the commit in doubt that has to be settled.
    pub(super) settle: Option<Vec<Step>>,
    /// The token that every attempt of the current settle writes.
    pub(super) token: Option<Uuid>,
    /// The steps that were in doubt and have not been settled.
    pub(super) doubted: Vec<Step>,
    /// Whether the writer is in a back-off.
    pub(super) waiting: bool,
    /// The claims that have been requested but not made yet.
    pub(super) claims: PerPartition<Option<ClaimNumber>>,
    /// The results of claims that are still in flight.
    pub(super) late: Vec<DelayedClaim>,
    pub(super) channels: Channels,
    /// Whether the process has been asked to stop.
    pub(super) is_ending: bool,
    /// Whether messages on the channels can be delayed.
    pub(super) is_slow: bool,
    /// The offset at which this process first had each partition. Only the injected bug `position_remembered`
    /// uses it.
    pub(super) remembered: PerPartition<Option<i64>>,
}

/// The records that were read from one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ReadRecords {
    pub(super) from: i64,
    pub(super) to: i64,
    pub(super) records: Vec<i64>,
}

/// A running transaction in the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ModelTransaction {
    pub(super) parts: Vec<Part>,
    pub(super) steps: Vec<Step>,
    /// Whether the transaction is to be cancelled, unless COMMIT has been sent.
    pub(super) withdrawn: bool,
}

/// The delayed result of a claim.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct DelayedClaim {
    pub(super) partition: usize,
    pub(super) claim: ClaimNumber,
    pub(super) fence: Fence,
    pub(super) offset: i64,
}

/// An externally visible action of a modelled process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ProcessOutput {
    /// A revoke is answered.
    Returned(Vec<TopicPartition>),
    /// A commit in doubt has been settled.
    Settled(SettleOutcome),
    /// A transaction begins.
    Ran,
    /// A transaction begins that repeats unsettled work under the same fence.
    RanUnsettled,
    /// The process considers this offset stored under this fence.
    Stored(TopicPartition, Fence, i64),
    /// This state is to be written to the offset row, if the row has this fence.
    Noted(TopicPartition, Fence, &'static str),
    /// The process has drained and ends.
    Drained,
    Fatal,
}

impl ModelProcess {
    pub(super) fn new(is_slow: bool) -> Self {
        Self {
            machine: PartitionMachine::new(1),
            writer: WriterState::new(OnBadRecord::Stop),
            consumer: ModelConsumer::default(),
            gathering: PerPartition::default(),
            flight: None,
            settle: None,
            token: None,
            doubted: Vec::new(),
            waiting: false,
            claims: PerPartition::default(),
            late: Vec::new(),
            channels: Channels::default(),
            is_ending: false,
            is_slow,
            remembered: PerPartition::default(),
        }
    }

    /// Delivers one record, or the end of the partition, to the writer.
    pub(super) fn read(&mut self, partition: usize, offset: i64, is_record: bool) {
        let place = place(partition);
        self.consumer.fetching[partition] =
            Some(if is_record { crate::model::position::after(offset) } else { offset });
        let taken = if is_record {
            self.writer.accept_record(&place, offset)
        } else {
            self.writer.advance_to_end(&place, offset)
        };
        let RecordAcceptance::From(from) = taken else { return };
        let gathered = self.gathering[partition].get_or_insert_with(|| ReadRecords {
            from,
            to: from,
            records: Vec::new(),
        });
        if is_record {
            gathered.records.push(offset);
            gathered.to = crate::model::position::after(offset);
        } else {
            gathered.to = gathered.to.max(offset);
        }
    }

    /// Passes the records that were read to the writer as a batch.
    pub(super) fn gather(&mut self, loop_bugs: LoopBugs) -> Vec<ProcessOutput> {
        let gathered = std::mem::take(&mut self.gathering);
        let parts = gathered.into_iter().enumerate().filter_map(|(partition, gathered)| {
            let ReadRecords { from, to, records } = gathered?;
            let mut builder = SliceBuilder::new(place(partition), from);
            records.iter().for_each(|offset| builder.push(*offset, None, None, None, Some(b"v"), []));
            builder.pass_to(to);
            Some(Part::whole(Arc::new(builder.build())))
        });
        let parts = parts.collect();
        self.write(writing::WriterEvent::BatchClosed { parts }, loop_bugs)
    }

    /// Sends an event to the partition state machine.
    pub(super) fn send_event(
        &mut self,
        event: partitions::PartitionEvent,
        loop_bugs: LoopBugs,
    ) -> Vec<ProcessOutput> {
        let mut outputs = Vec::new();
        self.partitions(event, &mut outputs);
        self.go_on(outputs, loop_bugs)
    }

    /// Sends an event to the writer's state machine.
    pub(super) fn write(&mut self, event: writing::WriterEvent, loop_bugs: LoopBugs) -> Vec<ProcessOutput> {
        let mut outputs = Vec::new();
        self.writer(event, loop_bugs, &mut outputs);
        self.go_on(outputs, loop_bugs)
    }

    /// Delivers all pending messages, unless the scenario delays them.
    pub(super) fn go_on(
        &mut self,
        mut outputs: Vec<ProcessOutput>,
        loop_bugs: LoopBugs,
    ) -> Vec<ProcessOutput> {
        while !self.is_slow
            && let Some(line) = Channel::ALL.into_iter().find(|line| !self.channels.is_empty(*line))
        {
            outputs.extend(self.deliver(line, loop_bugs));
        }
        outputs
    }

    /// Delivers the first message on a channel.
    pub(super) fn deliver(&mut self, line: Channel, loop_bugs: LoopBugs) -> Vec<ProcessOutput> {
        let mut outputs = Vec::new();
        match line {
            Channel::ToWriter => {
                if let Some(event) = self.channels.to_writer.pop_front() {
                    self.writer(event, loop_bugs, &mut outputs);
                }
            }
            Channel::FromWriter | Channel::FromConsumer => {
                let line = match line {
                    Channel::FromWriter => &mut self.channels.from_writer,
                    _ => &mut self.channels.from_consumer,
                };
                if let Some(event) = line.pop_front() {
                    self.partitions(event, &mut outputs);
                }
            }
            Channel::ToConsumer => {
                if let Some(order) = self.channels.to_consumer.pop_front() {
                    self.order(order, &mut outputs);
                }
            }
        }
        outputs
    }

    fn partitions(&mut self, event: partitions::PartitionEvent, outputs: &mut Vec<ProcessOutput>) {
        for effect in self.machine.step(event) {
            self.supervise(effect, outputs);
        }
    }

    fn writer(&mut self, event: writing::WriterEvent, loop_bugs: LoopBugs, outputs: &mut Vec<ProcessOutput>) {
        for effect in self.writer.step(event) {
            if let Some(event) = self.carry_out(effect, loop_bugs, outputs) {
                self.channels.from_writer.push_back(event);
            }
        }
    }

    /// Carries out an effect of the partition state machine, as `supervisor/run.rs` does.
    fn supervise(&mut self, effect: partitions::PartitionEffect, outputs: &mut Vec<ProcessOutput>) {
        let (to_writer, to_consumer) = (&mut self.channels.to_writer, &mut self.channels.to_consumer);
        match effect {
            partitions::PartitionEffect::Claim { place, claim, .. } => self.claims[at(&place)] = Some(claim),
            partitions::PartitionEffect::HandOver { place, claim, fence, start, is_isolated, .. } => {
                let start = start.offset;
                to_writer.push_back(writing::WriterEvent::HandedOver {
                    place,
                    claim,
                    fence,
                    start,
                    is_isolated,
                    foreign_key_waited_until: 0,
                    dead_letter_until: 0,
                });
            }
            partitions::PartitionEffect::Release { place, claim, finish, .. } => {
                to_writer.push_back(writing::WriterEvent::Released { place, claim, finish });
            }
            partitions::PartitionEffect::Assign { place, assignment_epoch: tenure, claim, start, .. } => {
                to_consumer.push_back(ConsumerCommand::Assign { place, tenure, claim, offset: start.offset });
            }
            partitions::PartitionEffect::Unassign { place } => {
                to_consumer.push_back(ConsumerCommand::Unassign(vec![place]))
            }
            partitions::PartitionEffect::AnswerRevoke { places } => {
                to_consumer.push_back(ConsumerCommand::AnswerRevoke(places))
            }
            partitions::PartitionEffect::Halted { place, halt } => {
                let fence = self.machine.get(&place).and_then(|partition| partition.fence);
                if let (Some(fence), Some(state @ ("stopped" | "stuck"))) = (fence, halt.noted()) {
                    outputs.push(ProcessOutput::Noted(place, fence, state));
                }
            }
            partitions::PartitionEffect::Drained => outputs.push(ProcessOutput::Drained),
            partitions::PartitionEffect::AwaitRevoke => {}
        }
    }

    /// Carries out an effect of the writer's state machine, as `writer/run.rs` does.
    fn carry_out(
        &mut self,
        effect: writing::WriterEffect,
        loop_bugs: LoopBugs,
        outputs: &mut Vec<ProcessOutput>,
    ) -> Option<partitions::PartitionEvent> {
        let event = match effect {
            // An acknowledgement goes to the supervisor.
            writing::WriterEffect::AcknowledgeHandOver { place, claim } => {
                partitions::PartitionEvent::HandedOver { place, claim }
            }
            writing::WriterEffect::AcknowledgeRelease { place, claim } => {
                partitions::PartitionEvent::Released { place, claim }
            }

            // These effects concern only the writer.
            writing::WriterEffect::Discard { place } => {
                self.gathering[at(&place)] = None;
                return None;
            }
            writing::WriterEffect::Run { parts, steps, .. } => {
                assert!(self.flight.is_none() && self.settle.is_none(), "one transaction at a time");
                self.waiting = false;
                self.token = None;
                let repeats = |step: &Step| {
                    self.doubted.iter().any(|old| (&old.place, old.fence) == (&step.place, step.fence))
                };
                outputs.push(if steps.iter().any(repeats) {
                    ProcessOutput::RanUnsettled
                } else {
                    ProcessOutput::Ran
                });
                self.flight = Some(ModelTransaction { parts, steps, withdrawn: false });
                return None;
            }
            writing::WriterEffect::Examine { .. } => unreachable!("the model has no suspicious errors"),
            writing::WriterEffect::Reconnect | writing::WriterEffect::ReopenSink => return None,
            writing::WriterEffect::Withdraw => {
                if let Some(flight) = &mut self.flight {
                    flight.withdrawn = true;
                }
                return None;
            }
            writing::WriterEffect::BackOff { .. } => {
                self.waiting = true;
                return None;
            }
            writing::WriterEffect::Settle { steps } => {
                self.waiting = false;
                self.token.get_or_insert_with(Uuid::new_v4);
                self.settle = Some(steps);
                return None;
            }
            writing::WriterEffect::Verdict(verdict) => {
                outputs.push(ProcessOutput::Settled(verdict));
                return None;
            }

            // A report goes to the supervisor.
            writing::WriterEffect::Report(WriterReport::Stored { place, claim, offset, fence, .. }) => {
                outputs.push(ProcessOutput::Stored(place.clone(), fence, offset));
                partitions::PartitionEvent::Stored { place, claim, offset, fence }
            }
            writing::WriterEffect::Report(WriterReport::Refenced { place, claim, fence }) => {
                partitions::PartitionEvent::Refenced { place, claim, fence }
            }
            writing::WriterEffect::Report(WriterReport::Gone {
                place,
                reason: GiveUpReason::NotMine,
                ..
            }) if loop_bugs.fenced_gives_up => {
                let halt = PartitionHalt::stopped("fenced");
                partitions::PartitionEvent::Halt { place, halt }
            }
            writing::WriterEffect::Report(WriterReport::Gone { place, claim, reason }) => {
                partitions::PartitionEvent::Gone { place, claim, reason }
            }
            writing::WriterEffect::Report(WriterReport::Fatal) => {
                outputs.push(ProcessOutput::Fatal);
                return None;
            }
        };
        Some(event)
    }

    /// Passes the result of a successful claim to the state machine, as `supervisor/run/messages.rs` does.
    pub(super) fn claimed(
        &mut self,
        partition: usize,
        claim: ClaimNumber,
        fence: Fence,
        offset: i64,
        loop_bugs: LoopBugs,
    ) -> Vec<ProcessOutput> {
        let place = place(partition);
        if !self.machine.is_current(&place, claim) {
            return Vec::new();
        }
        let mut start = StartPosition { offset, leader_epoch: None };
        if loop_bugs.position_remembered {
            start.offset = *self.remembered[partition].get_or_insert(offset);
        }
        self.send_event(partitions::PartitionEvent::Claimed { place, claim, fence, start }, loop_bugs)
    }

    /// Passes the result of a claim that found a reason to halt to the state machine.
    pub(super) fn halted(
        &mut self,
        partition: usize,
        claim: ClaimNumber,
        halt: PartitionHalt,
        found: ClaimFinding,
        loop_bugs: LoopBugs,
    ) -> Vec<ProcessOutput> {
        let place = place(partition);
        self.machine.record_claim_finding(&place, claim, found);
        self.send_event(partitions::PartitionEvent::ClaimHalted { place, claim, halt }, loop_bugs)
    }
}

pub(super) fn at(place: &TopicPartition) -> usize {
    usize::try_from(place.partition).unwrap()
}
