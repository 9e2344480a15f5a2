//! `check --ddl`, which prints only the SQL for the tables of one sink, so that it can be piped to a database.
//!
//! Invariant: nothing is printed unless every topic could be examined, and no statement deletes rows.

use serde_json::json;

use super::ddl::DdlCheck;
use super::fields::{self, PromotedFields};
use super::records::read_window;
use crate::commands::CommandContext;
use crate::commands::shared::cluster;
use crate::exit::{CliError, Exit};
use crate::partition_selector;

pub(super) async fn run(
    context: &CommandContext,
    name: Option<&str>,
    promoted: &[String],
) -> Result<Exit, CliError> {
    let sink = partition_selector::sink(name, &context.config)
        .map_err(|failed| CliError::configuration(failed.message))?;
    let failed = |why: &str| CliError::preflight(format!("{}: {why}", sink.name));

    let kafka = &context.config.kafka;
    let topics = cluster::topics(&cluster::monitor(kafka)?, sink).await;
    let topics = topics.map_err(|error| cluster::kafka_error(kafka, &error))?;

    // All topics use its store and its session. If there is none, the plan reports the reason.
    let _inspector = context.registry.inspector(sink);
    let Some(plan) = context.registry.ddl_plan(sink, &topics).await else {
        return Err(CliError::configuration(format!(
            "{}: --ddl needs a sink that has table mappings",
            sink.name
        )));
    };
    let mut ddl = DdlCheck::new(context, sink, plan.map_err(|error| failed(&error.to_string()))?);

    // A promotion is planned for the tables as they are now.
    let mut promotions = Vec::new();
    if !promoted.is_empty() {
        let mut promoted = PromotedFields::new(promoted);
        let mut report = fields::check(context, sink, &mut *ddl.plan, &topics, &mut promoted).await;
        report.checks.extend(promoted.findings());

        report.problems_since(0).next().map_or(Ok(()), |problem| Err(failed(problem.message())))?;
        promotions = report.ddl;
    }

    for topic in &topics {
        let sample = read_window(context, sink, topic).await?;
        ddl.add_topic(topic, &sample.ok_or_else(|| failed(&format!("topic {topic} does not exist")))?).await;
    }
    ddl.failures.first().map_or(Ok(()), |why| Err(failed(why)))?;

    let needed = Vec::from_iter(ddl.finish().map(|(_, needed)| needed).into_iter().chain(promotions));
    let sql: String = needed.iter().map(|needed| needed.sql.as_str()).collect();
    context.output.print(&json!({ "ddl": needed }), &sql)?;
    Ok(Exit::Done)
}
