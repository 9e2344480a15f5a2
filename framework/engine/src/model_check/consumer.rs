//! Models the consumer thread of a process, following `kafka/membership.rs`, and the channels within the
//! process.

use std::collections::VecDeque;

use super::owner::{ModelProcess, ProcessOutput, at};
use super::{LoopBugs, PerPartition, place};
use crate::clients::kafka::{AssignmentEpoch, ClaimNumber};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::state as partitions;
use crate::runtime::writer::state as writing;

/// The state of the modelled consumer thread.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ModelConsumer {
    pub(super) given: PerPartition<Option<AssignmentEpoch>>,
    pub(super) tenures: u64,
    /// The next offset to deliver for each assigned partition.
    pub(super) fetching: PerPartition<Option<i64>>,
    /// The partition whose revoke has not been answered yet. Nothing else is assigned or unassigned in the
    /// meantime.
    pub(super) revoking: Option<usize>,
    pub(super) held: Vec<ConsumerCommand>,
}

/// A command to the modelled consumer thread.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum ConsumerCommand {
    Assign { place: TopicPartition, tenure: AssignmentEpoch, claim: ClaimNumber, offset: i64 },
    Unassign(Vec<TopicPartition>),
    AnswerRevoke(Vec<TopicPartition>),
}

/// The messages in flight on each channel within a process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Channels {
    pub(super) to_writer: VecDeque<writing::WriterEvent>,
    pub(super) from_writer: VecDeque<partitions::PartitionEvent>,
    pub(super) to_consumer: VecDeque<ConsumerCommand>,
    pub(super) from_consumer: VecDeque<partitions::PartitionEvent>,
}

/// Identifies one of the channels within a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Channel {
    ToWriter,
    FromWriter,
    ToConsumer,
    FromConsumer,
}

impl Channel {
    pub(super) const ALL: [Self; 4] =
        [Self::ToWriter, Self::FromWriter, Self::ToConsumer, Self::FromConsumer];
}

impl Channels {
    pub(super) fn is_empty(&self, line: Channel) -> bool {
        match line {
            Channel::ToWriter => self.to_writer.is_empty(),
            Channel::FromWriter => self.from_writer.is_empty(),
            Channel::ToConsumer => self.to_consumer.is_empty(),
            Channel::FromConsumer => self.from_consumer.is_empty(),
        }
    }
}

impl ModelProcess {
    /// Handles the group's assignment of a partition.
    pub(super) fn give(&mut self, partition: usize, loop_bugs: LoopBugs) -> Vec<ProcessOutput> {
        self.consumer.tenures += 1;
        let tenure = AssignmentEpoch(self.consumer.tenures);
        self.consumer.given[partition] = Some(tenure);
        let places = vec![place(partition)];
        self.channels
            .from_consumer
            .push_back(partitions::PartitionEvent::Assigned { places, assignment_epoch: tenure });
        self.go_on(Vec::new(), loop_bugs)
    }

    /// Handles the group's revoke of a partition.
    pub(super) fn revoke(&mut self, partition: usize, loop_bugs: LoopBugs) -> Vec<ProcessOutput> {
        self.consumer.revoking = Some(partition);
        self.channels.from_consumer.push_back(partitions::PartitionEvent::Revoked(vec![place(partition)]));
        self.go_on(Vec::new(), loop_bugs)
    }

    /// Handles the loss of partitions.
    pub(super) fn lose(&mut self, lost: &[usize], loop_bugs: LoopBugs) -> Vec<ProcessOutput> {
        for partition in lost {
            (self.consumer.given[*partition], self.consumer.fetching[*partition]) = (None, None);
        }
        let places = lost.iter().map(|partition| place(*partition)).collect();
        self.channels.from_consumer.push_back(partitions::PartitionEvent::Lost(places));
        let mut outputs = Vec::new();
        if self.consumer.revoking.take().is_some() {
            self.let_go(&mut outputs);
        }
        self.go_on(outputs, loop_bugs)
    }

    /// Handles a command as `kafka/membership.rs` does. While a revoke is unanswered, other commands are
    /// deferred. A late answer to a revoke only unassigns its partitions.
    pub(super) fn order(&mut self, order: ConsumerCommand, outputs: &mut Vec<ProcessOutput>) {
        let waits = self.consumer.revoking;
        let event = match order {
            ConsumerCommand::AnswerRevoke(places)
                if waits.is_some_and(|waits| places.contains(&place(waits))) =>
            {
                self.consumer.revoking = None;
                for place in &places {
                    (self.consumer.given[at(place)], self.consumer.fetching[at(place)]) = (None, None);
                }
                outputs.push(ProcessOutput::Returned(places.clone()));
                self.channels.from_consumer.push_back(partitions::PartitionEvent::Unassigned(places));
                return self.let_go(outputs);
            }
            _ if waits.is_some() => return self.consumer.held.push(order),
            ConsumerCommand::Unassign(places) | ConsumerCommand::AnswerRevoke(places) => {
                places.iter().for_each(|place| self.consumer.fetching[at(place)] = None);
                partitions::PartitionEvent::Unassigned(places)
            }
            ConsumerCommand::Assign { place, tenure, claim, offset }
                if self.consumer.given[at(&place)] == Some(tenure) =>
            {
                self.consumer.fetching[at(&place)] = Some(offset);
                partitions::PartitionEvent::Positioned { place, claim }
            }
            ConsumerCommand::Assign { place, claim, .. } => {
                partitions::PartitionEvent::NotPositioned { place, claim }
            }
        };
        self.channels.from_consumer.push_back(event);
    }

    fn let_go(&mut self, outputs: &mut Vec<ProcessOutput>) {
        for held in std::mem::take(&mut self.consumer.held) {
            self.order(held, outputs);
        }
    }
}
