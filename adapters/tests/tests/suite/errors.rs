//! The errors of a handler mean the same as on oncesink's own driver, also if the handler hides them.

use oncesink::testing::HandlerOutcome::{Applied, Rejected};
use oncesink_test_support::eventually_within;

use crate::adapter::{Adapter, on};
use crate::fixture::{CREDIT_0, DUPLICATE, Fixture, TIMEOUT, apply, in_time, wait_for_problem};

on!(errors_of_the_driver_are_classified: all);
async fn errors_of_the_driver_are_classified<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let mut test = fixture.consumer().await.test().await.unwrap();
    let mut send = async |steps: &[&str]| {
        let record = serde_json::to_string(steps).unwrap();
        test.send(&fixture.topic, record).await.map_err(|error| error.to_string())
    };

    assert_eq!(send(&[&apply(1), DUPLICATE]).await, Ok(Rejected("unique")));
    assert_eq!(send(&[&apply(2), &format!("nested: {DUPLICATE}")]).await, Ok(Rejected("unique")));
    assert_eq!(send(&[&apply(3), "fail: no row"]).await, Ok(Rejected("foreign_key")));
    assert_eq!(send(&[&apply(4), "fail: reject"]).await, Ok(Rejected("rejected:refused")));
    assert_eq!(send(&[&format!("ignore nested: {DUPLICATE}"), &apply(5)]).await, Ok(Applied));
    assert!(send(&[&apply(6), "SELEC 1"]).await.unwrap_err().contains("invalid statement"));
    if A::IS_MYSQL {
        assert!(send(&["bind once: SELECT ?, ?"]).await.unwrap_err().contains("call bind"));
    }

    assert_eq!(fixture.applied().await, [5]);
}

on!(an_ignored_error_stops_the_partition_at_its_record: all, uncoded_mysql);
async fn an_ignored_error_stops_the_partition_at_its_record<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    fixture.send_numbers(0, 0..3).await;
    fixture.send(0, &[&apply(3), &format!("ignore: {DUPLICATE}")]).await;
    fixture.send_numbers(0, 4..6).await;

    in_time(fixture.consumer().await.dead_letters().run_to_end()).await.unwrap_err();

    let stored = fixture.lines("SELECT last_offset, state, state_reason FROM kafka_offsets").await.concat();
    assert!(stored.starts_with("3 stopped") && stored.contains("nested transaction"), "{stored}");
    assert_eq!(fixture.applied().await, [0, 1, 2]);
    assert!(fixture.dead_letters().await.is_empty());
}

on!(an_error_without_a_code_makes_its_record_wait: uncoded_postgres, uncoded_mysql);
async fn an_error_without_a_code_makes_its_record_wait<A: Adapter>() {
    let fixture = Fixture::<A>::new(2).await;
    fixture.send(0, &[&apply(0), DUPLICATE]).await;
    fixture.send(1, &[&apply(1), &format!("ignore: {DUPLICATE}")]).await;
    let consumer = fixture.consumer().await.dead_letters();

    // The server's message may quote the record, so no problem of either partition may contain it.
    let server_message = if A::IS_MYSQL { "Duplicate entry" } else { "duplicate key value" };

    let steps = async {
        for expected in ["reported no code", if A::IS_MYSQL { "not returned" } else { "continued" }] {
            let problems = wait_for_problem(&consumer.health(), expected).await;
            assert!(!problems.contains(server_message), "{problems}");
        }
        assert!(fixture.applied().await.is_empty());

        fixture.send(0, &[&apply(2)]).await;
        fixture.database.execute("DELETE FROM accounts").await;
        eventually_within(TIMEOUT, || fixture.applied(), |applied| !applied.is_empty()).await;
    };
    consumer.run_until(steps).await.unwrap();

    assert!(fixture.dead_letters().await.is_empty());
}

on!(a_write_that_cannot_be_rolled_back_is_not_repeated: sqlx_mysql, sea_orm_mysql);
async fn a_write_that_cannot_be_rolled_back_is_not_repeated<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    fixture.database.execute("CREATE TABLE log (id int) ENGINE = MyISAM").await;
    fixture.send(0, &["INSERT INTO log VALUES (1)", DUPLICATE]).await;

    let consumer = fixture.consumer().await.dead_letters();

    let reported = async { drop(wait_for_problem(&consumer.health(), "table without transactions").await) };
    consumer.run_until(reported).await.unwrap();

    assert_eq!(fixture.database.integers("SELECT count(*) FROM log").await, [1]);
}

on!(a_rejection_because_of_a_lock_is_retried: all, uncoded_mysql);
async fn a_rejection_because_of_a_lock_is_retried<A: Adapter>() {
    hide_a_lock_timeout::<A>("or reject").await;
}

on!(an_ignored_lock_timeout_is_retried: sqlx_mysql, sea_orm_mysql, uncoded_mysql);
async fn an_ignored_lock_timeout_is_retried<A: Adapter>() {
    hide_a_lock_timeout::<A>("ignore").await;
    hide_a_lock_timeout::<A>("ignore nested").await;
}

async fn hide_a_lock_timeout<A: Adapter>(how: &str) {
    let fixture = Fixture::<A>::new(1).await;
    fixture.send(0, &[&apply(0), &format!("{how}: {CREDIT_0}")]).await;
    let mut other = fixture.session().await;
    other.execute(&format!("BEGIN; {CREDIT_0}")).await.unwrap();

    let consumer = fixture.consumer().await.dead_letters();
    let steps = async {
        eventually_within(TIMEOUT, || async { fixture.calls() }, |calls| *calls > 1).await;
        other.execute("ROLLBACK").await.unwrap();
        fixture.wait_for_applied([0]).await;
    };
    consumer.run_until(steps).await.unwrap();

    assert_eq!(fixture.database.integers("SELECT cents FROM accounts WHERE id = 0").await, [1], "{how}");
    assert!(fixture.dead_letters().await.is_empty(), "{how}");
}

on!(a_rejection_after_an_error_that_is_not_about_data_does_not_count: sqlx_mysql, sea_orm_mysql, uncoded_mysql);
async fn a_rejection_after_an_error_that_is_not_about_data_does_not_count<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let mut other = fixture.session().await;
    other.execute("BEGIN; UPDATE accounts SET cents = 1 WHERE id = 1").await.unwrap();
    let mut test = fixture.consumer().await.test().await.unwrap();
    let mut send = async |steps: &[&str]| {
        let record = serde_json::to_string(steps).unwrap();
        test.send(&fixture.topic, record).await.map_err(|error| error.to_string())
    };

    for sql in ["DELETE FROM absent", "SELECT id FROM accounts WHERE id = 1 FOR UPDATE NOWAIT"] {
        let error = send(&[&format!("or reject: {sql}")]).await.unwrap_err();
        assert!(error.contains("not about its data"), "{error}");
    }

    let warning = "SELECT CAST('x' AS SIGNED), INET_ATON('x') FROM accounts WHERE id = 0";
    assert_eq!(send(&[&format!("or reject: {DUPLICATE}")]).await, Ok(Rejected("rejected:refused")));
    assert_eq!(send(&[warning, "fail: reject"]).await, Ok(Rejected("rejected:refused")));
}

on!(a_slow_call_can_recover_from_an_expected_error: sqlx_mysql);
async fn a_slow_call_can_recover_from_an_expected_error<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    fixture.send(0, &[&format!("ignore nested: {DUPLICATE}"), "DO SLEEP(1.2)", &apply(0)]).await;

    in_time(fixture.consumer().await.run_to_end()).await.unwrap();

    assert_eq!(fixture.applied().await, [0]);
    assert_eq!(fixture.calls(), 2);
}
