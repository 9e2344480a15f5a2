//! Removes guarantees from the modelled database and event loops one at a time, and checks that the search
//! notices each. The mutants of the state machines themselves are patches in `tests/mutants` that name a test
//! in [`super::scenarios`].

use super::scenarios::{FaultKind, PLAIN, Scenario};
use super::search::search;
use super::store::StoreBugs;
use super::{LoopBugs, say};

/// An injected bug, the scenario that exposes it, and the violation that the search must report.
struct ModelMutant {
    name: &'static str,
    scenario: Scenario,
    shows: &'static str,
}

const STORE_BUGS: StoreBugs = PLAIN.store_bugs;
const LOOP_BUGS: LoopBugs = PLAIN.loop_bugs;
const MOVED: &str = "an offset was moved by somebody whose it is not";
const ONCE: &str = "every record is stored once";
const STUCK: &str = "nothing leads on to the end";

const MUTANTS: &[ModelMutant] = &[
    ModelMutant {
        name: "no-fence",
        scenario: Scenario {
            faults: &[FaultKind::Frozen],
            budget: 1,
            store_bugs: StoreBugs { no_epoch: true, no_token: true, no_expected_offset: true, ..STORE_BUGS },
            ..PLAIN
        },
        shows: MOVED,
    },
    ModelMutant {
        // A random token alone is enough to fence. The epoch matters only if the tokens are equal.
        name: "no-epoch",
        scenario: Scenario {
            faults: &[FaultKind::Frozen],
            budget: 1,
            constant_tokens: true,
            store_bugs: StoreBugs { no_epoch: true, ..STORE_BUGS },
            ..PLAIN
        },
        shows: MOVED,
    },
    ModelMutant {
        name: "no-token",
        scenario: Scenario {
            faults: &[FaultKind::Failover, FaultKind::Frozen],
            budget: 2,
            store_bugs: StoreBugs { no_token: true, ..STORE_BUGS },
            ..PLAIN
        },
        shows: MOVED,
    },
    ModelMutant {
        name: "no-expected-offset",
        scenario: Scenario {
            faults: &[FaultKind::Failover],
            budget: 1,
            store_bugs: StoreBugs { no_expected_offset: true, ..STORE_BUGS },
            ..PLAIN
        },
        shows: ONCE,
    },
    ModelMutant {
        name: "claim-keeps-fence",
        scenario: Scenario {
            faults: &[FaultKind::Frozen],
            budget: 1,
            store_bugs: StoreBugs { claim_keeps_fence: true, ..STORE_BUGS },
            ..PLAIN
        },
        shows: MOVED,
    },
    ModelMutant {
        // A store with row locks, such as Postgres, keeps the old session out even without raising the fence.
        name: "settle-without-raise",
        scenario: Scenario {
            faults: &[FaultKind::LeftOpen],
            budget: 1,
            compares_at_commit: true,
            store_bugs: StoreBugs { settle_without_raise: true, ..STORE_BUGS },
            ..PLAIN
        },
        shows: "what was settled as not done was done later",
    },
    ModelMutant {
        name: "silence-taken-for-rollback",
        scenario: Scenario {
            faults: &[FaultKind::AnswerLost],
            budget: 1,
            loop_bugs: LoopBugs { silence_is_rollback: true, ..LOOP_BUGS },
            ..PLAIN
        },
        shows: "what was in doubt runs again without having been settled",
    },
    ModelMutant {
        name: "commit-resent",
        scenario: Scenario {
            faults: &[FaultKind::Refused(crate::model::error::Class::Transient)],
            budget: 1,
            loop_bugs: LoopBugs { commit_resent: true, ..LOOP_BUGS },
            ..PLAIN
        },
        shows: "an offset is believed that is not stored",
    },
    ModelMutant {
        name: "part-of-the-advance-is-enough",
        scenario: Scenario {
            faults: &[FaultKind::Frozen],
            budget: 1,
            loop_bugs: LoopBugs { part_is_enough: true, ..LOOP_BUGS },
            ..PLAIN
        },
        shows: ONCE,
    },
    ModelMutant {
        name: "offset-committed-apart",
        scenario: Scenario {
            faults: &[FaultKind::CommitLost],
            budget: 1,
            loop_bugs: LoopBugs { offset_apart: true, ..LOOP_BUGS },
            ..PLAIN
        },
        shows: ONCE,
    },
    ModelMutant {
        name: "position-remembered",
        scenario: Scenario {
            log: ["rr", "."],
            faults: &[FaultKind::Revoked],
            budget: 2,
            loop_bugs: LoopBugs { position_remembered: true, ..LOOP_BUGS },
            ..PLAIN
        },
        shows: STUCK,
    },
];

#[test]
#[ignore = "slow"]
fn removing_any_safeguard_violates_an_invariant() {
    let mut unseen = Vec::new();
    for ModelMutant { name, scenario, shows } in MUTANTS {
        let found = search(Scenario { name, ..*scenario }, 1);
        match found.broken {
            Some(broken) if broken.starts_with(shows) => say(&format!("{}: found, {shows}", found.summary)),
            other => unseen
                .push(format!("{name}: {}", other.unwrap_or_else(|| "no violation was found".to_owned()))),
        }
    }
    assert!(unseen.is_empty(), "{}", unseen.join("\n"));
}
