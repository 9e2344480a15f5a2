//! A custom `Store` for a target that is not a SQL database. It writes each record exactly once, as a line in
//! a directory of data files.
//!
//! ```text
//! DIR/manifests/00000000000000000007.json   all offsets and what version 7 added; never changed
//! DIR/data/TOKEN-ID.jsonl                   one transaction's lines; valid once a manifest names them
//! DIR/pending/00000000000000000008-ID       a manifest that is being written
//! ```
//!
//! Every change, whether a claim or a transaction, creates manifest N+1 from manifest N. The manifest is
//! written and synced under a temporary name, and then hard-linked to its final name. A link fails if the
//! name exists. So if two writers have read N, only one creates N+1 and the other reads again. This
//! compare-and-set is the basis of the exactly-once guarantee.
//!
//! A rename would not work, because it replaces an existing file. An owner that froze between its read and
//! its rename would overwrite the manifest of a newer owner. For the same reason manifests are never deleted:
//! their numbers must stay taken.
//!
//! To read the lines, go through `manifests/` in order and read the file that each `added.file` names.
//!
//! Start with `cargo run --example file_store --
//! migrate`. The commands `run`, `check`, `preview`, `status`, `skip`, `resume` and `reset` then work as they
//! do for the built-in targets:
//!
//! ```toml
//! [sinks.archive]
//! topics = ["orders"]
//! target = { kind = "lines", url = "lines:/srv/archive", largest_line = 100_000 }
//! ```

mod commands;
mod directory;
mod disk;
mod manifest;
mod sink;
mod store;
mod transaction;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<store::FileStore, sink::LineSink>().main()
}
