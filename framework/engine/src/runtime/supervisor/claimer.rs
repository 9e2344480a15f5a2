//! Claims beside the polling: identity, first rows, the claim itself, and the check that its position can be.
//!
//! Invariants: a claim is tried as long as the partition waits for exactly this claim, and dropped as soon as it does not; what is out of reach is waited
//! for, what cannot be is reported and decided elsewhere; no call to the database is waited for without a limit; nothing here is in a hurry, since the group
//! has its answer already.

mod position;
mod ranges;

pub(crate) use ranges::Ranges;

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
use crate::runtime::supervisor::handover::OwnGroup;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::standstill::{Cause, REFUSED, Scope};
use crate::runtime::supervisor::starts;
use crate::runtime::supervisor::state::{Found, Halt};
use crate::runtime::supervisor::subscription::Subscription;
use crate::util::back_off::back_off;
use crate::util::partition_log::log_partition;

/// A session of our own group that blocks a claim for this long is frozen.
const FROZEN_AFTER: Duration = Duration::from_secs(5);
/// Rows that are waited for at the same time: each takes a connection or two, and an owner that froze may hold hundreds.
const WAITING_MAX: usize = 4;
/// A claim, a look or a client that failed is tried again after this time at first.
pub(crate) const AGAIN_AFTER: Duration = Duration::from_millis(200);

/// What a claim brought.
#[derive(Debug)]
pub(crate) enum ClaimResult {
    /// The row is mine and its position was checked.
    Claimed { place: TopicPartition, topic_id: Arc<str>, claim: ClaimNumber, claimed: Claimed },
    /// The partition cannot run; what its claim found in the row nevertheless.
    Halted { place: TopicPartition, claim: ClaimNumber, halt: Halt, found: Found },
}

impl ClaimResult {
    fn of(want: Wanted, claim: ClaimNumber, claimed: Claimed) -> Self {
        Self::Claimed { place: want.place, topic_id: want.topic.id, claim, claimed }
    }

    /// Mine, but not to be read from.
    fn stopped(place: TopicPartition, claim: ClaimNumber, row: &Claimed, reason: impl Into<String>) -> Self {
        let found = Found::Mine { fence: row.fence, offset: row.offset };
        Self::Halted { place, claim, halt: Halt::stopped(reason), found }
    }
}

/// Which claim each partition waits for; written by the supervisor alone.
#[derive(Clone, Default)]
pub(crate) struct Current(Arc<Mutex<HashMap<TopicPartition, ClaimNumber>>>);

impl Current {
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

/// Topics that something was seen of in this process.
#[derive(Clone, Default)]
pub(crate) struct TopicSet(Arc<Mutex<BTreeSet<Arc<str>>>>);

impl TopicSet {
    /// Gives whether it is new here.
    pub(super) fn insert(&self, topic: &Arc<str>) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(Arc::clone(topic))
    }

    fn contains(&self, topic: &Arc<str>) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains(topic)
    }
}

/// Permits to wait for a row on a connection of its own.
pub(crate) struct Waiting(Semaphore);

impl Default for Waiting {
    fn default() -> Self {
        Self(Semaphore::new(WAITING_MAX))
    }
}

/// What every claim of a sink needs.
pub(crate) struct Claimer<S> {
    pub(crate) store: Arc<S>,
    pub(crate) monitor: Monitor,
    pub(crate) identity: Identity,
    pub(crate) start: StartPolicy,
    pub(crate) on_expired: OnExpired,
    pub(crate) topics: Topics,
    pub(crate) subscription: Subscription,
    /// With `mirror_offsets`.
    pub(crate) mirror: Option<Arc<OwnGroup>>,
    /// Topics that were claimed before. One that has no record any more was not forgotten by us: somebody emptied the tables.
    pub(crate) begun: TopicSet,
    /// Topics of which it was said that they have no id.
    pub(crate) unidentified: TopicSet,
    pub(crate) waiting: Waiting,
    /// Held during a query that follows a claim, so that a burst of claims does not open a connection each.
    pub(crate) reading: tokio::sync::Mutex<()>,
    pub(crate) ranges: Ranges,
    pub(crate) current: Current,
    /// Told of what a claim waits for.
    pub(crate) live: Arc<LiveSink>,
    pub(crate) brought: UnboundedSender<ClaimResult>,
    /// Our own timer for a call to the database, above the server's statement timeout.
    pub(crate) call_max: Duration,
}

type Numbered = (TopicPartition, ClaimNumber);
type Row = (Wanted, ClaimNumber, Claimed);

/// What one try for all left over.
struct Left {
    /// Rows that other transactions hold.
    busy: Vec<(Wanted, ClaimNumber)>,
    /// Partitions of topics that could not be registered, or whose identity is not told now, and why.
    waiting: Vec<Numbered>,
    why: Option<Failure>,
}

impl<S: Store> Claimer<S> {
    /// Claims these partitions: all that are free in one transaction, then the others one by one.
    pub(crate) async fn claim(self: Arc<Self>, mut wanted: Vec<Numbered>, attempts: u32) {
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
            // A topic that is in trouble is told of as such.
            let is_told = wanted.iter().all(|(place, _)| {
                self.live.standstills().holds(&Scope::Topic(Arc::clone(&place.topic)), Cause::Topic)
            });
            if self.waits(places, &kind, &format!("claim: {failure}")) && !is_told {
                tracing::warn!(class = failure.class.label(), "claim: {failure}; trying again");
            }
            tokio::time::sleep(back_off(AGAIN_AFTER, failures)).await;
        }
    }

    /// Notes what these claims wait for; answers whether it is news of any of them.
    fn waits<'p>(&self, places: impl Iterator<Item = &'p TopicPartition>, kind: &str, why: &str) -> bool {
        let (mut standstills, now) = (self.live.standstills(), Instant::now());
        let mut news = false;
        for place in places {
            news |= standstills.stands(place.into(), Cause::Claim, kind, why, now);
        }
        news
    }

    /// The same claim once more, from the start: what was claimed is not what it was.
    fn again(self: &Arc<Self>, place: TopicPartition, claim: ClaimNumber) {
        let again: Pin<Box<dyn Future<Output = ()> + Send>> =
            Box::pin(Arc::clone(self).claim(vec![(place, claim)], 1));
        tokio::spawn(again);
    }

    /// One try for all. A topic that is in trouble does not hold back the others.
    async fn attempt(self: &Arc<Self>, wanted: &[Numbered]) -> Result<Left, Failure> {
        let (topics, mut why) = self.registered(wanted).await?;
        let mut known: Vec<(Wanted, ClaimNumber)> = Vec::new();
        let mut waiting = Vec::new();
        for (place, claim) in wanted {
            match topics.get(&place.topic) {
                Some(Some(topic)) => {
                    known.push((Wanted { place: place.clone(), topic: topic.clone() }, *claim));
                }
                Some(None) => self.halted(place, *claim, Claim::Missing),
                None => waiting.push((place.clone(), *claim)),
            }
        }
        if known.is_empty() {
            return Ok(Left { busy: Vec::new(), waiting, why });
        }
        let rows: Vec<Wanted> = known.iter().map(|(want, _)| want.clone()).collect();
        let answers = self.answer("claim", self.store.claim(&self.identity, &rows)).await?;
        let mut busy = Vec::new();
        let mut claimed = Vec::new();
        for ((want, claim), answer) in known.into_iter().zip(answers) {
            match answer {
                Claim::Claimed(row) => claimed.push((want, claim, row)),
                Claim::Busy => busy.push((want, claim)),
                Claim::Refused(refusal) if refusal.is_unknown() => {
                    why.get_or_insert_with(|| untold(&want.place, &refusal));
                    waiting.push((want.place, claim));
                }
                other => self.halted(&want.place, claim, other),
            }
        }
        tokio::spawn(Arc::clone(self).check(claimed));
        Ok(Left { busy, waiting, why })
    }

    /// A row that another transaction holds: waited for in a transaction of its own. A session of our own group that still blocks it after five seconds is
    /// frozen, and ended.
    async fn claim_alone(self: Arc<Self>, want: Wanted, claim: ClaimNumber, began: Instant) {
        let mut attempts = 0;
        loop {
            // Never closed. Given back before the back-off, so that every row has its turn.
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
                if self.waits([&want.place].into_iter(), "held", &held) {
                    log_partition!(warn, want.place, "{}: {held}", want.place);
                }
            }
            let waiting = self.store.claim_waiting(&self.identity, &want, end_frozen);
            let answer = self.answer("claim", waiting).await;
            drop(permit);
            match answer {
                Ok(Claim::Claimed(row)) => {
                    emit::claim(&self.identity.group, began.elapsed());
                    return self.check(vec![(want, claim, row)]).await;
                }
                Ok(Claim::Busy) => {}
                Ok(Claim::Refused(refusal)) if refusal.is_unknown() => return self.again(want.place, claim),
                Ok(other) => return self.halted(&want.place, claim, other),
                Err(failure) => {
                    let kind = format!("{:?} {:?}", failure.class, failure.sql_state);
                    if self.waits([&want.place].into_iter(), &kind, &format!("claim: {failure}")) {
                        log_partition!(warn, want.place, "{}: claim: {failure}; trying again", want.place);
                    }
                }
            }
            attempts += 1;
            tokio::time::sleep(back_off(AGAIN_AFTER, attempts).min(Duration::from_secs(1))).await;
        }
    }

    /// A connection that falls silent without a word is given up, as every call of a writer's is: nobody else would ever look at this claim again.
    async fn answer<T>(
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

    /// Like [`answer`](Self::answer), for a query that may wait until the earlier ones have finished.
    async fn read<T>(
        &self,
        doing: &str,
        query: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let _turn = self.reading.lock().await;
        self.answer(doing, query).await
    }

    fn halted(&self, place: &TopicPartition, claim: ClaimNumber, answer: Claim) {
        let (halt, found) = match answer {
            Claim::Refused(refusal) => {
                // Cluster and topic were compared before the sink.
                let renamed = refusal.what == Refusal::SINK;
                (Halt { renamed, ..Halt::refused(refusal.to_string()) }, Found::Others(refusal.fence))
            }
            _ if self.store.seat().is_some() => (
                Halt::stopped(
                    "the consumer group has offsets for other partitions of this topic, but none for this \
                     one. A reset to an offset that was already copied copies those records again",
                ),
                Found::NoRow,
            ),
            _ => (
                Halt::stopped(
                    "its offset row is missing although the topic was claimed before, so the row must have \
                     been deleted. The records already written are still in the table, and a reset to an \
                     earlier offset writes them again",
                ),
                Found::NoRow,
            ),
        };
        self.bring(ClaimResult::Halted { place: place.clone(), claim, halt, found });
    }

    fn bring(&self, brought: ClaimResult) {
        // The supervisor outlives its claims, or nobody is left to tell.
        let _ = self.brought.send(brought);
    }

    /// Topic identities, with rows for all their partitions, none for a topic whose record is gone; and why topics are left out, if some are.
    async fn registered(
        &self,
        wanted: &[Numbered],
    ) -> Result<(BTreeMap<Arc<str>, Option<TopicIdentity>>, Option<Failure>), Failure> {
        let mut names: Vec<Arc<str>> = wanted.iter().map(|(place, _)| Arc::clone(&place.topic)).collect();
        names.sort();
        names.dedup();
        let facts = self.monitor.topics(&names).await.map_err(starts::from_kafka)?;
        let recorded = self.answer("topics", self.store.recorded(&names)).await?;
        let (mut topics, mut why) = (BTreeMap::new(), None);
        for (facts, recorded) in facts.into_iter().zip(recorded) {
            if recorded.is_none() && self.begun.contains(&facts.name) {
                topics.insert(facts.name, None);
                continue;
            }
            match self.register(&facts, recorded).await {
                Ok(topic) => {
                    self.begun.insert(&facts.name);
                    topics.insert(facts.name, Some(topic));
                }
                Err(failure) => drop(why.get_or_insert(failure)),
            }
        }
        Ok((topics, why))
    }

    /// A topic that is named follows the policy. A match without a record came later than its pattern, whose matches of that time were all recorded before it:
    /// nobody has asked for its end.
    fn policy(&self, topic: &str) -> StartPolicy {
        if self.topics.is_named(topic) { self.start } else { StartPolicy::Earliest }
    }

    /// One topic's identity, with rows for all its partitions.
    async fn register(&self, facts: &TopicFacts, recorded: Option<i32>) -> Result<TopicIdentity, Failure> {
        let name = &facts.name;
        let scope = || Scope::Topic(Arc::clone(name));
        let (id, partitions) = match &facts.state {
            TopicState::Exists { id, partitions } => (id, *partitions),
            // No proof of deletion, so it is asked again.
            TopicState::Unknown => {
                self.live.misses(name);
                let message = format!("the brokers do not currently know topic {name:?}");
                return Err(Failure::new(Class::Transient, message));
            }
            TopicState::Error(reason) => {
                self.live.stands(scope(), Cause::Topic, REFUSED, reason, "");
                return Err(Failure::new(Class::Transient, format!("topic {name:?}: {reason}")));
            }
        };
        if id.is_none() && self.unidentified.insert(name) {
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
            self.answer("creating the offset rows", self.store.register(&self.identity, &starts)).await?;
        }
        Ok(topic)
    }
}

/// A stored id that cannot be compared: out of reach, and waited for.
fn untold(place: &TopicPartition, refusal: &Refusal) -> Failure {
    Failure::new(Class::Transient, format!("{place}: {refusal}"))
}
