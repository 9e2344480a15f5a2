//! How records of each format become rows, and how tables are created for them.

mod batch_sizes;
pub(crate) mod behaviour;
mod beside_rows;
mod binlog_events;
pub(crate) mod capabilities;
mod debezium_types;
mod envelopes;
mod expressions;
mod fixture;
mod formats;
mod lock_order;
mod natural_keys;
mod ordinary_tables;
mod partial_upserts;
mod partitioned_tables;
pub(crate) mod payloads;
pub(crate) mod random;
mod registry;
mod replica;
mod round_trips;
mod schema_files;
mod server_costs;
mod shared_upserts;
mod tables;
mod timestamp_triggers;
mod triggers;
mod unused_fields;
