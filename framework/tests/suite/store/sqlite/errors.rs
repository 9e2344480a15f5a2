//! Tests that database errors are classified and name their location, but never contain a value.

use oncesink::store::Store;
use oncesink::{Class, Failure, Reason};
use sqlx::{AssertSqlSafe, Executor};

use super::{StoreFixture, step};

/// The number 5550123 stands for the content of a record, which must not appear in any error.
const TABLES: &str = "
    CREATE TABLE parents (id integer PRIMARY KEY);
    CREATE TABLE items (id integer PRIMARY KEY, amount numeric, name text NOT NULL, code text UNIQUE, parent integer REFERENCES parents,
                        CONSTRAINT some_amount CHECK (amount > 0));
    CREATE TABLE strict_items (n integer, t text) STRICT;
    CREATE TABLE guarded (id integer);
    CREATE TRIGGER refuse BEFORE INSERT ON guarded BEGIN SELECT RAISE(ABORT, 'row 5550123 is not welcome'); END;
    INSERT INTO items VALUES (5550123, 1, 'a', 'x5550123', NULL)";

/// Runs a statement that must fail, and returns its failure. Asserts that the session survives.
async fn failure_of(fixture: &StoreFixture, sql: &str) -> Failure {
    let store = fixture.store();
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    let failure = Failure::from(tx.sql().execute(AssertSqlSafe(sql)).await.expect_err(sql));
    assert!(failure.session_alive, "{sql}");
    assert!(store.rollback(tx).await.is_some(), "{sql}");
    failure
}

#[tokio::test]
async fn data_errors_name_the_column_but_not_the_value() {
    let fixture = StoreFixture::with_rows("errors_data", 1).await;
    fixture.schema.execute(TABLES).await;
    let insert = "INSERT INTO items (id, amount, name, code, parent) VALUES";
    let cases = [
        (
            format!("{insert} (5550123, 1, 'b', 'y', NULL)"),
            "PRIMARYKEY",
            Reason::Unique,
            Some("id"),
            "items.id",
        ),
        (
            format!("{insert} (1, 1, 'b', 'x5550123', NULL)"),
            "UNIQUE",
            Reason::Unique,
            Some("code"),
            "items.code",
        ),
        (format!("{insert} (1, -5550123, 'b', 'y', NULL)"), "CHECK", Reason::Check, None, "some_amount"),
        (
            format!("{insert} (5550124, 1, NULL, 'y', NULL)"),
            "NOTNULL",
            Reason::NullInNotNull,
            Some("name"),
            "items.name",
        ),
        (
            format!("{insert} (1, 1, 'b', 'y', 5550123)"),
            "FOREIGNKEY",
            Reason::ForeignKey,
            None,
            "FOREIGN KEY",
        ),
        (
            "INSERT INTO strict_items (n) VALUES ('x5550123')".into(),
            "DATATYPE",
            Reason::WrongType,
            Some("n"),
            "INTEGER",
        ),
        (
            "INSERT INTO guarded VALUES (5550123)".into(),
            "TRIGGER",
            Reason::Trigger,
            None,
            "raised by a trigger",
        ),
    ];

    for (sql, state, reason, column, expected) in cases {
        let failure = failure_of(&fixture, &sql).await;
        let state = format!("SQLITE_CONSTRAINT_{state}");
        assert_eq!(
            (failure.class, failure.sql_state.as_deref()),
            (Class::BadRecord, Some(state.as_str())),
            "{sql}: {failure}"
        );
        let data = failure.data.as_ref().unwrap();
        assert_eq!((data.reason, data.column.as_deref()), (reason, column), "{sql}");
        assert!(failure.message.contains(expected), "{sql}: {failure}");
        assert!(!format!("{failure:?}").contains("55501"), "the error contains the value: {failure:?}");
        assert!(failure.to_string().ends_with(&format!("({state})")), "{failure}");
    }

    let mismatch = failure_of(&fixture, "INSERT INTO parents VALUES ('x5550123')").await;
    assert_eq!(
        (mismatch.class, mismatch.data.as_ref().map(|data| data.reason)),
        (Class::BadRecord, Some(Reason::WrongType))
    );
    assert!(!format!("{mismatch:?}").contains("5550123"), "{mismatch:?}");
}

#[tokio::test]
async fn schema_and_syntax_errors_are_classified_as_stale_catalog() {
    let fixture = StoreFixture::with_rows("errors_other", 1).await;
    for sql in [
        "INSERT INTO absent VALUES (1)",
        "INSERT INTO rows (absent) VALUES (1)",
        "SELECT absent FROM rows",
        "SELEC 1",
        "INSERT INTO rows VALUES (1) ON CONFLICT (absent) DO NOTHING",
    ] {
        let failure = failure_of(&fixture, sql).await;
        assert_eq!((failure.class, failure.data.is_none()), (Class::StaleCatalog, true), "{sql}: {failure}");
    }

    // An error of a function is caused by the record, and its message must not quote the argument.
    let malformed = failure_of(&fixture, "SELECT json('x5550123')").await;
    assert_eq!(malformed.class, Class::BadRecord, "{malformed}");
    assert!(!format!("{malformed:?}").contains("5550123"), "{malformed:?}");
}

#[tokio::test]
async fn read_only_connection_is_abandoned_and_new_one_works() {
    let fixture = StoreFixture::with_rows("errors_read_only", 1).await;
    let store = fixture.store();
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    tx.sql().execute("PRAGMA query_only = ON").await.unwrap();

    let failure = Failure::from(tx.sql().execute("INSERT INTO rows VALUES (1)").await.unwrap_err());
    assert_eq!(
        (failure.class, failure.sql_state.as_deref(), failure.session_alive),
        (Class::WrongServer, Some("SQLITE_READONLY"), false)
    );

    drop(tx);
    let tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert!(store.rollback(tx).await.is_some(), "a new connection must be writable");
}

#[tokio::test]
async fn prepared_statement_survives_new_index_but_not_dropped_table() {
    let fixture = StoreFixture::with_rows("errors_altered", 1).await;
    let store = fixture.store();
    let mut session = store.connect().await.unwrap();

    for round in 0..2 {
        let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
        sqlx::query("INSERT INTO rows VALUES (?)").bind(round).execute(tx.sql()).await.unwrap();
        store.guard(&mut tx).await.unwrap();
        session = store.commit(tx).await.map_err(|_| "commit").unwrap();
        // SQLite prepares the statement again automatically, as long as it is valid for the new schema.
        fixture.schema.execute(&format!("CREATE INDEX more_{round} ON rows (n)")).await;
    }

    fixture.schema.execute("DROP TABLE rows").await;
    let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
    let error = sqlx::query("INSERT INTO rows VALUES (?)").bind(9).execute(tx.sql()).await.unwrap_err();
    assert_eq!(Failure::from(error).class, Class::StaleCatalog);
}

#[tokio::test]
async fn trigger_error_on_offsets_table_fails_the_advance() {
    let fixture = StoreFixture::registered("errors_offsets", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;
    fixture
        .schema
        .execute("CREATE TRIGGER stop BEFORE UPDATE OF last_offset ON kafka_offsets BEGIN SELECT RAISE(ABORT, 'no'); END")
        .await;
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();

    let failure = store.advance(&mut tx, &[step(0, fence, 10, 11)]).await.unwrap_err();

    // No record has been written yet, so the framework attributes this failure to a database object and not
    // to a record.
    assert_eq!(failure.sql_state.as_deref(), Some("SQLITE_CONSTRAINT_TRIGGER"), "{failure}");
    assert!(store.rollback(tx).await.is_some());
}
