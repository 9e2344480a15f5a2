//! Simulates a process that owns partitions. It has a store, a connection with its sink, and the fences and
//! offsets that it last saw.
//!
//! Invariant: it writes only through an [`ErasedConnector`] and a [`WriteAttempt`], as a production writer
//! does. A custom sink therefore has its time limit and its checks.

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_engine::config::OnBadRecord;
use oncesink_engine::internal::SuspectedCause;
use oncesink_engine::internal::attempt::{
    CommitGate, EndedAttempt, ErasedConnector, PhaseDurations, Reopening, SinkConnection, TransactionOutcome,
    WriteAttempt,
};
use oncesink_engine::internal::custom_sink::{DEFAULT_TIMEOUT, copy_failure};
use oncesink_engine::internal::members::AcceptedRows;
use oncesink_engine::store::{Claim, Fence, Identity, Settled, Step, Store, Wanted};
use oncesink_engine::{BadRecord, Batch, Class, ConfigSource, Failure, Part, Sink, TopicPartition};
use uuid::Uuid;

use super::report::ScenarioFailure;
use super::scripted::{Breakpoint, FaultScript, ScriptedStore};
use super::subject::topic;

/// The timeout for a single call. A connector that takes longer on the kit's batches is considered to hang.
const CALL_TIMEOUT: Duration = Duration::from_secs(40);
/// How long a claim or a transaction is retried.
pub(crate) const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(50);

pub(crate) type AttemptFuture = Pin<Box<dyn Future<Output = EndedAttempt> + Send>>;

pub(crate) struct SimulatedOwner<S> {
    pub(crate) store: Arc<ScriptedStore<S>>,
    pub(crate) script: Arc<FaultScript>,
    identity: Identity,
    topic: Arc<str>,
    connector: ErasedConnector,
    is_built_in: bool,
    connection: Option<SinkConnection>,
    held: BTreeMap<i32, (Fence, i64)>,
    reread: bool,
    attempts: u64,
    /// The policy for bad records.
    pub(crate) policy: OnBadRecord,
}

impl<S: Store> SimulatedOwner<S> {
    pub(crate) fn new<K: Sink<S>>(
        store: S,
        identity: Identity,
        topic: Arc<str>,
        config: ConfigSource<K::Config>,
    ) -> Self {
        let script = Arc::new(FaultScript::default());
        let store = Arc::new(ScriptedStore { inner: store, script: Arc::clone(&script) });
        Self {
            connector: ErasedConnector::new::<S, K>(Arc::clone(&store), config, DEFAULT_TIMEOUT),
            is_built_in: K::PROVENANCE.is_built_in(),
            store,
            script,
            identity,
            topic,
            connection: None,
            held: BTreeMap::new(),
            reread: false,
            attempts: 0,
            policy: OnBadRecord::DeadLetter,
        }
    }

    fn wanted(&self, partition: i32) -> Wanted {
        Wanted { place: TopicPartition::new(Arc::clone(&self.topic), partition), topic: topic(&self.topic) }
    }

    /// Claims a partition, retrying while another session locks it. Returns the stored offset.
    pub(crate) async fn claim(&mut self, partition: i32) -> Result<i64, ScenarioFailure> {
        self.claim_within(partition, RETRY_TIMEOUT).await
    }

    pub(crate) async fn claim_within(
        &mut self,
        partition: i32,
        patience: Duration,
    ) -> Result<i64, ScenarioFailure> {
        let began = Instant::now();
        let mut last = "nothing".to_owned();
        while began.elapsed() < patience {
            match self.try_claim(partition, began.elapsed() > Duration::from_secs(1)).await {
                Ok(Claim::Claimed(claimed)) => {
                    self.held.insert(partition, (claimed.fence, claimed.offset));
                    return Ok(claimed.offset);
                }
                Ok(Claim::Busy) => last = "every attempt returned Busy".to_owned(),
                Ok(other) => {
                    return Err(ScenarioFailure::new(
                        format!("partition {partition} to be claimed"),
                        format!("{other:?}"),
                    ));
                }
                Err(failure) if is_retryable(failure.class) => last = failure.to_string(),
                Err(failure) => return Err(failure.context("claim").into()),
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }

        Err(ScenarioFailure::new(format!("partition {partition} to be claimed within {patience:?}"), last))
    }

    /// Tries a claim once without waiting and, if the row is locked, once with waiting. With `end_frozen`, a
    /// blocking session of the same consumer group is terminated.
    pub(crate) async fn try_claim(&self, partition: i32, end_frozen: bool) -> Result<Claim, Failure> {
        let wanted = self.wanted(partition);
        let claims = self.store.claim(&self.identity, std::slice::from_ref(&wanted)).await?;
        match claims.into_iter().next() {
            Some(Claim::Busy) | None => self.store.claim_waiting(&self.identity, &wanted, end_frozen).await,
            Some(claim) => Ok(claim),
        }
    }

    /// Returns the fence written by the last claim or settlement of a partition.
    pub(crate) fn fence(&self, partition: i32) -> Option<Fence> {
        self.held.get(&partition).map(|(fence, _)| *fence)
    }

    /// Returns the offset steps for these parts, with the fences that this owner believes it holds.
    pub(crate) fn steps(&self, parts: &[Part]) -> Vec<Step> {
        let nobody = Fence { epoch: 0, token: Uuid::nil() };
        let mut steps: Vec<Step> = parts
            .iter()
            .map(|part| {
                let place = part.topic_partition().clone();
                let fence = self.fence(place.partition).unwrap_or(nobody);
                Step { place, fence, interval: part.interval(), end: part.end() }
            })
            .collect();
        steps.sort_by(|a, b| a.place.cmp(&b.place));
        steps
    }

    /// Builds the future of the transaction that a writer would run for these parts, without starting it.
    pub(crate) fn build_attempt(&mut self, parts: Vec<Part>) -> AttemptFuture {
        self.attempts += 1;
        let ErasedConnector { store, config } = self.connector.clone();
        let attempt = WriteAttempt {
            store,
            config,
            steps: self.steps(&parts),
            batch: Batch::new(parts),
            gate: Arc::new(CommitGate::default()),
            policy: self.policy,
            reopening: if std::mem::take(&mut self.reread) { Reopening::All } else { Reopening::Never },
            call_max: CALL_TIMEOUT,
            next_sink_number: self.attempts,
            sink: None,
            took: PhaseDurations::default(),
            inbox: None,
            accepted_rows: AcceptedRows::None,
            swaps: None,
            gaps: None,
        };
        Box::pin(attempt.run(self.connection.take()))
    }

    /// Takes back the connection from a finished transaction, and returns the outcome.
    pub(crate) fn finish_attempt(
        &mut self,
        EndedAttempt { attempt, connection, outcome, .. }: EndedAttempt,
    ) -> TransactionOutcome {
        self.connection = connection;
        if matches!(outcome, TransactionOutcome::Committed(_)) {
            self.stored(attempt.batch.parts());
        }
        outcome
    }

    /// Runs one transaction without retrying, and returns its outcome.
    pub(crate) async fn run_attempt(&mut self, parts: Vec<Part>) -> TransactionOutcome {
        let finished = self.build_attempt(parts).await;
        self.finish_attempt(finished)
    }

    /// Runs a transaction until it pauses at the given breakpoint. Returns the outcome as an error if the
    /// transaction ends before that.
    pub(crate) async fn run_until(
        &mut self,
        parts: Vec<Part>,
        breakpoint: Breakpoint,
    ) -> Result<AttemptFuture, TransactionOutcome> {
        self.script.stop_at([breakpoint]);
        let script = Arc::clone(&self.script);
        let mut running = self.build_attempt(parts);
        let finished = tokio::select! {
            biased;
            finished = &mut running => Some(finished),
            _ = script.reached() => None,
        };
        self.script.stop_at([]);
        match finished {
            None => Ok(running),
            Some(finished) => Err(self.finish_attempt(finished)),
        }
    }

    fn stored(&mut self, parts: &[Part]) {
        for part in parts {
            if let Some((_, offset)) = self.held.get_mut(&part.topic_partition().partition) {
                *offset = part.interval().to;
            }
        }
    }

    /// Writes these parts until they are committed, as a writer does. It isolates bad records, settles
    /// commits in doubt and retries transient failures.
    pub(crate) async fn write(&mut self, parts: Vec<Part>) -> Result<(), ScenarioFailure> {
        let began = Instant::now();
        let mut todo = VecDeque::from([parts]);

        while let Some(parts) = todo.pop_front() {
            let outcome = self.run_attempt(parts.clone()).await;
            match outcome {
                TransactionOutcome::Committed(_) => {}
                TransactionOutcome::Bad(bad) => {
                    match split_before(&parts, &bad).filter(|_| !self.is_built_in) {
                        Some((earlier, rest)) => {
                            todo.push_front(rest);
                            todo.push_front(earlier);
                        }
                        None => todo.push_front(set_aside(parts, bad)?),
                    }
                }
                TransactionOutcome::RolledBack(failure) if failure.class == Class::BadRecord => {
                    for pieces in split_batch(parts, &failure)?.into_iter().rev() {
                        todo.push_front(pieces);
                    }
                }
                TransactionOutcome::InDoubt(..) => {
                    if !self.settle(&parts).await? {
                        todo.push_front(parts);
                    }
                }
                // A fault of a custom sink, such as a panic, stops its partition in production.
                TransactionOutcome::RolledBack(failure)
                    if is_retryable(failure.class)
                        && failure.suspected_cause() != Some(SuspectedCause::SinkFailed)
                        && began.elapsed() < RETRY_TIMEOUT =>
                {
                    self.reread = failure.class == Class::StaleCatalog;
                    // Without jitter, transactions that have conflicted would do so again.
                    let jitter = f64::from(Uuid::new_v4().as_bytes()[0]) / 64.0;
                    tokio::time::sleep(RETRY_DELAY.mul_f64(jitter)).await;
                    todo.push_front(parts);
                }
                TransactionOutcome::Contended(_) if began.elapsed() < RETRY_TIMEOUT => {
                    tokio::time::sleep(RETRY_DELAY).await;
                    todo.push_front(parts);
                }
                other => {
                    return Err(ScenarioFailure::new(
                        format!("{parts:?} to be committed"),
                        describe_outcome(&other),
                    ));
                }
            }
        }
        Ok(())
    }

    /// Settles a commit in doubt, and returns whether it committed.
    pub(crate) async fn settle(&mut self, parts: &[Part]) -> Result<bool, ScenarioFailure> {
        let steps = self.steps(parts);
        let settled = self.settled(&steps).await?;

        let mut done = Vec::new();
        for (step, settled) in steps.iter().zip(settled) {
            match settled {
                Settled::Mine { offset, fence } => {
                    let committed = offset == step.interval.to;
                    if !committed && offset != step.interval.from {
                        return Err(ScenarioFailure::new(
                            format!(
                                "settle to find {} at offset {} or {}",
                                step.place, step.interval.from, step.interval.to
                            ),
                            offset.to_string(),
                        ));
                    }
                    self.held.insert(step.place.partition, (fence, offset));
                    done.push(committed);
                }
                Settled::Fenced => {
                    return Err(ScenarioFailure::new(
                        format!("settle to return Mine for {}", step.place),
                        "Fenced",
                    ));
                }
            }
        }

        match (done.contains(&true), done.contains(&false)) {
            (true, true) => Err(ScenarioFailure::new(
                "all partitions of a transaction to have the same outcome",
                format!("committed, by partition: {done:?}"),
            )),
            (is_done, _) => Ok(is_done),
        }
    }

    /// Calls `Store::settle` on a new session, and retries while the old session may be blocking it.
    pub(crate) async fn settled(&self, steps: &[Step]) -> Result<Vec<Settled>, ScenarioFailure> {
        let (began, token) = (Instant::now(), Uuid::new_v4());
        loop {
            match self.store.settle(steps, token).await {
                Ok(settled) if settled.len() == steps.len() => return Ok(settled),
                Ok(settled) => {
                    return Err(ScenarioFailure::new(
                        format!("settle to return a result for each of {} steps", steps.len()),
                        format!("{} results", settled.len()),
                    ));
                }
                Err(failure) if is_retryable(failure.class) && began.elapsed() < RETRY_TIMEOUT => {
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                Err(failure) => return Err(failure.context("settle").into()),
            }
        }
    }
}

/// Returns whether a failure of this class is worth retrying.
pub(crate) fn is_retryable(class: Class) -> bool {
    !matches!(class, Class::Fatal | Class::BadRecord)
}

/// Describes an outcome for the report.
pub(crate) fn describe_outcome(outcome: &TransactionOutcome) -> String {
    match outcome {
        TransactionOutcome::Committed(_) => "committed".to_owned(),
        TransactionOutcome::NotMine(matched) => format!("refused by advance, which returned {matched:?}"),
        TransactionOutcome::Contended(places) => {
            let places: Vec<String> = places.iter().map(ToString::to_string).collect();
            format!("the rows of {} are locked", places.join(", "))
        }
        TransactionOutcome::Bad(bad) | TransactionOutcome::DeadLetterTooLarge(bad) => {
            let bad: Vec<String> = bad.iter().map(ToString::to_string).collect();
            format!("bad records: {}", bad.join("; "))
        }
        TransactionOutcome::RolledBack(failure) => {
            format!("rolled back: {failure} (class {})", failure.class.label())
        }
        TransactionOutcome::SchemasMissing => {
            "a schema is missing. Provide it to the kit with Schemas::fixed".to_owned()
        }
        TransactionOutcome::DuplicateId => "an event id is already stored".to_owned(),
        TransactionOutcome::PurgedGap(_, reason) => reason.clone(),
        TransactionOutcome::Withdrawn => "withdrawn".to_owned(),
        TransactionOutcome::InDoubt(failure, _) => format!("in doubt: {failure}"),
    }
}

/// Splits the parts before a single rejected record that is not their first. As in a writer, it is judged
/// again after the earlier records are committed.
fn split_before(parts: &[Part], bad: &[BadRecord]) -> Option<(Vec<Part>, Vec<Part>)> {
    let [bad] = bad else { return None };
    let index = parts.iter().position(|part| *part.topic_partition() == bad.place)?;
    let (before, from) = parts[index].before(bad.offset)?;
    let mut earlier = parts[..index].to_vec();
    earlier.extend(Some(before).filter(|part| !part.interval().is_empty()));
    let rest = [&[from], &parts[index + 1..]].concat();
    earlier.iter().any(|part| !part.is_empty()).then_some((earlier, rest))
}

/// Returns the same parts with the given bad records set aside.
fn set_aside(mut parts: Vec<Part>, bad: Vec<BadRecord>) -> Result<Vec<Part>, ScenarioFailure> {
    let named = bad.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
    let mut changed = false;
    for bad in bad {
        for part in &mut parts {
            changed |= part.set_aside(bad.clone());
        }
    }
    if changed {
        return Ok(parts);
    }
    Err(ScenarioFailure::new(
        "the connector to report only bad records that are still in the batch",
        format!("these records were already reported or are not in the batch: {named}"),
    ))
}

/// Returns the smaller batches to try after a data error that did not identify the record. It splits by
/// partition and then in halves. A single remaining record is marked as bad.
fn split_batch(mut parts: Vec<Part>, failure: &Failure) -> Result<Vec<Vec<Part>>, ScenarioFailure> {
    if parts.len() > 1 {
        return Ok(parts.into_iter().map(|part| vec![part]).collect());
    }
    let refused =
        || ScenarioFailure::new("a data error to be caused by a record of the batch", failure.to_string());
    let mut part = parts.pop().ok_or_else(refused)?;
    if let Some((left, right)) = part.halves() {
        return Ok(vec![vec![left], vec![right]]);
    }
    let offset = part.records().next().map(|record| record.offset()).ok_or_else(refused)?;
    let mut bad = copy_failure(failure).into_bad_record(part.topic_partition().clone(), offset);
    bad.message = failure.to_string();
    if part.set_aside(bad) { Ok(vec![vec![part]]) } else { Err(refused()) }
}
