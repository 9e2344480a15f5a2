//! Items that only oncesink's own crates need. They may change in any version.

pub use oncesink_mapping::internal::*;

pub mod bookkeeping {
    pub use crate::bookkeeping::*;
}

pub mod definition {
    pub use crate::definition::*;
}

pub mod driver {
    pub use crate::driver::*;
}

pub mod hosts {
    pub use crate::hosts::*;
}

pub mod offsets {
    pub use crate::offsets::*;
}

pub mod outbox {
    pub use crate::outbox::*;
}

pub mod pool {
    pub use crate::pool::*;
}

pub mod url_parameters {
    pub use crate::url_parameters::*;
}

#[cfg(feature = "verify")]
pub mod verify {
    pub use crate::verify::*;
}
