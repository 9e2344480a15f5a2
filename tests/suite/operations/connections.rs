//! The sinks of a process share a budget of connections, without sharing the state of their sessions.

use oncesink_test_support::fleet::{Fleet, ObservedServer, record};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::{Servers, eventually};

use crate::harness::{Mysql, PATIENCE, TestDatabase, TestDatabaseServer, ended, on_both, on_pooler};

on_both!(
    #[slow_on(mysql)]
    more_sinks_than_connections_all_finish,
    #[slow_on(mysql)]
    commits_add_few_statement_statistics,
    #[slow_on(mysql)]
    a_sink_whose_statements_hang_leaves_connections_to_the_others,
    #[ignore = "slow"]
    idle_connections_are_closed,
    #[ignore = "slow"]
    other_tables_are_written_while_one_is_locked,
    tables_of_the_same_name_in_different_schemas_get_their_own_rows,
);
on_pooler!(tables_of_the_same_name_in_different_schemas_get_their_own_rows);

async fn fleet_in(database: &impl TestDatabase) -> Fleet<'static> {
    Fleet::new(Servers::shared().await.kafka(), database.url(), database.url()).await
}

async fn more_sinks_than_connections_all_finish<P: TestDatabase>() {
    let server = ObservedServer::start(P::KIND).await;
    let mut fleet = server.fleet(Servers::shared().await.kafka()).await;
    let topics = fleet.topics(6, 2).await;
    topics.chunks(1).for_each(|topic| fleet.add_sink(topic, "connections = 4"));
    let _process = fleet.run().await;
    fleet.stream(&topics, 2, 2).await;
    let seen = fleet.observe(fleet.stream(&topics, 2, 40)).await;
    assert!(seen.connections <= 4, "{seen:?}");
    assert!(seen.logins <= 4, "the connections are reused: {seen:?}");
}

async fn idle_connections_are_closed<P: TestDatabase>() {
    let server = ObservedServer::start(P::KIND).await;
    let mut fleet = server.fleet(Servers::shared().await.kafka()).await;
    let topics = fleet.topics(1, 20).await;
    fleet.add_sink(&topics, "writers = 20");
    let process = fleet.run().await;
    fleet.stream(&topics, 20, 20).await;
    assert!(fleet.observe(fleet.stream(&topics, 20, 40)).await.connections >= 20, "each writer has its own");
    eventually(PATIENCE, async || (fleet.sessions().await.len() <= 4).then_some(())).await;
    fleet.stream(&topics, 20, 20).await;
    assert!(!process.text().contains("trying again"), "{}", process.text());
}

async fn commits_add_few_statement_statistics<P: TestDatabase>() {
    let server = ObservedServer::start(P::KIND).await;
    let uniform: fn(u64) -> String = |id| format!(r#"{{"id":{id},"a":1}}"#);
    let value = if P::KIND == "postgres" { record } else { uniform };
    let new = server.fleet(Servers::shared().await.kafka()).await.new_statements(100, value).await;
    assert!(new <= 30, "{new} new entries");
}

async fn other_tables_are_written_while_one_is_locked<P: TestDatabase>() {
    // The lock is released only after the other tables are complete.
    fleet_in(&P::make("locked").await).await.staleness_beside_a_lock(5).await;
}

async fn a_sink_whose_statements_hang_leaves_connections_to_the_others<P: TestDatabaseServer>() {
    let database = P::make("hang").await;
    let mut fleet = fleet_in(&database).await;
    let topics = fleet.topics(2, 4).await;
    let (hanging, healthy) = topics.split_at(1);
    let group = &hanging[0];
    database.execute(&P::after_insert("hang", group, "true", &P::wait(400))).await;
    fleet.add_sink(
        hanging,
        &format!("group = {group:?}\nwriters = 4\nconnections = 5\ntimeout = \"10 min\"\ndrain = \"1 s\""),
    );
    fleet.add_sink(healthy, "");
    let process = fleet.run().await;
    fleet.stream(healthy, 4, 4).await;
    Servers::shared().await.kafka().fill(group, 4, 4, record).await;
    eventually(PATIENCE, async || (database.waiting(group).await == 2).then_some(())).await;
    fleet.stream(healthy, 4, 8).await;
    assert_eq!(database.waiting(group).await, 2);
    // The shutdown terminates the sleeping sessions, which would otherwise stay on the shared server.
    process.terminate();
    process.wait_exit(PATIENCE).await;
}

async fn tables_of_the_same_name_in_different_schemas_get_their_own_rows<P: TestDatabase>() {
    let kafka = Servers::shared().await.kafka();
    let databases = [P::make("first").await, P::make("second").await];
    let mut fleet = fleet_in(&databases[0]).await;
    for (database, number) in databases.iter().zip(0..) {
        database.url().clone_into(&mut fleet.url);
        for table in ["orders", "refunds"] {
            database.execute(&format!("CREATE TABLE {table} (id bigint)")).await;
            let topic = kafka.topic("schemas", 2).await;
            kafka.fill(&topic, 2, 20, move |id| format!(r#"{{"id":{}}}"#, number * 100 + id)).await;
            fleet.add_sink(&[topic], &format!("connections = 3\nbatch.rows = 2\ntable.table = {table:?}"));
        }
    }
    ended(fleet.command("migrate").run(PATIENCE).await).done();
    ended(fleet.command("run").arg("--until-end").run(PATIENCE).await).done();
    for (database, number) in databases.iter().zip(0..) {
        let expected = Vec::from_iter((0..20).map(|id| (number * 100 + id).to_string()));
        for table in ["orders", "refunds"] {
            assert_eq!(
                database.texts(&format!("SELECT concat(id, '') FROM {table} ORDER BY id")).await,
                expected
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_postgres_session_is_reset_before_another_sink_gets_it() {
    let schema = Schema::make("reset").await;
    let mut fleet = fleet_in(&schema).await;
    let topics = fleet.topics(2, 1).await;
    let [dirty, clean] = [&topics[0], &topics[1]];
    let triggers = format!(
        "CREATE FUNCTION leave_state() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
             CREATE TEMPORARY TABLE IF NOT EXISTS {clean} (id bigint);
             PERFORM set_config('app.tenant', 'dirty', false), pg_advisory_lock(pg_backend_pid());
             NEW.a := pg_backend_pid(); RETURN NEW; END $$;
         CREATE FUNCTION show_state() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
             NEW.b := concat(current_setting('application_name'), current_setting('app.tenant', true), to_regclass('pg_temp.{clean}'),
                 (SELECT max(locktype) FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory'));
             NEW.a := pg_backend_pid(); RETURN NEW; END $$;
         CREATE TRIGGER state BEFORE INSERT ON {dirty} FOR EACH ROW EXECUTE FUNCTION leave_state();
         CREATE TRIGGER state BEFORE INSERT ON {clean} FOR EACH ROW EXECUTE FUNCTION show_state()"
    );
    schema.execute(&triggers).await;
    topics
        .chunks(1)
        .for_each(|topic| fleet.add_sink(topic, &format!("connections = 3\ngroup = {:?}", topic[0])));
    let _process = fleet.run().await;
    for topic in topics.chunks(1).cycle().take(4) {
        fleet.stream(topic, 1, 1).await;
    }
    assert_eq!(schema.texts(&format!("SELECT DISTINCT b FROM {clean}")).await, [format!("oncesink {clean}")]);
    assert!(schema.count(&format!("{dirty} JOIN {clean} USING (a)")).await > 0, "they have shared a session");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mysql_session_in_which_a_trigger_has_run_is_not_shared() {
    let database = Mysql::make("private").await;
    let mut fleet = fleet_in(&database).await;
    let topics = fleet.topics(2, 1).await;
    for (topic, assignment) in
        topics.chunks(1).zip(["@tenant = 'dirty'", "NEW.b = COALESCE(@tenant, 'clean')"])
    {
        let table = &topic[0];
        database
            .execute(&format!(
                "CREATE TRIGGER {table} BEFORE INSERT ON {table} FOR EACH ROW SET {assignment}"
            ))
            .await;
        fleet.add_sink(topic, "connections = 3");
    }
    let _process = fleet.run().await;
    for topic in topics.chunks(1).cycle().take(4) {
        fleet.stream(topic, 1, 1).await;
    }
    assert_eq!(database.texts(&format!("SELECT DISTINCT b FROM {}", topics[1])).await, ["clean"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_compares_the_total_with_the_limit_of_the_server() {
    let server = ObservedServer::start("postgres").await;
    let mut fleet = server.fleet(Servers::shared().await.kafka()).await;
    let topics = fleet.topics(3, 1).await;
    let steps = [
        (
            "writers = 50\nmemory = \"256 MiB\"",
            "ok",
            "at most 66 connections per process for 1 sink (usually up to 54)",
        ),
        (
            "writers = 50\nmemory = \"256 MiB\"",
            "WARN",
            "at most 116 connections per process for 2 sinks (usually up to 104)",
        ),
        (
            "connections = 12",
            "ok",
            "at most 12 connections per process for 3 sinks, so only 8 writers can run at a time",
        ),
    ];
    for (topic, (option, verdict, total)) in topics.chunks(1).zip(steps) {
        fleet.add_sink(topic, option);
        ended(fleet.command("migrate").run(PATIENCE).await).done();
        let output = ended(fleet.command("check").run(PATIENCE).await).done();
        let words = Vec::from_iter(output.split_whitespace()).join(" ");
        assert!(words.contains(&format!("{verdict} {total}; max_connections allows 97")), "{output}");
    }
}
