//! Provides a consumer group member that runs the real consumer thread. The test acts as its supervisor and
//! its writers.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use oncesink::TopicPartition;
use oncesink::internal::kafka::{
    AssignmentEpoch, ClaimNumber, ConsumerCommand, ConsumerEvent, ConsumerHandle, ConsumerSettings,
    ErrorCode, FetchStart, QueueItem, WriterQueueReader,
};
use oncesink_test_support::kafka::Kafka;
use tokio::sync::mpsc::UnboundedReceiver;

/// The time limit for every wait. It is ten times the longest wait that was measured.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// An owned copy of an item from a writer's queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PolledItem {
    Record { partition: i32, offset: i64, value: Option<Vec<u8>>, epoch: Option<i32> },
    End { partition: i32, offset: i64 },
    Broken { partition: i32, code: ErrorCode, truncated: bool, out_of_range: bool, reason: String },
}

impl PolledItem {
    pub(crate) fn copy_of(item: QueueItem<'_>) -> Option<Self> {
        match item {
            QueueItem::Record(record) => Some(Self::Record {
                partition: record.partition(),
                offset: record.offset(),
                value: record.value().map(Into::into),
                epoch: record.leader_epoch(),
            }),
            QueueItem::End { partition, offset, .. } => Some(Self::End { partition, offset }),
            QueueItem::Broken { partition, code, truncated, out_of_range, reason, .. } => {
                Some(Self::Broken { partition, code, truncated, out_of_range, reason })
            }
            QueueItem::Other => None,
        }
    }

    /// Returns whether this item marks the end of the given partition at the given offset.
    pub(crate) fn is_end(&self, expected_partition: i32, expected_offset: i64) -> bool {
        matches!(self, Self::End { partition, offset } if (*partition, *offset) == (expected_partition, expected_offset))
    }

    pub(crate) fn is_broken(&self) -> bool {
        matches!(self, Self::Broken { .. })
    }
}

/// Returns the offsets of one partition's records, in the order in which they were polled.
pub(crate) fn offsets(items: &[PolledItem], wanted_partition: i32) -> Vec<i64> {
    let offset = |item: &PolledItem| match item {
        PolledItem::Record { partition, offset, .. } if *partition == wanted_partition => Some(*offset),
        _ => None,
    };
    items.iter().filter_map(offset).collect()
}

/// A member of a consumer group that subscribes to one topic.
pub(crate) struct Member {
    pub(crate) handle: ConsumerHandle,
    pub(crate) queues: Vec<WriterQueueReader>,
    pub(crate) topic: String,
    events: UnboundedReceiver<ConsumerEvent>,
    /// All events that have been received so far.
    history: Vec<ConsumerEvent>,
    assignment_epochs: HashMap<TopicPartition, AssignmentEpoch>,
    last_claim: u64,
}

impl Member {
    /// Joins the group with one writer.
    pub(crate) fn join(kafka: &Kafka, topic: &str, group: &str) -> Self {
        Self::join_with(kafka.bootstrap(), topic, group, 1, |_| {})
    }

    /// Joins the group with the given number of writers. `configure` can change the default settings.
    pub(crate) fn join_with(
        bootstrap: &str,
        topic: &str,
        group: &str,
        writers: usize,
        configure: impl FnOnce(&mut ConsumerSettings),
    ) -> Self {
        let mut settings = ConsumerSettings::new(bootstrap, group, vec![topic.to_owned()]);
        settings.properties.insert("reconnect.backoff.max.ms".into(), "500".into());
        configure(&mut settings);

        let (sender, events) = tokio::sync::mpsc::unbounded_channel();
        let (handle, queues) =
            oncesink::internal::kafka::start(&settings, writers, sender).expect("starting a consumer");
        let topic = topic.to_owned();
        Self {
            handle,
            queues,
            topic,
            events,
            history: Vec::new(),
            assignment_epochs: HashMap::new(),
            last_claim: 0,
        }
    }

    pub(crate) fn topic_partition(&self, partition: i32) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), partition)
    }

    pub(crate) fn topic_partitions(&self, partitions: impl IntoIterator<Item = i32>) -> Vec<TopicPartition> {
        partitions.into_iter().map(|partition| self.topic_partition(partition)).collect()
    }

    /// Waits for the next event, and skips the informational events `Error` and `Joined`.
    pub(crate) async fn next_event(&mut self) -> ConsumerEvent {
        loop {
            let next = tokio::time::timeout(DEADLINE, self.events.recv()).await;
            let event = next.unwrap_or_else(|_| {
                panic!(
                    "no event, last loop iteration {:?} ago; earlier events: {:?}",
                    self.handle.last_tick(),
                    self.history
                )
            });
            let event = event.expect("the thread ended without a final event");

            self.history.push(event.clone());
            match &event {
                ConsumerEvent::Error { .. } | ConsumerEvent::Joined => continue,
                ConsumerEvent::Assigned { places, tenure } => {
                    self.assignment_epochs.extend(places.iter().map(|place| (place.clone(), *tenure)));
                }
                _ => {}
            }
            return event;
        }
    }

    /// Returns the next event other than `Joined`, if one has already arrived.
    pub(crate) fn try_next_event(&mut self) -> Option<ConsumerEvent> {
        loop {
            let event = self.events.try_recv().ok()?;

            self.history.push(event.clone());
            if event != ConsumerEvent::Joined {
                return Some(event);
            }
        }
    }

    /// Returns the informational errors that librdkafka has reported so far. Panics if an event other than
    /// `Error` or `Joined` is pending.
    pub(crate) fn errors(&mut self) -> Vec<(ErrorCode, String)> {
        while let Some(event) = self.try_next_event() {
            assert!(matches!(event, ConsumerEvent::Error { .. }), "unexpected event: {event:?}");
        }

        let error = |event: &ConsumerEvent| match event {
            ConsumerEvent::Error { code, reason } => Some((*code, reason.clone())),
            _ => None,
        };
        self.history.iter().filter_map(error).collect()
    }

    /// Waits until `count` partitions are assigned, and returns them in order. Even the only member of a
    /// group may receive them in several assignments.
    pub(crate) async fn wait_for_assignment(&mut self, count: usize) -> Vec<TopicPartition> {
        let mut all = Vec::new();
        while all.len() < count {
            match self.next_event().await {
                ConsumerEvent::Assigned { places, .. } => all.extend(places),
                other => panic!("expected an assignment, got {other:?}"),
            }
        }
        all.sort();
        all
    }

    /// Waits for a revocation and returns its partitions. The caller must answer it with
    /// [`Self::send_unassign`].
    pub(crate) async fn wait_for_revocation(&mut self) -> Vec<TopicPartition> {
        match self.next_event().await {
            ConsumerEvent::Revoked(places) => places,
            other => panic!("expected a revocation, got {other:?}"),
        }
    }

    /// Builds the request to fetch an assigned partition from `offset`, for writer 0 and with a new claim
    /// number.
    pub(crate) fn fetch_start(&mut self, partition: i32, offset: i64) -> FetchStart {
        let place = self.topic_partition(partition);
        self.last_claim += 1;
        let tenure = self.assignment_epochs.get(&place).copied().expect("the partition must be assigned");
        FetchStart {
            place,
            tenure,
            claim: ClaimNumber(self.last_claim),
            offset,
            leader_epoch: None,
            writer: 0,
        }
    }

    /// Sends the requests, and waits until the consumer thread has positioned every partition.
    pub(crate) async fn start_fetching(&mut self, starts: Vec<FetchStart>) {
        let mut pending: Vec<ClaimNumber> = starts.iter().map(|start| start.claim).collect();
        self.handle.send(ConsumerCommand::Assign(starts));
        while !pending.is_empty() {
            match self.next_event().await {
                ConsumerEvent::Positioned { claim, .. } => pending.retain(|other| *other != claim),
                other => panic!("expected a position, got {other:?}"),
            }
        }
    }

    /// Starts a partition at an offset that the log does not have. If the broker says so before the seek that
    /// ends the start, the start is refused, and is repeated as the supervisor would repeat it.
    pub(crate) async fn start_fetching_out_of_range(&mut self, partition: i32, offset: i64) {
        for _ in 0..20 {
            let start = self.fetch_start(partition, offset);
            self.handle.send(ConsumerCommand::Assign(vec![start]));
            match self.next_event().await {
                ConsumerEvent::Positioned { .. } => return,
                ConsumerEvent::Refused { reason, .. } if reason.contains("cannot seek") => {}
                other => panic!("expected a position, got {other:?}"),
            }
        }
        panic!("every start was refused");
    }

    pub(crate) async fn start_fetching_at(&mut self, partition: i32, offset: i64) {
        let start = self.fetch_start(partition, offset);
        self.start_fetching(vec![start]).await;
    }

    /// Like [`Self::send_unassign`], but takes partition numbers.
    pub(crate) async fn unassign(&mut self, partitions: impl IntoIterator<Item = i32>, revoke: bool) {
        let places = self.topic_partitions(partitions);
        self.send_unassign(places, revoke).await;
    }

    /// Unassigns the partitions and waits for the confirmation. If `revoke` is true, this also answers the
    /// pending revocation.
    pub(crate) async fn send_unassign(&mut self, places: Vec<TopicPartition>, revoke: bool) {
        self.handle.send(ConsumerCommand::Unassign { places: places.clone(), revoke });
        assert_eq!(self.next_event().await, ConsumerEvent::Unassigned { places });
    }

    /// Removes and returns the items that are in the writers' queues now.
    pub(crate) fn drain(&mut self) -> Vec<PolledItem> {
        (0..self.queues.len()).flat_map(|writer| self.drain_writer(writer)).collect()
    }

    pub(crate) fn drain_writer(&mut self, writer: usize) -> Vec<PolledItem> {
        let queue = &mut self.queues[writer];
        let mut items = Vec::new();
        while let Some(item) = queue.poll() {
            items.extend(PolledItem::copy_of(item));
        }
        items
    }

    /// Drains all queues until an item satisfies `is_last`. Returns everything that was drained, which may
    /// include later items.
    pub(crate) async fn read_until(&mut self, is_last: impl Fn(&PolledItem) -> bool) -> Vec<PolledItem> {
        let started_at = Instant::now();
        let mut all = Vec::new();
        loop {
            all.extend(self.drain());
            if all.iter().any(&is_last) {
                return all;
            }
            assert!(
                started_at.elapsed() < DEADLINE,
                "the expected item did not arrive; {} items, last {:?}",
                all.len(),
                all.last()
            );
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Drops the queues and stops the thread. Returns whether the thread closed its client before the
    /// deadline.
    pub(crate) async fn stop(mut self) -> bool {
        self.queues.clear();
        self.handle.send(ConsumerCommand::Stop { deadline: Duration::from_secs(30) });
        loop {
            if let ConsumerEvent::Stopped { clean } = self.next_event().await {
                self.handle.join();
                return clean;
            }
        }
    }
}
