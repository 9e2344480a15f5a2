//! Handles the partitions of topics that have no stored offsets, and that a claim must not give any.

use super::*;
use crate::runtime::supervisor::start_decision::{Decision, History, TopicStart};
use crate::runtime::supervisor::startup_retry::StartupRetry;
use crate::util::names;
use crate::util::ordered::ordered_map;

impl<S: Store> Claimer<S> {
    /// Returns those of the topics without offsets that are held back, or that only a new start may register.
    pub(super) async fn held_topics(
        &self,
        topics: &[TopicFacts],
        recorded: &[Option<i32>],
    ) -> Result<TopicStarts, Failure> {
        let new = topics.iter().zip(recorded).filter(|(_, count)| count.unwrap_or(0) == 0);
        let mut starts = self.examine(new.map(|(facts, _)| facts).collect()).await?;

        starts.retain(|_, start| start.decision.holds_back() || starts_over(start));
        Ok(starts)
    }

    /// Has the sink start over if none of its topics prevents that, and stops these partitions otherwise.
    pub(super) async fn handle_held_topics(
        &self,
        requests: &[ClaimRequest],
        held: &TopicStarts,
    ) -> Result<(), Failure> {
        let mut obstacles = TopicStarts::new();
        if held.values().any(starts_over) {
            let topics =
                self.monitor.topics(&self.subscription.topics()).await.map_err(starts::from_kafka)?;
            obstacles = self.examine(topics.iter().collect()).await?;
            obstacles.retain(|_, start| start.decision.holds_back() && start.history != History::Awaited);

            if obstacles.is_empty() {
                self.send_result(ClaimResult::TargetEmptied);
                return Ok(());
            }
        }

        for request in requests {
            if let Some(start) = held.get(&request.place.topic) {
                self.halt_held_partition(request, start, &obstacles);
            }
        }
        Ok(())
    }

    async fn examine(&self, topics: Vec<&TopicFacts>) -> Result<TopicStarts, Failure> {
        let partitions = ordered_map(topics.into_iter().filter_map(|facts| match facts.state {
            TopicState::Exists { partitions, .. } => Some((Arc::clone(&facts.name), partitions)),
            _ => None,
        }));
        if partitions.is_empty() {
            return Ok(TopicStarts::new());
        }

        let starts =
            self.starts.examine(&*self.store, &partitions, &self.claimed_topics, StartupRetry::NEVER);
        self.serialized_query("looking for lost offsets", starts).await
    }

    /// Stops a partition. `obstacles` has the other topics that keep its own from starting over.
    fn halt_held_partition(&self, request: &ClaimRequest, start: &TopicStart, obstacles: &TopicStarts) {
        let ClaimRequest { place, claim } = request.clone();
        let reason = match (start.history, start.decision) {
            (History::Lost, _) if self.keeps_offsets_in_kafka() => {
                return self.send_halt(&place, claim, Claim::Missing);
            }
            (_, Decision::StartOver(_)) => format!(
                "its stored offset is lost, and the sink cannot start over because of these topics: {}",
                names::list(obstacles.keys())
            ),
            (History::Lost, Decision::RefuseLost | Decision::AwaitPosition) => {
                "its offset row is missing, and so is the record of its topic, although the topic was \
                 claimed before. The internal tables were emptied or created again, the target has lost its \
                 data, or row-level security hides them, which check reports"
                    .to_owned()
            }
            _ => self.starts.explain_partition(&place, start),
        };

        let halt = PartitionHalt::with_fault(OffsetFault::NoTopicRecord, reason);
        self.send_result(ClaimResult::Halted { place, claim, halt, found: ClaimFinding::NoRow });
    }
}

fn starts_over(start: &TopicStart) -> bool {
    matches!(start.decision, Decision::StartOver(_))
}
