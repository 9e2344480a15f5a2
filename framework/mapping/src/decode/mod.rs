//! Decodes the key and the value of a record into [`Value`](crate::value::Value)s, with their schemas.
//!
//! [`document::DocumentDecoder`] is the entry point. It recognizes the format, and calls the module for it. A
//! decoder provides the top-level fields as typed values, and most nested ones as JSON text.
//!
//! [`crate::typed`] gives the same values to custom sinks, as their own serde types.
//!
//! Decoders know nothing about tables, and they do not guess. What a record does not reveal, such as the
//! names of CSV fields, comes from the configuration.
//!
//! Nested values have the JSON that Kafka Connect would have written, so every option works with every
//! format. A whole Avro or Protobuf record is printed only if something needs it as JSON. So is a line of
//! CSV, and a record in a top-level field if rows are nested: each is a
//! [`TypedObject`](crate::value::TypedObject).

pub(crate) mod arena;
mod avro;
pub(crate) mod connect;
pub(crate) mod csv;
pub(crate) mod debezium;
pub(crate) mod decoder;
pub(crate) mod document;
pub(crate) mod error;
pub(crate) mod json;
pub(crate) mod json_merge;
mod json_schema;
mod json_writer;
pub(crate) mod key;
pub(crate) mod markers;
pub(crate) mod object;
mod protobuf;
mod registry;
mod scan;
pub(crate) mod schema;
pub(crate) mod schema_file;
pub(crate) mod structured;
pub(crate) mod text;
mod typed_object;
pub(crate) mod unsupported;
pub(crate) mod varying;

pub(crate) use avro::BRANCH_FIELD;
pub(crate) use connect::may_be_envelope;
