//! Detects that a partition has other records than those that the sink read, and records this at a reset.

use oncesink_engine::Failure;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::halts::{HaltKind, NeededReset};
use oncesink_engine::internal::store::is_other_cluster;
use oncesink_engine::store::operator_rules::{OffsetMove, ResetRequest};

use crate::offsets::events::write_moves;
use crate::offsets::history::{self, PartitionHistory};
use crate::offsets::{OwnTables, Session, SqlTransaction};

/// Writes an event for each partition that a reset moves to a recreated topic, to another cluster or past a
/// truncation. The reset overwrites the only other evidence of this. A partition at offset 0 counts too,
/// because it may have been read before an earlier reset.
pub(in crate::offsets) async fn record_replaced_logs(
    store: &dyn OwnTables,
    transaction: &mut dyn SqlTransaction,
    reset: &ResetRequest<'_>,
    moves: &[OffsetMove],
) -> Result<(), Failure> {
    let histories = history::read_group(&mut Session::Locked(transaction), store.group()).await?;
    let mut replaced = Vec::new();
    for moved in moves {
        let from = histories.get(&moved.place).and_then(|history| replaced_from(history, reset));
        if from.is_some() {
            replaced.push(OffsetMove { new: from, ..moved.clone() });
        }
    }
    let event =
        EventKind::LogReplaced.with_reason("the partition has other records than those that the sink read");
    write_moves(store, transaction, &event, &replaced).await
}

/// Returns the offset from which a partition now has other records than those that were read.
pub(super) fn replaced_from(history: &PartitionHistory, reset: &ResetRequest<'_>) -> Option<i64> {
    let topic_id = &*reset.topic.id;
    let is_other_topic = !topic_id.is_empty() && history.topic_id.as_ref().is_some_and(|id| id != topic_id);
    if is_other_topic || is_other_cluster(history.cluster_id.as_deref(), reset.cluster_id) {
        return Some(0);
    }
    match history.halt {
        Some(HaltKind::NeedsReset(NeededReset::Back(offset))) => Some(offset),
        _ => None,
    }
}
