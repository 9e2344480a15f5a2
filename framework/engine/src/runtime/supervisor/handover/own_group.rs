//! Reads the sink's own consumer group, which has its mirrored offsets and those of any other program.

use super::{ANSWER_MAX, CONNECT, MirrorComparison, WatchedGroup, listed};
use crate::clients::kafka::{ErrorCode, GroupMembers, GroupProgress, refusal};
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::start_decision::TopicStarts;
use crate::runtime::supervisor::starts;
use crate::util::command_hints::command;
use crate::util::plural::counted;

pub(crate) struct OwnGroup(pub(super) WatchedGroup);

impl OwnGroup {
    /// Returns the offsets that the group has for these partitions.
    pub(crate) async fn progress(&self, places: &[TopicPartition]) -> Result<GroupProgress, Failure> {
        let trouble = match self.0.client.offsets(places, ANSWER_MAX).await {
            Ok(committed) => return Ok(GroupProgress::from_iter(committed)),
            Err(trouble) => trouble,
        };

        // The consumer would be refused for the same reason, so both give the same advice.
        let advice = (trouble.code == ErrorCode::GroupAuthorizationFailed).then(|| {
            refusal::of_group(trouble.code, &self.0.name, &(self.0.properties)().unwrap_or_default())
        });
        Err(match advice.flatten() {
            Some(advice) => Failure::new(Class::SickObject, advice),
            None => self.0.trouble(&trouble),
        })
    }

    /// Returns the live members of the group, or none if the brokers do not describe it to us.
    pub(crate) async fn members(&self) -> Result<GroupMembers, Failure> {
        self.0.client.visible_members().await.map_err(starts::from_kafka)
    }

    /// Says whether the mirror matches the stored offsets, unless it has nothing to match or is still being
    /// written. Fails if Kafka Connect could continue from it.
    pub(super) async fn look(&self, topics: &TopicStarts) -> Result<Option<MirrorComparison>, Failure> {
        let stored: usize = topics.values().map(|start| start.stored.len()).sum();
        if stored == 0 {
            return Ok(None);
        }

        // Unlike a listing, this needs no other broker than the group's coordinator.
        let members = self.members().await?.members;
        self.refuse_connect(members.iter().map(|member| (&*member.client_id, &*member.host)))?;

        let differing = topics.values().flat_map(|start| {
            start.stored.iter().filter(|(place, ours)| start.mirrored.get(*place) != Some(*ours))
        });
        Ok(match listed(differing.map(|(place, _)| place.to_string())) {
            None => Some(Ok(format!("Kafka has the stored offsets of {}", counted(stored, "partition")))),
            Some(_) if !members.is_empty() => None,
            Some(places) => Some(Err(format!(
                "Kafka lacks the stored offsets of {places}, which is normal after a crash or a reset. \
                 Before another consumer continues from this group, run: {}",
                command("run --until-end")
            ))),
        })
    }

    /// Fails if Kafka Connect is among the members, which are given by their client ids and hosts. Partitions
    /// would move between it and us, and each would use its own offsets.
    pub(crate) fn refuse_connect<'m>(
        &self,
        mut members: impl Iterator<Item = (&'m str, &'m str)>,
    ) -> Result<(), Failure> {
        match members.find(|(client, _)| client.starts_with(CONNECT)) {
            Some((client, host)) => Err(self.0.refusal(&format!(
                "has Kafka Connect as a member ({client} at {host}): both would write the same records. Run \
                 only one of them"
            ))),
            None => Ok(()),
        }
    }
}
