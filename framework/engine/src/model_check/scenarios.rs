//! The combinations of faults that are searched. A search over all faults would not finish, but each of these
//! scenarios does.

use super::action::InjectedFault;
use super::search::search;
use super::store::StoreBugs;
use super::{LoopBugs, OWNERS, PARTITIONS, PerPartition, SearchDepth, say};
use crate::model::error::Class;

/// The log, the faults and the limits of one search.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scenario {
    pub(super) name: &'static str,
    /// The content of each partition: `r` is a record, `b` is a bad record, and `.` is an offset without a
    /// record.
    pub(super) log: PerPartition<&'static str>,
    /// The maximum number of records from one partition in a transaction.
    pub(super) batch: usize,
    /// Whether records are read while a transaction is running.
    pub(super) reads_ahead: bool,
    /// Whether messages within a process can be delayed.
    pub(super) is_slow: bool,
    /// Whether each process starts with one partition. Otherwise the first process has both.
    pub(super) spread: bool,
    pub(super) faults: &'static [FaultKind],
    /// The maximum number of faults in one run.
    pub(super) budget: u8,
    /// The maximum number of commits that a failover loses.
    pub(super) failover_max: usize,
    /// Whether the store takes no row locks and compares the fence at commit, as a store in a directory of
    /// files does.
    pub(super) compares_at_commit: bool,
    /// Whether all tokens are equal.
    pub(super) constant_tokens: bool,
    pub(super) store_bugs: StoreBugs,
    pub(super) loop_bugs: LoopBugs,
}

impl Scenario {
    /// Returns whether epochs must be kept, because they can recur or because only they distinguish two
    /// claims.
    pub(super) fn epochs_matter(&self, budget: u8) -> bool {
        let fails_over = self.faults.contains(&FaultKind::Failover);
        self.constant_tokens || fails_over && (budget > 0 || self.store_bugs.no_token)
    }
}

/// A kind of fault, for any process or partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FaultKind {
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

impl FaultKind {
    /// Returns this kind of fault for every process and partition.
    pub(super) fn all(self) -> Vec<InjectedFault> {
        let owners = |fault: fn(usize) -> InjectedFault| (0..OWNERS).map(fault).collect();
        let partitions = |fault: fn(usize) -> InjectedFault| (0..PARTITIONS).map(fault).collect();
        let claims = |fault: fn(usize, usize) -> InjectedFault| {
            (0..OWNERS)
                .flat_map(|owner| (0..PARTITIONS).map(move |partition| fault(owner, partition)))
                .collect()
        };
        match self {
            Self::AnswerLost => owners(|owner| InjectedFault::AnswerLost { owner }),
            Self::CommitLost => owners(|owner| InjectedFault::CommitLost { owner }),
            Self::LeftOpen => owners(|owner| InjectedFault::LeftOpen { owner }),
            Self::Refused(class) => {
                (0..OWNERS).map(|owner| InjectedFault::Refused { owner, class }).collect()
            }
            Self::SettleLost => owners(|owner| InjectedFault::SettleLost { owner }),
            Self::Killed => owners(|owner| InjectedFault::Killed { owner }),
            Self::Stopped => owners(|owner| InjectedFault::Stopped { owner }),
            Self::Renewed => owners(|owner| InjectedFault::Renewed { owner }),
            Self::Frozen => owners(|owner| InjectedFault::Frozen { owner }),
            Self::Revoked => partitions(|partition| InjectedFault::Revoked { partition }),
            Self::ClaimSlow => claims(|owner, partition| InjectedFault::ClaimSlow { owner, partition }),
            Self::ClaimTwice => claims(|owner, partition| InjectedFault::ClaimTwice { owner, partition }),
            Self::Failover => vec![InjectedFault::Failover { lost: 1 }, InjectedFault::Failover { lost: 2 }],
            Self::Reset => partitions(|partition| InjectedFault::Reset { partition }),
            Self::Skipped => partitions(|partition| InjectedFault::Skipped { partition }),
            Self::Recreated => vec![InjectedFault::Recreated],
            Self::Expired => partitions(|partition| InjectedFault::Expired { partition }),
        }
    }
}

pub(super) const PLAIN: Scenario = Scenario {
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
    constant_tokens: false,
    store_bugs: StoreBugs {
        no_epoch: false,
        no_token: false,
        no_expected_offset: false,
        settle_without_raise: false,
        claim_keeps_fence: false,
    },
    loop_bugs: LoopBugs {
        silence_is_rollback: false,
        commit_resent: false,
        position_remembered: false,
        fenced_gives_up: false,
        part_is_enough: false,
        offset_apart: false,
    },
};

/// Searches a scenario to the depth that [`SearchDepth`] selects, and asserts that no property is violated.
fn holds(scenario: Scenario) {
    let found = match SearchDepth::wanted() {
        SearchDepth::Quick => search(Scenario { budget: scenario.budget.min(2), ..scenario }, 1),
        SearchDepth::Three => search(scenario, 1),
        SearchDepth::Deep => {
            let threads = std::thread::available_parallelism().map_or(1, usize::from);
            search(Scenario { batch: 1, budget: 3, ..scenario }, threads)
        }
    };
    say(&found.summary);
    assert!(found.broken.is_none(), "{}", found.broken.unwrap_or_default());
}

#[test]
fn commits_whose_outcome_is_unknown() {
    let faults = &[FaultKind::AnswerLost, FaultKind::CommitLost, FaultKind::LeftOpen, FaultKind::SettleLost];
    holds(Scenario { name: "commits whose outcome is unknown", faults, budget: 3, ..PLAIN });
}

#[test]
#[ignore = "slow"]
fn commits_whose_outcome_is_unknown_while_more_is_read() {
    let faults = &[FaultKind::AnswerLost, FaultKind::LeftOpen, FaultKind::SettleLost, FaultKind::Revoked];
    holds(Scenario {
        name: "unknown outcomes while more is read",
        faults,
        budget: 2,
        reads_ahead: true,
        ..PLAIN
    });
}

#[test]
fn transactions_that_are_refused() {
    let faults = &[
        FaultKind::Refused(Class::Transient),
        FaultKind::Refused(Class::Timeout),
        FaultKind::Refused(Class::SickObject),
        FaultKind::CommitLost,
    ];
    holds(Scenario { name: "transactions that are refused", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
fn partitions_that_move_while_in_doubt() {
    let faults = &[FaultKind::Revoked, FaultKind::AnswerLost, FaultKind::LeftOpen];
    holds(Scenario {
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
    let faults = &[FaultKind::Killed, FaultKind::LeftOpen, FaultKind::Revoked];
    holds(Scenario { name: "processes that are killed", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
#[ignore = "slow"]
fn processes_that_stop_cleanly_or_renew_their_consumer() {
    let faults = &[FaultKind::Stopped, FaultKind::Renewed, FaultKind::Revoked, FaultKind::AnswerLost];
    holds(Scenario {
        name: "processes that stop cleanly or renew their consumer",
        faults,
        budget: 2,
        batch: 3,
        ..PLAIN
    });
}

#[test]
#[ignore = "slow"]
fn a_process_that_freezes_and_wakes_up() {
    let faults = &[FaultKind::Frozen];
    holds(Scenario { name: "a process that freezes and wakes up", faults, budget: 1, batch: 3, ..PLAIN });
}

#[test]
#[ignore = "slow"]
fn a_process_that_freezes_in_doubt() {
    let faults = &[FaultKind::Frozen, FaultKind::AnswerLost, FaultKind::LeftOpen];
    holds(Scenario {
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
    let faults = &[FaultKind::ClaimSlow, FaultKind::ClaimTwice, FaultKind::Revoked];
    holds(Scenario {
        name: "claims late and out of order",
        faults,
        budget: 3,
        batch: 3,
        spread: true,
        ..PLAIN
    });
}

#[test]
fn a_database_that_loses_its_last_commits() {
    let faults = &[FaultKind::Failover, FaultKind::AnswerLost, FaultKind::LeftOpen];
    holds(Scenario { name: "a database that loses its last commits", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
fn a_database_that_loses_claims() {
    let faults = &[FaultKind::Failover, FaultKind::Revoked];
    holds(Scenario {
        name: "a database that loses claims",
        faults,
        budget: 3,
        batch: 3,
        spread: true,
        ..PLAIN
    });
}

#[test]
fn a_store_that_compares_at_its_commit() {
    let faults = &[FaultKind::LeftOpen, FaultKind::Killed, FaultKind::SettleLost];
    let name = "a store that compares at its commit";
    holds(Scenario { name, faults, budget: 3, batch: 3, compares_at_commit: true, ..PLAIN });
}

#[test]
#[ignore = "slow"]
fn an_operator_who_resets_offsets() {
    let faults = &[FaultKind::Reset, FaultKind::AnswerLost, FaultKind::LeftOpen, FaultKind::Revoked];
    holds(Scenario { name: "an operator who resets offsets", faults, budget: 2, batch: 2, ..PLAIN });
}

#[test]
#[ignore = "slow"]
fn a_bad_record_that_stops_and_is_skipped() {
    let faults = &[FaultKind::Skipped, FaultKind::Reset, FaultKind::AnswerLost, FaultKind::Revoked];
    holds(Scenario {
        name: "a bad record, skipped",
        log: ["rbr", "rrr"],
        faults,
        budget: 2,
        batch: 3,
        ..PLAIN
    });
}

#[test]
#[ignore = "slow"]
fn offsets_without_records() {
    let faults = &[FaultKind::AnswerLost, FaultKind::LeftOpen, FaultKind::Revoked];
    holds(Scenario {
        name: "offsets without records",
        log: ["r.r.", ".rr."],
        faults,
        budget: 2,
        batch: 2,
        ..PLAIN
    });
}

#[test]
#[ignore = "slow"]
fn a_topic_that_is_created_again() {
    let faults = &[FaultKind::Recreated, FaultKind::AnswerLost, FaultKind::ClaimSlow, FaultKind::Revoked];
    holds(Scenario { name: "a topic that is created again", faults, budget: 2, batch: 3, ..PLAIN });
}

#[test]
fn records_that_expire() {
    let faults = &[FaultKind::Expired, FaultKind::Revoked, FaultKind::AnswerLost];
    holds(Scenario { name: "records that expire", faults, budget: 3, batch: 3, ..PLAIN });
}

#[test]
fn messages_that_are_delayed_within_a_process() {
    let faults = &[FaultKind::Revoked, FaultKind::AnswerLost, FaultKind::ClaimTwice];
    let name = "messages that are delayed within a process";
    holds(Scenario { name, log: ["r", "r"], faults, budget: 1, is_slow: true, ..PLAIN });
}
