//! A handler that ends its transaction skips and repeats no record, on an adapter and on our own driver.

use oncesink::handler::{Consumer, HandlerDatabase};
use oncesink_test_support::kafka::Record;

use self::Outcome::{Applied, DeadLetter, NeedsReset, Stopped};
use crate::adapter::{Adapter, SqlxMysql, SqlxPostgres, on};
use crate::fixture::{Calls, DUPLICATE, Fixture, apply, in_time, record, wait_for_problem};
use crate::own_driver::{mysql, on_drivers, postgres};

/// What becomes of the faulty record.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    Applied,
    DeadLetter,
    /// The partition stops at the record, of which nothing is stored.
    Stopped,
    /// Rows may have been stored without their offsets.
    NeedsReset,
}

const STRAY: &str = "INSERT INTO applied VALUES (100)";

const CONFLICT: &str = "DO $$ BEGIN RAISE serialization_failure; END $$";
const SLOW_FAILURE: &str = "abandon: SELECT pg_sleep(0.3); SELECT 1 / 0";

const PROCEDURES: &str = "
    CREATE PROCEDURE commits() BEGIN START TRANSACTION; INSERT INTO applied VALUES (100); COMMIT; END;
    CREATE PROCEDURE creates() CREATE TABLE IF NOT EXISTS other (id int);
    CREATE PROCEDURE rolls_back() ROLLBACK;
    CREATE PROCEDURE logs() BEGIN
        DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; INSERT INTO applied VALUES (100); COMMIT; RESIGNAL; END;
        INSERT INTO accounts VALUES (0, 0);
    END";

/// Returns the steps of each faulty handler, with their outcome.
fn faults(is_mysql: bool, is_own_driver: bool) -> Vec<(&'static [&'static str], Outcome)> {
    if !is_mysql {
        return vec![
            (&["BEGIN; INSERT INTO applied VALUES (100); COMMIT"], Stopped),
            (&["ignore: COMMIT", STRAY], NeedsReset),
            (&["ROLLBACK", STRAY], NeedsReset),
            (&["ROLLBACK; BEGIN"], NeedsReset),
            // The call for the first record could have ended the transaction just as well.
            (&["ROLLBACK", "fail: reject"], NeedsReset),
            (&["ROLLBACK", DUPLICATE], NeedsReset),
            (&["ignore: COMMIT", "fail: reject"], NeedsReset),
            (&["CLOSE ALL"], Applied),
        ];
    }

    // Only our own driver sees a statement before it is sent.
    let obvious = if is_own_driver { Stopped } else { NeedsReset };
    vec![
        (&["COMMIT", DUPLICATE], obvious),
        (&["CREATE TABLE other (id int)"], obvious),
        (&["LOCK TABLES accounts WRITE"], obvious),
        (&["ROLLBACK; SET autocommit = 1", STRAY], obvious),
        (&["ROLLBACK", STRAY], Stopped),
        (&["CALL rolls_back()", STRAY], Stopped),
        (&["CALL commits()"], NeedsReset),
        (&["CALL commits()", "fail: reject"], NeedsReset),
        (&["CALL creates()"], NeedsReset),
        // Only an adapter's session is read-only after the rollback.
        (&["CALL logs()"], if is_own_driver { NeedsReset } else { Stopped }),
        (&["CREATE TEMPORARY TABLE brief (id int); DROP TEMPORARY TABLE brief"], Applied),
    ]
}

/// Returns the steps of handlers that fail on Postgres without ending their transaction, with their outcome.
fn ordinary_failures() -> Vec<(&'static [&'static str], Outcome)> {
    vec![
        (&["fail: reject"], DeadLetter),
        (&["fail: panic"], Stopped),
        (&[DUPLICATE], DeadLetter),
        (&["SELEC 1"], Stopped),
        (&["ROLLBACK TO SAVEPOINT absent"], Stopped),
        (&["ignore: SELECT 1 / 0", "fail: reject"], DeadLetter),
        (&["nested: SELECT 1 / 0"], DeadLetter),
        (&["ignore nested: SELECT 1 / 0"], Applied),
        (&["ignore nested: SELECT 1 / 0", "fail: reject"], DeadLetter),
        // These leave an error unread.
        (&[SLOW_FAILURE, "fail: reject"], DeadLetter),
        (&["cancel: commit", "fail: reject"], DeadLetter),
    ]
}

async fn new_fixture<A: Adapter>() -> Fixture<A> {
    let fixture = Fixture::new(1).await;
    if A::IS_MYSQL {
        fixture.database.execute(PROCEDURES).await;
    }
    fixture
}

/// Handles three records, of which the second has these steps, and then restarts the consumer.
async fn assert_outcome<A: Adapter, D: HandlerDatabase>(
    fixture: &Fixture<A>,
    consumer: Consumer<D, Calls>,
    steps: &[&str],
    expected: Outcome,
) {
    let faulty = record(0, &[&[&*apply(1)], steps].concat());
    fixture.kafka.produce(&fixture.topic, [record(0, &[&apply(0)]), faulty, record(0, &[&apply(2)])]).await;
    let consumer = consumer.dead_letters();

    let ended = in_time(consumer.run_to_end()).await;

    let stored = fixture.lines("SELECT last_offset, state, state_reason FROM kafka_offsets").await.concat();
    let applied = fixture.applied().await;
    let found = format!("{steps:?}: {ended:?}, {stored}, {applied:?}");
    assert_eq!(ended.is_ok(), matches!(expected, Applied | DeadLetter), "{found}");
    assert_eq!(fixture.dead_letters().await.len(), usize::from(expected == DeadLetter), "{found}");

    match expected {
        Applied => assert_eq!(applied, [0, 1, 2], "{found}"),
        DeadLetter => assert_eq!(applied, [0, 2], "{found}"),
        Stopped => assert!(applied == [0] && stored.starts_with("1 stopped"), "{found}"),
        NeedsReset => {
            let stopped_at =
                |offset| stored.starts_with(&format!("{offset} paused custom code may have committed"));
            assert!(stopped_at(0) || stopped_at(1) && applied.contains(&0), "{found}");
            assert!(applied.windows(2).all(|pair| pair[0] != pair[1]), "{found}");

            in_time(consumer.run_to_end()).await.unwrap_err();
            assert_eq!(fixture.applied().await, applied, "{found}");
        }
    }
}

on!(a_faulty_handler_skips_and_repeats_no_record: all, uncoded_mysql);
async fn a_faulty_handler_skips_and_repeats_no_record<A: Adapter>() {
    for (steps, expected) in faults(A::IS_MYSQL, false) {
        let fixture = new_fixture::<A>().await;
        assert_outcome(&fixture, fixture.consumer().await, steps, expected).await;
    }
}

on!(an_ended_transaction_is_found_without_error_codes: uncoded_postgres);
async fn an_ended_transaction_is_found_without_error_codes<A: Adapter>() {
    for (steps, expected) in faults(false, false).into_iter().filter(|(_, outcome)| *outcome == NeedsReset) {
        let fixture = new_fixture::<A>().await;
        assert_outcome(&fixture, fixture.consumer().await, steps, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_faulty_handler_skips_and_repeats_no_record_on_our_own_postgres_driver() {
    for (steps, expected) in faults(false, true) {
        let fixture = new_fixture::<SqlxPostgres>().await;
        assert_outcome(&fixture, postgres::consumer(&fixture), steps, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_faulty_handler_skips_and_repeats_no_record_on_our_own_mysql_driver() {
    for (steps, expected) in faults(true, true) {
        let fixture = new_fixture::<SqlxMysql>().await;
        assert_outcome(&fixture, mysql::consumer(&fixture), steps, expected).await;
    }
}

on_drivers!(an_ordinary_failure_needs_no_reset: own_postgres, sqlx_postgres, sea_orm_postgres);
async fn an_ordinary_failure_needs_no_reset<A: Adapter, D: HandlerDatabase>(
    consumer: impl AsyncFn(&Fixture<A>) -> Consumer<D, Calls>,
) {
    for (steps, expected) in ordinary_failures() {
        let fixture = new_fixture::<A>().await;
        assert_outcome(&fixture, consumer(&fixture).await, steps, expected).await;
    }
}

on!(a_rejection_needs_no_reset_without_error_codes: uncoded_postgres);
async fn a_rejection_needs_no_reset_without_error_codes<A: Adapter>() {
    for (steps, expected) in ordinary_failures() {
        if steps.last() == Some(&"fail: reject") {
            let fixture = new_fixture::<A>().await;
            assert_outcome(&fixture, fixture.consumer().await, steps, expected).await;
        }
    }
}

on_drivers!(the_first_call_can_roll_back_and_reject: own_postgres, sqlx_postgres, sea_orm_postgres);
async fn the_first_call_can_roll_back_and_reject<A: Adapter, D: HandlerDatabase>(
    consumer: impl AsyncFn(&Fixture<A>) -> Consumer<D, Calls>,
) {
    let fixture = new_fixture::<A>().await;
    fixture.send(0, &[&apply(0), "ROLLBACK", "fail: reject"]).await;
    fixture.send_numbers(0, 1..3).await;

    in_time(consumer(&fixture).await.dead_letters().run_to_end()).await.unwrap();

    assert_eq!(fixture.applied().await, [1, 2]);
    assert_eq!(fixture.dead_letters().await, ["0 rejected:refused"]);
}

on_drivers!(a_cancelled_begin_affects_only_its_own_record: own_postgres, sqlx_postgres);
async fn a_cancelled_begin_affects_only_its_own_record<A: Adapter, D: HandlerDatabase>(
    consumer: impl AsyncFn(&Fixture<A>) -> Consumer<D, Calls>,
) {
    let fixture = new_fixture::<A>().await;

    assert_outcome(&fixture, consumer(&fixture).await, &["cancel: begin", STRAY], NeedsReset).await;

    assert!(!fixture.applied().await.contains(&2));
}

on!(a_rollback_is_found_when_a_dead_letter_follows_it: sqlx_mysql, sea_orm_mysql);
async fn a_rollback_is_found_when_a_dead_letter_follows_it<A: Adapter>() {
    let fixture = new_fixture::<A>().await;
    let records = [record(0, &["ROLLBACK"]), Record::to(0).value("not JSON")];
    fixture.kafka.produce(&fixture.topic, records).await;

    in_time(fixture.consumer().await.dead_letters().run_to_end()).await.unwrap_err();

    assert_eq!(fixture.lines("SELECT last_offset, state FROM kafka_offsets").await, ["0 stopped"]);
}

on_drivers!(a_later_failure_does_not_hide_a_rollback: own_postgres, sqlx_postgres, sea_orm_postgres);
async fn a_later_failure_does_not_hide_a_rollback<A: Adapter, D: HandlerDatabase>(
    consumer: impl AsyncFn(&Fixture<A>) -> Consumer<D, Calls>,
) {
    for (ending, failure) in [
        ("ROLLBACK", "fail: reject"),
        ("ROLLBACK", "fail: panic"),
        ("ROLLBACK", CONFLICT),
        ("ROLLBACK", "nested: SELECT 1"),
        ("cancel: begin", DUPLICATE),
    ] {
        let fixture = new_fixture::<A>().await;
        let records = [record(0, &[ending]), record(0, &[&apply(1)]), record(0, &[failure])];
        fixture.kafka.produce(&fixture.topic, records).await;

        in_time(consumer(&fixture).await.dead_letters().run_to_end()).await.unwrap_err();

        let stored = fixture.lines("SELECT last_offset, state FROM kafka_offsets").await;
        assert_eq!(stored, ["0 paused"], "{ending}, {failure}");
        assert!(fixture.applied().await.len() <= 1, "{ending}, {failure}");
    }
}

on!(a_commit_after_closing_all_cursors_stops_the_partition: sqlx_postgres);
async fn a_commit_after_closing_all_cursors_stops_the_partition<A: Adapter>() {
    let fixture = new_fixture::<A>().await;
    fixture.send(0, &["CLOSE ALL; COMMIT", DUPLICATE]).await;
    fixture.send_numbers(0, 1..3).await;
    let consumer = fixture.consumer().await.dead_letters();

    let reported = async { drop(wait_for_problem(&consumer.health(), "may have committed rows").await) };
    consumer.run_until(reported).await.unwrap();

    assert_eq!(fixture.lines("SELECT state FROM kafka_offsets").await, ["paused"]);
}

/// On MariaDB, reading an Aria table rules out further savepoints.
#[tokio::test(flavor = "multi_thread")]
async fn a_handler_can_reject_after_reading_a_table_without_transactions_on_mysql() {
    let fixture = new_fixture::<SqlxMysql>().await;
    let is_mariadb = fixture.lines("SELECT VERSION()").await.concat().contains("MariaDB");
    let engine = if is_mariadb { "Aria" } else { "MyISAM" };
    fixture.database.execute(&format!("CREATE TABLE rates ENGINE = {engine} SELECT 1 AS id")).await;

    assert_outcome(
        &fixture,
        mysql::consumer(&fixture),
        &["SELECT id FROM rates", "fail: reject"],
        DeadLetter,
    )
    .await;
}

on!(a_replay_that_commits_by_itself_is_not_repeated: sqlx_postgres, sqlx_mysql);
async fn a_replay_that_commits_by_itself_is_not_repeated<A: Adapter>() {
    let fixture = new_fixture::<A>().await;
    let end = if A::IS_MYSQL { [STRAY, "COMMIT"] } else { ["ROLLBACK", STRAY] };
    fixture.send(0, &[DUPLICATE, end[0], end[1]]).await;
    let consumer = fixture.consumer().await.dead_letters();
    in_time(consumer.run_to_end()).await.unwrap();

    for _ in 0..2 {
        fixture.database.execute("DELETE FROM accounts").await;
        let report = consumer.replay(&Default::default(), Default::default()).await;
        assert!(!report.is_ok_and(|report| report.replayed > 0));
    }

    assert_eq!(fixture.applied().await, [100]);
    assert_eq!(fixture.dead_letters().await, ["0 unique"]);
    assert_eq!(fixture.lines("SELECT last_offset, state FROM kafka_offsets").await, ["1 paused"]);
}
