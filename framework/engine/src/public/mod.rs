//! The public modules. Each is a list of re-exports, so that a new item is public only if it is added here.
//! Our other crates reach the remaining items through `internal`.

pub mod command_hints;
pub mod entries;
pub mod inbox;
pub mod kafka;
pub mod letters;
pub mod metrics;
pub mod position;
pub mod relay;
pub mod schemas;
pub mod store;
pub mod tables;
