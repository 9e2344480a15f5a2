//! The part of `check` that finds the statements which a sink's tables need for the waiting records.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::{OnBadRecord, SinkSection};
use oncesink::internal::offline::DdlPlan;
use oncesink::plan::Diagnostic;
use serde::Serialize;

use super::report::CheckFinding;
use crate::commands::CommandContext;
use crate::commands::shared::sample::TopicSample;
use crate::output::counted;
use crate::registry::ConnectorRegistry;

/// The SQL that the user has to review and run in the database of one sink.
#[derive(Debug, Serialize)]
pub(super) struct NeededDdl {
    pub(super) sink: String,
    pub(super) sql: String,
}

/// Collects the statements for the topics of one sink.
pub(super) struct DdlCheck<'c> {
    registry: &'c ConnectorRegistry,
    sink: &'c SinkSection,
    pub(super) plan: Box<dyn DdlPlan>,
    examined_records: usize,
    has_more_records: bool,
    /// The topics that could not be examined, each with the reason.
    pub(super) failures: Vec<String>,
}

impl<'c> DdlCheck<'c> {
    /// Returns `None` if the sink has no SQL tables, or if they cannot be read, which the check of the target
    /// reports.
    pub(super) async fn begin(
        context: &'c CommandContext,
        sink: &'c SinkSection,
        topics: &[Arc<str>],
    ) -> Option<Self> {
        let plan = context.registry.ddl_plan(sink, topics).await?.ok()?;
        Some(Self::new(context, sink, plan))
    }

    pub(super) fn new(context: &'c CommandContext, sink: &'c SinkSection, plan: Box<dyn DdlPlan>) -> Self {
        let registry = &context.registry;
        Self { registry, sink, plan, examined_records: 0, has_more_records: false, failures: Vec::new() }
    }

    /// Returns the verdict on each template of `create_like`, and the privileges that its copies lack.
    pub(super) fn template_findings(&self) -> Vec<CheckFinding> {
        let mut findings = Vec::new();
        for template in self.plan.templates() {
            let (name, privileges) = (&template.name, &template.privileges);
            if let Some(why) = template.refusal() {
                findings.push(CheckFinding::problem("template", name, why.clone()));
                continue;
            }

            let verdict = "missing tables are created as its copies, without its grants".to_owned();
            findings.push(CheckFinding::new("template", name, Ok(verdict)));
            findings.extend(privileges.missing.iter().map(|grant| {
                let message = format!(
                    "a new copy may lack a privilege. To let the sink create and write it, run: {grant}"
                );
                CheckFinding::warning("template", name, message)
            }));
            findings.extend(privileges.of_others.iter().map(|statement| {
                let message = format!(
                    "another role has privileges on it. To grant those for all that the sink's role creates \
                     later, including other tables than the copies, run: {statement}"
                );
                CheckFinding::new("template", name, Ok(message))
            }));
        }

        // Several topics can share a template.
        let mut shown = BTreeSet::new();
        findings
            .retain(|finding| shown.insert((finding.location().to_owned(), finding.message().to_owned())));
        findings
    }

    /// Returns the warnings about the columns of the topic's tables.
    pub(super) async fn add_topic(&mut self, topic: &str, sample: &TopicSample) -> Vec<CheckFinding> {
        let warnings = self.examine(topic, sample).await.unwrap_or_else(|why| {
            self.failures.push(format!("{topic} could not be examined: {why}"));
            Vec::new()
        });
        warnings.iter().map(|warning| CheckFinding::warning("fields", topic, warning)).collect()
    }

    async fn examine(&mut self, topic: &str, sample: &TopicSample) -> Result<Vec<Diagnostic>, String> {
        let records = sample.pending();
        let added = self.registry.add_named_tables(self.sink, &mut *self.plan, topic, &records).await;
        added.map_err(|error| error.to_string())?;

        let extend = || {
            let warnings = self.plan.column_warnings(topic, &records);
            self.plan.with_records(topic, &records, sample.has_waiting()).map(|plan| (plan, warnings))
        };
        let (plan, warnings) =
            self.sink.schemas.answer(&records, extend).await.map_err(|failure| failure.to_string())??;

        self.plan = plan;
        self.examined_records += records.len();
        self.has_more_records |= sample.is_incomplete;
        Ok(warnings)
    }

    /// Returns a warning and the SQL, if any is needed. The other checks decide whether the sink can run.
    pub(super) fn finish(self) -> Option<(CheckFinding, NeededDdl)> {
        let statements = self.plan.statements(self.sink.on_bad_record == OnBadRecord::DeadLetter);
        if statements.is_empty() {
            return None;
        }

        let has_sql = statements.iter().flat_map(|text| text.lines()).any(|line| !line.starts_with("--"));
        let action =
            if has_sql { "review the SQL below, and run it in the database" } else { "see the advice below" };
        let mut says = vec![format!("{} examined; {action}", counted(self.examined_records, "record"))];
        says.extend(
            self.has_more_records.then(|| "more records are waiting, which may need more".to_owned()),
        );
        says.extend(self.failures);
        let sink = self.sink.name.clone();
        let sql = format!(
            "-- Sink {sink}. A type that no schema declares is inferred from the examined values.\n{}",
            statements.concat()
        );
        Some((CheckFinding::warning("ddl", &sink, says.join("; ")), NeededDdl { sink, sql }))
    }
}
