//! What was written against earlier versions, and what they stored, against this one. See README.md.

mod answers;
mod command;
mod events;
mod handlers;
mod monitor;
mod offline;
mod operations;
mod place;
mod programs;
mod session;
mod sinks;
mod stored;
mod target;
