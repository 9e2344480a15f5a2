//! The lowest layer: small helpers for text, units and secrets, which know nothing of records or servers.

pub(crate) mod back_off;
pub(crate) mod command_hints;
pub(crate) mod environment;
pub(crate) mod host;
pub mod manual;
pub mod names;
pub(crate) mod ordered;
pub(crate) mod partition_log;
pub mod path;
pub(crate) mod plural;
pub(crate) mod progress;
pub(crate) mod secret;
pub(crate) mod spelling;
pub(crate) mod text_file;
pub(crate) mod units;
