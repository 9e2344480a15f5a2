//! Names are always quoted, and are compared exactly although SQLite ignores their case.

use oncesink::Reason;

use crate::fixture::{Fixture, batch_of};

#[tokio::test]
async fn fields_that_differ_by_case_are_two_fields_on_sqlite() {
    let fixture = Fixture::new("CREATE TABLE t (id INTEGER, Name TEXT)").await;
    let bad = fixture.bad("{}", &[r#"{"id":1,"name":"x"}"#, r#"{"ID":1}"#]).await;
    assert!(bad.iter().all(|bad| bad.reason == Reason::UnknownField), "{bad:?}");

    let ignoring = r#"{"table":{"unknown_fields":"ignore"}}"#;
    fixture.put(ignoring, &[r#"{"id":1,"Name":"x","name":"y","NAME":"z"}"#]).await.unwrap();
    assert_eq!(fixture.rows("SELECT id || Name FROM t").await, ["1x"]);
}

#[tokio::test]
async fn names_with_special_characters_are_quoted_on_sqlite() {
    const TABLE: &str = r#"a"".b'; DROP TABLE u; --"#;
    const COLUMN: &str = r#"order"" [x]"#;
    let fixture = Fixture::new(&format!(
        r#"CREATE TABLE u (id); CREATE TABLE "{TABLE}" (id INTEGER PRIMARY KEY, "{COLUMN}" TEXT, "rowid" TEXT)"#
    ))
    .await;

    let topic = TABLE.replace("\"\"", "\"");
    let sink = fixture
        .open(r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#, &[&topic])
        .await
        .unwrap();
    assert_eq!(sink.table(&topic), topic);

    let mut batch = batch_of(&topic, &[r#"{"id":1,"order\" [x]":"a","rowid":"r"}"#]);
    fixture.write(&sink, &mut batch).await.unwrap();
    let mut batch = batch_of(&topic, &[r#"{"id":1,"order\" [x]":"b"}"#]);
    fixture.write(&sink, &mut batch).await.unwrap();
    assert_eq!(fixture.rows(&format!(r#"SELECT id || "{COLUMN}" || "rowid" FROM "{TABLE}""#)).await, ["1br"]);
    assert!(fixture.rows("SELECT id FROM u").await.is_empty());
}

#[tokio::test]
async fn only_the_schema_main_is_accepted_on_sqlite() {
    let fixture = Fixture::new("CREATE TABLE Orders (id INTEGER)").await;
    let at = |table: &str| format!(r#"{{"table":{{"table":"{table}"}}}}"#);
    fixture.open(&at("main.Orders"), &["t"]).await.unwrap();

    for (table, expected) in [
        ("orders", "there is Orders: names are compared exactly"),
        (
            "nowhere",
            "no table nowhere in the database file. Create it, or name another in [sinks.<name>.table] table",
        ),
        ("temp.Orders", "no table temp.Orders: a temporary table is dropped when its connection closes"),
        ("sales.Orders", "Other files are never attached"),
        ("MAIN.Orders", "whose schema is named `main`"),
    ] {
        let refusal = fixture.refusal(&at(table), "t").await;
        assert!(refusal.contains(expected), "{table}: {refusal}");
    }
}
