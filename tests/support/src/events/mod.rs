//! Writes and counts events that are published to a topic, and provides conventional publishers as controls.
//!
//! The events of an aggregate are numbered from 1 without gaps, so its version determines what a reader must
//! find.

mod application;
mod quota;
mod tally;
pub mod usual;

pub use application::{Application, RESERVED_AGGREGATE};
pub use quota::Quota;
pub use tally::{Count, Follower};

/// Aggregates are numbered from 0.
pub const AGGREGATES: i64 = 24;

/// Returns an event's value, which has about 200 bytes and needs no escaping in SQL.
pub fn value(aggregate: impl std::fmt::Display, number: impl std::fmt::Display) -> String {
    format!("{{\"partition_id\":{aggregate},\"seq\":{number},\"note\":\"{}\"}}", "o".repeat(160))
}

/// Returns the aggregate and the event number in a value. For an [`Order`](crate::control::Order), these are
/// its partition and sequence number.
pub fn numbers(value: &str) -> (i64, i64) {
    let read = || {
        let (aggregate, rest) = value.strip_prefix("{\"partition_id\":")?.split_once(',')?;
        let (number, _) = rest.strip_prefix("\"seq\":")?.split_once(',')?;
        Some((aggregate.parse().ok()?, number.parse().ok()?))
    };
    read().unwrap_or_else(|| panic!("not the value of a test event: {value}"))
}
