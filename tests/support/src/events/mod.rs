//! Events of aggregates on their way to a topic: who writes them, who counts them, and the programs of the usual kind that must double some.
//!
//! Invariant: the events of an aggregate are numbered from 1 without a gap, so its version says what a reader has to find.

mod application;
mod quota;
mod tally;
pub mod usual;

pub use application::{Application, SPARED};
pub use quota::Quota;
pub use tally::{Count, Follower};

/// Aggregates are numbered from 0.
pub const AGGREGATES: i64 = 24;

/// The value of an event: about 200 bytes, without a character that SQL would want escaped.
pub fn value(aggregate: impl std::fmt::Display, number: impl std::fmt::Display) -> String {
    format!("{{\"partition_id\":{aggregate},\"seq\":{number},\"note\":\"{}\"}}", "o".repeat(160))
}

/// Aggregate and number in a value. Those of an [`Order`](crate::control::Order) are its partition and its number there.
pub fn numbers(value: &str) -> (i64, i64) {
    let read = || {
        let (aggregate, rest) = value.strip_prefix("{\"partition_id\":")?.split_once(',')?;
        let (number, _) = rest.strip_prefix("\"seq\":")?.split_once(',')?;
        Some((aggregate.parse().ok()?, number.parse().ok()?))
    };
    read().unwrap_or_else(|| panic!("no value of ours: {value}"))
}
