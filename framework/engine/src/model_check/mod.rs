//! A model checker for the protocol. It explores every order in which two processes, a consumer group, a
//! database and a few faults can act on two partitions.
//!
//! The model runs the product's own state machines, `writer/state.rs` and `supervisor/state.rs`. [`owner`]
//! models the event loops around them. [`store`] models the database, and a test of the Postgres connector
//! checks it against the real one. [`world`] holds the whole system.
//!
//! [`scenarios`] says which faults are combined, and [`search`] runs the search and checks the invariants.
//! [`mutants`] removes guarantees and checks that the search notices.
//!
//! `cargo test -p oncesink-engine --lib -- --include-ignored --nocapture model_check::` prints the number of
//! states.

mod action;
mod consumer;
mod faults;
mod mutants;
mod numbers;
mod owner;
mod scenarios;
mod search;
mod steps;
mod store;
mod transactions;
mod world;

use std::io::Write as _;
use std::sync::OnceLock;

use crate::model::record::TopicPartition;

/// The number of partitions in the model.
const PARTITIONS: usize = 2;
/// The number of processes in the model.
const OWNERS: usize = 2;

/// An array with one element for each partition.
type PerPartition<T> = [T; PARTITIONS];

/// The depth of the searches, which `ONCESINK_MODEL` selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SearchDepth {
    /// At most two faults per run, which is fast enough for every commit.
    Quick,
    /// The value `three` uses each scenario's whole budget, which is up to three faults per run.
    Three,
    /// The value `deep` uses three faults in every scenario, one record per transaction and all cores. It
    /// takes much longer and needs a lot of memory.
    Deep,
}

impl SearchDepth {
    fn wanted() -> Self {
        match std::env::var("ONCESINK_MODEL").as_deref() {
            Err(_) | Ok("") => Self::Quick,
            Ok("three") => Self::Three,
            Ok("deep") => Self::Deep,
            Ok(other) => panic!("ONCESINK_MODEL is three or deep, not {other}"),
        }
    }
}

/// Bugs that can be injected into the modelled event loops, like those in the patches in `tests/mutants`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct LoopBugs {
    /// A COMMIT without an answer counts as rolled back.
    silence_is_rollback: bool,
    /// A rejected COMMIT is sent again, and the server accepts it because no transaction is open.
    commit_resent: bool,
    /// A partition starts at the offset at which this process first had it.
    position_remembered: bool,
    /// A fenced partition is not claimed again.
    fenced_gives_up: bool,
    /// The rows of all partitions are written if only one offset has moved.
    part_is_enough: bool,
    /// The rows and the offset are committed separately.
    offset_apart: bool,
}

/// Prints a line directly to standard error, where the test harness does not capture it.
fn say(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}

fn place(partition: usize) -> TopicPartition {
    static PLACES: OnceLock<PerPartition<TopicPartition>> = OnceLock::new();
    PLACES.get_or_init(|| [0, 1].map(|partition| TopicPartition::new("t", partition)))[partition].clone()
}
