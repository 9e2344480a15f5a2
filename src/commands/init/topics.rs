//! Selects the topics for `init`, samples them, and proposes a table for each.

use std::sync::Arc;

use oncesink::config::{Config, KafkaSection};
use oncesink::internal::kafka::Monitor;
use oncesink::internal::offline::{DdlPlan, OfflineConnector, ProposalRequest, TableProposal};
use oncesink::{Part, Record, Topics};
use serde_json::{Value, json};

use super::InitArgs;
use crate::commands::shared::tables::SAMPLED;
use crate::commands::shared::{cluster, sample};
use crate::exit::CliError;
use crate::output::counted;
use crate::registry::ConnectorRegistry;

/// The most topics that `init` takes if none are named. With more, the user is unlikely to want all of them.
const UNNAMED_MAX: usize = 20;

/// A topic with its sample records and the table that `init` proposes for it.
pub(super) struct SampledTopic {
    pub(super) name: Arc<str>,
    parts: Vec<Part>,
    pub(super) proposal: TableProposal,
}

impl SampledTopic {
    pub(super) fn records(&self) -> Vec<Record<'_>> {
        self.parts.iter().flat_map(Part::records).collect()
    }

    /// Returns whether the proposed table is a copy of a source table.
    pub(super) fn is_copy(&self) -> bool {
        !self.proposal.source_settings.is_empty()
    }

    pub(super) fn text(&self) -> String {
        let TableProposal { table, format, notes, .. } = &self.proposal;
        let notes: String = notes.iter().map(|note| format!("\n  note: {note}")).collect();
        format!(
            "{} -> table {table}: {format}; {} sampled{notes}",
            self.name,
            counted(self.records().len(), "record")
        )
    }

    pub(super) fn json(&self) -> Value {
        let TableProposal { table, format, notes, .. } = &self.proposal;
        json!({ "topic": &*self.name, "table": table, "format": format, "sampled": self.records().len(), "notes": notes })
    }
}

/// Samples the topics and proposes their tables. Returns at least one topic, and a message for each topic
/// that was skipped. A topic that the user named is never skipped, and causes an error instead.
pub(super) async fn sample_and_propose(
    registry: &ConnectorRegistry,
    config: &Config,
    init: &InitArgs,
) -> Result<(Vec<SampledTopic>, Vec<String>), CliError> {
    let asked = &init.topics;
    let (kafka, sink) = (&config.kafka, &config.sinks[0]);
    let (monitor, dry) = (cluster::monitor(kafka)?, registry.offline(sink)?);

    let (mut topics, mut left_out, mut taken) = (Vec::new(), Vec::new(), Vec::new());
    for name in names(&monitor, kafka, asked).await? {
        let Some(parts) = sample::oldest_and_newest(&monitor, kafka, sink, &name, SAMPLED).await? else {
            let meant =
                monitor.meant(&name).await.ok().flatten().map(|near| format!(". Did you mean {near}?"));
            return Err(CliError::preflight(format!(
                "topic {name} does not exist, or you are not authorized to read it{}",
                meant.unwrap_or_default()
            )));
        };

        let records: Vec<Record<'_>> = parts.iter().flat_map(Part::records).collect();
        let proposal = match records.len() {
            0 => Err("it has no records to infer a table from; produce one first".to_owned()),
            _ if !sink.schemas.has_registry()
                && records.iter().any(|record| matches!(record.framed_value(), Ok(Some(_)))) =>
            {
                Err("its records refer to schemas in a schema registry; add --registry URL".to_owned())
            }
            _ => {
                let request = request(init, &name, &taken);
                let propose = || dry.propose(&request, &records);
                sink.schemas
                    .answer(&records, propose)
                    .await
                    .map_err(|failure| CliError::preflight(failure.to_string()))?
            }
        };
        match proposal {
            Ok(proposal) => {
                taken.push(proposal.table.clone());
                topics.push(SampledTopic { name, parts, proposal });
            }
            Err(why) if asked.iter().any(|named| *named == *name) => {
                return Err(CliError::preflight(format!("topic {name}: {why}")));
            }
            Err(why) => left_out.push(format!("{name} was skipped: {why}")),
        }
    }

    if topics.is_empty() {
        left_out.insert(0, format!("kafka {}: found no topic with JSON objects or CSV", kafka.brokers()));
        return Err(CliError::preflight(left_out.join("\n")));
    }
    Ok((topics, left_out))
}

fn request<'r>(init: &'r InitArgs, topic: &'r str, taken: &'r [String]) -> ProposalRequest<'r> {
    ProposalRequest {
        topic,
        taken,
        snake_case: init.snake_case,
        offsets: (init.offsets || init.no_offsets).then_some(init.offsets),
        csv_fields: &init.csv_fields,
        ..ProposalRequest::default()
    }
}

/// Proposes the mappings again for the tables that exist, so that they name no column that these tables
/// lack. Returns the number of these tables.
pub(super) fn fit_to_existing_tables(
    topics: &mut [SampledTopic],
    tables: &dyn DdlPlan,
    connector: &dyn OfflineConnector,
    init: &InitArgs,
) -> Result<usize, CliError> {
    let names = Vec::from_iter(topics.iter().map(|topic| topic.proposal.table.clone()));
    let mut count = 0;
    for (nth, topic) in topics.iter_mut().enumerate() {
        let Some(columns) = tables.columns(&names[nth]) else { continue };
        let primary_key = tables.primary_key(&names[nth]);
        let request = ProposalRequest {
            existing_columns: Some(&columns),
            existing_primary_key: primary_key.as_ref(),
            ..request(init, &topic.name, &names[..nth])
        };
        topic.proposal = connector
            .propose(&request, &topic.records())
            .map_err(|why| CliError::preflight(format!("topic {}: {why}", topic.name)))?;
        count += 1;
    }
    Ok(count)
}

async fn names(monitor: &Monitor, kafka: &KafkaSection, asked: &[String]) -> Result<Vec<Arc<str>>, CliError> {
    let topics = if asked.is_empty() { Topics::parse(["^[^_].*"]) } else { Topics::parse(asked) }
        .map_err(CliError::configuration)?;
    monitor.cluster_id().await.map_err(|error| {
        CliError::preflight(format!(
            "--brokers {}: {}",
            kafka.brokers(),
            monitor.explain(&error, kafka.brokers())
        ))
    })?;

    let matching = monitor.matching(&topics).await.map_err(|error| cluster::kafka_error(kafka, &error))?;
    let mut names: Vec<Arc<str>> = matching.into_iter().map(|(name, _)| name).collect();
    names.sort();
    if asked.is_empty() && names.len() > UNNAMED_MAX {
        let some = names[..UNNAMED_MAX].join(", ");
        return Err(CliError::configuration(format!(
            "the cluster has {} topics. Pass the topics that you want to init, by name or as a regex \
             such as '^shop'. The first topics are: {some}, ...",
            names.len()
        )));
    }

    names.splice(0..0, topics.names().iter().cloned());
    let unmet = topics.patterns().iter().find(|pattern| !names.iter().any(|name| pattern.matches(name)));
    match unmet.filter(|_| !asked.is_empty()) {
        Some(pattern) => Err(CliError::preflight(format!("no topic matches {}", pattern.text()))),
        None => Ok(names),
    }
}
