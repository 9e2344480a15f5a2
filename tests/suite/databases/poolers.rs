//! The effects of sharing a PgBouncer pool in transaction mode with other clients. Tests in
//! `delivery::faults` and `delivery::rebalance` also run through the pooler, as `pooler::*`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use oncesink::sqlx::postgres::PgConnectOptions;
use oncesink::sqlx::{ConnectOptions, Executor, PgConnection, Row};
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::Pooler;

use crate::harness::{Pooled, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, command_output};

/// The pool is small enough that every client uses every session.
const SESSIONS: u32 = 4;

/// Returns a pipeline with a dedicated pooler.
async fn pipeline(stem: &str, sessions: u32) -> (TestPipeline<Pooled>, Pooler) {
    let pooler = Pooler::start(Servers::shared().await.postgres(), sessions).await;
    let mut pipeline = TestPipeline::<Pooled>::create(stem, 2).await;
    pipeline.url = pooler.url(pipeline.schema.schema.url());
    pipeline.target_options = ", pooler = true".into();
    (pipeline, pooler)
}

/// Connects another client to the same pool. It uses the same account and database, and sets no parameters.
async fn connect_other_client(pooler: &Pooler) -> PgConnection {
    let options: PgConnectOptions =
        pooler.url(Servers::shared().await.postgres().url()).parse().expect("a URL");
    options.extra_float_digits(None).connect().await.expect("connecting through the pooler")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_undeclared_pooler_is_detected_whatever_its_settings() {
    const IGNORE: &str = "ignore_startup_parameters = extra_float_digits, options";
    let postgres = Servers::shared().await.postgres();
    let mut pipeline = TestPipeline::new("pooler_detected", 1).await;
    for settings in [
        String::new(),
        IGNORE.to_owned(),
        format!("{IGNORE}\nserver_reset_query_always = 1\nserver_round_robin = 1"),
        format!("{IGNORE}\npool_mode = session"),
    ] {
        let pooler = Pooler::start_with(postgres, 10, &settings, &[]).await;
        pipeline.url = pooler.url(pipeline.schema.url());
        pipeline.produce(10).await;
        let checked = command_output(pipeline.command(&["check"]).run(TIMEOUT).await).assert_success();
        assert!(checked.contains("through a pooler"), "{settings}: {checked}");
        pipeline.run_until_end().await;
        pipeline.assert_exactly_once().await;
    }

    let pooler = Pooler::start_with(postgres, 10, "pool_mode = statement", &[]).await;
    pipeline.url = pooler.url(pipeline.schema.url());
    command_output(pipeline.command(&["run"]).run(TIMEOUT).await)
        .assert_failure(3, "set the pooler's pool_mode to transaction");
}

/// Selects the session state that the next client would inherit, and the ID of the backend.
const SESSION_STATE: &str = "
    SELECT concat_ws(' ', current_setting('search_path'), current_setting('lock_timeout'), current_setting('statement_timeout'),
                     current_setting('idle_in_transaction_session_timeout'), current_setting('synchronous_commit'), current_setting('role'),
                     'name:', current_setting('application_name'),
                     'statements:', (SELECT count(*) FROM pg_prepared_statements),
                     'tables:', (SELECT count(*) FROM pg_class WHERE relnamespace = pg_my_temp_schema()),
                     'locks:', (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid())),
           pg_backend_pid()";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_sink_leaves_no_session_state_for_other_clients_of_the_pool() {
    let (mut pipeline, pooler) = pipeline("pooler_leaves", SESSIONS).await;
    // Without a pooler, a large upsert would use a temporary table.
    pipeline.sink_lines = "writers = 1\ntable = { mode = \"upsert\", key = [\"partition_id\", \"seq\"], key_from = \"value\", delete = \"none\" }".into();
    let topic = &pipeline.topic;
    let backends = "INSERT INTO backends VALUES (pg_backend_pid());";
    let trigger = Pooled::after_insert("note", topic, "NEW.seq % 500 = 0", backends);
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE backends (pid integer); {trigger};
             CREATE UNIQUE INDEX ON \"{topic}\" (partition_id, seq)"
        ))
        .await;
    let initial_state: String = connect_other_client(&pooler)
        .await
        .fetch_one(SESSION_STATE)
        .await
        .expect("reading the session state")
        .get(0);
    assert!(initial_state.ends_with("name:  statements: 0 tables: 0 locks: 0"), "{initial_state}");

    let stop = Arc::new(AtomicBool::new(false));
    let mut others = Vec::new();
    for _ in 0..2 {
        let mut connection = connect_other_client(&pooler).await;
        let stop = Arc::clone(&stop);
        others.push(tokio::spawn(async move {
            let mut seen = BTreeSet::new();
            while !stop.load(Ordering::Relaxed) {
                let row = connection.fetch_one(SESSION_STATE).await.expect("reading the session state");
                seen.insert((row.get::<String, _>(0), row.get::<i32, _>(1)));
            }
            seen
        }));
    }

    let process = pipeline.run();
    for _ in 0..5 {
        pipeline.produce(3_000).await;
        pipeline.wait_for_all_rows().await;
    }
    process.kill9();
    let process = pipeline.run();
    pipeline.produce(1_000).await;
    pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);

    stop.store(true, Ordering::Relaxed);
    let mut shared = 0;
    let sink_backends: BTreeSet<i32> =
        pipeline.schema.schema.column("SELECT DISTINCT pid FROM backends").await.into_iter().collect();
    for other in others {
        for (session, pid) in other.await.expect("the other client") {
            assert_eq!(session, initial_state, "session {pid}");
            shared += i32::from(sink_backends.contains(&pid));
        }
    }
    assert!(shared > 0, "no session was used by both");
}

/// Statements with which other clients leave state behind in the sessions of a pool.
const LEFTOVER_STATE: [&str; 6] = [
    "SET search_path = nowhere",
    "SET synchronous_commit = off",
    "SET default_transaction_read_only = on",
    "SET lock_timeout = 1",
    "SET TimeZone = 'Asia/Tokyo'",
    "PREPARE sqlx_s_1 AS SELECT 1",
];

#[tokio::test(flavor = "multi_thread")]
async fn session_state_left_by_other_clients_does_not_affect_the_sink() {
    let (mut pipeline, pooler) = pipeline("pooler_finds", SESSIONS).await;
    // Hold all sessions at once, so that the state of each one is changed.
    let mut others = Vec::new();
    for _ in 0..SESSIONS {
        let mut connection = connect_other_client(&pooler).await;
        connection.execute("BEGIN").await.expect("a session of the pool");
        others.push(connection);
    }
    for connection in &mut others {
        for statement in LEFTOVER_STATE {
            connection.execute(statement).await.expect("changing the session state");
        }
        connection.execute("COMMIT").await.expect("committing");
    }

    pipeline.produce(500).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    pipeline.produce(3_000).await;
    pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    assert!(!process.text().contains("rolled back"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn killing_the_pooler_under_load_loses_no_rows() {
    let (mut pipeline, pooler) = pipeline("pooler_killed", 20).await;
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(500).await;
    let process = pipeline.run();

    for _ in 0..4 {
        pipeline.produce(1_500).await;
        pipeline.wait_for_rows(pipeline.expected_rows() - 2_000).await;
        pooler.kill9();
        pooler.restart().await;
    }

    pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}
