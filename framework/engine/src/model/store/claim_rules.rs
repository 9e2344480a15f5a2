//! The decisions of a claim and of a settle, given the offset rows that they have locked. These functions use
//! no database, so bundled and third-party stores can share them.
//!
//! Invariants: a fence is never raised on a row with another identity. A settle treats a row as ours only if
//! it had our fence under the lock, or has the fence that this same settle wrote.

use std::collections::HashMap;

use uuid::Uuid;

use super::StoredState;
use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::model::store::{Claim, Claimed, Fence, Identity, Refusal, Settled, Step, Wanted};

/// An offset row, as a claim reads it while it holds the row's lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowLockedForClaim {
    /// The next offset to read.
    pub offset: i64,
    /// The row's fence before the claim.
    pub fence: Fence,
    /// The id of the cluster that the offset belongs to. It is `None` in an adopted row, and the claim then
    /// fills it in. The same applies to `topic_id` and `sink`.
    pub cluster_id: Option<String>,
    /// The topic's id.
    pub topic_id: Option<String>,
    /// The sink's name and its target.
    pub sink: Option<String>,
    /// The leader epoch of the stored offset.
    pub leader_epoch: Option<i32>,
    /// The process that claimed the row last.
    pub owner: Option<String>,
    /// The partition's state, such as `running`, `stopped` or `paused`. It is `None` before the first claim.
    pub state: Option<String>,
}

impl RowLockedForClaim {
    /// Returns the first part of the identity that differs. A NULL column, as in an adopted row, does not
    /// differ, because the claim fills it in.
    fn differs(&self, identity: &Identity, want: &Wanted) -> Option<Refusal> {
        Refusal::unless_same(Refusal::CLUSTER, self.cluster_id.as_deref(), &identity.cluster_id)
            .or_else(|| Refusal::unless_same(Refusal::TOPIC_ID, self.topic_id.as_deref(), &want.topic.id))
            .or_else(|| Refusal::unless_same(Refusal::SINK, self.sink.as_deref(), &want.topic.target))
            .map(|refusal| Refusal { fence: Some(self.fence), ..refusal })
    }

    fn claimed(self, fence: Fence) -> Claimed {
        Claimed {
            fence,
            offset: self.offset,
            leader_epoch: self.leader_epoch,
            previous: self.fence,
            paused: self.state.as_deref().map(StoredState::parse) == Some(StoredState::Paused),
            owner: self.owner,
        }
    }
}

/// Decides the claims of several partitions. Returns one result per wanted partition, in order, and the
/// fences to write for those that are claimed.
///
/// `absent` has the result of [`absent`] for each partition without a row. A wanted partition that is in
/// neither `absent` nor `locked` is busy.
///
/// With each fence, the store must write the missing parts of the identity, the owner, and the state
/// `running` unless the row is `paused`.
pub fn claims<'a>(
    identity: &Identity,
    wanted: &'a [Wanted],
    mut absent: HashMap<TopicPartition, Claim>,
    mut locked: HashMap<TopicPartition, RowLockedForClaim>,
) -> (Vec<Claim>, Vec<(&'a Wanted, Fence)>) {
    let mut claims = Vec::with_capacity(wanted.len());
    let mut raises = Vec::new();
    for want in wanted {
        claims.push(match locked.remove(&want.place) {
            None => absent.remove(&want.place).unwrap_or(Claim::Busy),
            Some(row) => match row.differs(identity, want) {
                Some(refusal) => Claim::Refused(refusal),
                None => {
                    let fence = Fence { epoch: row.fence.epoch + 1, token: Uuid::new_v4() };
                    raises.push((want, fence));
                    Claim::Claimed(row.claimed(fence))
                }
            },
        });
    }
    (claims, raises)
}

/// Decides the claim of a partition that has no offset row, given the recorded partition count and id of its
/// topic.
///
/// # Errors
/// Returns a transient failure if the partition has just not been registered yet.
pub fn absent(want: &Wanted, count: Option<i32>, topic_id: Option<&str>) -> Result<Claim, Failure> {
    if let Some(refusal) = Refusal::unless_same(Refusal::TOPIC_ID, topic_id, &want.topic.id) {
        return Ok(Claim::Refused(refusal));
    }
    if count.is_some_and(|count| want.place.partition < count) {
        return Ok(Claim::Missing);
    }
    let message = format!("{} is not registered yet: its topic is new or has new partitions", want.place);
    let mut failure = Failure::new(Class::Transient, message);
    failure.session_alive = true;
    Err(failure)
}

/// Decides the result of a settle for one step. `found` is the row's fence and offset under the lock, before
/// anything was raised. If the row still has the step's fence, the settle raises it to the next epoch with
/// `token`.
pub fn settled(step: &Step, token: Uuid, found: Option<&(Fence, i64)>) -> Settled {
    let fence = Fence { epoch: step.fence.epoch + 1, token };
    match found {
        Some(&(stored, offset)) if stored == step.fence || stored == fence => Settled::Mine { offset, fence },
        _ => Settled::Fenced,
    }
}

/// Checks that a claim updated as many rows as it locked.
///
/// # Errors
/// Returns a transient failure if the numbers differ, so that the claim is retried.
pub fn all_raised(locked: usize, raised: u64) -> Result<(), Failure> {
    if raised == locked as u64 {
        return Ok(());
    }
    Err(Failure::new(
        Class::Transient,
        format!("{locked} offset rows were locked, but {raised} were updated"),
    ))
}
