//! Runs a relay. After the startup checks, the ledger's sink, the publisher and the backlog monitor run
//! concurrently. A shutdown waits until the published rows are deleted.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio::time::timeout;
use uuid::Uuid;

use super::floor::ScanFloor;
use super::verified::{EventVerifier, VerifiedConfig, VerifiedOutbox};
use super::{Outbox, Relay, backlog_monitor, promise, publisher, trouble};
use crate::model::store::Store;
use crate::runtime::metrics::relays::RelayMetricHandles;
use crate::runtime::supervisor::preflight::retry_own_table_error;
use crate::runtime::supervisor::startup_retry::{AwaitedService, StartupRetry};
use crate::runtime::supervisor::{RunningPartition, shutdown_requested};
use crate::{Class, Failure, LiveSink, SinkOutcome, SinkTask, TopicPartition};

/// The state that a running relay's publisher and backlog monitor share.
pub(super) struct RunningRelay<S, K> {
    pub(super) relay: Arc<Relay<S, K>>,
    pub(super) live: Arc<LiveSink>,
    pub(super) held: watch::Receiver<Option<RunningPartition>>,
    pub(super) meter: RelayMetricHandles,
    pub(super) source: Uuid,
    pub(super) verifier: Arc<EventVerifier>,
    /// The end of the ledger after our last transaction. It is locked while a transaction runs.
    pub(super) ledger_end: tokio::sync::Mutex<i64>,
    progress: Mutex<PublishProgress>,
}

#[derive(Default)]
pub(super) struct PublishProgress {
    pub(super) floor: ScanFloor,
    /// The position of the event at which the publisher has stopped.
    pub(super) stopped: Option<i64>,
    /// The end and the time of the last committed events in each partition, until they are seen to be
    /// readable.
    pub(super) written: BTreeMap<TopicPartition, (i64, Instant)>,
}

impl<S: Store, K: Outbox<S>> Relay<S, K> {
    /// Returns a task to [run](crate::run) together with sinks. With `until_end`, it ends once the events
    /// that exist now are published.
    pub fn task(self, until_end: bool) -> SinkTask {
        let keys = self.section.outbox.clone();
        let verifier = Arc::new(EventVerifier::new(self.monitor.clone(), Arc::clone(&self.settings.group)));
        let shared = Arc::clone(&verifier);
        let config =
            Arc::new(move || Ok(VerifiedConfig { keys: keys.clone(), verifier: Some(Arc::clone(&shared)) }));
        let task =
            SinkTask::new::<S, VerifiedOutbox<K>>(self.settings.clone(), Arc::clone(&self.store), config);
        let live = task.live();
        let relay = Arc::new(self);
        task.mirror_offsets(false).outside_memory_budget().within(move |sink, stop, shutdown| {
            Arc::clone(&relay).run(Arc::clone(&live), Arc::clone(&verifier), sink, stop, shutdown, until_end)
        })
    }

    /// Runs the publisher together with the sink that reads its ledger. `stop` stops that sink.
    async fn run(
        self: Arc<Self>,
        live: Arc<LiveSink>,
        verifier: Arc<EventVerifier>,
        mut sink: impl Future<Output = SinkOutcome> + Unpin,
        stop: watch::Sender<bool>,
        mut shutdown: watch::Receiver<bool>,
        until_end: bool,
    ) -> SinkOutcome {
        let source = tokio::select! {
            source = self.start(StartupRetry { live: Some(&live), until_end }) => match source {
                Ok(source) => source,
                Err(failure) => return SinkOutcome::Refused(failure),
            },
            () = shutdown_requested(&mut shutdown) => return crate::runtime::supervisor::stopped_during_startup(&live),
        };

        let (held, meter) = (live.held.subscribe(), RelayMetricHandles::new(&self.settings.name));
        let running = RunningRelay {
            relay: self,
            live,
            held,
            meter,
            source,
            verifier,
            ledger_end: 0.into(),
            progress: Mutex::default(),
        };

        let ended = tokio::select! {
            ended = &mut sink => return ended,
            never = publisher::run(&running) => match never {},
            ended = running.end(shutdown, until_end) => ended,
        };

        stop.send_replace(true);
        match sink.await {
            SinkOutcome::Stopped => ended,
            worse => worse,
        }
    }

    /// Runs the startup checks and returns the id of the source database.
    async fn start(&self, retry: StartupRetry<'_>) -> Result<Uuid, Failure> {
        retry
            .wait(AwaitedService::Database, || async {
                self.store.verify().await.map_err(retry_own_table_error)
            })
            .await?;
        let began = Instant::now();
        let head = retry.wait(AwaitedService::Kafka, || async {
            // A run to the end does not wait for an operator, but brokers need a moment to learn of a new
            // topic.
            let gives_up = retry.until_end && began.elapsed() > Duration::from_secs(1);
            self.ledger_head().await.map_err(|failure| match failure.class {
                Class::SickObject if gives_up => Failure { class: Class::Fatal, ..failure },
                _ => failure,
            })
        });
        let head = head.await?;
        retry.wait(AwaitedService::Database, || self.owns(&head)).await?;
        retry.wait(AwaitedService::Database, || self.enlist()).await
    }

    async fn enlist(&self) -> Result<Uuid, Failure> {
        let (mut tx, outbox) = self.begin(&mut None).await?;
        outbox.enlist(&mut tx).await?;
        self.end(&mut None, tx, outbox).await?;
        // Read the registration back, because another relay may have been faster.
        let (_, outbox) = self.open().await?;
        let source = outbox
            .source()
            .ok_or_else(|| trouble::transient("the relay's row in oncesink_relays is gone"))?;
        tracing::info!("{}: exactly once from {} to Kafka", self.settings.name, outbox.target(""));
        tracing::debug!("{}", promise(&self.section, &outbox.target("")));
        outbox.remarks().iter().for_each(|remark| tracing::warn!("{}: {remark}", self.settings.name));
        Ok(source)
    }
}

impl<S: Store, K: Outbox<S>> RunningRelay<S, K> {
    pub(super) fn progress(&self) -> MutexGuard<'_, PublishProgress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the sink has applied the ledger up to this offset, or has lost its claim.
    pub(super) async fn applied(&self, offset: i64) {
        let _ = self.held.clone().wait_for(|held| held.is_none_or(|held| held.stored >= offset)).await;
    }

    /// Waits for a shutdown or the end of the outbox, and then for the running transaction and its deletes.
    async fn end(&self, mut shutdown: watch::Receiver<bool>, until_end: bool) -> SinkOutcome {
        let ended = tokio::select! {
            () = shutdown_requested(&mut shutdown) => SinkOutcome::Stopped,
            ended = backlog_monitor::run(self, until_end) => ended,
        };
        let drained = async {
            let end = self.ledger_end.lock().await;
            self.applied(*end).await;
        };
        timeout(self.relay.settings.drain, drained).await.map_or(SinkOutcome::DrainPassed, |()| ended)
    }
}
