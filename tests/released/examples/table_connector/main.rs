//! A connector outside oncesink that supports table mappings. It uses only documented items.
//!
//! It writes to SQLite with its own statements, as a connector for any other database would. Run it like the
//! `oncesink` command, with `target = { kind = "tables", url = "sqlite:shop.db" }`.

mod sink;
mod statements;
mod table;
mod values;

fn main() -> std::process::ExitCode {
    oncesink_cli::Command::bundled().with::<_, sink::MappedTables>().main()
}
