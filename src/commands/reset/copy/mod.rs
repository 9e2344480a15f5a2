//! `reset --to copy`: moves a sink to the copies of its topics, such as a mirror makes in another cluster.
//!
//! Invariant: nothing is changed until every topic has its positions and has passed every check. Each topic
//! then moves in one transaction, provided that its stored offsets are still those that were searched for.

mod comparison;
mod logs;
mod positions;
mod problems;
mod search;
mod seek;
#[cfg(test)]
mod tests;
mod topics;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use oncesink::config::{Environment, KafkaSection, SinkSection};
use oncesink::internal::config::read_kafka_section;
use oncesink::internal::manual::MOVING;
use oncesink::internal::store::LeaderEpochs;
use oncesink::internal::store::copies::start_command;
use oncesink::store::operator_rules::{OffsetMove, ResetRequest, ResetTarget, StatusRow, reset_all};
use serde_json::json;

pub(super) use self::logs::offsets_since;
use self::logs::{Cluster, TopicLog};
use self::positions::Positions;
use self::topics::{Pairing, TopicPair};
use super::group_offsets::GroupOffsets;
use super::other_log::{self, StoredOffsets, refusal};
use super::place::leader_epochs;
use crate::arguments::ResetArgs;
use crate::commands::shared::cluster::{ends, partitions};
use crate::commands::shared::duplicates;
use crate::commands::{
    CommandContext, OffsetMoveJson, moved_line, store_result, with_completed_steps, with_sink,
};
use crate::exit::{CliError, Exit};
use crate::partition_selector;

/// How the positions in the copy are chosen.
enum Method<'m> {
    /// The records are compared with those in the old cluster.
    Records(Cluster<'m>),
    StoredTimes,
    SameOffsets,
}

impl Method<'_> {
    /// Describes the positions, for the output and the events.
    fn summary(&self, is_proven: bool) -> &'static str {
        match self {
            Self::Records(_) if is_proven => "proven by comparing the records of both topics",
            Self::Records(_) => "unproven, because some partitions have no records that could be compared",
            Self::StoredTimes => "unproven, because they were chosen by the stored times",
            Self::SameOffsets => "unproven, because the operator declared the offsets equal",
        }
    }
}

pub(super) async fn run(context: &CommandContext, reset: &ResetArgs) -> Result<Exit, CliError> {
    let (sink, named) = select_topics(context, reset)?;
    let old_kafka = reset.from.as_deref().map(read_old_config).transpose()?;
    let store = context.store(sink)?;
    let controls = store.controls().filter(|_| sink.relay().is_none()).ok_or_else(|| {
        let reason =
            format!("--to copy does not work for relays, Kafka targets and custom stores. See {MOVING}");
        refusal(sink, &reason)
    })?;

    let cluster = Cluster::connect(&context.config.kafka).await?;
    let method = match &old_kafka {
        Some(kafka) => Method::Records(Cluster::connect(kafka).await.map_err(|mut failed| {
            failed.message += ". If the old cluster is lost, run the command without --from";
            failed
        })?),
        None if reset.same_offsets => Method::SameOffsets,
        None => Method::StoredTimes,
    };
    let stored = StoredOffsets::read(sink, &*store, &cluster.id).await?;
    let selected = crate::commands::shared::cluster::topics(&cluster.monitor, sink)
        .await
        .map_err(|error| crate::commands::shared::cluster::kafka_error(cluster.kafka, &error))?;
    let pairing = Pairing { context, sink, cluster: &cluster, stored: &stored, reset, selected: &selected };
    let pairs = pairing.pairs(&named).await?;

    let mut plans = Vec::new();
    for pair in &pairs {
        plans.push(plan(&pairing, &method, pair).await?);
    }
    let is_proven = plans.iter().all(|(positions, ..)| positions.is_proven);

    let places = Vec::from_iter(pairs.iter().flat_map(|pair| partitions(&pair.copy.name, pair.partitions)));
    let in_group = GroupOffsets::read(&cluster.monitor, sink, &places).await;
    in_group.warn_if_unread();

    let mut lines = Vec::new();
    let mut rows = Vec::new();
    let mut warnings = Vec::new();
    for (pair, (positions, moves, epochs)) in pairs.iter().zip(plans) {
        let original = &*pair.original.topic;
        let places = partitions(&pair.copy.name, pair.partitions);
        let overrides = in_group.overrides(&places, &positions.offsets, &stored);
        if !reset.dry_run {
            // No process reads the copy before the move, so this cannot take effect without it.
            let overridden = overrides.record(sink, &*store, &cluster.id).await;
            overridden.map_err(|failed| with_completed_steps(&lines, failed))?;

            let explanation = reset.reason.as_deref().unwrap_or_default();
            let summary = method.summary(positions.is_proven);
            let reason = format!("{explanation} (positions in a copy of {original}, {summary})");
            let to = ResetTarget::All { to: &positions.offsets, policy: sink.start };
            let request = ResetRequest { topic: &pair.copy, cluster_id: &cluster.id, to, reason: &reason };
            store_result(sink, controls.move_to_copy(&pair.original, &request, epochs).await)
                .map_err(|failed| with_completed_steps(&lines, failed))?;
        }

        for moved in &moves {
            let mut row = json!(OffsetMoveJson::from(moved));
            row["old_topic"] = original.into();
            rows.push(row);
            let renamed =
                if *original == *pair.copy.name { String::new() } else { format!(" (was {original})") };
            lines.push(with_sink(&sink.name, &pair.copy.name, &format!("{}{renamed}", moved_line(moved))));
        }
        lines.extend(overrides.lines(sink));
        if !reset.dry_run {
            let paused = crate::commands::shared::pauses::still_paused(context, sink, &moves).await;
            lines.extend(paused.map_err(|failed| with_completed_steps(&lines, failed))?);
        }
        warnings.extend(positions.warnings);
        if *original != *pair.copy.name && stored.foreign().any(|row| row.place.topic == pair.copy.name) {
            warnings.push(format!(
                "the offsets of {original} replace those of the other cluster's own {}, from which the sink has \
                 read nothing. Its records are written only if you mirror it and add its copy to topics",
                pair.copy.name
            ));
        }
    }
    warnings.extend(remaining_topics(&pairing, &pairs));

    lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
    lines.push(format!("The positions are {}.", method.summary(is_proven)));
    let mut result = json!({ "sink": sink.name, "reset": rows, "proven": is_proven, "warnings": warnings });
    if reset.dry_run {
        result["dry_run"] = true.into();
        lines.push("This was a dry run. Nothing was changed.".to_owned());
    }
    context.output.print(&result, &lines.join("\n"))?;
    Ok(Exit::Done)
}

fn read_old_config(path: &Path) -> Result<KafkaSection, CliError> {
    if let Err(error) = path.metadata() {
        return Err(CliError::configuration(format!(
            "--from {}: {error}. Specify a configuration file with the brokers of the old cluster",
            path.display()
        )));
    }
    Ok(read_kafka_section(path, Environment::process())?)
}

/// Returns the sink and the topics that the arguments name. The name of a sink alone selects all its topics.
fn select_topics<'c>(
    context: &'c CommandContext,
    reset: &ResetArgs,
) -> Result<(&'c SinkSection, Vec<Arc<str>>), CliError> {
    let (sink, mut places) = partition_selector::parse_selectors(&reset.places, &context.config)?;
    if matches!(&reset.places[..], [only] if *only == sink.name) {
        places.clear();
    }

    if reset.delete_rows || reset.expect.is_some() || places.iter().any(|place| place.partition.is_some()) {
        return Err(CliError::configuration(
            "--to copy moves whole topics. Specify a sink or its topics, without --expect and --delete-rows",
        ));
    }
    for place in &places {
        super::require_read(sink, &place.topic)?;
    }
    Ok((sink, places.iter().map(|place| place.topic.as_str().into()).collect()))
}

/// Chooses the positions in one copy, and refuses if they would do harm that the operator has not accepted.
async fn plan(
    pairing: &Pairing<'_>,
    method: &Method<'_>,
    pair: &TopicPair,
) -> Result<(Positions, Vec<OffsetMove>, LeaderEpochs), CliError> {
    let Pairing { context, sink, cluster, stored, reset, .. } = *pairing;
    // The move would end this stop, and the sink would write those rows again.
    if let Some(row) = pair.rows.iter().find(|row| crate::commands::shared::pauses::has_stray_commit(row))
        && !reset.write_again
    {
        let reason = format!(
            "{} has stopped, because custom code may have committed rows. First reset it with the old \
             configuration, as status describes. To write those records again, add --write-again",
            row.place
        );
        return Err(refusal(sink, &reason));
    }

    let mut copy = TopicLog::open(cluster, &sink.group, &pair.copy.name, pair.partitions).await?;
    let positions = match method {
        Method::Records(old_cluster) => {
            positions::by_records(sink, pair, &mut copy, old_cluster, stored, reset.write_again).await?
        }
        Method::StoredTimes => positions::by_time(sink, pair, &mut copy).await?,
        Method::SameOffsets => positions::unchanged(sink, pair, &mut copy).await?,
    };
    let moves = reset_all(&pair.copy, &positions.offsets, &pair.original.offsets);

    if !reset.write_again {
        refuse_moving_back(pairing, pair, &moves)?;
    }
    if !reset.write_again && matches!(method, Method::StoredTimes) {
        refuse_repetition(context, sink, pair).await?;
    }

    if !reset.reuse_offsets {
        // A replay looks for a dead letter's record at its offset, so it needs the same name and offsets.
        let is_unchanged =
            pair.original.topic == pair.copy.name && moves.iter().all(|moved| moved.old == moved.new);
        let from = |offset| if is_unchanged { offset } else { 0 };
        let affected = Vec::from_iter(pair.rows.iter().map(|row| (row.place.clone(), from(row.offset))));
        other_log::refuse_pending_letters(context, sink, &affected).await?;
        other_log::refuse_reused_offsets(context, sink, &moves, true).await?;
    }

    let places = partitions(&pair.copy.name, pair.partitions);
    let epochs = leader_epochs(&places, &ends(&cluster.monitor, cluster.kafka, &places).await?);
    Ok((positions, moves, epochs))
}

/// Refuses positions that precede the offsets which the sink has reached in the copy itself.
fn refuse_moving_back(pairing: &Pairing<'_>, pair: &TopicPair, moves: &[OffsetMove]) -> Result<(), CliError> {
    let Pairing { sink, stored, .. } = *pairing;
    for row in stored.rows_of(&pair.copy.name) {
        if stored.is_foreign(&row.place) || duplicates::is_for_earlier_topic(row, &pair.copy.id) {
            continue;
        }

        if moves.iter().any(|moved| moved.place == row.place && moved.new < Some(row.offset)) {
            let reason = format!(
                "the sink has read {} up to offset {}, which is beyond its position in {}. To write the records \
                 in between again, add --write-again",
                row.place, row.offset, pair.original.topic
            );
            return Err(refusal(sink, &reason));
        }
    }
    Ok(())
}

/// Refuses positions that were chosen by time, unless the sink can read a record twice without harm.
async fn refuse_repetition(
    context: &CommandContext,
    sink: &SinkSection,
    pair: &TopicPair,
) -> Result<(), CliError> {
    let is_remembered =
        |row: &StatusRow, since| row.record_timestamp.map_or(row.offset == 0, |time| time >= since);
    let original_rows: Vec<&StatusRow> = pair.rows.iter().collect();
    let ids_since = other_log::ids_known_since(context, sink, &pair.copy, &original_rows).await;
    let may_repeat = ids_since.is_none_or(|since| !pair.rows.iter().all(|row| is_remembered(row, since)));
    let originals = BTreeSet::from([&*pair.original.topic]);
    if !may_repeat || !other_log::would_duplicate(context, sink, &pair.copy.name, &originals).await? {
        return Ok(());
    }

    let reason = format!(
        "without the old cluster, the position in {} is unproven, and the last records would be written a \
         second time. If the old cluster is available, add --from with its configuration. If the copy keeps \
         the offsets, add --same-offsets. To accept the duplicates, add --write-again",
        pair.copy.name
    );
    Err(refusal(sink, &reason))
}

/// Returns a warning for each topic that needs another command before the sink can read it.
fn remaining_topics(pairing: &Pairing<'_>, pairs: &[TopicPair]) -> Vec<String> {
    let Pairing { sink, stored, .. } = *pairing;
    let has_offsets_here = |topic: &Arc<str>| pairs.iter().any(|pair| pair.copy.name == *topic);
    let is_moved = |topic: &Arc<str>| pairs.iter().any(|pair| pair.original.topic == *topic);
    let topics: BTreeSet<_> = stored.foreign().map(|row| &row.place.topic).collect();

    let mut warnings = Vec::new();
    for topic in topics.into_iter().filter(|topic| !has_offsets_here(topic)) {
        if !is_moved(topic) {
            warnings.push(format!("the offsets of {topic} still belong to another Kafka cluster"));
        } else if partition_selector::reads(sink, topic) {
            let advice = match pairing.possible_originals(topic).iter().find(|name| !is_moved(name)) {
                Some(original) => format!(
                    "If it has the same records as {original}, run: {}",
                    pairing.move_command(topic, original)
                ),
                None => format!(
                    "If this cluster has such a topic with only new records, run: {}",
                    start_command(&sink.name, topic)
                ),
            };
            warnings.push(format!(
                "the sink also selects the name {topic}, which has no offsets after the move. {advice}"
            ));
        }
    }
    warnings
}
