//! The highest layer: the features that are built on sinks, such as the outbox relay and the replay of dead
//! letters.

pub(crate) mod dead_letters;
pub(crate) mod entries;
pub mod id_paths;
pub(crate) mod operable;
pub(crate) mod relay;
pub mod verify;
