//! The parts of the commands that deal with target tables that are yet to be created or extended.
//!
//! This module must not create or alter a target table.

use oncesink::config::SinkSection;
use oncesink::internal::Explanation;
use oncesink::internal::manual::REMOVING_A_TENANT;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::tables::{Managed, TableAlteration, none_dropped};
use oncesink::{Part, Record, command_hints};
use serde::Serialize;

use super::{cluster, sample};
use crate::commands::{CommandContext, sink_error};
use crate::exit::{CliError, Exit};
use crate::output::counted;
use crate::registry::TopicPreview;

/// The number of records that are sampled from each end of a topic.
pub(crate) const SAMPLED: usize = 500;

/// The proposed SQL for one table, in the output of `preview --ddl`.
#[derive(Serialize)]
struct TableDdl {
    sink: String,
    topic: String,
    table: String,
    sql: String,
}

/// Reads the oldest and the newest records of each topic of a sink.
async fn samples(context: &CommandContext, sink: &SinkSection) -> Result<Vec<(String, Vec<Part>)>, CliError> {
    let kafka = &context.config.kafka;
    let (monitor, mut samples) = (cluster::monitor(kafka)?, Vec::new());
    for topic in cluster::topics(&monitor, sink).await.map_err(|error| cluster::kafka_error(kafka, &error))? {
        let parts = sample::oldest_and_newest(&monitor, kafka, sink, &topic, SAMPLED).await?;
        samples.push((topic.to_string(), parts.unwrap_or_default()));
    }
    Ok(samples)
}

fn comment(text: &str) -> String {
    format!("-- {}\n", text.replace(char::is_control, " "))
}

/// Implements `preview --ddl`. If several topics share a table, the first topic determines its definition.
pub(crate) async fn preview(
    context: &CommandContext,
    mut sinks: Vec<&SinkSection>,
) -> Result<Exit, CliError> {
    if sinks.iter().any(|sink| context.registry.offline(sink).is_ok()) {
        sinks.retain(|sink| context.registry.offline(sink).is_ok());
    }

    let (mut all, mut text) = (Vec::<TableDdl>::new(), String::new());
    for sink in sinks {
        let (dry, keys) = (context.registry.offline(sink)?, sink.sink_config::<ConfiguredTableMappings>()?);
        for (topic, parts) in samples(context, sink).await? {
            let records: Vec<Record<'_>> = parts.iter().flat_map(Part::records).collect();
            let tables = sink.schemas.answer(&records, || dry.ddl(&keys, &topic, &records)).await;
            let tables = tables.unwrap_or_else(|failure| Err(failure.to_string()));
            let tables =
                tables.map_err(|why| CliError::preflight(format!("{}: topic {topic}: {why}", sink.name)))?;

            let rows = if tables.is_empty() { ", none of which has a row to infer columns from" } else { "" };
            text +=
                &comment(&format!("{}: {} of {topic}{rows}", sink.name, counted(records.len(), "record")));
            for (table, sql) in tables {
                match all.iter().find(|known| known.sink == sink.name && known.table == table) {
                    Some(known) if known.sql == sql => {}
                    Some(_) => text.extend(
                        ["These records suggest a different definition:"]
                            .into_iter()
                            .chain(sql.lines())
                            .map(comment),
                    ),
                    None => {
                        text += &sql;
                        all.push(TableDdl { sink: sink.name.clone(), topic: topic.clone(), table, sql });
                    }
                }
            }
        }
    }

    context.output.print(&all, &text)?;
    Ok(Exit::Done)
}

/// Returns the statements that a sink would run on its tables, for `migrate --print`, or `None` if the sink
/// does not manage its tables. An error becomes a SQL comment, so that the internal tables are printed even
/// if Kafka is unavailable.
pub(crate) async fn migration_text(context: &CommandContext, sink: &SinkSection) -> Option<String> {
    context.registry.offline(sink).ok()?;
    sink.sink_config::<ConfiguredTableMappings>().ok().filter(ConfiguredTableMappings::manage_tables)?;
    let text = pending_statements(context, sink).await.unwrap_or_else(|failed| {
        let ddl = command_hints::command("preview --ddl");
        comment(&format!(
            "the statements cannot be determined now ({ddl} works without the database): {}",
            failed.message
        ))
    });
    Some(
        comment(&format!(
            "{}: statements that the sink will run automatically, based on the oldest and newest records",
            sink.name
        )) + &text,
    )
}

async fn pending_statements(context: &CommandContext, sink: &SinkSection) -> Result<String, CliError> {
    let (mut printed, mut text) = (Vec::<TableAlteration>::new(), String::new());
    for (topic, parts) in samples(context, sink).await? {
        let previewed = previewed(context, sink, &topic, &parts).await?;
        if previewed.alterations.is_empty() {
            let why = previewed.account.failure().map_or_else(|| "nothing".to_owned(), ToString::to_string);
            text += &comment(&format!("{topic}: {why}"));
        }
        for alteration in previewed.alterations {
            if !printed
                .iter()
                .any(|one| *one == alteration || (alteration.creates && one.table == alteration.table))
            {
                text += &alteration.sql;
                printed.push(alteration);
            }
        }
    }
    Ok(text)
}

async fn previewed(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    parts: &[Part],
) -> Result<TopicPreview, CliError> {
    let previewed =
        sample::previewed(context, sink, topic, parts.iter().flat_map(Part::records).collect()).await;
    previewed
        .map(|(_, previewed)| previewed)
        .map_err(|error| CliError::preflight(format!("{topic}: {error}")))
}

/// Returns a remark for each statement that `run` would execute first, and the warnings about them. The
/// error says why it could not execute one. This is a part of `check`.
pub(crate) async fn check_pending_statements(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    first: &TopicPreview,
) -> Result<(Vec<String>, Vec<String>), Explanation> {
    if first.managed.is_empty() {
        return Ok((Vec::new(), Vec::new()));
    }

    // Sample the newest records too, because a new schema, or the first one, appears there.
    let (kafka, sampled) = (&context.config.kafka, sample::SAMPLED);
    let oldest_and_newest = async {
        let parts = sample::oldest_and_newest(&cluster::monitor(kafka)?, kafka, sink, topic, sampled).await?;
        previewed(context, sink, topic, &parts.unwrap_or_default()).await
    };
    let previewed = oldest_and_newest.await.map_err(|failed| failed.message)?;

    let store = context.store(sink).map_err(|failed| failed.message)?;
    let tables = store.tables().map_err(|failure| failure.message)?;
    // A problem with the internal tables is reported by a separate check.
    none_dropped(&previewed.managed, &tables.in_use().await.unwrap_or_default())
        .map_err(|failure| failure.message)?;

    let mut remarks = Vec::new();
    for alteration in &previewed.alterations {
        if let Some(why) =
            tables.forbids(alteration).await.unwrap_or_else(|failure| Some(failure.to_string()))
        {
            return Err(alteration.refused(why).message.into());
        }
        remarks.push(format!("will run {}", alteration.line().trim_end_matches(';')));
    }
    previewed
        .account
        .failure()
        .map(Explanation::from)
        .map_or(Ok((remarks, previewed.alteration_warnings)), Err)
}

/// Allows the sink to create the dropped tables of a topic again, after a `reset` of the whole topic. Returns
/// one line of text for each such table.
pub(crate) async fn forget_dropped(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<Vec<String>, CliError> {
    let store = context.store(sink)?;
    let Ok(tables) = store.tables() else { return Ok(Vec::new()) };
    let mut in_use = tables.in_use().await.map_err(|failure| sink_error(sink, failure))?;
    in_use.retain(|(of, _)| of == topic);
    if in_use.is_empty() || sink.target.lacks_connector() {
        return Ok(Vec::new());
    }
    let mut gone = previewed(context, sink, topic, &[]).await?.managed;
    gone.retain(|one| !one.exists && in_use.iter().any(|(_, table)| *table == one.table));
    tables.note(&gone).await.map_err(|failure| sink_error(sink, failure))?;

    let line = |one: &Managed| {
        let outlook = if one.creates {
            "will be created again".to_owned()
        } else {
            format!(
                "now counts as a new table. Unless a mapping skips its records, a late one creates it \
                 again, waits for it or becomes a dead letter. See {REMOVING_A_TENANT}"
            )
        };
        format!("{}: table {} was dropped and {outlook}", sink.name, one.table)
    };
    Ok(gone.iter().map(line).collect())
}
