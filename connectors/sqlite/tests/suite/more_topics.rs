//! Which table definitions a sink reads again when topics are added.

use oncesink::Sink;
use oncesink::sqlite::Sqlite;
use oncesink_sqlite::Tables;

use crate::fixture::{Fixture, batch_of};

async fn more(fixture: &Fixture, sink: &Tables, config: &str, topics: [&str; 2]) -> Tables {
    let (config, topics) = (serde_json::from_str(config).unwrap(), topics.map(String::from));
    let mut tx = fixture.begin().await;
    let successor = Sink::<Sqlite>::open_more(sink, config, &topics, &mut tx).await.unwrap();
    fixture.roll_back(tx).await;
    successor
}

#[tokio::test]
async fn the_tables_of_old_topics_are_not_read_again() {
    let fixture = Fixture::new("CREATE TABLE old (id INTEGER); CREATE TABLE new (id INTEGER)").await;
    let sink = fixture.open("{}", &["old"]).await.unwrap();
    // Reading it would fail now.
    fixture.file.execute("DROP TABLE old").await;
    let sink = more(&fixture, &sink, "{}", ["new", "old"]).await;
    fixture.write(&sink, &mut batch_of("new", &[r#"{"id":1}"#])).await.unwrap();
    assert!(fixture.write(&sink, &mut batch_of("old", &[r#"{"id":1}"#])).await.is_err());
}

#[tokio::test]
async fn new_topic_reads_the_current_definition_of_a_shared_table() {
    const KEYS: &str = r#"{"table":"t","unknown_fields":"ignore"}"#;
    for config in [format!(r#"{{"table":{KEYS}}}"#), format!(r#"{{"tables":{{"a":{KEYS},"b":{KEYS}}}}}"#)] {
        let fixture = Fixture::new("CREATE TABLE t (id INTEGER)").await;
        let sink = fixture.open(&config, &["a"]).await.unwrap();
        fixture.file.execute("ALTER TABLE t ADD COLUMN coupon TEXT").await;
        let sink = more(&fixture, &sink, &config, ["a", "b"]).await;
        assert_eq!(sink.mappings().targets().len(), 1, "{config}");
        fixture.write(&sink, &mut batch_of("b", &[r#"{"id":1,"coupon":"x"}"#])).await.unwrap();
        assert_eq!(fixture.rows("SELECT coupon FROM t").await, ["x"], "{config}");
    }
}
