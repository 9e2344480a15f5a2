//! `resume`: lets stopped or paused partitions continue at their stored offsets.
//!
//! Everything is checked before anything is changed. A partition that only a reset can help is not resumed.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::config::{OnExpired, SinkSection};
use oncesink::internal::kafka::{PartitionBounds, TopicFacts};
use oncesink::internal::store::halts::{HaltKind, NeededReset};
use oncesink::internal::store::pauses::{PauseScope, Pauses};
use oncesink::position::StartPolicy;
use oncesink::store::operator_rules::{CommandError, LockedRow, StatusRow, resumed, standing};
use oncesink::{TopicPartition, Topics};
use serde_json::json;

use super::shared::cluster;
use super::shared::pauses::{scopes, unsupported};
use super::{
    CommandContext, OffsetMoveJson, label, sink_error, store_result, with_completed_steps, with_sink,
};
use crate::arguments::explanation;
use crate::diagnosis::{PartitionFacts, diagnose};
use crate::exit::{CliError, Exit};
use crate::partition_selector;

#[derive(Debug, clap::Args)]
pub(crate) struct ResumeArgs {
    /// The partitions to resume, as TOPIC/PARTITION or TOPIC. The default is all stopped or paused partitions
    /// of the sink. If there are several sinks, put the sink's name first
    #[arg(value_name = "PLACE")]
    places: Vec<String>,

    /// Save bad records as dead letters, regardless of on_bad_record and bad_records_max. This applies only
    /// up to the current end of each partition, and not to records that arrive later. Good records are
    /// written as usual
    #[arg(long)]
    dead_letter: bool,

    /// Save only the bad records before this offset, or before a time such as 2026-11-01T00:00:00Z
    #[arg(long, value_name = "POSITION", value_parser = until, requires = "dead_letter")]
    until: Option<DeadLetterRangeEnd>,

    /// Continue although Kafka may have purged tombstones, Redis has evicted keys, or Redis has loaded data that
    /// may not match the offsets. This repairs nothing and ends no pause. Loaded data is accepted for all
    /// sinks that keep their offsets in the same keys
    #[arg(long, requires = "reason", conflicts_with = "dead_letter")]
    accept_damage: bool,

    /// An explanation, which is recorded in the table oncesink_events
    #[arg(long, value_name = "TEXT", value_parser = explanation)]
    reason: Option<String>,
}

/// The exclusive end of the range for `resume --dead-letter`, as an offset or a time.
#[derive(Clone, Copy, Debug)]
enum DeadLetterRangeEnd {
    Offset(i64),
    Time(i64),
}

fn until(text: &str) -> Result<DeadLetterRangeEnd, String> {
    match (text.parse::<i64>(), oncesink::internal::config::parse_policy(text)) {
        (Ok(offset @ 0..), _) => Ok(DeadLetterRangeEnd::Offset(offset)),
        (_, Some(StartPolicy::Timestamp(time))) => Ok(DeadLetterRangeEnd::Time(time)),
        _ => Err("expected an offset, or a time such as 2026-11-01T00:00:00Z".to_owned()),
    }
}

pub(crate) async fn run(context: &CommandContext, resume: &ResumeArgs) -> Result<Exit, CliError> {
    let (sink, places) = partition_selector::parse_selectors(&resume.places, &context.config)?;
    if resume.accept_damage {
        return accept_damage(context, sink, resume.reason.as_deref().unwrap_or_default()).await;
    }
    let (store, scopes) = (context.store(sink)?, scopes(&places));
    if matches!(resume.until, Some(DeadLetterRangeEnd::Offset(_)))
        && !matches!(scopes[..], [PauseScope::Partition(_)])
    {
        return Err(CliError::configuration("--until with an offset needs one partition: TOPIC/PARTITION"));
    }
    let controls = store.controls();
    if resume.dead_letter && (sink.relay().is_some() || sink.target.cluster().is_some()) {
        let why = "--dead-letter works only for sinks that write to a database; nothing was changed";
        return Err(CliError::refused(format!("{}: {why}", label(sink))));
    } else if resume.dead_letter && controls.is_none() {
        return Err(unsupported(sink, "resume --dead-letter"));
    }
    let pauses = match &controls {
        Some(controls) => controls.pauses().await.map_err(|failure| sink_error(sink, failure))?,
        None => Pauses::default(),
    };
    let plan = match (store.status(&sink.group).await, &scopes[..]) {
        // The store itself checks whether the partition is stopped.
        (Err(CommandError::Unsupported(_)), [PauseScope::Partition(place)]) => {
            ResumePlan { partitions: vec![(place.clone(), 0)], ..ResumePlan::default() }
        }
        (rows, _) => {
            let rows = store_result(sink, rows)?;
            let expired = expired(context, sink, &scopes, &rows).await.unwrap_or_else(|error| {
                tracing::warn!(
                    "it is not known whether Kafka still has the records at the stored offsets: {error}"
                );
                BTreeMap::new()
            });
            let topics = topics_with_stored_advice(context, &rows).await;
            store_result(
                sink,
                ResumePlan::new(sink, &scopes, &rows, &expired, &topics, pauses, controls.is_some()),
            )?
        }
    };
    let ends =
        if resume.dead_letter { range_ends(context, sink, &plan, resume.until).await? } else { Vec::new() };

    let (mut lines, mut rows, reason) = (Vec::new(), Vec::new(), resume.reason.as_deref());
    if let Some(controls) = controls.as_ref().filter(|_| !plan.pauses.is_empty()) {
        controls
            .end_pauses(&plan.pauses, reason.unwrap_or("resumed"))
            .await
            .map_err(|failure| sink_error(sink, failure))?;
        let without_rows = plan
            .pauses
            .iter()
            .filter(|scope| !plan.partitions.iter().any(|(place, _)| scope.contains(place)));
        lines.extend(without_rows.map(|scope| format!("{}: {scope} is not paused any more", sink.name)));
    }
    for (index, (place, _)) in plan.partitions.iter().enumerate() {
        let (moved, range) = match controls.as_ref().zip(ends.get(index).copied().flatten()) {
            Some((controls, end)) => (
                controls.resume_with_dead_letters(place, end, reason).await,
                format!(", and saves its bad records before offset {end} as dead letters"),
            ),
            None => (store.resume(place, reason).await, String::new()),
        };
        let moved = store_result(sink, moved).map_err(|failed| with_completed_steps(&lines, failed))?;
        let offset = moved.new.map(|offset| format!(" at offset {offset}")).unwrap_or_default();
        lines.push(with_sink(&sink.name, &place.topic, &format!("{place} resumes{offset}{range}")));
        rows.push(json!(OffsetMoveJson::from(&moved)));
        if let (Some(row), Some(Some(end))) = (rows.last_mut(), ends.get(index)) {
            row["dead_letter_until"] = json!(end);
        }
    }
    lines.extend(plan.not_resumed.iter().cloned());
    let result = json!({ "sink": sink.name, "resumed": rows, "not_resumed": plan.not_resumed });
    context.output.print(&result, &lines.join("\n"))?;
    Ok(Exit::Done)
}

/// Returns the ends of the halted partitions that would stop again, because their stored offsets have expired.
async fn expired(
    context: &CommandContext,
    sink: &SinkSection,
    scopes: &[PauseScope],
    rows: &[StatusRow],
) -> Result<BTreeMap<TopicPartition, PartitionBounds>, CliError> {
    let halted = Vec::from_iter(rows.iter().filter(|row| {
        scopes.iter().any(|scope| scope.contains(&row.place))
            && HaltKind::of(row.state.as_deref(), row.state_reason.as_deref()).is_some()
    }));
    if halted.is_empty() || sink.on_expired != OnExpired::Stop {
        return Ok(BTreeMap::new());
    }
    let (kafka, places) = (&context.config.kafka, Vec::from_iter(halted.iter().map(|row| row.place.clone())));
    let ends =
        cluster::monitor(kafka)?.ends(&places).await.map_err(|error| cluster::kafka_error(kafka, &error))?;
    let expired = halted.into_iter().zip(ends).filter_map(|(row, ends)| {
        Some((row.place.clone(), ends.ok().filter(|ends| row.offset < ends.log_start)?))
    });
    Ok(expired.collect())
}

/// Returns the state of each topic whose rows name an offset to reset to, which a recreation makes
/// meaningless.
async fn topics_with_stored_advice(context: &CommandContext, rows: &[StatusRow]) -> Vec<TopicFacts> {
    let names_offset = |row: &&StatusRow| {
        let kind = HaltKind::of(row.state.as_deref(), row.state_reason.as_deref());
        matches!(
            kind,
            Some(
                HaltKind::NeedsReset(NeededReset::Back(_) | NeededReset::Forward(_)) | HaltKind::StrayCommit
            )
        )
    };
    let names = BTreeSet::from_iter(rows.iter().filter(names_offset).map(|row| row.place.topic.clone()));
    if names.is_empty() {
        return Vec::new();
    }

    // Without Kafka, `reset` cannot run either, and it warns about a recreated topic once it can.
    let Ok(monitor) = cluster::monitor(&context.config.kafka) else { return Vec::new() };
    monitor.topics(&Vec::from_iter(names)).await.unwrap_or_default()
}

async fn accept_damage(context: &CommandContext, sink: &SinkSection, reason: &str) -> Result<Exit, CliError> {
    let (store, name) = (context.store(sink)?, &sink.name);
    let controls = store.controls().ok_or_else(|| unsupported(sink, "resume --accept-damage"))?;
    let Some(damage) = controls.accept_damage(reason).await.map_err(|failure| sink_error(sink, failure))?
    else {
        return Err(CliError::refused(format!("{name}: the target reports no damage; nothing was changed")));
    };
    let text = format!("{name}: accepted that {damage}; the sink can continue at its stored offsets");
    context.output.print(&json!({ "sink": name, "accepted_damage": damage }), &text)?;
    Ok(Exit::Done)
}

/// The partitions that `resume` restarts, the pauses that it ends, and the partitions that it cannot help.
#[derive(Debug, Default)]
struct ResumePlan {
    /// The partitions with their stored offsets.
    partitions: Vec<(TopicPartition, i64)>,
    /// The scopes whose pauses end for partitions without a stored offset.
    pauses: Vec<PauseScope>,
    /// A sentence for each partition that needs a reset instead.
    not_resumed: Vec<String>,
}

impl ResumePlan {
    fn new(
        sink: &SinkSection,
        scopes: &[PauseScope],
        rows: &[StatusRow],
        expired: &BTreeMap<TopicPartition, PartitionBounds>,
        topics: &[TopicFacts],
        mut pauses: Pauses,
        has_controls: bool,
    ) -> Result<Self, CommandError> {
        let mut plan = Self::default();
        for scope in scopes {
            // A topic and one of its partitions may both be named.
            if scopes.iter().any(|other| other != scope && other.covers(scope)) {
                continue;
            }

            let (resumable, hopeless) = (plan.partitions.len(), plan.not_resumed.len());
            let rows = Vec::from_iter(rows.iter().filter(|row| scope.contains(&row.place)));
            rows.iter().for_each(|row| plan.add(sink, row, expired.get(&row.place), topics));
            // The pause of a partition that has a row ends with the event of that row.
            let is_one_row = matches!(scope, PauseScope::Partition(_)) && plan.partitions.len() > resumable;
            let is_all_expired =
                plan.partitions.len() == resumable && expired.keys().any(|place| scope.contains(place));
            let ends_pause = !is_all_expired && pauses.set(scope, None) && !is_one_row;
            plan.pauses.extend(ends_pause.then(|| scope.clone()));

            if ends_pause || plan.partitions.len() > resumable {
                continue;
            }
            return Err(CommandError::Refused(match (plan.not_resumed.get(hopeless), scope) {
                (Some(why), _) => why.clone(),
                (None, PauseScope::Sink) => "no partition is stopped or paused".to_owned(),
                (None, PauseScope::Topic(topic)) => format!("no partition of {topic} is stopped or paused"),
                // This store may have a better reason for refusing, such as a running process.
                (None, PauseScope::Partition(place)) if !has_controls && scopes.len() == 1 => {
                    return Ok(Self { partitions: vec![(place.clone(), 0)], ..plan });
                }
                (None, PauseScope::Partition(place)) => {
                    let row =
                        rows.first().map(|row| LockedRow { offset: row.offset, state: row.state.clone() });
                    resumed(place, &standing(row, &sink.group, place)?)?;
                    continue;
                }
            }));
        }

        // Naming every topic of a sink is the same as naming the sink.
        let is_named = |topic: &std::sync::Arc<str>| scopes.contains(&PauseScope::Topic(topic.clone()));
        let names_all = Topics::parse(&sink.topics)
            .is_ok_and(|topics| topics.patterns().is_empty() && topics.names().iter().all(is_named));
        if names_all && pauses.reason(&PauseScope::Sink).is_some() {
            plan.pauses = vec![PauseScope::Sink];
        }
        Ok(plan)
    }

    fn add(
        &mut self,
        sink: &SinkSection,
        row: &StatusRow,
        expired: Option<&PartitionBounds>,
        topics: &[TopicFacts],
    ) {
        match HaltKind::of(row.state.as_deref(), row.state_reason.as_deref()) {
            None => {}
            Some(kind)
                if expired.is_some()
                    || matches!(
                        kind,
                        HaltKind::NeedsReset(_)
                            | HaltKind::Renamed
                            | HaltKind::OtherLog
                            | HaltKind::StrayCommit
                    ) =>
            {
                let diagnosis = diagnose(&PartitionFacts {
                    sink: Some(&sink.name),
                    row: Some(row),
                    ends: expired,
                    topic: topics
                        .iter()
                        .find(|topic| topic.name == row.place.topic)
                        .map(|topic| &topic.state),
                    ..PartitionFacts::new(&row.place)
                });
                let advice = diagnosis.advice.map(|advice| format!(". {advice}")).unwrap_or_default();
                let (place, offset) = (&row.place, row.offset);
                self.not_resumed.push(format!(
                    "{place} was not resumed, because it cannot continue at offset {offset} without a \
                     reset{advice}"
                ));
            }
            Some(_) => self.partitions.push((row.place.clone(), row.offset)),
        }
    }
}

/// Returns the end of the dead letter range for each partition of the plan, or `None` if its range is empty.
async fn range_ends(
    context: &CommandContext,
    sink: &SinkSection,
    plan: &ResumePlan,
    until: Option<DeadLetterRangeEnd>,
) -> Result<Vec<Option<i64>>, CliError> {
    let (kafka, places) =
        (&context.config.kafka, Vec::from_iter(plan.partitions.iter().map(|(place, _)| place.clone())));
    let monitor = cluster::monitor(kafka)?;
    // The ends are read before the time is looked up, so that a range never includes a later record.
    let ends = cluster::ends(&monitor, kafka, &places).await?;
    let wanted = match until {
        Some(DeadLetterRangeEnd::Time(time)) => {
            monitor.at_time(&places, time).await.map_err(|error| cluster::kafka_error(kafka, &error))?
        }
        Some(DeadLetterRangeEnd::Offset(offset)) => vec![Some(offset); places.len()],
        None => vec![None; places.len()],
    };

    let refused = |why: String| CliError::refused(format!("{}: {why}; nothing was changed", label(sink)));
    let mut ranges = Vec::new();
    for (((place, stored), ends), wanted) in plan.partitions.iter().zip(ends).zip(wanted) {
        let (end, last) = (wanted.unwrap_or(ends.high_watermark), ends.high_watermark);
        if matches!(until, Some(DeadLetterRangeEnd::Offset(_))) && end > last {
            return Err(refused(format!("{place} ends at offset {last}, before --until {end}")));
        }
        ranges.push((end > *stored).then_some(end));
    }

    match plan.partitions.first() {
        Some((place, stored)) if until.is_some() && ranges.iter().all(Option::is_none) => {
            Err(refused(format!("{place} is at offset {stored}, and has no record before --until")))
        }
        _ => Ok(ranges),
    }
}
