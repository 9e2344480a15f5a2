//! The built-in connector for MySQL and MariaDB. It writes records as table rows in the transaction that
//! advances the stored offsets.
//!
//! The configuration ([`oncesink_sql::plan::ConfiguredTableMappings`]) and the catalog give a mapping for
//! each topic. [`Sink::encode`] turns a batch into rows of the exact values that will be stored, and
//! [`Sink::write`] sends them in an ordered script. No part of a record can become SQL syntax. Neither the
//! connector nor the server silently changes a value: a value that its column cannot hold makes the record a
//! bad record.
//!
//! [`Sink::encode`]: oncesink_engine::Sink::encode
//! [`Sink::write`]: oncesink_engine::Sink::write

// Some shared code serves only `verify`. The build with that feature still reports what is really unused.
#![cfg_attr(not(feature = "verify"), allow(dead_code, unused_imports))]

mod error_numbers;
mod quote;
mod types;
mod value;

pub mod store;

mod catalog;
mod changes;

mod custom_sql;
mod equal_keys;
#[cfg(feature = "verify")]
mod verify;
mod write;

mod sink;
#[cfg(feature = "testing")]
mod test_table;
pub use sink::{TableSink, Tables};

#[doc(hidden)]
pub mod internal;

#[cfg(test)]
mod layer_check;
