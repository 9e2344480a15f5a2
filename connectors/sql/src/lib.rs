//! What connectors to SQL databases share: the mapping of records to columns ([`plan`]), JSON values as columns take them ([`value`]), and our own
//! tables beside the user's ([`bookkeeping`], [`offsets`]).
//!
//! Must not: know a driver. Each database's connector makes its own statements.

mod batch;
#[doc(hidden)]
pub mod bookkeeping;
mod compat;
mod config;
mod decode;
#[doc(hidden)]
pub mod hosts;
mod inspect;
mod map;
#[doc(hidden)]
pub mod offsets;
#[doc(hidden)]
pub mod outbox;
pub mod plan;
mod read_tables;
mod route;
#[doc(hidden)]
pub mod sink;
pub use sink::{Database, TableSink};
pub mod statement;
pub mod value;
#[doc(hidden)]
pub mod verify;

/// The keys of `[sinks.<name>.table]`, to stand behind those of the engine.
#[doc(hidden)]
pub const REFERENCE: &str = include_str!("reference.toml");
