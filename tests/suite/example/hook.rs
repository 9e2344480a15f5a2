//! In a sink that calls a procedure, the rows, the procedure's changes and the event commit together and once.
//! This module also tests hooks that break the contract.

mod mysql;
mod postgres;
mod resets;
