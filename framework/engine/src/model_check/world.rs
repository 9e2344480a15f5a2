//! The whole modelled system: the processes, the consumer group, the log, and the database with its open
//! transactions.
//!
//! Invariant of the model: a step is something that the product could do next, a fault uses one unit of the
//! run's budget, and nothing else changes a state.

use std::sync::OnceLock;

use super::action::{InjectedFault, ModelAction, PartitionChoice};
use super::consumer::Channel;
use super::owner::ModelProcess;
use super::scenarios::{FaultKind, Scenario};
use super::store::{ModelStore, Transaction};
use super::{OWNERS, PARTITIONS, PerPartition, place};
use crate::model::store::{Identity, Step, TopicIdentity, Wanted};

/// The committed state of the modelled database.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct DatabaseState {
    pub(super) twin: ModelStore,
    /// How many times each record is in the target, adjusted for resets, skips and retention. It must be 1
    /// below the stored offset and 0 from there on.
    pub(super) table: PerPartition<Vec<i8>>,
    /// The process that claimed each row last.
    pub(super) claimant: PerPartition<Option<usize>>,
    /// Whether each process's commit in doubt has been applied.
    pub(super) applied: [bool; OWNERS],
}

/// An open transaction whose client has disconnected.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct OrphanedTransaction {
    pub(super) owner: usize,
    /// Whether the transaction has locked its rows. Otherwise it has not advanced the offsets yet.
    pub(super) is_held: bool,
    /// Whether its process does not know the outcome yet.
    pub(super) is_doubted: bool,
    pub(super) transaction: Transaction,
    pub(super) steps: Vec<Step>,
    pub(super) records: Vec<(usize, i64)>,
    /// Whether a settle has told the process that the transaction was not applied.
    pub(super) denied: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ModelWorld {
    pub(super) stored: DatabaseState,
    /// The earlier states of the database, oldest first. A failover can restore one of them.
    pub(super) past: Vec<DatabaseState>,
    pub(super) open: Vec<OrphanedTransaction>,
    /// The abandoned claims that are still on their way to the database.
    pub(super) abandoned_claims: Vec<(usize, usize)>,
    pub(super) owners: [ModelProcess; OWNERS],
    /// The process to which the group has assigned each partition.
    pub(super) group: PerPartition<Option<usize>>,
    /// The partitions that each process has lost without knowing it yet.
    pub(super) unnoticed_losses: [PerPartition<bool>; OWNERS],
    pub(super) log_start: PerPartition<i64>,
    /// How many times the topic has been recreated.
    pub(super) topic: usize,
    /// The number of faults that may still be injected.
    pub(super) budget: u8,
    /// The invariant that has been violated, if any.
    pub(super) wrong: Option<&'static str>,
}

pub(super) const TOPICS: [&str; 3] = ["first", "second", "third"];

pub(super) fn identity(owner: usize) -> &'static Identity {
    static IDENTITIES: OnceLock<[Identity; OWNERS]> = OnceLock::new();
    // The owner's name is only for display. It is the same for all processes, so that it does not distinguish
    // states.
    let identity =
        |_| Identity { group: "g".into(), sink: "s".into(), cluster_id: "c".into(), owner: "o".into() };
    &IDENTITIES.get_or_init(|| [0, 1].map(identity))[owner]
}

pub(super) fn wanted(partition: usize, topic: usize) -> Wanted {
    let topic = TopicIdentity { name: "t".into(), id: TOPICS[topic].into(), target: "s".into() };
    Wanted { place: place(partition), topic }
}

pub(super) fn end(scenario: &Scenario, partition: usize) -> i64 {
    scenario.log[partition].len() as i64
}

/// Returns the log's symbol at an offset, which stands for a record, a bad record or no record.
pub(super) fn symbol_at(scenario: &Scenario, partition: usize, offset: i64) -> u8 {
    scenario.log[partition].as_bytes()[usize::try_from(offset).unwrap()]
}

impl ModelWorld {
    /// Creates the initial state, in which both partitions are claimed and running.
    pub(super) fn new(scenario: &Scenario) -> Self {
        let mut twin = ModelStore::registered(identity(0), &wanted(0, 0).topic, PARTITIONS, 0);
        (twin.has_constant_tokens, twin.store_bugs) = (scenario.constant_tokens, scenario.store_bugs);
        let table = [0, 1].map(|partition| vec![0; scenario.log[partition].len()]);
        let mut world = Self {
            stored: DatabaseState { twin, table, claimant: [None; PARTITIONS], applied: [false; OWNERS] },
            past: Vec::new(),
            open: Vec::new(),
            abandoned_claims: Vec::new(),
            owners: [ModelProcess::new(false), ModelProcess::new(false)],
            group: [None; PARTITIONS],
            unnoticed_losses: [[false; PARTITIONS]; OWNERS],
            log_start: [0; PARTITIONS],
            topic: 0,
            budget: scenario.budget,
            wrong: None,
        };
        for partition in 0..PARTITIONS {
            let owner = if scenario.spread { partition } else { 0 };
            for action in [ModelAction::Assign { partition, owner }, ModelAction::Claim { owner, partition }]
            {
                world = world.next(scenario, action).unwrap();
            }
        }
        world.owners.iter_mut().for_each(|owner| owner.is_slow = scenario.is_slow);
        world
    }

    /// Lists the candidate actions. [`ModelWorld::next`] decides whether each is possible.
    ///
    /// An unassigned partition is assigned before anything else happens, unless a revoke or a loss is still
    /// pending. This loses no behaviour, because the claim that follows can be delayed arbitrarily.
    pub(super) fn actions(&self, scenario: &Scenario, actions: &mut Vec<ModelAction>) {
        let unnoticed_losses = self.unnoticed_losses.as_flattened().contains(&true);
        let revoking = self.owners.iter().any(|owner| owner.consumer.revoking.is_some());
        if let (Some(partition), false) =
            (self.group.iter().position(Option::is_none), unnoticed_losses || revoking)
        {
            return actions.extend((0..OWNERS).map(|owner| ModelAction::Assign { partition, owner }));
        }

        for owner in 0..OWNERS {
            for partition in 0..PARTITIONS {
                actions.extend([
                    ModelAction::Assign { partition, owner },
                    ModelAction::Claim { owner, partition },
                    ModelAction::Read { owner, partition },
                    ModelAction::Look { owner, partition },
                ]);
            }
            actions.extend(
                [PartitionChoice::First, PartitionChoice::Second, PartitionChoice::Both]
                    .map(|which| ModelAction::Begin { owner, which }),
            );
            actions.extend([
                ModelAction::Gather { owner },
                ModelAction::Transact { owner },
                ModelAction::Withdraw { owner },
                ModelAction::Settle { owner },
                ModelAction::Wake { owner },
                ModelAction::NoticeLoss { owner },
                ModelAction::Overdue { owner },
                ModelAction::DrainOverdue { owner },
            ]);
            if scenario.is_slow {
                actions.extend(Channel::ALL.map(|line| ModelAction::Deliver { owner, line }));
            }
            actions
                .extend((0..self.owners[owner].late.len()).map(|late| ModelAction::Arrive { owner, late }));
        }

        actions.extend((0..PARTITIONS).map(|partition| ModelAction::Start { partition }));
        for open in 0..self.open.len() {
            actions.extend([true, false].map(|commits| ModelAction::End { open, commits }));
        }
        actions
            .extend((0..self.abandoned_claims.len()).map(|abandoned| ModelAction::LateClaim { abandoned }));

        if self.budget > 0 {
            scenario
                .faults
                .iter()
                .for_each(|kind| actions.extend(kind.all().into_iter().map(ModelAction::Fault)));
        }
    }

    /// Returns the state after an action, or `None` if the action is not possible now.
    pub(super) fn next(&self, scenario: &Scenario, action: ModelAction) -> Option<Self> {
        if !self.may(scenario, action) {
            return None;
        }
        let mut next = self.clone();
        let before =
            (scenario.faults.contains(&FaultKind::Failover) && self.budget > 0).then(|| self.stored.clone());
        match action {
            ModelAction::Fault(fault) => {
                next.budget -= 1;
                next.inject(scenario, fault)?;
            }
            step => next.step(scenario, step)?,
        }
        if next.budget == 0 {
            next.past.clear();
        } else if let Some(before) = before.filter(|before| before.twin.rows != next.stored.twin.rows)
            && !matches!(action, ModelAction::Fault(InjectedFault::Failover { .. }))
        {
            next.past.push(before);
            if next.past.len() > scenario.failover_max {
                next.past.remove(0);
            }
        }
        next.normalize_numbers(scenario.epochs_matter(next.budget));
        Some(next)
    }

    /// Checks the preconditions of an action that can be tested without copying the state.
    pub(super) fn may(&self, scenario: &Scenario, action: ModelAction) -> bool {
        let is_free = |partition: usize| !self.stored.twin.is_locked(&place(partition));

        match action {
            ModelAction::Assign { partition, owner } => {
                self.group[partition].is_none()
                    && !self.unnoticed_losses[owner][partition]
                    && self.owners[owner].consumer.revoking.is_none()
            }
            ModelAction::Claim { owner, partition } => {
                self.owners[owner].claims[partition].is_some() && is_free(partition)
            }
            ModelAction::Begin { owner, which } => {
                let idle = &self.owners[owner];
                idle.writer.is_idle()
                    && idle.gathering.iter().all(Option::is_none)
                    && which
                        .partitions()
                        .iter()
                        .all(|partition| self.is_readable(scenario, owner, *partition))
            }
            ModelAction::Read { owner, partition } => {
                let busy = &self.owners[owner];
                scenario.reads_ahead
                    && !busy.writer.is_idle()
                    && busy.gathering[partition].is_none()
                    && self.is_readable(scenario, owner, partition)
            }
            ModelAction::Gather { owner } => {
                let owner = &self.owners[owner];
                owner.writer.is_idle() && owner.gathering.iter().any(Option::is_some)
            }
            ModelAction::Transact { owner } => self.owners[owner].flight.is_some(),
            ModelAction::Withdraw { owner } => {
                self.owners[owner].flight.as_ref().is_some_and(|flight| flight.withdrawn)
            }
            ModelAction::Settle { owner } => self.owners[owner].settle.is_some(),
            ModelAction::Wake { owner } => self.owners[owner].waiting,
            ModelAction::Look { owner, partition } => self.is_news(owner, partition),
            ModelAction::Deliver { owner, line } => !self.owners[owner].channels.is_empty(line),
            ModelAction::End { .. } | ModelAction::Arrive { .. } => true,
            ModelAction::LateClaim { abandoned } => is_free(self.abandoned_claims[abandoned].1),
            ModelAction::NoticeLoss { owner } => self.unnoticed_losses[owner].contains(&true),
            ModelAction::Overdue { owner } => self.owners[owner].consumer.revoking.is_some(),
            ModelAction::DrainOverdue { owner } => self.owners[owner].is_ending,
            ModelAction::Start { partition } => {
                is_free(partition) && self.stored.twin.topic_id(&place(partition)) != Some(TOPICS[self.topic])
            }
            ModelAction::Fault(fault) => self.can_inject(fault),
        }
    }

    pub(super) fn offset(&self, partition: usize) -> i64 {
        self.stored.twin.row(&place(partition)).unwrap().offset
    }

    pub(super) fn is_readable(&self, scenario: &Scenario, owner: usize, partition: usize) -> bool {
        self.owners[owner].consumer.fetching[partition].is_some_and(|next| next < end(scenario, partition))
    }

    /// Returns whether `supervisor/watchers/outside_changes.rs` would detect an external change to this row.
    pub(super) fn is_news(&self, owner: usize, partition: usize) -> bool {
        let place = place(partition);
        let Some(known) = self.owners[owner].machine.get(&place) else { return false };
        let Some(row) = self.stored.twin.look(&place) else { return false };
        let went_back = known.stored.is_some_and(|stored| row.offset < stored);
        known.is_settled() && (known.seen_fence != Some(row.fence) || went_back)
    }

    /// Returns whether every record below the stored offset is in the target exactly once, and no later
    /// record is.
    pub(super) fn is_exact(&self, scenario: &Scenario) -> bool {
        (0..PARTITIONS).all(|partition| {
            let stands = self.offset(partition);
            let mut counts = (0_i64..).zip(&self.stored.table[partition]);
            counts.all(|(offset, count)| {
                symbol_at(scenario, partition, offset) == b'.' || *count == i8::from(offset < stands)
            })
        })
    }

    /// Returns whether every partition is stored up to its end or up to a bad record.
    pub(super) fn is_done(&self, scenario: &Scenario) -> bool {
        (0..PARTITIONS).all(|partition| {
            let stands = self.offset(partition);
            let is_this = self.stored.twin.topic_id(&place(partition)) == Some(TOPICS[self.topic]);
            is_this && (stands == end(scenario, partition) || symbol_at(scenario, partition, stands) == b'b')
        })
    }
}
