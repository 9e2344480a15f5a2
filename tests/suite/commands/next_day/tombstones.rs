//! A pipeline from `init` keeps the keys and the tombstones of its topic.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;

use super::{GeneratedPipeline, RUN};
use crate::commands::proposed_tables::statements;
use crate::harness::{Sqlite, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql)]
    later_keys_and_tombstones_get_rows,
    #[ignore = "slow"]
    tombstones_delete_from_an_existing_table,
    #[slow_on(mysql)]
    a_key_that_may_identify_something_else_deletes_nothing,
);

/// The key and the value of a record.
type Entry<'e> = (&'e str, Option<&'e str>);

impl<H: TestDatabase> GeneratedPipeline<H> {
    async fn produce_keyed(&self, entries: &[Entry<'_>]) {
        let records = entries.iter().map(|(key, value)| {
            let record = Record::to(0).key(*key);
            if let Some(value) = value { record.value(*value) } else { record }
        });
        Servers::shared().await.kafka().produce(&self.topic, records).await;
    }

    async fn with_table(columns: &str, sample: &[Entry<'_>]) -> Self {
        let pipeline = Self::with_sample(1, &[]).await;
        pipeline.database.execute(&format!("CREATE TABLE {} ({columns})", pipeline.topic)).await;
        pipeline.produce_keyed(sample).await;
        pipeline
    }

    async fn run_and_verify(&self) {
        let output = self.folder.assert_output(&format!("oncesink check && {RUN}"), 0, "").await;
        assert!(!output.contains("WARN"), "{output}");
        self.folder.assert_output("oncesink verify", 0, "equal").await;
    }

    async fn rows_with_binary_key(&self, hex: &str, condition: &str) -> i64 {
        let key = if H::KIND == "postgres" { format!("decode('{hex}', 'hex')") } else { format!("x'{hex}'") };
        self.rows_where(&format!("kafka_key = {key} AND {condition}")).await
    }
}

async fn later_keys_and_tombstones_get_rows<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &[r#"{"id":1}"#]).await;
    let own_mark = r#"{"id":2,"kafka_tombstone":true}"#;
    pipeline.produce_keyed(&[("\0\0\0\0\x07", Some(own_mark)), ("a", None), ("{b", Some("null"))]).await;
    pipeline.run_and_verify().await;

    assert_eq!(pipeline.rows_where("id = 1 AND kafka_key IS NULL AND NOT kafka_tombstone").await, 1);
    for (key, row) in [
        ("0000000007", "id = 2 AND NOT kafka_tombstone AND other_fields IS NOT NULL"),
        ("61", "id IS NULL AND kafka_tombstone AND kafka_offset = 2"),
        ("7b62", "id IS NULL AND kafka_tombstone AND kafka_offset = 3"),
    ] {
        assert_eq!(pipeline.rows_with_binary_key(key, row).await, 1, "{row}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn sampled_tombstones_and_binary_keys_get_rows_in_every_format() {
    for value in [r#"{"id":1}"#, "id,name\n1,Alma", r#"{"id":1,"__op":"c"}"#] {
        let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &[]).await;
        pipeline.produce_keyed(&[("\0\x01", Some(value)), ("\0\x01", None)]).await;
        pipeline.folder.assert_output(&format!("{} --create", pipeline.init), 0, "created").await;

        let previewed = pipeline.folder.assert_output("oncesink preview --ddl", 0, "").await;
        assert_eq!(statements(&previewed), statements(&pipeline.folder.read("oncesink.sql")));

        pipeline.run_and_verify().await;
        assert_eq!(
            pipeline.rows_with_binary_key("0001", "id = 1 AND NOT kafka_tombstone").await,
            1,
            "{value}"
        );
        assert_eq!(
            pipeline.rows_with_binary_key("0001", "id IS NULL AND kafka_tombstone").await,
            1,
            "{value}"
        );
    }
}

async fn tombstones_delete_from_an_existing_table<H: TestDatabase>() {
    const BY_ID: &str = "id integer PRIMARY KEY, n integer";
    const BY_PAIR: &str = "shop varchar(9), id integer, n integer, PRIMARY KEY (shop, id)";

    for (columns, [one, two], [first, second]) in [
        (BY_ID, ["1", "2"], [r#"{"n":7}"#, r#"{"n":8}"#]),
        (BY_ID, ["1", "2"], ["id,n\n1,7", "2,8"]),
        (BY_PAIR, [r#"{"shop":"a","id":1}"#, r#"{"shop":"a","id":2}"#], [r#"{"id":1,"n":7}"#, r#"{"n":8}"#]),
    ] {
        let sample = [(one, Some(first)), (two, Some(second)), (two, Some(second)), (one, None)];
        let pipeline = GeneratedPipeline::<H>::with_table(columns, &sample).await;
        let output =
            pipeline.folder.assert_output(&format!("{} && oncesink migrate", pipeline.init), 0, "").await;
        assert!(!output.contains("would stop"), "{output}");

        pipeline.run_and_verify().await;
        assert_eq!(pipeline.database.count(&pipeline.topic).await, 1);
        assert_eq!(pipeline.rows_where("id = 2 AND n = 8").await, 1);
    }
}

async fn a_key_that_may_identify_something_else_deletes_nothing<H: TestDatabase>() {
    const BY_ID: &str = "id integer PRIMARY KEY, customer integer";
    let generated = if H::KIND == "sqlite" { BY_ID } else { "id serial PRIMARY KEY, customer integer" };

    for (columns, key, value) in [
        ("id integer, customer integer", "1", r#"{"id":1}"#),
        (BY_ID, "7", r#"{"id":1,"customer":7}"#),
        (BY_ID, "Oda", r#"{"customer":7}"#),
        (BY_ID, r#"{"id":1,"shop":"a"}"#, r#"{"id":1}"#),
        (BY_ID, "1", r#"[{"customer":7},{"customer":8}]"#),
        (generated, "7", r#"{"customer":7}"#),
    ] {
        let pipeline = GeneratedPipeline::<H>::with_table(columns, &[(key, Some(value)), (key, None)]).await;

        let output = pipeline.folder.assert_output(&pipeline.init, 3, "delete = \"tombstone\"").await;
        assert!(output.contains("delete = \"row:kafka_tombstone\""), "{output}");
        assert_eq!(pipeline.folder.file_count(), 0);
    }
}

#[tokio::test]
async fn null_is_not_advised_for_a_primary_key() {
    let sample = [("7", Some(r#"{"id":"a"}"#)), ("7", None)];
    let pipeline = GeneratedPipeline::<Sqlite>::with_table("id text NOT NULL PRIMARY KEY", &sample).await;

    let output = pipeline.folder.assert_output(&pipeline.init, 3, "has no value for its column id").await;
    assert!(!output.contains("allow NULL"), "{output}");
}

#[tokio::test]
async fn upserts_are_not_advised_for_records_without_keys() {
    for (has_table, code) in [(false, 0), (true, 3)] {
        let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &[r#"{"id":1}"#, "null"]).await;
        if has_table {
            pipeline.database.execute(&format!("CREATE TABLE {} (id integer)", pipeline.topic)).await;
        }

        let output = pipeline.folder.assert_output(&pipeline.init, code, "records have no key").await;
        assert!(!output.contains("delete = \"tombstone\""), "{output}");
    }
}

#[tokio::test]
async fn a_sample_of_only_tombstones_is_explained() {
    let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &[]).await;
    pipeline.produce_keyed(&[("1", None), ("2", Some("null"))]).await;

    let output = pipeline.folder.assert_output(&pipeline.init, 3, "all sampled records are tombstones").await;
    assert!(!output.contains("CSV"), "{output}");
}
