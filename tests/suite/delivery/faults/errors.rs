//! Tests transient server errors in a statement or at COMMIT, and errors that have no SQLSTATE.

use std::time::Duration;

use oncesink::sqlx::AssertSqlSafe;
use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::{Schema, with_address};
use oncesink_test_support::proxy::{Action, Point};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

use super::commit::behind_proxy;
use super::metric;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    original_error_is_reported_when_rollback_fails,
    #[slow_on(mysql)]
    failed_transaction_is_not_left_open,
    #[slow_on(mysql)]
    connection_errors_without_sqlstate_keep_their_message,
);

/// Adds a trigger that raises the SQLSTATE `state` the first `times` times that a row with this `note` is
/// inserted. A sequence counts the attempts, because it is not rolled back.
///
/// With `at_commit`, only COMMIT fails. The sink fires all deferred triggers before it commits, so the first
/// deferred trigger queues a second one, which raises the error.
async fn add_failing_trigger(
    pipeline: &TestPipeline,
    name: &str,
    note: &str,
    state: &str,
    times: i64,
    at_commit: bool,
) {
    let topic = &pipeline.topic;
    let raise = format!(
        "CREATE SEQUENCE {name}_tries;
         CREATE FUNCTION {name}_raise() RETURNS trigger LANGUAGE plpgsql AS $$
         BEGIN
             IF nextval('{name}_tries') <= {times} THEN RAISE EXCEPTION 'by order' USING ERRCODE = '{state}'; END IF;
             RETURN NULL;
         END $$;"
    );

    let trigger = if at_commit {
        format!(
            "CREATE TABLE {name}_late (note text);
             CREATE CONSTRAINT TRIGGER {name}_at_commit AFTER INSERT ON {name}_late
                 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION {name}_raise();
             CREATE FUNCTION {name}_hand_on() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN
                 SET CONSTRAINTS {name}_at_commit DEFERRED;
                 INSERT INTO {name}_late VALUES (NEW.note);
                 RETURN NULL;
             END $$;
             CREATE CONSTRAINT TRIGGER {name}_at_guard AFTER INSERT ON \"{topic}\"
                 DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (NEW.note = '{note}') EXECUTE FUNCTION {name}_hand_on()"
        )
    } else {
        format!(
            "CREATE TRIGGER {name} AFTER INSERT ON \"{topic}\"
                 FOR EACH ROW WHEN (NEW.note = '{note}') EXECUTE FUNCTION {name}_raise()"
        )
    };
    pipeline.schema.execute(&format!("{raise} {trigger}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn serialization_failure_retries_the_transaction() {
    let mut pipeline = TestPipeline::new("serial", 2).await;
    add_failing_trigger(&pipeline, "at_statement", "n-7", "40001", 2, false).await;
    add_failing_trigger(&pipeline, "at_commit", "n-11", "40001", 2, true).await;
    pipeline.produce(500).await;

    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    let retries = async |class: &str| {
        metric::sum(&address, "oncesink_retries_total", &[&format!("class=\"{class}\"")]).await
    };
    assert_eq!(retries("transient").await, 4.0, "{}", process.text());
    assert_eq!(retries("bad_record").await, 0.0);
    assert_eq!(
        metric::sum(&address, "oncesink_in_doubt_total", &[]).await,
        0.0,
        "an error response to COMMIT must not leave the transaction in doubt"
    );
    assert!(process.text().contains("40001"), "the log must contain the SQLSTATE: {}", process.text());
}

/// COMMIT can fail in three ways. A serialization failure is retried. A lost connection leaves the outcome
/// unknown until the sink resolves it. A unique violation would fail again, so it stops the partition.
#[tokio::test(flavor = "multi_thread")]
async fn transient_permanent_and_unknown_commit_failures_are_distinguished() {
    let (mut pipeline, proxy) = behind_proxy::<Schema>("three", 1).await;
    pipeline.sink_lines = "writers = 1".into();
    add_failing_trigger(&pipeline, "serial", "n-100", "40001", 2, true).await;
    add_failing_trigger(&pipeline, "twice", "n-700", "23505", 1_000, true).await;
    pipeline.produce(500).await;

    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    let retries = async |class: &str| {
        metric::sum(&address, "oncesink_retries_total", &[&format!("class=\"{class}\"")]).await
    };
    assert_eq!(
        (retries("transient").await, retries("bad_record").await),
        (2.0, 0.0),
        "40001 must count as transient"
    );

    proxy.arm(Point::CommitOf(pipeline.write_statement_text()), Action::CutBefore);
    pipeline.produce(100).await;
    pipeline.wait_for_all_rows().await;
    let settled = metric::sum(&address, "oncesink_in_doubt_total", &["settled=\"not_applied\""]).await;
    assert_eq!(settled, 1.0, "the transaction must be resolved as not applied");

    pipeline.produce(200).await;
    let stopped = process.wait_for_line(|line| line.text.contains("stopped: "), TIMEOUT).await;
    assert!(
        stopped.text.contains("@700 stopped: ") && stopped.text.contains("duplicate value for a unique key"),
        "{}",
        stopped.text
    );
    assert!(retries("bad_record").await > 0.0, "23505 must count as a bad record");
    assert_eq!((pipeline.schema.count(&pipeline.topic).await, pipeline.stored_offset(0).await), (700, 700));
    let distinct = format!("SELECT count(DISTINCT seq) FROM \"{}\"", pipeline.topic);
    assert_eq!(pipeline.schema.value::<i64>(&distinct).await, 700);
    assert_eq!(metric::sum(&address, "oncesink_in_doubt_total", &[]).await, 1.0);
}

/// After a failure, the sink rolls back or closes the session. It never waits inside an aborted transaction.
/// Both partitions stop at offset 60, which leaves 120 rows.
#[tokio::test(flavor = "multi_thread")]
async fn no_session_stays_in_an_aborted_transaction() {
    let mut pipeline = TestPipeline::new("aborted", 2).await;
    add_failing_trigger(&pipeline, "ill", "n-7", "40001", 12, false).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD CHECK (seq <> 60)", pipeline.topic)).await;
    pipeline.produce(100).await;

    let process = pipeline.run();

    let stuck = format!(
        "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'oncesink {}'
         AND state LIKE 'idle in transaction%' AND clock_timestamp() - state_change > INTERVAL '1 s'",
        pipeline.topic
    );
    let count_rows_and_check_sessions = async || {
        assert_eq!(pipeline.schema.value::<i64>(&stuck).await, 0, "{}", process.text());
        pipeline.schema.count(&pipeline.topic).await
    };
    eventually_within(TIMEOUT, count_rows_and_check_sessions, |rows| *rows == 120).await;
    process.wait_for_line(|line| line.text.contains("@60 stopped: "), TIMEOUT).await;

    let open = format!(
        "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'oncesink {}' AND xact_start IS NOT NULL",
        pipeline.topic
    );
    eventually_within(Duration::from_secs(10), || pipeline.schema.value::<i64>(&open), |open| *open == 0)
        .await;
}

/// This is the part of the previous test that applies to every database. Neither a rejected record nor the
/// search for it leaves a transaction open.
async fn failed_transaction_is_not_left_open<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("refused", 2).await;
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD CONSTRAINT not_sixty CHECK (seq <> 60)", pipeline.topic))
        .await;
    pipeline.produce(100).await;

    let process = pipeline.run();
    pipeline.wait_for_rows(120).await;
    process.wait_for_line(|line| line.text.contains("@60 stopped: "), TIMEOUT).await;

    let open = async || pipeline.schema.open_transactions(&pipeline.topic).await;
    eventually_within(Duration::from_secs(10), open, |open| *open == 0).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 120);
}

/// The log names the constraint violation, and not the failure of the ROLLBACK that follows it.
async fn original_error_is_reported_when_rollback_fails<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("cause", 1).await;
    pipeline
        .schema
        .execute(&format!("ALTER TABLE \"{}\" ADD CONSTRAINT not_six CHECK (seq <> 6)", pipeline.topic))
        .await;
    pipeline.produce(10).await;
    proxy.arm_times(50, Point::RollbackOf(P::writing(&pipeline.topic)), Action::CutBefore);

    let process = pipeline.run();
    let line = process.wait_for_line(|line| line.text.contains("stopped: "), TIMEOUT).await;

    assert!(line.text.contains("@6 stopped: ") && line.text.contains("not_six"), "{}", line.text);
    assert!(proxy.seen().cuts > 2, "the proxy must have cut several rollbacks");
    assert_eq!((pipeline.schema.count(&pipeline.topic).await, pipeline.stored_offset(0).await), (6, 6));
}

#[tokio::test(flavor = "multi_thread")]
async fn timed_out_statement_is_cancelled_and_retried() {
    let mut pipeline = TestPipeline::new("slow", 1).await;
    pipeline.sink_lines = "timeout = \"1 s\"".into();
    pipeline.schema
        .execute(&format!(
            "CREATE SEQUENCE tries;
             CREATE FUNCTION slow_down() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN IF nextval('tries') <= 2 THEN PERFORM pg_sleep(30); END IF; RETURN NULL; END $$;
             CREATE TRIGGER slow_down AFTER INSERT ON \"{}\" FOR EACH ROW WHEN (NEW.note = 'n-5') EXECUTE FUNCTION slow_down()",
            pipeline.topic
        ))
        .await;
    pipeline.produce(50).await;

    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    let retries = metric::sum(&address, "oncesink_retries_total", &["class=\"timeout\""]).await;
    assert_eq!(retries, 2.0, "{}", process.text());
    assert!(process.text().contains("57014"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn deadlock_with_another_transaction_loses_no_rows() {
    let mut pipeline = TestPipeline::new("deadlock", 1).await;
    // The sink's session must be the one that detects the deadlock. It checks after 700 ms, which is before
    // its lock timeout of 1 s, and late enough for the other session to be waiting too.
    pipeline.url = pipeline.url.replace("options=", "options=-c%20deadlock_timeout%3D700ms%20");
    pipeline.schema
        .execute(&format!(
            "CREATE TABLE hot (id integer PRIMARY KEY, n integer DEFAULT 0); INSERT INTO hot VALUES (1);
             CREATE FUNCTION heat() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN UPDATE hot SET n = n + 1 WHERE id = 1; RETURN NULL; END $$;
             CREATE TRIGGER heat AFTER INSERT ON \"{}\" FOR EACH ROW WHEN (NEW.seq >= 10) EXECUTE FUNCTION heat()",
            pipeline.topic
        ))
        .await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let mut other_session = pipeline.schema.connection().await;
    let mut run = async |sql: &str| {
        oncesink::sqlx::Executor::execute(&mut other_session, AssertSqlSafe(sql))
            .await
            .expect("the statement of the other transaction should succeed")
    };
    run("BEGIN; SET LOCAL deadlock_timeout = '30 s'; UPDATE hot SET n = n + 1 WHERE id = 1").await;
    pipeline.produce(10).await;

    let waiting = format!(
        "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'oncesink {}' AND wait_event_type = 'Lock'",
        pipeline.topic
    );
    eventually_within(TIMEOUT, || pipeline.schema.value::<i64>(&waiting), |waiting| *waiting > 0).await;

    // The sink has locked its offset row and waits for the row in `hot`, so this update causes a deadlock.
    run("UPDATE kafka_offsets SET updated_at = updated_at").await;
    run("COMMIT").await;
    pipeline.wait_for_all_rows().await;
    assert!(process.text().contains("rolled back, trying again"), "{}", process.text());
}

async fn connection_errors_without_sqlstate_keep_their_message<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("codeless", 1).await;
    pipeline.produce(10).await;

    // The host name does not resolve.
    let real_url = pipeline.url.clone();
    pipeline.url = with_address(&real_url, "no-such-host.invalid:5432");
    let process = pipeline.run();
    let line = process.wait_for_line(|line| line.text.contains("waiting for the database"), TIMEOUT).await;
    assert!(line.text.contains("no-such-host.invalid") && line.text.contains("lookup"), "{}", line.text);
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);

    // The server speaks a different protocol.
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    pipeline.url = with_address(&real_url, &listener.local_addr().expect("its address").to_string());
    let http_server = tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
        }
    });
    let process = pipeline.run();
    let line = process.wait_for_line(|line| line.text.contains("waiting for the database"), TIMEOUT).await;
    assert!(line.text.contains(&format!("connecting to {} at 127.0.0.1", P::NAME)), "{}", line.text);
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    http_server.abort();

    // The URL requires TLS, which the server does not offer. This is a configuration error, so the sink
    // exits.
    pipeline.url = format!("{real_url}{}", P::DEMANDS_TLS);
    let (code, lines) = pipeline.command(&["run"]).run(TIMEOUT).await;
    assert_eq!(code, 3, "{lines:?}");
    assert!(lines.iter().any(|line| line.text.contains("TLS")), "{lines:?}");

    pipeline.url = real_url;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

/// Two connection resets during COPY produce one log line, which names the error class and the operation.
#[tokio::test(flavor = "multi_thread")]
async fn connection_reset_during_copy_is_logged_once_and_retried() {
    let (mut pipeline, proxy) = behind_proxy::<Schema>("reset", 1).await;
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    proxy.arm_times(2, Point::CopyBytes(1), Action::CutBefore);
    pipeline.produce(5_000).await;
    pipeline.wait_for_all_rows().await;

    let warnings: Vec<_> =
        process.lines().into_iter().filter(|line| line.text.contains("rolled back, trying again")).collect();
    assert_eq!(warnings.len(), 1, "{}", process.text());
    assert!(
        warnings[0].text.contains("\"class\":\"transient\"") && warnings[0].text.contains("write: COPY"),
        "{}",
        warnings[0].text
    );
    assert!(process.text().contains("committing again after"));
}
