//! The released types that connectors and programs use. They cannot gain fields or variants.

pub mod capability;
pub(crate) mod column;
mod handover;
pub(crate) mod index_advice;
pub mod quote;
pub(crate) mod table_config;
pub(crate) mod typed;
