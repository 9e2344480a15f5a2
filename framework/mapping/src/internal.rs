//! Items that only oncesink's own crates need. They may change in any version.

pub use crate::origin::{FindRowsByOffset, ProducedRows, ProducedTableRows, TableWithSourceOffsets};
pub use crate::verify::access::statement_access;
pub use crate::verify::destination::DestinationTable;
pub use crate::verify::row_change::{
    Amount, ChangeAction, ChangeVersion, EncodedCell, EncodedRow, RecordChanges, RowChange,
};
pub use crate::verify::scratch::inserts;
