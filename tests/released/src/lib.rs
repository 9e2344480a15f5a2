//! Generated programs that together name every public item of the released versions.

pub mod at_05516f1;
pub mod at_0ee6aefd;
pub mod at_1a4bc4f8;
pub mod at_27bb3cec;
pub mod at_42f88998;
pub mod at_70e146e;
pub mod at_792ed06f;
pub mod at_a2aa064e;
pub mod at_e4f16d8a;
pub mod at_fdbba103;
pub mod at_ff885f3d;
