//! Sessions override the server's defaults, use only writable servers, and respect their timeouts.

use std::time::Duration;

use oncesink::mysql::{Mysql, MysqlConfig, Timeouts};
use oncesink::store::Store;
use oncesink::{Class, Statements};
use oncesink_test_support::Servers;
use oncesink_test_support::eventually;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use sqlx::{AssertSqlSafe, Executor};

use super::{DEADLINE, StoreFixture, expect_claimed, step, wanted};

/// Reads the settings that every session must have. Adding 0 keeps MariaDB from returning a switch as a word.
const SETTINGS_QUERY: &str = "
    SELECT CONCAT_WS(' ', @@autocommit + 0, @@time_zone, @@character_set_client, @@character_set_connection, @@character_set_results,
                     @@wait_timeout, @@net_write_timeout, @@innodb_lock_wait_timeout, @@lock_wait_timeout,
                     @@completion_type, @@foreign_key_checks + 0, @@unique_checks + 0, @@sql_safe_updates + 0, @@sql_select_limit)";
const EXPECTED_SETTINGS: &str =
    "0 +00:00 utf8mb4 utf8mb4 utf8mb4 10 10 1 1 NO_CHAIN 1 1 0 18446744073709551615";
/// The query and the expected result for the settings that differ between MariaDB and MySQL.
const MARIADB_SETTINGS: (&str, &str) =
    ("SELECT CONCAT_WS(' ', @@tx_isolation, @@max_statement_time)", "READ-COMMITTED 30.000000");
const MYSQL_SETTINGS: (&str, &str) = ("SELECT @@transaction_isolation", "READ-COMMITTED");
const EXPECTED_SQL_MODES: [&str; 6] = [
    "STRICT_TRANS_TABLES",
    "STRICT_ALL_TABLES",
    "NO_ZERO_IN_DATE",
    "NO_ZERO_DATE",
    "ERROR_FOR_DIVISION_BY_ZERO",
    "NO_ENGINE_SUBSTITUTION",
];

/// Server options that conflict with the settings that the store needs.
const UNSAFE_DEFAULTS: [(&str, &str); 12] = [
    ("autocommit", "1"),
    ("transaction-isolation", "SERIALIZABLE"),
    ("sql-mode", "ANSI_QUOTES,PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES"),
    ("default-time-zone", "+09:30"),
    ("character-set-server", "latin1"),
    ("wait-timeout", "28800"),
    ("net-write-timeout", "600"),
    ("innodb-lock-wait-timeout", "50"),
    ("lock-wait-timeout", "86400"),
    ("innodb-rollback-on-timeout", "1"),
    ("completion-type", "RELEASE"),
    ("loose-max-statement-time", "0"),
];

async fn assert_session_settings(store: &Mysql, statements: Statements) {
    let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
    let actual: String = sqlx::query_scalar(SETTINGS_QUERY).fetch_one(tx.sql()).await.unwrap();
    assert_eq!(actual, EXPECTED_SETTINGS);

    let (query, expected) = if tx.server().is_mariadb { MARIADB_SETTINGS } else { MYSQL_SETTINGS };
    let actual: String = sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(tx.sql()).await.unwrap();
    assert_eq!(actual, expected);

    let modes: String = sqlx::query_scalar("SELECT @@sql_mode").fetch_one(tx.sql()).await.unwrap();
    let mut modes: Vec<&str> = modes.split(',').collect();
    let mut expected = EXPECTED_SQL_MODES.to_vec();
    modes.sort_unstable();
    expected.sort_unstable();
    assert_eq!(modes, expected);
    assert!(store.rollback(tx).await.is_some());
}

#[tokio::test]
async fn every_session_has_the_required_settings() {
    let fixture = StoreFixture::new("session_pins").await;

    for statements in [Statements::Known, Statements::Foreign] {
        assert_session_settings(&fixture.store_with_default_timeouts(), statements).await;
    }
}

#[tokio::test]
async fn unsafe_server_defaults_are_overridden() {
    let server = MysqlServer::start_with(&UNSAFE_DEFAULTS).await;
    let schema = server.database("session_hostile").await;
    let fixture = StoreFixture { schema, group: "group of hostile".into() };

    // These settings cannot be given as startup options.
    fixture.schema.execute_as_root("SET GLOBAL foreign_key_checks = 0; SET GLOBAL unique_checks = 0; SET GLOBAL sql_select_limit = 1; SET GLOBAL sql_safe_updates = 1").await;
    let store = fixture.store_with_default_timeouts();
    store.apply(None).await.unwrap();
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());
    assert_session_settings(&store, Statements::Known).await;
    assert_session_settings(&store, Statements::Foreign).await;

    store.register(&fixture.identity("a"), &super::starts("t", 3, 10)).await.unwrap();
    fixture.schema.execute("CREATE TABLE items (n bigint PRIMARY KEY) ENGINE = InnoDB").await;

    for statements in [Statements::Known, Statements::Foreign] {
        let claims = store
            .claim(&fixture.identity("a"), &[wanted("t", 0), wanted("t", 1), wanted("t", 2)])
            .await
            .unwrap();
        let offset = expect_claimed(&claims[0]).offset;
        let steps: Vec<_> = (0..)
            .zip(&claims)
            .map(|(p, claim)| step(p, expect_claimed(claim).fence, offset, offset + 1))
            .collect();
        let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
        assert_eq!(store.advance(&mut tx, &steps).await.unwrap(), [true; 3]);

        sqlx::query("INSERT INTO items VALUES (?)").bind(offset).execute(tx.sql()).await.unwrap();
        store.guard(&mut tx).await.unwrap();
        let session = store.commit(tx).await.map_err(|_| "commit").unwrap();

        // With the server's `completion_type`, COMMIT would have closed the session.
        let tx = store.begin(session, statements).await.unwrap();
        assert!(store.rollback(tx).await.is_some());
    }

    assert_eq!(fixture.offset_and_row_count().await, (12, 2));
}

#[tokio::test]
async fn setting_that_the_server_rejects_is_fatal_and_named() {
    let schema = Servers::shared().await.mysql().await.database("session_refused").await;
    let fixture = StoreFixture { schema, group: "g".into() };

    // Losing the connection while the settings are applied is only a transient failure.
    let proxy = Proxy::start(fixture.schema.url());
    let store = fixture.store_at(proxy.url());
    proxy.arm(Point::Statement("SET SESSION".into()), Action::CutBefore);
    let failure = store.connect().await.err().expect("the attempt should fail");
    assert_eq!(failure.class, Class::Transient, "{failure}");
    drop(proxy);
    let store = {
        let mut config = MysqlConfig::new(fixture.schema.url());

        // This exceeds the server's largest `wait_timeout`.
        config.timeouts.idle = Duration::from_secs(400_000_000);
        Mysql::new(config, "g").unwrap()
    };
    let failure = store.connect().await.err().expect("the attempt should fail");
    assert_eq!(failure.class, Class::Fatal, "{failure}");
    assert!(failure.message.contains("wait_timeout is 31536000 and cannot be set to 400000000"), "{failure}");
}

#[tokio::test]
async fn read_only_server_is_classified_as_wrong_server() {
    let server = MysqlServer::start().await;
    let schema = server.database("session_read_only").await;
    let fixture = StoreFixture { schema, group: "g".into() };
    let store = fixture.store();
    store.apply(None).await.unwrap();
    let session = store.connect().await.unwrap();
    fixture.schema.execute_as_root("SET GLOBAL read_only = 1").await;
    let failure = store.connect().await.err().expect("the attempt should fail");
    assert_eq!(failure.class, Class::WrongServer, "{failure}");
    assert!(failure.message.contains("read_only is ON"), "{failure}");

    // A session that was already connected fails at its first write.
    let mut tx = store.begin(session, Statements::Known).await.unwrap();
    let error = tx.sql().execute("DELETE FROM kafka_offsets").await.unwrap_err();
    assert_eq!(oncesink::Failure::from(error).class, Class::WrongServer);

    fixture.schema.execute_as_root("SET GLOBAL read_only = 0").await;
    store.connect().await.unwrap();
}

/// Returns the port of the server to which a new session connects.
async fn connected_port(store: &Mysql) -> i64 {
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    sqlx::query_scalar("SELECT CAST(@@port AS SIGNED)").fetch_one(tx.sql()).await.unwrap()
}

#[tokio::test]
async fn sessions_stay_on_the_most_recently_writable_server() {
    let (first, second) = tokio::join!(MysqlServer::start(), MysqlServer::start());
    let execute_on = async |server: &MysqlServer, sql: &str| {
        server.connection().await.execute(AssertSqlSafe(sql)).await.unwrap();
    };
    execute_on(&first, "CREATE DATABASE shop").await;
    execute_on(&second, "CREATE DATABASE shop").await;
    let url = format!("mysql://root@{},{}/shop", first.address(), second.address());
    let store = Mysql::new(MysqlConfig::new(url), "g").unwrap();
    let ports: [i64; 2] =
        [&first, &second].map(|server| server.address().rsplit_once(':').unwrap().1.parse().unwrap());
    assert_eq!(connected_port(&store).await, ports[0]);

    let session = store.connect().await.unwrap();
    execute_on(&first, "SET GLOBAL read_only = 1").await;
    assert_eq!(connected_port(&store).await, ports[1]);

    // The first server is writable again. Its old session is discarded, and new sessions stay on the second
    // server.
    execute_on(&first, "SET GLOBAL read_only = 0").await;
    assert!(store.rested(session).await.is_none());
    assert_eq!(connected_port(&store).await, ports[1]);

    execute_on(&second, "SET GLOBAL read_only = 1").await;
    assert_eq!(connected_port(&store).await, ports[0]);
}

#[tokio::test]
async fn unreachable_server_is_transient_and_rejected_login_is_fatal() {
    let fixture = StoreFixture::registered("session_connect", 1).await;
    let proxy = Proxy::start(fixture.schema.url());

    proxy.black_hole();
    let mut config = MysqlConfig::new(proxy.url());
    config.timeouts = Timeouts { connect: Duration::from_millis(200), ..Timeouts::default() };
    let store = Mysql::new(config, "g").unwrap();
    let failure = store.connect().await.err().expect("the connection should time out");
    assert_eq!(failure.class, Class::Transient, "{failure}");
    assert!(failure.message.contains("no answer in 200ms"), "{failure}");

    let (server, _) = fixture.schema.url().rsplit_once('/').unwrap();

    for (url, expected_text) in [
        (format!("{server}/no_such_database"), "GRANT"),
        (fixture.schema.url().replacen("ordinary", "wrong", 1), "password"),
        (format!("{}?ssl-mode=REQUIRED", fixture.schema.url()), "TLS"),
    ] {
        let failure = fixture.store_at(&url).connect().await.err().expect("the attempt should fail");
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        assert!(failure.message.contains(expected_text), "{failure}");
    }

    let closed = fixture
        .store_at("mysql://root@127.0.0.1:1/x")
        .connect()
        .await
        .err()
        .expect("the attempt should fail");
    assert_eq!(closed.class, Class::Transient);
    assert!(closed.message.contains("Check host and port"), "{closed}");
}

#[tokio::test]
async fn session_closed_while_idle_is_discarded_without_an_error() {
    let fixture = StoreFixture::registered("session_rested", 1).await;
    let store = fixture.store();

    let kept = store.connect().await.unwrap();
    let ended = store.connect().await.unwrap();
    let id = Mysql::session_id(&ended);

    // A session that was used recently is not pinged.
    let kept = store.rested(kept).await.expect("a new session should be usable");
    tokio::time::sleep(Duration::from_millis(3_100)).await;
    let kept = store.rested(kept).await.expect("the idle session should answer the ping");
    assert!(store.end_session(id.clone()).await.unwrap());

    eventually(DEADLINE, || async { (!store.end_session(id.clone()).await.unwrap()).then_some(()) }).await;
    assert!(store.rested(ended).await.is_none(), "the terminated session must be discarded");

    let tx = store.begin(kept, Statements::Known).await.unwrap();
    assert!(store.rollback(tx).await.is_some());
}

#[tokio::test]
async fn dead_spare_session_is_replaced_without_an_error() {
    let fixture = StoreFixture::registered("session_spare", 1).await;
    let store = fixture.store();
    let partitions = [wanted("t", 0).place];

    let session_ids = format!(
        "SELECT CAST(id AS SIGNED) FROM information_schema.processlist WHERE user = '{}'",
        fixture.schema.account()
    );

    for _ in 0..3 {
        assert_eq!(store.rows(&partitions).await.unwrap().len(), 1);

        let mut root = fixture.schema.root().await;
        let ids: Vec<i64> =
            sqlx::query_scalar(AssertSqlSafe(session_ids.as_str())).fetch_all(&mut root).await.unwrap();
        for id in ids {
            // The session may already have ended, which serves the test equally well.
            let _ = root.execute(AssertSqlSafe(format!("KILL {id}"))).await;
        }
    }
}

#[tokio::test]
async fn invalid_configuration_is_rejected_without_revealing_the_password() {
    for (url, offsets, group) in [
        ("not a url, hunter2", None, "g"),
        ("mysql://u:hunter2@h:port/d", None, "g"),
        ("mysql://u:hunter2@h", None, "g"),
        ("mysql://u:hunter2@h/d", Some("a.b.c"), "g"),
        ("mysql://u:hunter2@h/d", None, ""),
    ] {
        let config = MysqlConfig { offsets: offsets.map(str::to_owned), ..MysqlConfig::new(url) };
        assert!(!format!("{config:?}").contains("hunter2"));

        let failure = Mysql::new(config, group).err().expect("the attempt should fail");
        assert_eq!(failure.class, Class::Fatal);
        assert!(!format!("{failure} {failure:?}").contains("hunter2"), "{failure:?}");
    }

    let long = "g".repeat(256);
    assert!(Mysql::new(MysqlConfig::new("mysql://h/d"), &long).is_err());
    assert!(Mysql::new(MysqlConfig::new("mariadb://h/d"), &long[1..]).is_ok());
}

/// Group names are compared as bytes, without case folding, padding or truncation.
#[tokio::test]
async fn group_names_are_compared_exactly_and_never_truncated() {
    let fixture = StoreFixture::new("session_groups").await;

    let long = "ü".repeat(254);
    let groups = ["g".to_owned(), "G".to_owned(), "g ".to_owned(), format!("{long}a"), format!("{long}b")];

    for (offset, group) in (1..).zip(&groups) {
        let other = StoreFixture { schema: fixture.schema.clone(), group: group.clone() };
        other.store().register(&other.identity("x"), &super::starts("t", 1, offset)).await.unwrap();
    }

    assert_eq!(fixture.schema.count("kafka_offsets").await, 5);

    for (offset, group) in (1..).zip(&groups) {
        let other = StoreFixture { schema: fixture.schema.clone(), group: group.clone() };
        assert_eq!(other.claim(&other.store(), 0).await.offset, offset, "{group:?}");
        assert_eq!(other.store().status(Some(group)).await.unwrap()[0].group, *group);
    }
}

/// Cancelling a call closes its connection. No later call runs inside its transaction, and the transaction
/// does not stay open on the server.
#[tokio::test]
#[ignore = "slow"]
async fn cancelled_begin_never_leaves_an_open_transaction() {
    let fixture = StoreFixture::registered("session_cancelled", 1).await;
    let proxy = Proxy::start(fixture.schema.url());
    let store = fixture.store_at(proxy.url());

    let account = fixture.schema.account().to_owned();
    let sessions = format!("SELECT count(*) FROM information_schema.processlist WHERE user = '{account}'");
    let before: i64 = fixture.schema.value(&sessions).await;
    let mut cancelled = 0;
    for round in 0..100_u64 {
        proxy.arm(Point::Statement("START".into()), Action::Delay(Duration::from_millis(20)));
        let session = store.connect().await.unwrap();
        let statements = if round % 2 == 0 { Statements::Known } else { Statements::Foreign };
        let limit = Duration::from_micros(round * 300);
        match tokio::time::timeout(limit, store.begin(session, statements)).await {
            Ok(begun) => drop(begun.unwrap()),
            Err(_) => cancelled += 1,
        }
        proxy.disarm();
    }

    assert!(cancelled > 20, "only {cancelled} were cancelled");

    // Cancel reads as well. The store keeps one session for reads, and the test's own pool may have grown by
    // one, so two more sessions than before are allowed.
    let partitions = [wanted("t", 0).place];

    for _ in 0..100 {
        let read = store.rows(&partitions);
        let _ = tokio::time::timeout(Duration::from_micros(400), read).await;
    }

    assert_eq!(store.rows(&partitions).await.unwrap().len(), 1);

    let extra_sessions_closed = async || fixture.schema.value::<i64>(&sessions).await <= before + 2;
    eventually(DEADLINE, || async { extra_sessions_closed().await.then_some(()) }).await;
    let open = format!(
        "SELECT count(*) FROM information_schema.innodb_trx AS t JOIN information_schema.processlist AS p ON p.id = t.trx_mysql_thread_id
          WHERE p.user = '{account}'"
    );
    let mut root = fixture.schema.root().await;
    let open: i64 = sqlx::query_scalar(AssertSqlSafe(open.as_str())).fetch_one(&mut root).await.unwrap();
    assert_eq!(open, 0);
}
