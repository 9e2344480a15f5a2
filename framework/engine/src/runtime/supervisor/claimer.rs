//! Claims partitions in the background, while the consumer keeps polling. It identifies the topic, creates
//! missing offset rows, claims the rows, and checks that their positions are valid.
//!
//! Terms:
//! - A `place` is a topic and a partition number. Its *offset row* holds its stored offset in the database.
//! - To *claim* a partition is to write a new *fence*, an epoch and a random token, into that row. The
//!   previous owner can then no longer commit, and the row's offset is where reading starts. The supervisor
//!   numbers its claims, and waits only for the latest one of each partition.
//! - To *register* a topic is to create its missing offset rows. To *identify* it is to find its Kafka id and
//!   its target, which a claim compares with those in the row.
//! - A *stall* is a reason for a lack of progress, which the log and the health checks show.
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
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{REFUSED, StallCause, StallScope};
use crate::runtime::supervisor::start_decision::{StartGuard, TopicStarts};
use crate::runtime::supervisor::starts;
use crate::runtime::supervisor::state::{ClaimFinding, OffsetFault, PartitionHalt};
use crate::runtime::supervisor::subscription::Subscription;
use crate::util::back_off::back_off;
use crate::util::manual::RECOVERING_OFFSETS;
use crate::util::partition_log::log_partition;

/// A database session of our own consumer group that blocks a claim for this long is considered frozen.
const FROZEN_AFTER: Duration = Duration::from_secs(5);
/// The maximum number of locked rows that are waited for at once. Each wait takes one or two connections, and
/// a frozen owner may hold hundreds of rows.
const WAITING_MAX: usize = 4;
/// The initial delay before a failed claim, check or client is retried.
pub(crate) const RETRY_DELAY: Duration = Duration::from_millis(200);
/// The longest delay before a locked row is tried again.
const LOCKED_RETRY_DELAY_MAX: Duration = Duration::from_secs(1);

/// The result of a claim, which the claimer sends to the supervisor.
#[derive(Debug)]
pub(crate) enum ClaimResult {
    /// The offset row is ours, and its position has been checked.
    Claimed { place: TopicPartition, topic_id: Arc<str>, claim: ClaimNumber, claimed: Claimed },
    /// The partition cannot run. `found` is what the claim learned about its row.
    Halted { place: TopicPartition, claim: ClaimNumber, halt: PartitionHalt, found: ClaimFinding },
    /// The claims of these partitions wait for an internal table that does not exist.
    NoTable(Vec<TopicPartition>),
    /// The target has lost the offsets together with the data, so the sink can start over.
    TargetEmptied,
}

impl ClaimResult {
    fn claimed(want: Wanted, claim: ClaimNumber, claimed: Claimed) -> Self {
        Self::Claimed { place: want.place, topic_id: want.topic.id, claim, claimed }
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

    /// Returns whether the partition still waits for this claim.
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

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
    }

    pub(super) fn contains(&self, topic: &Arc<str>) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains(topic)
    }
}

/// A set of partitions that several tasks share.
#[derive(Default)]
pub(crate) struct PartitionSet(Mutex<BTreeSet<TopicPartition>>);

impl PartitionSet {
    fn insert(&self, place: &TopicPartition) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(place.clone());
    }

    pub(crate) fn contains(&self, place: &TopicPartition) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains(place)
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
    /// The topic names and patterns in the configuration.
    pub(crate) topics: Topics,
    /// The topics that the sink reads, with their targets.
    pub(crate) subscription: Subscription,
    /// The topics that have been claimed before. If the store has no record of such a topic, somebody has
    /// emptied its tables.
    pub(crate) claimed_topics: TopicSet,
    /// Decides whether a topic may be given its first offsets, and whether a partition may continue.
    pub(crate) starts: StartGuard,
    /// The topics for which the warning about a missing topic id has been logged.
    pub(crate) topics_without_id: TopicSet,
    pub(crate) lock_waits: LockWaitPermits,
    /// Locked during a query that follows a claim, so that a burst of claims does not open a connection each.
    pub(crate) query_turn: tokio::sync::Mutex<()>,
    /// The offsets up to which `resume --dead-letter` applies.
    pub(crate) ranges: DeadLetterRangeCache,
    /// The partitions whose stored offset was the first one of their log.
    pub(crate) read_from_beginning: PartitionSet,
    pub(crate) current: CurrentClaims,
    /// The sink's status, which shows what each claim is waiting for.
    pub(crate) live: Arc<LiveSink>,
    pub(crate) claim_results: UnboundedSender<ClaimResult>,
    /// The client-side timeout for a database call. It is longer than the server's statement timeout.
    pub(crate) call_max: Duration,
}

/// A partition that the supervisor wants claimed, with the number of that claim.
#[derive(Clone)]
pub(crate) struct ClaimRequest {
    pub(crate) place: TopicPartition,
    pub(crate) claim: ClaimNumber,
}

/// A requested claim whose topic has been identified.
struct IdentifiedRequest {
    /// The partition, and the identity of its topic that the offset row must have.
    want: Wanted,
    claim: ClaimNumber,
}

/// An offset row that is ours, and whose position has not been checked yet.
struct ClaimedRow {
    want: Wanted,
    claim: ClaimNumber,
    row: Claimed,
}

/// The partitions that an attempt to claim several at once could not claim.
#[derive(Default)]
struct UnclaimedPartitions {
    /// The rows that other transactions have locked.
    locked: Vec<IdentifiedRequest>,
    /// The partitions whose topics could not be registered or currently have no id.
    unidentified: Vec<ClaimRequest>,
    /// Why the first of those topics could not be identified.
    failure: Option<Failure>,
}

/// The result of registering the topics of several claims.
#[derive(Default)]
struct RegisteredTopics {
    identities: BTreeMap<Arc<str>, TopicIdentity>,
    /// The topics that wait for an operator to give them a position, or that start over.
    held: TopicStarts,
    /// Why the first of the remaining topics could not be registered.
    failure: Option<Failure>,
}

impl<S: Store> Claimer<S> {
    /// Claims these partitions. All unlocked rows are claimed in one transaction, and the others one by one.
    /// `earlier_failures` determines only the delay before the first try.
    pub(crate) async fn claim(self: Arc<Self>, mut requests: Vec<ClaimRequest>, earlier_failures: u32) {
        let began = Instant::now();
        if earlier_failures > 0 {
            tokio::time::sleep(back_off(RETRY_DELAY, earlier_failures)).await;
        }

        let mut failures = 0;
        loop {
            requests.retain(|request| self.current.is(&request.place, request.claim));
            if requests.is_empty() {
                return;
            }

            let failure = match self.claim_together(&requests).await {
                Ok(unclaimed) => {
                    emit::claim(&self.identity.group, began.elapsed());
                    for request in unclaimed.locked {
                        tokio::spawn(Arc::clone(&self).claim_locked_row(request, began));
                    }

                    // Only the partitions whose topics could not be identified are tried again here.
                    let Some(failure) = unclaimed.failure else { return };
                    requests = unclaimed.unidentified;
                    failure
                }
                Err(failure) => failure,
            };

            self.report_failure(&requests, &failure);
            failures += 1;
            tokio::time::sleep(back_off(RETRY_DELAY, failures)).await;
        }
    }

    /// Records a failed attempt as the stall of these claims, and logs it if it is new.
    fn report_failure(&self, requests: &[ClaimRequest], failure: &Failure) {
        // A problem with the topic has already been logged as such.
        let is_logged = requests.iter().all(|request| {
            let topic = StallScope::Topic(Arc::clone(&request.place.topic));
            self.live.stall_table().holds(&topic, StallCause::Topic)
        });

        let places = requests.iter().map(|request| &request.place);
        let is_new = self.report_stall(places.clone(), &stall_kind(failure), &format!("claim: {failure}"));
        if is_new && !is_logged {
            tracing::warn!(class = failure.class.label(), "claim: {failure}; trying again");
        }
        if is_new && failure.is_missing_table() {
            self.send_result(ClaimResult::NoTable(places.cloned().collect()));
        }
    }

    /// Records why these claims are stalled. Returns whether the stall is of a new `kind` for any of them,
    /// and so should be logged.
    fn report_stall<'p>(
        &self,
        places: impl IntoIterator<Item = &'p TopicPartition>,
        kind: &str,
        reason: &str,
    ) -> bool {
        let mut stall_table = self.live.stall_table();
        let now = Instant::now();

        let mut is_new = false;
        for place in places {
            self.live.retry_waits.forget(place);
            is_new |= stall_table.raise_stall(place.into(), StallCause::Claim, kind, reason, now);
        }
        is_new
    }

    /// Restarts a claim from the beginning, because the row or its topic may have changed.
    fn restart_claim(self: &Arc<Self>, place: TopicPartition, claim: ClaimNumber) {
        // This counts as a failure, so that the new claim begins with a delay.
        let earlier_failures = 1;
        // The future is boxed, because the call is recursive.
        let again: Pin<Box<dyn Future<Output = ()> + Send>> =
            Box::pin(Arc::clone(self).claim(vec![ClaimRequest { place, claim }], earlier_failures));
        tokio::spawn(again);
    }

    /// Makes one attempt to claim all these partitions. A problem with one topic does not hold back the
    /// others.
    async fn claim_together(
        self: &Arc<Self>,
        requests: &[ClaimRequest],
    ) -> Result<UnclaimedPartitions, Failure> {
        let topics = self.register_topics(requests).await?;
        let mut unclaimed = UnclaimedPartitions { failure: topics.failure, ..UnclaimedPartitions::default() };

        let mut identified = Vec::new();
        for request in requests {
            if let Some(topic) = topics.identities.get(&request.place.topic) {
                let want = Wanted { place: request.place.clone(), topic: topic.clone() };
                identified.push(IdentifiedRequest { want, claim: request.claim });
            } else if !topics.held.contains_key(&request.place.topic) {
                unclaimed.unidentified.push(request.clone());
            }
        }

        self.handle_held_topics(requests, &topics.held).await?;
        if identified.is_empty() {
            return Ok(unclaimed);
        }

        let patterns = self.starts.record_patterns(&*self.store, &self.identity);
        self.with_timeout("recording the patterns", patterns).await?;

        let rows: Vec<Wanted> = identified.iter().map(|request| request.want.clone()).collect();
        let answers =
            self.with_timeout("updating the offset rows", self.store.claim(&self.identity, &rows)).await?;

        let mut claimed = Vec::new();
        for (IdentifiedRequest { want, claim }, answer) in identified.into_iter().zip(answers) {
            match answer {
                Claim::Claimed(row) => claimed.push(ClaimedRow { want, claim, row }),
                Claim::Busy => unclaimed.locked.push(IdentifiedRequest { want, claim }),
                // The brokers currently report no id to compare with the row's, so the claim is retried.
                Claim::Refused(refusal) if refusal.is_unknown() => {
                    unclaimed.failure.get_or_insert_with(|| unknown_id_failure(&want.place, &refusal));
                    unclaimed.unidentified.push(ClaimRequest { place: want.place, claim });
                }
                other => self.send_halt(&want.place, claim, other),
            }
        }

        tokio::spawn(Arc::clone(self).check_positions(claimed));
        Ok(unclaimed)
    }

    /// Claims a row that another transaction has locked, in a transaction of its own that waits for the lock.
    /// A database session of our own group that still blocks it after [`FROZEN_AFTER`] is terminated.
    async fn claim_locked_row(self: Arc<Self>, request: IdentifiedRequest, began: Instant) {
        let IdentifiedRequest { want, claim } = request;
        let mut attempts = 0;

        loop {
            // The semaphore is never closed. The permit is released before the back-off, so that every row
            // gets a turn.
            let permit = self.lock_waits.0.acquire().await;
            if !self.current.is(&want.place, claim) {
                return;
            }

            let is_owner_frozen = began.elapsed() >= FROZEN_AFTER;
            if is_owner_frozen {
                let reason = format!(
                    "its offset row has been locked by another transaction for {} s",
                    FROZEN_AFTER.as_secs()
                );
                if self.report_stall([&want.place], "locked", &reason) {
                    log_partition!(warn, want.place, "{}: {reason}", want.place);
                }
            }

            let waiting = self.store.claim_waiting(&self.identity, &want, is_owner_frozen);
            let answer = self.with_timeout("updating the offset rows", waiting).await;
            drop(permit);

            match answer {
                Ok(Claim::Claimed(row)) => {
                    emit::claim(&self.identity.group, began.elapsed());
                    return self.check_positions(vec![ClaimedRow { want, claim, row }]).await;
                }
                Ok(Claim::Busy) => {}
                Ok(Claim::Refused(refusal)) if refusal.is_unknown() => {
                    return self.restart_claim(want.place, claim);
                }
                Ok(other) => return self.send_halt(&want.place, claim, other),
                Err(failure) => {
                    if self.report_stall([&want.place], &stall_kind(&failure), &format!("claim: {failure}")) {
                        log_partition!(warn, want.place, "{}: claim: {failure}; trying again", want.place);
                    }
                }
            }

            attempts += 1;
            tokio::time::sleep(back_off(RETRY_DELAY, attempts).min(LOCKED_RETRY_DELAY_MAX)).await;
        }
    }

    /// Runs a database call with a timeout, as the writers do. Otherwise a connection that goes silent would
    /// leave the claim waiting forever.
    async fn with_timeout<T>(
        &self,
        action: &str,
        call: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        match tokio::time::timeout(self.call_max, call).await {
            Ok(answer) => answer,
            Err(_) => {
                let waited = self.call_max.as_secs();
                Err(Failure::new(Class::Timeout, format!("{action}: no answer within {waited} s")))
            }
        }
    }

    /// Runs a query with a timeout, after the earlier such queries have finished.
    async fn serialized_query<T>(
        &self,
        action: &str,
        query: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let _turn = self.query_turn.lock().await;
        self.with_timeout(action, query).await
    }

    /// Tells the supervisor that a partition cannot run. `answer` is `Claim::Refused` or `Claim::Missing`.
    fn send_halt(&self, place: &TopicPartition, claim: ClaimNumber, answer: Claim) {
        let (halt, found) = match answer {
            Claim::Refused(refusal) => {
                (PartitionHalt::for_refusal(&refusal), ClaimFinding::OtherIdentity(refusal.fence))
            }
            _ if self.keeps_offsets_in_kafka() => (
                PartitionHalt::with_fault(
                    OffsetFault::NoRow,
                    "the consumer group has offsets for other partitions of this topic, but none for this \
                     one. A reset to an offset that was already copied copies those records again",
                ),
                ClaimFinding::NoRow,
            ),
            _ => (
                PartitionHalt::with_fault(
                    OffsetFault::NoRow,
                    format!(
                        "its offset row is missing, although its topic is recorded. The row was lost or moved to \
                         a copy of the topic, or only other partitions have been given a position. A position \
                         that is too low repeats records, and one that is too high skips them. See \
                         {RECOVERING_OFFSETS}"
                    ),
                ),
                ClaimFinding::NoRow,
            ),
        };
        self.send_result(ClaimResult::Halted { place: place.clone(), claim, halt, found });
    }

    fn keeps_offsets_in_kafka(&self) -> bool {
        self.store.seat().is_some()
    }

    fn send_result(&self, result: ClaimResult) {
        // Sending fails only if the supervisor has ended, and then nobody needs the result.
        let _ = self.claim_results.send(result);
    }

    /// Registers the topics of these partitions, so that each partition has an offset row.
    async fn register_topics(&self, requests: &[ClaimRequest]) -> Result<RegisteredTopics, Failure> {
        let mut names: Vec<Arc<str>> =
            requests.iter().map(|request| Arc::clone(&request.place.topic)).collect();
        names.sort();
        names.dedup();

        let facts = self.monitor.topics(&names).await.map_err(starts::from_kafka)?;
        let recorded = self.with_timeout("topics", self.store.recorded(&names)).await?;

        let held = self.held_topics(&facts, &recorded).await?;
        let mut topics = RegisteredTopics { held, ..RegisteredTopics::default() };
        for (facts, recorded) in facts.into_iter().zip(recorded) {
            if topics.held.contains_key(&facts.name) {
                continue;
            }

            match self.register_topic(&facts, recorded).await {
                Ok(identity) => {
                    self.claimed_topics.insert(&facts.name);
                    topics.identities.insert(facts.name, identity);
                }
                Err(failure) => {
                    topics.failure.get_or_insert(failure);
                }
            }
        }
        Ok(topics)
    }

    /// Returns the start policy for a topic without offsets. A topic that the configuration names follows the
    /// configured policy. All topics that match a pattern are registered when the sink first starts with that
    /// pattern. A match without offsets was therefore created later, and is read from its beginning.
    fn start_policy(&self, topic: &str) -> StartPolicy {
        if self.topics.is_named(topic) { self.start } else { StartPolicy::Earliest }
    }

    /// Creates the missing offset rows of one topic, and returns its identity. `recorded` is the number of
    /// partitions that have rows already, or `None` for a topic that the store does not know.
    async fn register_topic(
        &self,
        facts: &TopicFacts,
        recorded: Option<i32>,
    ) -> Result<TopicIdentity, Failure> {
        let name = &facts.name;
        let (id, partitions) = match &facts.state {
            TopicState::Exists { id, partitions } => (id, *partitions),
            // An unknown topic is no proof that it was deleted, so the claim is retried.
            TopicState::Unknown => {
                self.live.report_missing_topic(name);
                let message = format!("the brokers do not currently know topic {name:?}");
                return Err(Failure::new(Class::Transient, message));
            }
            TopicState::Error(reason) => {
                let scope = StallScope::Topic(Arc::clone(name));
                let no_log_suffix = "";
                self.live.raise_stall(scope, StallCause::Topic, REFUSED, reason, no_log_suffix);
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
        // A topic without an id is stored with an empty one.
        let id = id.as_deref().unwrap_or_default().into();
        let topic = TopicIdentity { name: Arc::clone(name), id, target };

        if recorded.is_none_or(|recorded| recorded < partitions) {
            let policy = self.start_policy(name);
            let is_new_topic = recorded.is_none();
            let starts = starts::of_topic(&self.monitor, &topic, partitions, policy, is_new_topic).await?;
            self.with_timeout("creating the offset rows", self.store.register(&self.identity, &starts))
                .await?;
        }
        Ok(topic)
    }
}

/// Returns a text that is equal for failures of the same kind, so that each kind is logged once.
fn stall_kind(failure: &Failure) -> String {
    format!("{:?} {:?}", failure.class, failure.sql_state)
}

/// Returns a transient failure for a stored id that cannot be compared, because the brokers currently report
/// none.
fn unknown_id_failure(place: &TopicPartition, refusal: &Refusal) -> Failure {
    Failure::new(Class::Transient, format!("{place}: {refusal}"))
}
