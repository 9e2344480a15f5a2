//! The Redis and Valkey connector of oncesink. [`RedisSink`] turns records into operations, and [`Redis`]
//! applies the operations of a batch together with its offsets in one Lua script.
//!
//! Redis has no rollback. The set of operations is therefore closed, so that the script can find out whether
//! each of them will succeed.

mod config;
mod encode;
mod number;
mod operation;
mod sink;
mod target;

pub use config::RedisConfig;
pub use sink::RedisSink;
pub use target::{Redis, RedisTx};
