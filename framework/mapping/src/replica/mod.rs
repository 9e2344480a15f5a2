//! Finds what would make a table differ from the source table that it copies. The stores implement replica mode
//! itself.

pub(crate) mod binlog;
mod hazards;
mod repeated_snapshot;
pub(crate) mod source;
mod target;
mod trigger_writes;

use oncesink_engine::config::SinkSection;

use crate::dialect::SqlDialect;

/// Returns whether a sink has `replica = true`. The option belongs to the table sink of this dialect, because a
/// custom connector on the same store may have its own option with that name.
pub fn is_configured(sink: &SinkSection, dialect: &SqlDialect) -> bool {
    sink.target.kind == dialect.kind && !sink.target.lacks_connector() && sink.target.is_enabled("replica")
}
