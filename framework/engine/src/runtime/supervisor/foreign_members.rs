//! Detects partitions that the consumer group has assigned to a member that is not a sink. No process of ours
//! has such a partition, so nobody writes its records to the target.
//!
//! This module must not decide anything. It must not mistake another process of the same sink for a foreign
//! member. Such a process claims its row within seconds, which changes the row.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::clients::kafka::{MemberAssignment, Monitor, PartitionBounds};
use crate::model::record::TopicPartition;
use crate::model::store::{Fence, Store};
use crate::runtime::supervisor::subscription::Subscription;
use crate::runtime::supervisor::watch::{BackgroundTaskResult, SharedWatchList};

const EVERY: Duration = Duration::from_secs(5);
/// The timeout of one check. A check that hangs is abandoned, and the next one tries again.
const LOOK_MAX: Duration = Duration::from_secs(10);
/// The time within which one of our processes claims a partition that it was assigned.
const UNCLAIMED_AFTER: Duration = Duration::from_secs(10);

/// A partition that is assigned to a foreign group member and has unread records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ForeignPartition {
    pub(crate) place: TopicPartition,
    /// The client id and host of the member, for use in messages.
    pub(crate) holder: Arc<str>,
    pub(crate) stored: i64,
    pub(crate) ends: PartitionBounds,
}

/// The background task that looks for partitions held by foreign group members.
pub(crate) struct ForeignMemberWatcher<S> {
    pub(crate) store: Arc<S>,
    pub(crate) monitor: Monitor,
    pub(crate) group: Arc<str>,
    /// Our own `client.id`, which every process with this configuration uses.
    pub(crate) client: String,
    pub(crate) subscription: Subscription,
    pub(crate) watch_list: SharedWatchList,
    pub(crate) to_supervisor: UnboundedSender<BackgroundTaskResult>,
}

/// The last seen fence and offset of each offset row, and since when they have been unchanged.
#[derive(Debug, Default)]
struct UnchangedRows(HashMap<TopicPartition, (Fence, i64, Instant)>);

impl UnchangedRows {
    /// Records a row, and returns whether it has been neither claimed nor advanced for long enough.
    fn lasts(&mut self, place: &TopicPartition, fence: Fence, offset: i64, now: Instant) -> bool {
        let known = self.0.entry(place.clone()).or_insert((fence, offset, now));
        if (known.0, known.1) != (fence, offset) {
            *known = (fence, offset, now);
        }
        now.saturating_duration_since(known.2) >= UNCLAIMED_AFTER
    }
}

impl<S: Store> ForeignMemberWatcher<S> {
    /// Checks periodically, until the supervisor has ended.
    pub(crate) async fn watch(self) {
        let mut unchanged = UnchangedRows::default();
        while !self.to_supervisor.is_closed() {
            tokio::time::sleep(EVERY).await;
            if let Ok(Some(foreign)) = tokio::time::timeout(LOOK_MAX, self.look(&mut unchanged)).await {
                let _ = self.to_supervisor.send(BackgroundTaskResult::ForeignPartitions(foreign));
            }
        }
    }

    /// Returns the partitions that foreign members hold, or `None` if Kafka or the database did not answer.
    async fn look(&self, unchanged: &mut UnchangedRows) -> Option<Vec<ForeignPartition>> {
        let mut holders: HashMap<TopicPartition, Arc<str>> = HashMap::new();
        let mut first_of_sinks = None;
        for MemberAssignment { client, host, places } in self.monitor.holders(&self.group).await.ok()? {
            if client != self.client {
                let holder: Arc<str> = format!("{client} at {host}").into();
                let ours = places.into_iter().filter(|place| self.subscription.contains(&place.topic));
                holders.extend(ours.map(|place| (place, Arc::clone(&holder))));
            } else {
                first_of_sinks = first_of_sinks.into_iter().chain(places).min();
            }
        }
        // Only one of several processes reports these partitions, so that sums over the metrics are right.
        if first_of_sinks.is_some_and(|first| !self.watch_list.get().places.contains_key(&first)) {
            holders.clear();
        }
        unchanged.0.retain(|place, _| holders.contains_key(place));
        if holders.is_empty() {
            return Some(Vec::new());
        }
        let places: Vec<TopicPartition> = holders.keys().cloned().collect();
        let now = Instant::now();
        let mut rows = self.store.rows(&places).await.ok()?;
        rows.retain(|row| unchanged.lasts(&row.place, row.fence, row.offset, now));
        let places: Vec<TopicPartition> = rows.iter().map(|row| row.place.clone()).collect();
        let ends = self.monitor.ends(&places).await.ok()?;
        let foreign = rows.into_iter().zip(ends).filter_map(|(row, ends)| {
            let ends = ends.ok().filter(|ends| ends.high_watermark > row.offset)?;
            let holder = holders.get(&row.place).cloned()?;
            Some(ForeignPartition { place: row.place, holder, stored: row.offset, ends })
        });
        Some(foreign.collect())
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_row_that_is_claimed_or_moves_is_in_good_hands() {
        let (mut unchanged, began) = (UnchangedRows::default(), Instant::now());
        let place = TopicPartition::new("t", 0);
        let at = |seconds| began + Duration::from_secs(seconds);
        let fence = |epoch| Fence { epoch, token: Uuid::nil() };
        assert!(!unchanged.lasts(&place, fence(1), 5, at(0)));
        assert!(unchanged.lasts(&place, fence(1), 5, at(10)));
        assert!(!unchanged.lasts(&place, fence(2), 5, at(11)), "claimed");
        assert!(!unchanged.lasts(&place, fence(2), 6, at(20)), "moved");
        assert!(unchanged.lasts(&place, fence(2), 6, at(30)));
    }
}
