//! The protocol searched through: every order in which two processes, a group, a database and a few faults can act on two partitions.
//!
//! The states are those of the product's own machines, `writer/state.rs` and `supervisor/state.rs`, and the steps are theirs. Around them stands what the
//! product's loops do ([`owner`]), a twin of the stores ([`store`], held to the real one by a test of the Postgres connector), and a world that may fail ([`world`]). [`scenarios`]
//! says which faults are tried together, [`search`] how, and what must hold in every state. [`mutants`] takes guarantees out and sees that the search notices.
//!
//! `cargo test -p oncesink-engine --lib -- --nocapture model_check::` prints how many states there were.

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

/// How many partitions there are.
const PARTITIONS: usize = 2;
/// How many processes there are.
const OWNERS: usize = 2;

/// One of something for each partition.
type Places<T> = [T; PARTITIONS];

/// How far the searches go, by `ONCESINK_MODEL`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effort {
    /// Two faults a run: what a commit can wait for.
    Quick,
    /// `three`: each scene's whole budget, up to three faults a run.
    Three,
    /// `deep`: three faults in every scene, one record a transaction, on all cores. That takes far longer, and much memory.
    Deep,
}

impl Effort {
    fn wanted() -> Self {
        match std::env::var("ONCESINK_MODEL").as_deref() {
            Err(_) | Ok("") => Self::Quick,
            Ok("three") => Self::Three,
            Ok("deep") => Self::Deep,
            Ok(other) => panic!("ONCESINK_MODEL is three or deep, not {other}"),
        }
    }
}

/// Mistakes of the product's loops, as patches in `tests/mutants` make them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Errors {
    /// A COMMIT without an answer counts as rolled back.
    silence_is_rollback: bool,
    /// A COMMIT that was refused is sent again, and outside of a transaction the server agrees.
    commit_resent: bool,
    /// A partition begins where this process had it first.
    position_remembered: bool,
    /// A partition that was fenced is left alone.
    fenced_gives_up: bool,
    /// One offset that moved is enough for the rows of all.
    part_is_enough: bool,
    /// Rows and offset are committed one after the other.
    offset_apart: bool,
}

/// Says it past the test harness, which would keep it to itself.
fn say(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}

fn place(partition: usize) -> TopicPartition {
    static PLACES: OnceLock<Places<TopicPartition>> = OnceLock::new();
    PLACES.get_or_init(|| [0, 1].map(|partition| TopicPartition::new("t", partition)))[partition].clone()
}
