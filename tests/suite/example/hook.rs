//! In `examples/transaction_hook`, the rows, the procedure's changes and the event commit together and once.
//! This module also tests hooks that break the contract.

mod mysql;
mod postgres;
