//! Tests the conformance kit itself. A correct connector and store pass, and each of six small deliberate
//! bugs fails the scenario that is meant to find it. The kit also reports declarations, skipped scenarios and
//! panics accurately.
//!
//! The tests use SQLite and need no server. To see the reports, run `cargo test --test framework_suite --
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

/// The deliberate bug of a [`FaultyStore`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StoreBug {
    None,
    /// `advance` accepts any caller as the owner of the partition.
    NoEpochCheck,
    /// Offsets are stored by a separate transaction, in another file.
    OffsetElsewhere,
    /// The offset is committed before the rows are written.
    CommitBeforeWrite,
    /// `advance` does not compare the stored offset with the expected one.
    UnconditionalOffset,
}

/// Holds a transaction that the store can replace without the connector noticing.
struct ReplaceableTx(Option<Tx>);

impl ReplaceableTx {
    fn tx(&mut self) -> &mut Tx {
        self.0.as_mut().expect("an open transaction")
    }
}

/// The SQLite store with at most one deliberate bug.
struct FaultyStore {
    rows: Sqlite,
    offsets: Sqlite,
    bug: StoreBug,
}

#[async_trait]
impl Store for FaultyStore {
    type Session = Session;
    type SessionId = SessionId;
    type Tx = ReplaceableTx;

    async fn begin(&self, session: Session, statements: Statements) -> Result<ReplaceableTx, Failure> {
        Ok(ReplaceableTx(Some(self.rows.begin(session, statements).await?)))
    }

    async fn advance(&self, tx: &mut ReplaceableTx, steps: &[Step]) -> Result<Vec<bool>, Failure> {
        let mut steps = steps.to_vec();
        match self.bug {
            StoreBug::None => {}
            StoreBug::NoEpochCheck => {
                for step in &mut steps {
                    if let Some(row) = self.offsets.rows(std::slice::from_ref(&step.place)).await?.first() {
                        step.fence = row.fence;
                    }
                }
            }
            StoreBug::UnconditionalOffset => {
                for step in &mut steps {
                    if let Some(row) = self.offsets.rows(std::slice::from_ref(&step.place)).await?.first() {
                        step.interval.from = row.offset;
                    }
                }
            }
            StoreBug::OffsetElsewhere => {
                let session = self.offsets.connect().await?;
                let mut offsets_tx = self.offsets.begin(session, Statements::Known).await?;
                let matched = self.offsets.advance(&mut offsets_tx, &steps).await?;
                self.offsets.guard(&mut offsets_tx).await?;
                self.offsets.commit(offsets_tx).await.map_err(|_| Failure::fatal("commit"))?;
                return Ok(matched);
            }
            StoreBug::CommitBeforeWrite => {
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

    async fn dead_letters(&self, tx: &mut ReplaceableTx, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        self.rows.dead_letters(tx.tx(), letters).await
    }

    async fn guard(&self, tx: &mut ReplaceableTx) -> Result<(), Failure> {
        self.rows.guard(tx.tx()).await
    }

    async fn commit(&self, tx: ReplaceableTx) -> Result<Session, CommitFailure> {
        self.rows.commit(tx.0.expect("an open transaction")).await
    }

    async fn rollback(&self, tx: ReplaceableTx) -> Option<Session> {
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

    fn tx_session_id(tx: &ReplaceableTx) -> SessionId {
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

/// The target for a [`FaultyStore`]. The offsets are in the same file as the rows, unless the bug is
/// [`StoreBug::OffsetElsewhere`].
struct FaultyTarget {
    rows: SqliteTarget,
    offsets: SqliteTarget,
    bug: StoreBug,
}

#[async_trait]
impl Target for FaultyTarget {
    type Store = FaultyStore;

    async fn fresh(&mut self) -> Result<(), Failure> {
        self.rows.fresh().await?;
        self.offsets.fresh().await
    }

    async fn store(&self, group: &str) -> Result<FaultyStore, Failure> {
        let is_separate = self.bug == StoreBug::OffsetElsewhere;
        let offsets = if is_separate { &self.offsets } else { &self.rows };
        Ok(FaultyStore {
            rows: self.rows.store(group).await?,
            offsets: offsets.store(group).await?,
            bug: self.bug,
        })
    }

    async fn rows(&self) -> Result<Vec<String>, Failure> {
        self.rows.rows().await
    }

    async fn dead_letters(&self, group: &str) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        self.rows.dead_letters(group).await
    }

    async fn tamper(&self, group: &str, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let is_separate = self.bug == StoreBug::OffsetElsewhere;
        let offsets = if is_separate { &self.offsets } else { &self.rows };
        offsets.tamper(group, place, offset).await
    }

    async fn remove(&mut self) -> Result<(), Failure> {
        self.rows.remove().await?;
        self.offsets.remove().await
    }
}

// These are the values for the `BUG` parameter of `Numbers`.
const NO_BUG: u8 = 0;
const IGNORES_ERRORS: u8 = 1;
const LOSES_ROWS: u8 = 2;
const PANICS: u8 = 3;

/// A connector that writes numbers into a table that rejects negative ones. `BUG` selects its deliberate bug.
struct Numbers<const BUG: u8>;

#[derive(Deserialize)]
struct Number {
    n: i64,
}

#[derive(Deserialize)]
struct EmptyConfig {}

const INSERT: &str = "INSERT INTO numbers SELECT value FROM json_each(?1)";

#[async_trait]
impl<const BUG: u8> Sink<FaultyStore> for Numbers<BUG> {
    const KIND: &'static str = "numbers";
    type Config = EmptyConfig;

    async fn open(_: EmptyConfig, _: &[String], tx: &mut ReplaceableTx) -> Result<Self, SinkError> {
        sqlx::query("SELECT 1 FROM numbers WHERE false").execute(tx.tx().sql()).await?;
        Ok(Self)
    }

    fn target(&self, _: &str) -> String {
        "numbers".to_owned()
    }

    async fn write(&self, tx: &mut ReplaceableTx, batch: &Batch) -> Result<Written, SinkError> {
        let mut numbers = Vec::new();
        for record in batch.records() {
            let Number { n } = record.json()?;
            assert!(BUG != PANICS || n < i64::MAX, "cannot count that far");
            numbers.push(n);
        }
        // The bug drops the rows beyond SQLite's limit of 32,766 parameters for one statement.
        let count = if BUG == LOSES_ROWS { numbers.len().min(32_766) } else { numbers.len() };
        let list = serde_json::json!(numbers[..count]).to_string();
        let written = sqlx::query(INSERT).bind(list).execute(tx.tx().sql()).await;
        if BUG != IGNORES_ERRORS {
            written?;
        }

        Ok(Written::records(batch.len()))
    }
}

fn kit(bug: StoreBug) -> Kit<FaultyTarget> {
    let file = || {
        let mut file = SqliteTarget::default();
        file.set_schema("CREATE TABLE numbers (n bigint CHECK (n >= 0))");
        file.set_rows("SELECT n FROM numbers");
        file
    };
    Kit::of(FaultyTarget { rows: file(), offsets: file(), bug })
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

/// Runs all scenarios with the given bugs, and asserts that `scenario` fails with a finding that contains
/// `expected`.
async fn assert_bug_is_found<const BUG: u8>(bug: StoreBug, scenario: Scenario, expected: &str) {
    let report: Report = kit(bug).run::<_, Numbers<BUG>>().await;
    println!("{bug:?}, connector's bug {BUG}: must fail in {scenario}\n{report}");

    match report.of(scenario) {
        Some(ScenarioResult::Failed(finding)) => {
            let text = finding.to_string();
            assert!(
                text.contains(expected),
                "{scenario} failed, but not because of the deliberate bug: {text}"
            );
        }
        other => panic!("{scenario} did not find the bug: {other:?}"),
    }
    assert!(!report.all_passed());
    assert!(report.left_behind.is_none(), "{:?}", report.left_behind);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn correct_store_and_connector_pass_every_scenario() {
    let report = kit(StoreBug::None).run::<_, Numbers<NO_BUG>>().await;
    println!("{report}");

    report.assert_all_passed();
}

/// `differs` declares that a scenario is expected to fail. The store's bug breaks only the first of the two
/// scenarios, so the second declaration is needless and fails the run.
#[tokio::test(flavor = "multi_thread")]
async fn declared_difference_is_accepted_only_if_scenario_fails() {
    let scenarios = [Scenario::SameStepTwice, Scenario::OneBadRecord];
    let report = kit(StoreBug::UnconditionalOffset)
        .only(&scenarios)
        .differs(Scenario::SameStepTwice, "offsets are not compared here")
        .differs(Scenario::OneBadRecord, "nothing is bad here")
        .run::<_, Numbers<NO_BUG>>()
        .await;
    println!("{report}");

    assert!(
        matches!(report.of(Scenario::SameStepTwice), Some(ScenarioResult::Declared { finding, .. }) if finding.seen == "committed")
    );
    assert!(matches!(report.of(Scenario::OneBadRecord), Some(ScenarioResult::Needless { .. })));
    assert!(!report.all_passed());
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_scenarios_are_reported_and_prevent_a_pass() {
    let report = kit(StoreBug::None).only(&[Scenario::FirstClaim]).run::<_, Numbers<NO_BUG>>().await;

    assert!(report.failed().is_empty() && report.lines[0].is_right(), "{report}");
    assert!(!report.all_passed());
    assert!(report.to_string().contains("17 scenarios were left out"), "{report}");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_target_is_reported_once_without_blaming_the_connector() {
    let schema = "CREATE TABLE numbers (n bigint)";
    let rows = "SELECT n FROM numbers";
    for (schema, rows, expected) in [
        ("CREATE TABLE", rows, "schema: "),
        (schema, "SELECT absent FROM numbers", "the query of .rows(..): "),
    ] {
        let mut file = SqliteTarget::default();
        file.set_schema(schema);
        file.set_rows(rows);
        let target = FaultyTarget { rows: file, offsets: SqliteTarget::default(), bug: StoreBug::None };

        let report = Kit::of(target).run::<_, Numbers<NO_BUG>>().await;
        println!("{report}");

        let text = report.to_string();
        assert!(text.starts_with("the kit could not start, so the connector \"numbers\" was not tested"));
        assert_eq!((text.matches(expected).count(), report.lines.len()), (1, 0), "{text}");
        assert!(!report.all_passed());
    }

    let report = kit(StoreBug::None).config("absent = [").run::<_, Numbers<NO_BUG>>().await;
    assert!(report.not_begun.is_some_and(|reason| reason.contains(".config(..)")));
}

/// The message is that of a running sink, because the kit supervises the calls in the same way.
#[tokio::test(flavor = "multi_thread")]
async fn connector_panic_fails_only_the_current_scenario() {
    let report = kit(StoreBug::None)
        .only(&[Scenario::Extremes, Scenario::SameStepTwice, Scenario::InDoubt])
        .run::<_, Numbers<PANICS>>()
        .await;
    println!("{report}");

    let failed = report.failed();
    assert!(
        matches!(failed.as_slice(), [(Scenario::Extremes, finding)] if finding.seen.contains(r#"the connector "numbers" panicked"#))
    );
    assert_eq!(report.lines.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_scenario_with_two_owners_finds_a_missing_epoch_check() {
    let report = kit(StoreBug::NoEpochCheck).only(&[Scenario::TwoOwners]).run::<_, Numbers<NO_BUG>>().await;

    let Some(ScenarioResult::Failed(finding)) = report.of(Scenario::TwoOwners) else { panic!("{report}") };
    assert!(finding.to_string().contains("writes after the second owner's claim"), "{finding}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kit_finds_missing_epoch_check() {
    let expected = "when the first owner writes after the second owner's claim";
    assert_bug_is_found::<NO_BUG>(StoreBug::NoEpochCheck, Scenario::TwoOwners, expected).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kit_finds_offset_stored_in_separate_transaction() {
    let expected = "is already stored, although its rows are not";
    assert_bug_is_found::<NO_BUG>(StoreBug::OffsetElsewhere, Scenario::RowsAndOffsetsTogether, expected)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kit_finds_offset_committed_before_rows() {
    let expected = "dropped after advance: the next claim to return offset 2; seen: 6";
    assert_bug_is_found::<NO_BUG>(StoreBug::CommitBeforeWrite, Scenario::DroppedTransaction, expected).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kit_finds_ignored_database_error() {
    let expected = "the record was counted as written";
    assert_bug_is_found::<IGNORES_ERRORS>(StoreBug::None, Scenario::OneBadRecord, expected).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kit_finds_rows_lost_at_parameter_limit() {
    let expected = "37234 missing";
    assert_bug_is_found::<LOSES_ROWS>(StoreBug::None, Scenario::BatchAtLimit, expected).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn kit_finds_unconditional_offset_update() {
    let expected = "when a step is repeated: advance to refuse the step 0..3";
    assert_bug_is_found::<NO_BUG>(StoreBug::UnconditionalOffset, Scenario::SameStepTwice, expected).await;
}
