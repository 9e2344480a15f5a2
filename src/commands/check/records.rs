//! Reads the records that `check` looks at, and checks their event ids.

use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::{BadRecord, Record};

use super::report::CheckFinding;
use crate::commands::CommandContext;
use crate::commands::shared::cluster;
use crate::commands::shared::sample::{SAMPLED, TopicSample};
use crate::exit::CliError;

/// Reads all records of a topic that the check of its mapping judges. Returns `None` if the topic does not
/// exist.
pub(super) async fn read_window(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<Option<TopicSample>, CliError> {
    read_sample(context, sink, topic, true).await
}

/// Unless `fills_window` is set, this reads only the next records, or the newest ones if none is waiting.
async fn read_sample(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
    fills_window: bool,
) -> Result<Option<TopicSample>, CliError> {
    let kafka = &context.config.kafka;
    let monitor = cluster::monitor(kafka)?;
    let Some(mut sample) = TopicSample::read(context, &monitor, sink, topic, SAMPLED, fills_window).await?
    else {
        return Ok(None);
    };

    sample.read_operator_decisions(context, sink, topic).await;
    // The partitions of a batch that cannot be decompressed deliver nothing more.
    if fills_window && sample.failed_batch.is_none() {
        let failed = |error| cluster::kafka_error(kafka, &error);
        sample.fill_window(&monitor, sink).await.map_err(failed)?;
        sample.read_letters_without_table(context, &monitor, sink).await.map_err(failed)?;
    }
    Ok(Some(sample))
}

/// Checks that the next records have the id that `dedupe` names. This works for every connector.
pub(super) async fn event_ids(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Option<CheckFinding> {
    let dedupe = sink.dedupe.as_ref()?;
    let sample = match read_sample(context, sink, topic, false).await {
        Ok(sample) => sample?,
        Err(failed) => return Some(CheckFinding::new("dedupe", topic, Err(failed.message))),
    };

    let records = sample.records(SAMPLED);
    let bad: Vec<BadRecord> = records.iter().filter_map(|record| dedupe.refuses(record)).collect();
    let (all, good) = (records.len(), records.len() - bad.len());

    let first = bad.first().map(|first| format!("; the first without an id is {first}")).unwrap_or_default();
    let mut text = format!("{dedupe}; {good} of {all} sampled records have an id{first}");
    let unlike = dedupe.unlike_copies(&records);
    if unlike > 0 {
        text += &format!(
            "; {unlike} would be dropped as duplicates although their values differ. Check that this \
             id identifies a single event"
        );
    }

    let nulls = dedupe.null_warnings(&records);
    for warning in &nulls {
        text += &format!("; {warning}");
    }

    let is_wrong = good == 0 && bad.iter().any(|bad| !sample.is_in_dead_letter_range(bad));
    let finding = CheckFinding::new("dedupe", topic, if is_wrong { Err(text) } else { Ok(text) });
    Some(finding.warning_if(good < all || unlike > 0 || !nulls.is_empty()))
}

/// Warns if different events in different topics have the same id, as when each producer counts from 1.
pub(super) async fn ids_shared_by_topics(
    context: &CommandContext,
    sink: &SinkSection,
    topics: &[Arc<str>],
) -> Option<CheckFinding> {
    let dedupe = sink.dedupe.as_ref().filter(|_| topics.len() > 1)?;
    let mut samples = Vec::new();
    for topic in topics {
        // The mapping check reports why a topic cannot be read.
        samples.extend(read_sample(context, sink, topic, false).await.ok().flatten());
    }
    let samples: Vec<Vec<Record<'_>>> = samples.iter().map(|sample| sample.records(SAMPLED)).collect();
    let within_topics: usize = samples.iter().map(|records| dedupe.unlike_copies(records)).sum();
    let shared = dedupe.unlike_copies(&samples.concat()).saturating_sub(within_topics);
    let warning = format!(
        "{shared} sampled records have the id of a different record in another topic, and would be dropped. \
         If each topic has its own ids, add \"topic\" to the list in dedupe, with which an event that is in \
         two topics is written twice"
    );
    (shared > 0).then(|| CheckFinding::warning("dedupe", &sink.name, warning))
}
