//! The built-in Postgres connector. It writes records as table rows in the transaction that advances the
//! stored offsets.
//!
//! The configuration ([`oncesink_sql::plan::ConfiguredTableMappings`]) and the catalog give a mapping for
//! each topic. [`Sink::encode`] turns a batch into statements with values in the Postgres binary format, and
//! [`Sink::write`] sends them. No part of a record ever becomes SQL text. No value is silently changed: a
//! value that its column cannot hold makes the record a bad record.
//!
//! [`Sink::encode`]: oncesink_engine::Sink::encode
//! [`Sink::write`]: oncesink_engine::Sink::write

// Some shared code serves only `verify`. The build with that feature still reports what is really unused.
#![cfg_attr(not(feature = "verify"), allow(dead_code, unused_imports))]

mod partitions;
mod quote;
mod types;
mod value;

pub mod store;

mod catalog;
mod changes;
mod parameter_types;

mod block;
mod cost;
mod custom_sql;
mod encode;
mod execute;
mod parsing;
mod statement;

mod search;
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
