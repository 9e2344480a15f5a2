//! What a claim and a settle make of the rows that they read under the lock: the decisions, without a database. For the bundled stores and for those of others.
//!
//! Invariant: nothing is raised whose identity differs; in a settle, mine is only what carried my fence under the lock, or what this very settle wrote.

use std::collections::HashMap;

use uuid::Uuid;

use crate::model::error::{Class, Failure};
use crate::model::record::TopicPartition;
use crate::model::store::{Claim, Claimed, Fence, Identity, Refusal, Settled, Step, Wanted};

/// A row as a claim reads it under its lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Locked {
    /// Next offset to read.
    pub offset: i64,
    /// Its fence before the claim.
    pub fence: Fence,
    /// The cluster that the offset belongs to; none in a row that was taken over from elsewhere, then the claim fills it. So with the next two.
    pub cluster_id: Option<String>,
    /// The topic's id.
    pub topic_id: Option<String>,
    /// The sink's name and its target.
    pub sink: Option<String>,
    /// Leader epoch that belongs to the offset.
    pub leader_epoch: Option<i32>,
    /// Who claimed it last.
    pub owner: Option<String>,
    /// `running`, `stopped`, `paused`; none before the first claim.
    pub state: Option<String>,
}

impl Locked {
    /// What of the identity differs. A column without a value, as in a row taken over from the old recipe, is filled by the claim.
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
            paused: self.state.as_deref() == Some("paused"),
            owner: self.owner,
        }
    }
}

/// One answer per wanted partition, in order, and the fences to be written for those that are claimed. `absent` are the partitions without a row, with what
/// that means ([`absent`]); a wanted partition that is neither there nor locked is busy. A claim writes each fence together with what the identity lacked, the
/// owner, and the state `running` where it was not `paused`.
pub fn claims<'a>(
    identity: &Identity,
    wanted: &'a [Wanted],
    mut absent: HashMap<TopicPartition, Claim>,
    mut locked: HashMap<TopicPartition, Locked>,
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

/// What it means that a wanted partition has no row, by what is recorded of its topic: partition count and topic id.
///
/// # Errors
/// Transient when the partition is only not registered yet.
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

/// The verdict of a settle on one step; `found` is fence and offset of the row as it stood under the lock, before anything was raised. Where the row still bears
/// the step's fence, the settle raises it: one epoch more, and `token`.
pub fn settled(step: &Step, token: Uuid, found: Option<&(Fence, i64)>) -> Settled {
    let fence = Fence { epoch: step.fence.epoch + 1, token };
    match found {
        Some(&(stored, offset)) if stored == step.fence || stored == fence => Settled::Mine { offset, fence },
        _ => Settled::Fenced,
    }
}

/// How many rows a claim raised must be as many as it locked.
///
/// # Errors
/// Where they are not; the claim is tried again.
pub fn all_raised(locked: usize, raised: u64) -> Result<(), Failure> {
    if raised == locked as u64 {
        return Ok(());
    }
    Err(Failure::new(
        Class::Transient,
        format!("{locked} offset rows were locked, but {raised} were updated"),
    ))
}
