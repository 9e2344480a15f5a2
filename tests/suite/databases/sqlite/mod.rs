//! The command and a SQLite file: kills at any moment, one process a file, one writer, and the operator's verbs.

mod asynchronous;
mod harness;
mod kills;
mod one_process;
mod verbs;
