//! The shared types for the changes of a batch, applied to a SQLite table.

use oncesink_sql::internal::sink;

use crate::catalog::Table;

pub(crate) type BatchChanges = sink::BatchChanges<Table>;
pub(crate) type TableChanges = sink::TableChanges<Table>;
