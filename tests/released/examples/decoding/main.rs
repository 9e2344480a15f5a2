//! The oncesink program with two connectors that read every record format.
//!
//! `docs/guides/decoding-records.md` has their tables and their configuration.

mod articles;
mod payments;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<_, payments::Payments>().with::<_, articles::Articles>().main()
}
