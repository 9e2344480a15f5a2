//! Gives access to the mapping logic of the bundled connectors without a database connection.

use oncesink::Record;
use oncesink::config::SinkSection;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::plan::dry::{DeclaredTable, DryRun, OfflineConnector};

use crate::exit::CliError;

/// Returns the offline part of the bundled connector that a sink uses.
pub(crate) fn connector(sink: &SinkSection) -> Result<&'static dyn OfflineConnector, CliError> {
    let all = [oncesink_postgres::DRY, oncesink_mysql::DRY, oncesink_sqlite::DRY];
    let found = all.into_iter().find(|dry| sink.relay().is_none() && dry.dialect().kind == sink.target.kind);
    found.ok_or_else(|| {
        CliError::configuration(format!(
            "{}: this command supports only sinks that write to postgres, mysql or sqlite tables",
            sink.name
        ))
    })
}

/// Computes what records of one topic would do to the declared tables.
pub(crate) fn trial(
    sink: &SinkSection,
    tables: &[DeclaredTable],
    topic: &str,
    records: &[Record<'_>],
) -> Result<DryRun, CliError> {
    let trial =
        connector(sink)?.trial(&sink.sink_config::<ConfiguredTableMappings>()?, tables, topic, records);
    trial
        .map_err(|why| CliError::configuration(oncesink::Failure::fatal(why).of_sink(&sink.name).to_string()))
}
