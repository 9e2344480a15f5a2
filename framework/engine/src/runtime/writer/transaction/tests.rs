//! Tests the order of a transaction's calls, with a store and a sink that record each call.

mod encoding;

use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use uuid::Uuid;

use super::*;
use crate::clients::schemas::{RegistrySettings, SchemaId, Schemas};
use crate::model::batch::{Batch, Part, SliceBuilder};
use crate::model::custom_sink::DEFAULT_TIMEOUT;
use crate::model::dead_letter::DeadLetter;
use crate::model::error::Reason;
use crate::model::members::AcceptedRows;
use crate::model::settings::OnBadRecord;
use crate::model::sink::Sink;
use crate::model::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Row, Settled, Starts, Step, Wanted,
};
use crate::runtime::erased::{ErasedConnector, erase};
use crate::runtime::writer::Reopening;
use crate::runtime::writer::attempt::{OpenedSink, SinkConnection};
use crate::runtime::writer::gate::CommitGate;

/// The calls that the store and the sink received, in order.
#[derive(Clone, Default)]
struct CallLog(Arc<Mutex<Vec<&'static str>>>);

impl CallLog {
    fn push(&self, call: &'static str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(call);
    }

    fn all(&self) -> Vec<&'static str> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// How the server responds to COMMIT.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CommitReply {
    Done,
    InDoubt,
    NoResponse,
}

/// A scripted store, which also acts as the sink.
#[derive(Clone)]
struct ScriptedStore {
    calls: CallLog,
    /// For each partition, whether advancing its offset succeeds.
    matched: Vec<bool>,
    guard_passes: bool,
    commit: CommitReply,
    /// How many records the sink reports as written.
    written: usize,
    saves_dead_letters: bool,
    /// How many bytes a dead letter may have.
    dead_letter_limit: usize,
    /// Whether the last record of each partition is bad.
    has_bad_record: bool,
    policy: OnBadRecord,
    gate: Arc<CommitGate>,
    withdraws_during_write: bool,
    /// Whether the session is still open when it is checked.
    session_is_open: bool,
    /// Whether the sink looks up a schema while it writes, and continues without it.
    looks_up_schema: bool,
    /// How long encoding takes.
    encoding_time: Duration,
}

impl ScriptedStore {
    /// Returns a script in which two partitions with one record each commit successfully.
    fn successful() -> Self {
        Self {
            calls: CallLog::default(),
            matched: vec![true, true],
            guard_passes: true,
            commit: CommitReply::Done,
            written: 2,
            saves_dead_letters: true,
            dead_letter_limit: 1,
            has_bad_record: false,
            policy: OnBadRecord::Stop,
            gate: Arc::default(),
            withdraws_during_write: false,
            session_is_open: true,
            looks_up_schema: false,
            encoding_time: Duration::ZERO,
        }
    }

    async fn run(&self) -> TransactionOutcome {
        let batch = Batch::new((0..2).map(|partition| part(partition, self.has_bad_record)).collect());
        // This test never fetches from the registry.
        Schemas::registry(RegistrySettings::new("http://registry.invalid").unwrap())
            .unwrap()
            .serve(batch.parts());
        let steps: Vec<Step> = batch.parts().iter().map(step).collect();
        let attempt = self.attempt(batch, steps);
        let TransactionEnd { outcome, reusable_session } =
            run_transaction(&attempt, &*erase(self.clone()), session(), &[], &mut PhaseDurations::default())
                .await;
        assert!(
            reusable_session.is_none() || !matches!(outcome, TransactionOutcome::InDoubt(..)),
            "a session must not be reused after a commit in doubt"
        );
        outcome
    }

    fn attempt(&self, batch: Batch, steps: Vec<Step>) -> WriteAttempt {
        let ErasedConnector { store, config } =
            ErasedConnector::new::<Self, Self>(Arc::new(self.clone()), Arc::new(|| Ok(())), DEFAULT_TIMEOUT);
        WriteAttempt {
            store,
            config,
            batch,
            steps,
            gate: Arc::clone(&self.gate),
            policy: self.policy,
            inbox: None,
            accepted_rows: AcceptedRows::None,
            swaps: None,
            gaps: None,
            reopening: Reopening::Never,
            call_max: Duration::from_millis(200),
            next_sink_number: 1,
            sink: None,
            took: PhaseDurations::default(),
        }
    }
}

fn session() -> ErasedHandle {
    ErasedHandle::session::<ScriptedStore>(())
}

/// Builds a part with one good record. With `bad`, a bad record follows it.
fn part(partition: i32, bad: bool) -> Part {
    let place = TopicPartition::new("t", partition);
    let mut builder = SliceBuilder::new(place.clone(), 7);
    builder.push(7, None, None, None, Some(b"v"), []);
    if !bad {
        return Part::whole(Arc::new(builder.build()));
    }
    builder.push(8, None, None, None, Some(b"w"), []);
    let mut part = Part::whole(Arc::new(builder.build()));
    let message = String::new();
    let reason = Reason::Check;
    assert!(part.set_aside(BadRecord::new(place, 8, reason, message)));

    part
}

fn step(part: &Part) -> Step {
    Step {
        place: part.topic_partition().clone(),
        fence: Fence { epoch: 1, token: Uuid::nil() },
        interval: part.interval(),
        end: part.end(),
    }
}

#[async_trait]
impl Store for ScriptedStore {
    type Session = ();
    type SessionId = ();
    type Tx = ();

    async fn rested(&self, (): ()) -> Option<()> {
        self.calls.push("rested");
        self.session_is_open.then_some(())
    }

    async fn begin(&self, (): (), _: crate::Statements) -> Result<(), Failure> {
        self.calls.push("begin");
        Ok(())
    }

    async fn advance(&self, (): &mut (), _: &[Step]) -> Result<Vec<bool>, Failure> {
        self.calls.push("advance");
        Ok(self.matched.clone())
    }

    async fn dead_letters(&self, (): &mut (), letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.calls.push("dead letters");
        let saved: Vec<_> = letters.iter().map(|letter| (letter.offset(), letter.value())).collect();
        assert_eq!(saved, [(8, Some(&b"w"[..])); 2]);
        if self.saves_dead_letters {
            Ok(())
        } else {
            Err(Failure::new(Class::BadRecord, "check constraint violated"))
        }
    }

    fn letter_room(&self, (): &()) -> Option<DeadLetterLimit> {
        Some(DeadLetterLimit { bytes: self.dead_letter_limit, limit: "a setting: raise it" })
    }

    async fn guard(&self, (): &mut ()) -> Result<(), Failure> {
        self.calls.push("guard");
        if self.guard_passes { Ok(()) } else { Err(Failure::fatal("the connector swallowed an error")) }
    }

    async fn commit(&self, (): ()) -> Result<(), CommitFailure> {
        self.calls.push("commit");
        match self.commit {
            CommitReply::Done => Ok(()),
            CommitReply::InDoubt => Err(CommitFailure::InDoubt(Failure::new(Class::Transient, "lost"))),
            CommitReply::NoResponse => std::future::pending().await,
        }
    }

    async fn rollback(&self, (): ()) -> Option<()> {
        self.calls.push("rollback");
        Some(())
    }

    fn session_id((): &()) {}

    fn tx_session_id((): &()) {}

    async fn end_session(&self, (): ()) -> Result<bool, Failure> {
        Ok(true)
    }

    async fn connect(&self) -> Result<(), Failure> {
        self.calls.push("connect");
        Err(Failure::new(Class::Transient, "no server here"))
    }

    async fn verify(&self) -> Result<String, Failure> {
        unreachable!()
    }

    async fn recorded(&self, _: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        unreachable!()
    }

    async fn register(&self, _: &Identity, _: &Starts) -> Result<(), Failure> {
        unreachable!()
    }

    async fn claim(&self, _: &Identity, _: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        unreachable!()
    }

    async fn claim_waiting(&self, _: &Identity, _: &Wanted, _: bool) -> Result<Claim, Failure> {
        unreachable!()
    }

    async fn locked(&self, _: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
        unreachable!()
    }

    async fn settle(&self, _: &[Step], _: Uuid) -> Result<Vec<Settled>, Failure> {
        unreachable!()
    }

    async fn rows(&self, _: &[TopicPartition]) -> Result<Vec<Row>, Failure> {
        unreachable!()
    }

    async fn forward(&self, _: &TopicPartition, _: Fence, _: i64, _: i64, _: &str) -> Result<bool, Failure> {
        unreachable!()
    }

    async fn record(&self, _: &EventRow) -> Result<(), Failure> {
        unreachable!()
    }

    async fn note_state(
        &self,
        _: &TopicPartition,
        _: Fence,
        _: &'static str,
        _: Option<&str>,
        _: Option<i32>,
    ) -> Result<(), Failure> {
        unreachable!()
    }
}

#[async_trait]
impl Sink<ScriptedStore> for ScriptedStore {
    const KIND: &'static str = "told";
    type Config = ();

    async fn open((): (), _: &[String], (): &mut ()) -> Result<Self, SinkError> {
        Err(Failure::fatal("opened afresh").into())
    }

    async fn open_more(&self, (): (), _: &[String], (): &mut ()) -> Result<Self, SinkError> {
        self.calls.push("open more");
        Ok(self.clone())
    }

    fn target(&self, topic: &str) -> String {
        topic.to_owned()
    }

    fn encode(&self, _: &Batch) -> Result<crate::model::batch::Encoded, SinkError> {
        std::thread::sleep(self.encoding_time);
        Ok(crate::model::batch::Encoded::default())
    }

    async fn write(&self, (): &mut (), batch: &Batch) -> Result<Written, SinkError> {
        self.calls.push("write");
        if self.looks_up_schema {
            batch.records().for_each(|record| drop(record.schema(SchemaId::Number(1))));
        }
        if self.withdraws_during_write {
            self.gate.withdraw();
        }
        Ok(Written::records(self.written))
    }
}

#[tokio::test]
async fn the_offsets_are_advanced_before_a_row_is_written() {
    let script = ScriptedStore::successful();
    let outcome = script.run().await;
    let TransactionOutcome::Committed(topic_counts) = outcome else { panic!("{outcome:?}") };
    assert_eq!(topic_counts.iter().map(|of_topic| of_topic.counts.records).sum::<usize>(), 2);
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "guard", "commit"]);
}

#[tokio::test]
async fn dead_letters_are_saved_in_the_same_transaction_as_rows() {
    let script = ScriptedStore {
        has_bad_record: true,
        policy: OnBadRecord::DeadLetter,
        ..ScriptedStore::successful()
    };
    let outcome = script.run().await;
    let TransactionOutcome::Committed(topic_counts) = outcome else { panic!("{outcome:?}") };
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "dead letters", "guard", "commit"]);
    assert_eq!((topic_counts[0].read, topic_counts[0].counts.records), (4, 2));
    assert_eq!(topic_counts[0].dead_lettered, [("check", 2)].into());

    let script =
        ScriptedStore { has_bad_record: true, policy: OnBadRecord::Skip, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    let TransactionOutcome::Committed(topic_counts) = outcome else { panic!("{outcome:?}") };
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "guard", "commit"]);
    assert_eq!(
        (topic_counts[0].read, topic_counts[0].counts.records, topic_counts[0].counts.skipped),
        (4, 2, 2)
    );
}

#[tokio::test]
async fn offset_does_not_pass_an_unsaved_bad_record() {
    let script = ScriptedStore {
        has_bad_record: true,
        policy: OnBadRecord::DeadLetter,
        saves_dead_letters: false,
        ..ScriptedStore::successful()
    };
    let outcome = script.run().await;
    assert!(
        matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::SickObject),
        "an error from the dead letter table must not be blamed on a record: {outcome:?}"
    );
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "dead letters", "rollback"]);

    let script =
        ScriptedStore { has_bad_record: true, policy: OnBadRecord::Stop, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    assert!(
        matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::Fatal),
        "the policy `stop` must never pass a bad record: {outcome:?}"
    );
    assert_eq!(script.calls.all().last(), Some(&"rollback"));
}

/// Retrying cannot make the record smaller, so it is reported with its offset and its partition stops before
/// it.
#[tokio::test]
async fn oversized_dead_letter_is_reported_and_not_inserted() {
    let script = ScriptedStore {
        has_bad_record: true,
        policy: OnBadRecord::DeadLetter,
        dead_letter_limit: 0,
        ..ScriptedStore::successful()
    };
    let outcome = script.run().await;
    let TransactionOutcome::DeadLetterTooLarge(records) = outcome else { panic!("{outcome:?}") };
    let named: Vec<_> = records.iter().map(|bad| (bad.place.partition, bad.offset)).collect();
    assert_eq!(named, [(0, 8), (1, 8)]);
    assert!(
        records[0].message.contains("it has 1 bytes, but at most 0 are allowed by a setting: raise it"),
        "{records:?}"
    );
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "rollback"]);
}

#[tokio::test]
async fn nothing_is_written_unless_every_offset_was_advanced() {
    for matched in [vec![true, false], vec![false, true], vec![true]] {
        let script = ScriptedStore { matched: matched.clone(), ..ScriptedStore::successful() };
        let outcome = script.run().await;
        assert!(
            matches!(&outcome, TransactionOutcome::NotMine(reported) if *reported == matched),
            "{outcome:?}"
        );
        assert_eq!(script.calls.all(), ["begin", "advance", "rollback"]);
    }
}

#[tokio::test]
async fn transaction_is_rolled_back_if_the_guard_fails() {
    let script = ScriptedStore { guard_passes: false, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    assert!(
        matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::Fatal),
        "{outcome:?}"
    );
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "guard", "rollback"]);
}

#[tokio::test]
async fn transaction_is_rolled_back_if_record_counts_differ() {
    for written in [1, 3] {
        let script = ScriptedStore { written, ..ScriptedStore::successful() };
        let outcome = script.run().await;
        assert!(
            matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::Fatal),
            "{outcome:?}"
        );
        assert_eq!(script.calls.all().last(), Some(&"rollback"));
    }
}

#[tokio::test]
async fn withdrawn_transaction_is_never_committed() {
    let script = ScriptedStore { withdraws_during_write: true, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    assert!(matches!(outcome, TransactionOutcome::Withdrawn), "{outcome:?}");
    assert!(!script.calls.all().contains(&"commit"), "{:?}", script.calls.all());
}

#[tokio::test]
async fn unconfirmed_commit_is_in_doubt_and_sent_only_once() {
    for commit in [CommitReply::InDoubt, CommitReply::NoResponse] {
        let script = ScriptedStore { commit, ..ScriptedStore::successful() };
        let outcome = script.run().await;
        assert!(matches!(outcome, TransactionOutcome::InDoubt(..)), "{outcome:?}");
        assert_eq!(script.calls.all(), ["begin", "advance", "write", "guard", "commit"]);
    }
}

/// The transaction has not begun, so this is not an error. The attempt connects again and reopens the sink.
#[tokio::test]
async fn closed_idle_session_is_replaced_before_the_transaction() {
    for session_is_open in [true, false] {
        let script = ScriptedStore { session_is_open, ..ScriptedStore::successful() };
        let parts: Vec<Part> = (0..2).map(|partition| part(partition, false)).collect();
        let steps = parts.iter().map(step).collect();
        let sink = OpenedSink {
            sink: erase(script.clone()),
            topics: Arc::new(["t".to_owned()].into()),
            reread: None,
            number: 0,
        };
        let attempt = script.attempt(Batch::new(parts), steps);
        let outcome = attempt.run(Some(SinkConnection { session: session(), sink })).await.outcome;
        if session_is_open {
            assert!(matches!(outcome, TransactionOutcome::Committed(_)), "{outcome:?}");
            assert_eq!(script.calls.all(), ["rested", "begin", "advance", "write", "guard", "commit"]);
        } else {
            assert_eq!(script.calls.all(), ["rested", "connect"]);
        }
    }
}

#[tokio::test]
async fn session_closed_during_encoding_counts_as_a_timeout() {
    for session_is_open in [true, false] {
        let script = ScriptedStore {
            session_is_open,
            encoding_time: crate::runtime::writer::attempt::LONG_ENCODE,
            ..ScriptedStore::successful()
        };
        let parts: Vec<Part> = (0..2).map(|partition| part(partition, false)).collect();
        let steps = parts.iter().map(step).collect();
        let sink =
            OpenedSink { sink: erase(script.clone()), topics: Arc::default(), reread: None, number: 0 };
        let mut attempt = script.attempt(Batch::new(parts), steps);
        match attempt
            .encode_and_write(&sink, session(), &crate::model::inbox::DedupePlan::default())
            .await
            .outcome
        {
            TransactionOutcome::Committed(_) => assert!(session_is_open),
            TransactionOutcome::RolledBack(failure) => {
                assert_eq!((session_is_open, failure.class), (false, Class::Timeout))
            }
            outcome => panic!("{outcome:?}"),
        }
    }
}

#[tokio::test]
async fn new_topic_extends_the_sink_unless_tables_are_reread() {
    for reread in [false, true] {
        let script = ScriptedStore::successful();
        let sink = OpenedSink {
            sink: erase(script.clone()),
            topics: Arc::new(["old".to_owned()].into()),
            reread: None,
            number: 0,
        };
        let attempt = WriteAttempt {
            reopening: if reread { Reopening::All } else { Reopening::Never },
            ..script.attempt(Batch::new(vec![part(0, false)]), Vec::new())
        };
        let connected = attempt.ensure_connected(Some(SinkConnection { session: session(), sink })).await;
        assert_eq!(script.calls.all().contains(&"open more"), !reread);
        let topics = connected.ok().map(|connection| Vec::from_iter(connection.sink.topics.iter().cloned()));
        assert_eq!(topics, (!reread).then(|| vec!["old".to_owned(), "t".to_owned()]));
    }
}

#[tokio::test]
async fn write_without_a_required_schema_is_rolled_back() {
    let script = ScriptedStore { looks_up_schema: true, ..ScriptedStore::successful() };
    assert!(matches!(script.run().await, TransactionOutcome::SchemasMissing));
    assert!(script.calls.all().ends_with(&["write", "rollback"]));
}
