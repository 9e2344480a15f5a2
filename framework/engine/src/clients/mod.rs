//! The clients for Kafka and the schema registry, and the probes that explain why a connection failed.

#[cfg(feature = "sqlx")]
pub mod ca_file;
pub(crate) mod credentials;
pub mod diagnose;
pub(crate) mod http;
pub(crate) mod kafka;
pub(crate) mod schemas;
