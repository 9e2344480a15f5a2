//! Scans the outbox and publishes its events, for as long as this process owns the ledger's partition.
//!
//! After any failure it recovers in the same way. It opens a new producer, which decides the old transaction,
//! checks the end of the ledger, and waits until the database has applied the ledger that far. It must not
//! wait for the database within a Kafka transaction.
//!
//! Every scan also reads the stored offset, and the offset at which each ledger record lands is checked. The
//! state in memory would reveal neither a database failover nor a recreated ledger topic.

use std::collections::HashMap;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::floor::ScanFloor;
use super::ledger_writer::LedgerWriter;
use super::page::ENTRIES_BYTES_MAX;
use super::receipt::LedgerReceipt;
use super::run::RunningRelay;
use super::trouble::{self, transient};
use super::{
    Event, EventDestination, EventPage, LedgerEntry, LedgerRecord, Outbox, OutboxConnection, transactional_id,
};
use crate::Failure;
use crate::clients::kafka::producer::{
    CommitOutcome, LeftoverRecordTracker, OutgoingRecord, Producer, ProducerError, TRANSACTION_TIMEOUT,
    Transaction,
};
use crate::clients::kafka::receipt::TransactionReceipt;
use crate::model::position::after;
use crate::model::settings::OnBadRecord;
use crate::model::store::{Fence, Store};
use crate::runtime::supervisor::RETRY_DELAY;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::starts::from_kafka;
use crate::util::back_off::back_off;

/// The first and the longest pause between two scans of an empty outbox.
const IDLE: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(200)];
/// How often the floor is raised.
const FLOOR_EVERY: Duration = Duration::from_millis(500);
/// If the ledger's sink takes longer than this to delete published rows, the wait is reported.
const APPLY_MAX: Duration = Duration::from_secs(3);

/// Runs a new publisher for each claim of the ledger.
pub(super) async fn run<S: Store, K: Outbox<S>>(running: &RunningRelay<S, K>) -> Infallible {
    let mut held = running.held.clone();
    loop {
        let fence = held.borrow().map(|held| held.fence);
        let publishing = async {
            match fence {
                Some(fence) => Publisher::new(running, fence).run().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            never = publishing => match never {},
            _ = held.wait_for(|held| held.map(|held| held.fence) != fence) => {}
        }
        // The claim has ended, so any remaining problem is for the ledger's sink to report.
        running.live.stall_table().clear_stall(
            &(&running.relay.ledger).into(),
            StallCause::Outbox,
            Instant::now(),
        );
    }
}

/// The producer that has fenced all earlier ones, and its position in the ledger.
struct ActiveProducer {
    producer: Producer,
    /// The next scan may begin once the ledger's stored offset has reached this value.
    applied: i64,
    /// The offset at which the next ledger record is expected.
    end: i64,
}

/// An event with its destination, or with the reason why it cannot be published.
type RoutedEvent<'p> = (&'p Event, Result<EventDestination, String>);

enum PublishRoundOutcome {
    Empty,
    Published {
        more: bool,
    },
    /// The transaction was aborted, and the next round starts at once.
    Aborted,
}

/// The outcome of a Kafka transaction that did not fail with an error.
enum PublishOutcome {
    Committed,
    /// The brokers refused one of its events.
    Refused(ProducerError),
    /// It was aborted to remove leftover records of an earlier transaction.
    ClearedLeftovers,
}

struct Publisher<'r, S: Store, K> {
    running: &'r RunningRelay<S, K>,
    fence: Fence,
    id: String,
    active: Option<ActiveProducer>,
    ledger: LedgerWriter<'r, S, K>,
    leftovers: LeftoverRecordTracker,
    connection: OutboxConnection<S, K>,
    /// The row limit of the next scan.
    limit: usize,
    /// An event that the brokers have just rejected when it was sent alone: its position, the reason, and
    /// whether its topic is at fault.
    refused: Option<(i64, String, bool)>,
    floor_due: Instant,
}

impl<'r, S: Store, K: Outbox<S>> Publisher<'r, S, K> {
    fn new(running: &'r RunningRelay<S, K>, fence: Fence) -> Self {
        let (id, limit) = (transactional_id(&running.relay.settings.group), running.relay.section.batch.rows);
        Self {
            running,
            fence,
            id,
            active: None,
            ledger: LedgerWriter::new(running),
            leftovers: LeftoverRecordTracker::unknown(),
            connection: None,
            limit,
            refused: None,
            floor_due: Instant::now(),
        }
    }

    async fn run(mut self) -> Infallible {
        let RunningRelay { relay, live, .. } = self.running;
        let (scope, linger) = (StallScope::from(&relay.ledger), relay.section.batch.linger);
        // Do not repeat this line while failing deletes cause the ledger to be claimed again and again.
        if !live.stall_table().holds(&scope, StallCause::Table) {
            tracing::info!("{}: this process publishes", relay.settings.name);
        }

        let (mut failures, mut idle) = (0, Duration::ZERO);
        loop {
            let began = Instant::now();
            let pause = match self.watched_round().await {
                Ok(PublishRoundOutcome::Aborted) => continue,
                Ok(PublishRoundOutcome::Empty) => {
                    idle = (idle * 2).clamp(IDLE[0], IDLE[1]);
                    idle
                }
                Ok(PublishRoundOutcome::Published { more }) => {
                    idle = Duration::ZERO;
                    if more { Duration::ZERO } else { linger.saturating_sub(began.elapsed()) }
                }
                Err(failure) => {
                    let reason = failure.to_string();
                    live.raise_stall(scope.clone(), StallCause::Outbox, &reason, &reason, "");
                    sleep(back_off(RETRY_DELAY, failures)).await;
                    failures += 1;
                    continue;
                }
            };

            (failures, self.running.progress().stopped) = (0, None);
            live.clear_stall(&scope, StallCause::Outbox);
            sleep(pause).await;
        }
    }

    /// Runs one round, and reports a stall if it is slow. Each call in a round has a timeout, but together
    /// they can take a minute.
    async fn watched_round(&mut self) -> Result<PublishRoundOutcome, Failure> {
        let RunningRelay { relay, live, .. } = self.running;
        let mut round = std::pin::pin!(self.round());
        if let Ok(ended) = timeout(TRANSACTION_TIMEOUT, &mut round).await {
            return ended;
        }
        let why = "nothing is published: Kafka or the database is slow to answer";
        live.stall_table().raise_delayed_stall(
            (&relay.ledger).into(),
            StallCause::Outbox,
            why,
            Instant::now(),
        );
        round.await
    }

    async fn round(&mut self) -> Result<PublishRoundOutcome, Failure> {
        let relay = &self.running.relay;
        let mut active = match self.active.take() {
            Some(active) => active,
            None => self.take_over().await?,
        };

        let mut page = EventPage::new(self.limit, relay.section.batch.bytes);
        let routed = match relay.timed(self.look(&mut active, &mut page)).await {
            Ok(()) => self.route(&mut active.producer, &page.events).await,
            Err(failure) => Err(failure),
        };
        let routed = match routed {
            Ok(routed) if !routed.is_empty() => routed,
            nothing => {
                // If our last ledger record never received its marker, only a new takeover resolves that.
                let is_blocked = nothing.is_err()
                    && relay.ledger_ends().await.is_ok_and(|ends| ends.last_stable < active.applied);
                self.active = (!is_blocked).then_some(active);
                return nothing.map(|_| PublishRoundOutcome::Empty);
            }
        };

        // This smaller limit remains if the transaction fails, because it may have been too large for this
        // machine.
        self.limit = routed.len().div_ceil(2);
        let mut events = TransactionReceipt::new();
        let sent = self.publish(active, &routed, &mut events).await;
        match sent {
            Ok(PublishOutcome::Committed | PublishOutcome::ClearedLeftovers) => {
                self.leftovers.marked(&events)
            }
            Ok(PublishOutcome::Refused(_)) | Err(_) => self.leftovers.failed(&events),
        }

        match sent? {
            PublishOutcome::Committed => {}
            PublishOutcome::Refused(refusal) => {
                self.narrow(&refusal, &routed);
                return Ok(PublishRoundOutcome::Aborted);
            }
            PublishOutcome::ClearedLeftovers => {
                self.limit = page.limit();
                return Ok(PublishRoundOutcome::Aborted);
            }
        }

        self.limit = page.next_limit(relay.section.batch.rows);
        Ok(PublishRoundOutcome::Published { more: page.is_full() })
    }

    async fn take_over(&mut self) -> Result<ActiveProducer, Failure> {
        // Check the claim first. Two processes that opened producers regardless of it would fence each other
        // forever.
        self.require_claim().await?;
        let (producer, end) = self.ledger.take_over().await?;
        // A pause raises the fence and then fences the producers. It may have done both since the first
        // check.
        self.require_claim().await?;
        *self.running.ledger_end.lock().await = end;
        Ok(ActiveProducer { producer, applied: end, end })
    }

    async fn require_claim(&mut self) -> Result<(), Failure> {
        let relay = &self.running.relay;
        let rows = relay.timed(relay.store.rows(std::slice::from_ref(&relay.ledger))).await?;
        if !rows.iter().any(|row| row.fence == self.fence) {
            return Err(transient("the ledger was claimed anew; waiting for the group"));
        }
        Ok(())
    }

    async fn begin_transaction(&mut self) -> Result<(S::Tx, K), Failure> {
        let running = self.running;
        running.relay.resume(&mut self.connection).await;
        if self.connection.is_none() {
            // A new connection may reach another server, which assigns the same positions again.
            running.progress().floor = ScanFloor::default();
        }
        running.relay.begin(&mut self.connection).await
    }

    async fn look(&mut self, active: &mut ActiveProducer, page: &mut EventPage) -> Result<(), Failure> {
        let (running, relay) = (self.running, &self.running.relay);
        let _ = timeout(APPLY_MAX, running.applied(active.applied)).await;
        let began = Instant::now();
        let (mut tx, outbox) = self.begin_transaction().await?;

        // Ask the same server that is scanned. After a failover, deleted rows reappear before the sink
        // notices.
        let stored = outbox.applied(&mut tx, &relay.settings.group, &relay.ledger).await?;
        let Some(stored) = stored.filter(|stored| *stored >= active.applied) else {
            return Err(transient(trouble::not_applied(active.applied)));
        };
        active.end = active.end.max(stored);

        if running.progress().floor.lags() && began >= self.floor_due {
            self.floor_due = began + FLOOR_EVERY;
            if let Some(writers) = outbox.writers(&mut tx).await? {
                running.progress().floor.writers(writers);
            }
        }

        let floor = running.progress().floor.at;
        outbox.look(&mut tx, floor, page).await?;
        let found = page.events.first().zip(page.events.last());
        running.progress().floor.record_scan(found.map(|(first, last)| (first.position, last.position)));
        running.meter.look.record(began.elapsed());
        if page.overflows() { Ok(()) } else { relay.end(&mut self.connection, tx, outbox).await }
    }

    /// Selects and routes the events of the next transaction. They end before an event at which the relay
    /// must stop.
    async fn route<'p>(
        &mut self,
        producer: &mut Producer,
        events: &'p [Event],
    ) -> Result<Vec<RoutedEvent<'p>>, Failure> {
        let section = &self.running.relay.section;
        let (mut refused, mut missing) = (self.refused.take(), HashMap::new());
        let (mut routed, mut names) = (Vec::with_capacity(events.len()), 0);

        for event in events {
            let (mut address, mut waits) = match refused.take_if(|(position, ..)| *position == event.position)
            {
                Some((_, why, is_of_topic)) => (Err(why), is_of_topic),
                None => (event.address(&section.topic), false),
            };
            if let Ok(EventDestination { topic, .. }) = &address {
                if !missing.contains_key(topic) {
                    missing.insert(topic.clone(), self.missing(producer, topic).await?);
                }
                address = missing.get(topic).cloned().flatten().map_or(address, Err);
                waits = address.is_err();
            }

            let why = address.as_ref().err();
            // A missing or forbidden topic is not the event's fault, so no policy makes the event dead.
            let stops = why.filter(|_| waits || section.on_bad_event == OnBadRecord::Stop);
            names += LedgerEntry::of(event, why.map(String::as_str)).size();
            if !routed.is_empty() && (stops.is_some() || names > ENTRIES_BYTES_MAX) {
                break;
            }

            if let Some(why) = stops {
                address = Err(self.running.relay.timed(self.stop_at(event.position, why)).await?);
            }
            routed.push((event, address));
        }
        Ok(routed)
    }

    /// Returns why this topic cannot be written to, if so. It asks twice, because some brokers do not know a
    /// topic right after its creation.
    async fn missing(&self, producer: &mut Producer, topic: &str) -> Result<Option<String>, Failure> {
        if producer.look_up(topic).await.is_err() {
            sleep(RETRY_DELAY).await;
        }
        match producer.look_up(topic).await {
            Ok(()) => Ok(None),
            Err(trouble) if trouble.is_refusal() => Ok(Some(trouble::refused(&trouble, topic, 0))),
            Err(trouble) => Err(trouble::of_producer(&trouble, &self.id)),
        }
    }

    /// Fails until an operator skips the event, and then returns the reason to store with the dead event.
    async fn stop_at(&mut self, position: i64, why: &str) -> Result<String, Failure> {
        let relay = &self.running.relay;
        let (mut tx, outbox) = self.begin_transaction().await?;
        let skipped = outbox.stop_at(&mut tx, position).await?;
        relay.end(&mut self.connection, tx, outbox).await?;

        if let Some(reason) = skipped {
            self.running.progress().stopped = None;
            return Ok(format!("{why}; skipped: {reason}"));
        }

        // The reason is logged first, because a run until the end exits as soon as it sees the stop.
        let reason = trouble::stopped(&relay.settings.name, position, why);
        self.running.live.raise_stall((&relay.ledger).into(), StallCause::Outbox, &reason, &reason, "");
        self.running.progress().stopped = Some(position);
        Err(transient(reason))
    }

    /// Runs the transaction. `events` receives the end of the events in each partition, even if it fails.
    async fn publish(
        &mut self,
        active: ActiveProducer,
        routed: &[RoutedEvent<'_>],
        events: &mut TransactionReceipt,
    ) -> Result<PublishOutcome, Failure> {
        let (running, id) = (self.running, self.id.clone());
        let mut ledger_end = running.ledger_end.lock().await;
        let failed = |trouble: ProducerError| trouble::of_producer(&trouble, &id);
        let ActiveProducer { producer, applied, end } = active;
        let mut tx = producer.begin().map_err(failed)?;
        send(&mut tx, routed);
        let flushed = tx.flush().await;
        *events = tx.ends();
        if let Err(trouble) = flushed {
            // The next producer aborts it.
            return if trouble.is_refusal() {
                Ok(PublishOutcome::Refused(trouble))
            } else {
                Err(failed(trouble))
            };
        }
        let earlier: TransactionReceipt =
            running.progress().written.iter().map(|(place, (end, _))| (place.clone(), *end)).collect();
        let checking =
            self.leftovers.need_abort(&running.relay.monitor, &tx, |place| earlier.get(place).copied());
        if checking.await.map_err(from_kafka)? {
            self.active = tx.try_abort().await.map_err(failed)?.map(|producer| ActiveProducer {
                producer,
                applied,
                end,
            });
            return Ok(PublishOutcome::ClearedLeftovers);
        }

        let (value, receipt) = self.ledger_record(&tx, routed, earlier);
        let applied = match self.ledger.append(&mut tx, &value, &receipt, end).await {
            Ok(applied) => applied,
            Err(failure) => {
                tx.abort().await;
                return Err(failure);
            }
        };
        // The marker of the transaction will follow the record.
        *ledger_end = after(applied);
        let commit = running.verifier.committing().await;
        let producer = match tx.commit().await {
            (CommitOutcome::Committed, producer) => producer,
            (CommitOutcome::Aborted(trouble) | CommitOutcome::InDoubt(trouble), _) => {
                return Err(failed(trouble));
            }
        };
        // The producer survives only a commit without a retry.
        if producer.is_some() {
            commit.trust(events);
        }
        self.active = producer.map(|producer| ActiveProducer { producer, applied, end: *ledger_end });
        let now = Instant::now();
        running.progress().written.extend(events.iter().map(|(place, end)| (place.clone(), (*end, now))));
        self.count(routed);
        Ok(PublishOutcome::Committed)
    }

    /// Returns the value and the receipt of the ledger record for the events that `tx` has flushed.
    fn ledger_record(
        &self,
        tx: &Transaction,
        routed: &[RoutedEvent<'_>],
        earlier: TransactionReceipt,
    ) -> (Vec<u8>, LedgerReceipt) {
        let entries = routed
            .iter()
            .map(|(event, address)| LedgerEntry::of(event, address.as_ref().err().map(String::as_str)));
        let ledger = LedgerRecord { source: self.running.source, entries: entries.collect() };
        let mut partitions = tx.partitions().into_iter();
        let rows = routed
            .iter()
            .map(|(_, address)| Some((address.as_ref().ok()?.topic.as_str(), partitions.next()?)));
        (ledger.encode(), LedgerReceipt::new(tx.ends(), earlier, rows))
    }

    /// Narrows down which event the brokers rejected. They reject whole batches, so an event is bad only if
    /// it was rejected alone.
    fn narrow(&mut self, refusal: &ProducerError, routed: &[RoutedEvent<'_>]) {
        if let [(event, Ok(address))] = routed {
            let why = trouble::refused(refusal, &address.topic, event.size());
            self.refused = Some((event.position, why, trouble::is_of_topic(refusal)));
        } else if let Some(first) = refusal.record {
            self.limit = first.max(1);
        }
    }

    fn count(&self, routed: &[RoutedEvent<'_>]) {
        let mut dead =
            routed.iter().filter_map(|(event, address)| Some((event.position, address.as_ref().err()?)));
        let count = dead.clone().count();
        self.running.meter.published.increment((routed.len() - count) as u64);
        self.running.live.add_processed(routed.len());
        if let Some((position, why)) = dead.next() {
            let name = &self.running.relay.settings.name;
            tracing::warn!(
                "{name}: {count} moved to oncesink_dead_events, first the event at position {position}: {why}"
            );
        }
    }
}

fn send(tx: &mut Transaction, routed: &[RoutedEvent<'_>]) {
    let mut headers = Vec::new();
    for (event, address) in routed {
        let Ok(address) = address else { continue };
        headers.clear();
        headers.extend(event.all_headers(address));
        let (key, value) = (event.aggregate_id.as_deref(), event.payload.as_deref());
        tx.send(&OutgoingRecord {
            topic: &address.topic,
            key,
            value,
            headers: &headers,
            ..OutgoingRecord::default()
        });
    }
}
