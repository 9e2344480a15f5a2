//! Refuses a reset that would write records twice, or keep offsets that do not belong to the topic.

use oncesink::command_hints;
use oncesink::config::SinkSection;
use oncesink::internal::kafka::Monitor;
use oncesink::internal::manual::{RECOVERING_OFFSETS, RELOADING_A_TABLE};
use oncesink::internal::store::{StoredSinkName, copies};
use oncesink::store::operator_rules::OffsetMove;

use super::other_log::{ResetInCopy, StoredOffsets, refusal, refuse_pending_letters, refuse_reused_offsets};
use super::place::PlannedReset;
use crate::arguments::ResetPosition;
use crate::commands::shared::{duplicates, relay};
use crate::commands::{CommandContext, operator_name};
use crate::exit::CliError;
use crate::output::counted;

/// Refuses to keep offsets that belong to another cluster.
pub(super) fn refuse_other_cluster(
    sink: &SinkSection,
    resets: &[PlannedReset],
    stored: &StoredOffsets,
) -> Result<(), CliError> {
    let is_reset = |topic: &&str| resets.iter().any(|planned| planned.place.topic == *topic);
    let Some(topic) = stored.foreign().map(|row| &*row.place.topic).find(is_reset) else { return Ok(()) };

    let mut reason = format!(
        "the stored offsets of {topic} belong to another cluster. {}",
        copies::advice(&sink.name, topic)
    );
    if sink.relay().is_none() {
        let confirm = format!("reset {} --to copy --same-offsets --reason \"...\"", sink.name);
        reason += &format!(
            ". If a mirror has kept the offsets (other ones can skip or repeat records), run: \
                            {}",
            command_hints::command(confirm)
        );
    }
    Err(refusal(sink, &reason))
}

/// Refuses a reset to another log whose offsets would collide with those of rows or pending dead letters.
pub(super) async fn refuse_collisions(
    context: &CommandContext,
    sink: &SinkSection,
    resets: &[PlannedReset],
    stored: &StoredOffsets,
) -> Result<(), CliError> {
    for planned in resets {
        let originals = stored.originals_of(sink, &planned.topic);
        let mut moves = Vec::new();
        let mut starts = Vec::new();
        for (place, to) in planned.partitions.iter().zip(&planned.to) {
            let replaced = stored.rows.iter().filter(|row| {
                let is_recreated =
                    row.place == *place && duplicates::is_for_earlier_topic(row, &planned.topic.id);
                row.place.partition == place.partition
                    && (is_recreated || originals.iter().any(|original| original.place == row.place))
            });
            if let Some(old) = replaced.map(|row| row.offset).max() {
                moves.push(OffsetMove { place: place.clone(), old: Some(old), new: Some(*to) });
                starts.push((place.clone(), *to));
            }
        }

        if !moves.is_empty() {
            refuse_pending_letters(context, sink, &starts).await?;
            refuse_reused_offsets(context, sink, &moves, false).await?;
        }
    }
    Ok(())
}

/// Refuses a reset that would write duplicate rows into a table that cannot detect them.
pub(super) async fn refuse_duplicates(
    context: &CommandContext,
    sink: &SinkSection,
    monitor: &Monitor,
    resets: &[PlannedReset],
    target: ResetPosition,
    stored: &StoredOffsets,
) -> Result<(), CliError> {
    // If the store cannot list its offsets, there is nothing to compare with.
    if !stored.is_listed {
        return Ok(());
    }
    if sink.relay().is_some() && resets.iter().any(|planned| planned.skips_unread_records(&stored.rows)) {
        return relay::refuse_reset(context, sink).await;
    }

    // The option that allows a start on a table with rows applies only to partitions without a stored offset.
    let trusts_operator = matches!(target, ResetPosition::Offset(_)) || sink.into_rows;
    for planned in resets {
        let originals = stored.originals_of(sink, &planned.topic);
        if !originals.is_empty() && matches!(target, ResetPosition::Policy(_)) {
            let PlannedReset { topic, partitions, ends, to, .. } = planned;
            let in_copy = ResetInCopy { topic, originals: &originals, partitions, ends, to };
            in_copy.refuse_copied_records(context, sink, monitor, stored).await?;
        }

        let again = planned.count_duplicates(&stored.rows, trusts_operator);
        let topic = &planned.place.topic;
        if again == 0 {
            continue;
        }
        let Some(repeated) = repeated_effect(context, sink, topic).await? else { continue };

        let table = StoredSinkName::without_name(&planned.topic.target, &sink.name);
        let rows = if sink.target.cluster().is_some() { "records" } else { "rows" };
        let finding = if planned.topic.target.is_empty() {
            "this program cannot check the target, because it has no connector of that kind".to_owned()
        } else if let RepeatedEffect::Triggers(names) = &repeated {
            format!(
                "{table} already contains rows, for which triggers would fire again ({})",
                names.join(", ")
            )
        } else if planned.infers_rows {
            format!("they may have been applied to {table} already")
        } else {
            format!("{table} already contains {rows}")
        };
        let advice = if stored.has_topic(topic) && matches!(repeated, RepeatedEffect::Triggers(_)) {
            "Without a reset, the sink continues from its stored offsets. To repeat whatever the triggers did \
             for those records, add --write-again"
                .to_owned()
        } else if stored.has_topic(topic) {
            advice_for_rereading(context, sink, topic).await
        } else if stored.foreign().next().is_none() {
            format!(
                "The topic has no stored offsets. If they were lost, see {RECOVERING_OFFSETS}. If its records \
                 have not been written, add --write-again, which duplicates any that have"
            )
        } else {
            let find = format!("reset {} {topic} --to copy --from OLD_CONFIG --reason \"...\"", sink.name);
            format!(
                "To continue in a mirrored copy, run: {}. If the records are not copies, add --write-again, \
                 which duplicates any that are",
                command_hints::command(find)
            )
        };

        return Err(CliError::refused(format!(
            "sink {}: resetting {} would write up to {} a second time, and {finding}; nothing was \
             changed. {advice}",
            sink.name,
            planned.place,
            counted(again, "record")
        )));
    }
    Ok(())
}

/// Returns the alternatives to a reset that would move stored offsets back.
async fn advice_for_rereading(context: &CommandContext, sink: &SinkSection, topic: &str) -> String {
    let undo = match context.registry.row_deleter(sink) {
        Some(deleter) if deleter.open(sink, topic).await.is_ok() => {
            "To delete the rows of those records and write them again, add --delete-rows. "
        }
        _ => "",
    };
    let reload = match sink.target.cluster() {
        Some(_) => String::new(),
        None => format!("To empty the table and fill it again, see {RELOADING_A_TABLE}. "),
    };

    format!(
        "Without a reset, the sink continues from its stored offsets. {reload}{undo}To duplicate whatever rows or \
         amounts the target still has of those records, add --write-again"
    )
}

/// What would happen a second time if a topic were read again.
enum RepeatedEffect {
    Rows,
    /// The rows would stay the same, but these triggers would fire.
    Triggers(Vec<String>),
}

/// Returns whether the target of a topic has rows for which reading the topic again would repeat an effect.
pub(super) async fn holds_rows(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<bool, CliError> {
    Ok(repeated_effect(context, sink, topic).await?.is_some())
}

async fn repeated_effect(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<Option<RepeatedEffect>, CliError> {
    let (connector, who) = (context.registry.connector(sink)?, operator_name());
    let effect = async {
        if connector.holds_rows(sink, topic, &who).await? {
            return Ok(Some(RepeatedEffect::Rows));
        }
        let triggers = connector.refired_triggers(sink, topic, &who).await?;
        Ok((!triggers.is_empty()).then_some(RepeatedEffect::Triggers(triggers)))
    };

    effect.await.map_err(|error: oncesink::SinkError| {
        CliError::preflight(format!(
            "sink {}: could not check whether the table for topic {topic} contains rows that this reset \
             would write again: {error}. To reset without that check, which can duplicate rows, add \
             --write-again",
            sink.name
        ))
    })
}
