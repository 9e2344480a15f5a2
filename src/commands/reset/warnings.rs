//! Warns about what a sink will repeat, or will not restore, when a `reset` makes it read records again.

use oncesink::config::SinkSection;
use oncesink::internal::manual::RECOVERING_OFFSETS;
use oncesink::internal::store::controls::EventFilter;
use oncesink::internal::store::events::EventKind;
use oncesink::letters::{DeadLetterFilter, REPLAYED};
use oncesink::position::Interval;
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::{CommandError, StatusRow};
use oncesink::{TopicPartition, command_hints};

use super::other_log::StoredOffsets;
use super::place::PlannedReset;
use super::prompt::warn;
use super::refusals::holds_rows;
use crate::commands::CommandContext;
use crate::commands::shared::duplicates::is_for_earlier_topic;
use crate::output::counted;
use crate::registry::{AnyStore, Repetition};

/// Warns if a reset gives a position to partitions whose offsets may have been lost. If the consumer group
/// has no offsets either, nothing shows whether custom code or an update has applied a record.
pub(super) fn warn_about_lost_offsets(sink: &SinkSection, planned: &PlannedReset, stored: &StoredOffsets) {
    let may_repeat = match planned.repetition {
        Repetition::Harmless => false,
        Repetition::Harmful => planned.infers_rows || sink.requires_offsets(),
        Repetition::Unknown => true,
    };
    if !may_repeat || !stored.is_listed {
        return;
    }

    let is_stored = |place: &TopicPartition| stored.rows.iter().any(|row| row.place == *place);
    let moves = planned.partitions.iter().zip(&planned.ends).zip(&planned.to);
    let unknown = moves.filter(|((place, _), _)| !is_stored(place));
    let records: i64 = unknown.map(|((_, ends), to)| (ends.last_stable - to).max(0)).sum();

    if records > 0 {
        warn(&format!(
            "{} lacks stored offsets, and the sink will write up to {} that Kafka has now. If the offsets were \
             lost, it can apply them a second time. A waiting process starts at once after this reset, so in \
             that case, stop it and see {RECOVERING_OFFSETS}",
            planned.place,
            counted(records, "record")
        ));
    }
}

/// Warns if an explicit offset skips records of a recreated topic, as the offset of the deleted one would.
pub(super) fn warn_about_old_offset(planned: &PlannedReset, stored: &StoredOffsets) {
    for ((place, ends), to) in planned.partitions.iter().zip(&planned.ends).zip(&planned.to) {
        let is_recreated =
            |row: &StatusRow| row.place == *place && is_for_earlier_topic(row, &planned.topic.id);
        if *to > ends.log_start && !stored.is_foreign(place) && stored.rows.iter().any(is_recreated) {
            warn(&format!(
                "{place}: the topic was created again, so its earlier offsets mean nothing. The sink will not \
                 write offsets {} to {} of the new topic",
                ends.log_start,
                to - 1
            ));
        }
    }
}

/// The records that a reset of one topic may make the sink write again.
pub(super) struct Reload<'r> {
    topic: &'r str,
    /// The offsets that the sink has read in this topic, and will read again.
    rereads: Vec<(&'r TopicPartition, Interval)>,
    /// Whether the stored offsets show that the sink has read another cluster, or an earlier topic.
    is_in_other_log: bool,
}

impl<'r> Reload<'r> {
    /// `offsets` has the next offset to read after the reset, for each of `partitions`.
    pub(super) fn new(
        topic: &'r TopicIdentity,
        partitions: &'r [TopicPartition],
        offsets: &[i64],
        stored: &StoredOffsets,
    ) -> Self {
        let mut rereads = Vec::new();
        let mut is_in_other_log = stored.foreign().next().is_some();
        for (place, &offset) in partitions.iter().zip(offsets) {
            let Some(row) = stored.rows.iter().find(|row| row.place == *place) else { continue };

            if stored.is_foreign(place) || is_for_earlier_topic(row, &topic.id) {
                is_in_other_log = true;
            } else if offset < row.offset {
                rereads.push((place, Interval { from: offset, to: row.offset }));
            }
        }

        Self { topic: &topic.name, rereads, is_in_other_log }
    }

    /// Warns that `dedupe` can keep an emptied table from being filled. It writes a record again only if the
    /// event ID was stored for the same offset of the same topic.
    pub(super) async fn warn_about_event_ids(
        &self,
        context: &CommandContext,
        sink: &SinkSection,
        writes_again: bool,
    ) {
        if sink.dedupe.is_none() {
            return;
        }
        if !self.is_in_other_log && (self.rereads.is_empty() || !self.was_replaced(context, sink).await) {
            return;
        }
        if !writes_again && matches!(holds_rows(context, sink, self.topic).await, Ok(true)) {
            return;
        }

        let forget = command_hints::command(format_args!("dedupe forget-ids {} --reason \"...\"", sink.name));
        warn(&format!(
            "dedupe will drop those records of {} that were written before the topic was moved or replaced. \
             If you have deleted their rows, stop the sink and delete the event IDs of all its topics, after \
             which a duplicate of any earlier event is written: {forget}",
            self.topic
        ));
    }

    /// Returns whether an earlier reset has recorded that the topic was moved, recreated or truncated.
    async fn was_replaced(&self, context: &CommandContext, sink: &SinkSection) -> bool {
        let Ok(store) = context.store(sink) else { return false };
        let Some(controls) = store.controls() else { return false };

        let mut replacements = EventFilter::of_group(Some(&sink.group));
        replacements.places = vec![(self.topic.to_owned(), None)];
        replacements.kinds = vec![EventKind::LogReplaced.name().to_owned()];
        let events = controls.events(&replacements, 1).await;
        events
            .inspect_err(|failure| warn(&format!("could not look for earlier moves: {failure}")))
            .is_ok_and(|events| !events.is_empty())
    }

    /// Warns if the sink will read a record whose dead letter was replayed, and may have been corrected.
    pub(super) async fn warn_about_replayed_letters(&self, store: &dyn AnyStore) {
        match self.partitions_with_replayed_letters(store).await {
            Ok(partitions) if partitions.is_empty() => {}
            Ok(partitions) => warn(&format!(
                "the sink will read the records of replayed dead letters again, in {}. The original records \
                 replace any corrections of those dead letters, and can replace their rows",
                partitions.join(", ")
            )),
            Err(CommandError::Unsupported(_)) => {}
            Err(error) => warn(&format!("could not look for corrected dead letters: {error}")),
        }
    }

    async fn partitions_with_replayed_letters(
        &self,
        store: &dyn AnyStore,
    ) -> Result<Vec<String>, CommandError> {
        let mut replayed = DeadLetterFilter::default();
        replayed.status = Some(REPLAYED.to_owned());

        let mut partitions = Vec::new();
        for (place, range) in &self.rereads {
            if !store.letters()?.list(&replayed, place, *range, 1).await?.is_empty() {
                partitions.push(place.to_string());
            }
        }
        Ok(partitions)
    }
}
