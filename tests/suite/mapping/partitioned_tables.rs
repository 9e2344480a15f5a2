//! A write to a large partitioned table reads, locks and compiles no more than it needs.

use std::ops::RangeInclusive;

use oncesink::postgres::Postgres;
use oncesink::store::Store;
use oncesink::{Part, Statements, TopicPartition};
use oncesink_test_support::database::Session;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::production::{PartitionedTable, TableStatistics, has_jit, own_database};
use oncesink_test_support::{SeededRandom, Servers, url};

use super::fixture::{Fixture, UPSERT, row_trigger};
use crate::harness::postgres_config;
use crate::harness::writer::{Message, Settings, Writer, migrate};

const COMPLETE: &str = r#""status":"paid","amount":7777,"note":"a""#;
const PARTIAL: &str = r#""amount":7777"#;
const UPSERT_BY_PRIMARY_KEY: &str = "table = { mode = 'upsert', delete = 'tombstone' }";
const TIMESTAMP_TRIGGER: &str = "
    CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.updated_at = now(); RETURN NEW; END';
    CREATE TRIGGER touch BEFORE UPDATE ON t FOR EACH ROW WHEN (OLD.* IS DISTINCT FROM NEW.*)
        EXECUTE FUNCTION touch()";

/// The table `t` with 365 partitions, in a database of its own.
struct LargeTable {
    url: String,
    table: PartitionedTable,
    session: Session,
    /// The highest ID in the newest partition that no record has used.
    last_unused: u64,
}

impl LargeTable {
    async fn create() -> Self {
        let url = own_database(Servers::shared().await.postgres()).await.url().to_owned();
        let table = PartitionedTable { rows_per_partition: 10, ..PartitionedTable::new("t") };
        table.create(&url).await;
        migrate(&url).await;

        // The newest partition is large, and the oldest has a constraint of its own.
        let last_unused = table.rows() + 20_000;
        let setup = format!(
            "INSERT INTO t (id, created_at, status) SELECT id, '{}', 'new' FROM generate_series({}, {last_unused}) AS id;
             ALTER TABLE t ALTER status SET NOT NULL, ADD CHECK (amount >= 0);
             ALTER TABLE t_1 ADD CHECK (id > 0);
             CREATE INDEX ON t (created_at);
             ANALYZE t",
            PartitionedTable::NEWEST,
            table.rows() + 1
        );
        let mut session = Session::open(&url).await.unwrap();
        session.execute(&setup).await.unwrap();
        session.close().await.unwrap();
        TableStatistics::after_writes(&url, "t", last_unused).await;

        Self { session: Session::open(&url).await.unwrap(), url, table, last_unused }
    }

    fn take_ids(&mut self, count: u64) -> RangeInclusive<u64> {
        self.last_unused -= count;
        self.last_unused + 1..=self.last_unused + count
    }

    /// Opens a sink and writes one batch. Returns the number of bad records.
    async fn write(&self, mappings: &str, batch: &[Message]) -> usize {
        let topics = ["t".to_owned()].into();
        let settings = Settings { url: &self.url, is_pooled: false, mappings, topics, partitions: 1 };
        let mut writer = Writer::connect(&settings).await.expect(mappings);

        let parts = writer.write(batch).await.expect(mappings).concat();
        parts.iter().flat_map(Part::bad_records).count()
    }

    /// Does the same while the oldest partition is locked.
    async fn write_beside_maintenance(&self, mappings: &str, batch: &[Message]) -> usize {
        let maintenance = self.table.lock_oldest_partition(&self.url).await;
        let bad_records = self.write(mappings, batch).await;

        maintenance.release().await;
        bad_records
    }

    /// Writes records for existing rows in descending order, and checks how many rows the server has read.
    async fn change_rows(&mut self, mappings: &str, count: u64, members: &[&str]) {
        let before = TableStatistics::read(&mut self.session, "t").await;
        let records = self.take_ids(count).rev().zip(members.iter().cycle());
        let batch = Vec::from_iter(records.map(|(id, members)| message(id, members)));

        assert_eq!(self.write_beside_maintenance(mappings, &batch).await, 0);

        let after = TableStatistics::after_writes(&self.url, "t", before.rows_written + count).await;
        let read = after.rows_read - before.rows_read;
        assert!(read <= 5 * count, "{mappings} {members:?}: {read} rows were read for {count} records");
    }

    async fn count(&mut self, condition: &str) -> String {
        let query = format!("SELECT count(*) FROM t WHERE {condition}");
        self.session.texts(&query).await.remove(0).remove(0).unwrap()
    }
}

/// Returns a record for the newest partition. Without members, it is a tombstone.
fn message(id: u64, members: &str) -> Message {
    let key = format!(r#""id":{id},"created_at":"{}""#, PartitionedTable::NEWEST);
    Message {
        place: TopicPartition::new("t", 0),
        key: format!("{{{key}}}"),
        value: (!members.is_empty()).then(|| format!("{{{key},{members}}}")),
        header: None,
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn keyed_statements_read_few_rows_and_lock_only_their_partitions() {
    let mut table = LargeTable::create().await;
    // Records with alternating columns are written row by row.
    let alternating = [PARTIAL, r#""amount":7777,"note":"b""#];

    for trigger in ["SELECT", TIMESTAMP_TRIGGER] {
        table.session.execute(trigger).await.unwrap();
        for count in [30, 600] {
            for members in [&[COMPLETE][..], &[PARTIAL], &alternating, &[""]] {
                table.change_rows(UPSERT_BY_PRIMARY_KEY, count, members).await;
            }
            table.change_rows("table = { mode = 'update', delete = 'none' }", count, &[PARTIAL]).await;
        }
    }

    assert_eq!(table.count("amount = 7777").await, (2 * 630 * 4).to_string());
    assert_eq!(table.count("updated_at IS NOT NULL").await, (630 * 4).to_string());
    assert_eq!(table.count("true").await, (table.table.rows() + 20_000 - 2 * 630).to_string());
}

#[tokio::test]
#[ignore = "slow"]
async fn many_single_rows_use_prepared_statements_unless_a_partition_is_locked() {
    const UPDATE: &str = "table = { mode = 'update', delete = 'none' }";
    // Only a statement that is run with EXECUTE has numbered parameters.
    const TRIGGER: &str = "
        CREATE FUNCTION note_planning() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE context text; BEGIN
            GET DIAGNOSTICS context = PG_CONTEXT;
            NEW.note = CASE WHEN split_part(context, chr(10), 2) LIKE '%$1%' THEN 'replanned' ELSE 'prepared' END;
            RETURN NEW;
        END $$;
        CREATE TRIGGER note_planning BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION note_planning()";

    let mut table = LargeTable::create().await;
    table.session.execute(TRIGGER).await.unwrap();

    for (count, is_locked, expected) in
        [(30, false, "replanned"), (1200, false, "prepared"), (1200, true, "replanned")]
    {
        let ids = table.take_ids(count);
        let batch = Vec::from_iter(ids.clone().map(|id| message(id, PARTIAL)));
        let bad_records = match is_locked {
            true => table.write_beside_maintenance(UPDATE, &batch).await,
            false => table.write(UPDATE, &batch).await,
        };

        let written = format!("id BETWEEN {} AND {} AND note = '{expected}'", ids.start(), ids.end());
        assert_eq!((bad_records, table.count(&written).await), (0, count.to_string()), "{expected}");
    }
}

#[tokio::test]
async fn looking_for_locked_partitions_leaves_no_lock() {
    let locks = "SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND relation = 't2'::regclass";
    let setup = format!(
        "CREATE TABLE t (ext int PRIMARY KEY, name text NOT NULL, n int, locks int) PARTITION BY RANGE (ext);
         CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (1) TO (1000);
         CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (1000) TO (2000);
         INSERT INTO t SELECT ext, 'a' FROM generate_series(1, 50) AS ext;
         ALTER ROLE @role SET plan_cache_mode = force_custom_plan;
         {}",
        row_trigger("BEFORE UPDATE", &format!("NEW.locks = ({locks});"))
    );
    let mut fixture = Fixture::on_postgres(&setup, UPSERT).await;

    fixture.write((1..=50).map(|ext| (ext, r#""n":1"#))).await;

    assert_eq!(fixture.query("SELECT DISTINCT locks FROM t").await, "0");
}

#[tokio::test]
#[ignore = "slow"]
async fn bad_records_are_found_while_an_old_partition_is_locked() {
    let mut table = LargeTable::create().await;

    for (mappings, first_id) in [("table.mode = 'insert'", 100_000), (UPSERT_BY_PRIMARY_KEY, 200_000)] {
        let members = |nth| if nth % 100 == 7 { r#""status":"paid","amount":-1"# } else { COMPLETE };
        let batch = Vec::from_iter((0..300).map(|nth| message(first_id + nth, members(nth))));
        assert_eq!(table.write_beside_maintenance(mappings, &batch).await, 3);
    }

    assert_eq!(table.count("amount = 7777").await, "594");
}

#[tokio::test]
#[ignore = "slow"]
async fn misleading_statistics_do_not_make_each_key_read_its_partition() {
    // Nearly all values of `created_at` are unique, but the rows to change share one.
    let imported = format!(
        "CREATE INDEX ON t (created_at);
         INSERT INTO t SELECT id, timestamptz '{0}' + greatest(id - 300, 0) * interval '1 s' FROM generate_series(1, 20000) AS id",
        PartitionedTable::NEWEST
    );
    let small =
        format!("INSERT INTO t SELECT id, '{}' FROM generate_series(1, 300) AS id", PartitionedTable::NEWEST);

    let refilled = format!("{imported}; DELETE FROM t; ANALYZE t; {small}");

    for (contents, written) in
        [(format!("{imported}; ANALYZE t"), 20_000), (format!("{small}; ANALYZE t"), 300), (refilled, 40_300)]
    {
        let table = PartitionedTable { partitions: 2, rows_per_partition: 0, ..PartitionedTable::new("t") };
        let url = own_database(Servers::shared().await.postgres()).await.url().to_owned();
        table.create(&url).await;
        migrate(&url).await;

        let mut session = Session::open(&url).await.unwrap();
        session
            .execute(&format!("ALTER TABLE t_2 SET (autovacuum_enabled = off); {contents}"))
            .await
            .unwrap();
        session.close().await.unwrap();
        TableStatistics::after_writes(&url, "t", written).await;

        let mut table =
            LargeTable { session: Session::open(&url).await.unwrap(), url, table, last_unused: 300 };
        table.change_rows("table = { mode = 'update', delete = 'none' }", 150, &[PARTIAL]).await;
        table.change_rows(UPSERT_BY_PRIMARY_KEY, 150, &[""]).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn every_kind_of_partitioning_gives_the_rows_of_a_plain_table() {
    const COLUMNS: &str = "id serial, ext int UNIQUE, name text NOT NULL, n int CHECK (n >= 0)";
    const LAYOUTS: [&str; 3] = [
        "PARTITION BY RANGE (ext);
         CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (-200) TO (-3);
         CREATE TABLE t2 PARTITION OF t FOR VALUES FROM (-3) TO (256) PARTITION BY HASH (ext);
         CREATE TABLE t21 PARTITION OF t2 FOR VALUES WITH (MODULUS 2, REMAINDER 0);
         CREATE TABLE t22 PARTITION OF t2 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
         CREATE TABLE t3 PARTITION OF t DEFAULT",
        "PARTITION BY LIST (ext);
         CREATE TABLE t1 PARTITION OF t FOR VALUES IN (-400, -1, 0, 1, 399);
         CREATE TABLE t2 (n int CONSTRAINT t_n_check CHECK (n >= 0), name text NOT NULL, ext int, id int NOT NULL);
         ALTER TABLE t ATTACH PARTITION t2 DEFAULT",
        "PARTITION BY HASH (ext);
         CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
         CREATE TABLE t2 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1)",
    ];
    const ROWS: &str = "SELECT id, ext, name, n FROM t ORDER BY ext";
    let shapes = [r#""name":"it's","n":1"#, r#""n":2"#, r#""name":"b""#, "", r#""n":-1"#];

    for (layout, seed) in LAYOUTS.into_iter().zip(1..) {
        let grant = "GRANT USAGE ON t_id_seq TO @role";
        let mut plain = Fixture::on_postgres(&format!("CREATE TABLE t ({COLUMNS}); {grant}"), UPSERT).await;
        let setup = format!("CREATE TABLE t ({COLUMNS}) {layout}; {grant}");
        let mut partitioned = Fixture::on_postgres(&setup, UPSERT).await;

        let mut batches = vec![Vec::from_iter((-400..400).map(|ext| (ext, shapes[0])))];
        let mut random = SeededRandom::new(seed);
        for (count, kinds) in [(1, 1..2), (40, 1..2), (700, 1..2), (90, 3..4), (900, 0..1), (200, 0..5)] {
            let mut record =
                || (random.index(800) as i32 - 400, shapes[random.within(kinds.clone()) as usize]);
            batches.push(Vec::from_iter((0..count).map(|_| record())));
        }

        for batch in batches {
            assert_eq!(partitioned.write(batch.clone()).await, plain.write(batch).await, "{layout}");
            assert_eq!(partitioned.query(ROWS).await, plain.query(ROWS).await, "{layout}");
        }
    }
}

#[tokio::test]
async fn only_the_queries_of_users_are_compiled() {
    let server = PostgresServer::start_with(&[]).await;
    assert!(has_jit(server.url()).await);
    PartitionedTable { rows_per_partition: 10, ..PartitionedTable::new("unrelated") }
        .create(server.url())
        .await;
    migrate(server.url()).await;

    // The server logs the plan of each statement of the role, including whether it was compiled.
    let setup = "CREATE TABLE t (ext int PRIMARY KEY, n int CHECK (n >= 0), name text);
                 CREATE ROLE watched LOGIN SUPERUSER PASSWORD 'watched';
                 ALTER ROLE watched SET session_preload_libraries = auto_explain;
                 ALTER ROLE watched SET auto_explain.log_min_duration = 0;
                 ALTER ROLE watched SET jit_above_cost = 1000";
    let watched = url::with_account(server.url(), "watched", "watched");
    let mut fixture = Fixture::new(server.url(), &watched, setup, UPSERT).await;

    assert_eq!(fixture.write([(1, r#""n":1"#), (2, r#""n":-1"#)]).await, [1]);
    assert!(!server.log().contains("JIT:"));

    let store = Postgres::new(postgres_config(&watched), "handler").unwrap();
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    let heavy = "SELECT sum(n) FROM generate_series(1, 200000) AS n";
    oncesink::sqlx::query(heavy).execute(tx.sql()).await.unwrap();
    assert!(server.log().contains("JIT:"));
}

#[tokio::test]
async fn triggers_see_the_planner_settings_of_the_server() {
    let changed = "SELECT coalesce(string_agg(name, ' '), 'none') FROM pg_settings
                   WHERE category LIKE 'Query Tuning%' AND setting <> reset_val";
    let setup = format!(
        "CREATE TABLE t (ext int PRIMARY KEY, name text NOT NULL, n int, changed text) PARTITION BY HASH (ext);
         CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 1, REMAINDER 0);
         INSERT INTO t SELECT ext, 'a' FROM generate_series(1, 600) AS ext;
         {}",
        row_trigger("BEFORE UPDATE", &format!("NEW.changed = ({changed});"))
    );

    for is_harmless in [false, true] {
        let mappings =
            format!("table = {{ mode = 'upsert', delete = 'none', harmless_triggers = {is_harmless} }}");
        let mut fixture = Fixture::on_postgres(&setup, &mappings).await;

        fixture.write((1..=600).rev().map(|ext| (ext, r#""n":1"#))).await;
        assert_eq!(fixture.query("SELECT DISTINCT changed FROM t").await, "none");
    }
}
