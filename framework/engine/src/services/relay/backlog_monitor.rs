//! Monitors the whole outbox: how many events wait, for how long, and whether any process publishes them. It
//! runs in every process, on its own connection, and ignores the floor.
//!
//! Its queries must not take more than a tenth of the time, or delay the publisher.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::deletions::{DeleteCounts, ForeignDeleteDetector};
use super::floor::ScanFloor;
use super::run::RunningRelay;
use super::{Backlog, Outbox, OutboxConnection};
use crate::model::store::Store;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::util::manual::OUTBOX;
use crate::util::plural::counted;
use crate::{Failure, SinkOutcome};

const EVERY: Duration = Duration::from_secs(1);
/// When committed events are first checked for being readable. Each ledger record lists those that are
/// unchecked.
const READABLE_AFTER: Duration = Duration::from_secs(5);
const EVERY_UNTIL_END: Duration = Duration::from_millis(100);
/// The time after which a waiting event is reported. It is longer than a takeover, and than most other
/// producers' transactions.
const OVERDUE: Duration = Duration::from_secs(60);

/// Monitors the outbox. It returns only if `until_end` is set.
pub(super) async fn run<S: Store, K: Outbox<S>>(
    running: &RunningRelay<S, K>,
    until_end: bool,
) -> SinkOutcome {
    let mut monitor = BacklogMonitor {
        running,
        connection: None,
        waiting_since: VecDeque::new(),
        first: None,
        end: None,
        remarks: None,
        deletes: ForeignDeleteDetector::new(Instant::now()),
    };
    let scope = StallScope::Topic(running.relay.ledger.topic.clone());

    loop {
        let began = Instant::now();
        let counted = running.relay.timed(monitor.count()).await;
        let took = began.elapsed();
        let pause = match counted {
            Ok(backlog) => {
                running.live.clear_stall(&scope, StallCause::Database);
                monitor.measure(&backlog);
                if let Some(ended) = until_end.then(|| monitor.ended(&backlog)).flatten() {
                    return ended;
                }
                monitor.check_owner().await;
                (took * 10).min(OVERDUE)
            }
            Err(failure) => {
                // The values are unknown now, so do not keep showing the last ones.
                [&running.meter.waiting, &running.meter.oldest].iter().for_each(|gauge| gauge.set(f64::NAN));
                let why = format!("the outbox cannot be counted: {failure}");
                running.live.stall_table().raise_delayed_stall(
                    scope.clone(),
                    StallCause::Database,
                    &why,
                    Instant::now(),
                );
                took
            }
        };

        monitor.check_readable().await;
        tokio::time::sleep(pause.max(if until_end { EVERY_UNTIL_END } else { EVERY })).await;
    }
}

struct BacklogMonitor<'r, S: Store, K> {
    running: &'r RunningRelay<S, K>,
    connection: OutboxConnection<S, K>,
    /// The last positions of earlier counts that are still waiting, each with the time at which it was first
    /// seen.
    waiting_since: VecDeque<(i64, Instant)>,
    /// The first position in the outbox, and since when it has been the first.
    first: Option<(i64, Instant)>,
    /// The last position when the relay started.
    end: Option<i64>,
    /// The remarks about the table that are already in the log.
    remarks: Option<Vec<String>>,
    deletes: ForeignDeleteDetector,
}

impl<S: Store, K: Outbox<S>> BacklogMonitor<'_, S, K> {
    async fn count(&mut self) -> Result<Backlog, Failure> {
        let (relay, floor) = (&self.running.relay, self.running.progress().floor.at);
        relay.resume(&mut self.connection).await;
        let (mut tx, outbox) = relay.begin(&mut self.connection).await?;
        let backlog = outbox.backlog(&mut tx).await?;

        let claim = self.running.held.borrow().map(|held| held.fence);
        let deleted = if claim.is_some() { outbox.deleted_rows(&mut tx).await? } else { None };
        let own = relay.section.outbox.own_deletes.get();
        self.warn_of_deletes(
            claim.zip(deleted).map(|(claim, all)| DeleteCounts { claim, all, own }),
            &outbox,
        );
        self.warn_of_new_remarks(outbox.remarks());
        relay.end(&mut self.connection, tx, outbox).await?;

        if let Some((first, _)) = backlog.positions.filter(|(first, _)| *first <= floor) {
            tracing::warn!(
                "{}: an event has appeared at position {first}, after the relay had passed position {floor}. \
                 It will be published, but possibly after later events of its aggregate. Check whether the \
                 position was set by hand, its counter was reset, or another server writes to the outbox",
                relay.settings.name
            );
            self.running.progress().floor = ScanFloor::default();
        }
        Ok(backlog)
    }

    fn warn_of_deletes(&mut self, sample: Option<DeleteCounts>, outbox: &K) {
        if let Some(rows) = self.deletes.observe(sample, Instant::now()) {
            tracing::warn!(
                "{}: another program has deleted {rows} rows from {}, so their events may never have been \
                 published. If the application deletes its own events, let a trigger copy them to a table for \
                 the relay, as {OUTBOX} describes",
                self.running.relay.settings.name,
                outbox.target("")
            );
        }
    }

    /// The start has logged the first remarks. Others appear when the table is altered.
    fn warn_of_new_remarks(&mut self, remarks: Vec<String>) {
        if let Some(logged) = &self.remarks {
            for remark in remarks.iter().filter(|remark| !logged.contains(remark)) {
                tracing::warn!("{}: {remark}", self.running.relay.settings.name);
            }
        }
        self.remarks = Some(remarks);
    }

    fn measure(&mut self, backlog: &Backlog) {
        let now = Instant::now();
        self.first = backlog
            .positions
            .map(|(first, _)| self.first.filter(|known| known.0 == first).unwrap_or((first, now)));
        self.waiting_since.retain(|(seen, _)| backlog.positions.is_some_and(|(first, _)| first <= *seen));
        let is_new = |last: &i64| self.waiting_since.back().is_none_or(|(seen, _)| seen < last);
        let newest = backlog.positions.map(|(_, last)| last).filter(is_new);
        self.waiting_since.extend(newest.map(|last| (last, now)));
        let seen_for = self.waiting_since.front().map_or(0.0, |(_, since)| since.elapsed().as_secs_f64());
        let meter = &self.running.meter;
        meter.oldest.set(backlog.age_ms.map_or(seen_for, |age| age.max(0) as f64 / 1000.0));
        meter.waiting.set(backlog.events as f64);
        meter.dead.set(backlog.dead as f64);
        self.running.live.set_waiting_events(backlog.events);
    }

    fn ended(&mut self, backlog: &Backlog) -> Option<SinkOutcome> {
        let RunningRelay { relay, live, .. } = self.running;
        let name = &relay.settings.name;
        let Some((first, _)) =
            backlog.positions.filter(|(first, last)| *first <= *self.end.get_or_insert(*last))
        else {
            tracing::info!("{name}: the end is reached");
            return Some(SinkOutcome::Reached);
        };
        let state = live.partitions().get(&relay.ledger).map(|shown| shown.state);
        let is_short = match state {
            Some("stopped" | "refused" | "paused") => true,
            Some(_) => self.running.progress().stopped == Some(first),
            None => self.is_overdue(),
        };
        is_short.then(|| {
            tracing::error!(
                "{name}: the end is not reached: the outbox still has {}",
                counted(backlog.events, "event")
            );
            SinkOutcome::Short(vec![relay.ledger.clone()])
        })
    }

    fn is_overdue(&self) -> bool {
        self.first.is_some_and(|(_, since)| since.elapsed() >= OVERDUE)
    }

    /// Reports a stall if the process that owns the ledger seems to serve another database, because this one
    /// would stand by forever. The check at startup misses a copy of a database, which has the same source
    /// id.
    async fn check_owner(&self) {
        let RunningRelay { relay, live, .. } = self.running;
        let scope = StallScope::Topic(relay.ledger.topic.clone());
        let stands_by = self.is_overdue() && live.partitions().is_empty();
        if stands_by && matches!(relay.timed(relay.store.state_reason(&relay.ledger)).await, Ok(None)) {
            let why = "events are waiting, but the process that owns the ledger topic is not publishing them. If \
                 that process uses another database, give each relay its own name";
            live.raise_stall(scope, StallCause::Outbox, "", why, "");
        } else {
            live.clear_stall(&scope, StallCause::Outbox);
        }
    }

    /// Reports committed events that stay unreadable. A coordinator can confirm a commit but leave a
    /// partition without its marker (KAFKA-20734).
    async fn check_readable(&self) {
        let RunningRelay { relay, live, .. } = self.running;
        let mut due = self.running.progress().written.clone();
        due.retain(|_, (_, at)| at.elapsed() >= READABLE_AFTER);
        let places: Vec<_> = due.keys().cloned().collect();
        let Ok(ends) = relay.monitor.ends(&places).await else { return };

        for ((place, written), ends) in due.into_iter().zip(ends) {
            if let Some(ends) =
                ends.ok().filter(|ends| (ends.last_stable..ends.high_watermark).contains(&(written.0 - 1)))
            {
                if written.1.elapsed() < OVERDUE {
                    continue;
                }

                let why = format!(
                    "events that were committed to {place} cannot be read: a transaction is open there at \
                     offset {}. Use kafka-transactions.sh describe-producers to find its producer. If that \
                     is this relay, do not abort the transaction: the relay's next event in that partition \
                     ends it",
                    ends.last_stable
                );
                let scope = StallScope::Topic(place.topic);
                if live.stall_table().raise_expiring_stall(
                    OVERDUE,
                    scope,
                    StallCause::Outbox,
                    "",
                    &why,
                    Instant::now(),
                ) {
                    tracing::warn!("{}: {why}", relay.settings.name);
                }
            } else {
                self.running.progress().written.retain(|known, since| (known, *since) != (&place, written));
            }
        }
    }
}
