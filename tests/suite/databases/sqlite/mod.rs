//! The command on SQLite: kills, the limits of one process and one writer, and the operator's commands.

mod asynchronous;
mod clean_exit;
mod division;
mod harness;
mod kills;
mod one_process;
mod subcommands;
