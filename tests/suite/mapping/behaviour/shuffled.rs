//! Randomly ordered records with few keys give the same rows in one batch as in separate batches.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::batches::write_case;
use super::case::{Case, kv, tombstone};
use super::sections::{ORDERS, SET_OR_ADD, WITH_LINES};
use super::{CaseDatabase, mysql, postgres, sqlite};

const TABLE: &str = "CREATE TABLE t (id integer PRIMARY KEY, a integer, b varchar(40), v integer, gone boolean); INSERT INTO t (id, v) VALUES (0, 5), (1, 5), (2, 5), (3, 5)";
/// In these templates, `#` is replaced with the record's number.
const PLAIN: &[&str] = &[r#"{"a":#}"#, r#"{"b":#}"#, r#"{"a":#,"b":#}"#];
const EVENTS: &[&str] = &[
    r#"{"op":"u","after":{"a":#,"b":#}}"#,
    r#"{"op":"u","after":{"a":#,"b":"__debezium_unavailable_value"}}"#,
    r#"{"op":"d","before":{}}"#,
];

async fn assert_batch_equals_single_records<W: CaseDatabase>() {
    let mut pipelines = vec![
        (
            ORDERS,
            WITH_LINES.to_owned(),
            &[r#"{"a":#}"#, r#"{"l":[]}"#, r#"{"a":#,"l":[{},{"q":0}]}"#, r#"{"l":{"q":#}}"#][..],
            "SELECT * FROM t LEFT JOIN l USING (id) ORDER BY id, nr",
        ),
        (
            TABLE,
            SET_OR_ADD.to_owned(),
            &[r#"{"is":"set","a":#}"#, r#"{"is":"add","a":#}"#],
            "SELECT * FROM t ORDER BY id",
        ),
    ];
    for delete in ["tombstone", "soft:gone"] {
        for (keys, values) in [
            (r#""columns":{"a":{"add":true}}"#, PLAIN),
            (r#""newer":"v","columns":{"v":"header.v"}"#, PLAIN),
            (r#""newer":"v","columns":{"v":"header.v"},"mode":"update""#, PLAIN),
            (r#""format":"debezium""#, EVENTS),
            (r#""format":"debezium","newer":"v","columns":{"v":"header.v"}"#, EVENTS),
        ] {
            pipelines.push((
                TABLE,
                format!(r#""t":{{"delete":"{delete}",{keys}}}"#),
                values,
                "SELECT * FROM t ORDER BY id",
            ));
        }
    }

    let seeds = if std::env::var_os("ONCESINK_TEST_EVERYTHING").is_some() { 12 } else { 1 };
    for (seed, (ddl, keys, values, query)) in
        pipelines.iter().cycle().take(seeds * pipelines.len()).enumerate()
    {
        let records = (0..40).map(|nth| {
            let choose = |what: &str, sides: usize| {
                let mut hasher = DefaultHasher::new();
                (seed, nth, what).hash(&mut hasher);
                hasher.finish() as usize % sides
            };
            // The records of a key are adjacent, so that they are merged in one stage.
            let key = (nth / 5).to_string();
            let record = values
                .get(choose("value", values.len() + 1))
                .map_or(tombstone(&key), |value| kv(&key, &value.replace('#', &nth.to_string())));
            record.header(
                "v",
                Some(choose("version", 10).to_string()).filter(|version| version != "0").as_deref(),
            )
        });
        let case = Case::new(ddl, "").tables(keys).records(records);
        let end = async |size| {
            let (db, bad, _) = write_case::<W>("shuffled", &case, size, false).await;
            (db.rows(query).await, bad.iter().map(|bad| (bad.offset, bad.code())).collect::<Vec<_>>())
        };
        let one_by_one = end(1).await;
        assert!(one_by_one.1.len() < 35, "{keys}: {one_by_one:?}");
        assert_eq!(end(case.records.len()).await, one_by_one, "seed {seed}: {keys}");
    }
}

#[tokio::test]
async fn batch_equals_single_records_on_postgres() {
    assert_batch_equals_single_records::<postgres::Postgres>().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn batch_equals_single_records_on_mysql() {
    assert_batch_equals_single_records::<mysql::Mysql>().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn batch_equals_single_records_on_sqlite() {
    assert_batch_equals_single_records::<sqlite::Sqlite>().await;
}
