//! Names are always quoted, and are compared exactly although MySQL ignores the case of column names.

use oncesink::Reason;
use oncesink_test_support::mysql::MysqlServer;

use crate::fixture::{Fixture, batch, batch_of};

#[tokio::test]
async fn fields_that_differ_by_case_are_two_fields_on_mysql() {
    let fixture = Fixture::new("case", "CREATE TABLE t (id int, Name text)").await;
    let bad = fixture.bad("{}", &[r#"{"id":1,"name":"x"}"#, r#"{"ID":1}"#]).await;
    assert!(bad.iter().all(|bad| bad.reason == Reason::UnknownField), "{bad:?}");

    let ignoring = r#"{"table":{"unknown_fields":"ignore"}}"#;
    fixture.put(ignoring, &[r#"{"id":1,"Name":"x","name":"y","NAME":"z"}"#]).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(id, Name) FROM t").await, ["1x"]);
}

#[tokio::test]
async fn names_with_special_characters_are_quoted_on_mysql() {
    const TABLE: &str = r#"a``".b'; DROP TABLE u; -- \"#;
    const COLUMN: &str = r#"order`` [x] ? \' CHECK (json_valid(`"#;
    let column = COLUMN.replace("(`", "(``");
    let fixture = Fixture::new(
        "names",
        &format!(
            "CREATE TABLE u (id int); CREATE TABLE `{TABLE}` (id int PRIMARY KEY, `{column}` longtext COMMENT 'x CHECK (json_valid(`x`))', `select` text)"
        ),
    )
    .await;

    let topic = TABLE.replace("``", "`");
    let field = column.replace("``", "`").replace('\\', "\\\\").replace('"', "\\\"");
    let sink = fixture
        .open(r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#, &[&topic])
        .await
        .unwrap();
    assert_eq!(sink.table(&topic), format!("{}.{topic}", fixture.database.name()));

    for value in ["a", "b"] {
        let row = format!(r#"{{"id":1,"{field}":"{value}","select":"r"}}"#);
        fixture.write(&sink, &mut batch_of(&topic, &[row])).await.unwrap();
    }
    assert_eq!(
        fixture.rows(&format!("SELECT concat(id, `{column}`, `select`) FROM `{TABLE}`")).await,
        ["1br"]
    );
    assert!(fixture.rows("SELECT id FROM u").await.is_empty());
}

#[tokio::test]
async fn a_schema_is_a_database_of_the_same_server_on_mysql() {
    let fixture = Fixture::new("here", "CREATE TABLE Orders (id int)").await;
    let other = Fixture::new("there", "CREATE TABLE Orders (id int)").await;
    let (here, there) = (fixture.database.name(), other.database.name());
    let account = fixture.database.account();
    fixture.database.execute_as_root(&format!("GRANT ALL ON {there}.* TO '{account}'@'%'")).await;

    let at = |table: &str| format!(r#"{{"table":{{"table":"{table}"}}}}"#);
    for (table, of) in
        [("Orders".to_owned(), here), (format!("{here}.Orders"), here), (format!("{there}.Orders"), there)]
    {
        let sink = fixture.open(&at(&table), &["t"]).await.unwrap();
        assert_eq!(sink.table("t"), format!("{of}.Orders"));
        fixture.write(&sink, &mut batch(&[r#"{"id":1}"#])).await.unwrap();
    }
    assert_eq!((fixture.database.count("Orders").await, other.database.count("Orders").await), (2, 1));

    for (table, expected) in [
        ("orders".to_owned(), "there is Orders: names are compared exactly"),
        (
            "nowhere".to_owned(),
            "Create it, or name another in [sinks.<name>.table] table = \"database.table\"",
        ),
        (format!("{}.Orders", here.to_uppercase()), "no table"),
    ] {
        let refusal = fixture.refusal(&at(&table), "t").await;
        assert!(refusal.contains(expected), "{table}: {refusal}");
    }
}

#[tokio::test]
async fn table_names_match_in_any_case_if_the_server_folds_them_on_mysql() {
    let server = MysqlServer::start_with(&[("lower-case-table-names", "1")]).await;
    let fixture =
        Fixture::on(server.database("folds").await, "CREATE TABLE Orders (id int, Name text)").await;
    let name = fixture.database.name();

    for table in ["Orders".to_owned(), "orders".to_owned(), format!("{}.ORDERS", name.to_uppercase())] {
        let config = format!(r#"{{"table":{{"table":"{table}"}}}}"#);
        let sink = fixture.open(&config, &["t"]).await.unwrap();
        assert_eq!(sink.table("t"), format!("{name}.orders"));
        fixture.write(&sink, &mut batch(&[r#"{"id":1,"Name":"x"}"#])).await.unwrap();
    }
    assert_eq!(fixture.database.count("orders").await, 3);

    // Two spellings of a table's name refer to the same target.
    let config = r#"{"tables":{"a":{"table":"Orders"},"b":{"table":"ORDERS"}}}"#;
    let sink = fixture.open(config, &["a", "b"]).await.unwrap();
    assert_eq!(sink.table("a"), sink.table("b"));
}
