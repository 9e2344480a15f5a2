//! How a connector describes a table and receives its values.

pub(crate) mod behaviour;
pub(crate) mod column;
mod downcast;
pub(crate) mod index_advice;
pub(crate) mod insert_triggers;
pub(crate) mod object;
pub mod quote;
pub(crate) mod trigger;
pub(crate) mod typed;
