//! What a record is, by its own bytes: JSON, Kafka Connect's envelope with its schema, a change event.
//!
//! Must not: know a table, or guess. What only the reader can know stands in the file.

pub(crate) mod arena;
mod avro;
pub(crate) mod csv;
pub(crate) mod debezium;
pub(crate) mod decoder;
pub(crate) mod document;
pub(crate) mod foreign;
pub(crate) mod json;
mod json_schema;
pub(crate) mod key;
pub(crate) mod markers;
pub(crate) mod output;
mod protobuf;
pub(crate) mod registered;
mod scan;
pub(crate) mod schema;
pub(crate) mod schema_file;
pub(crate) mod shape;
pub(crate) mod structured;
pub(crate) mod text;
