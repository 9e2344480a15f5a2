//! The code that several commands use. It must not import a command.

pub(crate) mod cluster;
pub(crate) mod duplicates;
pub(crate) mod group_conflict;
pub(crate) mod new_file;
pub(crate) mod obstacles;
pub(crate) mod pauses;
pub(crate) mod relay;
pub(crate) mod sample;
pub(crate) mod tables;
pub(crate) mod target_option;
