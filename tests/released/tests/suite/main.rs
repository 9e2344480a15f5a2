//! What was written against earlier versions, and what they stored, against this one. See README.md.

mod answers;
mod chart;
mod command;
mod events;
mod handlers;
mod monitor;
mod moving;
mod offline;
mod operations;
mod place;
mod programs;
mod schema;
mod session;
mod sinks;
mod stored;
mod takeover;
mod target;
