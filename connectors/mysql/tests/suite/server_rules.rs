//! Rules that only the server applies: its collations, constraints, privileges and logins.

use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::Store;
use oncesink::{Class, SinkError};
use oncesink_test_support::mysql::SecuredMysql;
use oncesink_test_support::tls::Authority;

use crate::fixture::{Fixture, failure, keyed};

const BY_KEY: &str = r#"{"table":{"mode":"upsert","key":["id"],"delete":"tombstone"}}"#;
const MERGING: &str =
    r#"{"table":{"mode":"upsert","key":["id"],"delete":"tombstone","columns":{"id":{"round":true}}}}"#;

/// Writes the records, returns the column `n` of the resulting rows, and empties the table.
async fn rows_after(fixture: &Fixture, config: &str, records: &[(&str, Option<&str>)]) -> Vec<String> {
    let sink = fixture.open(config, &["t"]).await.unwrap();
    fixture.write(&sink, &mut keyed(records)).await.unwrap();
    let rows = fixture.rows("SELECT n FROM t ORDER BY n").await;
    fixture.database.execute("DELETE FROM t").await;
    rows
}

#[tokio::test]
async fn key_equality_follows_the_collation_and_not_its_weights_on_mysql() {
    let long = |first: &str| format!("\"{first}{}\"", "x".repeat(2900));
    let (long_one, long_other) = (long("É"), long("e"));
    for (sql_type, one, other, is_same_key) in [
        ("varchar(30) COLLATE utf8mb4_unicode_ci", "\"straße\"", "\"STRASSE\"", true),
        ("varchar(30) COLLATE utf8mb4_unicode_520_ci", "\"ﬁn\"", "\"FIN\"", true),
        ("varchar(30) CHARACTER SET utf8mb3 COLLATE utf8mb3_unicode_ci", "\"straße\"", "\"STRASSE\"", true),
        ("varchar(30) CHARACTER SET latin1 COLLATE latin1_german2_ci", "\"Äß\"", "\"aess\"", true),
        ("varchar(30) CHARACTER SET latin1 COLLATE latin1_german2_ci", "\"ä\"", "\"a\"", false),
        ("varchar(3000) CHARACTER SET latin1", &long_one, &long_other, true),
        // These pairs have equal weights, but are different keys.
        ("varchar(30) CHARACTER SET big5", "\"Σ\"", "\"α\"", false),
        ("varchar(30) CHARACTER SET tis620", "\"\"", "\" \\u0000\"", false),
    ] {
        let fixture =
            Fixture::new("equal", &format!("CREATE TABLE t (id {sql_type} PRIMARY KEY, n int)")).await;
        let (old, new) = (Some(r#"{"n":3}"#), Some(r#"{"n":4}"#));
        for (first, second) in [(one, other), (other, one)] {
            let rows = rows_after(&fixture, MERGING, &[(first, old), (second, new)]).await;
            assert_eq!(
                rows,
                if is_same_key { vec!["4"] } else { vec!["3", "4"] },
                "{sql_type} {first:.9} {second:.9}"
            );
            let rows = rows_after(&fixture, MERGING, &[(first, old), (second, None)]).await;
            assert_eq!(
                rows,
                if is_same_key { vec![] } else { vec!["3"] },
                "{sql_type} {first:.9} {second:.9}"
            );
        }
    }
}

#[tokio::test]
async fn composite_text_keys_are_equal_only_if_every_part_is_on_mysql() {
    let sql = "CREATE TABLE t (a varchar(30) COLLATE utf8mb4_unicode_ci, k int, b varchar(30) CHARACTER SET latin1 COLLATE latin1_german2_ci,
        n int, PRIMARY KEY (a, k, b))";
    let fixture = Fixture::new("several", sql).await;
    let config = r#"{"table":{"mode":"upsert","key":["a","k","b"],"delete":"tombstone",
        "columns":{"a":{"round":true},"b":{"round":true}}}}"#;
    let (old, new) = (Some(r#"{"n":3}"#), Some(r#"{"n":4}"#));
    let one = r#"{"a":"straße","k":1,"b":"ä"}"#;

    for (other, expected) in [
        (r#"{"a":"STRASSE","k":1,"b":"AE"}"#, vec!["4"]),
        (r#"{"a":"STRASSE","k":2,"b":"AE"}"#, vec!["3", "4"]),
        (r#"{"a":"STRASSE","k":1,"b":"a"}"#, vec!["3", "4"]),
    ] {
        assert_eq!(rows_after(&fixture, config, &[(one, old), (other, new)]).await, expected, "{other}");
        assert_eq!(rows_after(&fixture, config, &[(other, old), (one, new)]).await, expected, "{other}");
    }
}

#[tokio::test]
async fn unrepresentable_key_is_not_merged_with_a_question_mark_on_mysql() {
    let sql = "CREATE TABLE t (id varchar(9) CHARACTER SET cp1251 PRIMARY KEY, n int)";
    let fixture = Fixture::new("question", sql).await;
    let sink = fixture.open(BY_KEY, &["t"]).await.unwrap();
    let mut records = keyed(&[("\"?\"", Some(r#"{"n":1}"#)), ("\"😀\"", Some(r#"{"n":2}"#))]);
    match fixture.write(&sink, &mut records).await {
        Err(SinkError::Failed(found)) => assert_eq!(found.class, Class::BadRecord, "{found}"),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn several_deletes_in_one_batch_are_applied_on_mysql() {
    let sql = "CREATE TABLE t (id bigint PRIMARY KEY, n int); INSERT INTO t VALUES (7,1),(8,2),(9,3)";
    let fixture = Fixture::new("deletes", sql).await;
    assert_eq!(rows_after(&fixture, BY_KEY, &[("{\"id\":7}", None), ("{\"id\":8}", None)]).await, ["3"]);
}

#[tokio::test]
async fn value_that_only_the_server_rejects_is_a_bad_record_on_mysql() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY, cp varchar(9) CHARACTER SET cp1251)";
    let fixture = Fixture::new("server_data", sql).await;
    let plain = r#"{"table":{"mode":"insert"}}"#;
    let found = failure(fixture.put(plain, &[r#"{"id":1,"cp":"😀"}"#]).await.unwrap_err());
    assert_eq!(found.class, Class::BadRecord, "{found}");

    if fixture.is_mariadb().await {
        return;
    }
    // MariaDB has no multi-valued indexes.
    let many = (0..2000).map(|n| n.to_string()).collect::<Vec<_>>().join(",");
    for value in [format!("[{many}]"), r#"[{"b":1}]"#.to_owned()] {
        let sql = "DROP TABLE t; CREATE TABLE t (id int PRIMARY KEY, j json, INDEX ((CAST(j->'$.a' AS UNSIGNED ARRAY))))";
        fixture.database.execute(sql).await;
        let record = format!(r#"{{"id":1,"j":{{"a":{value}}}}}"#);
        let found = failure(fixture.put(plain, &[record]).await.unwrap_err());
        assert_eq!(found.class, Class::BadRecord, "{found}");
    }
}

#[tokio::test]
async fn violated_constraint_is_named_in_the_dead_letter_on_mysql() {
    let sql = "CREATE TABLE owners (id int PRIMARY KEY);
        CREATE TABLE t (id int, n int, owner int, CONSTRAINT one_each UNIQUE (id), CONSTRAINT positive CHECK (n > 0),
            CONSTRAINT owned FOREIGN KEY (owner) REFERENCES owners (id));
        INSERT INTO t (id) VALUES (1)";
    let fixture = Fixture::new("constraints", sql).await;

    for (record, name) in
        [(r#"{"id":1}"#, "one_each"), (r#"{"id":2,"n":0}"#, "positive"), (r#"{"id":2,"owner":7}"#, "owned")]
    {
        let found = failure(fixture.put(r#"{"table":{"mode":"insert"}}"#, &[record]).await.unwrap_err());
        assert_eq!(found.data.and_then(|data| data.column).as_deref(), Some(name), "{record}");
    }
}

#[tokio::test]
async fn ordinary_double_in_a_json_document_is_accepted_on_mysql() {
    let fixture = Fixture::new("doubles", "CREATE TABLE t (id int PRIMARY KEY, h json)").await;
    let record = r#"{"id":1,"h":{"lat":52.520006599999995,"sum":0.30000000000000004}}"#;
    fixture.put(r#"{"table":{"mode":"insert"}}"#, &[record]).await.unwrap();

    // MySQL may change the last digit.
    let near = "SELECT concat(abs(json_value(h, '$.lat') - 52.520006599999995) < 1e-13, abs(json_value(h, '$.sum') - 0.3) < 1e-13) FROM t";
    assert_eq!(fixture.rows(near).await, ["11"]);
}

#[tokio::test]
async fn account_with_column_privileges_is_shown_the_missing_grant_on_mysql() {
    let fixture = Fixture::new("columns", "CREATE TABLE t (id int PRIMARY KEY, secret int)").await;
    let (url, account) = fixture.database.unprivileged_account().await;
    fixture.database.execute_as_root(&format!("GRANT SELECT (id), INSERT (id) ON t TO {account}")).await;
    let config = r#"{"table":{"mode":"insert"}}"#;

    let refused = failure(fixture.open_at(&url, config, &["t"]).await.unwrap_err());
    assert_eq!(refused.class, Class::Fatal, "{refused}");

    let (_, grant) = refused.message.split_once("GRANT ").expect("a grant");
    let (grant, _) = grant.split_once(" (this ").expect("an explanation after the grant");
    fixture.database.execute_as_root(&format!("GRANT {grant}")).await;
    let sink = fixture.open_at(&url, config, &["t"]).await.unwrap();
    fixture.write(&sink, &mut keyed(&[("1", Some(r#"{"id":1}"#))])).await.unwrap();
    assert_eq!(fixture.database.count("t").await, 1);
}

/// On a Unix socket, MySQL expects a cleartext password, which the driver sends only over TLS.
#[tokio::test]
#[ignore = "slow"]
async fn login_without_tls_on_a_unix_socket_is_reported_with_a_fix_on_mysql() {
    let authority = Authority::new("oncesink tests");
    let identity = authority.issue("database", &["localhost"]);
    let start = move || SecuredMysql::start_blocking(&authority, &identity);
    let server = tokio::task::spawn_blocking(start).await.unwrap();
    let database = server.database("socket").await;
    let socket = database.value::<String>("SELECT @@socket").await.replace('/', "%2F");

    let connect = async |url: &str, mode: &str| {
        let store = Mysql::new(MysqlConfig::new(format!("{url}?socket={socket}{mode}")), "g").unwrap();
        store.connect().await.map(|session| session.server().encryption.clone())
    };

    let encryption = connect(database.url(), "").await.unwrap();
    assert!(encryption.starts_with("TLSv1."), "{encryption}");

    // The server would accept a password that it has cached.
    database.execute_as_root("FLUSH PRIVILEGES").await;
    let plain = connect(database.url(), "&ssl-mode=DISABLED").await;
    let wrong = connect(&database.url().replace(":ordinary@", ":wrong@"), "").await.unwrap_err();
    let advice = "Remove ssl-mode=DISABLED from the target's url";
    assert!(
        wrong.message.contains("Check the user and the password") && !wrong.message.contains(advice),
        "{wrong}"
    );

    if server.is_mariadb().await {
        assert_eq!(plain.unwrap(), "local socket");
    } else {
        let refused = plain.unwrap_err();
        assert_eq!(refused.class, Class::Fatal, "{refused}");
        assert!(refused.message.contains(advice), "{refused}");
    }
}
