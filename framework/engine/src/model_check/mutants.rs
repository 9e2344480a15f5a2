//! Removes guarantees from the modelled database and event loops one at a time, and checks that the search
//! notices each. The mutants of the state machines themselves are patches in `tests/mutants` that name a test
//! in [`super::scenarios`].

use super::scenarios::{Kind, PLAIN, Scene};
use super::search::search;
use super::store::Flaws;
use super::{Errors, say};

/// An injected bug, the scenario that exposes it, and the violation that the search must report.
struct Mutant {
    name: &'static str,
    scene: Scene,
    shows: &'static str,
}

const FLAWS: Flaws = PLAIN.flaws;
const ERRORS: Errors = PLAIN.errors;
const MOVED: &str = "an offset was moved by somebody whose it is not";
const ONCE: &str = "every record is stored once";
const STUCK: &str = "nothing leads on to the end";

const MUTANTS: &[Mutant] = &[
    Mutant {
        name: "no-fence",
        scene: Scene {
            faults: &[Kind::Frozen],
            budget: 1,
            flaws: Flaws { no_epoch: true, no_token: true, no_expected_offset: true, ..FLAWS },
            ..PLAIN
        },
        shows: MOVED,
    },
    Mutant {
        // A random token alone is enough to fence. The epoch matters only if the tokens are equal.
        name: "no-epoch",
        scene: Scene {
            faults: &[Kind::Frozen],
            budget: 1,
            dull_tokens: true,
            flaws: Flaws { no_epoch: true, ..FLAWS },
            ..PLAIN
        },
        shows: MOVED,
    },
    Mutant {
        name: "no-token",
        scene: Scene {
            faults: &[Kind::Failover, Kind::Frozen],
            budget: 2,
            flaws: Flaws { no_token: true, ..FLAWS },
            ..PLAIN
        },
        shows: MOVED,
    },
    Mutant {
        name: "no-expected-offset",
        scene: Scene {
            faults: &[Kind::Failover],
            budget: 1,
            flaws: Flaws { no_expected_offset: true, ..FLAWS },
            ..PLAIN
        },
        shows: ONCE,
    },
    Mutant {
        name: "claim-keeps-fence",
        scene: Scene {
            faults: &[Kind::Frozen],
            budget: 1,
            flaws: Flaws { claim_keeps_fence: true, ..FLAWS },
            ..PLAIN
        },
        shows: MOVED,
    },
    Mutant {
        // A store with row locks, such as Postgres, keeps the old session out even without raising the fence.
        name: "settle-without-raise",
        scene: Scene {
            faults: &[Kind::LeftOpen],
            budget: 1,
            compares_at_commit: true,
            flaws: Flaws { settle_without_raise: true, ..FLAWS },
            ..PLAIN
        },
        shows: "what was settled as not done was done later",
    },
    Mutant {
        name: "silence-taken-for-rollback",
        scene: Scene {
            faults: &[Kind::AnswerLost],
            budget: 1,
            errors: Errors { silence_is_rollback: true, ..ERRORS },
            ..PLAIN
        },
        shows: "what was in doubt runs again without having been settled",
    },
    Mutant {
        name: "commit-resent",
        scene: Scene {
            faults: &[Kind::Refused(crate::model::error::Class::Transient)],
            budget: 1,
            errors: Errors { commit_resent: true, ..ERRORS },
            ..PLAIN
        },
        shows: "an offset is believed that is not stored",
    },
    Mutant {
        name: "part-of-the-advance-is-enough",
        scene: Scene {
            faults: &[Kind::Frozen],
            budget: 1,
            errors: Errors { part_is_enough: true, ..ERRORS },
            ..PLAIN
        },
        shows: ONCE,
    },
    Mutant {
        name: "offset-committed-apart",
        scene: Scene {
            faults: &[Kind::CommitLost],
            budget: 1,
            errors: Errors { offset_apart: true, ..ERRORS },
            ..PLAIN
        },
        shows: ONCE,
    },
    Mutant {
        name: "position-remembered",
        scene: Scene {
            log: ["rr", "."],
            faults: &[Kind::Revoked],
            budget: 2,
            errors: Errors { position_remembered: true, ..ERRORS },
            ..PLAIN
        },
        shows: STUCK,
    },
];

#[test]
fn every_guarantee_that_is_taken_out_is_missed() {
    let mut unseen = Vec::new();
    for Mutant { name, scene, shows } in MUTANTS {
        let found = search(Scene { name, ..*scene }, 1);
        match found.broken {
            Some(broken) if broken.starts_with(shows) => say(&format!("{}: found, {shows}", found.told)),
            other => {
                unseen.push(format!("{name}: {}", other.unwrap_or_else(|| "nothing was seen".to_owned())))
            }
        }
    }
    assert!(unseen.is_empty(), "{}", unseen.join("\n"));
}
