//! Plans the faults of a run. The schedule depends only on the seed and the options, so a run can be
//! repeated.
//!
//! Invariant: every applicable kind of fault occurs at least once if there is time. The common kinds have
//! priority.

use std::fmt;
use std::time::Duration;

use oncesink_test_support::SeededRandom;

use crate::fault::Kind;
use crate::run::Run;

/// The delay before the first fault, in which the instances start working.
const WARM_UP: Duration = Duration::from_secs(5);

/// The minimum length of a run in which faults overlap.
const OVERLAPS_FROM_MINUTES: u32 = 10;
const FREEZE: &str = "sigstop";
const EXTRA_FREEZES: usize = 4;

/// A fault, and optionally a second one that is injected while the first is active.
#[derive(Clone, Copy)]
pub(crate) struct Injection {
    pub(crate) kind: &'static Kind,
    pub(crate) overlap: Option<&'static Kind>,
}

/// An injection and its time.
#[derive(Clone)]
pub(crate) struct Planned {
    /// The time since the start of the run. The injection is delayed if earlier ones take longer.
    pub(crate) at: Duration,
    pub(crate) injection: Injection,
    /// The source of the faults' random choices.
    pub(crate) random: SeededRandom,
}

impl Injection {
    pub(crate) fn kinds(&self) -> impl Iterator<Item = &'static Kind> {
        [self.kind].into_iter().chain(self.overlap)
    }

    fn duration(&self) -> Duration {
        self.kinds().map(Kind::duration).sum()
    }
}

/// Formats an injection as in `database_killed + sigkill`.
impl fmt::Display for Injection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind.name())?;
        self.overlap.map_or(Ok(()), |kind| write!(f, " + {}", kind.name()))
    }
}

/// Pairs every second brief fault with a lasting one, until no lasting one is left. The first freeze stays
/// alone, because another fault might keep the controls from writing duplicates.
fn overlapping(mut chosen: Vec<&'static Kind>) -> Vec<Injection> {
    let (mut turn, mut frozen) = (true, false);
    let mut should_overlap = |kind: &mut &Kind| {
        let first_freeze = kind.name() == FREEZE && !std::mem::replace(&mut frozen, true);
        turn ^= kind.is_brief() && !first_freeze;
        kind.is_brief() && !first_freeze && !turn
    };
    let mut brief = chosen.extract_if(.., &mut should_overlap).collect::<Vec<_>>().into_iter();

    let injection = |kind: &'static Kind| {
        let overlap = if kind.lasts() { brief.next() } else { None };
        Injection { kind, overlap }
    };
    let mut injections: Vec<Injection> = chosen.into_iter().map(injection).collect();
    injections.extend(brief.map(|kind| Injection { kind, overlap: None }));
    injections
}

/// All faults of a run, in their order.
#[derive(Clone)]
pub(crate) struct Schedule(pub(crate) Vec<Planned>);

impl Schedule {
    /// Fills the run's time with rounds of all applicable kinds, in random order.
    pub(crate) fn new(seed: u64, run: Run, kinds: &[&'static Kind]) -> Self {
        let mut random = SeededRandom::new(seed);
        let mut left = Duration::from_secs(60 * u64::from(run.minutes)).saturating_sub(WARM_UP);
        let fitting: Vec<&'static Kind> = kinds.iter().copied().filter(|kind| kind.fits(run)).collect();

        let mut chosen = Vec::new();
        loop {
            let before = chosen.len();
            let mut round = fitting.clone();
            random.shuffle(&mut round);
            // The sort is stable, so kinds with the same minimum run length keep their random order.
            round.sort_by_key(|kind| kind.minutes());
            for kind in round {
                if let Some(rest) = left.checked_sub(kind.duration()) {
                    left = rest;
                    chosen.push(kind);
                }
            }
            if chosen.len() == before {
                break;
            }
        }

        random.shuffle(&mut chosen);
        let injections = if run.minutes < OVERLAPS_FROM_MINUTES {
            chosen.into_iter().map(|kind| Injection { kind, overlap: None }).collect()
        } else {
            overlapping(chosen)
        };
        Self::sequential(random, &injections)
    }

    /// Schedules each injection once, in the given order.
    pub(crate) fn sequential(mut random: SeededRandom, injections: &[Injection]) -> Self {
        let mut at = WARM_UP;
        let planned = injections.iter().map(|&injection| {
            let planned = Planned { at, injection, random: SeededRandom::new(random.number()) };
            at += injection.duration();
            planned
        });
        Self(planned.collect())
    }

    /// Returns repetitions of the first freeze, for a run in which a control has no duplicates at the end.
    ///
    /// A schedule may have only one freeze. That does no harm to the unfenced control if the frozen process
    /// has no records left to write, or holds a lock that blocks its successor.
    pub(crate) fn extra_freezes(&self) -> Vec<Planned> {
        let freeze = self.0.iter().find(|planned| planned.injection.kind.name() == FREEZE);
        let Some(Planned { at, injection, mut random }) = freeze.cloned() else { return Vec::new() };
        (0..EXTRA_FREEZES)
            .map(|_| Planned { at, injection, random: SeededRandom::new(random.number()) })
            .collect()
    }
}

/// Formats a schedule as in `0:05 sigkill, 0:15 database_killed + join_and_leave`.
impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, planned) in self.0.iter().enumerate() {
            let comma = if index == 0 { "" } else { ", " };
            let seconds = planned.at.as_secs();
            write!(f, "{comma}{}:{:02} {}", seconds / 60, seconds % 60, planned.injection)?;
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
    fn seed_determines_the_schedule() {
        let random = |schedule: &Schedule| {
            schedule.0.iter().map(|planned| planned.random.clone().number()).collect::<Vec<_>>()
        };
        let (first, again) = (Schedule::new(7, RUN, KINDS), Schedule::new(7, RUN, KINDS));
        assert_eq!((first.to_string(), random(&first)), (again.to_string(), random(&again)));
        assert_ne!(first.to_string(), Schedule::new(8, RUN, KINDS).to_string());
    }

    #[test]
    fn every_applicable_fault_is_scheduled() {
        for minutes in [2, 3, 10, 60] {
            for run in all_runs(minutes) {
                for seed in 0..50 {
                    let schedule = Schedule::new(seed, run, KINDS);
                    for kind in KINDS.iter().filter(|kind| kind.fits(run)) {
                        let mut all = schedule.0.iter().flat_map(|planned| planned.injection.kinds());
                        let is_scheduled = all.any(|planned| planned.name() == kind.name());
                        assert!(is_scheduled, "seed {seed}, {run:?}: no {} in {schedule}", kind.name());
                    }
                }
            }
        }
    }

    #[test]
    fn scheduled_faults_are_applicable_and_end_in_time() {
        for run in all_runs(3).chain(all_runs(10)) {
            for seed in 0..50 {
                let schedule = Schedule::new(seed, run, KINDS);
                assert!(
                    schedule.0.iter().all(|planned| planned.injection.kinds().all(|kind| kind.fits(run))),
                    "{schedule}"
                );
                let last = schedule.0.last().expect("a fault");
                assert!(
                    last.at + last.injection.duration() <= Duration::from_secs(60 * u64::from(run.minutes))
                );
                let pairs = schedule.0.iter().zip(schedule.0.iter().skip(1));
                assert!(pairs.into_iter().all(|(a, b)| a.at + a.injection.duration() == b.at), "{schedule}");
            }
        }
    }

    #[test]
    fn brief_faults_overlap_lasting_ones_only_in_long_runs() {
        for run in all_runs(3).chain(all_runs(10)).chain(all_runs(60)) {
            for seed in 0..50 {
                let schedule = Schedule::new(seed, run, KINDS);
                let pairs: Vec<Injection> = schedule.0.iter().map(|planned| planned.injection).collect();
                let pairs: Vec<&Injection> =
                    pairs.iter().filter(|injection| injection.overlap.is_some()).collect();
                assert_eq!(pairs.is_empty(), run.minutes < 10, "{run:?}: {schedule}");
                let fits = |injection: &&Injection| {
                    injection.kind.lasts() && injection.overlap.is_some_and(Kind::is_brief)
                };
                assert!(pairs.iter().all(fits), "{schedule}");
            }
        }
    }
}
