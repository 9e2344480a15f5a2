//! The sinks of a process share a budget of connections, without sharing the state of their sessions.

use std::sync::Arc;

use oncesink_test_support::database::Session;
use oncesink_test_support::fleet::{Fleet, ObservedServer, record};
use oncesink_test_support::postgres::{Pooler, Schema};
use oncesink_test_support::relay::{self, Relay};
use oncesink_test_support::{Servers, eventually, free_port, url};
use tokio::sync::Semaphore;

use crate::harness::{
    Mysql, TIMEOUT, TestDatabase, TestDatabaseServer, before_trigger, command_output, on_both, on_pooler,
};

on_both!(
    #[ignore = "slow"]
    sinks_with_triggers_advance_behind_a_proxy_that_queues_connections,
    #[ignore = "slow"]
    sinks_with_user_code_take_turns_only_if_the_server_is_nearly_full,
    #[ignore = "slow"]
    more_sinks_than_connections_all_finish,
    #[ignore = "slow"]
    commits_add_few_statement_statistics,
    #[slow_on(mysql)]
    a_sink_whose_statements_hang_leaves_connections_to_the_others,
    #[ignore = "slow"]
    idle_connections_are_closed,
    #[ignore = "slow"]
    other_tables_are_written_while_one_is_locked,
    #[ignore = "slow"]
    tables_of_the_same_name_in_different_schemas_get_their_own_rows,
);
on_pooler!(
    #[ignore = "slow"]
    tables_of_the_same_name_in_different_schemas_get_their_own_rows
);

async fn fleet_in(database: &impl TestDatabase) -> Fleet<'static> {
    Fleet::new(Servers::shared().await.kafka(), database.url(), database.url()).await
}

/// Adds sinks whose tables have an audit trigger, so that their sessions are private. Returns their topics.
async fn add_audited_sinks<P: TestDatabaseServer>(
    fleet: &mut Fleet<'_>,
    sinks: usize,
    partitions: i32,
) -> Vec<String> {
    fleet.database.execute("CREATE TABLE audit (id bigint)").await;
    let topics = fleet.topics(sinks, partitions).await;
    for topic in topics.chunks(1) {
        let trigger = P::after_insert(&topic[0], &topic[0], "true", "INSERT INTO audit VALUES (NEW.id);");
        fleet.database.execute(&trigger.replace('"', "")).await;
        fleet.add_sink(topic, "");
    }
    topics
}

/// Runs eight writers behind something that has fewer sessions, until the process has found the queue.
async fn assert_writers_take_turns_in_a_queue<P: TestDatabaseServer>(mut fleet: Fleet<'_>) {
    let topics = add_audited_sinks::<P>(&mut fleet, 4, 2).await;
    let process = fleet.run().await;

    eventually(TIMEOUT, async || {
        fleet.stream(&topics, 2, 2).await;
        process.text().contains("queues new connections").then_some(())
    })
    .await;
    fleet.stream(&topics, 2, 20).await;

    let rows: i64 = fleet.counts(&topics).await.iter().sum();
    assert_eq!(fleet.database.integers("SELECT count(*) FROM audit").await, [rows]);
    assert_eq!(process.text().matches("harmless_triggers = true").count(), 1, "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sinks_with_triggers_advance_behind_a_small_session_pool() {
    let schema = Schema::make("queued").await;
    let pooler = Pooler::start_with(Servers::shared().await.postgres(), 5, "pool_mode = session", &[]).await;
    let mut fleet = fleet_in(&schema).await;
    fleet.url = pooler.url(&fleet.url);

    assert_writers_take_turns_in_a_queue::<Schema>(fleet).await;
}

async fn sinks_with_triggers_advance_behind_a_proxy_that_queues_connections<P: TestDatabaseServer>() {
    let database = P::make("queued").await;
    let mut fleet = fleet_in(&database).await;

    let server = url::address(&fleet.url).to_owned();
    let places = Arc::new(Semaphore::new(5));
    let proxy = Relay::start(free_port(), async move |mut client| {
        let _place = places.acquire().await;
        tokio::io::copy_bidirectional(&mut client, &mut relay::connect(server).await?).await.map(drop)
    });
    fleet.url = url::with_address(&fleet.url, &proxy.address());

    assert_writers_take_turns_in_a_queue::<P>(fleet).await;
}

async fn more_sinks_than_connections_all_finish<P: TestDatabase>() {
    let server = ObservedServer::start(P::KIND).await;
    let mut fleet = server.fleet(Servers::shared().await.kafka()).await;
    let topics = fleet.topics(6, 2).await;
    topics[..2].chunks(1).for_each(|topic| fleet.add_sink(topic, "connections = 4"));

    // Neither timestamp triggers nor those that are declared harmless need sessions of their own.
    let triggers = [("NEW.stamp = now()", ""), ("NEW.stamp = NULL", "table.harmless_triggers = true")];
    for (topic, (assignment, option)) in topics[2..].chunks(1).zip(triggers.into_iter().cycle()) {
        let table = &topic[0];
        fleet.database.execute(&format!("ALTER TABLE {table} ADD stamp timestamp NULL")).await;
        fleet.database.execute(&before_trigger::<P>(table, "INSERT", table, assignment)).await;
        fleet.add_sink(topic, option);
    }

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
    eventually(TIMEOUT, async || (fleet.sessions().await.len() <= 4).then_some(())).await;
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
    eventually(TIMEOUT, async || (database.waiting(group).await == 2).then_some(())).await;
    fleet.stream(healthy, 4, 8).await;
    assert_eq!(database.waiting(group).await, 2);
    // The shutdown terminates the sleeping sessions, which would otherwise stay on the shared server.
    process.terminate();
    process.wait_exit(TIMEOUT).await;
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
    command_output(fleet.command("migrate").run(TIMEOUT).await).assert_success();
    command_output(fleet.command("run").arg("--until-end").run(TIMEOUT).await).assert_success();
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
#[ignore = "slow"]
async fn postgres_session_in_which_user_code_has_run_is_not_shared() {
    const WAYS_TO_RUN_CODE: [&str; 8] = [
        "CREATE TRIGGER t AFTER INSERT ON @ EXECUTE FUNCTION on_insert()",
        "ALTER TABLE @ ADD extra int DEFAULT set_tenant()",
        "ALTER TABLE @ ADD extra text DEFAULT set_config('app.tenant', '7', true)",
        "ALTER TABLE @ ADD extra int GENERATED ALWAYS AS (set_tenant()) STORED",
        "ALTER TABLE @ ADD CHECK (set_tenant() = 7)",
        "CREATE DOMAIN tenant AS int DEFAULT set_tenant(); ALTER TABLE @ ADD extra tenant",
        "ALTER TABLE @ RENAME TO part; CREATE TABLE @ (LIKE part) PARTITION BY RANGE (id);
         ALTER TABLE @ ATTACH PARTITION part DEFAULT;
         CREATE TRIGGER t AFTER INSERT ON part FOR EACH ROW EXECUTE FUNCTION on_insert()",
        // This default is replaced while the sink runs.
        "ALTER TABLE @ ADD extra int DEFAULT 0",
    ];
    let schema = Schema::make("private").await;
    let mut fleet = fleet_in(&schema).await;
    let topics = fleet.topics(WAYS_TO_RUN_CODE.len() + 1, 1).await;
    let (reader, setters) = topics.split_at(1);
    let functions = format!(
        "CREATE FUNCTION set_tenant() RETURNS int LANGUAGE sql IMMUTABLE
             AS $$ SELECT set_config('app.tenant', '7', true)::int $$;
         CREATE FUNCTION on_insert() RETURNS trigger LANGUAGE plpgsql
             AS $$ BEGIN PERFORM set_tenant(); RETURN NULL; END $$;
         ALTER TABLE {} ADD seen text, ALTER seen SET DEFAULT coalesce(current_setting('app.tenant', true), 'unset')",
        reader[0]
    );
    schema.execute(&functions).await;
    for (table, sql) in setters.iter().zip(WAYS_TO_RUN_CODE) {
        schema.execute(&sql.replace('@', table)).await;
    }

    // There is only one connection for rows, so the reader gets it next if it may.
    topics.chunks(1).for_each(|topic| fleet.add_sink(topic, "connections = 3"));
    let process = fleet.run().await;
    let write_and_read = async |setter: &[String], case: &str| {
        fleet.stream(setter, 1, 1).await;
        fleet.stream(reader, 1, 1).await;
        assert_eq!(
            schema.texts(&format!("SELECT DISTINCT seen FROM {}", reader[0])).await,
            ["unset"],
            "{case}"
        );
    };
    for (setter, sql) in setters.chunks(1).zip(WAYS_TO_RUN_CODE) {
        write_and_read(setter, sql).await;
    }

    let last = &setters[setters.len() - 1..];
    schema.execute(&format!("ALTER TABLE {} ALTER extra SET DEFAULT set_tenant()", last[0])).await;
    write_and_read(last, "a new default").await;
    assert_eq!(process.text().matches("writers take turns").count(), 1, "{}", process.text());
}

async fn sinks_with_user_code_take_turns_only_if_the_server_is_nearly_full<P: TestDatabase>() {
    let server = ObservedServer::start(P::KIND).await;
    let mut fleet = server.fleet(Servers::shared().await.kafka()).await;
    let topics = fleet.topics(8, 2).await;
    for topic in topics.chunks(1) {
        let sql = format!("INSERT INTO {} (id) VALUES (:id)", topic[0]);
        // The first occurrence of an ignored field would need a connection for its event.
        let exclude = "exclude = ['a', 'b', 'c', 'd', 'e', 'f', 'g']";
        fleet.add_sink(topic, &format!("into_rows = 'accept'\ntable = {{ sql = '{sql}', {exclude} }}"));
    }
    let check = async || {
        let output = command_output(fleet.command("check").run(TIMEOUT).await).assert_success();
        Vec::from_iter(output.split_whitespace()).join(" ")
    };

    let process = fleet.run().await;
    fleet.stream(&topics, 2, 4).await;
    let seen = fleet.observe(fleet.stream(&topics, 2, 40)).await;
    assert!(seen.connections > 16 && seen.logins <= 4, "only short queries may log in: {seen:?}");
    assert!(check().await.contains("ok at most 24 connections per process for 8 sinks"));
    process.terminate();
    process.wait_exit(TIMEOUT).await;
    assert!(!process.text().contains("take turns"), "{}", process.text());

    let mut other_users = Vec::new();
    if P::KIND == "mysql" {
        fleet.database.execute("SET GLOBAL max_connections = 22").await;
    } else {
        for _ in 0..60 {
            other_users.push(Session::open(&fleet.url).await.expect("connecting"));
        }
    }
    assert!(check().await.contains("WARN at most 16 connections per process for 8 sinks"));
    let process = fleet.run().await;
    fleet.stream(&topics, 2, 20).await;
    assert_eq!(process.text().matches("few connections left").count(), 1, "{}", process.text());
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
#[ignore = "slow"]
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
        command_output(fleet.command("migrate").run(TIMEOUT).await).assert_success();
        let output = command_output(fleet.command("check").run(TIMEOUT).await).assert_success();
        let words = Vec::from_iter(output.split_whitespace()).join(" ");
        assert!(words.contains(&format!("{verdict} {total}; max_connections allows 97")), "{output}");
    }
}
