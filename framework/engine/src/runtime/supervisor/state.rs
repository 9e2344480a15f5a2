//! The state machine of the partitions that the consumer group assigns to this process.
//!
//! It uses no clock, I/O or randomness. Invariants:
//! - A partition is assigned only at the offset that its latest claim returned, and only after its writer has
//!   acknowledged the hand-over.
//! - The results of older claims are dropped.
//! - A revoke is answered when all its writers have released their partitions, or when the event loop reports
//!   that it is overdue.

mod words;
pub(crate) use words::{Effect, Event, Halt, HaltState, Life, Start, Then};

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::clients::kafka::{ClaimNumber, Tenure};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::store::Fence;
use crate::runtime::writer::{Break, Gone};

/// A partition whose queue delivers errors instead of records is retried for this long without progress
/// before it stops.
const NO_PROGRESS_MAX: Duration = Duration::from_secs(600);
/// A partition that is fenced more often than this within a minute has two owners, and stops.
const FENCED_MAX: usize = 10;
const FENCED_WITHIN: Duration = Duration::from_secs(60);

/// Returns the state of one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Partition {
    pub(crate) life: Life,
    pub(crate) claim: ClaimNumber,
    /// The group assignment under which the partition is here. The consumer refuses to start it under an
    /// earlier one.
    tenure: Tenure,
    /// The number of failures since the last committed transaction, which determines the back-off.
    attempts: u32,
    /// Whether the partition has failed, and so gets transactions of its own until one commits.
    alone: bool,
    /// The last fence that was known to be ours.
    pub(crate) fence: Option<Fence>,
    /// The last fence that the row was known to have, whether ours or not. It is `None` if there is no row or
    /// it was never read. Any other fence shows that somebody else changed the row.
    pub(crate) seen: Option<Fence>,
    /// The last known stored offset.
    pub(crate) stored: Option<i64>,
    /// The offset at which the latest claim started.
    started: Option<i64>,
    /// The offset of a record that bypassed its writer. The next claim must find the stored offset at or
    /// below it.
    stray: Option<i64>,
    /// The offset at which the log was truncated. The next claim must find the stored offset at or below it.
    intact: Option<i64>,
    /// Since when the partition's queue has delivered errors instead of records, without progress.
    broken_since: Option<Duration>,
    /// The recent times at which a transaction failed because the row was not ours.
    fenced: Vec<Duration>,
    /// The last other process that owned the row, for use in messages.
    other: Option<String>,
}

/// What a claim found out about an offset row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Found {
    /// The row does not exist.
    NoRow,
    /// The row has another identity, and was not changed.
    Others(Option<Fence>),
    /// The row is ours, and has this offset.
    Mine { fence: Fence, offset: i64 },
}

impl Partition {
    /// Returns the label value for the metric `oncesink_partition_state`.
    pub(crate) fn state(&self) -> &'static str {
        match &self.life {
            Life::Running { .. } => "running",
            Life::Halted(Halt { state: HaltState::Stopped | HaltState::Flooded, .. }) => "stopped",
            Life::Halted(Halt { state: HaltState::Refused, .. }) => "refused",
            Life::Halted(Halt { state: HaltState::Paused, .. }) => "paused",
            _ if self.alone => "blocked",
            _ => "claiming",
        }
    }

    /// Returns whether the partition is running or halted, rather than between two states.
    pub(crate) fn is_settled(&self) -> bool {
        matches!(self.life, Life::Running { .. } | Life::Halted(_))
    }

    /// Returns whether the partition is halted, and waits for an operator.
    pub(crate) fn is_halted(&self) -> bool {
        matches!(self.life, Life::Halted(_))
    }

    /// Returns whether the partition is being released, because it was revoked or the sink is ending.
    pub(crate) fn is_leaving(&self) -> bool {
        matches!(self.life, Life::Leaving { .. })
    }

    /// Returns the writer that has the partition, including one that has been asked to release it.
    fn held_by(&self) -> Option<usize> {
        match self.life {
            Life::Releasing { writer, .. } | Life::Leaving { writer } => Some(writer),
            _ => self.writer(),
        }
    }

    /// Returns a halt if an earlier truncation or bypassed record means that the partition must not continue
    /// at the `stored` offset.
    fn impossible(&mut self, stored: i64) -> Option<Halt> {
        let intact = self.intact.take().filter(|intact| *intact < stored);
        let stray = self.stray.take().filter(|offset| *offset < stored);
        if let Some(from) = intact {
            return Some(Halt::truncated(Some(Interval { from, to: stored })));
        }
        stray.map(|offset| {
            Halt::in_place(format!(
                "the record at offset {offset} bypassed its writer and may be missing from the target; \
                 check for it, and reset to {offset} if it is missing"
            ))
        })
    }

    /// Returns the writer that has the partition and has not been asked to release it.
    pub(crate) fn writer(&self) -> Option<usize> {
        match self.life {
            Life::HandingOver { writer, .. } | Life::Positioning { writer } | Life::Running { writer } => {
                Some(writer)
            }
            _ => None,
        }
    }
}

/// The state machine of all partitions that are assigned to a sink in this process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Partitions {
    map: BTreeMap<TopicPartition, Partition>,
    writers: usize,
    last_claim: u64,
    revoking: Option<Revoke>,
    ending: bool,
    now: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Revoke {
    places: Vec<TopicPartition>,
    waiting: BTreeSet<TopicPartition>,
}

impl Partitions {
    /// Creates a state machine without partitions, for this number of writers.
    pub(crate) fn new(writers: usize) -> Self {
        Self { writers, ..Self::default() }
    }

    /// Iterates over the partitions that the group has assigned to this process.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&TopicPartition, &Partition)> {
        self.map.iter()
    }

    /// One partition.
    pub(crate) fn get(&self, place: &TopicPartition) -> Option<&Partition> {
        self.map.get(place)
    }

    /// Records what a claim found, whether or not the partition can run. Later reads of the row are compared
    /// with it, and only a row that is ours may be written.
    pub(crate) fn learn(&mut self, place: &TopicPartition, claim: ClaimNumber, found: Found) {
        let Some(partition) = self.current(place, claim) else { return };
        match found {
            Found::Mine { fence, offset } => {
                if partition.stored != Some(offset) {
                    partition.broken_since = None;
                }
                (partition.fence, partition.seen) = (Some(fence), Some(fence));
                partition.stored = Some(offset);
            }
            Found::Others(fence) => (partition.seen, partition.stored) = (fence, None),
            Found::NoRow => (partition.seen, partition.stored) = (None, None),
        }
    }

    /// Records the other process that owned the row before this claim.
    pub(crate) fn name_other(&mut self, place: &TopicPartition, other: Option<&str>) {
        if let (Some(partition), Some(other)) = (self.map.get_mut(place), other) {
            partition.other = Some(other.to_owned());
        }
    }

    /// Returns whether a claim is still the partition's latest.
    pub(crate) fn is_current(&self, place: &TopicPartition, claim: ClaimNumber) -> bool {
        self.map.get(place).is_some_and(|partition| partition.claim == claim)
    }

    /// Applies an event, and returns the effects that the event loop must carry out.
    pub(crate) fn step(&mut self, event: Event) -> Vec<Effect> {
        let mut effects = Vec::new();
        match event {
            Event::Assigned { places, tenure } => self.assigned(places, tenure, &mut effects),
            Event::Revoked(places) => self.revoked(places, &mut effects),
            Event::Lost(places) => self.lost(&places, &mut effects),
            Event::ClientLost => {
                let all: Vec<TopicPartition> = self.map.keys().cloned().collect();
                self.lost(&all, &mut effects);
                self.revoking = None;
            }
            Event::RevokeOverdue => self.answer_revoke(&mut effects),
            Event::Claimed { place, claim, fence, start } => {
                self.claimed(place, claim, fence, start, &mut effects)
            }
            Event::ClaimHalted { place, claim, halt } => {
                if let Some(partition) = self.current(&place, claim)
                    && partition.life == Life::Claiming
                {
                    if halt.state == HaltState::Paused {
                        // The pause fenced this process. That is no sign of a second owner.
                        partition.fenced.clear();
                    }
                    partition.life = Life::Halted(halt.clone());
                    effects.push(Effect::Halted { place, halt });
                }
            }
            Event::HandedOver { place, claim } => {
                if let Some(partition) = self.current(&place, claim)
                    && let Life::HandingOver { writer, start } = partition.life
                {
                    partition.life = Life::Positioning { writer };
                    let tenure = partition.tenure;
                    effects.push(Effect::Assign { writer, place, tenure, claim, start });
                }
            }
            Event::Positioned { place, claim } => {
                if let Some(partition) = self.current(&place, claim)
                    && let Life::Positioning { writer } = partition.life
                {
                    partition.life = Life::Running { writer };
                }
            }
            Event::NotPositioned { place, claim } => {
                if let Some(partition) = self.current(&place, claim) {
                    partition.attempts = partition.attempts.saturating_add(1);
                    self.take_out(&place, Then::Claim, &mut effects);
                }
            }
            Event::Released { place, claim } => self.released(&place, claim, &mut effects),
            Event::Unassigned(places) => self.unassigned(places, &mut effects),
            Event::Stored { place, claim, offset, fence } => {
                if let Some(partition) = self.current(&place, claim) {
                    (partition.attempts, partition.alone, partition.broken_since) = (0, false, None);
                    (partition.stored, partition.fence) = (Some(offset), Some(fence));
                    partition.seen = Some(fence);
                }
            }
            Event::Refenced { place, claim, fence } => {
                if let Some(partition) = self.current(&place, claim) {
                    (partition.fence, partition.seen) = (Some(fence), Some(fence));
                }
            }
            Event::Gone { place, claim, why } => self.gone(&place, claim, why, &mut effects),
            Event::Stray { place, offset } => self.stray(&place, offset, &mut effects),
            Event::OutsideWord(place) => self.take_out(&place, Then::Claim, &mut effects),
            Event::Halt { place, halt } => self.take_out(&place, Then::Halt(halt), &mut effects),
            Event::Tick(now) => self.tick(now, &mut effects),
            Event::Shutdown => self.shutdown(&mut effects),
            Event::DrainOverdue => {
                for (place, partition) in &self.map {
                    if let Life::Leaving { writer } = partition.life {
                        let claim = partition.claim;
                        effects.push(Effect::Release { writer, place: place.clone(), claim, finish: false });
                    }
                }
            }
        }
        effects
    }

    fn current(&mut self, place: &TopicPartition, claim: ClaimNumber) -> Option<&mut Partition> {
        self.map.get_mut(place).filter(|partition| partition.claim == claim)
    }

    fn assigned(&mut self, places: Vec<TopicPartition>, tenure: Tenure, effects: &mut Vec<Effect>) {
        if self.ending {
            return;
        }
        for place in places {
            if let Some(partition) = self.map.get_mut(&place) {
                partition.tenure = tenure;
                self.take_out(&place, Then::Claim, effects);
                continue;
            }
            let claim = self.next_claim();
            let partition = Partition {
                life: Life::Claiming,
                claim,
                tenure,
                attempts: 0,
                alone: false,
                fence: None,
                seen: None,
                stored: None,
                started: None,
                stray: None,
                intact: None,
                broken_since: None,
                fenced: Vec::new(),
                other: None,
            };
            self.map.insert(place.clone(), partition);
            effects.push(Effect::Claim { place, claim, attempts: 0 });
        }
    }

    fn next_claim(&mut self) -> ClaimNumber {
        self.last_claim += 1;
        ClaimNumber(self.last_claim)
    }

    fn revoked(&mut self, places: Vec<TopicPartition>, effects: &mut Vec<Effect>) {
        let mut waiting = BTreeSet::new();
        for place in &places {
            let Some(partition) = self.map.get_mut(place) else { continue };
            // The release is also sent during a shutdown, so that the writer stops waiting for its
            // transaction to finish.
            let told = matches!(partition.life, Life::Releasing { .. });
            if let Some(writer) = partition.held_by().filter(|_| !told) {
                let claim = partition.claim;
                effects.push(Effect::Release { writer, place: place.clone(), claim, finish: false });
            }
            match partition.held_by() {
                Some(writer) => {
                    partition.life = Life::Leaving { writer };
                    waiting.insert(place.clone());
                }
                None => {
                    self.map.remove(place);
                }
            }
        }
        self.revoking = Some(Revoke { places, waiting });
        effects.push(Effect::AwaitRevoke);
        self.answer_when_let_go(effects);
    }

    fn answer_when_let_go(&mut self, effects: &mut Vec<Effect>) {
        if self.revoking.as_ref().is_some_and(|revoke| revoke.waiting.is_empty()) {
            self.answer_revoke(effects);
        }
    }

    fn answer_revoke(&mut self, effects: &mut Vec<Effect>) {
        let Some(revoke) = self.revoking.take() else { return };
        for place in &revoke.waiting {
            self.map.remove(place);
        }
        effects.push(Effect::AnswerRevoke { places: revoke.places });
        self.drained_when_empty(effects);
    }

    fn lost(&mut self, places: &[TopicPartition], effects: &mut Vec<Effect>) {
        for place in places {
            let Some(partition) = self.map.remove(place) else { continue };
            if let Some(writer) = partition.writer() {
                let claim = partition.claim;
                effects.push(Effect::Release { writer, place: place.clone(), claim, finish: false });
            }
        }
        self.drained_when_empty(effects);
    }

    fn claimed(
        &mut self,
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: Start,
        effects: &mut Vec<Effect>,
    ) {
        self.learn(&place, claim, Found::Mine { fence, offset: start.offset });
        let writer = self.least_loaded();
        let Some(partition) = self.current(&place, claim) else { return };
        if partition.life != Life::Claiming {
            return;
        }
        partition.started = Some(start.offset);
        if let Some(halt) = partition.impossible(start.offset) {
            partition.life = Life::Halted(halt.clone());
            effects.push(Effect::Halted { place, halt });
            return;
        }
        partition.life = Life::HandingOver { writer, start };
        let alone = partition.alone;
        effects.push(Effect::HandOver { writer, place, claim, fence, start, alone });
    }

    /// Claims a partition again after a record bypassed its writer, so that the record is read again. A
    /// record below the claim's start is left over from an earlier claim, and is ignored.
    fn stray(&mut self, place: &TopicPartition, offset: i64, effects: &mut Vec<Effect>) {
        let Some(partition) = self.map.get_mut(place) else { return };
        if partition.started.is_none_or(|started| offset < started) {
            return;
        }
        partition.stray = Some(partition.stray.map_or(offset, |known| known.min(offset)));
        self.take_out(place, Then::Claim, effects);
    }

    fn least_loaded(&self) -> usize {
        let mut loads = vec![0_usize; self.writers.max(1)];
        for writer in self.map.values().filter_map(Partition::writer) {
            if let Some(load) = loads.get_mut(writer) {
                *load += 1;
            }
        }
        loads.iter().enumerate().min_by_key(|(_, load)| **load).map_or(0, |(writer, _)| writer)
    }

    fn released(&mut self, place: &TopicPartition, claim: ClaimNumber, effects: &mut Vec<Effect>) {
        let Some(partition) = self.current(place, claim) else { return };
        match &partition.life {
            Life::Releasing { then, .. } => {
                partition.life = Life::Unassigning { then: then.clone() };
                effects.push(Effect::Unassign { place: place.clone() });
            }
            Life::Leaving { .. } => {
                self.map.remove(place);
                if let Some(revoke) = &mut self.revoking {
                    revoke.waiting.remove(place);
                }
                self.answer_when_let_go(effects);
                self.drained_when_empty(effects);
            }
            _ => {}
        }
    }

    fn unassigned(&mut self, places: Vec<TopicPartition>, effects: &mut Vec<Effect>) {
        for place in places {
            let claim = ClaimNumber(self.last_claim + 1);
            let Some(partition) = self.map.get_mut(&place) else { continue };
            let Life::Unassigning { then } = &partition.life else { continue };
            match then.clone() {
                Then::Claim => {
                    (partition.life, partition.claim) = (Life::Claiming, claim);
                    let attempts = partition.attempts;
                    self.last_claim += 1;
                    effects.push(Effect::Claim { place, claim, attempts });
                }
                Then::Halt(halt) => {
                    partition.life = Life::Halted(halt.clone());
                    effects.push(Effect::Halted { place, halt });
                }
            }
        }
    }

    fn gone(&mut self, place: &TopicPartition, claim: ClaimNumber, why: Gone, effects: &mut Vec<Effect>) {
        let now = self.now;
        let Some(partition) = self.current(place, claim) else { return };
        partition.attempts = partition.attempts.saturating_add(1);
        if matches!(why, Gone::Broken(_)) {
            partition.broken_since.get_or_insert(now);
        }
        let then = match why {
            Gone::NotMine => {
                partition.fenced.retain(|at| now.saturating_sub(*at) < FENCED_WITHIN);
                partition.fenced.push(now);
                if partition.fenced.len() > FENCED_MAX {
                    partition.fenced.clear();
                    let other = partition.other.as_deref().unwrap_or("another process");
                    Then::Halt(Halt::in_place(format!(
                        "fenced more than {FENCED_MAX} times within a minute, by {other}: two processes are \
                         competing for this partition"
                    )))
                } else {
                    Then::Claim
                }
            }
            Gone::Contended => Then::Claim,
            Gone::Rewound { .. } | Gone::Odd { .. } => {
                // The change has already been reported, so the next claim must not report it again.
                partition.stored = None;
                Then::Claim
            }
            Gone::Sick | Gone::Orphan { .. } | Gone::Waiting { .. } => {
                partition.alone = true;
                Then::Claim
            }
            Gone::Broken(Break::OutOfRange | Break::Error) => Then::Claim,
            // The next claim finds out whether any truncated records were stored. If they were only read, the
            // partition continues.
            Gone::Broken(Break::Truncated { intact: Some(intact) }) => {
                partition.intact = Some(intact);
                Then::Claim
            }
            Gone::Broken(Break::Missing { from, to }) => Then::Halt(Halt::in_place(format!(
                "because of a bug in oncesink, records between offsets {from} and {to} were read but did \
                 not reach the database, so nothing from {from} on is written. A restart reads them again \
                 from the stored offset; please report this bug"
            ))),
            Gone::Broken(Break::Truncated { intact: None }) => Then::Halt(Halt::truncated(None)),
            Gone::Flooded { bad, records } => Then::Halt(Halt::flooded(&bad, records)),
            Gone::Stopped { bad, leader_epoch } => Then::Halt(Halt::at_bad_record(bad.message, leader_epoch)),
        };
        self.take_out(place, then, effects);
    }

    /// Advances the time, and stops the partitions that have been retried for too long without progress.
    fn tick(&mut self, now: Duration, effects: &mut Vec<Effect>) {
        self.now = now;
        let overdue = |since: Duration| now.saturating_sub(since) >= NO_PROGRESS_MAX;
        let stuck: Vec<TopicPartition> = self
            .map
            .iter_mut()
            .filter(|(_, partition)| partition.broken_since.is_some_and(overdue))
            .map(|(place, partition)| {
                partition.broken_since = None;
                place.clone()
            })
            .collect();
        for place in stuck {
            let at = self.map.get(&place).and_then(|partition| partition.stored);
            let at = at.map_or_else(|| "its stored offset".to_owned(), |offset| format!("offset {offset}"));
            let halt = Halt::in_place(format!(
                "nothing could be read at {at} for {} minutes: the broker returns something other than \
                 records there, such as a corrupt batch. To skip it, reset to a later offset",
                NO_PROGRESS_MAX.as_secs() / 60
            ));
            self.take_out(&place, Then::Halt(halt), effects);
        }
    }

    /// Releases a partition from its writer, unassigns it, and then claims or halts it as `then` says.
    fn take_out(&mut self, place: &TopicPartition, then: Then, effects: &mut Vec<Effect>) {
        let claim = ClaimNumber(self.last_claim + 1);
        let Some(partition) = self.map.get_mut(place) else { return };
        match &mut partition.life {
            Life::HandingOver { writer, .. } | Life::Positioning { writer } | Life::Running { writer } => {
                let writer = *writer;
                partition.life = Life::Releasing { writer, then };
                let claim = partition.claim;
                effects.push(Effect::Release { writer, place: place.clone(), claim, finish: false });
            }
            Life::Releasing { then: after, .. } | Life::Unassigning { then: after } => {
                // A halt overrides an earlier decision to claim again, but not the other way round.
                if matches!(then, Then::Halt(_)) {
                    *after = then;
                }
            }
            Life::Claiming | Life::Halted(_) => match then {
                Then::Claim if partition.life == Life::Claiming => {}
                Then::Claim => {
                    (partition.life, partition.claim) = (Life::Claiming, claim);
                    self.last_claim += 1;
                    effects.push(Effect::Claim { place: place.clone(), claim, attempts: 0 });
                }
                Then::Halt(halt) => {
                    let known = matches!(&partition.life, Life::Halted(already) if *already == halt);
                    if partition.life == Life::Claiming {
                        // Invalidate the running claim. Its result could hide a later change by an operator,
                        // and then nothing would end the halt.
                        partition.claim = claim;
                        self.last_claim += 1;
                    }
                    partition.life = Life::Halted(halt.clone());
                    if !known {
                        effects.push(Effect::Halted { place: place.clone(), halt });
                    }
                }
            },
            Life::Leaving { .. } => {}
        }
    }

    fn shutdown(&mut self, effects: &mut Vec<Effect>) {
        self.ending = true;
        self.map.retain(|place, partition| {
            if let Some(writer) = partition.writer() {
                let claim = partition.claim;
                effects.push(Effect::Release { writer, place: place.clone(), claim, finish: true });
            }
            let held_by = partition.held_by();
            if let Some(writer) = held_by {
                partition.life = Life::Leaving { writer };
            }
            held_by.is_some()
        });
        self.drained_when_empty(effects);
    }

    fn drained_when_empty(&self, effects: &mut Vec<Effect>) {
        if self.ending && self.map.is_empty() && !effects.contains(&Effect::Drained) {
            effects.push(Effect::Drained);
        }
    }
}

#[cfg(test)]
mod numbers;
#[cfg(test)]
mod tests;
