//! Handles the partitions of topics that were claimed before, and of which the store has no record now.

use super::*;

impl<S: Store> Claimer<S> {
    /// Has the sink start over if its data was lost together with the offsets, and stops the partitions otherwise.
    pub(super) async fn handle_lost_topics(&self, lost: &[ClaimRequest]) -> Result<(), Failure> {
        if lost.is_empty() {
            return Ok(());
        }

        let places: Vec<TopicPartition> = lost.iter().map(|request| request.place.clone()).collect();
        if let Some(is_empty) = &self.empty_target_check
            && self.serialized_query("reading the offsets", self.store.rows(&places)).await?.is_empty()
            && self.serialized_query("searching for the sink's data", is_empty()).await?
        {
            self.send_result(ClaimResult::TargetEmptied);
            return Ok(());
        }

        for ClaimRequest { place, claim } in lost.iter().cloned() {
            if self.store.seat().is_some() {
                self.send_halt(&place, claim, Claim::Missing);
                continue;
            }

            let reason = "its offset row is missing, and so is the record of its topic, although the topic was \
                          claimed before. They were deleted, the target has lost its data, or row-level security \
                          hides them, which check reports. Whatever is still in the target is written again by a \
                          reset to an earlier position";
            let halt = PartitionHalt { is_topic_lost: true, ..PartitionHalt::stopped(reason) };
            self.send_result(ClaimResult::Halted { place, claim, halt, found: ClaimFinding::NoRow });
        }
        Ok(())
    }
}
