//! Finds the mistakes in the options of a sink or a relay that a start finds without a table or a record.
//!
//! This module must not contact a server.

use oncesink::config::SinkSection;
use oncesink::internal::offline::MappingValidation;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::{Failure, Topics};

use super::ConnectorRegistry;
use crate::commands::operator_name;
use crate::exit::CliError;

/// Checks the options of one kind of sink for its topics.
pub(crate) type Validator = fn(&SinkSection, &Topics) -> Result<(), CliError>;

impl ConnectorRegistry {
    /// The options must have passed [`ConnectorRegistry::check`].
    pub(crate) fn validate(&self, sink: &SinkSection) -> Result<MappingValidation, CliError> {
        let entry = self.sink_entry(sink);
        let mut found =
            match entry.filter(|entry| entry.table_reader.is_some()).and_then(|entry| entry.offline) {
                Some(offline) => offline().validate(&sink.sink_config::<ConfiguredTableMappings>()?),
                None => MappingValidation::default(),
            };

        // A store checks its options when it is created. Only that of Kafka also starts a client then.
        if sink.target.cluster().is_none() {
            let store = self.connector(sink)?.store(sink, &sink.group, &operator_name());
            let [section, database] = sink.keys_in_file();
            let place = format!("{section}.{}.", sink.name);
            found.mistakes.extend(store.err().map(|failure| match failure.message.starts_with(&place) {
                true => failure.message,
                false => format!("{place}{database}: {}", failure.message),
            }));
        }

        if let Some(validator) = entry.and_then(|entry| entry.validator) {
            let topics = Topics::parse(&sink.topics).map_err(CliError::configuration)?;
            found.mistakes.extend(validator(sink, &topics).err().map(|failed| failed.message));
        }

        for message in found.mistakes.iter_mut().chain(&mut found.warnings) {
            *message = Failure::fatal(message.clone()).of_sink(&sink.name).message;
        }
        Ok(found)
    }
}
