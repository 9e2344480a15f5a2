//! The code that the SQL connectors share: oncesink's own tables, the outbox and `verify`. It also re-exports
//! the crate `oncesink-mapping`, which turns records into rows.
//!
//! This crate must not depend on a database driver. Each connector builds its own statements.

// Some shared code serves only `verify`. The build with that feature still reports what is really unused.
#![cfg_attr(not(feature = "verify"), allow(dead_code, unused_imports))]

#[doc(hidden)]
pub mod bookkeeping;
#[doc(hidden)]
pub mod definition;
#[doc(hidden)]
pub mod hosts;
#[doc(hidden)]
pub mod offsets;
#[doc(hidden)]
pub mod outbox;
#[doc(hidden)]
pub mod pool;
#[doc(hidden)]
pub mod url_parameters;
#[cfg(feature = "verify")]
#[doc(hidden)]
pub mod verify;

pub use oncesink_mapping::{
    Change, Database, Decode, MaybeUnchanged, Operation, TableSink, plan, statement, value,
};
#[doc(hidden)]
pub use oncesink_mapping::{REFERENCE, extract, sink};
