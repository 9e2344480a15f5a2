//! A new kind of target. It writes each record exactly once, as a line in a directory of files.
//!
//! `docs/guides/adding-a-target.md` explains the code, and shows how to configure and run it.

mod directory;
#[cfg(test)]
mod kit;
mod sink;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<_, sink::LineSink>().main()
}
