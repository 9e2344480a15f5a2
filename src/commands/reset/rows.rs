//! `reset --delete-rows`: the checks that need Kafka or the mapping, and the call into the store.

use std::marker::PhantomData;
use std::time::UNIX_EPOCH;

use async_trait::async_trait;
use oncesink::config::SinkSection;
use oncesink::internal::kafka::{Monitor, MonitorError, PartitionBounds};
use oncesink::internal::offsets::undo::{
    self, FindRowsByOffset, OffsetKey, ResetOutcome, RowDeletion, TableWithSourceOffsets, TopicRangeReader,
};
use oncesink::internal::offsets::{SqlStore, has_rows_at_reused_offsets};
use oncesink::internal::store::StoredSinkName;
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::{CommandError, OffsetMove, ResetRequest, StatusRow};
use oncesink::{Failure, OperableStore, Sink, SinkError, SinkSettings};

use super::place::leader_epochs;
use super::prompt::DeletionPrompt;
use crate::arguments::ResetArgs;
use crate::commands::{CommandContext, operator_name, store_result};
use crate::exit::CliError;
use crate::output::counted;
use crate::registry::members::with_members;

/// An opened sink, and the tables to which it writes one topic.
type TracedSink = (Box<dyn FindRowsByOffset + Send>, Vec<TableWithSourceOffsets>);

/// The operations of `reset` on the rows of a connector that can find and delete them by offset.
#[async_trait]
pub(crate) trait RowDeleter: Send + Sync {
    /// Opens the sink for one topic. Refuses if its rows cannot be traced to their records.
    async fn open(&self, sink: &SinkSection, topic: &str) -> Result<TracedSink, CommandError>;

    /// See [`FindRowsByOffset::offset_keys`].
    async fn offset_keys(&self, sink: &SinkSection, topic: &str) -> Result<Vec<OffsetKey>, Failure>;

    /// See [`has_rows_at_reused_offsets`].
    async fn has_rows_at_reused_offsets(
        &self,
        sink: &SinkSection,
        key: &OffsetKey,
        moves: &[OffsetMove],
    ) -> Result<bool, Failure>;

    /// See [`undo::reset_and_delete`].
    async fn reset(
        &self,
        sink: &SinkSection,
        reset: &ResetRequest<'_>,
        planned: Vec<OffsetMove>,
        deletion: RowDeletion<'_>,
    ) -> Result<ResetOutcome, CommandError>;
}

/// Implements [`RowDeleter`] for the table sink `K` on the store `S`.
pub(crate) struct TableRowDeleter<S, K>(pub(crate) PhantomData<fn() -> (S, K)>);

#[async_trait]
impl<S, K> RowDeleter for TableRowDeleter<S, K>
where
    S: OperableStore + SqlStore,
    K: Sink<S> + FindRowsByOffset,
{
    async fn open(&self, sink: &SinkSection, topic: &str) -> Result<TracedSink, CommandError> {
        let store = S::of(sink, &sink.group, &operator_name())?;
        oncesink::internal::refuse_swapped(&store, &sink.group, topic).await?;
        let opened = open_sink::<S, K>(&store, sink, topic).await?;
        let tables = opened.tables_with_source_offsets(topic).map_err(|reason| refusal(topic, &reason))?;
        Ok((Box::new(opened), tables))
    }

    async fn offset_keys(&self, sink: &SinkSection, topic: &str) -> Result<Vec<OffsetKey>, Failure> {
        let store = S::of(sink, &sink.group, &operator_name())?;
        Ok(open_sink::<S, K>(&store, sink, topic).await?.offset_keys(topic))
    }

    async fn has_rows_at_reused_offsets(
        &self,
        sink: &SinkSection,
        key: &OffsetKey,
        moves: &[OffsetMove],
    ) -> Result<bool, Failure> {
        has_rows_at_reused_offsets(&S::of(sink, &sink.group, &operator_name())?, key, moves).await
    }

    async fn reset(
        &self,
        sink: &SinkSection,
        reset: &ResetRequest<'_>,
        planned: Vec<OffsetMove>,
        deletion: RowDeletion<'_>,
    ) -> Result<ResetOutcome, CommandError> {
        undo::reset_and_delete(&S::of(sink, &sink.group, &operator_name())?, reset, planned, deletion).await
    }
}

/// Opens the sink for one topic, in a transaction that is rolled back.
async fn open_sink<S: OperableStore, K: Sink<S>>(
    store: &S,
    sink: &SinkSection,
    topic: &str,
) -> Result<K, Failure> {
    let config = sink.sink_config::<K::Config>().map_err(|error| Failure::fatal(error.to_string()))?;
    let mut tx = store.begin(store.connect().await?, K::STATEMENTS).await?;
    let opened = K::open(config, &[topic.to_owned()], &mut tx).await;
    store.rollback(tx).await;

    let opened = opened.map_err(|error| match error {
        SinkError::Failed(failure) => failure,
        bad => Failure::fatal(bad.to_string()),
    })?;
    with_members(store, opened, &[topic.to_owned()]).await
}

/// Returns how the rows of this sink are deleted.
pub(super) fn deleter<'c>(
    context: &'c CommandContext,
    sink: &SinkSection,
) -> Result<&'c dyn RowDeleter, CliError> {
    context.registry.row_deleter(sink).ok_or_else(|| {
        CliError::refused(format!(
            "{}: --delete-rows works only for the table sinks of Postgres, MySQL and SQLite; nothing was \
             changed",
            sink.name
        ))
    })
}

/// The deletion of one topic's rows, which the configuration allows.
pub(super) struct PlannedDeletion<'p> {
    deleter: &'p dyn RowDeleter,
    sink: &'p SinkSection,
    traced: TracedSink,
}

impl<'p> PlannedDeletion<'p> {
    /// Refuses if the sink would not write the deleted rows again. `stored` has the group's offsets.
    pub(super) async fn new(
        deleter: &'p dyn RowDeleter,
        sink: &'p SinkSection,
        topic: &TopicIdentity,
        stored: &[StatusRow],
    ) -> Result<Self, CliError> {
        let traced = store_result(sink, deleter.open(sink, &topic.name).await)?;
        let mut stored = stored.iter().filter(|row| row.place.topic == topic.name);
        let reason = if sink.dedupe.is_some() {
            "the sink has the option dedupe, so it would drop the records as duplicates when it reads them again"
        } else if stored.any(|row| {
            row.sink.as_deref().is_some_and(|target| !StoredSinkName::is_continued(target, &topic.target))
        }) {
            "the stored offsets belong to another sink or table, which the command check explains"
        } else {
            return Ok(Self { deleter, sink, traced });
        };
        store_result(sink, Err(refusal(&topic.name, reason)))
    }

    /// Checks the rows against their records, shows the warnings with `prompt`, and deletes the rows. Without a
    /// prompt, this is a dry run. `ends` has the bounds of the partition of each planned move.
    pub(super) async fn run(
        &self,
        context: &CommandContext,
        arguments: &ResetArgs,
        reset: &ResetRequest<'_>,
        planned: Vec<OffsetMove>,
        ends: &[PartitionBounds],
        prompt: Option<&DeletionPrompt>,
    ) -> Result<ResetOutcome, CommandError> {
        let topic = &*reset.topic.name;
        let kafka = &TopicRangeReader::new(&SinkSettings::for_store(&context.config.kafka, self.sink))?;
        let failed = |error| kafka.failure(&error);

        // The records show what Kafka has now. The settings can only add what it is about to remove.
        let is_compacted = kafka.monitor().is_compacted(topic).await.map_err(failed)?;
        let expiring = retention_warning(kafka.monitor(), topic, &planned, ends).await.map_err(failed)?;
        let warn = |warnings: &[String]| {
            if let Some(prompt) = prompt {
                prompt.warn(warnings.iter().chain(&expiring));
            }
        };

        let epochs = leader_epochs(planned.iter().map(|moved| &moved.place), ends);
        let deletion = RowDeletion {
            sink: &*self.traced.0,
            tables: &self.traced.1,
            schemas: &self.sink.schemas,
            kafka,
            epochs: &epochs,
            write_again: arguments.write_again,
            is_dry_run: prompt.is_none() || is_compacted != Some(false),
            warn: &warn,
        };
        let mut outcome = self.deleter.reset(self.sink, reset, planned, deletion).await?;

        let rows = counted(outcome.deleted.iter().map(|(_, count)| count).sum::<u64>(), "row");
        let reason = match is_compacted {
            Some(false) => {
                outcome.warnings.extend(expiring);
                return Ok(outcome);
            }
            Some(true) => format!(
                "the topic is compacted, so Kafka could remove the records of {rows} before the sink reads them \
                 again. Rebuild the table instead"
            ),
            None => format!(
                "it cannot check whether compaction could remove the records of {rows} before the sink reads \
                 them again. Grant the DescribeConfigs permission on the topic"
            ),
        };
        Err(refusal(topic, &reason))
    }
}

/// Warns if a partition moves back into the oldest tenth of its offsets, or of the topic's retention time.
async fn retention_warning(
    monitor: &Monitor,
    topic: &str,
    moves: &[OffsetMove],
    ends: &[PartitionBounds],
) -> Result<Option<String>, MonitorError> {
    let mut limits = Vec::from_iter(
        ends.iter().map(|ends| ends.log_start + ((ends.high_watermark - ends.log_start) / 10).max(1)),
    );

    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    let retention = monitor.topic_number(topic, c"retention.ms").await?;
    if let Some(time) = retention.and_then(|ms| i64::try_from(now.checked_sub(ms as u128 * 9 / 10)?).ok()) {
        let places = Vec::from_iter(moves.iter().take(ends.len()).map(|moved| moved.place.clone()));
        for (limit, first_younger) in limits.iter_mut().zip(monitor.at_time(&places, time).await?) {
            *limit = first_younger.unwrap_or(i64::MAX).max(*limit);
        }
    }

    let near =
        moves.iter().zip(limits).filter(|(moved, limit)| moved.new < moved.old.min(Some(*limit))).count();
    Ok((near > 0).then(|| {
        format!(
            "in {} of {topic}, the range begins at records that retention removes next. Their rows are lost if \
             they expire before the sink reads them again. Run the sink without delay, or raise the topic's \
             retention until it has caught up",
            counted(near, "partition")
        )
    }))
}

fn refusal(topic: &str, reason: &str) -> CommandError {
    CommandError::Refused(format!(
        "--delete-rows is not possible for topic {topic}: {reason}; nothing was changed"
    ))
}
