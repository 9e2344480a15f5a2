//! Guards the consumer group that offsets are mirrored to. If another program has continued from the mirror,
//! the group is ahead of the store, and a start would write those records again.

use super::{ANSWER_MAX, CONNECT, MirrorComparison, OffsetMap, WatchedGroup, list_conflicts, listed};
use crate::clients::kafka::MIRRORED;
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::store::{Identity, Store};
use crate::runtime::supervisor::starts;
use crate::util::command_hints::command;
use crate::util::plural::counted;

/// The name under which the store records that the group was mirrored. It is stored like a topic pattern, as
/// a topic without partitions, which every store can hold and older releases ignore. No topic has such a
/// name.
const MIRROR_NOTE: &str = "(mirror_offsets)";

/// Whether the offsets of the store's group have ever been mirrored to Kafka.
pub(in crate::runtime::supervisor) async fn was_mirrored<S: Store>(store: &S) -> Result<bool, Failure> {
    // A sink that writes to Kafka cannot mirror its offsets.
    Ok(store.seat().is_none() && store.recorded(&[MIRROR_NOTE.into()]).await?.iter().any(Option::is_some))
}

/// Records that the offsets of the store's group are mirrored.
pub(in crate::runtime::supervisor) async fn note_mirrored<S: Store>(
    store: &S,
    identity: &Identity,
) -> Result<(), Failure> {
    store.register(identity, &starts::of_name(&MIRROR_NOTE.into(), StartPolicy::Earliest)).await
}

pub(crate) struct MirroredGroup(pub(super) WatchedGroup);

impl MirroredGroup {
    /// Fails if another program has advanced the group. Otherwise returns a message that says whether the
    /// mirror matches the stored offsets.
    pub(super) async fn look<S: Store>(&self, store: &S) -> Result<MirrorComparison, Failure> {
        self.refuse_connect().await?;

        let (stored, committed) = self.0.offsets(store).await?;
        if let Some(ahead) = list_conflicts(&stored, &committed, |theirs, ours| {
            theirs.metadata != MIRRORED && theirs.offset > ours
        }) {
            return Err(self.0.refusal(&format!(
                "was advanced by another program: {ahead}. Check whether the target has those records. If \
                 it has all of them, set group to a new name and set start = \"group:{}\", which skips them. If \
                 it has none, delete the group in Kafka, so that the sink writes them all",
                self.0.name
            )));
        }
        if stored.is_empty() {
            return Ok(Ok("no offset is stored yet".to_owned()));
        }

        let mirrored: OffsetMap = committed.into_iter().map(|one| (one.place, one.offset)).collect();
        let differing = stored.iter().filter(|(place, ours)| mirrored.get(place) != Some(ours));
        Ok(match listed(differing.map(|(place, _)| place.to_string())) {
            None => Ok(format!("Kafka has the stored offsets of {}", counted(stored.len(), "partition"))),
            Some(places) => Err(format!(
                "Kafka lacks the stored offsets of {places}, which is normal while the sink is writing or \
                 after a crash. Before another consumer continues from this group, run: {}",
                command("run --until-end")
            )),
        })
    }

    /// Returns the offsets that were last committed by another program. A foreign member may have held a
    /// partition since this sink started.
    pub(crate) async fn foreign_offsets(&self, places: &[TopicPartition]) -> Result<OffsetMap, Failure> {
        self.offsets_where(places, |metadata| metadata != MIRRORED).await
    }

    /// Returns the offsets that this sink has mirrored.
    pub(crate) async fn own_offsets(&self, places: &[TopicPartition]) -> Result<OffsetMap, Failure> {
        self.offsets_where(places, |metadata| metadata == MIRRORED).await
    }

    async fn offsets_where(
        &self,
        places: &[TopicPartition],
        has_metadata: fn(&str) -> bool,
    ) -> Result<OffsetMap, Failure> {
        let committed = self.0.client.offsets(places, ANSWER_MAX).await;
        let committed = committed.map_err(|trouble| self.0.trouble(&trouble))?.into_iter();
        Ok(committed.filter(|one| has_metadata(&one.metadata)).map(|one| (one.place, one.offset)).collect())
    }

    /// Fails if Kafka Connect is a member of the group. Partitions would move between it and us, and each
    /// would use its own offsets.
    pub(super) async fn refuse_connect(&self) -> Result<(), Failure> {
        match self.0.holders().await?.iter().find(|holder| holder.client.starts_with(CONNECT)) {
            Some(holder) => Err(self.0.refusal(&format!(
                "has Kafka Connect as a member ({} at {}): both would write the same records. Run only one of them",
                holder.client, holder.host
            ))),
            None => Ok(()),
        }
    }
}
