//! After a migration, a running sink writes what a restarted one writes. The exception is a new primary key,
//! which `primary_keys.rs` tests.

use super::{connect, rows, write};
use crate::harness::{TestDatabase, on_all, on_pooler};

on_all!(
    #[slow_on(postgres, mysql)]
    a_running_sink_writes_what_a_restarted_one_writes,
);
on_pooler!(
    #[ignore = "slow"]
    a_running_sink_writes_what_a_restarted_one_writes,
);

struct Migration {
    /// The kinds of database on which the case runs.
    on: &'static str,
    setup: &'static str,
    mapping: &'static str,
    /// A record that is written first, so that the sink has its statements cached.
    first: (&'static str, &'static str),
    change: &'static str,
    batch: &'static [(&'static str, &'static str)],
    /// Whether the sink refuses the changed table.
    is_refused: bool,
    rows: &'static [&'static str],
}

const ALL: &str = "postgres mysql sqlite";

const RETYPED: Migration = Migration {
    on: ALL,
    setup: "CREATE TABLE t (v integer)",
    mapping: "sql = 'INSERT INTO t VALUES (:a)'",
    first: ("", r#"{"a":1}"#),
    change: "DROP TABLE t; CREATE TABLE t (v varchar(9))",
    batch: &[("", r#"{"a":"007"}"#)],
    is_refused: false,
    rows: &["007"],
};

const NEW_FUNCTION: Migration = Migration {
    on: "postgres",
    setup: "CREATE TABLE t (n integer, v numeric); CREATE FUNCTION f(real) RETURNS numeric LANGUAGE sql AS 'SELECT $1::numeric'",
    mapping: "sql = 'INSERT INTO t VALUES (0, f(:a)) -- a comment'",
    change: "DELETE FROM t; DROP FUNCTION f; CREATE FUNCTION f(float8) RETURNS numeric LANGUAGE sql AS 'SELECT $1::numeric'",
    batch: &[("", r#"{"a":12345.67}"#)],
    rows: &["0 12345.67"],
    ..RETYPED
};

const CASCADE: Migration = Migration {
    on: "postgres",
    setup: "CREATE TABLE t (id integer PRIMARY KEY, a integer); INSERT INTO t VALUES (1, NULL), (2, 1), (3, 2)",
    mapping: "mode = 'upsert'\ndelete = 'tombstone'",
    first: ("4", r#"{"a":null}"#),
    change: "ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES t (id) ON DELETE CASCADE",
    batch: &[("2", r#"{"a":4}"#), ("1", "")],
    is_refused: false,
    rows: &["2 4", "3 2", "4 null"],
};

const MIGRATIONS: [Migration; 15] = [
    RETYPED,
    Migration { mapping: "columns.v.sql = ':a'", ..RETYPED },
    Migration {
        on: "postgres",
        setup: "CREATE TABLE t (v real)",
        change: "ALTER TABLE t ALTER v TYPE numeric(12,2)",
        batch: &[("", r#"{"a":12345.67}"#)],
        rows: &["1.00", "12345.67"],
        ..RETYPED
    },
    Migration {
        on: "postgres",
        setup: "CREATE TABLE t (v timestamp)",
        mapping: "sql = 'INSERT INTO t VALUES (:a)'\nzone = 'Europe/Berlin'",
        first: ("", r#"{"a":"2026-07-01T10:00:00Z"}"#),
        change: "DELETE FROM t; ALTER TABLE t ALTER v TYPE timestamptz",
        batch: &[("", r#"{"a":"2026-07-01T10:00:00Z"}"#)],
        rows: &["2026-07-01 10:00:00+00"],
        ..RETYPED
    },
    Migration {
        setup: "CREATE TABLE t (n integer, v varchar(9)); CREATE VIEW w AS SELECT n AS a FROM t",
        on: "postgres mysql",
        mapping: "sql = 'INSERT INTO w VALUES (:a)'",
        change: "DROP VIEW w; CREATE VIEW w AS SELECT v AS a FROM t",
        rows: &["1 null", "null 007"],
        ..RETYPED
    },
    NEW_FUNCTION,
    Migration {
        setup: "CREATE TABLE t (v float8); CREATE PROCEDURE \"Put it\"(real) LANGUAGE sql AS 'INSERT INTO t VALUES ($1)'",
        mapping: "sql = 'call /* A comment. */ \"Put it\" (:a)'",
        change: "DROP PROCEDURE \"Put it\"; CREATE PROCEDURE \"Put it\"(float8) LANGUAGE sql AS 'INSERT INTO t VALUES ($1)'",
        batch: &[("", r#"{"a":0.1}"#)],
        rows: &["0.1", "1"],
        ..NEW_FUNCTION
    },
    Migration {
        setup: "CREATE TABLE t (v numeric); CREATE FUNCTION f(real) RETURNS numeric LANGUAGE sql AS 'SELECT $1::numeric';
                CREATE PROCEDURE put(numeric) LANGUAGE sql AS 'INSERT INTO t VALUES ($1)'",
        mapping: "sql = 'CALL Put(f(:a))'",
        rows: &["12345.67"],
        ..NEW_FUNCTION
    },
    // The expression that changes is not the first one of its table.
    Migration {
        mapping: "columns.n.sql = '0 * :b'\ncolumns.b.constant = 1\ncolumns.v.sql = 'f(:a)'\nby_name = true",
        ..NEW_FUNCTION
    },
    Migration {
        on: "postgres",
        setup: "CREATE TABLE t (v integer); CREATE TABLE rates (since timestamp, rate integer)",
        mapping: "columns.v.sql = '(SELECT max(rate) FROM rates WHERE since <= :a)'\nzone = 'Europe/Berlin'",
        first: ("", r#"{"a":"2026-07-01T10:00:00Z"}"#),
        change: "ALTER TABLE rates ALTER since TYPE timestamptz;
                 INSERT INTO rates VALUES ('2026-07-01T09:00:00Z', 1), ('2026-07-01T11:00:00Z', 2)",
        batch: &[("", r#"{"a":"2026-07-01T10:00:00Z"}"#)],
        rows: &["1", "null"],
        ..RETYPED
    },
    Migration { on: "postgres mysql", ..CASCADE },
    // The tombstone has only a part of the new key, so it is bad.
    Migration {
        setup: "CREATE TABLE t (tenant integer NOT NULL DEFAULT 1, id integer, a integer, PRIMARY KEY (id))",
        change: "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (tenant, id); INSERT INTO t VALUES (2, 4, 0)",
        batch: &[("4", "")],
        rows: &["1 4 null", "2 4 0"],
        ..CASCADE
    },
    Migration { on: "postgres sqlite", ..DROPPED_INDEX },
    Migration { on: "mysql", change: "DROP INDEX by_id ON t; INSERT INTO t VALUES (4, 1)", ..DROPPED_INDEX },
    Migration {
        setup: "CREATE TABLE t (id text PRIMARY KEY, a integer);
                CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
        first: (r#""ab""#, r#"{"a":1}"#),
        change: "ALTER TABLE t ALTER id TYPE text COLLATE folded",
        batch: &[(r#""AB""#, r#"{"a":2}"#)],
        is_refused: true,
        rows: &["ab 1"],
        ..CASCADE
    },
];

const DROPPED_INDEX: Migration = Migration {
    on: ALL,
    setup: "CREATE TABLE t (id integer NOT NULL, a integer); CREATE UNIQUE INDEX by_id ON t (id); INSERT INTO t VALUES (4, 1)",
    mapping: "mode = 'update'\nkey = ['id']\ndelete = 'none'",
    first: ("4", r#"{"a":0}"#),
    change: "DROP INDEX by_id; INSERT INTO t VALUES (4, 1)",
    batch: &[("4", r#"{"a":2}"#)],
    is_refused: true,
    rows: &["4 0", "4 1"],
};

impl Migration {
    /// Returns the number of bad records unless the table is refused, and the rows.
    async fn run<P: TestDatabase>(&self, restarts: bool) -> (Option<usize>, Vec<String>) {
        let database = P::make("migration").await;
        database.execute(self.setup).await;
        let mut writer = connect(database.url(), self.mapping).await.unwrap();
        writer.follows_migrations = true;
        assert_eq!(write(&mut writer, &[self.first]).await, Ok(Vec::new()), "{}", self.mapping);

        database.execute(self.change).await;
        let written = async {
            if restarts {
                drop(writer);
                writer = connect(database.url(), self.mapping).await?;
            }
            write(&mut writer, self.batch).await
        };
        (written.await.ok().map(|bad| bad.len()), rows(&database).await)
    }
}

async fn a_running_sink_writes_what_a_restarted_one_writes<P: TestDatabase>() {
    let mut differences = Vec::new();
    for migration in MIGRATIONS.iter().filter(|migration| migration.on.contains(P::KIND)) {
        let Migration { change, mapping, .. } = migration;
        let restarted = migration.run::<P>(true).await;
        assert_eq!(restarted.0.is_none(), migration.is_refused, "{change}\n{mapping}");
        assert_eq!(restarted.1, migration.rows, "{change}\n{mapping}");

        let running = migration.run::<P>(false).await;
        if running != restarted {
            differences.push(format!("{change} under {mapping:?}: {running:?}, not {restarted:?}"));
        }
    }
    assert!(differences.is_empty(), "{differences:#?}");
}
