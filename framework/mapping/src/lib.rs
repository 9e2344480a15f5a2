//! Turns Kafka records into rows. [`plan`] maps records to columns, [`value`] converts JSON values to column
//! types, and [`Decode`] reads records into your own types.
//!
//! This crate does not depend on a database driver. Each connector builds its own statements.

// Each module is a layer, and imports only from those that come before it in `layer_check`.
mod batch;
mod change;
mod config;
mod convert;
mod ddl;
mod declared;
mod decode;
mod dialect;
mod extract;
mod map;
mod offline;
mod origin;
mod preview;
mod replica;
mod route;
mod row;
mod sink;
pub mod statement;
mod table;
mod typed;
mod typed_mappings;
pub mod value;
mod verify;

#[doc(hidden)]
pub mod internal;
#[cfg(test)]
mod layer_check;
pub mod plan;

pub use sink::{Database, TableSink};
pub use typed::{Change, Decode, MaybeUnchanged, Operation};
