//! Tests of failures between the sink and its database. Each module injects one kind of fault and then checks
//! the tables.

mod asynchronous;
mod chaos;
mod clock;
mod commit;
mod connector;
mod disk_full;
mod errors;
mod extensions;
mod failover;
mod isolation;
mod lost_claims;
mod metric;
mod mysql_locks;
mod offsets;
mod orphans;
pub(crate) mod outage;
mod partitioned;
mod policies;
mod read_only;
pub(crate) mod rotated;
mod several;
mod sick;
mod slow_statements;
mod terminated;
mod unexplained;
mod waiting_sessions;
