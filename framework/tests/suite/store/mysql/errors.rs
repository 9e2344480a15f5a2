//! Database errors are classified and name their location, but never contain a value.

use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::Store;
use oncesink::{Class, Failure, Reason, Statements};
use oncesink_test_support::mysql::MysqlServer;
use sqlx::{AssertSqlSafe, Executor};

use super::StoreFixture;

const TABLES: &str = "
    CREATE TABLE goods (id bigint PRIMARY KEY, amount decimal(6,2), name varchar(5) NOT NULL, at datetime, kind enum('a', 'b'),
                        CONSTRAINT positive CHECK (amount > 0)) ENGINE = InnoDB;
    CREATE TABLE parts (id bigint PRIMARY KEY, goods bigint NOT NULL, n tinyint, CONSTRAINT of_goods FOREIGN KEY (goods) REFERENCES goods (id)) ENGINE = InnoDB;
    CREATE TABLE guarded (id bigint) ENGINE = InnoDB;
    CREATE TRIGGER refuse BEFORE INSERT ON guarded FOR EACH ROW SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'no item 5550123 today';
    INSERT INTO goods (id, amount, name) VALUES (5550123, 1, 'a')";

/// Runs `sql`, which must fail and leave its session usable, and returns the failure.
async fn failure_of(fixture: &StoreFixture, sql: &str) -> Failure {
    let store = fixture.impatient_store();
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    let failure = Failure::from(tx.sql().execute(AssertSqlSafe(sql)).await.expect_err(sql));
    assert!(failure.session_alive, "{sql}: {failure}");
    assert!(store.rollback(tx).await.is_some(), "{sql}");

    failure
}

/// A statement with its expected error number, reason, table and column. A table of `None` is not checked.
type Case<'c> = (&'c str, u16, Reason, Option<&'c str>, Option<&'c str>);

#[tokio::test]
async fn data_errors_name_their_location_but_not_the_value() {
    let fixture = StoreFixture::with_rows("errors_data", 1).await;
    fixture.schema.execute(TABLES).await;

    let goods = format!("{}.goods", fixture.schema.name());

    // Only MariaDB names the table in these errors, and the two use different numbers for a check violation.
    let is_mariadb = fixture.is_mariadb().await;
    let (reported_table, check_error) = if is_mariadb { (Some(&*goods), 4025) } else { (None, 3819) };
    let cases: [Case<'_>; 14] = [
        (
            "INSERT INTO goods (id, amount, name) VALUES (5550123, 1, 'b')",
            1062,
            Reason::Unique,
            None,
            Some("PRIMARY"),
        ),
        (
            "INSERT INTO goods (id, amount, name) VALUES (1, 5550123, 'b')",
            1264,
            Reason::OutOfRange,
            None,
            Some("amount"),
        ),
        (
            "INSERT INTO goods (id, amount, name) VALUES (1, -55.50, 'b')",
            check_error,
            Reason::Check,
            reported_table,
            Some("positive"),
        ),
        (
            "INSERT INTO goods (id, amount, name) VALUES (1, 1, NULL)",
            1048,
            Reason::NullInNotNull,
            None,
            Some("name"),
        ),
        ("INSERT INTO goods (id, amount) VALUES (1, 1)", 1364, Reason::MissingField, None, Some("name")),
        (
            "INSERT INTO goods (id, amount, name) VALUES (1, 1, '5550123')",
            1406,
            Reason::TooLong,
            None,
            Some("name"),
        ),
        (
            "INSERT INTO goods (id, amount, name) VALUES ('5550123x', 1, 'b')",
            1265,
            Reason::ServerData,
            None,
            Some("id"),
        ),
        (
            "INSERT INTO goods (id, amount, name) VALUES ('x5550123', 1, 'b')",
            1366,
            Reason::ServerData,
            reported_table,
            Some("id"),
        ),
        (
            "INSERT INTO goods (id, name, at) VALUES (1, 'b', '5550123 o''clock')",
            1292,
            Reason::NotATime,
            reported_table,
            Some("at"),
        ),
        (
            "INSERT INTO goods (id, name, kind) VALUES (1, 'b', '5550123')",
            1265,
            Reason::ServerData,
            None,
            Some("kind"),
        ),
        (
            "INSERT INTO goods (id, name) VALUES (1, X'FF5550')",
            1366,
            Reason::ServerData,
            reported_table,
            Some("name"),
        ),
        ("INSERT INTO parts VALUES (1, 5550124, 1)", 1452, Reason::ForeignKey, None, Some("of_goods")),
        ("INSERT INTO guarded VALUES (5550123)", 1644, Reason::Trigger, None, None),
        ("INSERT INTO goods (id, name) SELECT 1 / 0, '5550123'", 1365, Reason::ServerData, None, None),
    ];
    for (sql, number, reason, table, column) in cases {
        let failure = failure_of(&fixture, sql).await;
        assert_eq!(failure.class, Class::BadRecord, "{sql}: {failure}");
        assert!(failure.message.contains(&format!("(error {number})")), "{sql}: {failure}");

        let data = failure.data.as_deref().unwrap();
        assert_eq!(data.reason, reason, "{sql}: {failure}");

        if table.is_some() {
            assert_eq!(data.table.as_deref(), table, "{sql}: {failure}");
        }
        assert_eq!(data.column.as_deref(), column, "{sql}: {failure}");
        assert!(failure.sql_state.is_some());
        assert!(!format!("{failure:?}").contains("55501"), "the error reveals the value: {failure:?}");
    }
}

#[tokio::test]
async fn message_of_a_user_raised_error_is_not_revealed() {
    let fixture = StoreFixture::with_rows("errors_raised", 1).await;

    for (state, number, class) in [
        ("45000", 30_001, Class::BadRecord),
        ("45123", 1644, Class::BadRecord),
        ("HY000", 30_002, Class::SickObject),
    ] {
        let raise = format!(
            "DROP PROCEDURE IF EXISTS raises;
             CREATE PROCEDURE raises() SIGNAL SQLSTATE '{state}' SET MESSAGE_TEXT = '''5550123''', MYSQL_ERRNO = {number}"
        );
        fixture.schema.execute(&raise).await;
        let failure = failure_of(&fixture, "CALL raises()").await;
        assert_eq!((failure.class, failure.sql_state.as_deref()), (class, Some(state)), "{failure}");
        assert!(!format!("{failure:?}").contains("5550123"), "the error reveals the value: {failure:?}");
    }
}

#[tokio::test]
async fn other_errors_are_not_classified_as_bad_records() {
    let fixture = StoreFixture::with_rows("errors_other", 1).await;

    let mut holder = fixture.schema.connection().await;
    holder.execute(sqlx::raw_sql("INSERT INTO items VALUES (1); BEGIN; DELETE FROM items")).await.unwrap();
    let mut ddl = fixture.schema.connection().await;
    ddl.execute("CREATE TABLE locked (n int) ENGINE = InnoDB").await.unwrap();
    ddl.execute("LOCK TABLES locked WRITE").await.unwrap();
    let slow_join = "SET SESSION max_execution_time = 50;
        SELECT count(*) FROM information_schema.columns AS a JOIN information_schema.columns AS b JOIN information_schema.columns AS c";
    let (nowait_error, slow, timeout_error) = if fixture.is_mariadb().await {
        (1205, "SET SESSION max_statement_time = 0.05; SELECT SLEEP(5)", 1969)
    } else {
        (3572, slow_join, 3024)
    };

    for (sql, number, class) in [
        ("INSERT INTO items VALUES (1)", 1205, Class::SickObject),
        ("SELECT * FROM items FOR UPDATE NOWAIT", nowait_error, Class::SickObject),
        // The lock timeout applies to table locks as well as to row locks.
        ("INSERT INTO locked VALUES (1)", 1205, Class::SickObject),
        ("INSERT INTO absent VALUES (1)", 1146, Class::StaleCatalog),
        ("INSERT INTO kafka_offsets (absent) VALUES (1)", 1054, Class::StaleCatalog),
        ("INSERT INTO items VALUES (1, 2)", 1136, Class::StaleCatalog),
        ("SELECT no_such_function(1)", 1305, Class::StaleCatalog),
        ("SELEC 1", 1064, Class::StaleCatalog),
        (slow, timeout_error, Class::Timeout),
        ("INSERT INTO mysql.user VALUES (1)", 1142, Class::SickObject),
    ] {
        let failure = failure_of(&fixture, sql).await;
        assert_eq!(failure.class, class, "{sql}: {failure}");
        assert!(failure.message.contains(&format!("(error {number})")), "{sql}: {failure}");
        assert!(failure.data.is_none(), "{sql}");
    }
}

#[tokio::test]
async fn terminated_session_is_not_reused() {
    let fixture = StoreFixture::with_rows("errors_ended", 1).await;
    let store = fixture.store();

    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    let error = tx.sql().execute("KILL CONNECTION_ID()").await.unwrap_err();
    let failure = Failure::from(error);

    // MySQL first reports that the statement was interrupted, which does not show that the session has ended.
    assert!(!failure.session_alive || failure.message.contains("(error 1317)"), "{failure}");
    assert!(store.rollback(tx).await.is_none());
}

/// The server closes a session that sends a statement above `max_allowed_packet`. A transaction knows this
/// limit in advance.
#[tokio::test]
async fn packet_limit_is_known_and_exceeding_it_is_a_bad_record() {
    let server = MysqlServer::start_with(&[("max-allowed-packet", "1M")]).await;
    let schema = server.database("errors_packet").await;
    let store = Mysql::new(MysqlConfig::new(schema.url()), "g").unwrap();
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    assert_eq!(tx.server().max_allowed_packet, 1 << 20);
    assert_eq!(tx.server().is_mariadb, server.is_mariadb().await);

    let long = "x".repeat(2 << 20);
    let error = sqlx::query("SELECT ?").bind(&long).execute(tx.sql()).await.unwrap_err();
    let failure = Failure::from(error);

    // The server's error message can be lost when it closes the connection.
    let is_reported = failure.class == Class::BadRecord && failure.message.contains("max_allowed_packet");
    assert!(is_reported || failure.class == Class::Transient, "{failure}");
    assert!(!failure.session_alive);
}
