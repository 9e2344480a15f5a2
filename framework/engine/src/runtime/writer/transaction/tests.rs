//! Tests the order of a transaction's calls, with a store and a sink that record each call.

use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use uuid::Uuid;

use super::*;
use crate::clients::schemas::{RegistrySettings, SchemaId, Schemas};
use crate::model::batch::{Batch, Part, SliceBuilder};
use crate::model::dead_letter::DeadLetter;
use crate::model::error::Reason;
use crate::model::settings::OnBadRecord;
use crate::model::store::{
    Claim, DeadLetterLimit, EventRow, Fence, Identity, Row, Settled, Starts, Step, Wanted,
};
use crate::runtime::writer::attempt::{OpenedSink, SinkConnection};
use crate::runtime::writer::gate::CommitGate;

/// What was called, in order.
#[derive(Clone, Default)]
struct CallLog(Arc<Mutex<Vec<&'static str>>>);

impl CallLog {
    fn note(&self, call: &'static str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(call);
    }

    fn all(&self) -> Vec<&'static str> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// How the server answers COMMIT.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CommitReply {
    Done,
    InDoubt,
    Silence,
}

/// A scripted store, which also acts as the sink.
#[derive(Clone)]
struct ScriptedStore {
    calls: CallLog,
    matched: Vec<bool>,
    guarded: bool,
    commit: CommitReply,
    written: usize,
    kept: bool,
    /// How many bytes a dead letter may have.
    room: usize,
    /// Whether the last record of each partition is bad.
    bad: bool,
    policy: OnBadRecord,
    gate: Arc<CommitGate>,
    withdrawn_in_write: bool,
    /// Whether the session is still open when it is checked.
    there: bool,
    /// Whether the sink looks up a schema while it writes, and continues without it.
    looks_up: bool,
    /// How long encoding takes.
    encoding: Duration,
}

impl ScriptedStore {
    /// Returns a script in which two partitions with one record each commit successfully.
    fn successful() -> Self {
        Self {
            calls: CallLog::default(),
            matched: vec![true, true],
            guarded: true,
            commit: CommitReply::Done,
            written: 2,
            kept: true,
            room: 1,
            bad: false,
            policy: OnBadRecord::Stop,
            gate: Arc::default(),
            withdrawn_in_write: false,
            there: true,
            looks_up: false,
            encoding: Duration::ZERO,
        }
    }

    async fn run(&self) -> TransactionOutcome {
        let batch = Batch::new((0..2).map(|partition| part(partition, self.bad)).collect());
        // This test never fetches from the registry.
        Schemas::registry(RegistrySettings::new("http://registry.invalid").unwrap())
            .unwrap()
            .serve(batch.parts());
        let steps: Vec<Step> = batch.parts().iter().map(step).collect();
        let attempt = self.attempt(batch, steps);
        let (outcome, session) = transaction(&attempt, self, (), &[], &mut PhaseDurations::default()).await;
        assert!(
            session.is_none() || !matches!(outcome, TransactionOutcome::InDoubt(..)),
            "its session is used again"
        );
        outcome
    }

    fn attempt(&self, batch: Batch, steps: Vec<Step>) -> WriteAttempt<Self, Self> {
        WriteAttempt {
            store: Arc::new(self.clone()),
            config: Arc::new(|| Ok(())),
            batch,
            steps,
            gate: Arc::clone(&self.gate),
            policy: self.policy,
            inbox: None,
            reread: false,
            call_max: Duration::from_millis(200),
            next_number: 1,
            sink: None,
            took: PhaseDurations::default(),
        }
    }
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
    let (reason, sql_state, table, column) = (Reason::Check, None, None, None);
    assert!(part.set_aside(BadRecord { place, offset: 8, reason, message, sql_state, table, column }));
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
        self.calls.note("rested");
        self.there.then_some(())
    }

    async fn begin(&self, (): (), _: crate::Statements) -> Result<(), Failure> {
        self.calls.note("begin");
        Ok(())
    }

    async fn advance(&self, (): &mut (), _: &[Step]) -> Result<Vec<bool>, Failure> {
        self.calls.note("advance");
        Ok(self.matched.clone())
    }

    async fn dead_letters(&self, (): &mut (), letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.calls.note("dead letters");
        let saved: Vec<_> = letters.iter().map(|letter| (letter.offset(), letter.value())).collect();
        assert_eq!(saved, [(8, Some(&b"w"[..])); 2]);
        if self.kept { Ok(()) } else { Err(Failure::new(Class::BadRecord, "check constraint violated")) }
    }

    fn letter_room(&self, (): &()) -> Option<DeadLetterLimit> {
        Some(DeadLetterLimit { bytes: self.room, limit: "a setting: raise it" })
    }

    async fn guard(&self, (): &mut ()) -> Result<(), Failure> {
        self.calls.note("guard");
        if self.guarded { Ok(()) } else { Err(Failure::fatal("the connector swallowed an error")) }
    }

    async fn commit(&self, (): ()) -> Result<(), CommitFailure> {
        self.calls.note("commit");
        match self.commit {
            CommitReply::Done => Ok(()),
            CommitReply::InDoubt => Err(CommitFailure::InDoubt(Failure::new(Class::Transient, "lost"))),
            CommitReply::Silence => std::future::pending().await,
        }
    }

    async fn rollback(&self, (): ()) -> Option<()> {
        self.calls.note("rollback");
        Some(())
    }

    fn session_id((): &()) {}

    fn tx_session_id((): &()) {}

    async fn end_session(&self, (): ()) -> Result<bool, Failure> {
        Ok(true)
    }

    async fn connect(&self) -> Result<(), Failure> {
        self.calls.note("connect");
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
        self.calls.note("open more");
        Ok(self.clone())
    }

    fn target(&self, topic: &str) -> String {
        topic.to_owned()
    }

    fn encode(&self, _: &Batch) -> Result<crate::model::batch::Encoded, SinkError> {
        std::thread::sleep(self.encoding);
        Ok(crate::model::batch::Encoded::default())
    }

    async fn write(&self, (): &mut (), batch: &Batch) -> Result<Written, SinkError> {
        self.calls.note("write");
        if self.looks_up {
            batch.records().for_each(|record| drop(record.schema(SchemaId::Number(1))));
        }
        if self.withdrawn_in_write {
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
async fn dead_letters_are_kept_between_the_rows_and_the_guard_in_the_same_transaction() {
    let script = ScriptedStore { bad: true, policy: OnBadRecord::DeadLetter, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    let TransactionOutcome::Committed(topic_counts) = outcome else { panic!("{outcome:?}") };
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "dead letters", "guard", "commit"]);
    assert_eq!((topic_counts[0].read, topic_counts[0].counts.records), (4, 2));
    assert_eq!(topic_counts[0].dead_lettered, [("check", 2)].into());

    let script = ScriptedStore { bad: true, policy: OnBadRecord::Skip, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    let TransactionOutcome::Committed(topic_counts) = outcome else { panic!("{outcome:?}") };
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "guard", "commit"]);
    assert_eq!(
        (topic_counts[0].read, topic_counts[0].counts.records, topic_counts[0].counts.skipped),
        (4, 2, 2)
    );
}

#[tokio::test]
async fn a_bad_record_is_not_passed_over_unless_it_is_kept() {
    let script = ScriptedStore {
        bad: true,
        policy: OnBadRecord::DeadLetter,
        kept: false,
        ..ScriptedStore::successful()
    };
    let outcome = script.run().await;
    assert!(
        matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::SickObject),
        "the refusal of our own table is no fault of a record: {outcome:?}"
    );
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "dead letters", "rollback"]);

    let script = ScriptedStore { bad: true, policy: OnBadRecord::Stop, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    assert!(
        matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::Fatal),
        "nothing is set aside under policy stop: {outcome:?}"
    );
    assert_eq!(script.calls.all().last(), Some(&"rollback"));
}

/// Retrying cannot make the record smaller, so it is reported with its offset and its partition stops before
/// it.
#[tokio::test]
async fn a_dead_letter_that_no_table_could_take_is_named_and_not_tried() {
    let script =
        ScriptedStore { bad: true, policy: OnBadRecord::DeadLetter, room: 0, ..ScriptedStore::successful() };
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
async fn nothing_is_written_unless_every_offset_moved() {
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
async fn a_transaction_that_the_guard_refuses_is_never_committed() {
    let script = ScriptedStore { guarded: false, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    assert!(
        matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::Fatal),
        "{outcome:?}"
    );
    assert_eq!(script.calls.all(), ["begin", "advance", "write", "guard", "rollback"]);
}

#[tokio::test]
async fn books_that_do_not_balance_are_not_committed() {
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
async fn a_transaction_that_was_withdrawn_is_never_committed() {
    let script = ScriptedStore { withdrawn_in_write: true, ..ScriptedStore::successful() };
    let outcome = script.run().await;
    assert!(matches!(outcome, TransactionOutcome::Withdrawn), "{outcome:?}");
    assert!(!script.calls.all().contains(&"commit"), "{:?}", script.calls.all());
}

#[tokio::test]
async fn a_commit_without_a_clear_answer_is_in_doubt_and_sent_once() {
    for commit in [CommitReply::InDoubt, CommitReply::Silence] {
        let script = ScriptedStore { commit, ..ScriptedStore::successful() };
        let outcome = script.run().await;
        assert!(matches!(outcome, TransactionOutcome::InDoubt(..)), "{outcome:?}");
        assert_eq!(script.calls.all(), ["begin", "advance", "write", "guard", "commit"]);
    }
}

/// The transaction has not begun, so this is not an error. The attempt connects again and reopens the sink.
#[tokio::test]
async fn a_session_that_its_server_closed_while_it_rested_is_replaced_before_the_transaction() {
    for there in [true, false] {
        let script = ScriptedStore { there, ..ScriptedStore::successful() };
        let parts: Vec<Part> = (0..2).map(|partition| part(partition, false)).collect();
        let steps = parts.iter().map(step).collect();
        let sink = OpenedSink {
            sink: Arc::new(script.clone()),
            topics: Arc::new(["t".to_owned()].into()),
            number: 0,
            kind: "script",
        };
        let attempt = script.attempt(Batch::new(parts), steps);
        let (_, _, outcome) = attempt.run(Some(SinkConnection { session: (), sink })).await;
        if there {
            assert!(matches!(outcome, TransactionOutcome::Committed(_)), "{outcome:?}");
            assert_eq!(script.calls.all(), ["rested", "begin", "advance", "write", "guard", "commit"]);
        } else {
            assert_eq!(script.calls.all(), ["rested", "connect"]);
        }
    }
}

#[tokio::test]
async fn a_batch_whose_session_was_closed_while_it_was_encoded_is_out_of_time() {
    for there in [true, false] {
        let script = ScriptedStore {
            there,
            encoding: crate::runtime::writer::attempt::LONG_ENCODE,
            ..ScriptedStore::successful()
        };
        let parts: Vec<Part> = (0..2).map(|partition| part(partition, false)).collect();
        let steps = parts.iter().map(step).collect();
        let sink =
            OpenedSink { sink: Arc::new(script.clone()), topics: Arc::default(), number: 0, kind: "script" };
        let mut attempt = script.attempt(Batch::new(parts), steps);
        match attempt.encode_and_write(&sink, (), &crate::model::inbox::DedupePlan::default()).await.0 {
            TransactionOutcome::Committed(_) => assert!(there),
            TransactionOutcome::RolledBack(failure) => {
                assert_eq!((there, failure.class), (false, Class::Timeout))
            }
            outcome => panic!("{outcome:?}"),
        }
    }
}

#[tokio::test]
async fn a_new_topic_opens_a_successor_of_the_sink_unless_its_tables_are_to_be_read_again() {
    for reread in [false, true] {
        let script = ScriptedStore::successful();
        let sink = OpenedSink {
            sink: Arc::new(script.clone()),
            topics: Arc::new(["old".to_owned()].into()),
            number: 0,
            kind: "script",
        };
        let attempt = WriteAttempt { reread, ..script.attempt(Batch::new(vec![part(0, false)]), Vec::new()) };
        let connected = attempt.connected(Some(SinkConnection { session: (), sink })).await;
        assert_eq!(script.calls.all().contains(&"open more"), !reread);
        let topics = connected.ok().map(|connection| Vec::from_iter(connection.sink.topics.iter().cloned()));
        assert_eq!(topics, (!reread).then(|| vec!["old".to_owned(), "t".to_owned()]));
    }
}

#[tokio::test]
async fn what_a_sink_wrote_without_its_schema_is_rolled_back() {
    let script = ScriptedStore { looks_up: true, ..ScriptedStore::successful() };
    assert!(matches!(script.run().await, TransactionOutcome::SchemasMissing));
    assert!(script.calls.all().ends_with(&["write", "rollback"]));
}
