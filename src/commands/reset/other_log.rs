//! The checks of a `reset` that leads to another log: a copy in another cluster, or a recreated topic.
//!
//! A copy has records that are already written, and any other log gives the same offsets to other records.

use std::collections::{BTreeMap, BTreeSet};
use std::time::UNIX_EPOCH;

use oncesink::config::SinkSection;
use oncesink::internal::kafka::{Monitor, PartitionBounds};
use oncesink::internal::store::controls::EventFilter;
use oncesink::internal::store::copies::is_mirrored_name;
use oncesink::internal::store::events::EventKind;
use oncesink::internal::store::{StoredIdentity, StoredSinkName};
use oncesink::letters::{DeadLetterFilter, NEW};
use oncesink::position::Interval;
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::{CommandError, OffsetMove, StatusRow};
use oncesink::{TopicPartition, command_hints};

use super::copy::offsets_since;
use super::prompt::warn;
use super::refusals::holds_rows;
use crate::commands::shared::cluster;
use crate::commands::{CommandContext, label, sink_error, store_result};
use crate::exit::CliError;
use crate::output::counted;
use crate::registry::AnyStore;

/// The stored offsets of a sink, and the clusters that they belong to.
pub(super) struct StoredOffsets {
    /// Whether the store can list its offsets. Otherwise, the other fields are empty.
    pub(super) is_listed: bool,
    pub(super) rows: Vec<StatusRow>,
    offsets: BTreeMap<TopicPartition, i64>,
    pub(super) identities: Vec<StoredIdentity>,
    /// The partitions whose offsets belong to another cluster than the configured one.
    foreign: BTreeSet<TopicPartition>,
}

impl StoredOffsets {
    pub(super) async fn read(
        sink: &SinkSection,
        store: &dyn AnyStore,
        cluster_id: &str,
    ) -> Result<Self, CliError> {
        let rows = match store.status(&sink.group).await {
            Err(CommandError::Unsupported(_)) => None,
            rows => Some(store_result(sink, rows)?),
        };
        let identities = store.group_identities().await.map_err(|failure| sink_error(sink, failure))?;
        let foreign = identities.iter().filter(|row| row.is_of_other_cluster(cluster_id));
        let foreign = foreign.map(|row| row.place.clone()).collect();
        let offsets = rows.iter().flatten().map(|row| (row.place.clone(), row.offset)).collect();
        Ok(Self { is_listed: rows.is_some(), rows: rows.unwrap_or_default(), offsets, identities, foreign })
    }

    pub(super) fn rows_of(&self, topic: &str) -> impl Iterator<Item = &StatusRow> {
        self.rows.iter().filter(move |row| *row.place.topic == *topic)
    }

    pub(super) fn offset(&self, place: &TopicPartition) -> Option<i64> {
        self.offsets.get(place).copied()
    }

    pub(super) fn has_topic(&self, topic: &str) -> bool {
        self.rows_of(topic).next().is_some()
    }

    pub(super) fn is_foreign(&self, place: &TopicPartition) -> bool {
        self.foreign.contains(place)
    }

    pub(super) fn foreign(&self) -> impl Iterator<Item = &StoredIdentity> {
        self.identities.iter().filter(|row| self.is_foreign(&row.place))
    }

    /// Returns the partitions in other clusters whose records a topic may have. These are its own, or else all
    /// that were written to its tables.
    pub(super) fn originals_of(&self, sink: &SinkSection, topic: &TopicIdentity) -> Vec<&StoredIdentity> {
        let has_rows = self.has_topic(&topic.name);
        let target = StoredSinkName::without_name(&topic.target, &sink.name);
        self.foreign()
            .filter(|row| if has_rows { row.place.topic == topic.name } else { row.fills(target) })
            .collect()
    }
}

pub(super) fn refusal(sink: &SinkSection, reason: &str) -> CliError {
    CliError::refused(format!("{}: {reason}. Nothing was changed", label(sink)))
}

/// Warns that a reset of a renamed copy leaves the offsets of its original, unlike `--to copy`.
pub(super) fn warn_about_originals(sink: &SinkSection, topic: &TopicIdentity, stored: &StoredOffsets) {
    let names = BTreeSet::from_iter(stored.originals_of(sink, topic).into_iter().map(|row| &row.place.topic));
    for name in names.into_iter().filter(|name| **name != topic.name && is_mirrored_name(name, &topic.name)) {
        warn(&format!(
            "the offsets of {name} in the other cluster remain, so a process with the old configuration can \
             still write its records. Stop every such process. Before the sink returns to that cluster, run \
             reset there with --to copy --old-topic {}",
            topic.name
        ));
    }
}

/// Returns the time from which `dedupe` recognizes written records in a copy, or `None` if that is not
/// certain for any time. `originals` has the offset rows that the copy replaces.
pub(super) async fn ids_known_since(
    context: &CommandContext,
    sink: &SinkSection,
    copy: &TopicIdentity,
    originals: &[&StatusRow],
) -> Option<i64> {
    let dedupe = sink.dedupe.as_ref()?;
    let is_renamed = originals.iter().any(|row| row.place.topic != copy.name);
    if is_renamed && dedupe.includes_topic() {
        return None;
    }

    // A record is no duplicate of itself. It is written again if its ID was stored for the same offset of
    // this topic, as after a move back. Without topic IDs, any topic of the same name counts as this one.
    let is_mistaken_for_copy =
        originals.iter().any(|row| row.topic_id.is_none() && row.place.topic == copy.name);
    if is_mistaken_for_copy || may_have_read(context, sink, copy).await {
        return None;
    }

    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(now.saturating_sub(dedupe.retention()).as_millis()).ok()
}

/// Returns whether a sink with `dedupe` may have read this topic before it went to another cluster. If a
/// query fails, that is assumed.
async fn may_have_read(context: &CommandContext, sink: &SinkSection, topic: &TopicIdentity) -> bool {
    let Ok(store) = context.store(sink) else { return true };

    // Only a reset leads to another cluster. Looking for one spares a first failover the scan of all IDs.
    let mut resets = EventFilter::of_group(Some(&sink.group));
    resets.kinds = vec![EventKind::Reset.name().to_owned()];
    if let Some(controls) = store.controls()
        && controls.events(&resets, 1).await.is_ok_and(|events| events.is_empty())
    {
        return false;
    }

    store.may_have_ids_from(topic).await.unwrap_or(true)
}

/// Returns whether the target would be harmed by records of `copy` that were written from one of `originals`.
pub(super) async fn would_duplicate(
    context: &CommandContext,
    sink: &SinkSection,
    copy: &str,
    originals: &BTreeSet<&str>,
) -> Result<bool, CliError> {
    if holds_rows(context, sink, copy).await? {
        return Ok(true);
    }

    // Some mappings only know which topics they have written. The sink may be unable to open an old name.
    for original in originals.iter().filter(|original| **original != copy) {
        if holds_rows(context, sink, original).await.unwrap_or(true) {
            return Ok(true);
        }
    }

    // A key that contains the offset does not recognize a record at its new offset.
    let Some(tables) = context.registry.row_deleter(sink) else { return Ok(false) };
    Ok(!tables.offset_keys(sink, copy).await.map_err(|failure| sink_error(sink, failure))?.is_empty())
}

/// A reset to a start policy, in a topic that may be a copy of the partitions `originals`.
pub(super) struct ResetInCopy<'r> {
    pub(super) topic: &'r TopicIdentity,
    pub(super) originals: &'r [&'r StoredIdentity],
    pub(super) partitions: &'r [TopicPartition],
    pub(super) ends: &'r [PartitionBounds],
    pub(super) to: &'r [i64],
}

impl ResetInCopy<'_> {
    /// Refuses if the sink would read records that are not newer than those that it has written.
    pub(super) async fn refuse_copied_records(
        &self,
        context: &CommandContext,
        sink: &SinkSection,
        monitor: &Monitor,
        stored: &StoredOffsets,
    ) -> Result<(), CliError> {
        let topic = &*self.topic.name;
        let originals = self.originals;
        let failed = |error| cluster::kafka_error(&context.config.kafka, &error);
        let names = BTreeSet::from_iter(originals.iter().map(|row| &*row.place.topic));
        let original_rows: Vec<_> = names.iter().flat_map(|name| stored.rows_of(name)).collect();

        // A reset clears the stored times, and any record may then be a copy.
        let written_until = originals.iter().filter_map(|row| row.record_timestamp).max().unwrap_or(i64::MAX);
        if !would_duplicate(context, sink, topic, &names).await? {
            return Ok(());
        }

        let ids_since = ids_known_since(context, sink, self.topic, &original_rows).await;
        let newer_from = written_until.saturating_add(1).min(ids_since.unwrap_or(i64::MAX));
        let newer = offsets_since(&context.config.kafka, &sink.group, self.partitions, newer_from).await?;
        let mut again = 0;
        for ((newer, ends), to) in newer.into_iter().zip(self.ends).zip(self.to) {
            again += (newer.min(ends.last_stable) - to).max(0);
        }

        // The offsets that this reset replaces are all that keeps the sink from reading a renamed copy.
        let selected = cluster::topics(monitor, sink).await.map_err(failed)?;
        let waiting_copy = selected.iter().find(|other| {
            names.contains(topic) && is_mirrored_name(other, topic) && !stored.has_topic(other)
        });

        let (copy, harm) = match waiting_copy {
            _ if again > 0 => {
                (topic, format!("could write up to {} a second time", counted(again, "copied record")))
            }
            Some(copy) => (&**copy, format!("would make the sink read all of {copy}, which may be its copy")),
            None => return Ok(()),
        };

        let find = format!("reset {} {copy} --to copy --from OLD_CONFIG --reason \"...\"", sink.name);
        let reason = format!(
            "the target was filled from another Kafka cluster, and resetting {topic} {harm}. To continue in \
             the copy, run: {}. If the records are not copies, add --write-again, which duplicates any that \
             are",
            command_hints::command(find)
        );
        Err(refusal(sink, &reason))
    }
}

/// Refuses if one of these partitions has a pending dead letter at or beyond its given offset.
pub(super) async fn refuse_pending_letters(
    context: &CommandContext,
    sink: &SinkSection,
    affected: &[(TopicPartition, i64)],
) -> Result<(), CliError> {
    let store = context.store(sink)?;
    let letters = match store.letters() {
        Err(CommandError::Unsupported(_)) => return Ok(()),
        letters => store_result(sink, letters)?,
    };
    let mut pending = DeadLetterFilter::default();
    pending.status = Some(NEW.to_owned());

    for (place, from) in affected {
        let found = letters.list(&pending, place, Interval { from: *from, to: i64::MAX }, 1).await;
        if !found.map_err(|failure| sink_error(sink, failure))?.is_empty() {
            let reason = format!(
                "{place} has pending dead letters, and their offsets do not belong to the same records after \
                 this reset. They could be overwritten, or be impossible to replay. First run dead-letters \
                 replay or dead-letters discard with the configuration that saved them. To risk losing them, \
                 add --reuse-offsets"
            );
            return Err(refusal(sink, &reason));
        }
    }
    Ok(())
}

/// Refuses if the records after these moves of one topic would collide with the rows of other records.
///
/// A collision that is unlikely or cannot be checked causes only a warning, unless the moves lead into a copy.
pub(super) async fn refuse_reused_offsets(
    context: &CommandContext,
    sink: &SinkSection,
    moves: &[OffsetMove],
    is_copy: bool,
) -> Result<(), CliError> {
    let Some((tables, first)) = context.registry.row_deleter(sink).zip(moves.first()) else { return Ok(()) };
    let topic = &first.place.topic;
    let failed =
        |failure: oncesink::Failure| sink_error(sink, failure.context("looking for rows at reused offsets"));

    for key in tables.offset_keys(sink, topic).await.map_err(failed)? {
        let (collides, doubt) = match tables.has_rows_at_reused_offsets(sink, &key, moves).await {
            Err(failure) if !is_copy && matches!(failure.sql_state.as_deref(), Some("42501" | "42000")) => {
                (true, Some("the table has a row with its offset. Checking that needs the privilege SELECT"))
            }
            found => {
                let doubt = "an existing row has both its offset and its timestamp";
                (found.map_err(failed)?, (key.has_timestamp && !is_copy).then_some(doubt))
            }
        };

        if collides && let Some(doubt) = doubt {
            warn(&format!(
                "{} comes from the offset, so a record of {topic} will collide if {doubt}",
                key.name
            ));
        } else if collides {
            let fix = match &key.offset {
                Some(offset) => format!(
                    "Stop the sink and make the old values negative, as in: UPDATE {} SET {offset} = {offset} - \
                     1000000000000. To accept the loss instead",
                    key.table
                ),
                None => "Change the old values or the mapping, so that new values differ. Then".to_owned(),
            };
            let reason = format!(
                "{} is a key or a version that comes from the record's offset, and {topic} would reuse the \
                 offsets of existing rows. New records would overwrite those rows, or would not be written. \
                 {fix}, add --reuse-offsets",
                key.name
            );
            return Err(refusal(sink, &reason));
        }
    }
    Ok(())
}
