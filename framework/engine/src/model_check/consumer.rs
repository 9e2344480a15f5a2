//! Models the consumer thread of a process, following `kafka/membership.rs`, and the channels within the
//! process.

use std::collections::VecDeque;

use super::owner::{Owner, WriterMessage, at};
use super::{Errors, Places, place};
use crate::clients::kafka::{ClaimNumber, Tenure};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::state as partitions;
use crate::runtime::writer::state as writing;

/// The state of the modelled consumer thread.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Consumer {
    pub(super) given: Places<Option<Tenure>>,
    pub(super) tenures: u64,
    /// The next offset to deliver for each assigned partition.
    pub(super) fetching: Places<Option<i64>>,
    /// The partition whose revoke has not been answered yet. Nothing else is assigned or unassigned in the
    /// meantime.
    pub(super) revoking: Option<usize>,
    pub(super) held: Vec<Order>,
}

/// A command to the modelled consumer thread.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Order {
    Assign { place: TopicPartition, tenure: Tenure, claim: ClaimNumber, offset: i64 },
    Unassign(Vec<TopicPartition>),
    AnswerRevoke(Vec<TopicPartition>),
}

/// The messages in flight on each channel within a process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Lines {
    pub(super) to_writer: VecDeque<writing::Event>,
    pub(super) from_writer: VecDeque<partitions::Event>,
    pub(super) to_consumer: VecDeque<Order>,
    pub(super) from_consumer: VecDeque<partitions::Event>,
}

/// Identifies one of the channels within a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Line {
    ToWriter,
    FromWriter,
    ToConsumer,
    FromConsumer,
}

impl Line {
    pub(super) const ALL: [Self; 4] =
        [Self::ToWriter, Self::FromWriter, Self::ToConsumer, Self::FromConsumer];
}

impl Lines {
    pub(super) fn is_empty(&self, line: Line) -> bool {
        match line {
            Line::ToWriter => self.to_writer.is_empty(),
            Line::FromWriter => self.from_writer.is_empty(),
            Line::ToConsumer => self.to_consumer.is_empty(),
            Line::FromConsumer => self.from_consumer.is_empty(),
        }
    }
}

impl Owner {
    /// Handles the group's assignment of a partition.
    pub(super) fn give(&mut self, partition: usize, errors: Errors) -> Vec<WriterMessage> {
        self.consumer.tenures += 1;
        let tenure = Tenure(self.consumer.tenures);
        self.consumer.given[partition] = Some(tenure);
        let places = vec![place(partition)];
        self.lines.from_consumer.push_back(partitions::Event::Assigned { places, tenure });
        self.go_on(Vec::new(), errors)
    }

    /// Handles the group's revoke of a partition.
    pub(super) fn revoke(&mut self, partition: usize, errors: Errors) -> Vec<WriterMessage> {
        self.consumer.revoking = Some(partition);
        self.lines.from_consumer.push_back(partitions::Event::Revoked(vec![place(partition)]));
        self.go_on(Vec::new(), errors)
    }

    /// Handles the loss of partitions.
    pub(super) fn lose(&mut self, lost: &[usize], errors: Errors) -> Vec<WriterMessage> {
        for partition in lost {
            (self.consumer.given[*partition], self.consumer.fetching[*partition]) = (None, None);
        }
        let places = lost.iter().map(|partition| place(*partition)).collect();
        self.lines.from_consumer.push_back(partitions::Event::Lost(places));
        let mut said = Vec::new();
        if self.consumer.revoking.take().is_some() {
            self.let_go(&mut said);
        }
        self.go_on(said, errors)
    }

    /// Handles a command as `kafka/membership.rs` does. While a revoke is unanswered, other commands are
    /// deferred. A late answer to a revoke only unassigns its partitions.
    pub(super) fn order(&mut self, order: Order, said: &mut Vec<WriterMessage>) {
        let waits = self.consumer.revoking;
        let event = match order {
            Order::AnswerRevoke(places) if waits.is_some_and(|waits| places.contains(&place(waits))) => {
                self.consumer.revoking = None;
                for place in &places {
                    (self.consumer.given[at(place)], self.consumer.fetching[at(place)]) = (None, None);
                }
                said.push(WriterMessage::Returned(places.clone()));
                self.lines.from_consumer.push_back(partitions::Event::Unassigned(places));
                return self.let_go(said);
            }
            _ if waits.is_some() => return self.consumer.held.push(order),
            Order::Unassign(places) | Order::AnswerRevoke(places) => {
                places.iter().for_each(|place| self.consumer.fetching[at(place)] = None);
                partitions::Event::Unassigned(places)
            }
            Order::Assign { place, tenure, claim, offset }
                if self.consumer.given[at(&place)] == Some(tenure) =>
            {
                self.consumer.fetching[at(&place)] = Some(offset);
                partitions::Event::Positioned { place, claim }
            }
            Order::Assign { place, claim, .. } => partitions::Event::NotPositioned { place, claim },
        };
        self.lines.from_consumer.push_back(event);
    }

    fn let_go(&mut self, said: &mut Vec<WriterMessage>) {
        for held in std::mem::take(&mut self.consumer.held) {
            self.order(held, said);
        }
    }
}
