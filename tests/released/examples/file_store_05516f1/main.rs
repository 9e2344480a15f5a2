//! A target that is no SQL database: lines in a directory of data files, exactly once, by a `Store` of its own.
//!
//! ```text
//! DIR/manifests/00000000000000000007.json   the seventh state: all offsets, and what this step added; written once, never changed, never deleted
//! DIR/data/TOKEN-ID.jsonl                   lines of one transaction; they count when a manifest names the file
//! DIR/pending/00000000000000000008-ID       a manifest on its way
//! ```
//!
//! Everything that happens, a claim as well as a transaction with its rows, makes manifest N+1 out of manifest N. It is written and synced under another name, and
//! then linked to its own: a link is made only where nothing stands, so of two that saw N one makes N+1, and the other looks again. That is the whole of the
//! compare-and-set on which the promise rests. A rename would not do: it takes the place of whatever stands there, and an owner that was frozen between its look
//! and its rename would wipe out what a newer one wrote. For the same reason no manifest is ever deleted: its number must stay taken.
//!
//! What a reader of the lines does: list `manifests/`, and read in its order the files that `added.file` names.
//!
//! `cargo run --example file_store -- migrate`, then `run`, `check`, `preview`, `status`, `skip`, `resume`, `reset`, as with the bundled kinds:
//!
//! ```toml
//! [sinks.archive]
//! topics = ["orders"]
//! target = { kind = "lines", url = "lines:/srv/archive", largest_line = 100_000 }
//! ```

mod directory;
#[path = "../file_store/disk.rs"]
mod disk;
#[path = "../file_store/manifest.rs"]
mod manifest;
#[path = "../file_store/sink.rs"]
mod sink;
#[path = "../file_store/store.rs"]
mod store;
#[path = "../file_store/transaction.rs"]
mod transaction;
#[path = "../file_store/verbs.rs"]
mod verbs;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<store::FileStore, sink::Lines>().main()
}
