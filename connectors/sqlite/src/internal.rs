//! Items that only oncesink's own crates need. They may change in any version.

pub use crate::catalog::declared::DRY;
pub use crate::sink::Sqlite;
pub use crate::store::classify::register_error_classifier;
pub use crate::store::storage::unfit;
#[cfg(feature = "testing")]
pub use crate::test_table::of_every_type;
