//! Makes librdkafka's main thread wait while another thread starts a `ListOffsets` request.
//!
//! In librdkafka 2.16.0, that call looks up the leaders on the caller's thread. If one of them is not known,
//! `rd_kafka_topic_partition_list_query_leaders_async_worker` registers its request for the next change of
//! the metadata, and then continues to use it. The main thread may complete and free the request in between.
//! It does the same when the request times out. A warm cache is no remedy, because a partition without a
//! leader and a missing topic take the same path.
//!
//! An admin request with a timeout of zero fails on the main thread without being sent. The callback of its
//! response queue runs there with no lock except that of the queue, and waits for the few microseconds that
//! the call takes. The callback itself calls nothing in librdkafka.
//!
//! `DeleteRecords` has the same race. Our other admin calls hand their request over as their last step.

use std::ffi::c_void;
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use rdkafka::bindings as native;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};

use super::admin::{AdminError, ResponseQueue, options, queue};
use crate::clients::kafka::ErrorCode;
use crate::clients::kafka::monitor::locked;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Requested,
    Paused,
    Resumed,
}

struct Handshake {
    phase: Mutex<Phase>,
    changed: Condvar,
}

impl Handshake {
    /// The phase never goes back, so a main thread that arrives too late does not wait.
    fn advance(&self, next: Phase) {
        let mut phase = locked(&self.phase);
        *phase = next.max(*phase);
        self.changed.notify_all();
    }

    fn is_paused_within(&self, timeout: Duration) -> bool {
        let is_pending = |phase: &mut Phase| *phase == Phase::Requested;
        let waited = self.changed.wait_timeout_while(locked(&self.phase), timeout, is_pending);
        *waited.unwrap_or_else(PoisonError::into_inner).0 == Phase::Paused
    }
}

/// Lets the main thread continue when it is dropped.
struct PauseGuard<'h> {
    handshake: &'h Handshake,
    queue: ResponseQueue,
}

impl Drop for PauseGuard<'_> {
    fn drop(&mut self) {
        self.handshake.advance(Phase::Resumed);
        // SAFETY: the queue is valid. This call takes the lock under which the callback runs, so the callback
        // has returned or will never be called.
        unsafe { native::rd_kafka_queue_cb_event_enable(self.queue.0, None, std::ptr::null_mut()) };
    }
}

/// # Safety
///
/// `handshake` must point to a [`Handshake`] that outlives the call.
unsafe extern "C" fn wait_until_resumed(_: *mut native::rd_kafka_t, handshake: *mut c_void) {
    // SAFETY: the caller guarantees this.
    let handshake = unsafe { &*handshake.cast::<Handshake>() };
    handshake.advance(Phase::Paused);
    drop(handshake.changed.wait_while(locked(&handshake.phase), |phase| *phase != Phase::Resumed));
}

/// Runs `start` while the client's main thread waits. It must return at once, and must not wait for a
/// response. It is not run if the main thread stays busy for `timeout`.
pub(super) fn while_paused<C: ConsumerContext, T>(
    client: &BaseConsumer<C>,
    timeout: Duration,
    start: impl FnOnce() -> T,
) -> Result<T, AdminError> {
    let handshake = Handshake { phase: Mutex::new(Phase::Requested), changed: Condvar::new() };
    let guard = PauseGuard { handshake: &handshake, queue: queue(client) };
    let expired =
        options(client, native::rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_DESCRIBECLUSTER, Duration::ZERO);

    // SAFETY: the client, options and queue are valid. The guard removes the callback before the handshake is
    // dropped.
    unsafe {
        let argument = (&raw const handshake).cast_mut().cast();
        native::rd_kafka_queue_cb_event_enable(guard.queue.0, Some(wait_until_resumed), argument);
        native::rd_kafka_DescribeCluster(client.client().native_ptr(), expired.0, guard.queue.0);
    }

    if !handshake.is_paused_within(timeout) {
        return Err(AdminError::new(ErrorCode::OperationTimedOut, "the Kafka client is busy"));
    }
    Ok(start())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_main_thread_serves_nothing_during_a_pause_and_continues_afterwards() {
        let client: BaseConsumer = rdkafka::ClientConfig::new().create().unwrap();
        let is_served_within = |millis| while_paused(&client, Duration::from_millis(millis), || ()).is_ok();

        assert!(!while_paused(&client, Duration::from_secs(60), || is_served_within(200)).unwrap());
        assert!(is_served_within(60_000));
    }
}
