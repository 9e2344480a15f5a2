//! Tests the conformance kit itself. A correct connector and store pass, and each of six small deliberate
//! bugs fails the scenario that is meant to find it. The kit also reports declarations, skipped scenarios and
//! panics accurately.
//!
//! The tests use SQLite and need no server. To see the reports, run `cargo test -p oncesink --test suite --
//! --include-ignored --nocapture sabotage::`.

use std::sync::Arc;

use oncesink::sqlite::{Session, SessionId, Sqlite, Tx};
use oncesink::sqlx;
use oncesink::store::{Claim, EventRow, Fence, Identity, Row, Settled, Starts, Step, Store, Wanted};
use oncesink::testing::{Kit, Report, Scenario, ScenarioResult, SqlTarget, SqliteTarget, Target};
use oncesink::{
    Batch, CommitFailure, DeadLetter, Failure, Sink, SinkError, Statements, TopicPartition, Written,
    async_trait,
};
use serde::Deserialize;
use uuid::Uuid;

/// What is broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Broken {
    Nothing,
    /// The advance takes whoever comes for the owner.
    NoEpochCheck,
    /// Offsets are stored by a transaction of their own, in another file.
    OffsetElsewhere,
    /// The offset is committed, then the rows are written.
    CommitBeforeWrite,
    /// The advance does not look where the offset stands.
    UnconditionalOffset,
}

/// A transaction that can be exchanged under the connector.
struct Slot(Option<Tx>);

impl Slot {
    fn tx(&mut self) -> &mut Tx {
        self.0.as_mut().expect("an open transaction")
    }
}

/// The store for SQLite, with one thing broken.
struct Saboteur {
    rows: Sqlite,
    offsets: Sqlite,
    broken: Broken,
}

#[async_trait]
impl Store for Saboteur {
    type Session = Session;
    type SessionId = SessionId;
    type Tx = Slot;

    async fn begin(&self, session: Session, statements: Statements) -> Result<Slot, Failure> {
        Ok(Slot(Some(self.rows.begin(session, statements).await?)))
    }

    async fn advance(&self, tx: &mut Slot, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        let mut steps = steps.to_vec();
        match self.broken {
            Broken::Nothing => {}
            Broken::NoEpochCheck => {
                for step in &mut steps {
                    if let Some(row) = self.offsets.rows(std::slice::from_ref(&step.place)).await?.first() {
                        step.fence = row.fence;
                    }
                }
            }
            Broken::UnconditionalOffset => {
                for step in &mut steps {
                    if let Some(row) = self.offsets.rows(std::slice::from_ref(&step.place)).await?.first() {
                        step.interval.from = row.offset;
                    }
                }
            }
            Broken::OffsetElsewhere => {
                let session = self.offsets.connect().await?;
                let mut apart = self.offsets.begin(session, Statements::Known).await?;
                let matched = self.offsets.advance(&mut apart, &steps).await?;
                self.offsets.guard(&mut apart).await?;
                self.offsets.commit(apart).await.map_err(|_| Failure::fatal("commit"))?;
                return Ok(matched);
            }
            Broken::CommitBeforeWrite => {
                let mut first = tx.0.take().expect("an open transaction");
                let matched = self.rows.advance(&mut first, &steps).await?;
                self.rows.guard(&mut first).await?;
                let session = self.rows.commit(first).await.map_err(|_| Failure::fatal("commit"))?;
                tx.0 = Some(self.rows.begin(session, Statements::Known).await?);
                return Ok(matched);
            }
        }
        self.rows.advance(tx.tx(), &steps).await
    }

    async fn dead_letters(&self, tx: &mut Slot, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.rows.dead_letters(tx.tx(), letters).await
    }

    async fn guard(&self, tx: &mut Slot) -> Result<(), Failure> {
        self.rows.guard(tx.tx()).await
    }

    async fn commit(&self, tx: Slot) -> Result<Session, CommitFailure> {
        self.rows.commit(tx.0.expect("an open transaction")).await
    }

    async fn rollback(&self, tx: Slot) -> Option<Session> {
        self.rows.rollback(tx.0?).await
    }

    async fn connect(&self) -> Result<Session, Failure> {
        self.rows.connect().await
    }

    async fn verify(&self) -> Result<String, Failure> {
        self.offsets.verify().await
    }

    async fn take_possession(&self) -> Result<(), Failure> {
        self.offsets.take_possession().await
    }

    fn session_id(session: &Session) -> SessionId {
        session.id()
    }

    fn tx_session_id(tx: &Slot) -> SessionId {
        tx.0.as_ref().expect("an open transaction").session_id()
    }

    async fn end_session(&self, id: SessionId) -> Result<bool, Failure> {
        self.rows.end_session(id).await
    }

    async fn recorded(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        self.offsets.recorded(topics).await
    }

    async fn register(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
        self.offsets.register(identity, starts).await
    }

    async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        self.offsets.claim(identity, wanted).await
    }

    async fn claim_waiting(
        &self,
        identity: &Identity,
        wanted: &Wanted,
        end_frozen: bool,
    ) -> Result<Claim, Failure> {
        self.offsets.claim_waiting(identity, wanted, end_frozen).await
    }

    async fn locked(&self, steps: &[Step]) -> Result<Vec<TopicPartition>, Failure> {
        self.offsets.locked(steps).await
    }

    async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
        self.offsets.settle(steps, token).await
    }

    async fn rows(&self, places: &[TopicPartition]) -> Result<Vec<Row>, Failure> {
        self.offsets.rows(places).await
    }

    async fn forward(
        &self,
        place: &TopicPartition,
        fence: Fence,
        from: i64,
        to: i64,
        reason: &str,
    ) -> Result<bool, Failure> {
        self.offsets.forward(place, fence, from, to, reason).await
    }

    async fn record(&self, event: &EventRow) -> Result<(), Failure> {
        self.offsets.record(event).await
    }

    async fn note_state(
        &self,
        place: &TopicPartition,
        fence: Fence,
        state: &'static str,
        reason: Option<&str>,
        leader_epoch: Option<i32>,
    ) -> Result<(), Failure> {
        self.offsets.note_state(place, fence, state, reason, leader_epoch).await
    }
}

/// Files for the saboteur: one, or one for the rows and one for the offsets.
struct Files {
    rows: SqliteTarget,
    offsets: SqliteTarget,
    broken: Broken,
}

#[async_trait]
impl Target for Files {
    type Store = Saboteur;

    async fn fresh(&mut self) -> Result<(), Failure> {
        self.rows.fresh().await?;
        self.offsets.fresh().await
    }

    async fn store(&self, group: &str) -> Result<Saboteur, Failure> {
        let apart = self.broken == Broken::OffsetElsewhere;
        let offsets = if apart { &self.offsets } else { &self.rows };
        Ok(Saboteur {
            rows: self.rows.store(group).await?,
            offsets: offsets.store(group).await?,
            broken: self.broken,
        })
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        self.rows.rows().await
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        self.rows.dead_letters(group).await
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let apart = self.broken == Broken::OffsetElsewhere;
        let offsets = if apart { &self.offsets } else { &self.rows };
        offsets.tamper(group, place, offset).await
    }

    async fn remove(&mut self) -> Result<(), Failure> {
        self.rows.remove().await?;
        self.offsets.remove().await
    }
}

const RIGHT: u8 = 0;
const SWALLOWS: u8 = 1;
const LOSES: u8 = 2;
const PANICS: u8 = 3;

/// Numbers into a table that takes none below zero.
struct Numbers<const BUG: u8>;

#[derive(Deserialize)]
struct Number {
    n: i64,
}

#[derive(Deserialize)]
struct Nothing {}

const INSERT: &str = "INSERT INTO numbers SELECT value FROM json_each(?1)";

#[async_trait]
impl<const BUG: u8> Sink<Saboteur> for Numbers<BUG> {
    const KIND: &'static str = "numbers";
    type Config = Nothing;

    async fn open(_: Nothing, _: &[String], tx: &mut Slot) -> Result<Self, SinkError> {
        sqlx::query("SELECT 1 FROM numbers WHERE false").execute(tx.tx().sql()).await?;
        Ok(Self)
    }

    fn target(&self, _: &str) -> String {
        "numbers".to_owned()
    }

    async fn write(&self, tx: &mut Slot, batch: &Batch) -> Result<Written, SinkError> {
        let mut numbers = Vec::new();
        for record in batch.records() {
            let Number { n } = record.json()?;
            assert!(BUG != PANICS || n < i64::MAX, "cannot count that far");
            numbers.push(n);
        }
        let taken = if BUG == LOSES { numbers.len().min(32_766) } else { numbers.len() };
        let list = serde_json::json!(numbers[..taken]).to_string();
        let written = sqlx::query(INSERT).bind(list).execute(tx.tx().sql()).await;
        if BUG != SWALLOWS {
            written?;
        }
        Ok(Written::records(batch.len()))
    }
}

fn kit(broken: Broken) -> Kit<Files> {
    let file = || {
        let mut file = SqliteTarget::default();
        file.set_schema("CREATE TABLE numbers (n bigint CHECK (n >= 0))");
        file.set_rows("SELECT n FROM numbers");
        file
    };
    Kit::of(Files { rows: file(), offsets: file(), broken })
        .records(|n| format!("{{\"n\":{n}}}"))
        .bad(|n| format!("{{\"n\":-{n}}}"))
        .extremes([
            ("{\"n\":9223372036854775807}", Some("9223372036854775807")),
            ("{\"n\":0}", Some("0")),
            ("{\"n\":9223372036854775808}", None),
            ("{\"n\":-9223372036854775808}", None),
        ])
        .differs(Scenario::FrozenOwner, "one process has a SQLite file")
}

/// Runs what is broken through the scenario that is named for it, and through its neighbours.
async fn sabotaged<const BUG: u8>(broken: Broken, scenario: Scenario, says: &str) {
    let report: Report = kit(broken).run::<_, Numbers<BUG>>().await;
    println!("{broken:?}, connector's bug {BUG}: must fail in {scenario}\n{report}");
    match report.of(scenario) {
        Some(ScenarioResult::Failed(finding)) => {
            let told = finding.to_string();
            assert!(told.contains(says), "{scenario} failed, but not because of the sabotage: {told}");
        }
        other => panic!("{scenario} did not find it: {other:?}"),
    }
    assert!(!report.all_passed());
    assert!(report.left_behind.is_none(), "{:?}", report.left_behind);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn without_sabotage_everything_passes() {
    let report = kit(Broken::Nothing).run::<_, Numbers<RIGHT>>().await;
    println!("{report}");
    report.assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declaration_that_is_not_needed_fails_and_one_that_is_needed_shows_what_differs() {
    let scenarios = [Scenario::SameStepTwice, Scenario::OneBadRecord];
    let report = kit(Broken::UnconditionalOffset)
        .only(&scenarios)
        .differs(Scenario::SameStepTwice, "offsets are not compared here")
        .differs(Scenario::OneBadRecord, "nothing is bad here")
        .run::<_, Numbers<RIGHT>>()
        .await;
    println!("{report}");
    assert!(
        matches!(report.of(Scenario::SameStepTwice), Some(ScenarioResult::Declared { finding, .. }) if finding.seen == "committed")
    );
    assert!(matches!(report.of(Scenario::OneBadRecord), Some(ScenarioResult::Needless { .. })));
    assert!(!report.all_passed());
}

#[tokio::test(flavor = "multi_thread")]
async fn scenarios_that_were_left_out_are_said_and_are_no_whole_answer() {
    let report = kit(Broken::Nothing).only(&[Scenario::FirstClaim]).run::<_, Numbers<RIGHT>>().await;
    assert!(report.failed().is_empty() && report.lines[0].is_right(), "{report}");
    assert!(!report.all_passed());
    assert!(report.to_string().contains("17 scenarios were left out"), "{report}");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_wrong_with_the_target_is_said_once_and_blames_no_connector() {
    let (schema, rows) = ("CREATE TABLE numbers (n bigint)", "SELECT n FROM numbers");
    for (schema, rows, says) in [
        ("CREATE TABLE", rows, "schema: "),
        (schema, "SELECT absent FROM numbers", "the query of .rows(..): "),
    ] {
        let mut file = SqliteTarget::default();
        file.set_schema(schema);
        file.set_rows(rows);
        let target = Files { rows: file, offsets: SqliteTarget::default(), broken: Broken::Nothing };
        let report = Kit::of(target).run::<_, Numbers<RIGHT>>().await;
        println!("{report}");
        let told = report.to_string();
        assert!(told.starts_with("the kit could not start, so the connector \"numbers\" was not tested"));
        assert_eq!((told.matches(says).count(), report.lines.len()), (1, 0), "{told}");
        assert!(!report.all_passed());
    }
    let report = kit(Broken::Nothing).config("absent = [").run::<_, Numbers<RIGHT>>().await;
    assert!(report.not_begun.is_some_and(|why| why.contains(".config(..)")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connector_that_panics_has_failed_and_the_next_scenario_runs() {
    let report = kit(Broken::Nothing)
        .only(&[Scenario::Extremes, Scenario::SameStepTwice, Scenario::InDoubt])
        .run::<_, Numbers<PANICS>>()
        .await;
    println!("{report}");
    let failed = report.failed();
    assert!(
        matches!(failed.as_slice(), [(Scenario::Extremes, finding)] if finding.seen.contains("cannot count that far"))
    );
    assert_eq!(report.lines.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_scenario_with_two_owners_finds_a_missing_epoch_check() {
    let report = kit(Broken::NoEpochCheck).only(&[Scenario::TwoOwners]).run::<_, Numbers<RIGHT>>().await;
    let Some(ScenarioResult::Failed(finding)) = report.of(Scenario::TwoOwners) else { panic!("{report}") };
    assert!(finding.to_string().contains("writes after the second owner's claim"), "{finding}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sabotage_no_epoch_check() {
    let says = "when the first owner writes after the second owner's claim";
    sabotaged::<RIGHT>(Broken::NoEpochCheck, Scenario::TwoOwners, says).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sabotage_offset_elsewhere() {
    let says = "is already stored, although its rows are not";
    sabotaged::<RIGHT>(Broken::OffsetElsewhere, Scenario::RowsAndOffsetsTogether, says).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sabotage_commit_before_write() {
    let says = "dropped after advance: the next claim to return offset 2; seen: 6";
    sabotaged::<RIGHT>(Broken::CommitBeforeWrite, Scenario::DroppedTransaction, says).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sabotage_swallowed_error() {
    let says = "the record was counted as written";
    sabotaged::<SWALLOWS>(Broken::Nothing, Scenario::OneBadRecord, says).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sabotage_row_lost_at_limit() {
    let says = "37234 missing";
    sabotaged::<LOSES>(Broken::Nothing, Scenario::BatchAtLimit, says).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sabotage_unconditional_offset() {
    let says = "when a step is repeated: advance to refuse the step 0..3";
    sabotaged::<RIGHT>(Broken::UnconditionalOffset, Scenario::SameStepTwice, says).await;
}
