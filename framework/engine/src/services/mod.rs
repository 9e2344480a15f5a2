//! The highest layer: the features that are built on sinks, such as the outbox relay and the replay of dead
//! letters.

pub mod dead_letters;
pub mod entries;
#[doc(hidden)]
pub mod id_paths;
pub(crate) mod operable;
pub mod relay;
#[doc(hidden)]
pub mod verify;
