//! Values that the server considers equal are the same key, within a batch and across batches.

use oncesink::plan::ConfiguredTableMappings;
use oncesink::sqlx::Executor;
use oncesink::{Class, SinkError};
use oncesink_mysql::Tables;

use crate::fixture::{Fixture, batch, keyed};

/// Each entry has the type of a key, four values, and the number of distinct keys among them.
const KEYS: &[(&str, [&str; 4], i64)] = &[
    ("varchar(20) collate utf8mb4_general_ci", [r#""a""#, r#""A""#, r#""a ""#, r#""b""#], 2),
    ("varchar(20) collate utf8mb4_0900_ai_ci", [r#""a""#, r#""A""#, r#""a ""#, r#""b""#], 3),
    ("varchar(20) collate utf8mb4_0900_as_cs", [r#""a""#, r#""A""#, r#""a""#, r#""á""#], 3),
    ("varchar(20)", [r#""ä""#, r#""A""#, r#""Ä""#, r#""b""#], 2),
    ("varchar(20) collate utf8mb4_unicode_ci", [r#""ß""#, r#""SS""#, r#""ss""#, r#""s""#], 2),
    ("varchar(20) collate utf8mb4_swedish_ci", [r#""ü""#, r#""y""#, r#""Y""#, r#""u""#], 2),
    ("varchar(20) collate utf8mb4_bin", [r#""a""#, r#""A""#, r#""a  ""#, r#""ä""#], 3),
    ("varchar(20) collate utf8mb4_nopad_bin", [r#""a""#, r#""a ""#, r#""a\u0000""#, r#""a""#], 3),
    ("varchar(20) character set latin1", [r#""é""#, r#""E""#, r#""€""#, r#""e""#], 2),
    (
        "varchar(20) character set latin1 collate latin1_general_cs",
        [r#""a""#, r#""A""#, r#""a ""#, r#""b""#],
        3,
    ),
    ("varchar(20) character set utf16", [r#""a""#, r#""A""#, r#""😀""#, r#""😁""#], 2),
    ("char(5)", [r#""ab""#, r#""ab  ""#, r#""AB""#, r#""b""#], 2),
    ("char(5) collate utf8mb4_nopad_bin", [r#""ab""#, r#""ab  ""#, r#""AB""#, r#""b""#], 3),
    ("varbinary(9)", [r#""00""#, r#""00""#, r#""""#, r#""0000""#], 3),
    ("binary(1)", [r#""61""#, r#""41""#, r#""61""#, r#""62""#], 3),
    ("decimal(30,2)", ["1", "1.00", "\"1.0\"", "1.01"], 2),
    (
        "decimal(30,0)",
        [
            "123456789012345678901",
            "123456789012345678902",
            "123456789012345678903",
            "1.23456789012345678903e20",
        ],
        3,
    ),
    ("double", ["0.0", "-0.0", "\"0\"", "0.1"], 2),
    ("float", ["0.1", "\"0.10\"", "1e-1", "-0.1"], 2),
    ("bigint unsigned", ["18446744073709551615", "18446744073709551614", "1e0", "1"], 3),
    ("bigint", ["-1", "\"-1\"", "9007199254740993", "9007199254740992"], 3),
    ("bit(3)", ["5", r#""101""#, "1", r#""001""#], 2),
    ("date", [r#""2026-01-01""#, r#""2026-01-01""#, r#""2026-01-02""#, r#""2026-01-02""#], 2),
    ("time(0)", [r#""12:00:00.1""#, r#""12:00:00.9""#, r#""12:00:00""#, r#""12:00:01""#], 2),
    (
        "datetime(3)",
        [
            r#""2026-01-01T00:00:00.1239""#,
            r#""2026-01-01 00:00:00.123""#,
            r#""2026-01-01T01:00:00.123+01:00""#,
            r#""2026-01-01T00:00:00.124""#,
        ],
        2,
    ),
    (
        "timestamp(0)",
        [
            r#""2026-01-01T00:00:00Z""#,
            r#""2026-01-01T02:00:00+02:00""#,
            r#""2026-01-01T00:00:00.9Z""#,
            r#""2026-01-01T00:00:01Z""#,
        ],
        2,
    ),
    ("year", ["2026", "\"2026\"", "2026.0", "2027"], 2),
    ("enum('sad','Sunny')", [r#""sad""#, r#""Sunny""#, r#""sad""#, r#""Sunny""#], 2),
    ("set('x','y')", [r#""x,y""#, r#""y,x""#, r#"["y","x"]"#, r#""x""#], 2),
    (
        "uuid",
        [
            r#""0E37DF36F69811E68DD4CB9CED3DF976""#,
            r#""0e37df36-f698-11e6-8dd4-cb9ced3df976""#,
            r#""0e37df36-f698-11e6-8dd4-cb9ced3df977""#,
            r#""{0e37df36-f698-11e6-8dd4-cb9ced3df977}""#,
        ],
        2,
    ),
    ("inet6", [r#""::1""#, r#""0:0:0:0:0:0:0:1""#, r#""::2""#, r#""2001:DB8::""#], 3),
];

const MERGING: &str =
    r#"{"table":{"mode":"upsert","key":["id"],"delete":"tombstone","columns":{"id":{"round":true}}}}"#;

fn reading(sql_type: &str) -> &'static str {
    match sql_type {
        _ if sql_type.contains("binary") => r#","columns":{"id":{"as":"hex"}}"#,
        _ if sql_type.contains("time") => r#","columns":{"id":{"round":true}}"#,
        _ => "",
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn keys_are_compared_as_the_server_compares_them_on_mysql() {
    let is_mariadb = Fixture::new("which", "").await.is_mariadb().await;
    for (sql_type, values, keys) in KEYS {
        // Skip the types and collations that only the other server has.
        let of_mariadb = sql_type.contains("nopad") || ["uuid", "inet6"].contains(sql_type);
        if is_mariadb && sql_type.contains("_0900_") || !is_mariadb && of_mariadb {
            continue;
        }
        let fixture =
            Fixture::new("keys", &format!("CREATE TABLE t (id {sql_type} PRIMARY KEY, n int)")).await;
        let config = format!(
            r#"{{"table":{{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"{}}}}}"#,
            reading(sql_type)
        );
        let sink = fixture.open(&config, &["t"]).await.unwrap();
        let rows: Vec<_> =
            values.iter().enumerate().map(|(n, id)| format!(r#"{{"id":{id},"n":{n}}}"#)).collect();
        for _ in 0..2 {
            let written = fixture.write(&sink, &mut batch(&rows)).await.unwrap();
            assert_eq!(fixture.database.count("t").await, *keys, "{sql_type} {values:?}");
            assert_eq!(written.total().records as i64, *keys, "one row for each key: {sql_type} {values:?}");

            // Writing the records one by one gives the same rows.
            let together = fixture.rows("SELECT n FROM t ORDER BY n").await;
            fixture.database.execute("DELETE FROM t").await;
            for row in &rows {
                fixture.write(&sink, &mut batch(&[row])).await.unwrap();
            }
            assert_eq!(fixture.rows("SELECT n FROM t ORDER BY n").await, together, "{sql_type} {values:?}");
        }
    }
}

#[tokio::test]
async fn changes_to_different_spellings_of_a_key_keep_their_order_on_mysql() {
    // Both byte orders are tried. Only the server knows that é equals E.
    for (one, other) in
        [("\"a\"", "\"A\""), ("\"A\"", "\"a\""), ("\"é\"", "\"E\""), ("\"E\"", "\"é\""), ("\"b\"", "\"b  \"")]
    {
        let fixture = Fixture::new(
            "spelling",
            "CREATE TABLE t (id varchar(20) COLLATE utf8mb4_general_ci PRIMARY KEY, n int, m int)",
        )
        .await;
        let sink = fixture.open(MERGING, &["t"]).await.unwrap();
        let rows = "SELECT concat_ws(':', n, m) FROM t";
        let (put, again) = (Some(r#"{"n":1,"m":1}"#), Some(r#"{"n":2}"#));
        for (records, expected) in [
            (vec![(one, put), (other, None)], vec![]),
            (vec![(one, None), (other, put)], vec!["1:1"]),
            (vec![(one, put), (other, again)], vec!["2:1"]),
            (vec![(other, again), (one, put), (other, None), (one, again)], vec!["2"]),
            (vec![(other, put), (one, None), ("\"z\"", None)], vec![]),
        ] {
            fixture.write(&sink, &mut keyed(&records)).await.unwrap();
            assert_eq!(fixture.rows(rows).await, expected, "{records:?}");
        }
        let ignoring = r#"{"table":{"mode":"insert-ignore","key":["id"],"columns":{"id":{"round":true}}}}"#;
        let sink = fixture.open(ignoring, &["t"]).await.unwrap();
        fixture.write(&sink, &mut keyed(&[(one, put), (other, again)])).await.unwrap();
        assert_eq!(fixture.rows(rows).await, ["1:1"]);
    }
}

#[tokio::test]
async fn trailing_spaces_and_ignorable_characters_do_not_change_a_padded_key_on_mysql() {
    for (collation, one, other) in [
        ("utf8mb4_unicode_ci", "\"a \\u0000\"", "\"a\""),
        ("utf8mb4_unicode_ci", "\"a\"", "\"A  \\u0001 \""),
        ("utf8mb4_uca1400_as_cs", "\"a \\u0000\"", "\"a\""),
        // This character has the largest number of collation weights.
        ("utf8mb4_uca1400_ai_ci", "\"\\ufdfa \\u0000\"", "\"\\ufdfa\""),
    ] {
        let fixture = Fixture::new("weightless", "").await;
        if collation.contains("uca1400") && !fixture.is_mariadb().await {
            continue;
        }
        let sql = format!("CREATE TABLE t (id varchar(20) COLLATE {collation} PRIMARY KEY, n int)");
        fixture.database.execute(&sql).await;
        let sink = fixture.open(MERGING, &["t"]).await.unwrap();
        let (first, second) = (Some(r#"{"n":1}"#), Some(r#"{"n":2}"#));
        for (records, expected) in [
            (vec![(one, first), (other, second)], vec!["2"]),
            (vec![(other, first), (one, second)], vec!["2"]),
            (vec![(other, first), (one, None)], vec![]),
            (vec![(one, first), (other, None)], vec![]),
        ] {
            fixture.write(&sink, &mut keyed(&records)).await.unwrap();
            assert_eq!(fixture.rows("SELECT n FROM t").await, expected, "{collation} {records:?}");
        }
    }
}

#[tokio::test]
async fn key_outside_the_columns_character_set_is_a_bad_record_on_mysql() {
    for charset in ["latin2", "cp1251", "sjis"] {
        let sql = format!("CREATE TABLE t (id varchar(20) CHARACTER SET {charset} PRIMARY KEY, n int)");
        let fixture = Fixture::new("foreign", &sql).await;
        for config in [
            r#"{"table":{"mode":"upsert","key":["id"],"delete":"tombstone"}}"#,
            r#"{"table":{"mode":"update","key":["id"],"delete":"none"}}"#,
        ] {
            let sink = fixture.open(config, &["t"]).await.unwrap();
            let value = config.contains("update\"").then_some(r#"{"n":1}"#);
            let written = fixture.write(&sink, &mut keyed(&[("\"😀\"", value)])).await;
            match written {
                Err(SinkError::Failed(found)) => {
                    assert_eq!(found.class, Class::BadRecord, "{charset} {found}")
                }
                Err(SinkError::Bad(_)) => {}
                other => panic!("{charset} {config}: {other:?}"),
            }
        }
    }
}

#[tokio::test]
async fn a_new_row_has_the_first_spelling_of_its_key_on_mysql() {
    for (first, second) in [("a", "A"), ("é", "E"), ("E", "é")] {
        let fixture =
            Fixture::new("first", "CREATE TABLE t (id varchar(20) PRIMARY KEY, n int, m int)").await;
        let upsert = r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#;
        let rows = [format!(r#"{{"id":"{first}","n":1}}"#), format!(r#"{{"id":"{second}","n":2,"m":3}}"#)];
        fixture.put(upsert, &rows).await.unwrap();
        assert_eq!(fixture.rows("SELECT concat(id, n, m) FROM t").await, [format!("{first}23")]);
    }
}

#[tokio::test]
async fn locally_folded_collations_agree_with_the_server_on_mysql() {
    let fixture = Fixture::new("plain", "").await;
    let plain: Vec<String> = (33_u8..127)
        .filter(|byte| byte.is_ascii_alphanumeric() || b"-_.:/".contains(byte))
        .map(|byte| char::from(byte).to_string())
        .collect();
    let list: Vec<_> = plain.iter().map(|one| format!("SELECT '{one}' c")).collect();
    let list = list.join(" UNION ALL ");

    let name = if fixture.is_mariadb().await { "full_collation_name" } else { "collation_name" };
    let known =
        format!("SELECT concat({name}) FROM information_schema.collation_character_set_applicability");
    let known = fixture.rows(&known).await;

    let mut tried = 0;
    for collation in
        oncesink_mysql::internal::folded_collations().filter(|name| known.contains(&(*name).to_owned()))
    {
        let charset = collation.split('_').next().unwrap();
        let pairs = format!(
            "SELECT count(*) FROM (SELECT convert(c USING {charset}) COLLATE {collation} c FROM ({list}) l) a
               JOIN (SELECT convert(c USING {charset}) COLLATE {collation} c FROM ({list}) l) b
              WHERE (a.c = b.c) <> (hex(lower(a.c)) = hex(lower(b.c)))"
        );
        assert_eq!(fixture.database.value::<i64>(&pairs).await, 0, "{collation}");
        tried += 1;
    }
    assert!(tried >= 7, "{tried}");
}

#[tokio::test]
async fn key_columns_may_be_listed_in_any_order_on_mysql() {
    let fixture = Fixture::new(
        "order",
        "CREATE TABLE t (a int, b varchar(5), c int, n int, PRIMARY KEY (a, b, c));
         INSERT INTO t VALUES (1,'x',1,0), (1,'x',2,0), (2,'x',1,0), (2,'x',2,0), (3,'x',1,0), (3,'x',2,0)",
    )
    .await;

    for key in [r#"["c","b","a"]"#, r#"["b","c","a"]"#, r#"["c","a","b"]"#] {
        let before = fixture.database.count("t").await;
        let config = format!(r#"{{"table":{{"mode":"upsert","key":{key},"delete":"tombstone"}}}}"#);
        let sink = fixture.open(&config, &["t"]).await.unwrap();
        let gone: i32 = fixture.database.value("SELECT min(a) FROM t").await;
        let record = format!(r#"{{"b":"x","c":2,"a":{gone}}}"#);
        let other = format!(r#"{{"b":"x","c":1,"a":{gone}}}"#);
        fixture
            .write(&sink, &mut keyed(&[(&record, None), (&other, Some("{\"n\":1}")), (&other, None)]))
            .await
            .unwrap();
        assert_eq!(fixture.database.count("t").await, before - 2, "{key}");
    }
}

#[tokio::test]
async fn many_non_ascii_keys_are_compared_in_several_queries_on_mysql() {
    let fixture = Fixture::new(
        "asked",
        "CREATE TABLE t (id varchar(200) COLLATE utf8mb4_unicode_ci, k int, n int, PRIMARY KEY (id, k))",
    )
    .await;
    let config = r#"{"table":{"mode":"upsert","key":["id","k"],"key_from":"value","delete":"none"}}"#;
    let sink = fixture.open(config, &["t"]).await.unwrap();

    // Each key occurs twice, far apart: first with É, and then with e.
    let of = |letter: &'static str, n: usize| {
        let pad = "x".repeat(150);
        move |nth: usize| format!(r#"{{"id":"{letter}{pad}{nth}","k":{},"n":{n}}}"#, nth % 3)
    };
    let values: Vec<_> = (0..1500).map(of("É", 1)).chain((0..1500).map(of("e", 2))).collect();

    fixture.write(&sink, &mut batch(&values)).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(count(*), ' ', min(n), max(n)) FROM t").await, ["1500 22"]);
}

/// Only a custom sink can set this SQL mode, because every session begins with a mode of our own.
#[tokio::test]
async fn existing_rows_use_up_no_ids_if_a_session_stores_the_id_zero() {
    const CONFIG: &str = r#"{"table":{"mode":"upsert","key":["ext"],"key_from":"value","delete":"none"}}"#;
    let table = "CREATE TABLE t (id tinyint AUTO_INCREMENT PRIMARY KEY, ext int NOT NULL UNIQUE, n int)";
    let fixture = Fixture::new("zero_id", table).await;

    let mut tx = fixture.begin().await;
    tx.sql().execute("SET sql_mode = CONCAT(@@sql_mode, ',NO_AUTO_VALUE_ON_ZERO')").await.unwrap();
    let config: ConfiguredTableMappings = serde_json::from_str(CONFIG).unwrap();
    let sink = Tables::open(&config, &["t".to_owned()], &mut tx).await.unwrap();

    sink.write(&mut tx, &batch(&[r#"{"id":0,"ext":0,"n":1}"#])).await.unwrap();
    sink.write(&mut tx, &batch(&[r#"{"ext":1,"n":1}"#])).await.unwrap();
    sink.write(&mut tx, &batch(&[r#"{"ext":0,"n":2}"#, r#"{"ext":1,"n":2}"#])).await.unwrap();
    fixture.write_in(tx, &sink, &batch(&[r#"{"ext":2,"n":2}"#])).await.unwrap();

    let rows = fixture.rows("SELECT concat(id, ' ', n) FROM t ORDER BY ext").await;
    assert_eq!(rows, ["0 2", "1 2", "2 2"]);
}
