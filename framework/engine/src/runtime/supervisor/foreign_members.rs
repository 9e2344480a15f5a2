//! Detects members of the consumer group that do not write to our target. Such a member is another program,
//! or a sink for another database. The records of its partitions never reach our target.
//!
//! The evidence is in the offset rows, because neither a `client.id` nor a URL identifies a database. A process
//! of the same sink claims its rows within seconds. It then advances them, or stores why it cannot.
//!
//! This module must not decide anything. It does not query the database while no records are waiting in
//! partitions that were claimed.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::clients::kafka::{CLIENT_ID, GroupProtocol, MemberAssignment, Monitor, PartitionBounds};
use crate::model::record::TopicPartition;
use crate::model::store::{Row, Store};
use crate::runtime::supervisor::handover::OwnGroup;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::supervisor::watch::{BackgroundTaskResult, SharedWatchList};

const EVERY: Duration = Duration::from_secs(5);
/// The timeout of one check. A check that hangs is abandoned, and the next one tries again.
const LOOK_MAX: Duration = Duration::from_secs(10);
/// The time within which one of our processes claims a partition that it was assigned.
pub(super) const CLAIMS_WITHIN: Duration = Duration::from_secs(10);

/// A partition that is assigned to a foreign group member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ForeignPartition {
    pub(crate) place: TopicPartition,
    /// The client id and host of the member, for use in messages.
    pub(crate) holder: Arc<str>,
    /// Whether the member has the `client.id` of a sink.
    pub(crate) is_sink: bool,
    pub(crate) stored: Option<i64>,
    pub(crate) ends: Option<PartitionBounds>,
}

/// What one check has found out about the other members of the group.
#[derive(Debug, Default)]
pub(crate) struct GroupFindings {
    /// Whether the group's coordinator has said that there is no member, not even this process.
    pub(crate) is_empty: bool,
    pub(crate) foreign: Vec<ForeignPartition>,
    /// The partitions that the coordinator lists for this process, and that it does not have.
    pub(crate) missed: Vec<TopicPartition>,
    /// The partitions that are stopped or paused in other processes of this sink.
    pub(crate) halted: HashSet<TopicPartition>,
}

/// The background task that looks for partitions held by foreign group members.
pub(crate) struct ForeignMemberWatcher<S> {
    pub(crate) store: Arc<S>,
    pub(crate) monitor: Monitor,
    pub(crate) live: Arc<LiveSink>,
    pub(crate) group: Arc<str>,
    /// The same group, if the sink mirrors its offsets, from which another member would continue.
    pub(crate) mirrored_group: Option<Arc<OwnGroup>>,
    pub(crate) protocol: GroupProtocol,
    /// Our own `client.id`, which every process with this configuration uses.
    pub(crate) client: String,
    /// How long a call to the database may take in a process of this sink.
    pub(crate) call_max: Duration,
    pub(crate) subscription: Subscription,
    pub(crate) watch_list: SharedWatchList,
    pub(crate) to_supervisor: UnboundedSender<BackgroundTaskResult>,
}

/// What has been seen of another member's partition since its offset row last changed.
#[derive(Debug)]
struct ObservedPartition {
    row: Option<Row>,
    since: Instant,
    /// Whether the row shows that its member has not claimed it.
    is_unclaimed: bool,
    waiting_since: Option<Instant>,
    /// Whether the row has a reason why its records wait. It is read only once they have waited too long.
    has_reason: Option<bool>,
}

type ObservedPartitions = HashMap<TopicPartition, ObservedPartition>;

impl ObservedPartition {
    fn has_lag(&self, ends: Option<&PartitionBounds>) -> bool {
        self.row.as_ref().zip(ends).is_some_and(|(row, ends)| row.offset < ends.last_stable)
    }
}

/// Returns whether the member with these partitions does not write to our target. A change of any of its rows
/// shows that it does.
fn is_foreign(partitions: &[&ObservedPartition], commits_within: Duration, now: Instant) -> bool {
    let are_unchanged_for = |time| partitions.iter().all(|partition| now >= partition.since + time);
    if partitions.iter().all(|partition| partition.is_unclaimed) {
        return are_unchanged_for(CLAIMS_WITHIN);
    }
    are_unchanged_for(commits_within)
        && partitions.iter().any(|partition| partition.has_reason == Some(false))
}

impl<S: Store> ForeignMemberWatcher<S> {
    /// Checks periodically, until the supervisor has ended.
    pub(crate) async fn watch(self) {
        let mut observed = ObservedPartitions::new();
        while !self.to_supervisor.is_closed() {
            tokio::time::sleep(EVERY).await;
            match tokio::time::timeout(LOOK_MAX, self.look(&mut observed)).await {
                Ok(Some(findings)) => drop(self.to_supervisor.send(BackgroundTaskResult::Group(findings))),
                // The outage may have held up the other members too.
                _ => observed.clear(),
            }
        }
    }

    /// Returns `None` if Kafka or the database did not answer.
    async fn look(&self, observed: &mut ObservedPartitions) -> Option<GroupFindings> {
        let (mut members, is_empty) = self.members().await?;
        let ours = self.watch_list.get().places;
        if let Some(group) = self.mirrored_group.as_ref().filter(|_| !ours.is_empty())
            && let Err(failure) =
                group.refuse_connect(members.iter().map(|member| (&*member.client, &*member.host)))
        {
            let _ = self.to_supervisor.send(BackgroundTaskResult::OtherProgram(failure));
            return None;
        }

        for member in &mut members {
            member.places.retain(|place| self.subscription.contains(&place.topic));
        }
        let mut missed = Vec::new();
        members.retain(|member| {
            // Sinks that keep their offsets in the consumer group cannot disagree about them.
            let is_trusted = self.store.seat().is_some() && self.is_sink(member);
            let is_ourselves = member.places.iter().any(|place| ours.contains_key(place));
            if is_ourselves {
                missed.extend(member.places.iter().filter(|place| !ours.contains_key(place)).cloned());
            }
            !is_trusted && !is_ourselves && !member.places.is_empty()
        });
        let places = Vec::from_iter(members.iter().flat_map(|member| member.places.clone()));
        let ends = places.iter().cloned().zip(self.monitor.poll_ends(&places).await.ok()?);
        let ends: HashMap<_, _> = ends.map(|(place, ends)| (place, ends.ok())).collect();
        self.observe_rows(observed, &ends).await?;

        let mut findings = GroupFindings { is_empty, missed, ..GroupFindings::default() };
        // Only one of several processes reports foreign partitions, so that sums over the metrics are right.
        let mut is_reporter = true;
        for member in &members {
            let is_sink = self.is_sink(member);
            let commits_within = if is_sink { self.call_max } else { CLAIMS_WITHIN };
            findings.halted.extend(self.read_reasons(member, commits_within, observed).await?);
            let partitions = Vec::from_iter(member.places.iter().filter_map(|place| observed.get(place)));
            if is_foreign(&partitions, commits_within, Instant::now()) {
                let holder: Arc<str> = format!("{} at {}", member.client, member.host).into();
                findings.foreign.extend(member.places.iter().zip(partitions).map(|(place, partition)| {
                    ForeignPartition {
                        place: place.clone(),
                        holder: Arc::clone(&holder),
                        is_sink,
                        stored: partition.row.as_ref().map(|row| row.offset),
                        ends: ends.get(place).copied().flatten(),
                    }
                }));
            } else if is_sink {
                is_reporter &= !ours.is_empty() && ours.keys().min() < member.places.iter().min();
            }
        }
        if !is_reporter {
            findings.foreign.clear();
        }
        Some(findings)
    }

    fn is_sink(&self, member: &MemberAssignment) -> bool {
        member.client == self.client || member.client == CLIENT_ID
    }

    /// Returns the members that have partitions, and whether the group is known to have no member at all.
    async fn members(&self) -> Option<(Vec<MemberAssignment>, bool)> {
        // This request comes first under either protocol, because the next must not be sent during an outage.
        let holders = self.monitor.holders(&self.group).await.ok()?;
        let is_member =
            self.protocol == GroupProtocol::Cooperative && !self.watch_list.get().places.is_empty();
        if is_member || !holders.is_empty() {
            return Some((holders, false));
        }
        let members = self.monitor.group_members(&self.group).await.ok()?.members;
        let is_empty = members.is_empty();
        let members = members.into_iter().map(|member| MemberAssignment {
            client: member.client_id,
            host: member.host,
            places: Vec::from_iter(member.partitions),
        });
        Some((members.collect(), is_empty))
    }

    /// Brings `observed` up to date for exactly the partitions in `ends`.
    async fn observe_rows(
        &self,
        observed: &mut ObservedPartitions,
        ends: &HashMap<TopicPartition, Option<PartitionBounds>>,
    ) -> Option<()> {
        observed.retain(|place, _| ends.contains_key(place));
        let is_idle = ends.iter().all(|(place, ends)| {
            observed.get(place).is_some_and(|known| !known.is_unclaimed && !known.has_lag(ends.as_ref()))
        });
        if is_idle {
            return Some(());
        }

        let rows = self.store.rows(&Vec::from_iter(ends.keys().cloned())).await.ok()?;
        let mut rows: HashMap<_, _> = rows.into_iter().map(|row| (row.place.clone(), row)).collect();
        let now = Instant::now();

        for (place, ends) in ends {
            let row = rows.remove(place);
            let known = observed.remove(place).filter(|known| known.row == row);
            let mut partition = known.unwrap_or_else(|| ObservedPartition {
                is_unclaimed: self.store.seat().is_none()
                    && row.as_ref().is_none_or(|row| {
                        row.fence.epoch == 0 || self.live.own_fences().get(place) == Some(&row.fence)
                    }),
                row,
                since: now,
                waiting_since: None,
                has_reason: None,
            });
            partition.waiting_since =
                partition.has_lag(ends.as_ref()).then(|| partition.waiting_since.unwrap_or(now));
            observed.insert(place.clone(), partition);
        }
        Some(())
    }

    /// Finds out whether the records that have waited too long do so for a stored reason, and returns the
    /// partitions where they do. A partition that is retried is claimed again, so it is not among them.
    async fn read_reasons(
        &self,
        member: &MemberAssignment,
        commits_within: Duration,
        observed: &mut ObservedPartitions,
    ) -> Option<Vec<TopicPartition>> {
        let mut halted = Vec::new();
        for place in &member.places {
            let Some(partition) = observed.get_mut(place) else { continue };
            let is_overdue = partition.waiting_since.is_some_and(|since| since.elapsed() >= commits_within);
            if is_overdue && partition.has_reason.is_none() {
                partition.has_reason = Some(self.store.state_reason(place).await.ok()?.is_some());
            }
            if partition.has_reason == Some(true) {
                halted.push(place.clone());
            }
        }
        Some(halted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_foreign_if_it_neither_claims_nor_commits_nor_gives_a_reason() {
        let now = Instant::now() + Duration::from_secs(100);
        let unchanged = |seconds, is_unclaimed, has_reason| ObservedPartition {
            row: None,
            since: now - Duration::from_secs(seconds),
            is_unclaimed,
            waiting_since: None,
            has_reason,
        };
        let judge = |partitions: &[&ObservedPartition]| is_foreign(partitions, Duration::from_secs(35), now);
        let unclaimed = unchanged(10, true, None);
        let idle = unchanged(99, false, None);
        let waiting = unchanged(35, false, Some(false));
        assert!(judge(&[&unclaimed]));
        assert!(judge(&[&waiting, &idle]));
        assert!(!judge(&[&unchanged(9, true, None)]), "it may still be claiming");
        assert!(!judge(&[&unclaimed, &idle]), "it has claimed another partition");
        assert!(!judge(&[&waiting, &unchanged(1, false, None)]), "it commits in another partition");
        assert!(!judge(&[&unchanged(99, false, Some(true))]), "the partition is paused");
    }
}
