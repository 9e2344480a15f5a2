//! Asks the database for the facts that decide whether a delete may be
//! [inferred](crate::route::step::StepKind).
//!
//! Another topic can begin to write a table at any time, and a topic can get more partitions. The facts are
//! therefore read in each transaction that has such a delete, and in no other.

use oncesink_engine::internal::Decision;
use oncesink_engine::{Batch, Reason, SinkError};

use super::guards::{read_offset_rows, writes_to_table};
use super::{Database, TableSink};
use crate::map::mapping::Mapping;
use crate::route::tombstones::describe_lone_tombstone;

impl<D: Database, C> TableSink<D, C> {
    /// Updates the surroundings of the mappings that a batch uses. Returns whether they have an obstacle,
    /// which may have been unknown when the batch was encoded.
    pub(super) async fn read_surroundings(&self, tx: &mut D::Tx, batch: &Batch) -> Result<bool, SinkError> {
        let offset_rows = read_offset_rows::<D>(tx).await?;
        let mut topics = Vec::from_iter(batch.parts().iter().map(|part| &*part.topic_partition().topic));
        topics.dedup();

        let mut has_obstacle = false;
        for topic in topics {
            let has_several_partitions = offset_rows.iter().any(|row| row.0 == topic && row.1 > 0);
            let of_other_topics = Vec::from_iter(offset_rows.iter().filter(|row| row.0 != topic));

            for mapping in self.mappings.all_of(topic).unwrap_or_default() {
                let (surroundings, table) = (&mapping.surroundings, mapping.table.display());
                if let Some((other, ..)) = of_other_topics.iter().find(|row| writes_to_table(row, &table)) {
                    surroundings.other_topic.get_or_init(|| other.clone());
                }
                if has_several_partitions && mapping.follows_changed_keys() {
                    surroundings.several_partitions.get_or_init(|| ());
                }
                Self::read_delete_action(tx, mapping).await?;
                has_obstacle |= surroundings.has_obstacle();
            }
        }
        Ok(has_obstacle)
    }

    /// Notes a foreign key whose action would fire if the mapping deleted the old row of a changed key, and
    /// whether there may be others that the account cannot see.
    pub(super) async fn read_delete_action(tx: &mut D::Tx, mapping: &Mapping) -> Result<(), SinkError> {
        let deletes_old_rows = mapping.follows_changed_keys() && mapping.section.soft.is_none();
        if !deletes_old_rows || !mapping.is_open() {
            return Ok(());
        }

        // An account that only compares rows says nothing about the one that has written them.
        if !mapping.section.is_read_only()
            && let Some(grant) = D::grant_for_foreign_keys(tx, mapping.real_table().downcast()).await?
        {
            mapping.surroundings.grant_for_foreign_keys.get_or_init(|| grant);
        }
        if let Some(foreign_key) = D::delete_action(tx, mapping.real_table().downcast()).await? {
            mapping.surroundings.delete_action.get_or_init(|| foreign_key);
        }
        Ok(())
    }
}

/// Keeps a record from being skipped because a foreign key or a trigger rejects its inferred delete. The
/// record itself may be valid.
pub(super) fn blame_rejected_delete(error: &mut SinkError, batch: &Batch) {
    let SinkError::Failed(failure) = error else { return };
    let Some(record) = batch.records().next().filter(|_| batch.len() == 1) else { return };
    if !failure.data.as_ref().is_some_and(|data| matches!(data.reason, Reason::ForeignKey | Reason::Trigger))
    {
        return;
    }

    if record.value().is_none() {
        failure.message = describe_lone_tombstone(&failure.message);
        Decision::LoneTombstone.blame_failure(failure);
    } else {
        Decision::RejectedDelete.blame_failure(failure);
        failure.message += ". The event deletes a row, or changes a key and so deletes its old row. To allow \
            that, set replica = true in the sink's target, which turns off foreign keys and triggers";
    }
}
