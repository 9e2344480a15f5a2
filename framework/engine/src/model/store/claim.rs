//! The requests and results of claims, and the identities that a claim compares.

use std::fmt;
use std::sync::Arc;

use uuid::Uuid;

use super::is_same_cluster;
use super::stored_sink_name::StoredSinkName;
use crate::model::record::TopicPartition;
use crate::model::store::events::EventKind;

/// The kind of an event that says why a partition could not be claimed.
pub const UNCLAIMED: &str = EventKind::Blocked.name();

/// The fencing token of an offset row, which identifies its current owner. A claim or a settle writes it, and
/// every advance compares it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Fence {
    /// A counter that every claim, settle and operator command increments.
    pub epoch: i64,
    /// A random value for each claim. An epoch can recur after a database failover, but a token cannot.
    pub token: Uuid,
}

/// Identifies the sink and the Kafka cluster that offset rows belong to. It is written once, and every claim
/// compares it under the row lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The Kafka consumer group, which is also stored in `kafka_offsets.consumer_group`. It has at most 255
    /// characters.
    pub group: Arc<str>,
    /// The sink's name.
    pub sink: Arc<str>,
    /// The cluster id that the brokers report. It is empty if they report none.
    pub cluster_id: Arc<str>,
    /// The host and process id of this process, for display only.
    pub owner: Arc<str>,
}

/// Identifies a topic as the brokers report it now, and the target that its records go to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicIdentity {
    /// The topic's name, which has at most 249 characters.
    pub name: Arc<str>,
    /// Kafka's topic id in base64. It changes when the topic is deleted and created again, and is never
    /// reused.
    ///
    /// It is empty if the brokers report none, as before Kafka 2.8. It is then stored as NULL, and the first
    /// claim that knows the id fills it in. If an id is already stored, claims wait until the brokers report
    /// one to compare it with.
    pub id: Arc<str>,
    /// The sink's name and the resolved target, such as `orders: public.orders`. It distinguishes two sinks
    /// that use the same consumer group.
    pub target: Arc<str>,
}

/// A request to claim one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// The partition.
    pub place: TopicPartition,
    /// The current identity of the partition's topic.
    pub topic: TopicIdentity,
}

/// The result of claiming one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Claim {
    /// The offset row is now ours.
    Claimed(Claimed),
    /// Another transaction has locked the row. The claim should be retried for this partition alone.
    Busy,
    /// The row has another identity, and was not changed.
    Refused(Refusal),
    /// The row is missing although the topic's recorded partition count covers the partition, so the position
    /// is lost.
    Missing,
}

/// An offset row after a successful claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claimed {
    /// The fence that this claim wrote.
    pub fence: Fence,
    /// The stored offset, which is the next one to read.
    pub offset: i64,
    /// The leader epoch of the stored offset.
    pub leader_epoch: Option<i32>,
    /// The fence that the row had before the claim. It is our own previous fence unless somebody else has
    /// changed the row.
    pub previous: Fence,
    /// The previous owner of the row, for display only.
    pub owner: Option<String>,
    /// Whether the partition is paused, by an operator or by the limit on bad records.
    pub paused: bool,
}

/// Why a claim was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// What differs: `cluster`, `topic id` or `sink`.
    pub what: &'static str,
    /// The value that is stored in the row.
    pub stored: String,
    /// The current value. It is empty if the brokers report none, in which case nothing could be compared.
    pub here: String,
    /// The row's unchanged fence, or `None` if there is no row.
    pub fence: Option<Fence>,
}

impl Refusal {
    /// The value of `what` if the offset belongs to another Kafka cluster. It is also stored, as the first
    /// word of a refusal.
    pub(crate) const CLUSTER: &'static str = "cluster";
    /// The value of `what` if the offset belongs to an earlier topic of the same name.
    pub(crate) const TOPIC_ID: &'static str = "topic id";
    /// The value of `what` if the offset belongs to another sink or target. It is also stored, as the first
    /// word of a refusal.
    pub(crate) const SINK: &'static str = "sink";

    /// Returns whether the current value is unknown, rather than different from the stored one. This can be
    /// temporary, for example during a rolling upgrade of the brokers.
    pub fn is_unknown(&self) -> bool {
        self.here.is_empty()
    }

    /// Returns whether the refusal is the one that follows a move to a copy with another name. Such a move takes
    /// the rows away, and leaves the id of the copy in the record of the topic.
    pub(crate) fn may_be_moved(&self) -> bool {
        self.what == Self::TOPIC_ID && self.fence.is_none()
    }

    /// Compares a stored part of an identity with its current value, and returns a refusal unless they match.
    /// A part that was never stored, as in an adopted row, always matches, and the claim fills it in. An
    /// unknown current value does not match a stored one.
    pub fn unless_same(what: &'static str, stored: Option<&str>, here: &str) -> Option<Self> {
        let stored = stored.filter(|stored| *stored != here)?;
        if what == Self::CLUSTER && is_same_cluster(stored, here) {
            return None;
        }
        if what == Self::SINK && StoredSinkName::is_continued(stored, here) {
            return None;
        }
        Some(Self { what, stored: stored.to_owned(), here: here.to_owned(), fence: None })
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { what, stored, here, .. } = self;
        if self.is_unknown() {
            let reset = crate::util::command_hints::command("reset SINK TOPIC --to stored --reason \"...\"");
            return write!(
                f,
                "{what} unknown: the stored offset belongs to {stored:?}, but the brokers report none now. \
                 If that is permanent and they still have the same log (in another, the offset would skip or \
                 repeat records), run: {reset}"
            );
        }

        let sinks =
            StoredSinkName::parse(stored).zip(StoredSinkName::parse(here)).filter(|_| *what == Self::SINK);
        if let Some(changes) = sinks.and_then(|(stored, here)| stored.changes_in(here)) {
            return write!(f, "{what} differs: compared with the stored offset, the configuration {changes}");
        }

        write!(
            f,
            "{what} differs: the stored offset belongs to {stored:?}, but the current one is {here:?}"
        )?;
        if self.may_be_moved() {
            f.write_str(" (its offsets were moved to a copy, or the topic was deleted and created again)")?;
        } else if *what == Self::TOPIC_ID {
            f.write_str(" (the topic was deleted and created again)")?;
        } else if *what == Self::CLUSTER {
            f.write_str(" (the offset was stored for another Kafka cluster)")?;
        }
        Ok(())
    }
}
