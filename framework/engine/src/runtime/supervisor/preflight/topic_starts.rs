//! Acts on the decisions about the topics of a starting sink: it waits, refuses, or lets the start go on.

use super::*;
use crate::model::store::built_in;
use crate::runtime::supervisor::start_decision::{Decision, History, StartGuard, TopicStarts};

impl StartupChecks<'_> {
    /// Returns the decision for each topic, unless one of them prevents the start.
    pub(super) async fn decide_starts(
        &self,
        guard: &StartGuard,
        partitions: &BTreeMap<Arc<str>, i32>,
        claimed: &TopicSet,
    ) -> Result<TopicStarts, Failure> {
        let Self { settings, store, retry, .. } = *self;
        let starts = guard.examine(&**store, partitions, claimed, retry).await?;
        if held_topics(&starts).is_empty() {
            return Ok(starts);
        }
        if !settings.requires_offsets {
            return Err(Failure::fatal(guard.refusal(&held_topics(&starts), false)));
        }

        // With `start = "none"`, the other topics run. A sink with nothing to read waits outside its consumer
        // group. It then takes no partition from a process that has the right database, and does not block
        // the reset of a Kafka target.
        let wait = || async {
            let starts = guard.examine(&**store, partitions, claimed, StartupRetry::NEVER).await?;
            let held = held_topics(&starts);
            if held.is_empty() || (self.is_real_start() && held.len() < partitions.len()) {
                return Ok(starts);
            }

            let is_harmless = guard.is_start_harmless(&held).await;
            Err(Failure::new(Class::SickObject, guard.refusal(&held, is_harmless)))
        };
        retry.database(wait).await
    }

    /// Returns the topics to which the checks of a first start do not apply.
    pub(super) fn without_first_start(&self, starts: &TopicStarts) -> BTreeSet<Arc<str>> {
        // In a volatile target, another group may have begun to write the same keys since the loss.
        let is_decided = |decision: Decision| {
            decision.holds_back()
                || (matches!(decision, Decision::StartOver(_)) && !built_in::is_volatile(&**self.store))
        };
        starts
            .iter()
            .filter(|(_, start)| is_decided(start.decision))
            .map(|(topic, _)| Arc::clone(topic))
            .collect()
    }
}

/// Returns the topics that keep the sink from starting. One that appeared after the first start does not, and
/// is stopped by its claim.
fn held_topics(starts: &TopicStarts) -> TopicStarts {
    let mut held = starts.clone();
    held.retain(|_, start| start.decision.holds_back() && start.history != History::Awaited);
    held
}
