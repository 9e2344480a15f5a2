//! One process of the sink: both state machines, and around them loops that do as the product's do, without threads, clocks or servers.
//!
//! What passes between its three parts (supervisor, writer, the consumer's thread) keeps its order on each line and arrives at once, or, in a scene that says so,
//! whenever it likes. Must not: decide.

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

/// A process that is running.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Owner {
    pub(super) machine: Partitions,
    pub(super) writer: WriterState,
    pub(super) consumer: Consumer,
    /// What was read and is in no transaction yet.
    pub(super) gathering: Places<Option<Gathered>>,
    /// The transaction that runs.
    pub(super) flight: Option<Attempt>,
    /// What is in doubt.
    pub(super) settle: Option<Vec<Step>>,
    /// What every attempt at the present settle writes.
    pub(super) token: Option<Uuid>,
    /// What was in doubt and is not settled.
    pub(super) doubted: Vec<Step>,
    /// It waits before it tries again.
    pub(super) waiting: bool,
    /// Claims that are to be made.
    pub(super) claims: Places<Option<ClaimNumber>>,
    /// What claims brought and is still on its way.
    pub(super) late: Vec<Late>,
    pub(super) lines: Lines,
    /// It was told to end.
    pub(super) is_ending: bool,
    /// Whether what passes on the lines takes its time.
    pub(super) is_slow: bool,
    /// Where each partition began when this process had it first: for a flaw that remembers.
    pub(super) remembered: Places<Option<i64>>,
}

/// Records of one partition that were read.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Gathered {
    pub(super) from: i64,
    pub(super) to: i64,
    pub(super) records: Vec<i64>,
}

/// A transaction under way.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Attempt {
    pub(super) parts: Vec<Part>,
    pub(super) steps: Vec<Step>,
    /// To be given up, unless COMMIT was sent.
    pub(super) withdrawn: bool,
}

/// The answer to a claim that takes its time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Late {
    pub(super) partition: usize,
    pub(super) claim: ClaimNumber,
    pub(super) fence: Fence,
    pub(super) offset: i64,
}

/// What leaves the process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WriterMessage {
    /// A revoke is answered.
    Returned(Vec<TopicPartition>),
    /// A transaction in doubt is settled.
    Settled(Verdict),
    /// A transaction begins.
    Ran,
    /// One begins that repeats, under the same fence, what may be done already.
    RanUnsettled,
    /// An offset is believed to be stored, under this fence.
    Stored(TopicPartition, Fence, i64),
    /// To be noted in the row, where it is mine.
    Noted(TopicPartition, Fence, &'static str),
    /// Nothing is open any more, and the process ends.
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

    /// One record, or the end of the partition, reaches the writer.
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

    /// What was read becomes a transaction.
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

    /// Something happened to the partitions.
    pub(super) fn tell(&mut self, event: partitions::Event, errors: Errors) -> Vec<WriterMessage> {
        let mut said = Vec::new();
        self.partitions(event, &mut said);
        self.go_on(said, errors)
    }

    /// Something happened to the writer.
    pub(super) fn write(&mut self, event: writing::Event, errors: Errors) -> Vec<WriterMessage> {
        let mut said = Vec::new();
        self.writer(event, errors, &mut said);
        self.go_on(said, errors)
    }

    /// Unless it takes its time, everything arrives.
    pub(super) fn go_on(&mut self, mut said: Vec<WriterMessage>, errors: Errors) -> Vec<WriterMessage> {
        while !self.is_slow
            && let Some(line) = Line::ALL.into_iter().find(|line| !self.lines.is_empty(*line))
        {
            said.extend(self.deliver(line, errors));
        }
        said
    }

    /// The first word on a line arrives.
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

    /// As `supervisor/run.rs` does.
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

    /// As `writer/run.rs` does.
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

    /// What a claim found, as `supervisor/run.rs` hands it on.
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

    /// A claim that found a reason to halt.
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
