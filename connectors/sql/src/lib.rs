//! The code that the SQL connectors share: oncesink's own tables, the outbox and `verify`. It also re-exports
//! the crate `oncesink-mapping`, which turns records into rows.
//!
//! This crate must not depend on a database driver. Each connector builds its own statements.

// Some shared code serves only `verify`. The build with that feature still reports what is really unused.
#![cfg_attr(not(feature = "verify"), allow(dead_code, unused_imports))]

mod bookkeeping;
mod definition;
mod driver;
mod hosts;
mod outbox;
mod pool;
mod url_parameters;
#[cfg(feature = "verify")]
mod verify;

pub use oncesink_mapping::{
    Change, Database, Decode, MaybeUnchanged, Operation, TableSink, plan, statement, value,
};

#[doc(hidden)]
pub mod internal;

mod offsets;
