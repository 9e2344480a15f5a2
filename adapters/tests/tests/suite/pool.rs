//! The consumer shares the application's pool without harming it, and refuses one that it cannot use safely.

use oncesink::handler::Consumer;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::{Pooler, PostgresServer};
use oncesink_test_support::{Servers, unique, url};

use crate::adapter::{Adapter, on};
use crate::fixture::{DUPLICATE, Fixture, apply, in_time, new_database, record, run_steps, wait_for_problem};

/// Describes the session of a pool's only connection.
async fn describe_session<A: Adapter>(application: &A) -> Vec<String> {
    let query = if A::IS_MYSQL {
        "SELECT CAST(CONCAT_WS(' ', CONNECTION_ID(), @@autocommit, @@wait_timeout, @@net_write_timeout,
                @@innodb_lock_wait_timeout, @@lock_wait_timeout, @@time_zone, @@sql_mode, RELEASE_ALL_LOCKS(),
                @@completion_type, @oncesink_result, @oncesink_start_Com_commit, @oncesink_autocommit) AS CHAR) AS value"
    } else {
        "SELECT concat(pg_backend_pid(), ' ', txid_current_if_assigned(), ' ', name, ' ', setting) AS value
         FROM pg_settings
         UNION ALL SELECT 'lock' FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory'"
    };

    let mut tx = application.begin().await.unwrap();
    let described = A::query(&mut tx, query, &[]).await.unwrap();
    A::release(tx).await.unwrap();
    described
}

on!(a_connection_returns_as_the_application_left_it: all);
async fn a_connection_returns_as_the_application_left_it<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;

    // The check for existing rows closes its connection, but only the first start makes that check.
    fixture.kafka.produce(&fixture.topic, [record(0, &[]).key("first")]).await;
    in_time(fixture.consumer().await.option("dedupe", "key").run_to_end()).await.unwrap();

    let (driver, application) = A::connect(&fixture.url, 1).await;
    let (settings, zone) = if A::IS_MYSQL {
        (
            "SET SESSION wait_timeout = 1234, innodb_lock_wait_timeout = 77, time_zone = '+05:00'",
            "@@time_zone",
        )
    } else {
        ("SET lock_timeout = '77s'; SET TIME ZONE 'Etc/GMT-5'", "current_setting('timezone')")
    };
    let mut tx = application.begin().await.unwrap();
    A::execute(&mut tx, settings).await.unwrap();
    A::release(tx).await.unwrap();
    let before = describe_session(&application).await;

    fixture.database.execute("CREATE TABLE zones (name text)").await;
    let store_zone = format!("INSERT INTO zones VALUES ({zone})");
    let records = (0..).zip([DUPLICATE, "fail: reject", &store_zone]);
    let records = records.map(|(id, last)| record(0, &[&apply(id), last]).key(id.to_string()));
    fixture.kafka.produce(&fixture.topic, Vec::from_iter(records)).await;
    let consumer = fixture.consumer_with(driver).dead_letters().option("dedupe", "key");
    in_time(consumer.run_to_end()).await.unwrap();

    assert_eq!(fixture.applied().await, [2]);
    assert_eq!(describe_session(&application).await, before);
    assert_eq!(
        fixture.lines("SELECT name FROM zones").await,
        [if A::IS_MYSQL { "+05:00" } else { "Etc/GMT-5" }]
    );
    if A::IS_MYSQL {
        let age = "SELECT ABS(TIMESTAMPDIFF(HOUR, MAX(seen_at), UTC_TIMESTAMP())) FROM oncesink_seen";
        assert_eq!(fixture.lines(age).await, ["0"], "our own tables are in UTC");
    }
}

on!(the_consumer_waits_for_an_exhausted_pool_and_says_so: all);
async fn the_consumer_waits_for_an_exhausted_pool_and_says_so<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let (driver, application) = A::connect(&fixture.url, 1).await;
    let consumer = fixture.consumer_with(driver).dead_letters();

    let steps = async {
        fixture.send_numbers(0, 0..5).await;
        fixture.wait_for_applied(0..5).await;

        // An idle consumer holds no connection.
        let only_connection = in_time(application.begin()).await.unwrap();
        fixture.send_numbers(0, 5..10).await;
        wait_for_problem(&consumer.health(), "the application's pool: no connection").await;

        A::release(only_connection).await.unwrap();
        fixture.wait_for_applied(0..10).await;
    };
    consumer.run_until(steps).await.unwrap();

    assert!(fixture.dead_letters().await.is_empty());
}

async fn refusal<A: Adapter>(fixture: &Fixture<A>, pool_url: &str) -> String {
    fixture.send_numbers(0, 0..1).await;
    let (driver, _) = A::connect(pool_url, 1).await;

    let ended = in_time(fixture.consumer_with(driver).run_until(std::future::pending())).await;

    assert_eq!(fixture.calls(), 0);
    ended.unwrap_err().to_string()
}

on!(a_pool_of_another_database_is_refused: all);
async fn a_pool_of_another_database_is_refused<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let other = if A::IS_MYSQL {
        new_database(true).await
    } else {
        let name = unique("other");
        fixture.database.execute(&format!("CREATE DATABASE {name}")).await;
        url::with_database(&fixture.url, &name)
    };

    let refusal = refusal(&fixture, &other).await;
    assert!(refusal.contains("lead to different databases: \""), "{refusal}");
}

on!(a_pool_of_another_postgres_server_is_refused: sqlx_postgres);
async fn a_pool_of_another_postgres_server_is_refused<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let server = PostgresServer::start().await;

    let refusal = refusal(&fixture, server.url()).await;
    assert!(refusal.contains("different servers"), "{refusal}");
}

on!(a_pool_of_another_mysql_server_is_refused: sqlx_mysql);
async fn a_pool_of_another_mysql_server_is_refused<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let server = MysqlServer::start().await;

    let refusal = refusal(&fixture, server.database("other").await.url()).await;
    assert!(refusal.contains("different servers"), "{refusal}");
}

on!(a_pool_of_another_kind_of_database_is_refused: sea_orm_postgres);
async fn a_pool_of_another_kind_of_database_is_refused<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;

    let refusal = refusal(&fixture, &new_database(true).await).await;
    assert!(refusal.contains("pool is for MySql"), "{refusal}");
}

/// Returns a driver for Postgres whose connections all have this setting, including any that replace others.
async fn driver_with<A: Adapter>(fixture: &Fixture<A>, setting: &str, value: &str) -> A {
    // The URL ends with the parameter `options`.
    A::connect(&format!("{}%20-c%20{setting}%3D{value}", fixture.url), 1).await.0
}

on!(a_privilege_that_only_the_pool_lacks_is_reported: sqlx_postgres, uncoded_postgres);
async fn a_privilege_that_only_the_pool_lacks_is_reported<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    in_time(fixture.consumer().await.run_to_end()).await.unwrap();
    fixture.send_numbers(0, 0..1).await;
    let driver = driver_with(&fixture, "role", "pg_monitor").await;
    let consumer = fixture.consumer_with(driver).option("into_rows", "accept");

    let reported = async { drop(wait_for_problem(&consumer.health(), "permission denied").await) };
    consumer.run_until(reported).await.unwrap();
}

on!(emit_finds_the_outbox_outside_the_search_path_of_the_pool: sqlx_postgres, sea_orm_postgres);
async fn emit_finds_the_outbox_outside_the_search_path_of_the_pool<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let driver = driver_with(&fixture, "search_path", "elsewhere").await;
    let mut test = fixture.consumer_with(driver).relay("events").test().await.unwrap();

    test.send(&fixture.topic, r#"["emit: found"]"#).await.unwrap();

    assert_eq!(fixture.lines("SELECT aggregate_id FROM oncesink_outbox").await, ["found"]);
}

on!(emit_caches_no_statement_unless_the_application_does: sqlx_postgres);
async fn emit_caches_no_statement_unless_the_application_does<A: Adapter>() {
    let fixture = Fixture::<A>::new(1).await;
    let mut test = fixture.consumer().await.relay("events").test().await.unwrap();

    let steps = r#"["emit: one", "INSERT INTO applied SELECT count(*) FROM pg_prepared_statements"]"#;
    test.send(&fixture.topic, steps).await.unwrap();

    assert_eq!(fixture.applied().await, [0]);
}

on!(the_pool_can_be_behind_a_transaction_pooler: sqlx_postgres);
async fn the_pool_can_be_behind_a_transaction_pooler<A: Adapter>() {
    let server = PostgresServer::start().await;
    let pooler = Pooler::start_with(&server, 2, "ignore_startup_parameters = extra_float_digits", &[]).await;
    let url = pooler.url(server.url());
    let database = oncesink_test_support::database::Database::connect(server.url()).await;
    database.execute("CREATE TABLE applied (id bigint)").await;

    let fixture = Fixture::<A>::new(2).await;
    fixture.send_numbers(0, 0..50).await;
    fixture.send(1, &["fail: reject"]).await;
    fixture.send_numbers(1, 50..100).await;

    let (driver, _) = A::connect(&url, 4).await;
    let brokers = Servers::shared().await.kafka().bootstrap();
    let consumer = Consumer::with_driver(&fixture.topic, brokers, &url, driver).state(fixture.calls.clone());
    let consumer = consumer.on(&fixture.topic, run_steps::<A>).dead_letters().option("writers", 2);
    in_time(consumer.option("batch.rows", 7).migrate().run_to_end()).await.unwrap();

    assert_eq!(database.integers("SELECT id FROM applied ORDER BY id").await, Vec::from_iter(0..100));
}
