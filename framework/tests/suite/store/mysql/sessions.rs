//! Sessions override the server's defaults, use only writable servers, and respect their timeouts.

use std::time::{Duration, Instant};

use oncesink::mysql::{Mysql, MysqlConfig, Timeouts};
use oncesink::store::{Claim, Store};
use oncesink::{Class, Statements};
use oncesink_test_support::Servers;
use oncesink_test_support::eventually;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use sqlx::Executor;

use super::{StoreFixture, claimed, step, wanted};

const DEADLINE: Duration = Duration::from_secs(60);

/// What every session is to be like; switches are numbers, which MariaDB tells as words otherwise.
const PINS: &str = "
    SELECT CONCAT_WS(' ', @@autocommit + 0, @@time_zone, @@character_set_client, @@character_set_connection, @@character_set_results,
                     @@wait_timeout, @@net_write_timeout, @@innodb_lock_wait_timeout, @@lock_wait_timeout,
                     @@completion_type, @@foreign_key_checks + 0, @@unique_checks + 0, @@sql_safe_updates + 0, @@sql_select_limit)";
const PINNED: &str = "0 +00:00 utf8mb4 utf8mb4 utf8mb4 10 10 1 1 NO_CHAIN 1 1 0 18446744073709551615";
/// Under other names, or not at all, on either.
const OF_MARIADB: (&str, &str) =
    ("SELECT CONCAT_WS(' ', @@tx_isolation, @@max_statement_time)", "READ-COMMITTED 30.000000");
const OF_MYSQL: (&str, &str) = ("SELECT @@transaction_isolation", "READ-COMMITTED");
const MODES: [&str; 6] = [
    "STRICT_TRANS_TABLES",
    "STRICT_ALL_TABLES",
    "NO_ZERO_IN_DATE",
    "NO_ZERO_DATE",
    "ERROR_FOR_DIVISION_BY_ZERO",
    "NO_ENGINE_SUBSTITUTION",
];

/// Defaults as wrong as can be.
const HOSTILE: [(&str, &str); 12] = [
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

async fn is_pinned(store: &Mysql, statements: Statements) {
    let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
    let stands: String = sqlx::query_scalar(PINS).fetch_one(tx.sql()).await.unwrap();
    assert_eq!(stands, PINNED);
    let (pins, pinned) = if tx.server().is_mariadb { OF_MARIADB } else { OF_MYSQL };
    let stands: String = sqlx::query_scalar(pins).fetch_one(tx.sql()).await.unwrap();
    assert_eq!(stands, pinned);
    let modes: String = sqlx::query_scalar("SELECT @@sql_mode").fetch_one(tx.sql()).await.unwrap();
    let mut modes: Vec<&str> = modes.split(',').collect();
    let mut expected = MODES.to_vec();
    modes.sort_unstable();
    expected.sort_unstable();
    assert_eq!(modes, expected);
    assert!(store.rollback(tx).await.is_some());
}

#[tokio::test]
async fn every_session_is_pinned() {
    let fixture = StoreFixture::new("session_pins").await;
    for statements in [Statements::Known, Statements::Foreign] {
        is_pinned(&fixture.store(), statements).await;
    }
}

#[tokio::test]
async fn hostile_defaults_of_a_server_change_nothing() {
    let server = MysqlServer::start_with(&HOSTILE).await;
    let schema = server.database("session_hostile").await;
    let fixture = StoreFixture { schema, group: "group of hostile".into() };
    // Those that are no options of a start.
    fixture.schema.execute_as_root("SET GLOBAL foreign_key_checks = 0; SET GLOBAL unique_checks = 0; SET GLOBAL sql_select_limit = 1; SET GLOBAL sql_safe_updates = 1").await;
    let store = fixture.store();
    store.apply(None).await.unwrap();
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());
    is_pinned(&store, Statements::Known).await;
    is_pinned(&store, Statements::Foreign).await;
    store.register(&fixture.identity("a"), &super::starts("t", 3, 10)).await.unwrap();
    fixture.schema.execute("CREATE TABLE items (n bigint PRIMARY KEY) ENGINE = InnoDB").await;
    for statements in [Statements::Known, Statements::Foreign] {
        let claims = store
            .claim(&fixture.identity("a"), &[wanted("t", 0), wanted("t", 1), wanted("t", 2)])
            .await
            .unwrap();
        let at = claimed(&claims[0]).offset;
        let steps: Vec<_> =
            (0..).zip(&claims).map(|(p, claim)| step(p, claimed(claim).fence, at, at + 1)).collect();
        let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
        assert_eq!(store.advance(&mut tx, &steps).await.unwrap(), [true; 3]);
        sqlx::query("INSERT INTO items VALUES (?)").bind(at).execute(tx.sql()).await.unwrap();
        store.guard(&mut tx).await.unwrap();
        let session = store.commit(tx).await.map_err(|_| "commit").unwrap();
        // A session that COMMIT would have ended is none.
        let tx = store.begin(session, statements).await.unwrap();
        assert!(store.rollback(tx).await.is_some());
    }
    assert_eq!(fixture.target().await, (12, 2));
}

#[tokio::test]
async fn settings_that_a_server_does_not_take_stop_the_start_by_name() {
    let schema = Servers::shared().await.mysql().await.database("session_refused").await;
    let fixture = StoreFixture { schema, group: "g".into() };
    // What undoes a pin between the two, as a proxy in front of the server may.
    let proxy = Proxy::start(fixture.schema.url());
    let store = fixture.store_at(proxy.url());
    proxy.arm(Point::Statement("SET SESSION".into()), Action::CutBefore);
    let failure = store.connect().await.err().expect("refused");
    assert_eq!(failure.class, Class::Transient, "{failure}");
    drop(proxy);
    let store = {
        let mut config = MysqlConfig::new(fixture.schema.url());
        // More than the server's largest.
        config.timeouts.idle = Duration::from_secs(400_000_000);
        Mysql::new(config, "g").unwrap()
    };
    let failure = store.connect().await.err().expect("refused");
    assert_eq!(failure.class, Class::Fatal, "{failure}");
    assert!(failure.message.contains("wait_timeout is 31536000 and cannot be set to 400000000"), "{failure}");
}

#[tokio::test]
async fn a_read_only_server_is_the_wrong_one() {
    let server = MysqlServer::start().await;
    let schema = server.database("session_read_only").await;
    let fixture = StoreFixture { schema, group: "g".into() };
    let store = fixture.store();
    store.apply(None).await.unwrap();
    let session = store.connect().await.unwrap();
    fixture.schema.execute_as_root("SET GLOBAL read_only = 1").await;
    let failure = store.connect().await.err().expect("refused");
    assert_eq!(failure.class, Class::WrongServer, "{failure}");
    assert!(failure.message.contains("read_only is ON"), "{failure}");
    // One that was connected before finds out when it writes.
    let mut tx = store.begin(session, Statements::Known).await.unwrap();
    let error = tx.sql().execute("DELETE FROM kafka_offsets").await.unwrap_err();
    assert_eq!(oncesink::Failure::from(error).class, Class::WrongServer);
    fixture.schema.execute_as_root("SET GLOBAL read_only = 0").await;
    store.connect().await.unwrap();
}

/// The port of the server that a new session is on.
async fn port(store: &Mysql) -> i64 {
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    sqlx::query_scalar("SELECT CAST(@@port AS SIGNED)").fetch_one(tx.sql()).await.unwrap()
}

#[tokio::test]
async fn of_several_servers_all_sessions_are_on_the_one_that_took_writes_last() {
    let (first, second) = tokio::join!(MysqlServer::start(), MysqlServer::start());
    let order = async |server: &MysqlServer, sql: &str| {
        server.connection().await.execute(sql).await.unwrap();
    };
    order(&first, "CREATE DATABASE shop").await;
    order(&second, "CREATE DATABASE shop").await;
    let url = format!("mysql://root@{},{}/shop", first.address(), second.address());
    let store = Mysql::new(MysqlConfig::new(url), "g").unwrap();
    let ports: [i64; 2] =
        [&first, &second].map(|server| server.address().rsplit_once(':').unwrap().1.parse().unwrap());
    assert_eq!(port(&store).await, ports[0]);
    let session = store.connect().await.unwrap();
    order(&first, "SET GLOBAL read_only = 1").await;
    assert_eq!(port(&store).await, ports[1]);
    // The former one has come back and takes writes; nobody goes on there.
    order(&first, "SET GLOBAL read_only = 0").await;
    assert!(store.rested(session).await.is_none());
    assert_eq!(port(&store).await, ports[1]);
    order(&second, "SET GLOBAL read_only = 1").await;
    assert_eq!(port(&store).await, ports[0]);
}

#[tokio::test]
async fn what_does_not_answer_is_given_up_in_time_and_what_refuses_is_fatal() {
    let fixture = StoreFixture::registered("session_connect", 1).await;
    let proxy = Proxy::start(fixture.schema.url());
    proxy.black_hole();
    let mut config = MysqlConfig::new(proxy.url());
    config.timeouts = Timeouts { connect: Duration::from_millis(200), ..Timeouts::default() };
    let store = Mysql::new(config, "g").unwrap();
    let begin = Instant::now();
    let failure = store.connect().await.err().expect("no answer");
    assert_eq!(failure.class, Class::Transient, "{failure}");
    assert!(begin.elapsed() < Duration::from_secs(5));

    let (server, _) = fixture.schema.url().rsplit_once('/').unwrap();
    for (url, says) in [
        (format!("{server}/no_such_database"), "GRANT"),
        (fixture.schema.url().replacen("ordinary", "wrong", 1), "password"),
        (format!("{}?ssl-mode=REQUIRED", fixture.schema.url()), "TLS"),
    ] {
        let failure = fixture.store_at(&url).connect().await.err().expect("refused");
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        assert!(failure.message.contains(says), "{failure}");
    }
    let closed = fixture.store_at("mysql://root@127.0.0.1:1/x").connect().await.err().expect("refused");
    assert_eq!(closed.class, Class::Transient);
    assert!(closed.message.contains("Check host and port"), "{closed}");
}

#[tokio::test]
async fn a_session_that_the_server_closed_while_it_rested_is_no_error() {
    let fixture = StoreFixture::registered("session_rested", 1).await;
    let mut config = MysqlConfig::new(fixture.schema.url());
    config.timeouts.idle = Duration::from_secs(4);
    let store = Mysql::new(config, &fixture.group).unwrap();
    let (kept, ended) = (store.connect().await.unwrap(), store.connect().await.unwrap());
    let id = Mysql::session_id(&ended);
    // One that answered lately is not asked.
    let kept = store.rested(kept).await.expect("alive");
    tokio::time::sleep(Duration::from_millis(3_100)).await;
    let kept = store.rested(kept).await.expect("it is still there, and has been heard of");
    assert!(store.end_session(id.clone()).await.unwrap());
    eventually(DEADLINE, || async { (!store.end_session(id.clone()).await.unwrap()).then_some(()) }).await;
    assert!(store.rested(ended).await.is_none(), "it was closed");
    let tx = store.begin(kept, Statements::Known).await.unwrap();
    assert!(store.rollback(tx).await.is_some());
}

#[tokio::test]
async fn a_spare_session_that_died_is_replaced_without_an_error() {
    let fixture = StoreFixture::registered("session_spare", 1).await;
    let store = fixture.store();
    let places = [wanted("t", 0).place];
    let of_account = format!(
        "SELECT CAST(id AS SIGNED) FROM information_schema.processlist WHERE user = '{}'",
        fixture.schema.account()
    );
    for _ in 0..3 {
        assert_eq!(store.rows(&places).await.unwrap().len(), 1);
        let mut root = fixture.schema.root().await;
        let ids: Vec<i64> = sqlx::query_scalar(&of_account).fetch_all(&mut root).await.unwrap();
        for id in ids {
            // One that has gone by itself is as good.
            let _ = root.execute(&*format!("KILL {id}")).await;
        }
    }
}

#[tokio::test]
async fn configuration_that_cannot_be_is_refused_without_telling_secrets() {
    for (url, offsets, group) in [
        ("not a url, hunter2", None, "g"),
        ("mysql://u:hunter2@h:port/d", None, "g"),
        ("mysql://u:hunter2@h", None, "g"),
        ("mysql://u:hunter2@h/d", Some("a.b.c"), "g"),
        ("mysql://u:hunter2@h/d", None, ""),
    ] {
        let config = MysqlConfig { offsets: offsets.map(str::to_owned), ..MysqlConfig::new(url) };
        assert!(!format!("{config:?}").contains("hunter2"));
        let failure = Mysql::new(config, group).err().expect("refused");
        assert_eq!(failure.class, Class::Fatal);
        assert!(!format!("{failure} {failure:?}").contains("hunter2"), "{failure:?}");
    }
    let long = "g".repeat(256);
    assert!(Mysql::new(MysqlConfig::new("mysql://h/d"), &long).is_err());
    assert!(Mysql::new(MysqlConfig::new("mariadb://h/d"), &long[1..]).is_ok());
}

#[tokio::test]
async fn which_rows_are_held_is_seen_and_the_look_holds_none() {
    let fixture = StoreFixture::registered("session_locked", 3).await;
    let store = fixture.store();
    let mut steps = Vec::new();
    for partition in 0..3 {
        steps.push(step(partition, fixture.claim(&store, partition).await.fence, 10, 11));
    }
    assert_eq!(store.locked(&steps).await.unwrap(), []);
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    store.advance(&mut tx, &steps[1..2]).await.unwrap();
    assert_eq!(store.locked(&steps).await.unwrap(), [steps[1].place.clone()]);
    let claims =
        store.claim(&fixture.identity("b"), &[wanted("t", 0), wanted("t", 1), wanted("t", 2)]).await.unwrap();
    let busy: Vec<bool> = claims.iter().map(|claim| *claim == Claim::Busy).collect();
    assert_eq!(busy, [false, true, false]);
}

/// Groups and topics are bytes: nothing folds, pads or cuts them.
#[tokio::test]
async fn groups_that_differ_in_case_or_a_blank_are_different_and_long_ones_are_whole() {
    let fixture = StoreFixture::new("session_groups").await;
    let long = "ü".repeat(254);
    let groups = ["g".to_owned(), "G".to_owned(), "g ".to_owned(), format!("{long}a"), format!("{long}b")];
    for (at, group) in (1..).zip(&groups) {
        let theirs = StoreFixture { schema: fixture.schema.clone(), group: group.clone() };
        theirs.store().register(&theirs.identity("x"), &super::starts("t", 1, at)).await.unwrap();
    }
    assert_eq!(fixture.schema.count("kafka_offsets").await, 5);
    for (at, group) in (1..).zip(&groups) {
        let theirs = StoreFixture { schema: fixture.schema.clone(), group: group.clone() };
        assert_eq!(theirs.claim(&theirs.store(), 0).await.offset, at, "{group:?}");
        assert_eq!(theirs.store().status(Some(group)).await.unwrap()[0].group, *group);
    }
}

/// A call that is dropped closes its connection: no later one finds itself inside its transaction, and none stays open on the server.
#[tokio::test]
#[ignore = "slow"]
async fn c025_a_cancelled_begin_never_leaves_an_open_transaction() {
    let fixture = StoreFixture::registered("session_cancelled", 1).await;
    let proxy = Proxy::start(fixture.schema.url());
    let store = fixture.store_at(proxy.url());
    let account = fixture.schema.account().to_owned();
    let sessions = format!("SELECT count(*) FROM information_schema.processlist WHERE user = '{account}'");
    let before: i64 = fixture.schema.value(&sessions).await;
    let mut cancelled = 0;
    for round in 0..100_u64 {
        // START TRANSACTION and XA START.
        proxy.arm(Point::Statement("START".into()), Action::Delay(Duration::from_millis(20)));
        let session = store.connect().await.unwrap();
        let statements = if round % 2 == 0 { Statements::Known } else { Statements::Foreign };
        let patience = Duration::from_micros(round * 300);
        match tokio::time::timeout(patience, store.begin(session, statements)).await {
            Ok(begun) => drop(begun.unwrap()),
            Err(_) => cancelled += 1,
        }
        proxy.disarm();
    }
    assert!(cancelled > 20, "only {cancelled} were cancelled");
    // Looks keep one session, and the tests' own pool may have grown by one.
    let places = [wanted("t", 0).place];
    for _ in 0..100 {
        let look = store.rows(&places);
        let _ = tokio::time::timeout(Duration::from_micros(400), look).await;
    }
    assert_eq!(store.rows(&places).await.unwrap().len(), 1);
    let few = async || fixture.schema.value::<i64>(&sessions).await <= before + 2;
    eventually(DEADLINE, || async { few().await.then_some(()) }).await;
    let open = format!(
        "SELECT count(*) FROM information_schema.innodb_trx AS t JOIN information_schema.processlist AS p ON p.id = t.trx_mysql_thread_id
          WHERE p.user = '{account}'"
    );
    let mut root = fixture.schema.root().await;
    let open: i64 = sqlx::query_scalar(&open).fetch_one(&mut root).await.unwrap();
    assert_eq!(open, 0);
}
