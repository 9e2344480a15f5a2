//! The clients for Kafka and the schema registry, and the probes that explain why a connection failed.

#[cfg(feature = "sqlx")]
#[doc(hidden)]
pub mod ca_file;
pub(crate) mod credentials;
#[doc(hidden)]
pub mod diagnose;
pub(crate) mod http;
pub mod kafka;
pub mod schemas;
