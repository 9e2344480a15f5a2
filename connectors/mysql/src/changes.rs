//! The shared types for the changes of a batch, applied to a MySQL table.

use oncesink_sql::internal::sink;

use crate::catalog::Table;

pub(crate) type BatchChanges = sink::BatchChanges<Table>;
pub(crate) type TableChanges = sink::TableChanges<Table>;
pub(crate) type Step<'p> = sink::Step<'p, Table>;
