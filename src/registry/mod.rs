//! The registry of connectors. An author adds a connector with its concrete types, and the commands look it
//! up by name and use it as a trait object.

mod connector;
mod entry;
mod inspection;
mod inspector;
pub(crate) mod members;
mod preview;
mod relay;
mod store;
mod tables;
#[cfg(test)]
mod tests;
mod validate;

use std::sync::{Mutex, Weak};

use oncesink::config::{Config, SinkKind, SinkSection};

use self::connector::AnyConnector;
pub(crate) use self::entry::RegistryEntry;
pub(crate) use self::inspection::{InspectedTargets, Repetition};
use self::inspector::SinkInspector;
pub(crate) use self::preview::{RecordOutcome, SampledRecords, TopicJudgement, TopicPreview};
pub(crate) use self::relay::AnyRelay;
use self::relay::RelaySupport;
pub(crate) use self::store::AnyStore;
use crate::commands::reset::rows::RowDeleter;
use crate::exit::CliError;

/// The available connectors, in the order in which they were added.
#[derive(Default)]
pub(crate) struct ConnectorRegistry {
    entries: Vec<RegistryEntry>,
    /// The last result of [`Self::inspector`].
    inspector: Mutex<Weak<SinkInspector>>,
}

impl ConnectorRegistry {
    /// Adds a connector. It replaces an earlier one of the same kind, but keeps its relay, which does not use
    /// the sink.
    pub(crate) fn add(&mut self, mut entry: RegistryEntry) {
        let replaced = self.remove(entry.name());
        entry.relay = entry.relay.or(replaced.and_then(|replaced| replaced.relay));
        self.entries.push(entry);
    }

    pub(crate) fn remove(&mut self, kind: &str) -> Option<RegistryEntry> {
        let index = self.entries.iter().position(|entry| entry.name() == kind)?;
        Some(self.entries.remove(index))
    }

    fn find(&self, kind: &str) -> Option<&RegistryEntry> {
        self.entries.iter().find(|entry| entry.name() == kind)
    }

    /// Returns the entry of a sink, or `None` for a relay and for a connector of another program.
    pub(crate) fn sink_entry(&self, sink: &SinkSection) -> Option<&RegistryEntry> {
        self.find(&sink.target.kind).filter(|_| sink.relay().is_none() && !sink.target.lacks_connector())
    }

    pub(crate) fn row_deleter(&self, sink: &SinkSection) -> Option<&dyn RowDeleter> {
        self.sink_entry(sink)?.row_deleter.as_deref()
    }

    /// Returns the connector and the factory for a relay's `source.kind`.
    pub(crate) fn relay(&self, relay: &SinkSection) -> Result<&RelaySupport, CliError> {
        self.find(&relay.target.kind).and_then(|entry| entry.relay.as_ref()).ok_or_else(|| {
            let known: Vec<&str> =
                self.entries.iter().filter(|entry| entry.relay.is_some()).map(RegistryEntry::name).collect();
            let (name, kind, known) = (&relay.name, &relay.target.kind, known.join(", "));
            CliError::configuration(format!(
                "relays.{name}.source.kind: there is no relay for {kind:?}. The supported kinds are: \
                 {known}"
            ))
        })
    }

    /// Returns the descriptions of all connectors, which the configuration parser needs.
    pub(crate) fn kinds(&self) -> Vec<SinkKind> {
        self.entries.iter().map(|entry| entry.connector.kind()).collect()
    }

    /// Parses the connector-specific options of each sink, so that errors are found before any connection is
    /// made.
    pub(crate) fn check(&self, config: &Config) -> Result<(), CliError> {
        let mut lines = Vec::new();
        for sink in &config.sinks {
            if let Err(error) = self.connector(sink)?.check_keys(sink) {
                lines.extend(error.lines());
            }
            lines.extend(oncesink::plan::check_schema_files(&sink.schemas).err());
        }
        if lines.is_empty() { Ok(()) } else { Err(CliError::configuration(lines.join("\n"))) }
    }

    /// Returns the connector that a sink or a relay uses.
    pub(crate) fn connector(&self, sink: &SinkSection) -> Result<&dyn AnyConnector, CliError> {
        if sink.relay().is_some() {
            return Ok(&*self.relay(sink)?.connector);
        }
        self.find(&sink.target.kind).map(|entry| &*entry.connector).ok_or_else(|| {
            let known: Vec<&str> = self.entries.iter().map(RegistryEntry::name).collect();
            CliError::configuration(format!(
                "sinks.{}.target.kind: unknown kind {:?}. The supported kinds are: {}",
                sink.name,
                sink.target.kind,
                known.join(", ")
            ))
        })
    }
}
