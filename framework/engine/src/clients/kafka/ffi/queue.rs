//! Wrappers for librdkafka's queues: those of the writers, and the consumer's own.
//!
//! Invariants: a writer's queue is destroyed before the client is dropped, or the client is leaked, because a
//! surviving queue makes the drop hang. A queue is destroyed only when no assigned partition is forwarded to
//! it, because fetched records would otherwise be lost.

use std::ffi::CString;
use std::fmt;
use std::mem::ManuallyDrop;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};
use std::ptr::{self, NonNull};
use std::sync::Arc;
use std::time::Instant;

use rdkafka::TopicPartitionList;
use rdkafka::bindings as native;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{IsError, KafkaError, KafkaResult};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::record::{NativeEvent, QueueItem};
use super::wake_pipe::{WAKE_UP, WakePipe};
use crate::clients::kafka::context::CallbackContext;
use crate::clients::kafka::fetch_size::QueueMeter;
use crate::clients::kafka::login::AuthenticatedClient;
use crate::clients::kafka::topic_ids::ConsumerTopicIds;
use crate::clients::kafka::turns::ReadProgress;
use crate::clients::kafka::writer_queue::{RacePoint, WriterQueue};
use crate::model::record::TopicPartition;

/// The consumer client, shared with its queues. It cannot be dropped by accident: either the consumer thread
/// closes it explicitly, or it is leaked.
pub(in crate::clients::kafka) type SharedClient =
    Arc<ManuallyDrop<AuthenticatedClient<BaseConsumer<CallbackContext>>>>;

/// A queue handle that is destroyed with this value, before its client.
pub(super) struct QueueHandle {
    queue: NonNull<native::rd_kafka_queue_t>,
    wake: Arc<WakePipe>,
    client: SharedClient,
}

// SAFETY: librdkafka's queues have their own locks and are not bound to a thread.
unsafe impl Send for QueueHandle {}
// SAFETY: the queues have their own locks, and all functions used here may be called concurrently.
unsafe impl Sync for QueueHandle {}

impl QueueHandle {
    /// Takes ownership of a librdkafka queue, and makes it write to `wake` when it becomes non-empty.
    pub(super) fn adopt(
        queue: *mut native::rd_kafka_queue_t,
        wake: Arc<WakePipe>,
        client: &SharedClient,
    ) -> Option<Self> {
        let queue = NonNull::new(queue)?;
        let fd = wake.writing_end().as_raw_fd();
        // SAFETY: the queue is valid and the payload is copied. This value keeps the descriptor open, and
        // disables the events before it is dropped.
        unsafe {
            native::rd_kafka_queue_io_event_enable(queue.as_ptr(), fd, WAKE_UP.as_ptr().cast(), WAKE_UP.len())
        };
        Some(Self { queue, wake, client: Arc::clone(client) })
    }

    pub(super) fn as_ptr(&self) -> *mut native::rd_kafka_queue_t {
        self.queue.as_ptr()
    }

    pub(super) fn client(&self) -> &SharedClient {
        &self.client
    }
}

impl Drop for QueueHandle {
    fn drop(&mut self) {
        // SAFETY: the queue is valid and is destroyed once. The client still exists, because this value holds
        // it.
        unsafe {
            native::rd_kafka_queue_io_event_enable(self.queue.as_ptr(), -1, ptr::null(), 0);
            native::rd_kafka_queue_destroy(self.queue.as_ptr());
        }
    }
}

impl fmt::Debug for QueueHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle").field("queue", &self.queue).finish_non_exhaustive()
    }
}

/// A queue for the records of several partitions.
#[derive(Debug)]
pub(in crate::clients::kafka) struct NativeQueue(QueueHandle);

impl NativeQueue {
    /// Creates a queue that writes to `wake` when it becomes non-empty.
    pub(in crate::clients::kafka) fn new(
        client: &SharedClient,
        wake: Arc<WakePipe>,
    ) -> std::io::Result<Self> {
        // SAFETY: the client is valid, and we own the returned queue.
        let queue = unsafe { native::rd_kafka_queue_new(client.client().native_ptr()) };
        let handle = QueueHandle::adopt(queue, wake, client);
        handle.map(Self).ok_or_else(|| std::io::Error::other("librdkafka returned no queue"))
    }

    pub(in crate::clients::kafka) fn len(&self) -> usize {
        // SAFETY: the queue is valid.
        unsafe { native::rd_kafka_queue_length(self.0.queue.as_ptr()) }
    }

    /// Returns how far a partition has been polled. It uses the high watermark of the last response, and sends
    /// no request. The result may guide fetching, but never an offset that is stored.
    pub(in crate::clients::kafka) fn progress(&self, place: &TopicPartition) -> ReadProgress {
        let client = self.0.client.client().native_ptr();
        let mut list = TopicPartitionList::with_capacity(1);
        list.add_partition(&place.topic, place.partition);
        let (mut low, mut high_watermark) = (-1, -1);
        // SAFETY: the client and the outputs are valid, and the list has one element, which owns its name.
        // After an error, the offsets are negative.
        unsafe {
            native::rd_kafka_position(client, list.ptr());
            let element = &*(*list.ptr()).elems;
            native::rd_kafka_get_watermark_offsets(
                client,
                element.topic,
                element.partition,
                &raw mut low,
                &raw mut high_watermark,
            );
            ReadProgress { position: element.offset, high_watermark }
        }
    }

    /// Appends the present and future items of this queue to `target`, in one step. With `None`, this queue
    /// keeps its future items.
    pub(in crate::clients::kafka) fn forward_to(&self, target: Option<&Self>) {
        let target = target.map_or(ptr::null_mut(), |target| target.0.queue.as_ptr());
        // SAFETY: the queues are valid, and librdkafka keeps its own reference to the target.
        unsafe { native::rd_kafka_queue_forward(self.0.queue.as_ptr(), target) };
    }

    /// Forwards a partition's records to this queue. Each unassign removes the forward, but only some time
    /// after the call has returned. So call this before an assign, or the first records reach the consumer's
    /// queue, and call it again afterwards.
    pub(in crate::clients::kafka) fn receive(&self, place: &TopicPartition) -> bool {
        let Ok(topic) = CString::new(&*place.topic) else { return false };
        let client = self.0.client.client().native_ptr();
        // SAFETY: the client and name are valid during the call. The returned handle may be destroyed
        // directly after the forward.
        unsafe {
            let source = native::rd_kafka_queue_get_partition(client, topic.as_ptr(), place.partition);
            if source.is_null() {
                return false;
            }
            native::rd_kafka_queue_forward(source, self.0.queue.as_ptr());
            native::rd_kafka_queue_destroy(source);
        }
        true
    }
}

/// The consumer's own queue, which carries rebalances and errors, and no records.
#[derive(Debug)]
pub(in crate::clients::kafka) struct ConsumerQueue(QueueHandle);

impl ConsumerQueue {
    /// Returns the client's consumer queue, which writes to `wake` when an event arrives.
    pub(in crate::clients::kafka) fn of(client: &SharedClient, wake: Arc<WakePipe>) -> Option<Self> {
        // SAFETY: the client is valid. We own the returned handle, which refers to the client's queue.
        let queue = unsafe { native::rd_kafka_queue_get_consumer(client.client().native_ptr()) };
        QueueHandle::adopt(queue, wake, client).map(Self)
    }

    /// Commits offsets asynchronously, and delivers the result to this queue. The safe binding's commit would
    /// discard the result.
    pub(in crate::clients::kafka) fn commit(&self, offsets: &TopicPartitionList) -> KafkaResult<()> {
        let (client, queue) = (self.0.client.client().native_ptr(), self.0.queue.as_ptr());
        // SAFETY: the client, queue and list are valid, and the list is copied. Without a callback, the
        // result is delivered as an event.
        let code =
            unsafe { native::rd_kafka_commit_queue(client, offsets.ptr(), queue, None, ptr::null_mut()) };
        if code.is_error() { Err(KafkaError::ConsumerCommit(code.into())) } else { Ok(()) }
    }

    /// Returns whether the queue has no events.
    pub(in crate::clients::kafka) fn is_empty(&self) -> bool {
        // SAFETY: the queue is valid.
        unsafe { native::rd_kafka_queue_length(self.0.queue.as_ptr()) == 0 }
    }
}

/// The reading end of a writer's queue, owned by the writer's thread. Dropping it notifies the consumer
/// thread, which closes its client only after all these queues are gone.
#[derive(Debug)]
pub struct WriterQueueReader {
    // The drop order matters: first the event, then the queue, and the consumer thread is notified last.
    current: Option<NativeEvent>,
    queue: Arc<WriterQueue>,
    meter: QueueMeter,
    topic_ids: Arc<ConsumerTopicIds>,
    _gone: NotifyOnDrop,
}

#[derive(Debug)]
struct NotifyOnDrop(Arc<WakePipe>);

impl Drop for NotifyOnDrop {
    fn drop(&mut self) {
        self.0.notify();
    }
}

impl WriterQueueReader {
    /// Creates the reading end of a queue. It writes to `gone` when it is dropped.
    pub(in crate::clients::kafka) fn new(
        queue: Arc<WriterQueue>,
        meter: QueueMeter,
        topic_ids: Arc<ConsumerTopicIds>,
        gone: Arc<WakePipe>,
    ) -> Self {
        Self { current: None, queue, meter, topic_ids, _gone: NotifyOnDrop(gone) }
    }

    /// Returns the ids under which the consumer fetches its topics. Like the reader itself, the result keeps
    /// the client from being closed.
    pub(crate) fn topic_ids(&self) -> Arc<ConsumerTopicIds> {
        Arc::clone(&self.topic_ids)
    }

    /// Returns the offset after the last record or transaction marker that was polled from a partition, and
    /// the leader epoch of that record. The offset is negative if nothing was polled since the partition
    /// started.
    pub(crate) fn position(&self, place: &TopicPartition) -> (i64, Option<i32>) {
        let mut list = TopicPartitionList::with_capacity(1);
        list.add_partition(&place.topic, place.partition);

        // SAFETY: the client is valid, and the list has one element. After an error, its offset is negative.
        unsafe {
            native::rd_kafka_position(self.queue.main.0.client.client().native_ptr(), list.ptr());
            let element = (*list.ptr()).elems;
            let epoch = native::rd_kafka_topic_partition_get_leader_epoch(element);
            ((*element).offset, (epoch >= 0).then_some(epoch))
        }
    }

    /// Returns a descriptor that becomes readable **only** when the queue changes from empty to non-empty, or
    /// when a [`WriterWaker`] is used. After a wake-up, call [`clear_wake`](Self::clear_wake) and then
    /// [`poll`](Self::poll) until it returns `None`. If you stop earlier, poll again without waiting for a
    /// wake-up.
    pub fn wake_fd(&self) -> BorrowedFd<'_> {
        self.queue.main.0.wake.as_fd()
    }

    /// Registers a duplicate of [`wake_fd`](Self::wake_fd) with the current tokio runtime.
    ///
    /// # Errors
    ///
    /// Fails if the descriptor cannot be duplicated or registered.
    pub fn readiness(&self) -> std::io::Result<AsyncFd<OwnedFd>> {
        let fd = self.wake_fd().try_clone_to_owned()?;
        // SAFETY: the descriptor is a duplicate that the `AsyncFd` owns: it stays open, and refers to the
        // same pipe, until that is dropped.
        Ok(unsafe { AsyncFd::register_with_interest(fd, Interest::READABLE) }?)
    }

    /// Resets the wake-up descriptor. Call this before polling.
    pub fn clear_wake(&self) {
        self.queue.main.0.wake.clear();
    }

    /// Blocks until the wake-up descriptor is readable or the timeout expires. This is for writers without an
    /// async runtime.
    pub fn wait(&self, timeout: std::time::Duration) {
        self.queue.main.0.wake.wait(timeout);
    }

    /// Returns a handle with which other threads can wake this writer.
    pub fn waker(&self) -> WriterWaker {
        WriterWaker(Arc::clone(&self.queue.main.0.wake))
    }

    /// Returns the number of queued items, including stale ones from earlier assignments.
    pub fn waiting(&self) -> usize {
        self.queue.main.len()
    }

    /// Returns whether the queue has recently reached its limit. A partition can then go without records
    /// because the others took all the room.
    pub(crate) fn was_full(&self, now: Instant) -> bool {
        self.meter.was_full(now)
    }

    /// Lets fetch responses fill the queue up to this many bytes.
    pub(crate) fn allow(&mut self, value_bytes: usize) {
        self.meter.allow(value_bytes);
    }

    /// Calls `hook` whenever this reader or the consumer thread reaches a [`RacePoint`]. Only the first call
    /// has an effect.
    #[cfg(feature = "testing")]
    pub fn set_race_hook(&self, hook: impl Fn(RacePoint) + Send + Sync + 'static) {
        let _ = self.queue.race_hook.set(crate::clients::kafka::writer_queue::RaceHook(Box::new(hook)));
    }

    /// Returns the next item. It waits only while the consumer thread starts partitions, and never for
    /// records. The item is valid until the next call.
    pub fn poll(&mut self) -> Option<QueueItem<'_>> {
        self.current = None;

        let polling = self.queue.lock_polling();
        // SAFETY: the queue is valid, and we own the returned event.
        let event = unsafe { native::rd_kafka_queue_poll(self.queue.main.0.queue.as_ptr(), 0) };
        let Some(event) = NativeEvent::adopt(event) else {
            drop(polling);
            self.meter.end_round(Instant::now());
            return None;
        };
        self.queue.reach(RacePoint::BeforeTake);
        let item = self.current.insert(event).item();
        drop(polling);

        let value = if let QueueItem::Record(record) = &item { record.value() } else { None };
        self.meter.polled(value.map_or(0, <[u8]>::len), || self.queue.main.len());
        if self.meter.is_decision_due() {
            let now = Instant::now();
            let unfetched = self.queue.review_backlog(self.meter.take_turn(), now);
            self.meter.decide_growth(unfetched, now);
        }
        Some(item)
    }
}

/// Wakes the writer that owns a [`WriterQueueReader`]. It keeps the descriptor open, so that the descriptor
/// stays valid while it is registered with a reactor.
#[derive(Clone, Debug)]
pub struct WriterWaker(Arc<WakePipe>);

impl WriterWaker {
    /// Makes the queue's descriptor readable.
    pub fn wake(&self) {
        self.0.notify();
    }
}

impl AsFd for WriterWaker {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl AsRawFd for WriterWaker {
    fn as_raw_fd(&self) -> RawFd {
        self.0.as_fd().as_raw_fd()
    }
}
