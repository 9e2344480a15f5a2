//! `reset`: moves stored offsets, and assigns them to the current cluster, topic id and sink.

mod copy;
mod group_offsets;
mod keys;
mod members;
mod other_log;
mod place;
mod plan;
mod prompt;
mod refusals;
mod report;
pub(crate) mod rows;
mod warnings;

use oncesink::config::SinkSection;
use oncesink::position::StartPolicy;

use self::plan::ResetPlan;
use self::prompt::DeletionPrompt;
use super::CommandContext;
use crate::arguments::{ResetArgs, ResetPosition};
use crate::exit::{CliError, Exit};
use crate::partition_selector::{self, PartitionSelector};

pub(crate) async fn run(context: &CommandContext, reset: &ResetArgs) -> Result<Exit, CliError> {
    if reset.to == Some(ResetPosition::Copy) {
        return copy::run(context, reset).await;
    }

    let (sink, places) = select_places(context, reset)?;
    let plan = ResetPlan::new(context, reset, sink, places).await?;

    // The answer can take long, so the deletion does not rely on this dry run and repeats its checks.
    let prompt = DeletionPrompt::new(context.output.json);
    let asks = reset.delete_rows && prompt.is_interactive && !reset.yes && !reset.dry_run;
    if asks {
        prompt.confirm(&plan.preview_deletions().await?).await?;
    }

    let report = plan.apply(&prompt).await?;
    report.print(context.output, asks)?;
    Ok(Exit::Done)
}

/// Returns the sink, and the topics or partitions that the command line names.
fn select_places<'c>(
    context: &'c CommandContext,
    reset: &ResetArgs,
) -> Result<(&'c SinkSection, Vec<PartitionSelector>), CliError> {
    let (sink, mut places) = partition_selector::parse_selectors(&reset.places, &context.config)?;

    // A reset needs a topic, so a name that stands alone means the topic as well as the sink.
    if places.is_empty() && partition_selector::implied_sink(&sink.name, &context.config).is_some() {
        places.push(PartitionSelector { sink: None, topic: sink.name.clone(), partition: None });
    }

    check_arguments(reset, sink, &places)?;
    Ok((sink, places))
}

/// Refuses combinations of arguments that make no sense for this sink.
fn check_arguments(
    reset: &ResetArgs,
    sink: &SinkSection,
    places: &[PartitionSelector],
) -> Result<(), CliError> {
    if reset.from.is_some() || reset.old_topic.is_some() || reset.same_offsets {
        return Err(CliError::configuration("--from, --old-topic and --same-offsets need --to copy"));
    }
    if places.is_empty() {
        return Err(CliError::configuration(format!(
            "specify the topics to reset. Sink {} reads: {}",
            sink.name,
            sink.topics.join(" ")
        )));
    }
    if reset.to.is_none() && (sink.start_group.is_some() || sink.requires_offsets()) {
        return Err(CliError::configuration(format!(
            "{}: the option start names no position to return to. Specify the new position with --to",
            sink.name
        )));
    }

    if reset.delete_rows
        && matches!(reset.to, Some(ResetPosition::Stored | ResetPosition::Policy(StartPolicy::Latest)))
    {
        return Err(CliError::configuration(
            "--delete-rows moves offsets back. Set --to to an offset, a time or earliest",
        ));
    }
    if reset.expect.is_some() && !matches!(places, [PartitionSelector { partition: Some(_), .. }]) {
        return Err(CliError::configuration("--expect needs one partition: TOPIC/PARTITION"));
    }

    for place in places {
        require_read(sink, &place.topic)?;
        if reset.to == Some(ResetPosition::Stored) && place.partition.is_some() {
            return Err(CliError::configuration(format!(
                "--to stored applies to all partitions of a topic. Specify only the topic: {}",
                place.topic
            )));
        }
    }
    Ok(())
}

/// Refuses a topic that the sink does not read.
pub(super) fn require_read(sink: &SinkSection, topic: &str) -> Result<(), CliError> {
    if partition_selector::reads(sink, topic) {
        return Ok(());
    }
    let topics = sink.topics.join(", ");
    Err(CliError::refused(format!("{} does not read topic {topic:?}; it reads {topics}", sink.name)))
}
