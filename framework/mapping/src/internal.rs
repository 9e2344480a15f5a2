//! Items that only oncesink's own crates need. They may change in any version.

pub use crate::batch::usage::ColumnUsage;
pub use crate::origin::{FindRowsByOffset, ProducedRows, TableWithSourceOffsets};
pub use crate::scratch::{DestinationTable, RECORD_COLUMNS};
