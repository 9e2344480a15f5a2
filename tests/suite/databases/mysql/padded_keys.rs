//! MySQL stores a `char` without its trailing spaces, but a NO PAD collation compares them.

use oncesink_test_support::kafka::Record;

use crate::harness::{Mysql, TestDatabase, TestPipeline};

/// Returns a pipeline whose tables have the key `k` of this type, with a NO PAD collation.
async fn pipeline(key_type: &str, tables: &[&str], mappings: &str) -> TestPipeline<Mysql> {
    let mut pipeline = TestPipeline::<Mysql>::create("padded_keys", 1).await;
    pipeline.sink_lines = format!("on_bad_record = 'dead-letter'\n{mappings}");

    let is_mariadb = pipeline.schema.texts("SELECT version()").await[0].contains("MariaDB");
    let collation = if is_mariadb { "utf8mb4_general_nopad_ci" } else { "utf8mb4_0900_ai_ci" };
    for table in tables {
        let table = table.replace('@', &format!("k {key_type} COLLATE {collation}"));
        pipeline.schema.execute(&format!("CREATE TABLE {table}")).await;
    }
    pipeline
}

/// Writes records that have a key and some JSON members. A key without members is a tombstone.
async fn write(pipeline: &TestPipeline<Mysql>, records: &[(&str, &str)]) {
    let record = |(key, members): &(&str, &str)| {
        let tombstone = Record::to(0).key(format!(r#"{{"k":"{key}"}}"#));
        if members.is_empty() { tombstone } else { tombstone.value(format!("{{{members}}}")) }
    };

    pipeline.send_idempotently(records.iter().map(record).collect()).await;
    pipeline.run_until_end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_write_finds_the_row_of_a_padded_key() {
    let tables = [
        "plain (@ PRIMARY KEY, n int)",
        "partial (@ PRIMARY KEY, n int, name varchar(9) NOT NULL)",
        "soft (@ PRIMARY KEY, n int, deleted boolean NOT NULL DEFAULT false)",
        "items (@, n int, KEY (k))",
    ];
    let common = "key = ['k'], unknown_fields = 'ignore'";
    let mappings = format!(
        "table = [
            {{ table = 'plain', {common}, mode = 'upsert', delete = 'tombstone' }},
            {{ table = 'partial', {common}, mode = 'upsert', delete = 'tombstone' }},
            {{ table = 'soft', {common}, mode = 'upsert', delete = 'soft:deleted' }},
            {{ table = 'items', {common}, mode = 'replace', rows = 'value.items', delete = 'tombstone' }},
        ]"
    );
    let pipeline = pipeline("char(4)", &tables, &mappings).await;
    let first = r#""n":1,"name":"a","items":[{"n":1}]"#;
    let second = r#""n":2,"items":[{"n":2}]"#;

    write(&pipeline, &[("AB  ", first), ("CD  ", first), ("EF", first), ("GH", first)]).await;
    // The escape takes the value past the fast path. The last two spellings meet in a batch.
    let changes = [("AB  ", ""), (r"CD\u0020 ", second), ("EF ", ""), ("GH", first), ("GH  ", second)];
    write(&pipeline, &changes).await;

    for table in ["plain", "partial", "soft WHERE NOT deleted", "items"] {
        let rows = pipeline.schema.texts(&format!("SELECT concat(k, n) FROM {table} ORDER BY 1")).await;
        assert_eq!(rows, ["CD2", "GH2"], "{table}");
    }
    assert_eq!(pipeline.schema.count("oncesink_dead_letters").await, 0);
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn varchar_keeps_its_spaces_and_too_many_stay_refused() {
    for (key_type, expected) in [("varchar(4)", ["AB  |", "CD|"].as_slice()), ("char(4)", &["CD|"])] {
        let mappings = "table = { table = 't', mode = 'upsert', delete = 'tombstone' }";
        let pipeline = pipeline(key_type, &["t (@ PRIMARY KEY, n int)"], mappings).await;

        write(&pipeline, &[("AB  ", r#""n":1"#), ("CD", r#""n":1"#)]).await;
        write(&pipeline, &[("AB", ""), ("CD   ", "")]).await;

        assert_eq!(pipeline.schema.texts("SELECT concat(k, '|') FROM t ORDER BY k").await, expected);
        assert_eq!(pipeline.schema.texts("SELECT reason FROM oncesink_dead_letters").await, ["too_long"]);
    }
}
