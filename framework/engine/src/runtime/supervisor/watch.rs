//! Polls the topic ids, the end offsets and the offset rows once a second.
//!
//! This module must not decide anything. It sends its observations to the supervisor.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc::UnboundedSender;

use crate::clients::kafka::{
    ClaimNumber, Monitor, OversizedResponse, PartitionBounds, TopicFacts, TopicState,
};
use crate::model::record::TopicPartition;
use crate::model::store::{Fence, Row, Store};
use crate::runtime::supervisor::foreign_members::GroupFindings;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::new_topics::NewTopic;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};

const EVERY: Duration = Duration::from_secs(1);
/// A sink is idle once all its partitions have been running for this long without a commit.
const IDLE_AFTER: Duration = Duration::from_secs(30);
/// An idle sink waits this many times longer between its queries to the database.
const IDLE_FACTOR: u32 = 5;
/// A warning is logged after this long without topic metadata or topic ids.
const BLIND_AFTER: Duration = Duration::from_secs(15);
/// The timeout of one request. A request that hangs is abandoned, and the next one tries again.
const LOOK_MAX: Duration = Duration::from_secs(10);
const WAITING: &str = "; trying again";

/// A result that a background task sends to the supervisor.
#[derive(Debug)]
pub(crate) enum BackgroundTaskResult {
    /// The current metadata of the subscribed topics.
    Topics(Vec<TopicFacts>),
    /// The ends of partitions, each with the stored offset that was known before they were read. The lag
    /// between the two is therefore never negative.
    Ends(Vec<(TopicPartition, Option<i64>, PartitionBounds)>),
    /// The offset rows of idle partitions, each with what the supervisor knew about it before it was read.
    Rows(Vec<(Row, KnownRow)>),
    /// The idle partitions that have no offset row, each with what the supervisor knew about it before.
    Absent(Vec<(TopicPartition, KnownRow)>),
    /// New topics that match a pattern and may be read.
    NewTopics(Vec<NewTopic>),
    /// The offsets of a subscribed topic have come to belong to another sink, table or cluster.
    RefusedTopic,
    /// The positions of record batches that exceed the client's size limit.
    Oversized(Vec<(TopicPartition, i64, OversizedResponse)>),
    /// The offset rows that show whether `until_end` is reached, or `None` if they could not be read.
    Reached(Option<Vec<Row>>),
    /// What the other members of the consumer group do with their partitions.
    Group(GroupFindings),
    /// Another program is writing the same records to the same tables.
    OtherProgram(crate::Failure),
    /// A stall reason has been stored for a partition, under this claim.
    Noted(TopicPartition, Option<ClaimNumber>, Option<String>),
}

/// A shared handle through which the supervisor tells the background tasks what to poll.
#[derive(Clone, Default)]
pub(crate) struct SharedWatchList(Arc<Mutex<WatchList>>);

#[derive(Clone, Default)]
pub(crate) struct WatchList {
    pub(crate) topics: Vec<Arc<str>>,
    /// Every assigned partition, with its stored offset.
    pub(crate) places: HashMap<TopicPartition, Option<i64>>,
    /// The partitions that have committed no transaction since the previous tick.
    pub(crate) quiet: HashMap<TopicPartition, KnownRow>,
    /// Whether a partition is not running. It may wait for an operator, whose command should act quickly.
    pub(crate) has_waiting_partition: bool,
    /// Since when all partitions have been running at the same offsets.
    pub(crate) unchanged_since: Option<Instant>,
}

/// What the supervisor last knew about an offset row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct KnownRow {
    /// The row's fence, or `None` if there was no row.
    pub(crate) fence: Option<Fence>,
    pub(crate) stored: Option<i64>,
}

impl SharedWatchList {
    pub(crate) fn set(&self, mut list: WatchList) {
        let mut current = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if !list.has_waiting_partition && list.places == current.places {
            list.unchanged_since = current.unchanged_since.or_else(|| Some(Instant::now()));
        }
        *current = list;
    }

    /// Waits until a periodic query to the database is due. That is after `interval`, or after a multiple of
    /// it while the sink is idle.
    pub(crate) async fn next_query(&self, interval: Duration) {
        for _ in 0..IDLE_FACTOR {
            tokio::time::sleep(interval).await;
            if !self.is_idle(Instant::now()) {
                break;
            }
        }
    }

    fn is_idle(&self, now: Instant) -> bool {
        let since = self.0.lock().unwrap_or_else(PoisonError::into_inner).unchanged_since;
        since.is_some_and(|since| now >= since + IDLE_AFTER)
    }

    pub(crate) fn get(&self) -> WatchList {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// Polls until the supervisor has ended. The three polls run concurrently, so that one that hangs does not
/// block the others. In particular, end offsets wait for partitions without a leader, and topic ids must not
/// wait with them.
pub(crate) async fn poll_topics_and_offsets<S: Store>(
    store: Arc<S>,
    monitor: Monitor,
    watch_list: SharedWatchList,
    to_supervisor: UnboundedSender<BackgroundTaskResult>,
    live: Arc<LiveSink>,
) {
    let topics = poll_topics(&monitor, &watch_list, &to_supervisor, &live);
    let ends = poll_ends(&monitor, &watch_list, &to_supervisor);
    let rows = poll_rows(&*store, &watch_list, &to_supervisor);
    tokio::join!(topics, ends, rows);
}

/// Waits for the next moment at which all sinks of the process poll Kafka, so that their requests are merged.
pub(super) async fn next_poll() {
    static FIRST: LazyLock<Instant> = LazyLock::new(Instant::now);

    let since_last = FIRST.elapsed().as_nanos() % EVERY.as_nanos();
    tokio::time::sleep(EVERY - Duration::from_nanos(since_last as u64)).await;
}

async fn poll_topics(
    monitor: &Monitor,
    watch_list: &SharedWatchList,
    to_supervisor: &UnboundedSender<BackgroundTaskResult>,
    live: &LiveSink,
) {
    let (mut answered, mut last, mut has_warned) = (Instant::now(), Instant::now(), false);
    let mut identified = HashSet::new();
    while !to_supervisor.is_closed() {
        next_poll().await;
        let look = watch_list.get();
        let answer = tokio::time::timeout(LOOK_MAX, monitor.poll_topics(&look.topics)).await;
        match &answer {
            Ok(Ok(_)) => {
                answered = Instant::now();
                live.clear_stall(&StallScope::Sink, StallCause::Kafka);
            }
            _ if answered.elapsed() <= BLIND_AFTER => {}
            Ok(Err(error)) => {
                live.raise_stall(StallScope::Sink, StallCause::Kafka, "", &error.to_string(), WAITING)
            }
            Err(_) => {
                live.raise_stall(StallScope::Sink, StallCause::Kafka, "", "Kafka does not answer", WAITING)
            }
        }

        let topics = answer.ok().and_then(Result::ok);
        let has_all_ids = topics.as_deref().is_some_and(|topics| all_ids_reported(topics, &mut identified));
        if let Some(topics) = topics {
            let _ = to_supervisor.send(BackgroundTaskResult::Topics(topics));
        }

        if has_all_ids {
            if std::mem::take(&mut has_warned) {
                tracing::info!("the brokers report topic ids again");
            }
            last = Instant::now();
        } else if last.elapsed() > BLIND_AFTER && answered.elapsed() < BLIND_AFTER && !has_warned {
            has_warned = true;
            tracing::warn!(
                "the brokers have sent no topic ids for {} s; until they do, the sink cannot detect when a \
                 topic is deleted and created again",
                last.elapsed().as_secs()
            );
        }
    }
}

/// Returns whether every topic that once had an id still has one. Topics that never had an id are ignored,
/// because that was logged when they were claimed.
fn all_ids_reported(topics: &[TopicFacts], identified: &mut HashSet<Arc<str>>) -> bool {
    topics.iter().fold(true, |all, topic| match &topic.state {
        TopicState::Exists { id: Some(_), .. } => {
            identified.insert(Arc::clone(&topic.name));
            all
        }
        TopicState::Exists { id: None, .. } => all && !identified.contains(&topic.name),
        TopicState::Unknown | TopicState::Error(_) => all,
    })
}

async fn poll_ends(
    monitor: &Monitor,
    watch_list: &SharedWatchList,
    to_supervisor: &UnboundedSender<BackgroundTaskResult>,
) {
    while !to_supervisor.is_closed() {
        next_poll().await;
        let look = watch_list.get();
        let places: Vec<TopicPartition> = look.places.keys().cloned().collect();
        if places.is_empty() {
            continue;
        }
        if let Ok(Ok(ends)) = tokio::time::timeout(LOOK_MAX, monitor.poll_ends(&places)).await {
            let known = places.into_iter().zip(ends).filter_map(|(place, ends)| {
                let stored = look.places.get(&place).copied().flatten();
                Some((place, stored, ends.ok()?))
            });
            let _ = to_supervisor.send(BackgroundTaskResult::Ends(known.collect()));
        }
    }
}

async fn poll_rows<S: Store>(
    store: &S,
    watch_list: &SharedWatchList,
    to_supervisor: &UnboundedSender<BackgroundTaskResult>,
) {
    while !to_supervisor.is_closed() {
        watch_list.next_query(EVERY).await;
        let quiet = watch_list.get().quiet;
        if quiet.is_empty() {
            continue;
        }

        let places: Vec<TopicPartition> = quiet.keys().cloned().collect();
        let Ok(rows) = tokio::time::timeout(LOOK_MAX, store.rows(&places)).await else { continue };
        // The rows of a dropped table are absent too.
        if let Ok(rows) = rows.or_else(|failure| failure.is_missing_table().then(Vec::new).ok_or(failure)) {
            let there: HashSet<&TopicPartition> = rows.iter().map(|row| &row.place).collect();
            let absent: Vec<_> = quiet
                .iter()
                .filter(|(place, _)| !there.contains(place))
                .map(|(place, known)| (place.clone(), *known))
                .collect();

            let known = rows.into_iter().filter_map(|row| Some((quiet.get(&row.place).copied()?, row)));
            let _ = to_supervisor
                .send(BackgroundTaskResult::Rows(known.map(|(known, row)| (row, known)).collect()));
            if !absent.is_empty() {
                let _ = to_supervisor.send(BackgroundTaskResult::Absent(absent));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_or_a_waiting_partition_ends_the_idle_period() {
        let list = SharedWatchList::default();
        for (offset, has_waiting_partition, becomes_idle) in
            [(1, false, false), (1, false, true), (2, false, false), (2, false, true), (2, true, false)]
        {
            let places = [(TopicPartition::new("t", 0), Some(offset))].into();
            list.set(WatchList { places, has_waiting_partition, ..WatchList::default() });
            assert!(!list.is_idle(Instant::now()));
            assert_eq!(list.is_idle(Instant::now() + IDLE_AFTER), becomes_idle);
        }
    }

    #[test]
    fn only_an_id_that_was_told_once_is_missed() {
        let facts = |id: Option<&str>| {
            let state = TopicState::Exists { id: id.map(str::to_owned), partitions: 1 };
            [TopicFacts { name: "t".into(), state }]
        };
        let mut identified = HashSet::new();
        assert!(all_ids_reported(&facts(None), &mut identified), "brokers that never told any");
        assert!(all_ids_reported(&facts(Some("id")), &mut identified));
        assert!(!all_ids_reported(&facts(None), &mut identified), "told once, and not now");
        assert!(all_ids_reported(&facts(Some("id")), &mut identified));
    }
}
