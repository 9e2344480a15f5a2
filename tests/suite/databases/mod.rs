//! Behaviour that is specific to one database, or to one way of hosting it.

mod backups;
mod default_zones;
mod hosted;
mod mysql;
mod poolers;
mod redis;
mod sqlite;
mod time_zones;
