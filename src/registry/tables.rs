//! Looks up the abilities that only the connectors with SQL tables have.

use oncesink::Record;
use oncesink::config::{SinkKind, SinkSection};
use oncesink::plan::ConfiguredTableMappings;
use oncesink::plan::dry::{DeclaredTable, DryRun, OfflineConnector};

use super::ConnectorRegistry;
use crate::commands::init::create::TableCreator;
use crate::exit::CliError;

impl ConnectorRegistry {
    /// Returns the descriptions of the connectors that write to SQL tables.
    pub(crate) fn table_kinds(&self) -> impl Iterator<Item = SinkKind> {
        self.entries.iter().filter(|entry| entry.offline.is_some()).map(|entry| entry.connector.kind())
    }

    /// Returns the part of a sink's connector that works without a database connection.
    pub(crate) fn offline(&self, sink: &SinkSection) -> Result<&'static dyn OfflineConnector, CliError> {
        let offline =
            self.sink_entry(sink).and_then(|entry| entry.offline).ok_or_else(|| has_no_tables(sink))?;
        Ok(offline())
    }

    pub(crate) fn table_creator(&self, sink: &SinkSection) -> Result<&dyn TableCreator, CliError> {
        self.sink_entry(sink)
            .and_then(|entry| entry.table_creator.as_deref())
            .ok_or_else(|| has_no_tables(sink))
    }

    /// Computes what records of one topic would do to the declared tables.
    pub(crate) fn trial(
        &self,
        sink: &SinkSection,
        tables: &[DeclaredTable],
        topic: &str,
        records: &[Record<'_>],
    ) -> Result<DryRun, CliError> {
        let trial = self.offline(sink)?.trial(
            &sink.sink_config::<ConfiguredTableMappings>()?,
            tables,
            topic,
            records,
        );
        trial.map_err(|why| {
            CliError::configuration(oncesink::Failure::fatal(why).of_sink(&sink.name).to_string())
        })
    }
}

fn has_no_tables(sink: &SinkSection) -> CliError {
    CliError::configuration(format!(
        "{}: this command supports only sinks that write to postgres, mysql or sqlite tables",
        sink.name
    ))
}
