//! The life of a writer as a pure function: what it owns, what is in flight, and what an outcome means.
//!
//! Free of clocks, I/O and randomness: time, tokens and everything that happened come in as events. Invariants:
//! - a record is taken only by a partition that was handed over and was not taken away since, and only at or above its next offset;
//! - parts of one partition run in offset order, and nothing runs behind an undecided one;
//! - parts of one partition follow each other without a gap; one that does not is not run, and neither is what comes behind it;
//! - a record is passed over only with its part, written or set aside in it, and set aside only by a verdict on the record itself;
//! - an outcome counts only for the claim under which its part was run;
//! - a transaction in doubt is settled before anything of its partitions runs again.

mod bad;
use bad::Streak;
mod size_limit;
use size_limit::SizeLimit;
mod suspect;
mod transactions;
use transactions::{Held, PendingTransaction, split};
mod words;
pub(crate) use words::{
    BadDescription, Break, Effect, Event, Evidence, Finding, Gone, Phase, Report, SuspectError, Taken,
    Verdict,
};

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::batch::Part;
use crate::config::{BadRecordsMax, OnBadRecord};
use crate::error::Class;
use crate::kafka::ClaimNumber;
use crate::position::{Interval, after};
use crate::record::TopicPartition;
use crate::store::{Fence, Settled, Step};

/// How often a transaction may be found not applied before its parts are run apart.
const UNDONE_MAX: u32 = 3;
/// How often a transaction may run out of time before it is taken for too large; its halves are split at the first time.
const OVERDUE_MAX: u32 = 2;

/// What a writer knows of a partition that was handed over to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Intake {
    claim: ClaimNumber,
    fence: Fence,
    /// Next offset to take from the queue.
    next: i64,
    /// Where the last part ended that was put into a run: the next one begins there.
    gathered: i64,
    /// Runs in a transaction of its own until it has committed once: it was sick.
    alone: bool,
    /// Closed by an event that is no record: nothing is taken until it is handed over again.
    open: bool,
    /// Stored so far.
    stored: i64,
    /// Why it was closed, to be reported when everything taken before is stored.
    broken: Option<Break>,
    /// Records below this offset have waited for the rows that they refer to.
    waited: i64,
    /// The bad records at the end of what is stored.
    streak: Streak,
}

/// The state of one writer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct WriterState {
    /// What becomes of bad records.
    policy: OnBadRecord,
    /// From when on they are an outage.
    bad_records_max: Option<BadRecordsMax>,
    intakes: BTreeMap<TopicPartition, Intake>,
    queue: VecDeque<PendingTransaction>,
    phase: Phase,
    /// Releases to be acknowledged when the running transaction has ended.
    leaving: BTreeSet<(TopicPartition, ClaimNumber)>,
    size_limit: SizeLimit,
}

impl WriterState {
    /// A writer without partitions.
    pub(crate) fn new(policy: OnBadRecord) -> Self {
        Self { policy, ..Self::default() }
    }

    /// The same, for which so many bad records are an outage.
    pub(crate) fn stopping_at(self, bad_records_max: Option<BadRecordsMax>) -> Self {
        Self { bad_records_max, ..self }
    }

    /// Whether nothing is in flight and nothing waits.
    pub(crate) fn is_idle(&self) -> bool {
        self.phase == Phase::Idle
    }

    /// Returns the number of records that a transaction may hold, if larger ones have failed.
    pub(crate) fn size_limit(&self) -> Option<usize> {
        self.size_limit.records()
    }

    /// The parts that run when the back-off is over, during one.
    pub(crate) fn backing_off(&self) -> Option<Vec<Part>> {
        let run = self.queue.front().filter(|_| self.phase == Phase::BackingOff)?;
        Some(run.held.iter().map(|held| held.part.clone()).collect())
    }

    /// Takes a record at `offset`, or not: answers the offset from which a slice that begins with it begins.
    pub(crate) fn take(&mut self, place: &TopicPartition, offset: i64) -> Taken {
        match self.intakes.get_mut(place) {
            Some(intake) if intake.open && offset >= intake.next => {
                let from = intake.next;
                intake.next = after(offset);
                Taken::From(from)
            }
            Some(intake) if intake.open => Taken::Below,
            _ => Taken::Unwanted,
        }
    }

    /// Under which claim records of the partition are taken now; none when they are not.
    pub(crate) fn claim(&self, place: &TopicPartition) -> Option<ClaimNumber> {
        self.intakes.get(place).filter(|intake| intake.open).map(|intake| intake.claim)
    }

    /// Passes over everything below `end`, an end of partition; answers like [`WriterState::take`].
    pub(crate) fn pass(&mut self, place: &TopicPartition, end: i64) -> Taken {
        match self.intakes.get_mut(place) {
            Some(intake) if intake.open && end > intake.next => {
                let from = intake.next;
                intake.next = end;
                Taken::From(from)
            }
            Some(intake) if intake.open => Taken::Below,
            _ => Taken::Unwanted,
        }
    }

    /// The whole state-by-event table.
    pub(crate) fn step(&mut self, event: Event) -> Vec<Effect> {
        let mut effects = Vec::new();
        match event {
            Event::HandedOver { place, claim, fence, start, alone, waited } => {
                effects.push(Effect::Discard { place: place.clone() });
                effects.push(Effect::AcknowledgeHandOver { place: place.clone(), claim });
                let (next, gathered, stored) = (start, start, start);
                let intake = Intake {
                    claim,
                    fence,
                    next,
                    gathered,
                    alone,
                    open: true,
                    stored,
                    broken: None,
                    waited,
                    streak: Streak::default(),
                };
                self.intakes.insert(place, intake);
            }
            Event::Released { place, claim, finish } => self.release(&place, claim, finish, &mut effects),
            Event::Broken { place, why } => self.broken(place, why, &mut effects),
            Event::Gathered { parts } => self.gathered(parts, &mut effects),
            Event::BackedOff if matches!(self.phase, Phase::BackingOff | Phase::SettleBackingOff) => {
                self.go_on(&mut effects);
            }
            // A wait that nobody waits for any more.
            Event::BackedOff => {}
            Event::Settled { verdicts } => self.settled(&verdicts, &mut effects),
            Event::SettleFailed => self.settle_failed(&mut effects),
            outcome => self.outcome(outcome, &mut effects),
        }
        effects
    }

    fn release(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        finish: bool,
        effects: &mut Vec<Effect>,
    ) {
        if self.intakes.get(place).is_some_and(|intake| intake.claim == claim) {
            self.intakes.remove(place);
            effects.push(Effect::Discard { place: place.clone() });
        }
        let mut in_transaction = false;
        for (index, run) in self.queue.iter_mut().enumerate() {
            let answer_pending = index == 0 && matches!(self.phase, Phase::Running | Phase::Settling);
            if !answer_pending {
                run.held.retain(|held| held.claim != claim || held.place() != place);
                continue;
            }
            // Kept until the answer, which comes in the order of the run.
            for held in run.held.iter_mut().filter(|held| held.claim == claim && held.place() == place) {
                held.released = true;
                in_transaction = self.phase == Phase::Running;
            }
        }
        if !in_transaction {
            // In doubt: the next owner's claim finds out.
            effects.push(Effect::AcknowledgeRelease { place: place.clone(), claim });
            return;
        }
        self.leaving.insert((place.clone(), claim));
        if !finish {
            effects.push(Effect::Withdraw);
        }
    }

    /// Intake ends here. Records that stand before a damaged batch are good, and are stored first: dropped with it, they would be read and dropped again for
    /// ever. Where the log itself is not what it was, what was read of it is dropped.
    fn broken(&mut self, place: TopicPartition, why: Break, effects: &mut Vec<Effect>) {
        if let Some(intake) = self.intakes.get_mut(&place).filter(|intake| intake.open) {
            intake.open = false;
            if why == Break::Error && intake.stored < intake.next {
                intake.broken = Some(why);
                return;
            }
            let claim = intake.claim;
            effects.push(Effect::Report(Report::Gone { place, claim, why: Gone::Broken(why) }));
        }
    }

    fn gathered(&mut self, parts: Vec<Part>, effects: &mut Vec<Effect>) {
        self.size_limit.begin_batch();
        let mut together = Vec::new();
        for part in parts {
            let Some(intake) = self.intakes.get_mut(part.topic_partition()) else { continue };
            let Intake { claim, fence, alone, waited, gathered, .. } = *intake;
            let Interval { from, to } = part.interval();
            intake.gathered = to;
            let held = Held { part, claim, fence, behind: None, waited, released: false };
            if from != gathered {
                self.give_up(held, Gone::Broken(Break::Missing { from: gathered, to: from }), effects);
                continue;
            }
            if alone {
                self.queue.push_back(PendingTransaction::of(vec![held]));
            } else {
                together.push(held);
            }
        }
        if !together.is_empty() {
            together.sort_by(|a, b| a.place().cmp(b.place()));
            self.queue.push_front(PendingTransaction::of(together));
        }
        self.go_on(effects);
    }

    /// Runs what stands in front.
    fn go_on(&mut self, effects: &mut Vec<Effect>) {
        while self.queue.front().is_some_and(|run| run.held.is_empty()) {
            // What was waited for, or was in doubt, has gone: the next run starts afresh.
            self.queue.pop_front();
            self.phase = Phase::Idle;
        }
        if self.phase != Phase::SettleBackingOff {
            self.apply_size_limit();
        }
        let Some(run) = self.queue.front() else {
            self.phase = Phase::Idle;
            return;
        };
        let steps = run.held.iter().map(Held::step).collect();
        if self.phase == Phase::SettleBackingOff {
            self.phase = Phase::Settling;
            effects.push(Effect::Settle { steps });
        } else {
            self.phase = Phase::Running;
            let parts = run.held.iter().map(|held| held.part.clone()).collect();
            effects.push(Effect::Run { parts, steps, suspected: run.reopened });
        }
    }

    /// Cuts the next transaction down to the size limit.
    fn apply_size_limit(&mut self) {
        let Some(limit) = self.size_limit.records() else { return };
        let Some(mut run) = self.queue.pop_front() else { return };
        let rest = run.split_off(limit);
        if rest.is_some() {
            // Larger transactions have failed before, so one timeout is enough to halve this one.
            run.overdue = run.overdue.max(OVERDUE_MAX - 1);
        }
        self.requeue(run, rest);
    }

    /// Puts a transaction at the front of the queue, followed by the rest that was split from it.
    fn requeue(&mut self, first: PendingTransaction, rest: Option<PendingTransaction>) {
        if let Some(rest) = rest {
            self.queue.push_front(rest);
        }
        self.queue.push_front(first);
    }

    fn outcome(&mut self, outcome: Event, effects: &mut Vec<Effect>) {
        if self.phase != Phase::Running {
            return;
        }
        let Some(mut run) = self.queue.pop_front() else { return };
        let committed = matches!(outcome, Event::Committed);
        self.acknowledge_leaving(effects);
        if committed {
            self.size_limit.committed(run.size());
            for held in run.held.drain(..) {
                self.stored(held, effects);
            }
            self.phase = Phase::Idle;
            return self.go_on(effects);
        }
        if let Event::NotMine { matched } = &outcome {
            let mut matched = matched.iter();
            let unmatched: Vec<Held> =
                run.held.extract_if(.., |_| !matched.next().copied().unwrap_or(false)).collect();
            for held in unmatched {
                self.give_up(held, Gone::NotMine, effects);
            }
        }
        let held = run.held.len();
        run.held.retain(|held| !held.released);
        let some_left = run.held.len() < held;
        self.phase = Phase::Idle;
        match outcome {
            Event::InDoubt => return self.in_doubt(run, effects),
            Event::Contended { locked } => {
                let contended: Vec<Held> =
                    run.held.extract_if(.., |held| locked.contains(held.place())).collect();
                let freed = contended.is_empty();
                for held in contended {
                    self.give_up(held, Gone::Contended, effects);
                }
                if freed {
                    return self.back_off(run, effects);
                }
                self.queue.push_front(run);
            }
            Event::Suspect(_) if some_left => self.queue.push_front(run),
            Event::Suspect(error) => return self.suspect(run, error, effects),
            // An examination that was withdrawn has not seen all records.
            Event::Examined { .. } if some_left => self.queue.push_front(run),
            Event::Examined { findings } => {
                self.queue.push_front(PendingTransaction { findings: Some(findings), ..run });
            }
            Event::Bad { records } => self.bad(run, records, effects),
            Event::Unkept { records } => self.unkept(run, records, effects),
            // It may have been a record of a partition that was taken away meanwhile: what is left is run again before anything is concluded from it.
            Event::BadSomewhere { .. } if some_left => self.queue.push_front(run),
            Event::BadSomewhere { description } => self.search(run, description, effects),
            Event::RolledBack { class } => match class {
                Class::Fatal => {
                    // Nothing more is handed to a connector that broke its contract.
                    self.queue.clear();
                    self.intakes.clear();
                    effects.push(Effect::Report(Report::Fatal));
                }
                Class::StaleCatalog if !run.reopened => self.reopen(run, Effect::Reopen, effects),
                Class::StaleCatalog | Class::SickObject => self.sick(run, effects),
                Class::Timeout => return self.overdue(run, effects),
                Class::Transient | Class::WrongServer | Class::BadRecord => {
                    return self.back_off(run, effects);
                }
            },
            _ => self.queue.push_front(run),
        }
        self.go_on(effects);
    }

    fn acknowledge_leaving(&mut self, effects: &mut Vec<Effect>) {
        for (place, claim) in std::mem::take(&mut self.leaving) {
            effects.push(Effect::AcknowledgeRelease { place, claim });
        }
    }

    /// A part is stored: its partition is past it, and stops when a bad record stands right behind.
    fn stored(&mut self, held: Held, effects: &mut Vec<Effect>) {
        let (place, claim, offset) = (held.place().clone(), held.claim, held.part.interval().to);
        let mut broken = None;
        if let Some(intake) = self.intakes.get_mut(&place).filter(|intake| intake.claim == claim) {
            intake.alone = false;
            intake.fence = held.fence;
            intake.stored = offset;
            intake.streak.pass(&held.part, self.bad_records_max);
            broken = intake.broken.filter(|_| offset == intake.next);
        }
        effects.push(Effect::Report(Report::Stored {
            place: place.clone(),
            claim,
            offset,
            fence: held.fence,
            records: held.part.read(),
        }));
        if let Some(why) = broken {
            let place = place.clone();
            effects.push(Effect::Report(Report::Gone { place, claim, why: Gone::Broken(why) }));
        }
        if let Some(why) = held.behind {
            effects.push(Effect::Report(Report::Gone { place, claim, why }));
        }
    }

    /// Drops a partition: what was gathered, what is queued, and its intake.
    fn give_up(&mut self, held: Held, why: Gone, effects: &mut Vec<Effect>) {
        let (place, claim) = (held.place().clone(), held.claim);
        self.forget(&place, claim, effects);
        if !held.released {
            effects.push(Effect::Report(Report::Gone { place, claim, why }));
        }
    }

    fn forget(&mut self, place: &TopicPartition, claim: ClaimNumber, effects: &mut Vec<Effect>) {
        for run in &mut self.queue {
            run.held.retain(|held| held.claim != claim || held.place() != place);
        }
        if self.intakes.get(place).is_some_and(|intake| intake.claim == claim) {
            self.intakes.remove(place);
            effects.push(Effect::Discard { place: place.clone() });
        }
    }

    fn back_off(&mut self, mut run: PendingTransaction, effects: &mut Vec<Effect>) {
        if run.held.is_empty() {
            return self.go_on(effects);
        }
        run.attempts = run.attempts.saturating_add(1);
        effects.push(Effect::BackOff { attempts: run.attempts });
        self.queue.push_front(run);
        self.phase = Phase::BackingOff;
    }

    /// Halves a transaction that keeps running out of time, and keeps the smaller size for later ones.
    fn overdue(&mut self, mut run: PendingTransaction, effects: &mut Vec<Effect>) {
        run.overdue = run.overdue.saturating_add(1);
        if run.overdue >= OVERDUE_MAX {
            match split(&run) {
                Some((left, right)) => {
                    self.size_limit.lower(run.size(), left.size().max(right.size()));
                    self.queue.push_front(right);
                    run = left;
                }
                None => self.size_limit.restore(),
            }
        }
        self.back_off(run, effects);
    }

    fn reopen(&mut self, mut run: PendingTransaction, how: Effect, effects: &mut Vec<Effect>) {
        run.reopened = true;
        effects.push(how);
        self.queue.push_front(run);
    }

    /// A table is sick: partitions run apart, so that healthy ones commit; one that stands alone leaves the queue.
    fn sick(&mut self, mut run: PendingTransaction, effects: &mut Vec<Effect>) {
        if run.held.len() > 1 {
            let right = run.held.split_off(run.held.len() / 2);
            self.queue.push_front(PendingTransaction { held: right, ..run.clone() });
            self.queue.push_front(run);
            return;
        }
        for held in run.held {
            self.give_up(held, Gone::Sick, effects);
        }
    }

    fn in_doubt(&mut self, run: PendingTransaction, effects: &mut Vec<Effect>) {
        if run.held.is_empty() {
            return self.go_on(effects);
        }
        effects.push(Effect::Settle { steps: run.held.iter().map(Held::step).collect() });
        self.queue.push_front(run);
        self.phase = Phase::Settling;
    }

    fn settle_failed(&mut self, effects: &mut Vec<Effect>) {
        if self.phase != Phase::Settling {
            return;
        }
        let Some(run) = self.queue.front_mut() else { return };
        run.held.retain(|held| !held.released);
        run.attempts = run.attempts.saturating_add(1);
        effects.push(Effect::BackOff { attempts: run.attempts });
        self.phase = Phase::SettleBackingOff;
    }

    /// The parts that are still mine decide for the transaction, and must agree.
    fn settled(&mut self, verdicts: &[Settled], effects: &mut Vec<Effect>) {
        if self.phase != Phase::Settling {
            return;
        }
        let Some(mut run) = self.queue.pop_front() else { return };
        self.phase = Phase::Idle;
        let (mut mine, mut released, mut fenced) = (Vec::new(), Vec::new(), Vec::new());
        for (mut held, verdict) in run.held.drain(..).zip(verdicts) {
            match *verdict {
                Settled::Fenced if held.released => {}
                Settled::Fenced => fenced.push(held),
                Settled::Mine { offset, .. } if held.released => released.push((held, offset)),
                Settled::Mine { offset, fence } => {
                    self.adopt(&mut held, fence, effects);
                    mine.push((held, offset));
                }
            }
        }
        // Nothing more is done for what was released meanwhile, but what became of the transaction is told all the same.
        let verdict = verdict(if mine.is_empty() { &released } else { &mine });
        effects.push(Effect::Verdict(verdict));
        for held in fenced {
            self.give_up(held, Gone::NotMine, effects);
        }
        // One transaction: where a part of it is stored, none of the others can be found undone.
        let contradicted = mine.iter().any(|(held, offset)| *offset == held.part.interval().to);
        for (held, found) in mine {
            let from = held.part.interval().from;
            if verdict == Verdict::Applied {
                self.stored(held, effects);
            } else if found == from && !contradicted {
                run.held.push(held);
            } else if found < from {
                self.give_up(held, Gone::Rewound { found }, effects);
            } else {
                self.give_up(held, Gone::Odd { found }, effects);
            }
        }
        run.undone += 1;
        if !run.held.is_empty() && run.undone >= UNDONE_MAX && run.held.len() > 1 {
            run.undone = 0;
            let right = run.held.split_off(run.held.len() / 2);
            self.queue.push_front(PendingTransaction { held: right, ..run.clone() });
        }
        self.queue.push_front(run);
        self.go_on(effects);
    }

    /// The settle wrote a new fence: everything of this claim carries it from now on.
    fn adopt(&mut self, held: &mut Held, fence: Fence, effects: &mut Vec<Effect>) {
        held.fence = fence;
        let (place, claim) = (held.place().clone(), held.claim);
        effects.push(Effect::Report(Report::Refenced { place: place.clone(), claim, fence }));
        if let Some(intake) = self.intakes.get_mut(&place).filter(|intake| intake.claim == claim) {
            intake.fence = fence;
        }
        for other in self.queue.iter_mut().flat_map(|run| &mut run.held) {
            if other.claim == claim && other.place() == &place {
                other.fence = fence;
            }
        }
    }
}

/// The parts that are still mine, with the offsets found, decide for the transaction.
fn verdict(mine: &[(Held, i64)]) -> Verdict {
    let all = |end: fn(&Part) -> i64| mine.iter().all(|(held, found)| *found == end(&held.part));
    if mine.is_empty() {
        Verdict::Fenced
    } else if all(|part| part.interval().to) {
        Verdict::Applied
    } else if all(|part| part.interval().from) {
        Verdict::NotApplied
    } else {
        Verdict::Rewound
    }
}

#[cfg(test)]
mod numbers;
#[cfg(test)]
mod tests;
