//! Claims partitions in the background, while the consumer keeps polling. It identifies the topic, creates
//! missing offset rows, claims the rows, and checks that their positions are valid.
//!
//! Invariants:
//! - A claim is retried for as long as the partition waits for exactly this claim, and no longer.
//! - An unreachable server is waited for. An invalid position is reported to the supervisor, which decides
//!   what to do.
//! - Every database call has a timeout.
//! - A slow claim does not delay the consumer group, because the rebalance has already been answered.

mod lost_topics;
mod position;
mod ranges;

pub(crate) use ranges::DeadLetterRangeCache;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Semaphore;
use tokio::sync::mpsc::UnboundedSender;

use crate::clients::kafka::{ClaimNumber, Monitor, TopicFacts, TopicState};
use crate::model::error::{Class, Failure};
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::settings::OnExpired;
use crate::model::store::{Claim, Claimed, Identity, Refusal, Store, TopicIdentity, Wanted};
use crate::model::topics::Topics;
use crate::runtime::metrics::emit;
use crate::runtime::supervisor::handover::MirroredGroup;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::preflight::EmptyTargetCheck;
use crate::runtime::supervisor::stalls::{REFUSED, StallCause, StallScope};
use crate::runtime::supervisor::starts;
use crate::runtime::supervisor::state::{ClaimFinding, PartitionHalt};
use crate::runtime::supervisor::subscription::Subscription;
use crate::util::back_off::back_off;
use crate::util::partition_log::log_partition;

/// A session of our own consumer group that blocks a claim for this long is considered frozen.
const FROZEN_AFTER: Duration = Duration::from_secs(5);
/// The maximum number of locked rows that are waited for at once. Each wait takes one or two connections, and
/// a frozen owner may hold hundreds of rows.
const WAITING_MAX: usize = 4;
/// The initial delay before a failed claim, check or client is retried.
pub(crate) const AGAIN_AFTER: Duration = Duration::from_millis(200);

/// The result of a claim, which the claimer sends to the supervisor.
#[derive(Debug)]
pub(crate) enum ClaimResult {
    /// The offset row is ours, and its position has been checked.
    Claimed { place: TopicPartition, topic_id: Arc<str>, claim: ClaimNumber, claimed: Claimed },
    /// The partition cannot run. `found` is what the claim learned about its row.
    Halted { place: TopicPartition, claim: ClaimNumber, halt: PartitionHalt, found: ClaimFinding },
    /// The target has lost the offsets together with the data, so the sink can start over.
    TargetEmptied,
}

impl ClaimResult {
    fn claimed(want: Wanted, claim: ClaimNumber, claimed: Claimed) -> Self {
        Self::Claimed { place: want.place, topic_id: want.topic.id, claim, claimed }
    }

    /// Creates the result for a row that is ours but whose position cannot be read from.
    fn stopped(place: TopicPartition, claim: ClaimNumber, row: &Claimed, reason: impl Into<String>) -> Self {
        let found = ClaimFinding::Ours { fence: row.fence, offset: row.offset };
        Self::Halted { place, claim, halt: PartitionHalt::stopped(reason), found }
    }
}

/// The number of the claim that each partition currently waits for. Only the supervisor writes it.
#[derive(Clone, Default)]
pub(crate) struct CurrentClaims(Arc<Mutex<HashMap<TopicPartition, ClaimNumber>>>);

impl CurrentClaims {
    pub(crate) fn set(&self, place: &TopicPartition, claim: ClaimNumber) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(place.clone(), claim);
    }

    pub(crate) fn retain(&self, mut keep: impl FnMut(&TopicPartition, ClaimNumber) -> bool) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).retain(|place, claim| keep(place, *claim));
    }

    pub(crate) fn is(&self, place: &TopicPartition, claim: ClaimNumber) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(place) == Some(&claim)
    }
}

/// A set of topic names that several tasks share.
#[derive(Clone, Default)]
pub(crate) struct TopicSet(Arc<Mutex<BTreeSet<Arc<str>>>>);

impl TopicSet {
    /// Adds a topic, and returns whether it was new.
    pub(super) fn insert(&self, topic: &Arc<str>) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(Arc::clone(topic))
    }

    fn contains(&self, topic: &Arc<str>) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains(topic)
    }
}

/// A semaphore that limits how many claims wait for a locked row, each on its own connection.
pub(crate) struct LockWaitPermits(Semaphore);

impl Default for LockWaitPermits {
    fn default() -> Self {
        Self(Semaphore::new(WAITING_MAX))
    }
}

/// Claims the partitions of one sink. It is shared by all claim tasks.
pub(crate) struct Claimer<S> {
    pub(crate) store: Arc<S>,
    pub(crate) monitor: Monitor,
    pub(crate) identity: Identity,
    pub(crate) start: StartPolicy,
    pub(crate) on_expired: OnExpired,
    pub(crate) topics: Topics,
    pub(crate) subscription: Subscription,
    /// The sink's consumer group, if offsets are mirrored to it.
    pub(crate) mirror: Option<Arc<MirroredGroup>>,
    /// The topics that have been claimed before. If the store has no record of such a topic, somebody has
    /// emptied its tables.
    pub(crate) claimed_topics: TopicSet,
    pub(crate) empty_target_check: Option<EmptyTargetCheck>,
    /// The topics for which the warning about a missing topic id has been logged.
    pub(crate) topics_without_id: TopicSet,
    pub(crate) waiting: LockWaitPermits,
    /// Held during a query that follows a claim, so that a burst of claims does not open a connection each.
    pub(crate) reading: tokio::sync::Mutex<()>,
    pub(crate) ranges: DeadLetterRangeCache,
    pub(crate) current: CurrentClaims,
    /// The sink's status, which shows what each claim is waiting for.
    pub(crate) live: Arc<LiveSink>,
    pub(crate) claim_results: UnboundedSender<ClaimResult>,
    /// The client-side timeout for a database call. It is longer than the server's statement timeout.
    pub(crate) call_max: Duration,
}

type NumberedClaim = (TopicPartition, ClaimNumber);
type ClaimedRow = (Wanted, ClaimNumber, Claimed);

/// The partitions that an attempt to claim several at once could not claim.
struct UnclaimedPartitions {
    /// The rows that other transactions have locked.
    busy: Vec<(Wanted, ClaimNumber)>,
    /// The partitions whose topics could not be registered or currently have no id. `why` has the reason.
    waiting: Vec<NumberedClaim>,
    why: Option<Failure>,
}

impl<S: Store> Claimer<S> {
    /// Claims these partitions. All unlocked rows are claimed in one transaction, and the others one by one.
    pub(crate) async fn claim(self: Arc<Self>, mut wanted: Vec<NumberedClaim>, attempts: u32) {
        let began = Instant::now();
        if attempts > 0 {
            tokio::time::sleep(back_off(AGAIN_AFTER, attempts)).await;
        }
        let mut failures = 0;
        loop {
            wanted.retain(|(place, claim)| self.current.is(place, *claim));
            if wanted.is_empty() {
                return;
            }
            let failure = match self.attempt(&wanted).await {
                Ok(left) => {
                    emit::claim(&self.identity.group, began.elapsed());
                    for (want, claim) in left.busy {
                        tokio::spawn(Arc::clone(&self).claim_alone(want, claim, began));
                    }
                    wanted = left.waiting;
                    left.why
                }
                Err(failure) => Some(failure),
            };
            let Some(failure) = failure else { return };
            failures += 1;
            let kind = format!("{:?} {:?}", failure.class, failure.sql_state);
            let places = wanted.iter().map(|(place, _)| place);
            // A problem with the topic has already been logged as such.
            let is_logged = wanted.iter().all(|(place, _)| {
                self.live.stall_table().holds(&StallScope::Topic(Arc::clone(&place.topic)), StallCause::Topic)
            });
            if self.report_stall(places, &kind, &format!("claim: {failure}")) && !is_logged {
                tracing::warn!(class = failure.class.label(), "claim: {failure}; trying again");
            }
            tokio::time::sleep(back_off(AGAIN_AFTER, failures)).await;
        }
    }

    /// Records why these claims are stalled. Returns whether the reason is new for any of them, and so should
    /// be logged.
    fn report_stall<'p>(
        &self,
        places: impl Iterator<Item = &'p TopicPartition>,
        kind: &str,
        why: &str,
    ) -> bool {
        let (mut stall_table, now) = (self.live.stall_table(), Instant::now());
        let mut is_new = false;
        for place in places {
            self.live.retry_waits.forget(place);
            is_new |= stall_table.raise_stall(place.into(), StallCause::Claim, kind, why, now);
        }
        is_new
    }

    /// Restarts a claim from the beginning, because the row or its topic may have changed.
    fn restart_claim(self: &Arc<Self>, place: TopicPartition, claim: ClaimNumber) {
        let again: Pin<Box<dyn Future<Output = ()> + Send>> =
            Box::pin(Arc::clone(self).claim(vec![(place, claim)], 1));
        tokio::spawn(again);
    }

    /// Makes one attempt to claim all these partitions. A problem with one topic does not hold back the
    /// others.
    async fn attempt(self: &Arc<Self>, wanted: &[NumberedClaim]) -> Result<UnclaimedPartitions, Failure> {
        let (topics, mut why) = self.registered(wanted).await?;
        let mut known: Vec<(Wanted, ClaimNumber)> = Vec::new();
        let (mut waiting, mut lost) = (Vec::new(), Vec::new());
        for (place, claim) in wanted {
            match topics.get(&place.topic) {
                Some(Some(topic)) => {
                    known.push((Wanted { place: place.clone(), topic: topic.clone() }, *claim));
                }
                Some(None) => lost.push((place.clone(), *claim)),
                None => waiting.push((place.clone(), *claim)),
            }
        }
        self.handle_lost_topics(&lost).await?;
        if known.is_empty() {
            return Ok(UnclaimedPartitions { busy: Vec::new(), waiting, why });
        }
        let rows: Vec<Wanted> = known.iter().map(|(want, _)| want.clone()).collect();
        let answers = self.with_timeout("claim", self.store.claim(&self.identity, &rows)).await?;
        let mut busy = Vec::new();
        let mut claimed = Vec::new();
        for ((want, claim), answer) in known.into_iter().zip(answers) {
            match answer {
                Claim::Claimed(row) => claimed.push((want, claim, row)),
                Claim::Busy => busy.push((want, claim)),
                Claim::Refused(refusal) if refusal.is_unknown() => {
                    why.get_or_insert_with(|| unknown_id_failure(&want.place, &refusal));
                    waiting.push((want.place, claim));
                }
                other => self.halted(&want.place, claim, other),
            }
        }
        tokio::spawn(Arc::clone(self).check(claimed));
        Ok(UnclaimedPartitions { busy, waiting, why })
    }

    /// Claims a row that another transaction has locked, in a transaction of its own that waits for the lock.
    /// A session of our own group that still blocks it after five seconds is terminated as frozen.
    async fn claim_alone(self: Arc<Self>, want: Wanted, claim: ClaimNumber, began: Instant) {
        let mut attempts = 0;
        loop {
            // The semaphore is never closed. The permit is released before the back-off, so that every row
            // gets a turn.
            let permit = self.waiting.0.acquire().await;
            if !self.current.is(&want.place, claim) {
                return;
            }

            let end_frozen = began.elapsed() >= FROZEN_AFTER;
            if end_frozen {
                let held = format!(
                    "its offset row has been locked by another transaction for {} s",
                    FROZEN_AFTER.as_secs()
                );
                if self.report_stall([&want.place].into_iter(), "held", &held) {
                    log_partition!(warn, want.place, "{}: {held}", want.place);
                }
            }

            let waiting = self.store.claim_waiting(&self.identity, &want, end_frozen);
            let answer = self.with_timeout("claim", waiting).await;
            drop(permit);
            match answer {
                Ok(Claim::Claimed(row)) => {
                    emit::claim(&self.identity.group, began.elapsed());
                    return self.check(vec![(want, claim, row)]).await;
                }
                Ok(Claim::Busy) => {}
                Ok(Claim::Refused(refusal)) if refusal.is_unknown() => {
                    return self.restart_claim(want.place, claim);
                }
                Ok(other) => return self.halted(&want.place, claim, other),
                Err(failure) => {
                    let kind = format!("{:?} {:?}", failure.class, failure.sql_state);
                    if self.report_stall([&want.place].into_iter(), &kind, &format!("claim: {failure}")) {
                        log_partition!(warn, want.place, "{}: claim: {failure}; trying again", want.place);
                    }
                }
            }

            attempts += 1;
            tokio::time::sleep(back_off(AGAIN_AFTER, attempts).min(Duration::from_secs(1))).await;
        }
    }

    /// Runs a database call with a timeout, as the writers do. Otherwise a connection that goes silent would
    /// leave the claim waiting forever.
    async fn with_timeout<T>(
        &self,
        doing: &str,
        call: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        match tokio::time::timeout(self.call_max, call).await {
            Ok(answer) => answer,
            Err(_) => {
                let waited = self.call_max.as_secs();
                Err(Failure::new(Class::Timeout, format!("{doing}: no answer within {waited} s")))
            }
        }
    }

    /// Like [`with_timeout`](Self::with_timeout), for a query that may wait until the earlier ones have
    /// finished.
    async fn read<T>(
        &self,
        doing: &str,
        query: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let _turn = self.reading.lock().await;
        self.with_timeout(doing, query).await
    }

    fn halted(&self, place: &TopicPartition, claim: ClaimNumber, answer: Claim) {
        let (halt, found) = match answer {
            Claim::Refused(refusal) => {
                (PartitionHalt::for_refusal(&refusal), ClaimFinding::OtherIdentity(refusal.fence))
            }
            _ if self.store.seat().is_some() => (
                PartitionHalt::stopped(
                    "the consumer group has offsets for other partitions of this topic, but none for this \
                     one. A reset to an offset that was already copied copies those records again",
                ),
                ClaimFinding::NoRow,
            ),
            _ => (
                PartitionHalt::stopped(
                    "its offset row is missing although the topic was claimed before, so the row must have \
                     been deleted, or moved to a copy of the topic. The records already written are still in the \
                     table, and a reset to an earlier offset writes them again",
                ),
                ClaimFinding::NoRow,
            ),
        };
        self.send_result(ClaimResult::Halted { place: place.clone(), claim, halt, found });
    }

    fn send_result(&self, result: ClaimResult) {
        // Sending fails only if the supervisor has ended, and then nobody needs the result.
        let _ = self.claim_results.send(result);
    }

    /// Registers the topics of these partitions, so that each partition has an offset row. Returns the
    /// identity of each topic, or `None` if its record has been deleted from the store. Topics that cannot be
    /// registered are left out, and the first failure is returned too.
    async fn registered(
        &self,
        wanted: &[NumberedClaim],
    ) -> Result<(BTreeMap<Arc<str>, Option<TopicIdentity>>, Option<Failure>), Failure> {
        let mut names: Vec<Arc<str>> = wanted.iter().map(|(place, _)| Arc::clone(&place.topic)).collect();
        names.sort();
        names.dedup();
        let facts = self.monitor.topics(&names).await.map_err(starts::from_kafka)?;
        let recorded = self.with_timeout("topics", self.store.recorded(&names)).await?;
        let (mut topics, mut why) = (BTreeMap::new(), None);
        for (facts, recorded) in facts.into_iter().zip(recorded) {
            if recorded.is_none() && self.claimed_topics.contains(&facts.name) {
                topics.insert(facts.name, None);
                continue;
            }
            match self.register(&facts, recorded).await {
                Ok(topic) => {
                    self.claimed_topics.insert(&facts.name);
                    topics.insert(facts.name, Some(topic));
                }
                Err(failure) => drop(why.get_or_insert(failure)),
            }
        }
        Ok((topics, why))
    }

    /// Returns the start policy for a topic without offsets. A named topic follows the configured policy. A
    /// pattern's matches are all recorded at its first start, so an unrecorded match was created later and is
    /// read from its beginning.
    fn policy(&self, topic: &str) -> StartPolicy {
        if self.topics.is_named(topic) { self.start } else { StartPolicy::Earliest }
    }

    /// Creates the missing offset rows of one topic, and returns its identity.
    async fn register(&self, facts: &TopicFacts, recorded: Option<i32>) -> Result<TopicIdentity, Failure> {
        let name = &facts.name;
        let scope = || StallScope::Topic(Arc::clone(name));
        let (id, partitions) = match &facts.state {
            TopicState::Exists { id, partitions } => (id, *partitions),
            // An unknown topic is no proof that it was deleted, so the claim is retried.
            TopicState::Unknown => {
                self.live.report_missing_topic(name);
                let message = format!("the brokers do not currently know topic {name:?}");
                return Err(Failure::new(Class::Transient, message));
            }
            TopicState::Error(reason) => {
                self.live.raise_stall(scope(), StallCause::Topic, REFUSED, reason, "");
                return Err(Failure::new(Class::Transient, format!("topic {name:?}: {reason}")));
            }
        };
        if id.is_none() && self.topics_without_id.insert(name) {
            tracing::warn!(
                "topic {name:?}: the brokers report no topic ids (Kafka before 2.8 has none), so the sink \
                 cannot detect when the topic is deleted and created again"
            );
        }
        let target = self.subscription.target(name).unwrap_or_else(|| Arc::clone(&self.identity.sink));
        let id = id.as_deref().unwrap_or_default().into();
        let topic = TopicIdentity { name: Arc::clone(name), id, target };
        if recorded.is_none_or(|recorded| recorded < partitions) {
            let policy = self.policy(name);
            let starts =
                starts::of_topic(&self.monitor, &topic, partitions, policy, recorded.is_none()).await?;
            self.with_timeout("creating the offset rows", self.store.register(&self.identity, &starts))
                .await?;
        }
        Ok(topic)
    }
}

/// Returns a transient failure for a stored id that cannot be compared, because the brokers currently report
/// none.
fn unknown_id_failure(place: &TopicPartition, refusal: &Refusal) -> Failure {
    Failure::new(Class::Transient, format!("{place}: {refusal}"))
}
