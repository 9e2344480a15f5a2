//! Items that only oncesink's own crates need. They may change in any version.

pub use crate::catalog::column_types;
pub use crate::catalog::declared::DRY;
pub use crate::sink::Postgres;
pub use crate::store::classify::register_error_classifier;
pub use crate::store::storage::{TableDurability, storage_of};
#[cfg(feature = "testing")]
pub use crate::test_table::of_every_type;
