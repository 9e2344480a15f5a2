//! Diagnoses a partition whose stored offset, or whose process, belongs to another Kafka cluster.

use oncesink::internal::store::copies;

use super::{PartitionDiagnosis, PartitionFacts, PartitionState, SuggestedCommand};
use crate::commands::shared::cluster::StoredTopicStatus;

/// Replaces a diagnosis that took the topic for a deleted or recreated one. Starting over, as is right for
/// those, would write the records of a mirrored topic again.
pub(super) fn explain(facts: &PartitionFacts<'_>, diagnosis: &mut PartitionDiagnosis) {
    if !facts.is_other_cluster {
        // Only the refused process is on another cluster, and the reason has the advice for it.
        let is_refused = diagnosis.state == PartitionState::Refused;
        if is_refused && diagnosis.reason.as_deref().is_some_and(copies::is_cluster_refusal) {
            diagnosis.advice = None;
        }
        return;
    }

    if diagnosis.topic_now != StoredTopicStatus::Absent {
        diagnosis.topic_now = StoredTopicStatus::OtherCluster;
    }
    let state = match diagnosis.state {
        state @ (PartitionState::Paused | PartitionState::NoTopic) => state,
        _ => PartitionState::Refused,
    };

    let remedies = copies::remedies(facts.sink.unwrap_or("SINK"), &facts.place.topic);
    let mut commands = remedies.into_iter().map(|(purpose, command)| SuggestedCommand::new(purpose, command));
    diagnosis.set(state, Some("its stored offset belongs to another Kafka cluster"), commands.next());
    diagnosis.alternatives = commands.filter(|_| diagnosis.is_wanted).collect();
}
