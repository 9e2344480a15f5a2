//! The whole modelled system: the processes, the consumer group, the log, and the database with its open
//! transactions.
//!
//! Invariant of the model: a step is something that the product could do next, a fault uses one unit of the
//! run's budget, and nothing else changes a state.

use std::sync::OnceLock;

use super::action::{Action, Fault, Which};
use super::consumer::Line;
use super::owner::Owner;
use super::scenarios::{Kind, Scene};
use super::store::{Transaction, Twin};
use super::{OWNERS, PARTITIONS, Places, place};
use crate::model::store::{Identity, Step, TopicIdentity, Wanted};

/// The committed state of the modelled database.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Stored {
    pub(super) twin: Twin,
    /// How many times each record is in the target, adjusted for resets, skips and retention. It must be 1
    /// below the stored offset and 0 from there on.
    pub(super) table: Places<Vec<i8>>,
    /// The process that claimed each row last.
    pub(super) claimant: Places<Option<usize>>,
    /// Whether each process's commit in doubt has been applied.
    pub(super) applied: [bool; OWNERS],
}

/// An open transaction whose client has disconnected.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Open {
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
pub(super) struct World {
    pub(super) stored: Stored,
    /// The earlier states of the database, oldest first. A failover can restore one of them.
    pub(super) past: Vec<Stored>,
    pub(super) open: Vec<Open>,
    /// The abandoned claims that are still on their way to the database.
    pub(super) ghosts: Vec<(usize, usize)>,
    pub(super) owners: [Owner; OWNERS],
    /// The process to which the group has assigned each partition.
    pub(super) group: Places<Option<usize>>,
    /// The partitions that each process has lost without knowing it yet.
    pub(super) unheard: [Places<bool>; OWNERS],
    pub(super) log_start: Places<i64>,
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

pub(super) fn end(scene: &Scene, partition: usize) -> i64 {
    scene.log[partition].len() as i64
}

/// Returns the log's symbol at an offset, which stands for a record, a bad record or no record.
pub(super) fn what(scene: &Scene, partition: usize, offset: i64) -> u8 {
    scene.log[partition].as_bytes()[usize::try_from(offset).unwrap()]
}

impl World {
    /// Creates the initial state, in which both partitions are claimed and running.
    pub(super) fn new(scene: &Scene) -> Self {
        let mut twin = Twin::registered(identity(0), &wanted(0, 0).topic, PARTITIONS, 0);
        (twin.dull, twin.flaws) = (scene.dull_tokens, scene.flaws);
        let table = [0, 1].map(|partition| vec![0; scene.log[partition].len()]);
        let mut world = Self {
            stored: Stored { twin, table, claimant: [None; PARTITIONS], applied: [false; OWNERS] },
            past: Vec::new(),
            open: Vec::new(),
            ghosts: Vec::new(),
            owners: [Owner::new(false), Owner::new(false)],
            group: [None; PARTITIONS],
            unheard: [[false; PARTITIONS]; OWNERS],
            log_start: [0; PARTITIONS],
            topic: 0,
            budget: scene.budget,
            wrong: None,
        };
        for partition in 0..PARTITIONS {
            let owner = if scene.spread { partition } else { 0 };
            for action in [Action::Give { partition, owner }, Action::Claim { owner, partition }] {
                world = world.next(scene, action).unwrap();
            }
        }
        world.owners.iter_mut().for_each(|owner| owner.is_slow = scene.is_slow);
        world
    }

    /// Lists the candidate actions. [`World::next`] decides whether each is possible.
    ///
    /// An unassigned partition is assigned before anything else happens, unless a revoke or a loss is still
    /// pending. This loses no behaviour, because the claim that follows can be delayed arbitrarily.
    pub(super) fn actions(&self, scene: &Scene, actions: &mut Vec<Action>) {
        let unheard = self.unheard.as_flattened().contains(&true);
        let revoking = self.owners.iter().any(|owner| owner.consumer.revoking.is_some());
        if let (Some(partition), false) = (self.group.iter().position(Option::is_none), unheard || revoking) {
            return actions.extend((0..OWNERS).map(|owner| Action::Give { partition, owner }));
        }
        for owner in 0..OWNERS {
            for partition in 0..PARTITIONS {
                actions.extend([
                    Action::Give { partition, owner },
                    Action::Claim { owner, partition },
                    Action::Read { owner, partition },
                    Action::Look { owner, partition },
                ]);
            }
            actions.extend(
                [Which::First, Which::Second, Which::Both].map(|which| Action::Begin { owner, which }),
            );
            actions.extend([
                Action::Gather { owner },
                Action::Transact { owner },
                Action::Withdraw { owner },
                Action::Settle { owner },
                Action::Wake { owner },
                Action::Hear { owner },
                Action::Overdue { owner },
                Action::DrainOverdue { owner },
            ]);
            if scene.is_slow {
                actions.extend(Line::ALL.map(|line| Action::Deliver { owner, line }));
            }
            actions.extend((0..self.owners[owner].late.len()).map(|late| Action::Arrive { owner, late }));
        }
        actions.extend((0..PARTITIONS).map(|partition| Action::Start { partition }));
        for open in 0..self.open.len() {
            actions.extend([true, false].map(|commits| Action::End { open, commits }));
        }
        actions.extend((0..self.ghosts.len()).map(|ghost| Action::Haunt { ghost }));
        if self.budget > 0 {
            scene.faults.iter().for_each(|kind| actions.extend(kind.all().into_iter().map(Action::Fault)));
        }
    }

    /// Returns the state after an action, or `None` if the action is not possible now.
    pub(super) fn next(&self, scene: &Scene, action: Action) -> Option<Self> {
        if !self.may(scene, action) {
            return None;
        }
        let mut next = self.clone();
        let before = (scene.faults.contains(&Kind::Failover) && self.budget > 0).then(|| self.stored.clone());
        match action {
            Action::Fault(fault) => {
                next.budget -= 1;
                next.suffer(scene, fault)?;
            }
            step => next.step(scene, step)?,
        }
        if next.budget == 0 {
            next.past.clear();
        } else if let Some(before) = before.filter(|before| before.twin.rows != next.stored.twin.rows)
            && !matches!(action, Action::Fault(Fault::Failover { .. }))
        {
            next.past.push(before);
            if next.past.len() > scene.failover_max {
                next.past.remove(0);
            }
        }
        next.make_small(scene.epochs_matter(next.budget));
        Some(next)
    }

    /// Checks the preconditions of an action that can be tested without copying the state.
    pub(super) fn may(&self, scene: &Scene, action: Action) -> bool {
        let is_free = |partition: usize| !self.stored.twin.is_locked(&place(partition));
        match action {
            Action::Give { partition, owner } => {
                self.group[partition].is_none()
                    && !self.unheard[owner][partition]
                    && self.owners[owner].consumer.revoking.is_none()
            }
            Action::Claim { owner, partition } => {
                self.owners[owner].claims[partition].is_some() && is_free(partition)
            }
            Action::Begin { owner, which } => {
                let idle = &self.owners[owner];
                idle.writer.is_idle()
                    && idle.gathering.iter().all(Option::is_none)
                    && which.partitions().iter().all(|partition| self.is_readable(scene, owner, *partition))
            }
            Action::Read { owner, partition } => {
                let busy = &self.owners[owner];
                scene.reads_ahead
                    && !busy.writer.is_idle()
                    && busy.gathering[partition].is_none()
                    && self.is_readable(scene, owner, partition)
            }
            Action::Gather { owner } => {
                let owner = &self.owners[owner];
                owner.writer.is_idle() && owner.gathering.iter().any(Option::is_some)
            }
            Action::Transact { owner } => self.owners[owner].flight.is_some(),
            Action::Withdraw { owner } => {
                self.owners[owner].flight.as_ref().is_some_and(|flight| flight.withdrawn)
            }
            Action::Settle { owner } => self.owners[owner].settle.is_some(),
            Action::Wake { owner } => self.owners[owner].waiting,
            Action::Look { owner, partition } => self.is_news(owner, partition),
            Action::Deliver { owner, line } => !self.owners[owner].lines.is_empty(line),
            Action::End { .. } | Action::Arrive { .. } => true,
            Action::Haunt { ghost } => is_free(self.ghosts[ghost].1),
            Action::Hear { owner } => self.unheard[owner].contains(&true),
            Action::Overdue { owner } => self.owners[owner].consumer.revoking.is_some(),
            Action::DrainOverdue { owner } => self.owners[owner].is_ending,
            Action::Start { partition } => {
                is_free(partition) && self.stored.twin.topic_id(&place(partition)) != Some(TOPICS[self.topic])
            }
            Action::Fault(fault) => self.may_suffer(fault),
        }
    }

    pub(super) fn offset(&self, partition: usize) -> i64 {
        self.stored.twin.row(&place(partition)).unwrap().offset
    }

    pub(super) fn is_readable(&self, scene: &Scene, owner: usize, partition: usize) -> bool {
        self.owners[owner].consumer.fetching[partition].is_some_and(|next| next < end(scene, partition))
    }

    /// Returns whether `supervisor/watchers/outside_changes.rs` would detect an external change to this row.
    pub(super) fn is_news(&self, owner: usize, partition: usize) -> bool {
        let place = place(partition);
        let Some(known) = self.owners[owner].machine.get(&place) else { return false };
        let Some(row) = self.stored.twin.look(&place) else { return false };
        let went_back = known.stored.is_some_and(|stored| row.offset < stored);
        known.is_settled() && (known.seen != Some(row.fence) || went_back)
    }

    /// Returns whether every record below the stored offset is in the target exactly once, and no later
    /// record is.
    pub(super) fn is_exact(&self, scene: &Scene) -> bool {
        (0..PARTITIONS).all(|partition| {
            let stands = self.offset(partition);
            let mut counts = (0_i64..).zip(&self.stored.table[partition]);
            counts.all(|(offset, count)| {
                what(scene, partition, offset) == b'.' || *count == i8::from(offset < stands)
            })
        })
    }

    /// Returns whether every partition is stored up to its end or up to a bad record.
    pub(super) fn is_done(&self, scene: &Scene) -> bool {
        (0..PARTITIONS).all(|partition| {
            let stands = self.offset(partition);
            let is_this = self.stored.twin.topic_id(&place(partition)) == Some(TOPICS[self.topic]);
            is_this && (stands == end(scene, partition) || what(scene, partition, stands) == b'b')
        })
    }
}
