//! Kafka and the databases behind TLS, passwords and certificates: rows flow once, and whatever is refused is said in one line.

mod authorities;
mod ca_files;
mod database;
mod fixture;
mod flow;
mod kafka;
mod libraries;
mod rotation;
