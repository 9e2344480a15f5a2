//! A pipeline from `init` survives ordinary changes, or needs one step for them.

mod csv;
mod envelopes;
mod guesses;
mod marks;
mod tombstones;

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::{Value, json};

use crate::harness::{Folder, TestDatabase, on_all};

on_all!(
    #[slow_on(postgres, sqlite)]
    new_fields_are_kept,
    #[slow_on(mysql, sqlite)]
    one_check_prints_all_the_ddl_that_the_waiting_records_need,
    #[slow_on(postgres, mysql)]
    the_numbers_of_csv_are_numbers,
    #[slow_on(mysql, sqlite)]
    each_database_gets_its_own_group_and_keeps_it,
    #[ignore = "slow"]
    a_new_topic_and_a_new_mapped_column_get_their_statements,
    #[ignore = "slow"]
    a_column_for_a_kept_field_is_filled_by_a_repair,
);

pub(super) const RUN: &str = "oncesink run --until-end";

/// A topic, a database, and the folder in which `init` writes its files.
pub(super) struct GeneratedPipeline<H> {
    pub(super) database: H,
    pub(super) folder: Folder,
    pub(super) topic: String,
    /// The command without `--create`.
    pub(super) init: String,
}

impl<H: TestDatabase> GeneratedPipeline<H> {
    pub(super) async fn with_sample(partitions: i32, sample: &[&str]) -> Self {
        let kafka = Servers::shared().await.kafka();
        let database = H::make("day").await;
        let topic = kafka.topic("day", partitions).await;
        let init =
            format!("oncesink init {topic} --brokers {} --target '{}'", kafka.bootstrap(), database.url());
        let pipeline = Self { folder: Folder::with_password_of(database.url()), database, topic, init };
        pipeline.produce(sample).await;
        pipeline
    }

    pub(super) async fn created(partitions: i32, sample: &[&str]) -> Self {
        let pipeline = Self::with_sample(partitions, sample).await;
        pipeline.folder.assert_output(&format!("{} --create", pipeline.init), 0, "created").await;
        pipeline
    }

    pub(super) async fn produce(&self, values: &[&str]) {
        let records = values.iter().map(|value| Record::to(0).value(*value));
        Servers::shared().await.kafka().produce(&self.topic, records).await;
    }

    pub(super) fn edit(&self, from: &str, to: &str) {
        let text = self.folder.read("oncesink.toml");
        assert!(text.contains(from), "{from} is not in {text}");
        self.folder.write("oncesink.toml", text.replace(from, to));
    }

    fn reject_new_fields(&self) {
        self.edit("\"merge:other_fields\"", "\"error\"");
    }

    /// Runs the SQL that `check` prints, and returns it.
    async fn apply_printed_ddl(&self, exit_code: i32) -> String {
        let output = self.folder.assert_output("oncesink check 2> log", exit_code, "\n-- Sink ").await;
        let sql = &output[output.find("\n-- Sink ").unwrap()..];
        self.database.execute(sql).await;
        sql.to_owned()
    }

    pub(super) async fn rows_where(&self, condition: &str) -> i64 {
        self.database.count(&format!("{} WHERE {condition}", self.topic)).await
    }

    async fn json_at(&self, offset: i64, column: &str) -> String {
        let query = format!("SELECT concat({column}) FROM {} WHERE kafka_offset = {offset}", self.topic);
        self.database.texts(&query).await.concat().replace(' ', "")
    }
}

/// Returns the consumer group in a generated file.
pub(super) fn group(folder: &Folder) -> String {
    let file = folder.read("oncesink.toml");
    file.lines().find_map(|line| line.strip_prefix("group = ")).expect("a group").replace('"', "")
}

async fn new_fields_are_kept<H: TestDatabase>() {
    let sample = r#"{"id":1,"amount":19.90,"customer":{"id":7}}"#;
    let pipeline = GeneratedPipeline::<H>::created(1, &[sample]).await;
    pipeline
        .produce(&[
            r#"{"coupon":"X"}"#,
            r#"{"customer":{"id":8,"email":"a@b"}}"#,
            r#"{"customer":"guest"}"#,
            r#"{"customer_id":9,"customer":{"id":10}}"#,
            r#"{"exact":[13.404954000000043,123456789012345678901234567890]}"#,
            r#"{"kafka_offset":"mine"}"#,
            r#"{"amount":59.9700000000001}"#,
        ])
        .await;
    pipeline.folder.assert_output(RUN, 0, "").await;
    let kept = [
        r#"{"coupon":"X"}"#,
        r#"{"customer":{"email":"a@b"}}"#,
        r#"{"customer":"guest"}"#,
        r#"{"customer":{"id":10}}"#,
        r#"{"exact":[13.404954000000043,123456789012345678901234567890]}"#,
        r#"{"kafka_offset":"mine"}"#,
    ];
    for (offset, expected) in (1..).zip(kept) {
        assert_eq!(pipeline.json_at(offset, "other_fields").await, expected);
    }
    assert_eq!(pipeline.rows_where("customer_id IN (7, 8, 9) OR amount = 59.9700000000001").await, 4);
}

async fn a_column_for_a_kept_field_is_filled_by_a_repair<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &[r#"{"customer":{"id":7}}"#]).await;
    pipeline.produce(&[r#"{"customer":{"id":8,"email":"a@b"}}"#]).await;
    pipeline.folder.assert_output(RUN, 0, "").await;
    pipeline
        .database
        .execute(&format!("ALTER TABLE {} ADD COLUMN customer_email text", pipeline.topic))
        .await;
    let report =
        pipeline.folder.assert_output("! oncesink verify", 0, "0 missing, 0 extra, 1 different").await;
    assert!(report.contains("customer_email"), "{report}");
    pipeline.folder.assert_output("oncesink verify --repair --yes --reason backfill", 0, "").await;
    assert_eq!(pipeline.rows_where("customer_email = 'a@b'").await, 1);
}

async fn one_check_prints_all_the_ddl_that_the_waiting_records_need<H: TestDatabase>() {
    let sample = r#"{"price":20,"version":"2020-03-02","customer":{"id":7,"address":{"zip":"1"}}}"#;
    let pipeline = GeneratedPipeline::<H>::created(1, &[sample]).await;
    pipeline.reject_new_fields();
    let mut later = vec![sample; 300];
    later[0] = r#"{"price":19.5}"#;
    later[100] = r#"{"coupon":"X","version":"2024-09-30.acacia"}"#;
    later[150] = r#"{"customer":{"email":"a@b","address":null}}"#;
    later[200] = r#"{"weight":1}"#;
    later[299] = r#"{"weight":1.5}"#;
    pipeline.produce(&later).await;
    let log = pipeline.folder.assert_output(RUN, 4, "round = true").await;
    assert!(log.find("ALTER TABLE").is_some_and(|at| Some(at) < log.find("round = true")), "{log}");

    let sql = pipeline.apply_printed_ddl(3).await;
    assert!(!sql.contains("CREATE") && !sql.contains("address"), "{sql}");
    // The conversion of the date to text is only a comment.
    pipeline.database.execute(sql.lines().last().unwrap().strip_prefix("-- ").expect(&sql)).await;
    pipeline.folder.assert_output(&format!("oncesink resume && {RUN}"), 0, "").await;
    let changed =
        "price = 19.5 OR (coupon = 'X' AND version LIKE '%acacia') OR customer_email = 'a@b' OR weight > 0";
    assert_eq!(pipeline.rows_where(changed).await, 5);
    assert_eq!(pipeline.rows_where("price = 20 AND version = '2020-03-02'").await, 296);
    let answer = pipeline.folder.assert_output("oncesink check --json 2> log", 0, "").await;
    assert_eq!(serde_json::from_str::<Value>(&answer).unwrap()["ddl"], json!([]));
}

async fn a_new_topic_and_a_new_mapped_column_get_their_statements<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &[r#"{"id":1}"#]).await;
    pipeline.folder.assert_output(&pipeline.init, 1, "oncesink check prints its CREATE TABLE").await;
    pipeline.edit("flatten =", "columns.seen_at = \"timestamp\"\nflatten =");
    let kafka = Servers::shared().await.kafka();
    // The two new topics share a table.
    for value in [r#"{"cents":5}"#, r#"{"cents":0.5,"why":"late"}"#] {
        let topic = kafka.topic("refunds", 1).await;
        kafka.produce(&topic, [Record::to(0).value(value)]).await;
        pipeline.edit("]\ntarget =", &format!(", {topic:?}]\ntarget ="));
        let mapping = format!("[sinks.{}.tables.{topic}]\ntable = \"refunds\"\n", pipeline.topic);
        pipeline.folder.write("oncesink.toml", pipeline.folder.read("oncesink.toml") + &mapping);
    }
    let sql = pipeline.apply_printed_ddl(3).await;
    assert_eq!(sql.matches("CREATE TABLE").count(), 1, "{sql}");
    pipeline.folder.assert_output(RUN, 0, "").await;
    assert_eq!(pipeline.database.count("refunds WHERE cents = 5 OR (cents = 0.5 AND why = 'late')").await, 2);
    assert_eq!(pipeline.rows_where("seen_at IS NOT NULL").await, 1);
}

async fn the_numbers_of_csv_are_numbers<H: TestDatabase>() {
    let lines = [
        "\"total\";\"zip\";\"code\";\"paid\";\"note\"",
        "98.42;007;\"12\";true;",
        "177.3;10115;\"13\";FALSE;\n.5;80331;\"14\";;",
    ];
    let pipeline = GeneratedPipeline::<H>::created(1, &lines).await;
    let previewed = pipeline.folder.assert_output("oncesink preview --ddl", 0, "").await;
    let statements = super::proposed_tables::statements;
    assert_eq!(statements(&previewed), statements(&pipeline.folder.read("oncesink.sql")));
    pipeline.produce(&["1;2;A7;true;late"]).await;
    pipeline.folder.assert_output(RUN, 0, "").await;
    let query = format!("SELECT zip FROM {} ORDER BY total DESC", pipeline.topic);
    assert_eq!(pipeline.database.texts(&query).await, ["10115", "007", "2", "80331"]);
    assert_eq!(pipeline.rows_where("paid").await, 2);
}

#[tokio::test]
async fn a_line_of_data_is_not_taken_for_a_csv_header() {
    let pipeline = GeneratedPipeline::<Schema>::with_sample(1, &["Oda,Ulm", "Ben,Bonn"]).await;
    let init = &pipeline.init;
    pipeline.folder.assert_output(init, 0, "--csv-fields names them").await;
    assert!(!pipeline.folder.read("oncesink.toml").contains("header ="));
    Folder::new()
        .assert_output(&format!("{init} --csv-fields name,city && cat oncesink.sql"), 0, "\"city\" text")
        .await;
    Folder::new()
        .assert_output(
            &format!("{init} --csv-fields a,b,c"),
            3,
            "2 values in a line, but --csv-fields names 3",
        )
        .await;
    pipeline.produce(&["a line of a log"]).await;
    Folder::new().assert_output(init, 3, "format = \"csv\" or \"text\"").await;
    Folder::new().assert_output(&format!("{init} --csv-fields a,b"), 3, "the 2 values of --csv-fields").await;
}

async fn each_database_gets_its_own_group_and_keeps_it<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::with_sample(1, &[r#"{"id":1,"note":null}"#]).await;
    let GeneratedPipeline { database, folder, topic, init } = &pipeline;
    folder.assert_output(init, 0, "wrote").await;
    let other_folder = Folder::new();
    let other_database = H::make("day").await;
    other_folder.assert_output(&init.replace(database.url(), other_database.url()), 0, "wrote").await;
    assert_ne!(group(folder), group(&other_folder));

    // A sink with the default group has written to the database.
    let old_group = format!("oncesink-{topic}");
    pipeline.edit(&group(folder), &old_group);
    folder.assert_output(&format!("{init} --create && {RUN}"), 0, "kept oncesink.toml").await;

    pipeline.produce(&[r#"{"id":2,"note":null}"#]).await;
    folder.assert_output(&format!("rm oncesink.toml oncesink.sql && {init}"), 0, "wrote").await;
    assert_eq!(group(folder), old_group);
    pipeline.produce(&[r#"{"id":3,"note":"plain"}"#]).await;
    folder.assert_output(RUN, 0, "").await;
    assert_eq!(database.count(topic).await, 3);
    assert_eq!(pipeline.rows_where("note = 'plain'").await, 1);
}

#[tokio::test]
async fn one_cause_in_many_partitions_is_shown_once_with_one_command() {
    const CAUSE: &str = "has no column in";
    let pipeline = GeneratedPipeline::<Schema>::created(12, &[r#"{"id":1}"#]).await;
    pipeline.reject_new_fields();
    let records = (0..12).map(|partition| Record::to(partition).value(r#"{"coupon":"X"}"#));
    Servers::shared().await.kafka().produce(&pipeline.topic, records).await;
    let resume = format!("oncesink resume {}", pipeline.topic);

    let log = pipeline.folder.assert_output(RUN, 4, &format!("run: {resume}\"")).await;
    let stops = Vec::from_iter(log.lines().filter(|line| line.contains(" stopped: ")));
    assert_eq!(stops.len(), 12, "{log}");
    assert_eq!(stops.concat().matches(CAUSE).count(), 1, "{log}");
    assert!(stops[0].contains("changing-a-pipeline.md") && stops[0].contains("oncesink check"), "{log}");

    let status = pipeline.folder.assert_output("oncesink status", 0, &format!("run: {resume}\n")).await;
    assert_eq!(status.matches(CAUSE).count(), 1, "{status}");
    assert_eq!(status.matches("oncesink resume").count(), 2, "{status}");
    pipeline.apply_printed_ddl(3).await;
    pipeline.folder.assert_output(&format!("{resume} && {RUN}"), 0, "").await;
    assert_eq!(pipeline.rows_where("coupon = 'X'").await, 12);
}

#[tokio::test]
async fn check_explains_a_statement_that_it_cannot_propose() {
    let pipeline = GeneratedPipeline::<Schema>::created(1, &[r#"{"id":1}"#]).await;
    pipeline.edit("flatten =", "columns.voucher = \"value.coupon\"\nflatten =");
    let reason = "no sampled record gives the type of column \"voucher\"";
    let without_column = pipeline.apply_printed_ddl(3).await;
    assert!(without_column.contains(reason) && !without_column.contains("ALTER"), "{without_column}");

    pipeline.database.execute(&format!("DROP TABLE {}", pipeline.topic)).await;
    let without_table = pipeline.apply_printed_ddl(3).await;
    assert!(without_table.contains(reason) && !without_table.contains("CREATE"), "{without_table}");

    pipeline.produce(&[r#"{"id":2,"coupon":"X"}"#]).await;
    pipeline.apply_printed_ddl(3).await;
    pipeline.folder.assert_output(RUN, 0, "").await;
    assert_eq!(pipeline.rows_where("voucher = 'X'").await, 1);
}

#[tokio::test]
async fn check_accepts_a_mapped_field_that_only_the_waiting_records_lack() {
    let pipeline = GeneratedPipeline::<Schema>::created(1, &[r#"{"id":1,"customer":{"id":7}}"#]).await;
    pipeline.edit("flatten = \"_\"", "columns.customer_id = \"value.customer.id\"");
    pipeline.folder.assert_output(RUN, 0, "").await;
    pipeline.produce(&[r#"{"id":2}"#]).await;
    pipeline.folder.assert_output("oncesink check", 0, "value.customer.id in 1 of 2").await;
}
