//! The code that the SQL connectors share. [`plan`] maps records to columns, and [`value`] converts JSON
//! values to column types. [`bookkeeping`] and [`offsets`] manage oncesink's own tables.
//!
//! This crate must not depend on a database driver. Each connector builds its own statements.

mod batch;
#[doc(hidden)]
pub mod bookkeeping;
mod compat;
mod config;
mod decode;
pub use decode::typed::{Change, Decode, MaybeUnchanged, Operation};
mod expression;
#[doc(hidden)]
pub mod extract;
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
#[doc(hidden)]
pub mod url_parameters;
pub use sink::{Database, TableSink};
pub mod statement;
pub mod value;
#[doc(hidden)]
pub mod verify;

/// The reference for the options in `[sinks.<name>.table]`, which is appended to that of the engine.
#[doc(hidden)]
pub const REFERENCE: &str = include_str!("reference.toml");
