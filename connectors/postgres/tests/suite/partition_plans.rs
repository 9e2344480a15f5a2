//! A lookup in a partitioned table uses the index of its key, whatever the statistics say.
//!
//! The matrix combines layouts, orders of the key, indexes, statistics and workloads. Each table goes through
//! all states of the statistics, and all writes are rolled back, so that few rows have to be loaded.

use std::ops::RangeInclusive;

use oncesink::postgres::Tx;
use oncesink::{Batch, sqlx};
use oncesink_postgres::Tables;
use oncesink_test_support::Servers;
use oncesink_test_support::postgres::{Postgres, PostgresServer};

use crate::fixture::{Fixture, keyed};

const ROWS_READ_MAX: i64 = 5;
const BUFFERS_MAX: i64 = 25;

/// A partition column. Its value is an expression of the number `n`.
struct Column {
    name: &'static str,
    sql_type: &'static str,
    value: &'static str,
}

const TENANT: Column = Column { name: "tenant", sql_type: "int", value: "n" };
const REGION: Column = Column { name: "region", sql_type: "text", value: "'region ' || n" };
const ACCOUNT: Column = Column { name: "account", sql_type: "uuid", value: "md5(n::text)::uuid" };
const DAY: Column = Column { name: "day", sql_type: "date", value: "date '2000-01-01' + n" };
const CREATED_AT: Column =
    Column { name: "created_at", sql_type: "timestamptz", value: "to_timestamp(n * 60)" };

/// A way to partition the table `t`.
struct Layout {
    columns: &'static [Column],
    /// The rest of `CREATE TABLE t (...) PARTITION BY`, and the statements that create the partitions.
    sql: &'static str,
}

const RANGE: Layout = Layout {
    columns: &[CREATED_AT],
    sql: "RANGE (created_at);
          CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (MINVALUE) TO ('1970-01-01 00:01Z');
          CREATE TABLE t2 PARTITION OF t FOR VALUES FROM ('1970-01-01 00:01Z') TO (MAXVALUE)",
};
const LIST: Layout = Layout {
    columns: &[REGION],
    sql: "LIST (region);
          CREATE TABLE t1 PARTITION OF t FOR VALUES IN ('region 0');
          CREATE TABLE t2 PARTITION OF t DEFAULT",
};
const HASH: Layout = Layout {
    columns: &[ACCOUNT],
    sql: "HASH (account);
          CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
          CREATE TABLE t2 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1)",
};
const RANGE_OF_TWO: Layout = Layout {
    columns: &[TENANT, DAY],
    sql: "RANGE (tenant, day);
          CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (MINVALUE, MINVALUE) TO (1, '2000-01-02');
          CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (1, '2000-01-02') TO (MAXVALUE, MAXVALUE)",
};
/// A list has only one column, so the second column is that of a second level.
const LIST_OF_RANGES: Layout = Layout {
    columns: &[TENANT, DAY],
    sql: "LIST (tenant);
          CREATE TABLE t1 PARTITION OF t FOR VALUES IN (0);
          CREATE TABLE t2 PARTITION OF t DEFAULT PARTITION BY RANGE (day);
          CREATE TABLE t21 PARTITION OF t2 FOR VALUES FROM (MINVALUE) TO ('2000-01-02');
          CREATE TABLE t22 PARTITION OF t2 DEFAULT",
};
const HASH_OF_TWO: Layout = Layout {
    columns: &[TENANT, REGION],
    sql: "HASH (tenant, region);
          CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
          CREATE TABLE t2 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1)",
};
const LAYOUTS: [&Layout; 6] = [&RANGE, &LIST, &HASH, &RANGE_OF_TWO, &LIST_OF_RANGES, &HASH_OF_TWO];

/// Where the partition columns are in the primary key.
#[derive(Clone, Copy)]
enum Position {
    First,
    Last,
}

/// One table of the matrix.
struct Table {
    layout: &'static Layout,
    position: Position,
    /// The partition column that has an index of its own.
    indexed: Option<&'static str>,
}

impl Table {
    fn all() -> Vec<Self> {
        let mut tables = Vec::new();
        for layout in LAYOUTS {
            for position in [Position::First, Position::Last] {
                tables.push(Self { layout, position, indexed: None });
                for column in layout.columns {
                    tables.push(Self { layout, position, indexed: Some(column.name) });
                }
            }
        }
        tables
    }

    fn key(&self) -> String {
        let columns = self.list(|column| column.name.to_owned());
        match self.position {
            Position::First => format!("{columns}, id"),
            Position::Last => format!("id, {columns}"),
        }
    }

    fn list(&self, item: impl Fn(&Column) -> String) -> String {
        self.layout.columns.iter().map(item).collect::<Vec<_>>().join(", ")
    }

    fn description(&self) -> String {
        let method = self.layout.sql.split(';').next().unwrap();
        format!("{method}, key ({}), index on {}", self.key(), self.indexed.unwrap_or("nothing"))
    }

    fn definition(&self) -> String {
        let columns = self.list(|column| format!("{} {}", column.name, column.sql_type));
        let index = self.indexed.map(|column| format!("CREATE INDEX ON t ({column});"));
        format!(
            "CREATE TABLE t (id bigint, {columns}, generated bigserial, status text NOT NULL,
                             amount int DEFAULT 0 CHECK (amount >= 0), PRIMARY KEY ({})) PARTITION BY {};
             {}
             DO $$ DECLARE leaf regclass; BEGIN
                 FOR leaf IN SELECT relid FROM pg_partition_tree('t') WHERE isleaf LOOP
                     EXECUTE format('ALTER TABLE %s SET (autovacuum_enabled = off)', leaf);
                 END LOOP;
             END $$",
            self.key(),
            self.layout.sql,
            index.unwrap_or_default()
        )
    }

    /// Returns a statement that inserts these IDs. `n` is an expression of `id`.
    fn insert(&self, ids: RangeInclusive<i32>, n: &str) -> String {
        format!(
            "INSERT INTO t (id, {}, status) SELECT id, {}, 'new'
               FROM (SELECT id, {n} AS n FROM generate_series({}, {}) AS id) AS numbers;",
            self.list(|column| column.name.to_owned()),
            self.list(|column| column.value.to_owned()),
            ids.start(),
            ids.end()
        )
    }

    /// Returns the states of the statistics, each with the statements that lead to it from the one before. In
    /// every state, the newest 1,000 rows have the same values in the partition columns.
    fn statistics(&self) -> Vec<(&'static str, String)> {
        const ANALYZE: &str = "ANALYZE t";
        let newer_rows = self.insert(20_001..=21_000, "20001");
        let daily_rows = self.insert(1..=20_000, "(id - 1) / 1000");
        let unique_rows_and_import = self.insert(10_001..=20_000, "least(id, 19001)");
        let import = self.insert(10_001..=20_000, "1");
        // A hash can send these rows to an empty partition, so they must make a large one by themselves.
        // Postgres 18 charges only one search for an index of up to three pages, however many values it is
        // given.
        let second_import = self.insert(20_001..=26_000, "20001");

        let mut states = vec![
            ("missing", daily_rows),
            ("fresh", ANALYZE.to_owned()),
            ("older than the newest rows", newer_rows.clone()),
            ("unique values and an import", format!("TRUNCATE t; {unique_rows_and_import} {ANALYZE}")),
            ("unique values, older than an import", newer_rows),
            ("only an import", format!("TRUNCATE t; {import} {ANALYZE}")),
            ("only an import, older than the newest rows", second_import),
        ];

        if self.is_protected_when_refilled() {
            let rows = self.insert(1..=5000, "(id - 1) / 1000");
            let refill = format!("TRUNCATE t; {rows} DELETE FROM t; {ANALYZE}; {rows}");
            states.push(("from when all rows were deleted", refill));
        }
        states
    }

    /// If a partition had only dead rows when it was analysed, the planner expects one row however it reads
    /// it. No hint then prevails over a second index.
    fn is_protected_when_refilled(&self) -> bool {
        self.indexed.is_none()
    }
}

/// The rows that a batch changes, by their distance from the newest row. Where the older rows have unique
/// values, the last batch has too many values for a list.
const BATCHES: [(&str, &str); 3] = [
    ("one value", "age < 20"),
    ("several values", "age < 18 OR age IN (1000, 2000)"),
    ("many values", "age < 20 OR age BETWEEN 1000 AND 1069"),
];

/// The name of each workload, and the members that follow the key. `None` is a tombstone.
const WORKLOADS: [(&str, Option<&str>); 4] = [
    ("partial records that can only update", Some(r#""amount":1"#)),
    ("partial records that may be new", Some(r#""status":"paid""#)),
    ("complete records without the generated ID", Some(r#""status":"paid","amount":1"#)),
    ("deletes", None),
];

/// Returns the keys of the rows that meet a condition on their `age`, as JSON objects.
async fn keys(fixture: &Fixture, key: &str, condition: &str) -> Vec<String> {
    let query = format!(
        "SELECT (SELECT row_to_json(k)::text FROM (SELECT {key}) AS k)
           FROM (SELECT *, (SELECT max(id) FROM t) - id AS age FROM t) AS aged WHERE {condition} ORDER BY id"
    );
    fixture.schema.column(&query).await
}

fn batch(keys: &[String], members: Option<&str>) -> Batch {
    let value = |key: &String| members.map(|members| format!("{},{members}}}", key.trim_end_matches('}')));
    let values: Vec<_> = keys.iter().map(value).collect();
    let records: Vec<_> =
        keys.iter().zip(&values).map(|(key, value)| (key.as_str(), value.as_deref())).collect();
    keyed(&records)
}

async fn open(fixture: &Fixture) -> Tables {
    fixture.open(r#"{"table":{"mode":"upsert","delete":"tombstone"}}"#, &["t"]).await.unwrap()
}

/// What a write has cost in the table and its indexes.
struct Cost {
    rows_read: i64,
    buffers: i64,
}

/// Writes a batch for existing rows, checks that each was changed, and undoes the changes.
async fn measure(tx: &mut Tx, sink: &Tables, keys: &[String], members: Option<&str>) -> Cost {
    const COUNTERS: &str = "
        WITH tables (oid) AS (SELECT relid::oid FROM pg_partition_tree('t') WHERE isleaf),
             relations (oid) AS (TABLE tables UNION ALL SELECT indexrelid FROM pg_index JOIN tables ON indrelid = oid)
        SELECT sum(pg_stat_get_xact_tuples_updated(oid) + pg_stat_get_xact_tuples_deleted(oid))::bigint,
               sum(pg_stat_get_xact_tuples_fetched(oid))::bigint
                   + (SELECT sum(pg_stat_get_xact_tuples_returned(oid))::bigint FROM tables),
               sum(pg_stat_get_xact_blocks_fetched(oid))::bigint
          FROM relations";

    let mut batch = batch(keys, members);
    batch.set_encoded(sink.encode(&batch).unwrap());

    let before: (i64, i64, i64) = sqlx::query_as(COUNTERS).fetch_one(tx.sql()).await.unwrap();
    sqlx::query("SAVEPOINT measured").execute(tx.sql()).await.unwrap();
    sink.write(tx, &batch).await.unwrap();
    let after: (i64, i64, i64) = sqlx::query_as(COUNTERS).fetch_one(tx.sql()).await.unwrap();
    sqlx::query("ROLLBACK TO measured").execute(tx.sql()).await.unwrap();

    assert_eq!(after.0 - before.0, keys.len() as i64, "the number of changed rows");
    Cost { rows_read: after.1 - before.1, buffers: after.2 - before.2 }
}

/// Runs every workload on these tables in every state of the statistics, and lists all cells that fail.
async fn assert_few_rows_are_read(server: &Postgres, tables: &[Table]) {
    let mut failures = Vec::new();

    for table in tables {
        let fixture = Fixture::on(server, "plans", &table.definition()).await;
        let sink = open(&fixture).await;

        for (statistics, sql) in table.statistics() {
            fixture.schema.execute(&sql).await;
            let mut tx = fixture.begin().await;

            for (values, condition) in BATCHES {
                let keys = keys(&fixture, &table.key(), condition).await;
                let records = keys.len() as i64;

                for (workload, members) in WORKLOADS {
                    let Cost { rows_read, .. } = measure(&mut tx, &sink, &keys, members).await;
                    if rows_read > ROWS_READ_MAX * records {
                        failures.push(format!(
                            "{}; {statistics}; {workload}; {values}: {rows_read} rows for {records} records",
                            table.description()
                        ));
                    }
                }
            }
        }
        fixture.schema.execute("DROP TABLE t").await;
    }

    assert!(failures.is_empty(), "{} cells read too much:\n{}", failures.len(), failures.join("\n"));
}

/// Checks that a key of two columns is searched only in its own partition of 64.
async fn assert_one_partition_is_searched(server: &Postgres) {
    const TABLE: &str = "
        CREATE TABLE t (tenant int, code text, id bigserial, status text NOT NULL, amount int,
                        PRIMARY KEY (tenant, code)) PARTITION BY HASH (tenant, code);
        DO $$ BEGIN FOR n IN 0..63 LOOP
            EXECUTE format('CREATE TABLE t%s PARTITION OF t FOR VALUES WITH (MODULUS 64, REMAINDER %1$s)', n);
        END LOOP; END $$;
        INSERT INTO t (tenant, code, status) SELECT n % 100, 'code ' || n, 'new' FROM generate_series(1, 40000) AS n;
        ANALYZE t";

    let fixture = Fixture::on(server, "plans", TABLE).await;
    let sink = open(&fixture).await;
    let keys = keys(&fixture, "tenant, code", "age < 400").await;

    let cost = measure(&mut fixture.begin().await, &sink, &keys, Some(r#""status":"paid","amount":1"#)).await;

    let records = keys.len() as i64;
    assert!(cost.buffers <= BUFFERS_MAX * records, "{} buffers for {records} records", cost.buffers);
}

#[tokio::test]
async fn lookups_read_few_rows_whatever_the_statistics() {
    let tables = [
        Table { layout: &RANGE, position: Position::First, indexed: Some("created_at") },
        Table { layout: &RANGE_OF_TWO, position: Position::First, indexed: None },
        Table { layout: &HASH_OF_TWO, position: Position::First, indexed: Some("tenant") },
    ];
    assert_few_rows_are_read(Servers::shared().await.postgres(), &tables).await;
}

#[tokio::test]
async fn hash_of_two_columns_is_searched_in_one_partition() {
    assert_one_partition_is_searched(Servers::shared().await.postgres()).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn whole_matrix_holds() {
    assert_few_rows_are_read(Servers::shared().await.postgres(), &Table::all()).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn whole_matrix_holds_on_postgres_18() {
    // The server with the extensions has that version, whichever the other tests use.
    let server = PostgresServer::start_with_extensions(&[]).await;
    let version = server.version().await;
    assert!(version.starts_with("18"), "{version}");

    assert_few_rows_are_read(&server, &Table::all()).await;
    assert_one_partition_is_searched(&server).await;
}
