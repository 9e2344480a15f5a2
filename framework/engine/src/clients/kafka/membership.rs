//! The consumer's state machine for rebalances. It tracks our partitions and turns each input into actions,
//! without any I/O.
//!
//! Invariants: a revocation is answered exactly once. Nothing else is assigned or unassigned while it is
//! pending, because librdkafka would take that for the answer. A start is carried out only in the tenure in
//! which its partition was claimed. It also waits for an offset commit, during which librdkafka cannot seek.
//!
//! The subscription does not change while a revocation is pending, or between a loss and the next assignment.
//! A member without an id that rejoins then would hit an assertion in librdkafka 2.16.0, which aborts the
//! process.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use super::events::{AssignmentEpoch, ConsumerCommand, ConsumerEvent, FetchStart};
use crate::model::record::TopicPartition;

/// An input to the rebalance state machine: a callback, a command or the passing of time.
#[derive(Debug)]
pub(super) enum MembershipInput {
    Assigned(Vec<TopicPartition>),
    Revoked(Vec<TopicPartition>),
    Lost(Vec<TopicPartition>),
    Assign(Vec<FetchStart>),
    Unassign {
        places: Vec<TopicPartition>,
        revoke: bool,
    },
    Subscribe(Vec<String>),
    CommitSent,
    CommitAnswered,
    /// Time has passed.
    Tick,
}

impl MembershipInput {
    /// Converts a command into an input. A stop command does not concern the group, so its deadline is
    /// returned as the error.
    pub(super) fn from_command(command: ConsumerCommand) -> Result<Self, Duration> {
        match command {
            ConsumerCommand::Assign(starts) => Ok(Self::Assign(starts)),
            ConsumerCommand::Unassign { places, revoke } => Ok(Self::Unassign { places, revoke }),
            ConsumerCommand::Subscribe(topics) => Ok(Self::Subscribe(topics)),
            ConsumerCommand::Stop { deadline } => Err(deadline),
        }
    }
}

/// An action for the consumer thread. Actions are carried out in order.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum MembershipAction {
    /// Answer an assignment with an empty incremental assign.
    AnswerAssign,
    /// Answer a revocation by unassigning those of the partitions that are assigned, even if that is none.
    AnswerRevoke(Vec<TopicPartition>),
    /// Unassign partitions outside a rebalance. Nothing is called if none of them is assigned.
    Unassign(Vec<TopicPartition>),
    Assign(Vec<FetchStart>),
    Subscribe(Vec<String>),
    Send(ConsumerEvent),
}

#[derive(Debug)]
struct PendingRevocation {
    places: Vec<TopicPartition>,
    deadline: Instant,
}

#[derive(Debug)]
enum DeferredCommand {
    Assign(Vec<FetchStart>),
    Unassign(Vec<TopicPartition>),
}

/// The partitions that the group has assigned to us, and the rebalance in progress.
#[derive(Debug)]
pub(super) struct RebalanceState {
    revoke_deadline: Duration,
    owned: BTreeMap<TopicPartition, AssignmentEpoch>,
    tenures: u64,
    waiting: Option<PendingRevocation>,
    is_committing: bool,
    deferred: VecDeque<DeferredCommand>,
    /// The topics to subscribe to once that is safe. A later list includes all topics of an earlier one.
    subscription: Option<Vec<String>>,
    /// After a loss, the time until which subscription changes are deferred. The next assignment clears it.
    /// The time limit is needed because an empty assignment may come without a callback.
    rejoining_until: Option<Instant>,
}

/// How long a changed subscription waits for the assignment that follows a loss.
const REJOIN_MAX: Duration = Duration::from_secs(30);

impl RebalanceState {
    /// Creates the state of a member without partitions. A revocation may wait for its answer for
    /// `revoke_deadline`.
    pub(super) fn new(revoke_deadline: Duration) -> Self {
        Self {
            revoke_deadline,
            owned: BTreeMap::new(),
            tenures: 0,
            waiting: None,
            is_committing: false,
            deferred: VecDeque::new(),
            subscription: None,
            rejoining_until: None,
        }
    }

    /// Iterates over the partitions that are assigned to us and not revoked. A revocation counts even before
    /// it is answered. librdkafka takes an unassign that coincides with a loss for its answer, and then
    /// rejoins while we are still waiting.
    pub(super) fn places(&self) -> impl Iterator<Item = &TopicPartition> {
        self.owned.keys().filter(|place| !self.is_revoked(place))
    }

    /// Returns the tenure of a partition, if [`Self::places`] lists it.
    pub(super) fn tenure(&self, place: &TopicPartition) -> Option<AssignmentEpoch> {
        self.owned.get(place).copied().filter(|_| !self.is_revoked(place))
    }

    fn is_revoked(&self, place: &TopicPartition) -> bool {
        self.waiting.as_ref().is_some_and(|waiting| waiting.places.contains(place))
    }

    /// Forgets the deferred commands, because the client is about to close.
    pub(super) fn discard_deferred(&mut self) {
        self.deferred.clear();
    }

    /// Returns when the next [`MembershipInput::Tick`] is needed.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.waiting.as_ref().map(|waiting| waiting.deadline)
    }

    /// Handles one input, and returns the actions to carry out.
    pub(super) fn step(&mut self, input: MembershipInput, now: Instant) -> Vec<MembershipAction> {
        let mut actions = self.react(input, now);
        if self.waiting.is_none() && self.rejoining_until.is_none_or(|until| until <= now) {
            actions.extend(self.subscription.take().map(MembershipAction::Subscribe));
        }
        actions
    }

    fn react(&mut self, input: MembershipInput, now: Instant) -> Vec<MembershipAction> {
        match input {
            MembershipInput::Assigned(places) => self.assigned(places),
            MembershipInput::Revoked(places) => self.revoked(places, now),
            MembershipInput::Lost(places) => {
                self.rejoining_until = Some(now + REJOIN_MAX);
                self.give_up(places)
            }

            MembershipInput::Subscribe(topics) => {
                self.subscription = Some(topics);
                Vec::new()
            }
            MembershipInput::Assign(starts) if self.must_defer_starts() => {
                self.defer(DeferredCommand::Assign(starts))
            }
            MembershipInput::Assign(starts) => self.assign(starts),
            MembershipInput::Unassign { places, revoke: true } if self.is_answer(&places) => {
                self.answer(places)
            }
            // An unassign must not overtake a deferred start of its partition.
            MembershipInput::Unassign { places, .. }
                if self.waiting.is_some() || !self.deferred.is_empty() =>
            {
                self.defer(DeferredCommand::Unassign(places))
            }
            MembershipInput::Unassign { places, .. } => unassign(places),

            MembershipInput::CommitSent => {
                self.is_committing = true;
                Vec::new()
            }
            MembershipInput::CommitAnswered => {
                self.is_committing = false;
                self.release(Vec::new())
            }

            MembershipInput::Tick => match &self.waiting {
                Some(waiting) if waiting.deadline <= now => {
                    let places = waiting.places.clone();
                    self.give_up(places)
                }
                _ => Vec::new(),
            },
        }
    }

    fn assigned(&mut self, places: Vec<TopicPartition>) -> Vec<MembershipAction> {
        self.rejoining_until = None;
        if places.is_empty() {
            return vec![MembershipAction::AnswerAssign, MembershipAction::Send(ConsumerEvent::Joined)];
        }
        self.tenures += 1;
        let tenure = AssignmentEpoch(self.tenures);
        self.owned.extend(places.iter().map(|place| (place.clone(), tenure)));
        vec![
            MembershipAction::AnswerAssign,
            MembershipAction::Send(ConsumerEvent::Assigned { places, tenure }),
        ]
    }

    fn revoked(&mut self, places: Vec<TopicPartition>, now: Instant) -> Vec<MembershipAction> {
        if places.is_empty() {
            return vec![MembershipAction::AnswerRevoke(places)];
        }
        self.waiting =
            Some(PendingRevocation { places: places.clone(), deadline: now + self.revoke_deadline });
        vec![MembershipAction::Send(ConsumerEvent::Revoked(places))]
    }

    /// Returns whether an unassign answers the pending revocation. A late answer to an earlier revocation of
    /// other partitions must not count.
    fn is_answer(&self, places: &[TopicPartition]) -> bool {
        self.waiting.as_ref().is_some_and(|waiting| waiting.places.iter().all(|place| places.contains(place)))
    }

    fn answer(&mut self, places: Vec<TopicPartition>) -> Vec<MembershipAction> {
        let mut actions = vec![MembershipAction::AnswerRevoke(places.clone())];
        self.forget_waiting();
        actions.push(MembershipAction::Send(ConsumerEvent::Unassigned { places }));
        self.release(actions)
    }

    /// Gives up partitions that were lost, or whose revocation was not answered in time.
    fn give_up(&mut self, places: Vec<TopicPartition>) -> Vec<MembershipAction> {
        for place in &places {
            self.owned.remove(place);
        }
        self.forget_waiting();
        self.release(vec![
            MembershipAction::AnswerRevoke(places.clone()),
            MembershipAction::Send(ConsumerEvent::Lost(places)),
        ])
    }

    fn forget_waiting(&mut self) {
        for place in self.waiting.take().map(|waiting| waiting.places).unwrap_or_default() {
            self.owned.remove(&place);
        }
    }

    fn must_defer_starts(&self) -> bool {
        self.waiting.is_some() || self.is_committing
    }

    fn defer(&mut self, deferred: DeferredCommand) -> Vec<MembershipAction> {
        self.deferred.push_back(deferred);
        Vec::new()
    }

    fn release(&mut self, mut actions: Vec<MembershipAction>) -> Vec<MembershipAction> {
        while !self.must_defer_starts()
            && let Some(deferred) = self.deferred.pop_front()
        {
            actions.extend(match deferred {
                DeferredCommand::Assign(starts) => self.assign(starts),
                DeferredCommand::Unassign(places) => unassign(places),
            });
        }
        actions
    }

    fn assign(&self, starts: Vec<FetchStart>) -> Vec<MembershipAction> {
        let (ours, others): (Vec<FetchStart>, Vec<FetchStart>) =
            starts.into_iter().partition(|start| self.owned.get(&start.place) == Some(&start.tenure));
        let refusals = others.into_iter().map(|start| {
            let reason = "the consumer group has revoked the partition since it was claimed".to_owned();
            MembershipAction::Send(ConsumerEvent::Refused { place: start.place, claim: start.claim, reason })
        });
        let mut actions: Vec<MembershipAction> = refusals.collect();
        if !ours.is_empty() {
            actions.push(MembershipAction::Assign(ours));
        }
        actions
    }
}

fn unassign(places: Vec<TopicPartition>) -> Vec<MembershipAction> {
    vec![
        MembershipAction::Unassign(places.clone()),
        MembershipAction::Send(ConsumerEvent::Unassigned { places }),
    ]
}

#[cfg(test)]
mod tests;
