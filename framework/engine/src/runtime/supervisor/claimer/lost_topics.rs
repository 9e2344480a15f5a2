//! Handles the partitions of topics that the store has no record of, and that must not begin as new ones.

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
                          claimed before. The internal tables were emptied or created again, the target has lost \
                          its data, or row-level security hides them, which check reports";
            self.halt_without_topic(place, claim, reason.to_owned());
        }
        Ok(())
    }

    /// Returns the topics that this process is about to claim first, and whose offsets may have been lost.
    pub(super) async fn held_topics(
        &self,
        topics: &[TopicFacts],
        recorded: &[Option<i32>],
    ) -> Result<HeldTopics, Failure> {
        let mut new = BTreeMap::new();
        for (facts, recorded) in topics.iter().zip(recorded) {
            if let (TopicState::Exists { partitions, .. }, None) = (&facts.state, recorded)
                && !self.claimed_topics.contains(&facts.name)
            {
                new.insert(Arc::clone(&facts.name), *partitions);
            }
        }
        self.with_timeout("looking for lost offsets", self.lost_offsets.held_topics(&*self.store, &new)).await
    }

    /// Stops a partition of one of the `held` topics. The reason shows only its own mirrored offset.
    pub(super) fn halt_held_partition(&self, request: &ClaimRequest, held: &HeldTopics) {
        let ClaimRequest { place, claim } = request.clone();
        let mirrored = held.get(&place.topic).and_then(|offsets| offsets.get(&place));
        let mirrored = BTreeMap::from_iter(mirrored.map(|offset| (place.clone(), *offset)));
        let reason = self.lost_offsets.explain(&HeldTopics::from([(Arc::clone(&place.topic), mirrored)]));
        self.halt_without_topic(place, claim, reason);
    }

    fn halt_without_topic(&self, place: TopicPartition, claim: ClaimNumber, reason: String) {
        let halt = PartitionHalt::with_fault(OffsetFault::NoTopicRecord, reason);
        self.send_result(ClaimResult::Halted { place, claim, halt, found: ClaimFinding::NoRow });
    }
}
