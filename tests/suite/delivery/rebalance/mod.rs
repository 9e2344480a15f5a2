//! Tests that each row is written once while real processes join, leave, are suspended and resume.

mod coordinator;
pub(crate) mod frozen;
pub(crate) mod group;
mod joins;
mod kills;
pub(crate) mod load;
mod locked;
mod network;
mod overtaken;
mod positions;
mod revoke;
mod shared_key;
mod stall_monitor;
mod static_member;
