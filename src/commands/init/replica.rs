//! The advice of `init` for Debezium topics: whether the target needs replica mode, and what to check at the
//! source.

use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::internal::tables::NEEDS_REPLICA_MODE;

use super::topics::SampledTopic;
use crate::commands::operator_name;
use crate::exit::CliError;
use crate::output::counted;
use crate::registry::ConnectorRegistry;

/// What the target database has for the topics that are copies.
#[derive(Default)]
pub(super) struct ExistingCopies {
    /// The number of topics whose table exists and can be written.
    pub(super) count: usize,
    pub(super) needs_replica_mode: bool,
    pub(super) hints: Vec<String>,
}

impl ExistingCopies {
    /// Reads the tables. `init` also works without the database, so a failure only results in a hint.
    pub(super) async fn read(
        registry: &ConnectorRegistry,
        sink: &SinkSection,
        topics: &[SampledTopic],
    ) -> Result<Self, CliError> {
        let (connector, who, mut found) = (registry.connector(sink)?, operator_name(), Self::default());
        let copies = Vec::from_iter(topics.iter().filter(|topic| topic.is_copy()));
        if copies.is_empty() {
            return Ok(found);
        }

        // Connect once first, so that an unreachable server costs only one timeout.
        let mut error = connector.inspect(sink, &[], &who).await.err();
        for topic in if error.is_none() { &copies[..] } else { &[] } {
            match connector.inspect(sink, &[Arc::clone(&topic.name)], &who).await {
                Ok(inspected) => {
                    found.count += 1;
                    found.needs_replica_mode |=
                        inspected.warnings.iter().any(|one| one.code == NEEDS_REPLICA_MODE);
                }
                Err(failed) => error = error.or(Some(failed)),
            }
        }

        if found.needs_replica_mode {
            found.hints.push(
                "the target has replica = true, because its tables have foreign keys or triggers. The command \
                 check names any privilege that this needs, and the objects that can still spoil the copy".to_owned(),
            );
        } else if let Some(error) = error {
            found.hints.push(format!(
                "if your tables have foreign keys or triggers, add replica = true to the target. {} could not \
                 be inspected: {error}",
                counted(copies.len() - found.count, "table")
            ));
        }
        Ok(found)
    }
}

/// Returns the distinct settings that the sources of these topics need.
pub(super) fn source_settings(topics: &[SampledTopic]) -> Vec<String> {
    let mut settings = Vec::new();
    for setting in topics.iter().flat_map(|topic| &topic.proposal.source_settings) {
        if !settings.contains(setting) {
            settings.push(setting.clone());
        }
    }
    settings
}
