//! `migrate`: creates or upgrades oncesink's internal tables in each configured database, or prints the SQL
//! for an administrator.

use oncesink::config::{RelaySection, SinkSection};
use oncesink::store::operator_rules::{CommandError, OffsetMeaning};
use serde_json::{Value, json};

use super::{CommandContext, operator_name, sink_error, store_result};
use crate::arguments::{LastOffsetMeaning, MigrateArgs};
use crate::exit::{CliError, Exit};

pub(crate) async fn run(context: &CommandContext, migrate: &MigrateArgs) -> Result<Exit, CliError> {
    let sinks = match &migrate.group {
        Some(group) => vec![sink_of_group(context, group)?],
        None => one_sink_per_database(&context.config.sinks),
    };
    let adopt = migrate.adopt.map(|adopt| match adopt {
        LastOffsetMeaning::Next => OffsetMeaning::Next,
        LastOffsetMeaning::Processed => OffsetMeaning::Processed,
    });

    let mut lines = Vec::new();
    let mut results = Vec::new();
    let mut unsupported = 0;
    for sink in &sinks {
        let group = migrate.group.as_deref().unwrap_or(&sink.group);
        let store = context
            .registry
            .connector(sink)?
            .store(sink, group, &operator_name())
            .map_err(|failure| sink_error(sink, failure))?;
        let database = sink.target.shown();
        let made = if migrate.print {
            store.migration_text().await.map(|text| {
                lines.push(format!("-- {database}\n{text}"));
                json!({ "database": database, "sql": text })
            })
        } else {
            store.migrate(adopt).await.map(|done| {
                if done.is_empty() {
                    lines.push(nothing_to_do(&database));
                }
                lines.extend(done.iter().cloned());
                json!({ "database": database, "done": done })
            })
        };
        match made {
            // A store that does not support `migrate` is only mentioned in the output. The command fails if
            // no other store supports it either.
            Err(CommandError::Unsupported(why)) => {
                lines.push(format!("-- {database}: {why}"));
                results.push(json!({ "database": database, "unsupported": why }));
                unsupported += 1;
            }
            made => results.push(store_result(sink, made)?),
        }
    }

    for (sink, relay) in context.config.sinks.iter().filter_map(|sink| Some((sink, sink.relay()?))) {
        results.push(migrate_relay(context, sink, relay, migrate.print, &mut lines).await?);
    }

    if migrate.print {
        for sink in &context.config.sinks {
            if let Some(text) = super::shared::tables::migration_text(context, sink).await {
                results.push(json!({ "database": sink.target.shown(), "sink": sink.name, "sql": text }));
                lines.push(text);
            }
        }
    }

    if unsupported == results.len() {
        return Err(CliError::refused(lines.join("\n")));
    }
    context.output.print(&results, &lines.join("\n"))?;
    Ok(Exit::Done)
}

/// Creates the tables of a relay, or only prints their SQL. Adds to the text in `lines`, and returns the
/// result for `--json`.
async fn migrate_relay(
    context: &CommandContext,
    sink: &SinkSection,
    relay: &RelaySection,
    only_prints: bool,
    lines: &mut Vec<String>,
) -> Result<Value, CliError> {
    let database = sink.target.shown();
    if only_prints {
        let text = super::shared::relay::migration_text(context, sink, relay).await?;
        lines.push(format!("-- {database}\n{text}"));
        return Ok(json!({ "database": database, "relay": sink.name, "sql": text }));
    }

    let done = super::shared::relay::migrate(context, sink, relay)
        .await
        .map_err(|failed| super::with_completed_steps(lines, failed))?;
    lines.retain(|line| done.is_empty() || *line != nothing_to_do(&database));
    lines.extend(done.iter().cloned());
    Ok(json!({ "database": database, "relay": sink.name, "done": done }))
}

fn nothing_to_do(database: &str) -> String {
    format!("{database}: nothing to do")
}

/// Returns one sink for each combination of database and offsets table. A sink with `dedupe` is preferred,
/// because it needs an additional table.
fn one_sink_per_database(sinks: &[SinkSection]) -> Vec<&SinkSection> {
    let mut chosen: Vec<&SinkSection> = Vec::new();
    for sink in sinks {
        let same = |other: &&SinkSection| {
            other.target.url == sink.target.url && other.target.offsets == sink.target.offsets
        };
        // Sinks that write to Kafka are never merged, because each has its own internal topic.
        match chosen.iter().position(same).filter(|_| sink.target.cluster().is_none()) {
            None => chosen.push(sink),
            Some(other) if sink.dedupe.is_some() => chosen[other] = sink,
            Some(_) => {}
        }
    }
    chosen
}

/// Returns the sink whose consumer group the adopted offsets will belong to.
fn sink_of_group<'c>(context: &'c CommandContext, group: &str) -> Result<&'c SinkSection, CliError> {
    let sinks = &context.config.sinks;
    if let Some(sink) = sinks.iter().find(|sink| sink.group == group) {
        return Ok(sink);
    }
    let groups: Vec<&str> = sinks.iter().map(|sink| sink.group.as_str()).collect();
    Err(CliError::refused(format!(
        "no sink has group {group:?}, so the adopted offsets would not be used. The configured groups \
         are: {}",
        groups.join(", ")
    )))
}
