//! Tests of failures between the sink and its database. Each module injects one kind of fault and then checks
//! the tables.

mod asynchronous;
mod bad_records;
mod chaos;
mod clock;
mod commit;
mod connector;
mod disk_full;
mod errors;
mod extensions;
mod failover;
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
mod several_sinks;
mod slow_statements;
mod terminated;
mod unexplained;
mod unusable_tables;
mod waiting_sessions;
