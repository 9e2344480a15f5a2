//! The sink detects that a table has changed since the rows were encoded.

use oncesink::Class;
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::plan::ConfiguredTableMappings;
use oncesink::store::Store;
use oncesink_mysql::Tables;
use sqlx::AssertSqlSafe;

use crate::fixture::{Fixture, batch, failure};

const CREATED: &str = "SELECT CAST(UNIX_TIMESTAMP(CREATE_TIME) AS SIGNED) FROM information_schema.TABLES \
                       WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = 't'";

#[tokio::test]
async fn altered_table_is_detected_before_commit_on_mysql() {
    for (change, stale) in [
        ("ALTER TABLE t MODIFY d decimal(10,1)", true),
        ("ALTER TABLE t MODIFY v varchar(9) CHARACTER SET latin1", true),
        ("ALTER TABLE t MODIFY v varchar(9) COLLATE utf8mb4_bin", true),
        ("ALTER TABLE t MODIFY at datetime(0)", true),
        ("ALTER TABLE t ADD COLUMN c int", true),
        ("ALTER TABLE t DROP COLUMN v", true),
        ("ALTER TABLE t RENAME COLUMN v TO w", true),
        ("ALTER TABLE t ADD UNIQUE INDEX (v)", true),
        ("DROP TABLE t; CREATE TABLE t (id int, d text, v text, at text)", true),
        // Such a table cannot roll its rows back.
        ("ALTER TABLE t ENGINE = MyISAM", true),
        ("DROP TABLE t", true),
        ("ALTER TABLE t AUTO_INCREMENT = 1000", false),
        ("INSERT INTO t (v) VALUES ('x')", false),
        ("CREATE TABLE other (id int)", false),
        ("CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW SET @x = 1", false),
        ("OPTIMIZE TABLE t", false),
    ] {
        let fixture = Fixture::new(
            "altered",
            "CREATE TABLE t (id bigint AUTO_INCREMENT PRIMARY KEY, d decimal(10,2), v varchar(9), at datetime(6))",
        )
        .await;
        let sink = fixture.open("{}", &["t"]).await.unwrap();
        let created: Option<i64> = fixture.database.value(CREATED).await;
        fixture.database.execute(change).await;

        // A statement that rebuilds the table renews its creation time, which counts whole seconds.
        let rebuilds = change.contains("AUTO_INCREMENT") || change.starts_with("OPTIMIZE");
        let stale = stale || (rebuilds && created != fixture.database.value::<Option<i64>>(CREATED).await);

        let before = if change.starts_with("INSERT") { 1 } else { 0 };
        let row = [r#"{"d":1.25,"v":"é","at":"2024-01-01T00:00:00.123456"}"#];
        let written = fixture.write(&sink, &mut batch(&row)).await;
        if stale {
            let found = failure(written.unwrap_err());
            assert_eq!((found.class, found.session_alive), (Class::StaleCatalog, true), "{change}: {found}");
            if change != "DROP TABLE t" {
                assert_eq!(fixture.database.count("t").await, 0, "{change}");
            }
        } else {
            written.unwrap_or_else(|error| panic!("{change}: {error}"));
            assert_eq!(fixture.database.count("t").await, before + 1, "{change}");
        }
    }
}

/// So many tables share their queries of the catalog. Two of them differ only in case.
#[tokio::test]
async fn changed_trigger_is_detected_among_many_tables_on_mysql() {
    let names = Vec::from_iter((0..18).map(|nth| format!("t{nth}")).chain(["T0".to_owned()]));
    let tables = String::from_iter(names.iter().map(|name| format!("CREATE TABLE {name} (id int);")));
    let trigger =
        |table| format!("CREATE TRIGGER on_{table} AFTER INSERT ON {table} FOR EACH ROW SET @x = 1");
    let fixture = Fixture::new("many", &format!("{tables} {}", trigger("T0"))).await;

    let mappings = Vec::from_iter(names.iter().map(|name| format!(r#"{{"table":"{name}"}}"#)));
    let config = format!(r#"{{"table":[{}]}}"#, mappings.join(","));
    for (change, table) in [(trigger("t7"), "t7"), ("DROP TRIGGER on_T0".to_owned(), "T0")] {
        let sink = fixture.open(&config, &["t"]).await.unwrap();
        fixture.write(&sink, &mut batch(&[r#"{"id":1}"#])).await.unwrap();

        fixture.database.execute(&change).await;
        let found = failure(fixture.write(&sink, &mut batch(&[r#"{"id":2}"#])).await.unwrap_err());
        assert_eq!(found.class, Class::StaleCatalog, "{found}");
        assert!(found.message.ends_with(&format!(".{table} was altered")), "{found}");
    }
    assert_eq!(fixture.database.count("t17").await, 2);
}

#[tokio::test]
async fn temporary_table_of_the_same_name_is_detected_on_mysql() {
    let fixture = Fixture::new("shadow", "CREATE TABLE t (id bigint, v varchar(9))").await;
    let sink = fixture.open("{}", &["t"]).await.unwrap();
    let shadow = format!("CREATE TEMPORARY TABLE {}.t (id bigint, v varchar(9))", fixture.database.name());
    let mut tx = fixture.begin().await;
    oncesink::sqlx::query(AssertSqlSafe(shadow)).execute(tx.sql()).await.unwrap();

    let opened = Tables::open(&ConfiguredTableMappings::default(), &["t".to_owned()], &mut tx).await;
    let found = failure(opened.unwrap_err());
    assert_eq!(found.class, Class::Fatal, "{found}");
    assert!(found.message.contains("is hidden by a temporary table"), "{found}");

    let mut rows = batch(&[r#"{"id":1,"v":"a"}"#]);
    rows.set_encoded(sink.encode(&rows).unwrap());
    let found = failure(fixture.write_in(tx, &sink, &rows).await.unwrap_err());
    assert_eq!(found.class, Class::StaleCatalog, "{found}");
}

#[tokio::test]
async fn account_with_only_the_insert_privilege_can_write_on_mysql() {
    let fixture = Fixture::new("holds", "CREATE TABLE t (id bigint NOT NULL, v varchar(9))").await;
    for account in ["insert", "insert, select"] {
        fixture.database.execute("TRUNCATE t").await;
        let name = fixture.database.name();
        let user = format!("{}_w", &name[name.len().saturating_sub(20)..]);
        fixture
            .database
            .execute_as_root(&format!(
                "DROP USER IF EXISTS '{user}'@'%'; CREATE USER '{user}'@'%'; GRANT {account} ON `{name}`.t TO '{user}'@'%'"
            ))
            .await;
        let at = fixture.database.url().split('@').next_back().unwrap().to_owned();
        let url = format!("mysql://{user}@{at}");
        let sink = fixture.open_at(&url, "{}", &["t"]).await.unwrap();
        let store = Mysql::new(MysqlConfig::new(&url), "sink-tests").unwrap();
        let session = store.connect().await.unwrap();
        let mut tx = store.begin(session, oncesink::Statements::Known).await.unwrap();
        sink.write(&mut tx, &batch(&[r#"{"id":1,"v":"a"}"#])).await.unwrap();
        store.guard(&mut tx).await.unwrap();
        store.commit(tx).await.unwrap();
        assert_eq!(fixture.database.count("t").await, 1, "{account}");
        fixture.database.execute_as_root(&format!("DROP USER '{user}'@'%'")).await;
    }
}

#[tokio::test]
async fn auto_increment_counter_is_no_schema_change_but_a_comment_is_on_mysql() {
    let fixture = Fixture::new(
        "numbers",
        "CREATE TABLE t (id bigint AUTO_INCREMENT PRIMARY KEY COMMENT ') ENGINE=x AUTO_INCREMENT=7', v varchar(9)) COMMENT ' AUTO_INCREMENT=8'
         PARTITION BY HASH (id) PARTITIONS 3",
    )
    .await;
    let sink = fixture.open("{}", &["t"]).await.unwrap();

    for _ in 0..3 {
        fixture.write(&sink, &mut batch(&[r#"{"v":"a"}"#, r#"{"v":"b"}"#])).await.unwrap();
    }
    assert_eq!(fixture.database.count("t").await, 6);

    fixture
        .database
        .execute("ALTER TABLE t MODIFY id bigint AUTO_INCREMENT COMMENT ') ENGINE=x AUTO_INCREMENT=9'")
        .await;
    let found = failure(fixture.write(&sink, &mut batch(&[r#"{"v":"a"}"#])).await.unwrap_err());
    assert_eq!(found.class, Class::StaleCatalog);
}
