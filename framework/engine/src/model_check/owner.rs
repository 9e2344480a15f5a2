//! Models one process of the sink. It has both state machines, and event loops that behave like the product's
//! without threads, clocks or servers.
//!
//! Messages between the supervisor, the writer and the consumer thread keep their order on each channel. They
//! arrive at once, unless the scenario allows delays. This module must leave all decisions to the state
//! machines.

use std::sync::Arc;

use uuid::Uuid;

use super::consumer::{Consumer, Line, Lines, Order};
use super::{Errors, Places, place};
use crate::clients::kafka::ClaimNumber;
use crate::model::batch::{Part, SliceBuilder};
use crate::model::record::TopicPartition;
use crate::model::settings::OnBadRecord;
use crate::model::store::{Fence, Step};
use crate::runtime::supervisor::state::{self as partitions, Found, Halt, Partitions, Start};
use crate::runtime::writer::Gone;
use crate::runtime::writer::state::{self as writing, Report, Taken, Verdict, WriterState};

/// One running process in the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Owner {
    pub(super) machine: Partitions,
    pub(super) writer: WriterState,
    pub(super) consumer: Consumer,
    /// The records that were read and are not in a transaction yet.
    pub(super) gathering: Places<Option<Gathered>>,
    /// The running transaction.
    pub(super) flight: Option<Attempt>,
    /// The steps of the commit in doubt that has to be settled.
    pub(super) settle: Option<Vec<Step>>,
    /// The token that every attempt of the current settle writes.
    pub(super) token: Option<Uuid>,
    /// The steps that were in doubt and have not been settled.
    pub(super) doubted: Vec<Step>,
    /// Whether the writer is in a back-off.
    pub(super) waiting: bool,
    /// The claims that have been requested but not made yet.
    pub(super) claims: Places<Option<ClaimNumber>>,
    /// The results of claims that are still in flight.
    pub(super) late: Vec<Late>,
    pub(super) lines: Lines,
    /// Whether the process has been asked to stop.
    pub(super) is_ending: bool,
    /// Whether messages on the channels can be delayed.
    pub(super) is_slow: bool,
    /// The offset at which this process first had each partition. Only the injected bug `position_remembered`
    /// uses it.
    pub(super) remembered: Places<Option<i64>>,
}

/// The records that were read from one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Gathered {
    pub(super) from: i64,
    pub(super) to: i64,
    pub(super) records: Vec<i64>,
}

/// A running transaction in the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Attempt {
    pub(super) parts: Vec<Part>,
    pub(super) steps: Vec<Step>,
    /// Whether the transaction is to be cancelled, unless COMMIT has been sent.
    pub(super) withdrawn: bool,
}

/// The delayed result of a claim.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Late {
    pub(super) partition: usize,
    pub(super) claim: ClaimNumber,
    pub(super) fence: Fence,
    pub(super) offset: i64,
}

/// An externally visible action of a modelled process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WriterMessage {
    /// A revoke is answered.
    Returned(Vec<TopicPartition>),
    /// A commit in doubt has been settled.
    Settled(Verdict),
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

impl Owner {
    pub(super) fn new(is_slow: bool) -> Self {
        Self {
            machine: Partitions::new(1),
            writer: WriterState::new(OnBadRecord::Stop),
            consumer: Consumer::default(),
            gathering: Places::default(),
            flight: None,
            settle: None,
            token: None,
            doubted: Vec::new(),
            waiting: false,
            claims: Places::default(),
            late: Vec::new(),
            lines: Lines::default(),
            is_ending: false,
            is_slow,
            remembered: Places::default(),
        }
    }

    /// Delivers one record, or the end of the partition, to the writer.
    pub(super) fn read(&mut self, partition: usize, offset: i64, is_record: bool) {
        let place = place(partition);
        self.consumer.fetching[partition] =
            Some(if is_record { crate::model::position::after(offset) } else { offset });
        let taken =
            if is_record { self.writer.take(&place, offset) } else { self.writer.pass(&place, offset) };
        let Taken::From(from) = taken else { return };
        let gathered =
            self.gathering[partition].get_or_insert_with(|| Gathered { from, to: from, records: Vec::new() });
        if is_record {
            gathered.records.push(offset);
            gathered.to = crate::model::position::after(offset);
        } else {
            gathered.to = gathered.to.max(offset);
        }
    }

    /// Passes the records that were read to the writer as a batch.
    pub(super) fn gather(&mut self, errors: Errors) -> Vec<WriterMessage> {
        let gathered = std::mem::take(&mut self.gathering);
        let parts = gathered.into_iter().enumerate().filter_map(|(partition, gathered)| {
            let Gathered { from, to, records } = gathered?;
            let mut builder = SliceBuilder::new(place(partition), from);
            records.iter().for_each(|offset| builder.push(*offset, None, None, None, Some(b"v"), []));
            builder.pass_to(to);
            Some(Part::whole(Arc::new(builder.build())))
        });
        let parts = parts.collect();
        self.write(writing::Event::Gathered { parts }, errors)
    }

    /// Sends an event to the partition state machine.
    pub(super) fn tell(&mut self, event: partitions::Event, errors: Errors) -> Vec<WriterMessage> {
        let mut said = Vec::new();
        self.partitions(event, &mut said);
        self.go_on(said, errors)
    }

    /// Sends an event to the writer's state machine.
    pub(super) fn write(&mut self, event: writing::Event, errors: Errors) -> Vec<WriterMessage> {
        let mut said = Vec::new();
        self.writer(event, errors, &mut said);
        self.go_on(said, errors)
    }

    /// Delivers all pending messages, unless the scenario delays them.
    pub(super) fn go_on(&mut self, mut said: Vec<WriterMessage>, errors: Errors) -> Vec<WriterMessage> {
        while !self.is_slow
            && let Some(line) = Line::ALL.into_iter().find(|line| !self.lines.is_empty(*line))
        {
            said.extend(self.deliver(line, errors));
        }
        said
    }

    /// Delivers the first message on a channel.
    pub(super) fn deliver(&mut self, line: Line, errors: Errors) -> Vec<WriterMessage> {
        let mut said = Vec::new();
        match line {
            Line::ToWriter => {
                if let Some(event) = self.lines.to_writer.pop_front() {
                    self.writer(event, errors, &mut said);
                }
            }
            Line::FromWriter | Line::FromConsumer => {
                let line = match line {
                    Line::FromWriter => &mut self.lines.from_writer,
                    _ => &mut self.lines.from_consumer,
                };
                if let Some(event) = line.pop_front() {
                    self.partitions(event, &mut said);
                }
            }
            Line::ToConsumer => {
                if let Some(order) = self.lines.to_consumer.pop_front() {
                    self.order(order, &mut said);
                }
            }
        }
        said
    }

    fn partitions(&mut self, event: partitions::Event, said: &mut Vec<WriterMessage>) {
        for effect in self.machine.step(event) {
            self.supervise(effect, said);
        }
    }

    fn writer(&mut self, event: writing::Event, errors: Errors, said: &mut Vec<WriterMessage>) {
        for effect in self.writer.step(event) {
            if let Some(event) = self.carry_out(effect, errors, said) {
                self.lines.from_writer.push_back(event);
            }
        }
    }

    /// Carries out an effect of the partition state machine, as `supervisor/run.rs` does.
    fn supervise(&mut self, effect: partitions::Effect, said: &mut Vec<WriterMessage>) {
        let (to_writer, to_consumer) = (&mut self.lines.to_writer, &mut self.lines.to_consumer);
        match effect {
            partitions::Effect::Claim { place, claim, .. } => self.claims[at(&place)] = Some(claim),
            partitions::Effect::HandOver { place, claim, fence, start, alone, .. } => {
                let (start, waited) = (start.offset, 0);
                to_writer.push_back(writing::Event::HandedOver {
                    place,
                    claim,
                    fence,
                    start,
                    alone,
                    waited,
                    dead_letter_until: 0,
                });
            }
            partitions::Effect::Release { place, claim, finish, .. } => {
                to_writer.push_back(writing::Event::Released { place, claim, finish });
            }
            partitions::Effect::Assign { place, tenure, claim, start, .. } => {
                to_consumer.push_back(Order::Assign { place, tenure, claim, offset: start.offset });
            }
            partitions::Effect::Unassign { place } => to_consumer.push_back(Order::Unassign(vec![place])),
            partitions::Effect::AnswerRevoke { places } => to_consumer.push_back(Order::AnswerRevoke(places)),
            partitions::Effect::Halted { place, halt } => {
                let fence = self.machine.get(&place).and_then(|partition| partition.fence);
                if let (Some(fence), Some(state @ ("stopped" | "stuck"))) = (fence, halt.noted()) {
                    said.push(WriterMessage::Noted(place, fence, state));
                }
            }
            partitions::Effect::Drained => said.push(WriterMessage::Drained),
            partitions::Effect::AwaitRevoke => {}
        }
    }

    /// Carries out an effect of the writer's state machine, as `writer/run.rs` does.
    fn carry_out(
        &mut self,
        effect: writing::Effect,
        errors: Errors,
        said: &mut Vec<WriterMessage>,
    ) -> Option<partitions::Event> {
        let event = match effect {
            writing::Effect::AcknowledgeHandOver { place, claim } => {
                partitions::Event::HandedOver { place, claim }
            }
            writing::Effect::AcknowledgeRelease { place, claim } => {
                partitions::Event::Released { place, claim }
            }
            writing::Effect::Discard { place } => {
                self.gathering[at(&place)] = None;
                return None;
            }
            writing::Effect::Run { parts, steps, .. } => {
                assert!(self.flight.is_none() && self.settle.is_none(), "one transaction at a time");
                (self.waiting, self.token) = (false, None);
                let repeats = |step: &Step| {
                    self.doubted.iter().any(|old| (&old.place, old.fence) == (&step.place, step.fence))
                };
                said.push(if steps.iter().any(repeats) {
                    WriterMessage::RanUnsettled
                } else {
                    WriterMessage::Ran
                });
                self.flight = Some(Attempt { parts, steps, withdrawn: false });
                return None;
            }
            writing::Effect::Examine { .. } => unreachable!("the model has no suspicious errors"),
            writing::Effect::Reopen | writing::Effect::Reread => return None,
            writing::Effect::Withdraw => {
                if let Some(flight) = &mut self.flight {
                    flight.withdrawn = true;
                }
                return None;
            }
            writing::Effect::BackOff { .. } => {
                self.waiting = true;
                return None;
            }
            writing::Effect::Settle { steps } => {
                self.waiting = false;
                self.token.get_or_insert_with(Uuid::new_v4);
                self.settle = Some(steps);
                return None;
            }
            writing::Effect::Verdict(verdict) => {
                said.push(WriterMessage::Settled(verdict));
                return None;
            }
            writing::Effect::Report(Report::Stored { place, claim, offset, fence, .. }) => {
                said.push(WriterMessage::Stored(place.clone(), fence, offset));
                partitions::Event::Stored { place, claim, offset, fence }
            }
            writing::Effect::Report(Report::Refenced { place, claim, fence }) => {
                partitions::Event::Refenced { place, claim, fence }
            }
            writing::Effect::Report(Report::Gone { place, why: Gone::NotMine, .. })
                if errors.fenced_gives_up =>
            {
                let halt = Halt::stopped("fenced");
                partitions::Event::Halt { place, halt }
            }
            writing::Effect::Report(Report::Gone { place, claim, why }) => {
                partitions::Event::Gone { place, claim, why }
            }
            writing::Effect::Report(Report::Fatal) => {
                said.push(WriterMessage::Fatal);
                return None;
            }
        };
        Some(event)
    }

    /// Passes the result of a successful claim to the state machine, as `supervisor/run.rs` does.
    pub(super) fn claimed(
        &mut self,
        partition: usize,
        claim: ClaimNumber,
        fence: Fence,
        offset: i64,
        errors: Errors,
    ) -> Vec<WriterMessage> {
        let place = place(partition);
        if !self.machine.is_current(&place, claim) {
            return Vec::new();
        }
        let mut start = Start { offset, leader_epoch: None };
        if errors.position_remembered {
            start.offset = *self.remembered[partition].get_or_insert(offset);
        }
        self.tell(partitions::Event::Claimed { place, claim, fence, start }, errors)
    }

    /// Passes the result of a claim that found a reason to halt to the state machine.
    pub(super) fn halted(
        &mut self,
        partition: usize,
        claim: ClaimNumber,
        halt: Halt,
        found: Found,
        errors: Errors,
    ) -> Vec<WriterMessage> {
        let place = place(partition);
        self.machine.learn(&place, claim, found);
        self.tell(partitions::Event::ClaimHalted { place, claim, halt }, errors)
    }
}

pub(super) fn at(place: &TopicPartition) -> usize {
    usize::try_from(place.partition).unwrap()
}
