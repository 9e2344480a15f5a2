//! The sink with many rows, many combinations of fields and many columns.

use oncesink::sqlx::{self, AssertSqlSafe};

use crate::fixture::{Fixture, batch};

#[tokio::test]
#[ignore = "slow"]
async fn opening_a_table_does_not_scan_the_system_catalogs() {
    let tables = "CREATE TABLE t (id bigint PRIMARY KEY, tags text[]) PARTITION BY HASH (id);
        CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 1, REMAINDER 0);
        DO $$ BEGIN FOR n IN 1..2000 LOOP EXECUTE format('CREATE TABLE other_%s (a int CHECK (a > 0))', n); END LOOP; END $$;
        ANALYZE pg_class, pg_type, pg_constraint";
    let mut tx = Fixture::new("crowded", tables).await.begin().await;
    let read = "SELECT sum(seq_tup_read)::bigint FROM pg_stat_xact_sys_tables WHERE relname IN ('pg_class', 'pg_type', 'pg_constraint')";
    let before: i64 = sqlx::query_scalar(read).fetch_one(tx.sql()).await.unwrap();

    let config = serde_json::from_str(r#"{"table":{"mode":"upsert","key":["id"],"delete":"none"}}"#).unwrap();
    oncesink_postgres::Tables::open(&config, &["t".to_owned()], &mut tx).await.unwrap();
    assert_eq!(sqlx::query_scalar::<_, i64>(read).fetch_one(tx.sql()).await.unwrap(), before);
}

#[tokio::test]
async fn locking_the_rows_of_a_stamped_table_does_not_scan_it() {
    let tables = "CREATE TABLE t (id int PRIMARY KEY, name text NOT NULL, n int, at timestamptz);
        INSERT INTO t (id, name) SELECT generate_series(1, 30000), 'a';
        CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.at := now(); RETURN NEW; END $$;
        CREATE TRIGGER stamp BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION stamp();
        ANALYZE t";
    let fixture = Fixture::new("stamped", tables).await;
    let config = r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#;
    let sink = fixture.open(config, &["t"]).await.unwrap();

    // The partial record makes the batch pass through its keys twice.
    let mut values = Vec::from_iter((1..300).map(|nth| format!(r#"{{"id":{},"name":"b"}}"#, nth * 100)));
    values.push(r#"{"id":15050,"n":1}"#.to_owned());

    let mut tx = fixture.begin().await;
    let read = "SELECT seq_tup_read FROM pg_stat_xact_user_tables WHERE relid = 't'::regclass";
    let before: i64 = sqlx::query_scalar(read).fetch_one(tx.sql()).await.unwrap();

    sink.write(&mut tx, &batch(&values)).await.unwrap();
    assert_eq!(sqlx::query_scalar::<_, i64>(read).fetch_one(tx.sql()).await.unwrap(), before);
}

#[tokio::test]
async fn catalog_check_uses_a_cached_plan() {
    let fixture = Fixture::new("planned", "CREATE TABLE t (id bigint)").await;
    let (sink, mut tx) = (fixture.open("{}", &["t"]).await.unwrap(), fixture.begin().await);

    // The server always plans the first five executions separately.
    for _ in 0..20 {
        sink.write(&mut tx, &batch(&[r#"{"id":1}"#])).await.unwrap();
    }

    let kept =
        "SELECT generic_plans FROM pg_prepared_statements WHERE statement LIKE '%AS' || ' fingerprint%'";
    let kept: i64 = sqlx::query_scalar(AssertSqlSafe(kept)).fetch_one(tx.sql()).await.unwrap();
    assert!(kept > 0, "no execution used a generic plan");
}

#[tokio::test]
async fn ten_thousand_rows_in_one_batch() {
    let fixture = Fixture::new("many", "CREATE TABLE t (seq bigint, amount numeric(12,2), note text)").await;
    let note = "é".repeat(100);
    let values: Vec<_> =
        (0..10_000).map(|seq| format!(r#"{{"seq":{seq},"amount":{seq}.25,"note":"{note}"}}"#)).collect();

    let sink = fixture.open("{}", &["t"]).await.unwrap();
    let written = fixture.write(&sink, &mut batch(&values)).await.unwrap();
    assert_eq!(written.total().records, 10_000);

    let found = fixture.rows("SELECT count(*), count(DISTINCT seq) AS seqs, sum(seq), sum(amount) AS amount, min(length(note)) AS note FROM t").await;
    assert_eq!(found, [r#"{"count":10000,"seqs":10000,"sum":49995000,"amount":49997500.00,"note":100}"#]);
}

#[tokio::test]
async fn rows_with_many_different_field_sets_keep_their_defaults() {
    // Each of the 1,024 rows has a different subset of ten fields.
    let columns: Vec<_> = (0..10).map(|index| format!("c{index} integer DEFAULT -1")).collect();
    let fixture = Fixture::new("shapes", &format!("CREATE TABLE t ({})", columns.join(", "))).await;
    let values: Vec<_> = (0..1024_u32)
        .map(|set| {
            let fields: Vec<_> = (0..10)
                .rev()
                .filter(|bit| set >> bit & 1 == 1)
                .map(|bit| format!(r#""c{bit}":{set}"#))
                .collect();
            format!("{{{}}}", fields.join(","))
        })
        .collect();

    let sink = fixture.open("{}", &["t"]).await.unwrap();
    fixture.write(&sink, &mut batch(&values)).await.unwrap();
    assert_eq!(fixture.schema.count("t").await, 1024);

    let masks: Vec<_> =
        (0..10).map(|index| format!("CASE WHEN c{index} = -1 THEN 0 ELSE {} END", 1 << index)).collect();
    let wrong: i64 = fixture
        .schema
        .value(&format!(
            "SELECT 1024 - count(DISTINCT mask) FROM (SELECT {} AS mask, greatest(c0, c1, c2, c3, c4, c5, c6, c7, c8, c9) AS said FROM t) AS x
              WHERE mask = said OR (mask = 0 AND said = -1)",
            masks.join(" + ")
        ))
        .await;
    assert_eq!(wrong, 0);
}

#[tokio::test]
async fn a_table_of_two_hundred_columns() {
    let columns: Vec<_> = (0..200).map(|index| format!("c{index} integer DEFAULT -1")).collect();
    let fixture = Fixture::new("wide", &format!("CREATE TABLE t ({})", columns.join(", "))).await;
    let sink = fixture.open("{}", &["t"]).await.unwrap();
    let all = |row: usize| {
        let fields: Vec<_> = (0..200).map(|index| format!(r#""c{index}":{}"#, row + index)).collect();
        format!("{{{}}}", fields.join(","))
    };

    let copied: Vec<_> = (0..300).map(all).collect();
    fixture.write(&sink, &mut batch(&copied)).await.unwrap();

    // Mix two hundred rows that each set a different column with rows that set all columns.
    let mut shapes: Vec<_> = (0..200).map(|index| format!(r#"{{"c{index}":{index}}}"#)).collect();
    shapes.extend((0..400).map(all));
    fixture.write(&sink, &mut batch(&shapes)).await.unwrap();
    assert_eq!(fixture.schema.count("t").await, 900);
    assert_eq!(fixture.schema.value::<i64>("SELECT count(*) FROM t WHERE c199 = c0 + 199").await, 700);
    assert_eq!(fixture.schema.value::<i64>("SELECT count(*) FROM t WHERE c199 = 199 AND c0 = -1").await, 1);
}
