//! A sink with many tables sends what is cheapest at its distance, and reads only the tables that it must.

use oncesink::{Part, TopicPartition};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::DelayProxy;

use crate::harness::writer::{Distance, Message, Settings, Writer};
use crate::harness::{TestDatabase, on_all, on_both};

on_both!(
    #[slow_on(mysql)]
    a_failure_reads_only_its_table_among_those_of_a_pattern,
    #[slow_on(postgres)]
    a_failure_reads_only_its_table_among_those_of_many_topics,
    #[ignore = "slow"]
    a_failure_reads_only_its_table_among_listed_mappings,
);

mod everywhere {
    use super::*;

    on_all!(all_altered_tables_of_a_batch_are_read_again);
}

/// How the mappings name the tables `t0`, `t1` and so on.
#[derive(Clone, Copy, PartialEq)]
enum Naming {
    Pattern,
    Topics,
    List,
}

/// A writer whose records have the field `t`, with the number of their table.
struct Tables {
    writer: Writer,
    naming: Naming,
    count: usize,
    next_id: usize,
}

impl Tables {
    async fn create(database: &impl TestDatabase, count: usize) {
        for table in 0..count {
            database
                .execute(&format!("CREATE TABLE t{table} (id integer PRIMARY KEY, n integer CHECK (n >= 0))"))
                .await;
        }
    }

    async fn open(url: &str, naming: Naming, count: usize, distance: Distance) -> Self {
        let listed = |table| format!("[[table]]\ntable = 't{table}'\nwhen.'value.t' = {table}\n");
        let mappings = match naming {
            Naming::Pattern => "table.table = 't${value.t}'".to_owned(),
            Naming::Topics => "table.exclude = ['value.t']".to_owned(),
            Naming::List => (0..count).map(listed).collect(),
        };

        let topics = (0..count).map(|table| naming.topic(table)).collect();
        let settings = Settings { url, is_pooled: false, mappings: &mappings, topics, partitions: 1 };
        crate::harness::writer::migrate(url).await;

        let mut writer = Writer::connect_at(&settings, distance).await.unwrap();
        writer.follows_migrations = true;
        Self { writer, naming, count, next_id: 0 }
    }

    /// Writes a record to each table, with the JSON members that `members` returns for it. Returns the number
    /// of bad records.
    async fn write(&mut self, members: impl Fn(usize) -> &'static str) -> usize {
        self.next_id += 1;
        let message = |table| Message {
            place: TopicPartition::new(self.naming.topic(table).as_str(), 0),
            key: String::new(),
            value: Some(format!(r#"{{"t":{table},"id":{},{}}}"#, self.next_id, members(table))),
            header: None,
        };

        let messages = Vec::from_iter((0..self.count).map(message));
        self.writer.write(&messages).await.unwrap().concat().iter().flat_map(Part::bad_records).count()
    }
}

impl Naming {
    fn topic(self, table: usize) -> String {
        if self == Self::Topics { format!("t{table}") } else { "events".to_owned() }
    }
}

const VALID: &str = r#""n":1"#;

/// Returns the round trips of a batch with a bad record, with a rejected one, and after an `ALTER TABLE`.
async fn round_trips_of_failures<D: TestDatabase>(naming: Naming, count: usize) -> Vec<u64> {
    let database = D::make("many_tables").await;
    Tables::create(&database, count).await;
    let proxy = DelayProxy::start(database.url(), std::time::Duration::ZERO);
    let mut tables = Tables::open(proxy.url(), naming, count, Distance::Far).await;
    assert_eq!(tables.write(|_| VALID).await, 0);

    let mut round_trips = Vec::new();
    for (members, bad_records) in [(r#""n":"many""#, 1), (r#""n":-1"#, 1), (VALID, 0)] {
        if bad_records == 0 {
            database.execute("ALTER TABLE t1 ADD COLUMN note text").await;
        }

        let before = proxy.round_trips();
        assert_eq!(tables.write(|table| if table == 1 { members } else { VALID }).await, bad_records);
        round_trips.push(proxy.round_trips() - before);
    }

    assert_eq!([database.count("t0").await, database.count("t1").await], [4, 2]);
    round_trips
}

/// Reading a table takes at least five round trips.
async fn assert_failures_read_one_table<D: TestDatabase>(naming: Naming) {
    let with_few = round_trips_of_failures::<D>(naming, 5).await;
    let with_many = round_trips_of_failures::<D>(naming, 25).await;

    println!("round trips with 5 tables: {with_few:?}, with 25: {with_many:?}");
    assert!(
        with_few.iter().zip(&with_many).all(|(few, many)| *many < few + 5),
        "{with_few:?}, {with_many:?}"
    );
}

async fn a_failure_reads_only_its_table_among_those_of_a_pattern<D: TestDatabase>() {
    assert_failures_read_one_table::<D>(Naming::Pattern).await;
}

async fn a_failure_reads_only_its_table_among_those_of_many_topics<D: TestDatabase>() {
    assert_failures_read_one_table::<D>(Naming::Topics).await;
}

async fn a_failure_reads_only_its_table_among_listed_mappings<D: TestDatabase>() {
    assert_failures_read_one_table::<D>(Naming::List).await;
}

async fn all_altered_tables_of_a_batch_are_read_again<D: TestDatabase>() {
    for naming in [Naming::Pattern, Naming::Topics, Naming::List] {
        let database = D::make("many_tables").await;
        Tables::create(&database, 4).await;
        let mut tables = Tables::open(database.url(), naming, 4, Distance::Near).await;
        tables.write(|_| VALID).await;

        for table in 1..4 {
            database.execute(&format!("ALTER TABLE t{table} ADD COLUMN note text")).await;
        }
        let bad_records = tables.write(|table| if table == 2 { r#""note":"new""# } else { VALID }).await;

        assert_eq!((bad_records, database.count("t3").await), (0, 2));
        assert_eq!(database.texts("SELECT note FROM t2 WHERE id = 2").await, ["new"]);
    }
}

#[tokio::test]
async fn each_table_gets_a_statement_nearby_and_all_share_a_block_at_a_distance() {
    // The other round trips are BEGIN, the offsets, the definitions and COMMIT. A block also needs the guard.
    for (distance, expected) in [(Distance::Near, 4 + 10), (Distance::Far, 4 + 3)] {
        let schema = Schema::make("many_tables").await;
        Tables::create(&schema, 10).await;
        let proxy = DelayProxy::start(schema.url(), std::time::Duration::ZERO);
        let mut tables = Tables::open(proxy.url(), Naming::Topics, 10, distance).await;
        tables.write(|_| VALID).await;

        let before = proxy.round_trips();
        tables.write(|_| VALID).await;

        assert_eq!((proxy.round_trips() - before, schema.count("t9").await), (expected, 2), "{distance:?}");
    }
}

/// The fingerprint of a table does not show the labels of an enum.
#[tokio::test]
async fn a_new_label_is_accepted_although_its_table_is_unaltered() {
    for naming in [Naming::Pattern, Naming::Topics, Naming::List] {
        let schema = Schema::make("many_tables").await;
        Tables::create(&schema, 3).await;
        schema.execute("CREATE TYPE mood AS ENUM ('calm'); ALTER TABLE t2 ADD COLUMN mood mood").await;
        let mut tables = Tables::open(schema.url(), naming, 3, Distance::Near).await;
        tables.write(|_| VALID).await;

        schema.execute("ALTER TYPE mood ADD VALUE 'glad'").await;
        let bad_records = tables.write(|table| [VALID, r#""n":"many""#, r#""mood":"glad""#][table]).await;

        assert_eq!((bad_records, schema.count("t2 WHERE mood = 'glad'").await), (1, 1));
    }
}

/// The first failure is about `t0`. Only the repeated batch shows that the default for `t1` has changed too,
/// which its fingerprint does not cover.
#[tokio::test]
async fn a_kept_table_is_read_again_before_a_second_failure_is_believed() {
    let schema = Schema::make("many_tables").await;
    Tables::create(&schema, 2).await;
    schema.execute("CREATE DOMAIN amount AS int DEFAULT 2; ALTER TABLE t1 ADD COLUMN amount amount").await;
    let mut tables = Tables::open(schema.url(), Naming::Topics, 2, Distance::Far).await;

    schema.execute("ALTER TABLE t0 ADD COLUMN note text; ALTER DOMAIN amount SET DEFAULT 3").await;
    let message = |(topic, id): (&str, i32)| Message {
        place: TopicPartition::new(topic, 0),
        key: String::new(),
        value: Some(format!(r#"{{"id":{id}{}}}"#, if id % 2 == 1 { r#","amount":9"# } else { "" })),
        header: None,
    };
    let messages = [("t0", 0), ("t1", 1), ("t1", 2), ("t1", 3), ("t1", 4)].map(message);
    tables.writer.write(&messages).await.unwrap();

    assert!(tables.writer.first_failure.unwrap().ends_with("t0 was altered"));
    assert_eq!(schema.texts("SELECT amount::text FROM t1 ORDER BY id").await, ["9", "3", "9", "3"]);
}

/// One statement for these rows would draw a number for each record, and not only for each new row.
#[tokio::test]
async fn the_distance_changes_no_generated_id() {
    for (options, setup) in [
        ("mode = 'insert-ignore'", ""),
        ("mode = 'upsert', delete = 'none'", "CREATE TABLE child () INHERITS (t0)"),
    ] {
        for distance in [Distance::Near, Distance::Far] {
            let schema = Schema::make("many_tables").await;
            let topics = std::collections::BTreeSet::from_iter((0..5).map(|table| format!("t{table}")));
            for table in &topics {
                schema.execute(&format!("CREATE TABLE {table} (id bigserial, ext integer UNIQUE)")).await;
            }
            schema.execute(&format!("INSERT INTO t0 (ext) VALUES (2); {setup}")).await;

            let message = |topic: &str, ext: i32| Message {
                place: TopicPartition::new(topic, 0),
                key: String::new(),
                value: Some(format!(r#"{{"ext":{ext}}}"#)),
                header: None,
            };
            let messages = topics.iter().flat_map(|topic| [1, 1, 2, 3].map(|ext| message(topic, ext)));
            let messages = Vec::from_iter(messages);

            let mappings = &format!("table = {{ key = ['ext'], key_from = 'value', {options} }}");
            let settings = Settings { url: schema.url(), is_pooled: false, mappings, topics, partitions: 1 };
            crate::harness::writer::migrate(schema.url()).await;
            Writer::connect_at(&settings, distance).await.unwrap().write(&messages).await.unwrap();

            let ids = schema.texts("SELECT id::text FROM t0 ORDER BY ext").await;
            assert_eq!(ids, ["2", "1", "3"], "{options} {distance:?}");
        }
    }
}

/// Writes the rows `(id, n)` to `t0`, and one row to each of the other tables. Returns the number of bad
/// records.
async fn upsert_beside_others(
    schema: &Schema,
    tables: usize,
    rows: &[(i32, i32)],
    distance: Distance,
) -> usize {
    let topics = std::collections::BTreeSet::from_iter((0..tables).map(|table| format!("t{table}")));
    let message = |topic: &str, (id, n): (i32, i32)| Message {
        place: TopicPartition::new(topic, 0),
        key: String::new(),
        value: Some(format!(r#"{{"id":{id},"n":{n}}}"#)),
        header: None,
    };
    let others = topics.iter().skip(1).map(|topic| message(topic, (1, 1)));
    let messages = Vec::from_iter(rows.iter().map(|row| message("t0", *row)).chain(others));

    let mappings = "table = { mode = 'upsert', key_from = 'value', delete = 'none' }";
    let settings = Settings { url: schema.url(), is_pooled: false, mappings, topics, partitions: 1 };
    crate::harness::writer::migrate(schema.url()).await;
    let written = Writer::connect_at(&settings, distance).await.unwrap().write(&messages).await.unwrap();
    written.concat().iter().flat_map(Part::bad_records).count()
}

#[tokio::test]
async fn rows_that_swap_a_deferrable_value_are_written_at_any_distance() {
    for (tables, distance) in [(3, Distance::Far), (6, Distance::Far), (6, Distance::Near)] {
        let schema = Schema::make("many_tables").await;
        Tables::create(&schema, tables).await;
        schema
            .execute("ALTER TABLE t0 ADD UNIQUE (n) DEFERRABLE; INSERT INTO t0 VALUES (1, 2), (2, 1)")
            .await;

        assert_eq!(upsert_beside_others(&schema, tables, &[(1, 1), (2, 2)], distance).await, 0, "{tables}");
        assert_eq!(schema.texts("SELECT n::text FROM t0 ORDER BY id").await, ["1", "2"]);
    }
}

/// A stable function does not see the rows of its own statement.
#[tokio::test]
async fn the_distance_changes_no_default_that_reads_its_table() {
    for (tables, expected) in [(3, ["0", "0"]), (6, ["0", "1"])] {
        for distance in [Distance::Near, Distance::Far] {
            let schema = Schema::make("many_tables").await;
            Tables::create(&schema, tables).await;
            let default = "CREATE FUNCTION earlier() RETURNS bigint STABLE LANGUAGE plpgsql
                               AS 'BEGIN RETURN (SELECT count(*) FROM t0); END';
                           ALTER TABLE t0 ADD COLUMN earlier bigint DEFAULT earlier()";
            schema.execute(default).await;

            assert_eq!(upsert_beside_others(&schema, tables, &[(1, 1), (2, 2)], distance).await, 0);
            let found = schema.texts("SELECT earlier::text FROM t0 ORDER BY id").await;
            assert_eq!(found, expected, "{tables} tables, {distance:?}");
        }
    }
}
