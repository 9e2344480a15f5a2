//! Values that are easily corrupted on their way into MySQL.

use oncesink::{Class, Reason};

use crate::fixture::{Fixture, batch, failure};

#[tokio::test]
async fn values_are_never_truncated_or_clamped_in_any_sql_mode() {
    // Like many real servers, the test server has an empty sql_mode.
    let fixture = Fixture::new(
        "charset",
        "CREATE TABLE t (id int PRIMARY KEY, name varbinary(1), small tinyint, positive int unsigned, d date, fine int)",
    )
    .await;
    let config = r#"{"table":{"columns":{"name":{"as":"utf8"}}}}"#;
    let bad = fixture
        .bad(
            config,
            &[
                r#"{"id":1,"name":"John"}"#,
                r#"{"id":2,"small":300}"#,
                r#"{"id":3,"positive":-1}"#,
                r#"{"id":4,"d":"2024-02-30"}"#,
                r#"{"id":5,"fine":1}"#,
            ],
        )
        .await;
    let found: Vec<_> = bad.iter().map(|bad| (bad.offset, bad.reason)).collect();
    assert_eq!(
        found,
        [(0, Reason::TooLong), (1, Reason::OutOfRange), (2, Reason::OutOfRange), (3, Reason::NotATime)]
    );
    assert_eq!(fixture.database.count("t").await, 0);

    // The session's strict mode rejects whatever our own checks do not cover.
    let mode: String = {
        let mut tx = fixture.begin().await;
        oncesink::sqlx::query_scalar("SELECT @@sql_mode").fetch_one(tx.sql()).await.unwrap()
    };
    assert!(mode.contains("STRICT_ALL_TABLES") || mode.contains("STRICT_TRANS_TABLES"), "{mode}");

    let fixture = Fixture::new("charset", "CREATE TABLE t (v varchar(9) CHARACTER SET cp1251)").await;
    let refused = failure(fixture.put("{}", &[r#"{"v":"ascii"}"#, r#"{"v":"سلام"}"#]).await.unwrap_err());
    assert_eq!(refused.class, Class::BadRecord, "{refused}");
    assert!(!format!("{refused:?}").contains("\\xD8"), "{refused:?}");
    assert_eq!(fixture.database.count("t").await, 0);
}

#[tokio::test]
async fn zero_dates_are_rejected_and_never_stored_as_1970() {
    let fixture =
        Fixture::new("dates", "CREATE TABLE t (id int, d datetime NOT NULL, day date, at timestamp NULL)")
            .await;
    let bad = fixture
        .bad(
            "{}",
            &[
                r#"{"id":1,"d":"0000-00-00 00:00:00"}"#,
                r#"{"id":2,"d":"2024-01-00 10:00:00"}"#,
                r#"{"id":3,"d":"2024-00-01 10:00:00"}"#,
                r#"{"id":4,"d":"2024-01-01 10:00:00","day":"0000-00-00"}"#,
                r#"{"id":5,"d":"2024-01-01 10:00:00","at":"0000-00-00T00:00:00Z"}"#,
                r#"{"id":6,"d":""}"#,
                r#"{"id":7,"d":"2024-01-01 10:00:00"}"#,
            ],
        )
        .await;
    assert_eq!(bad.iter().map(|bad| bad.offset).collect::<Vec<_>>(), [0, 1, 2, 3, 4, 5]);
    assert!(bad.iter().all(|bad| bad.reason == Reason::NotATime), "{bad:?}");

    // A substitute is written only if the configuration names one.
    let constant = r#"{"table":{"columns":{"day":{"constant":"2000-01-01"}}}}"#;
    fixture.put(constant, &[r#"{"id":8,"d":"2024-01-01 10:00:00"}"#]).await.unwrap();
    assert_eq!(
        fixture.rows("SELECT concat(id, ' ', d, ' ', day) FROM t").await,
        ["8 2024-01-01 10:00:00 2000-01-01"]
    );
}

#[tokio::test]
async fn text_is_unchanged_under_any_server_character_set() {
    // The server's default character set is latin1.
    let fixture = Fixture::new(
        "fields",
        "CREATE TABLE t (id int PRIMARY KEY, title varchar(20) CHARACTER SET utf8mb4, old varchar(20) CHARACTER SET utf8mb3)",
    )
    .await;
    let upsert = r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#;
    for config in ["{}", upsert] {
        fixture.put(config, &[r#"{"id":1,"title":"سلام","old":"سلام"}"#]).await.unwrap();
        assert_eq!(
            fixture.rows("SELECT concat(hex(title), ' ', hex(old)) FROM t").await,
            ["D8B3D984D8A7D985 D8B3D984D8A7D985"]
        );
    }
}

#[tokio::test]
async fn four_byte_characters_are_stored_or_rejected_but_never_replaced() {
    let fixture = Fixture::new(
        "values",
        "CREATE TABLE t (id int PRIMARY KEY, c varchar(20) CHARACTER SET utf8mb4, old varchar(20) CHARACTER SET utf8mb3)",
    )
    .await;
    let sink = fixture.open("{}", &["t"]).await.unwrap();
    fixture.write(&sink, &mut batch(&[r#"{"id":1,"c":"ok 😀"}"#])).await.unwrap();
    assert_eq!(fixture.rows("SELECT hex(c) FROM t").await, ["6F6B20F09F9880"]);
    let bad = fixture.bad("{}", &[r#"{"id":2,"old":"ok"}"#, r#"{"id":3,"old":"ok 😀"}"#]).await;
    assert_eq!(bad.len(), 1);
    assert_eq!((bad[0].offset, bad[0].column.as_deref()), (1, Some("old")));
    assert!(bad[0].message.contains("a text with a character outside the character set utf8mb3"), "{bad:?}");
    assert_eq!(fixture.database.count("t").await, 1);
}
