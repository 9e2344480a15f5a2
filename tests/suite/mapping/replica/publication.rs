//! `publish.sql` warns about a source table whose copy can lose rows.

use crate::harness::{Folder, TestDatabase, schema_in_new_database};

#[tokio::test(flavor = "multi_thread")]
async fn deferrable_primary_key_is_reported_in_every_run() {
    let source = schema_in_new_database("publish").await;
    let tables = "CREATE TABLE moving (pos integer PRIMARY KEY DEFERRABLE);
                  CREATE TABLE fixed (id integer PRIMARY KEY, pos integer UNIQUE DEFERRABLE)";
    TestDatabase::execute(&source, tables).await;

    let folder = Folder::new();
    folder.write("publish.sql", include_str!("../../../../deploy/debezium/publish.sql"));
    let (address, _) = source.url().split_once('?').unwrap();
    let line = format!("psql '{address}' -qAt -v ON_ERROR_STOP=1 -f publish.sql");

    for _ in 0..2 {
        let output = folder.assert_output(&line, 0, "moving has a deferrable primary key").await;
        assert!(!output.contains("fixed") && !output.contains("table.exclude.list"), "{output}");
    }
}
