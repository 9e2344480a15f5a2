//! A new kind of target. It writes each record exactly once, as a line in a directory of files.
//!
//! All commands work as they do for the built-in targets. Start with `cargo run --example file_store --
//! check` and this configuration:
//!
//! ```toml
//! [sinks.archive]
//! topics = ["orders"]
//! target = { kind = "lines", url = "lines:///srv/archive", largest_line = 100_000 }
//! ```

mod directory;
#[cfg(test)]
mod kit;
mod sink;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<_, sink::LineSink>().main()
}
