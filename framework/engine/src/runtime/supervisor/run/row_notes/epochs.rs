//! Fills in the leader epoch of a stored offset that does not directly follow a record, such as one after
//! control records or one that an operator set.
//!
//! Without an epoch, the sink cannot detect that a log was truncated below the offset and has since grown
//! past it. The epoch is therefore taken from the current leader, provided that its log reaches the offset.
//!
//! This module must not delay records. It must not store an epoch for a halted partition, whose log may have
//! diverged.

use super::*;
use crate::clients::kafka::PartitionBounds;
use crate::model::store::Row;
use crate::runtime::supervisor::watch::KnownRow;

impl<S: Store> RowNotes<S> {
    /// Fills in the missing epochs of idle running partitions. It works in the background, one round at a
    /// time.
    pub(crate) fn store_epochs(&mut self, rows: Vec<(Row, KnownRow)>, partitions: &PartitionMachine) {
        if is_running(self.epoch_task.as_ref()) {
            return;
        }

        let runs = |row: &Row, known: &KnownRow| {
            known.fence == Some(row.fence)
                && partitions.get(&row.place).is_some_and(|partition| partition.metric_label() == "running")
        };
        let rows: Vec<Row> =
            rows.into_iter().filter(|(row, known)| runs(row, known)).map(|(row, _)| row).collect();

        let store = Arc::clone(&self.store);
        let monitor = self.monitor.clone();
        let round = async move { complete(&*store, &monitor, rows).await };
        self.epoch_task = Some(tokio::spawn(tokio::time::timeout(NOTE_MAX, round)).abort_handle());
    }
}

/// Stores the missing epochs of these rows, if the brokers report them and the rows have not changed since
/// they were read.
pub(super) async fn complete<S: Store>(store: &S, monitor: &Monitor, mut rows: Vec<Row>) {
    rows.retain(|row| row.leader_epoch.is_none() && row.offset > 0);
    let places: Vec<TopicPartition> = rows.iter().map(|row| row.place.clone()).collect();
    // After a failure, the next round asks again.
    let Ok(ends) = monitor.ends(&places).await else { return };
    for (row, ends) in rows.iter().zip(ends) {
        let Some(leader_epoch) = ends.ok().and_then(|ends| epoch_of(row.offset, &ends)) else { continue };
        if let Err(failure) = store.note_epoch(row, leader_epoch).await {
            tracing::debug!("{}: the leader epoch of its offset could not be stored: {failure}", row.place);
            return;
        }
    }
}

fn epoch_of(offset: i64, ends: &PartitionBounds) -> Option<i32> {
    ends.leader_epoch.filter(|_| offset <= ends.high_watermark)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_that_does_not_reach_the_offset_says_nothing_of_it() {
        let ends = PartitionBounds { log_start: 0, high_watermark: 9, last_stable: 7, leader_epoch: Some(4) };
        assert_eq!([8, 9, 10].map(|offset| epoch_of(offset, &ends)), [Some(4), Some(4), None]);
    }
}
