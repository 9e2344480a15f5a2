//! The types and traits that connectors see: records, batches, errors, sinks and stores. This layer opens no
//! connection.

pub(crate) mod accounting;
pub(crate) mod batch;
pub(crate) mod commit_refusal;
pub mod custom_sink;
pub(crate) mod dead_letter;
pub(crate) mod decision;
pub(crate) mod deferred_advice;
pub(crate) mod diagnostic;
pub(crate) mod error;
pub(crate) mod hazards;
pub(crate) mod inbox;
pub(crate) mod members;
pub(crate) mod outbox;
pub(crate) mod position;
pub(crate) mod preview;
mod reason;
pub(crate) mod record;
pub(crate) mod recorded_keys;
pub(crate) mod rejection_code;
pub(crate) mod schemas;
pub(crate) mod settings;
pub(crate) mod sink;
pub(crate) mod store;
pub(crate) mod suspicion;
pub(crate) mod tables;
pub(crate) mod topics;
pub(crate) mod unknown_fields;
