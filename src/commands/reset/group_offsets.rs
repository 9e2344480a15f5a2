//! What a `reset` does about the offsets in the sink's consumer group in Kafka. It only reads that group.
//!
//! They show that a topic without stored offsets has been read before. Those of another program would also
//! stop the sink at its new position, so the reset overrides them.

use std::collections::BTreeMap;

use oncesink::TopicPartition;
use oncesink::config::SinkSection;
use oncesink::internal::kafka::{GroupProgress, Monitor};
use oncesink::internal::manual::RECOVERING_OFFSETS;
use oncesink::position::StartPolicy;
use oncesink::store::Identity;

use super::other_log::StoredOffsets;
use super::place::PlannedReset;
use super::prompt::warn;
use crate::arguments::ResetPosition;
use crate::commands::{CommandContext, operator_name, sink_error, with_sink};
use crate::exit::CliError;
use crate::output::counted;
use crate::registry::AnyStore;

/// The offsets in the sink's consumer group, or the reason why they cannot be read.
pub(super) struct GroupOffsets(Result<GroupProgress, String>);

impl GroupOffsets {
    pub(super) async fn read(monitor: &Monitor, sink: &SinkSection, partitions: &[TopicPartition]) -> Self {
        if sink.relay().is_some() || sink.target.cluster().is_some() {
            return Self(Ok(GroupProgress::default()));
        }
        Self(monitor.group_progress(&sink.group, partitions).await.map_err(|error| error.to_string()))
    }

    pub(super) fn warn_if_unread(&self) {
        if let Err(error) = &self.0 {
            warn(&format!(
                "this reset overrides no offsets of other programs, because it cannot read them: {error}"
            ));
        }
    }

    /// Refuses to go back to `earliest` or a time in partitions that have offsets only in Kafka, unless every
    /// target is known to be empty.
    pub(super) async fn refuse_second_start(
        &self,
        context: &CommandContext,
        sink: &SinkSection,
        planned: &PlannedReset,
        target: ResetPosition,
        stored: &StoredOffsets,
    ) -> Result<(), CliError> {
        let goes_back = matches!(target, ResetPosition::Policy(policy) if policy != StartPolicy::Latest);
        let mut moves = Vec::from_iter(planned.partitions.iter().zip(&planned.ends).zip(&planned.to));
        moves.retain(|((place, _), _)| stored.offset(place).is_none());
        let records: i64 = moves.iter().map(|((_, ends), to)| (ends.high_watermark - **to).max(0)).sum();
        if !goes_back || !stored.is_listed || records == 0 {
            return Ok(());
        }

        let (finding, remedy) = match &self.0 {
            Err(error) => (format!("the offsets in Kafka cannot be read ({error})"), String::new()),
            Ok(GroupProgress { foreign, .. })
                if moves.iter().any(|((place, _), to)| foreign.get(*place) > Some(*to)) =>
            {
                let takeover = format!(
                    "If the target has that program's records, set group to a new name and set start = \
                     \"group:{}\", which skips them. ",
                    sink.group
                );
                ("another program has read it in the sink's consumer group".to_owned(), takeover)
            }
            // A mirrored offset is only a lower bound, so any of them counts.
            Ok(GroupProgress { mirrored, .. })
                if sink.mirror_offsets
                    && moves.iter().any(|((place, _), _)| mirrored.contains_key(*place)) =>
            {
                let recovery = format!("If the offsets were lost, see {RECOVERING_OFFSETS}. ");
                ("the mirrored offsets in Kafka show that the sink has read it".to_owned(), recovery)
            }
            Ok(_) => return Ok(()),
        };

        // A target that cannot be read is not known to be empty.
        let connector = context.registry.connector(sink)?;
        if connector.is_known_empty(sink, &planned.place.topic, &operator_name()).await.unwrap_or(false) {
            return Ok(());
        }

        Err(CliError::refused(format!(
            "sink {}: {} lacks stored offsets, but {finding}. Its target is not known to be empty, so this \
             reset could apply up to {} a second time; nothing was changed. {remedy}To write them all, \
             which repeats any that the target has, add --write-again",
            sink.name,
            planned.place,
            counted(records, "record")
        )))
    }

    /// Returns the offsets of other programs that are beyond the new positions of these partitions. `to` is
    /// empty if they keep their stored offsets.
    pub(super) fn overrides(
        &self,
        partitions: &[TopicPartition],
        to: &[i64],
        stored: &StoredOffsets,
    ) -> Overrides {
        let overridden = partitions.iter().enumerate().filter_map(|(nth, place)| {
            let offset = *self.0.as_ref().ok()?.foreign.get(place)?;
            let (old, new) = (stored.offset(place), to.get(nth).copied());

            let skips_records = old.zip(new).is_some_and(|(old, new)| new > old);
            (Some(offset) > new.or(old)).then(|| Override { place: place.clone(), offset, skips_records })
        });
        Overrides(overridden.collect())
    }
}

/// An offset of another program that a reset overrides.
#[derive(Clone)]
struct Override {
    place: TopicPartition,
    offset: i64,
    /// Whether the reset moves the stored offset forward.
    skips_records: bool,
}

/// The offsets of other programs that the reset of one topic overrides.
pub(super) struct Overrides(Vec<Override>);

impl Overrides {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the overrides that may be recorded before the reset. If the reset then failed, any other would
    /// make the sink write records that the operator wanted to skip.
    pub(super) fn without_skips(&self) -> Self {
        Self(self.0.iter().filter(|one| !one.skips_records).cloned().collect())
    }

    /// Records the overrides in the store. It is safe to call this again.
    pub(super) async fn record(
        &self,
        sink: &SinkSection,
        store: &dyn AnyStore,
        cluster_id: &str,
    ) -> Result<(), CliError> {
        let identity = Identity {
            group: sink.group.as_str().into(),
            sink: sink.name.as_str().into(),
            cluster_id: cluster_id.into(),
            owner: operator_name().into(),
        };
        let offsets = BTreeMap::from_iter(self.0.iter().map(|one| (one.place.clone(), one.offset)));
        store.override_offsets(&identity, &offsets).await.map_err(|failure| sink_error(sink, failure))
    }

    pub(super) fn lines(&self, sink: &SinkSection) -> Vec<String> {
        let line = |Override { place, offset, .. }: &Override| {
            let text =
                format!("{place}: this overrides offset {offset}, which another program has committed");
            with_sink(&sink.name, &place.topic, &text)
        };
        self.0.iter().map(line).collect()
    }
}
