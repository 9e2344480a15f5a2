//! `publish.sql` adds no source table whose copy can lose rows, and warns about one that is published.

use crate::harness::{Folder, TestDatabase, schema_in_new_database};

#[tokio::test(flavor = "multi_thread")]
async fn deferrable_primary_key_is_neither_added_nor_removed() {
    let source = schema_in_new_database("publish").await;
    let tables = "CREATE TABLE moving (pos integer PRIMARY KEY DEFERRABLE);
                  CREATE TABLE fixed (id integer PRIMARY KEY, pos integer UNIQUE DEFERRABLE)";
    TestDatabase::execute(&source, tables).await;

    let folder = Folder::new();
    folder.write("publish.sql", include_str!("../../../../deploy/debezium/publish.sql"));
    let (address, _) = source.url().split_once('?').unwrap();
    let line = format!("psql '{address}' -qAt -v ON_ERROR_STOP=1 -f publish.sql");

    let output = folder.assert_output(&line, 0, "moving is not copied: its primary key is deferrable").await;
    assert!(output.contains("table.exclude.list") && !output.contains("fixed"), "{output}");

    TestDatabase::execute(&source, "ALTER PUBLICATION oncesink ADD TABLE moving").await;
    let output = folder.assert_output(&line, 0, "moving has a deferrable primary key").await;
    assert!(!output.contains("fixed") && !output.contains("table.exclude.list"), "{output}");
}
