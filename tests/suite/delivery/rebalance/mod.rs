//! Owners that come, go, freeze and wake up, with the real command as processes: rows exist once whatever they do to one another.

mod flow;
pub(crate) mod frozen;
pub(crate) mod group;
mod joins;
mod kills;
pub(crate) mod load;
mod locked;
mod mistaken;
mod network;
mod overtaken;
mod positions;
mod revoke;
mod shared_key;
