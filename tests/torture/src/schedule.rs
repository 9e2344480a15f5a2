//! Which fault comes when: a pure function of the seed and of what was asked for, so that the same seed does the same again.
//!
//! Invariant: every kind that fits a run comes at least once, as far as there is room; what is common to all runs has the first claim to it.

use std::fmt;
use std::time::Duration;

use oncesink_test_support::SeededRandom;

use crate::fault::Kind;
use crate::run::Run;

/// Time for the instances to get to work.
const FIRST: Duration = Duration::from_secs(5);

/// Overlapping faults come in runs from this length on.
const OVERLAPS_FROM_MINUTES: u32 = 10;
const FREEZE: &str = "sigstop";
const EXTRA_FREEZES: usize = 4;

/// A fault, and one that strikes while it is in force.
#[derive(Clone, Copy)]
pub(crate) struct Blow {
    pub(crate) kind: &'static Kind,
    pub(crate) meanwhile: Option<&'static Kind>,
}

/// A blow with its time.
#[derive(Clone)]
pub(crate) struct Planned {
    /// After the beginning; later when the ones before take longer.
    pub(crate) at: Duration,
    pub(crate) blow: Blow,
    /// Decides what the kinds leave open.
    pub(crate) dice: SeededRandom,
}

impl Blow {
    pub(crate) fn kinds(&self) -> impl Iterator<Item = &'static Kind> {
        [self.kind].into_iter().chain(self.meanwhile)
    }

    fn room(&self) -> Duration {
        self.kinds().map(Kind::room).sum()
    }
}

/// `database_killed + sigkill`
impl fmt::Display for Blow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind.name())?;
        self.meanwhile.map_or(Ok(()), |kind| write!(f, " + {}", kind.name()))
    }
}

/// Of those that can, every other one strikes while a fault that lasts is in force, as long as there are such. The first freeze strikes alone: beside another fault the
/// controls may be in no state to fail.
fn overlapping(mut chosen: Vec<&'static Kind>) -> Vec<Blow> {
    let (mut turn, mut frozen) = (true, false);
    let mut other = |kind: &mut &Kind| {
        let first_freeze = kind.name() == FREEZE && !std::mem::replace(&mut frozen, true);
        turn ^= kind.is_brief() && !first_freeze;
        kind.is_brief() && !first_freeze && !turn
    };
    let mut brief = chosen.extract_if(.., &mut other).collect::<Vec<_>>().into_iter();
    let blow = |kind: &'static Kind| {
        let meanwhile = if kind.lasts() { brief.next() } else { None };
        Blow { kind, meanwhile }
    };
    let mut blows: Vec<Blow> = chosen.into_iter().map(blow).collect();
    blows.extend(brief.map(|kind| Blow { kind, meanwhile: None }));
    blows
}

/// All faults of a run, in their order.
#[derive(Clone)]
pub(crate) struct Schedule(pub(crate) Vec<Planned>);

impl Schedule {
    /// Rounds of all kinds that fit, each in another order, until the time is filled.
    pub(crate) fn new(seed: u64, run: Run, kinds: &[&'static Kind]) -> Self {
        let mut dice = SeededRandom::new(seed);
        let mut left = Duration::from_secs(60 * u64::from(run.minutes)).saturating_sub(FIRST);
        let fitting: Vec<&'static Kind> = kinds.iter().copied().filter(|kind| kind.fits(run)).collect();
        let mut chosen = Vec::new();
        loop {
            let before = chosen.len();
            let mut round = fitting.clone();
            dice.shuffle(&mut round);
            // Stable: the order stays the dice's among those of one length.
            round.sort_by_key(|kind| kind.minutes());
            for kind in round {
                if let Some(rest) = left.checked_sub(kind.room()) {
                    left = rest;
                    chosen.push(kind);
                }
            }
            if chosen.len() == before {
                break;
            }
        }
        dice.shuffle(&mut chosen);
        let blows = if run.minutes < OVERLAPS_FROM_MINUTES {
            chosen.into_iter().map(|kind| Blow { kind, meanwhile: None }).collect()
        } else {
            overlapping(chosen)
        };
        Self::one_after_the_other(dice, &blows)
    }

    /// Each of these once, in this order.
    pub(crate) fn one_after_the_other(mut dice: SeededRandom, blows: &[Blow]) -> Self {
        let mut at = FIRST;
        let planned = blows.iter().map(|&blow| {
            let planned = Planned { at, blow, dice: SeededRandom::new(dice.number()) };
            at += blow.room();
            planned
        });
        Self(planned.collect())
    }

    /// Returns repetitions of the first freeze, for a run in which a control has no duplicates at the end.
    ///
    /// A schedule may have only one freeze. That does no harm to the unfenced control if the frozen process
    /// has no records left to write, or holds a lock that blocks its successor.
    pub(crate) fn extra_freezes(&self) -> Vec<Planned> {
        let freeze = self.0.iter().find(|planned| planned.blow.kind.name() == FREEZE);
        let Some(Planned { at, blow, mut dice }) = freeze.cloned() else { return Vec::new() };
        (0..EXTRA_FREEZES).map(|_| Planned { at, blow, dice: SeededRandom::new(dice.number()) }).collect()
    }
}

/// `0:05 sigkill, 0:15 database_killed + join_and_leave, ...`
impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, planned) in self.0.iter().enumerate() {
            let comma = if index == 0 { "" } else { ", " };
            let seconds = planned.at.as_secs();
            write!(f, "{comma}{}:{:02} {}", seconds / 60, seconds % 60, planned.blow)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::KINDS;
    use crate::run::{Direction, Mode, Protocol, Target};

    const RUN: Run = Run {
        direction: Direction::Sink,
        target: Target::Postgres,
        mode: Mode::Insert,
        protocol: Protocol::Cooperative,
        minutes: 3,
        connections: None,
    };

    fn all_runs(minutes: u32) -> impl Iterator<Item = Run> {
        let targets = [Target::Postgres, Target::Mysql, Target::Sqlite, Target::Kafka];
        let protocols = [Protocol::Cooperative, Protocol::Consumer];
        let runs = targets.into_iter().flat_map(move |target| {
            protocols.into_iter().map(move |protocol| Run { target, protocol, minutes, ..RUN })
        });
        runs.flat_map(|run| {
            Direction::ALL.iter().filter_map(move |&direction| Run { direction, ..run }.checked().ok())
        })
    }

    #[test]
    fn the_same_seed_gives_the_same_schedule_and_another_seed_another() {
        let dice = |schedule: &Schedule| {
            schedule.0.iter().map(|planned| planned.dice.clone().number()).collect::<Vec<_>>()
        };
        let (first, again) = (Schedule::new(7, RUN, KINDS), Schedule::new(7, RUN, KINDS));
        assert_eq!((first.to_string(), dice(&first)), (again.to_string(), dice(&again)));
        assert_ne!(first.to_string(), Schedule::new(8, RUN, KINDS).to_string());
    }

    #[test]
    fn every_kind_that_fits_comes_in_every_run() {
        for minutes in [2, 3, 10, 60] {
            for run in all_runs(minutes) {
                for seed in 0..50 {
                    let schedule = Schedule::new(seed, run, KINDS);
                    for kind in KINDS.iter().filter(|kind| kind.fits(run)) {
                        let mut all = schedule.0.iter().flat_map(|planned| planned.blow.kinds());
                        let there = all.any(|planned| planned.name() == kind.name());
                        assert!(there, "seed {seed}, {run:?}: no {} in {schedule}", kind.name());
                    }
                }
            }
        }
    }

    #[test]
    fn no_fault_comes_where_it_does_not_fit_nor_beyond_the_end() {
        for run in all_runs(3).chain(all_runs(10)) {
            for seed in 0..50 {
                let schedule = Schedule::new(seed, run, KINDS);
                assert!(
                    schedule.0.iter().all(|planned| planned.blow.kinds().all(|kind| kind.fits(run))),
                    "{schedule}"
                );
                let last = schedule.0.last().expect("a fault");
                assert!(last.at + last.blow.room() <= Duration::from_secs(60 * u64::from(run.minutes)));
                let pairs = schedule.0.iter().zip(schedule.0.iter().skip(1));
                assert!(pairs.into_iter().all(|(a, b)| a.at + a.blow.room() == b.at), "{schedule}");
            }
        }
    }

    #[test]
    fn faults_overlap_in_long_runs_only_and_a_brief_one_in_one_that_lasts() {
        for run in all_runs(3).chain(all_runs(10)).chain(all_runs(60)) {
            for seed in 0..50 {
                let schedule = Schedule::new(seed, run, KINDS);
                let pairs: Vec<Blow> = schedule.0.iter().map(|planned| planned.blow).collect();
                let pairs: Vec<&Blow> = pairs.iter().filter(|blow| blow.meanwhile.is_some()).collect();
                assert_eq!(pairs.is_empty(), run.minutes < 10, "{run:?}: {schedule}");
                let fits = |blow: &&Blow| blow.kind.lasts() && blow.meanwhile.is_some_and(Kind::is_brief);
                assert!(pairs.iter().all(fits), "{schedule}");
            }
        }
    }
}
