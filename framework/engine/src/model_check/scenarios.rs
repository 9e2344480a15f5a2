//! The combinations of faults that are searched. A search over all faults would not finish, but each of these
//! scenarios does.

use super::action::Fault;
use super::search::search;
use super::store::Flaws;
use super::{Effort, Errors, OWNERS, PARTITIONS, Places, say};
use crate::model::error::Class;

/// The log, the faults and the limits of one search.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scene {
    pub(super) name: &'static str,
    /// The content of each partition: `r` is a record, `b` is a bad record, and `.` is an offset without a
    /// record.
    pub(super) log: Places<&'static str>,
    /// The maximum number of records from one partition in a transaction.
    pub(super) batch: usize,
    /// Whether records are read while a transaction is running.
    pub(super) reads_ahead: bool,
    /// Whether messages within a process can be delayed.
    pub(super) is_slow: bool,
    /// Whether each process starts with one partition. Otherwise the first process has both.
    pub(super) spread: bool,
    pub(super) faults: &'static [Kind],
    /// The maximum number of faults in one run.
    pub(super) budget: u8,
    /// The maximum number of commits that a failover loses.
    pub(super) failover_max: usize,
    /// Whether the store takes no row locks and compares the fence at commit, as a store in a directory of
    /// files does.
    pub(super) compares_at_commit: bool,
    /// Whether all tokens are equal.
    pub(super) dull_tokens: bool,
    pub(super) flaws: Flaws,
    pub(super) errors: Errors,
}

impl Scene {
    /// Returns whether epochs must be kept, because they can recur or because only they distinguish two
    /// claims.
    pub(super) fn epochs_matter(&self, budget: u8) -> bool {
        let fails_over = self.faults.contains(&Kind::Failover);
        self.dull_tokens || fails_over && (budget > 0 || self.flaws.no_token)
    }
}

/// A kind of fault, for any process or partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    AnswerLost,
    CommitLost,
    LeftOpen,
    Refused(Class),
    SettleLost,
    Killed,
    Stopped,
    Renewed,
    Frozen,
    Revoked,
    ClaimSlow,
    ClaimTwice,
    Failover,
    Reset,
    Skipped,
    Recreated,
    Expired,
}

impl Kind {
    /// Returns this kind of fault for every process and partition.
    pub(super) fn all(self) -> Vec<Fault> {
        let owners = |fault: fn(usize) -> Fault| (0..OWNERS).map(fault).collect();
        let partitions = |fault: fn(usize) -> Fault| (0..PARTITIONS).map(fault).collect();
        let claims = |fault: fn(usize, usize) -> Fault| {
            (0..OWNERS)
                .flat_map(|owner| (0..PARTITIONS).map(move |partition| fault(owner, partition)))
                .collect()
        };
        match self {
            Self::AnswerLost => owners(|owner| Fault::AnswerLost { owner }),
            Self::CommitLost => owners(|owner| Fault::CommitLost { owner }),
            Self::LeftOpen => owners(|owner| Fault::LeftOpen { owner }),
            Self::Refused(class) => (0..OWNERS).map(|owner| Fault::Refused { owner, class }).collect(),
            Self::SettleLost => owners(|owner| Fault::SettleLost { owner }),
            Self::Killed => owners(|owner| Fault::Killed { owner }),
            Self::Stopped => owners(|owner| Fault::Stopped { owner }),
            Self::Renewed => owners(|owner| Fault::Renewed { owner }),
            Self::Frozen => owners(|owner| Fault::Frozen { owner }),
            Self::Revoked => partitions(|partition| Fault::Revoked { partition }),
            Self::ClaimSlow => claims(|owner, partition| Fault::ClaimSlow { owner, partition }),
            Self::ClaimTwice => claims(|owner, partition| Fault::ClaimTwice { owner, partition }),
            Self::Failover => vec![Fault::Failover { lost: 1 }, Fault::Failover { lost: 2 }],
            Self::Reset => partitions(|partition| Fault::Reset { partition }),
            Self::Skipped => partitions(|partition| Fault::Skipped { partition }),
            Self::Recreated => vec![Fault::Recreated],
            Self::Expired => partitions(|partition| Fault::Expired { partition }),
        }
    }
}

pub(super) const PLAIN: Scene = Scene {
    name: "plain",
    log: ["rrr", "rrr"],
    batch: 1,
    reads_ahead: false,
    is_slow: false,
    spread: false,
    faults: &[],
    budget: 0,
    failover_max: 2,
    compares_at_commit: false,
    dull_tokens: false,
    flaws: Flaws {
        no_epoch: false,
        no_token: false,
        no_expected_offset: false,
        settle_without_raise: false,
        claim_keeps_fence: false,
    },
    errors: Errors {
        silence_is_rollback: false,
        commit_resent: false,
        position_remembered: false,
        fenced_gives_up: false,
        part_is_enough: false,
        offset_apart: false,
    },
};

/// Searches a scenario to the depth that [`Effort`] selects, and asserts that no property is violated.
fn holds(scene: Scene) {
    let found = match Effort::wanted() {
        Effort::Quick => search(Scene { budget: scene.budget.min(2), ..scene }, 1),
        Effort::Three => search(scene, 1),
        Effort::Deep => {
            let threads = std::thread::available_parallelism().map_or(1, usize::from);
            search(Scene { batch: 1, budget: 3, ..scene }, threads)
        }
    };
    say(&found.told);
    assert!(found.broken.is_none(), "{}", found.broken.unwrap_or_default());
}

#[test]
fn commits_whose_outcome_is_unknown() {
    let faults = &[Kind::AnswerLost, Kind::CommitLost, Kind::LeftOpen, Kind::SettleLost];
    holds(Scene { name: "commits whose outcome is unknown", faults, budget: 3, ..PLAIN });
}

#[test]
fn commits_whose_outcome_is_unknown_while_more_is_read() {
    let faults = &[Kind::AnswerLost, Kind::LeftOpen, Kind::SettleLost, Kind::Revoked];
    holds(Scene { name: "the same while more is read", faults, budget: 2, reads_ahead: true, ..PLAIN });
}

#[test]
fn transactions_that_are_refused() {
    let faults = &[
        Kind::Refused(Class::Transient),
        Kind::Refused(Class::Timeout),
        Kind::Refused(Class::SickObject),
        Kind::CommitLost,
    ];
    holds(Scene { name: "transactions that are refused", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
fn partitions_that_move_while_in_doubt() {
    let faults = &[Kind::Revoked, Kind::AnswerLost, Kind::LeftOpen];
    holds(Scene {
        name: "partitions that move while in doubt",
        faults,
        budget: 3,
        batch: 3,
        spread: true,
        ..PLAIN
    });
}

#[test]
fn processes_that_are_killed() {
    let faults = &[Kind::Killed, Kind::LeftOpen, Kind::Revoked];
    holds(Scene { name: "processes that are killed", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
fn processes_that_end_in_order_or_begin_anew() {
    let faults = &[Kind::Stopped, Kind::Renewed, Kind::Revoked, Kind::AnswerLost];
    holds(Scene { name: "processes that end in order or begin anew", faults, budget: 2, batch: 3, ..PLAIN });
}

#[test]
fn a_process_that_freezes_and_wakes_up() {
    let faults = &[Kind::Frozen];
    holds(Scene { name: "a process that freezes and wakes up", faults, budget: 1, batch: 3, ..PLAIN });
}

#[test]
fn a_process_that_freezes_in_doubt() {
    let faults = &[Kind::Frozen, Kind::AnswerLost, Kind::LeftOpen];
    holds(Scene {
        name: "a process that freezes in doubt",
        faults,
        budget: 2,
        batch: 3,
        spread: true,
        ..PLAIN
    });
}

#[test]
fn claims_that_come_late_and_out_of_order() {
    let faults = &[Kind::ClaimSlow, Kind::ClaimTwice, Kind::Revoked];
    holds(Scene { name: "claims late and out of order", faults, budget: 3, batch: 3, spread: true, ..PLAIN });
}

#[test]
fn a_database_that_loses_its_last_commits() {
    let faults = &[Kind::Failover, Kind::AnswerLost, Kind::LeftOpen];
    holds(Scene { name: "a database that loses its last commits", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
fn a_database_that_loses_claims() {
    let faults = &[Kind::Failover, Kind::Revoked];
    holds(Scene { name: "a database that loses claims", faults, budget: 3, batch: 3, spread: true, ..PLAIN });
}

#[test]
fn a_store_that_compares_at_its_commit() {
    let faults = &[Kind::LeftOpen, Kind::Killed, Kind::SettleLost];
    let name = "a store that compares at its commit";
    holds(Scene { name, faults, budget: 3, batch: 3, compares_at_commit: true, ..PLAIN });
}

#[test]
fn a_person_who_resets() {
    let faults = &[Kind::Reset, Kind::AnswerLost, Kind::LeftOpen, Kind::Revoked];
    holds(Scene { name: "a person who resets", faults, budget: 2, batch: 2, ..PLAIN });
}

#[test]
fn a_bad_record_that_stops_and_is_skipped() {
    let faults = &[Kind::Skipped, Kind::Reset, Kind::AnswerLost, Kind::Revoked];
    holds(Scene { name: "a bad record, skipped", log: ["rbr", "rrr"], faults, budget: 2, batch: 3, ..PLAIN });
}

#[test]
fn offsets_without_records() {
    let faults = &[Kind::AnswerLost, Kind::LeftOpen, Kind::Revoked];
    holds(Scene {
        name: "offsets without records",
        log: ["r.r.", ".rr."],
        faults,
        budget: 2,
        batch: 2,
        ..PLAIN
    });
}

#[test]
fn a_topic_that_is_created_again() {
    let faults = &[Kind::Recreated, Kind::AnswerLost, Kind::ClaimSlow, Kind::Revoked];
    holds(Scene { name: "a topic that is created again", faults, budget: 2, batch: 3, ..PLAIN });
}

#[test]
fn records_that_expire() {
    let faults = &[Kind::Expired, Kind::Revoked, Kind::AnswerLost];
    holds(Scene { name: "records that expire", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
fn words_that_take_their_time_within_a_process() {
    let faults = &[Kind::Revoked, Kind::AnswerLost, Kind::ClaimTwice];
    let name = "words that take their time within a process";
    holds(Scene { name, log: ["r", "r"], faults, budget: 1, is_slow: true, ..PLAIN });
}
