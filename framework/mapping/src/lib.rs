//! Turns Kafka records into rows. [`plan`] maps records to columns, [`value`] converts JSON values to column
//! types, and [`Decode`] reads records into your own types.
//!
//! This crate does not depend on a database driver. Each connector builds its own statements.

// The modules form layers, from the lowest to the highest. A module imports only from its own layer and from
// lower ones, which `layer_check` checks.

mod dialect;
mod table;
pub mod value;

mod convert;
mod decode;
mod typed;

mod batch;
mod config;
mod declared;
mod expression;
mod map;
mod route;
pub mod statement;

mod ddl;
mod extract;
mod offline;
mod origin;
mod preview;
mod read_tables;
mod replica;
// The documented trait `Database` uses the types of this module, so it is public.
#[doc(hidden)]
pub mod sink;
mod verify;

#[doc(hidden)]
pub mod internal;
#[cfg(test)]
mod layer_check;
pub mod plan;

pub use sink::{Database, TableSink};
pub use typed::{Change, Decode, MaybeUnchanged, Operation};
