//! Programs that name everything public, each of one version.

pub mod at_05516f1;
pub mod at_0ee6aefd;
pub mod at_70e146e;
pub mod at_a2aa064e;
pub mod at_fdbba103;
