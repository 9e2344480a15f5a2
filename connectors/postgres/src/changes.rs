//! The shared types for the changes of a batch, applied to a Postgres table.

use oncesink_sql::internal::sink;

use crate::catalog::Table;

pub(crate) type TableChanges = sink::TableChanges<Table>;
pub(crate) type Step<'p> = sink::Step<'p, Table>;
pub(crate) type Run<'p> = sink::Run<'p, Table>;
