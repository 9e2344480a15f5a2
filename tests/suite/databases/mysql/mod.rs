//! Behaviour that is specific to MySQL and MariaDB: statements that outlive their client, server timeouts
//! that release a silent client's locks, and server outages.

mod frozen;
mod kills;
mod outage;
mod padded_keys;
mod partial_revokes;
mod rotated;
