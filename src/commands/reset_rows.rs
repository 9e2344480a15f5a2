//! `reset --delete-rows`: the checks that need Kafka or the mapping, and the call into the store.

use std::marker::PhantomData;

use async_trait::async_trait;
use oncesink::config::SinkSection;
use oncesink::kafka::Monitor;
use oncesink::offsets::SqlStore;
use oncesink::offsets::managed::DdlTransaction;
use oncesink::offsets::undo::{self, FindRowsByOffset, RowCounts, RowDeletion, TableWithSourceOffsets};
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::{CommandError, OffsetMove, ResetRequest, StatusRow};
use oncesink::{Failure, Sink, SinkError};

use super::{CommandContext, cluster, duplicates, operator_name};
use crate::exit::CliError;
use crate::operated::OperableStore;

/// The operations of `reset --delete-rows`, for a connector whose rows can be deleted by offset.
#[async_trait]
pub(crate) trait RowDeleter: Send + Sync {
    async fn tables(
        &self,
        sink: &SinkSection,
        topic: &str,
    ) -> Result<Vec<TableWithSourceOffsets>, CommandError>;

    async fn count(
        &self,
        sink: &SinkSection,
        topic: &str,
        moves: &[OffsetMove],
        deletion: RowDeletion<'_>,
    ) -> Result<RowCounts, CommandError>;

    async fn reset(
        &self,
        sink: &SinkSection,
        reset: &ResetRequest<'_>,
        deletion: RowDeletion<'_>,
    ) -> Result<(Vec<OffsetMove>, RowCounts), CommandError>;
}

/// Implements [`RowDeleter`] for the table sink `K` on the store `S`.
pub(crate) struct TableRowDeleter<S, K>(pub(crate) PhantomData<fn() -> (S, K)>);

#[async_trait]
impl<S, K> RowDeleter for TableRowDeleter<S, K>
where
    S: OperableStore + SqlStore<Transaction: DdlTransaction>,
    K: Sink<S> + FindRowsByOffset,
{
    async fn tables(
        &self,
        sink: &SinkSection,
        topic: &str,
    ) -> Result<Vec<TableWithSourceOffsets>, CommandError> {
        let config = sink.sink_config::<K::Config>().map_err(|error| Failure::fatal(error.to_string()))?;
        let store = S::of(sink, &sink.group, &operator_name())?;
        oncesink::refuse_swapped(&store, &sink.group, topic).await?;
        let mut tx = store.begin(store.connect().await?, K::STATEMENTS).await?;
        let opened = K::open(config, &[topic.to_owned()], &mut tx).await;
        store.rollback(tx).await;
        let opened = opened.map_err(|error| match error {
            SinkError::Failed(failure) => failure,
            bad => Failure::fatal(bad.to_string()),
        })?;
        opened.traced_tables(topic).map_err(|reason| CommandError::Refused(refusal(topic, &reason)))
    }

    async fn count(
        &self,
        sink: &SinkSection,
        topic: &str,
        moves: &[OffsetMove],
        deletion: RowDeletion<'_>,
    ) -> Result<RowCounts, CommandError> {
        undo::count_rows(&S::of(sink, &sink.group, &operator_name())?, topic, moves, deletion).await
    }

    async fn reset(
        &self,
        sink: &SinkSection,
        reset: &ResetRequest<'_>,
        deletion: RowDeletion<'_>,
    ) -> Result<(Vec<OffsetMove>, RowCounts), CommandError> {
        undo::reset_and_delete(&S::of(sink, &sink.group, &operator_name())?, reset, deletion).await
    }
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

/// Refuses if reading the topic again would not bring the deleted rows back. `stored` has the group's
/// offsets.
pub(super) async fn refuse_loss(
    context: &CommandContext,
    monitor: &Monitor,
    sink: &SinkSection,
    topic: &TopicIdentity,
    stored: &[StatusRow],
) -> Result<(), CliError> {
    let mut stored = stored.iter().filter(|row| row.place.topic == topic.name);
    let is_moved = |row: &StatusRow| row.sink.as_deref().is_some_and(|target| *target != *topic.target);
    let reason = if sink.dedupe.is_some() {
        "the sink has the option dedupe, so it would drop the records as duplicates when it reads them again"
    } else if stored.clone().any(|row| duplicates::is_for_earlier_topic(row, &topic.id)) {
        "the topic was recreated, so the rows came from records that no longer exist"
    } else if stored.any(is_moved) {
        "the stored offsets belong to another sink or table. After a rename, first run reset with --to stored"
    } else {
        let is_compacted = monitor.is_compacted(&topic.name).await;
        match is_compacted.map_err(|error| cluster::kafka_error(&context.config.kafka, &error))? {
            Some(false) => return Ok(()),
            Some(true) => "the topic is compacted, so the records of some rows may no longer exist",
            None => {
                "it cannot check whether the topic is compacted. Grant the DescribeConfigs permission on the \
                 topic"
            }
        }
    };
    Err(CliError::refused(format!("sink {}: {}", sink.name, refusal(&topic.name, reason))))
}

fn refusal(topic: &str, reason: &str) -> String {
    format!("--delete-rows is not possible for topic {topic}: {reason}; nothing was changed")
}
