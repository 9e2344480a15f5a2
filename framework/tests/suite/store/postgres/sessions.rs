//! Sessions use only writable servers, are not left open, and respect their timeouts.

use std::time::Duration;

use oncesink::Class;
use oncesink::postgres::{Postgres, PostgresConfig, Timeouts};
use oncesink::store::Store;
use oncesink_test_support::eventually;
use oncesink_test_support::postgres::{PostgresServer, with_address};
use oncesink_test_support::proxy::{Action, Point, Proxy};
use sqlx::{AssertSqlSafe, Executor};

use super::{DEADLINE, StoreFixture, step, wanted};

#[tokio::test]
async fn a_dropped_transaction_leaves_nothing_and_frees_its_rows() {
    let fixture = StoreFixture::with_rows("session_dropped", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    store.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap();
    tx.sql().execute("INSERT INTO rows VALUES (10), (11)").await.unwrap();
    drop(tx);
    let claim = store.claim_waiting(&fixture.identity("next"), &wanted("t", 0), false).await.unwrap();
    assert_eq!(super::expect_claimed(&claim).offset, 10);
    assert_eq!(fixture.schema.count("rows").await, 0);
}

#[tokio::test]
async fn a_failed_statement_leaves_no_session_in_an_aborted_transaction() {
    let fixture = StoreFixture::with_rows("session_aborted", 1).await;
    let store = fixture.store();

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    tx.sql().execute("INSERT INTO rows VALUES (1), (1)").await.unwrap_err();
    let session = store.rollback(tx).await.unwrap();
    let aborted = format!(
        "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'oncesink {}' AND state LIKE 'idle in transaction%'",
        fixture.group
    );
    assert_eq!(fixture.schema.value::<i64>(&aborted).await, 0);
    assert!(store.begin(session, oncesink::Statements::Foreign).await.is_ok());
}

#[tokio::test]
async fn cancelled_begin_never_leaves_an_open_transaction() {
    let fixture = StoreFixture::registered("session_cancelled", 1).await;
    let proxy = Proxy::start(fixture.schema.url());
    let store = fixture.store_at(proxy.url());

    let mut cancelled = 0;
    for round in 0..100_u64 {
        proxy.arm(Point::Statement("BEGIN".into()), Action::Delay(Duration::from_millis(20)));
        let session = store.connect().await.unwrap();
        let limit = Duration::from_micros(round * 300);
        match tokio::time::timeout(limit, store.begin(session, oncesink::Statements::Foreign)).await {
            Ok(begun) => drop(begun.unwrap()),
            Err(_) => cancelled += 1,
        }
        proxy.disarm();
    }

    assert!(cancelled > 20, "only {cancelled} were cancelled");

    let open = format!(
        "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'oncesink {}' AND state <> 'idle'",
        fixture.group
    );
    eventually(DEADLINE, || async { (fixture.schema.value::<i64>(&open).await == 0).then_some(()) }).await;

    // Cancelled reads must not leave a transaction open either, although the store keeps a session for them.
    let partitions = [wanted("t", 0).place];

    for _ in 0..100 {
        let read = store.rows(&partitions);
        let _ = tokio::time::timeout(Duration::from_micros(400), read).await;
    }

    eventually(DEADLINE, || async { (fixture.schema.value::<i64>(&open).await == 0).then_some(()) }).await;
    assert_eq!(store.rows(&partitions).await.unwrap().len(), 1);
}

#[tokio::test]
async fn read_only_database_is_classified_as_wrong_server() {
    let fixture = StoreFixture::registered("session_read_only", 1).await;

    let separator = if fixture.schema.url().contains('?') { '&' } else { '?' };
    let url = format!("{}{separator}options=-c%20default_transaction_read_only%3Don", fixture.schema.url());
    let failure = fixture.store_at(&url).connect().await.err().expect("the attempt should fail");
    assert_eq!(failure.class, Class::WrongServer, "{failure}");
}

/// Returns the port of the server to which a new session connects.
async fn connected_port(store: &Postgres) -> i32 {
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Known).await.unwrap();
    sqlx::query_scalar("SELECT inet_server_port()").fetch_one(tx.sql()).await.unwrap()
}

#[tokio::test]
async fn sessions_stay_on_the_most_recently_writable_server() {
    let (first, second) = tokio::join!(PostgresServer::start(), PostgresServer::start());
    let set_read_only = async |server: &PostgresServer, setting: &str| {
        let mut connection = server.connection().await;
        connection.execute("SET default_transaction_read_only = off").await.unwrap();
        let sql = format!("ALTER DATABASE postgres SET default_transaction_read_only = {setting}");
        connection.execute(AssertSqlSafe(sql)).await.unwrap();
    };
    let url = with_address(first.url(), &format!("{},{}", first.address(), second.address()));
    let store = Postgres::new(PostgresConfig::new(url), "g").unwrap();
    let ports: [i32; 2] =
        [&first, &second].map(|server| server.address().rsplit_once(':').unwrap().1.parse().unwrap());
    assert_eq!(connected_port(&store).await, ports[0]);

    let session = store.connect().await.unwrap();
    set_read_only(&first, "on").await;
    assert_eq!(connected_port(&store).await, ports[1]);

    // The first server is writable again. Its old session is discarded, and new sessions stay on the second
    // server.
    set_read_only(&first, "off").await;
    assert!(store.rested(session).await.is_none());
    assert_eq!(connected_port(&store).await, ports[1]);

    set_read_only(&second, "on").await;
    assert_eq!(connected_port(&store).await, ports[0]);

    set_read_only(&first, "on").await;
    let failure = store.connect().await.err().expect("the attempt should fail");
    assert_eq!(failure.class, Class::WrongServer, "{failure}");
    assert!(failure.message.contains("none of the 2 servers accepts writes"), "{failure}");
}

#[tokio::test]
async fn unreachable_server_is_transient_and_rejected_login_is_fatal() {
    let fixture = StoreFixture::registered("session_connect", 1).await;
    let proxy = Proxy::start(fixture.schema.url());

    proxy.black_hole();
    let mut config = PostgresConfig::new(proxy.url());
    config.timeouts = Timeouts { connect: Duration::from_millis(200), ..Timeouts::default() };
    let store = Postgres::new(config, "g").unwrap();
    let failure = store.connect().await.err().expect("the connection should time out");
    assert_eq!(failure.class, Class::Transient, "{failure}");
    assert!(failure.message.contains("no answer in 200ms"), "{failure}");

    let (server, _) = fixture.schema.url().rsplit_once('/').unwrap();
    let absent = fixture.store_at(&format!("{server}/no_such_database"));
    assert_eq!(absent.connect().await.err().expect("the attempt should fail").class, Class::Fatal);

    let separator = if fixture.schema.url().contains('?') { '&' } else { '?' };
    let no_tls = fixture.store_at(&format!("{}{separator}sslmode=require", fixture.schema.url()));
    assert_eq!(no_tls.connect().await.err().expect("the attempt should fail").class, Class::Fatal);

    let closed = fixture.store_at("postgres://postgres@127.0.0.1:1/x");
    assert_eq!(closed.connect().await.err().expect("the attempt should fail").class, Class::Transient);
}

#[tokio::test]
async fn dead_spare_session_is_replaced_without_an_error() {
    let fixture = StoreFixture::registered("session_spare", 1).await;
    let store = fixture.store();
    let partitions = [wanted("t", 0).place];

    let of_group = format!("FROM pg_stat_activity WHERE application_name = 'oncesink {}'", fixture.group);

    for _ in 0..3 {
        assert_eq!(store.rows(&partitions).await.unwrap().len(), 1);

        // The store keeps exactly one session for reads.
        let count = format!("SELECT count(*) {of_group}");
        eventually(DEADLINE, || async { (fixture.schema.value::<i64>(&count).await == 1).then_some(()) })
            .await;
        fixture.schema.execute(&format!("SELECT pg_terminate_backend(pid) {of_group}")).await;
    }
}

#[tokio::test]
async fn invalid_configuration_is_rejected_without_revealing_the_password() {
    for (url, offsets, group) in [
        ("not a url, hunter2", None, "g"),
        ("postgres://u:hunter2@h:port/d", None, "g"),
        ("postgres://u:hunter2@h/d", Some("a.b.c"), "g"),
        ("postgres://u:hunter2@h/d", None, ""),
    ] {
        let config = PostgresConfig { offsets: offsets.map(str::to_owned), ..PostgresConfig::new(url) };
        assert!(!format!("{config:?}").contains("hunter2"));

        let failure = Postgres::new(config, group).err().expect("the attempt should fail");
        assert_eq!(failure.class, Class::Fatal);
        assert!(!format!("{failure} {failure:?}").contains("hunter2"), "{failure:?}");
    }

    let long = "g".repeat(256);
    assert!(Postgres::new(PostgresConfig::new("postgres://h/d"), &long).is_err());
    assert!(Postgres::new(PostgresConfig::new("postgres://h/d"), &long[1..]).is_ok());
}
