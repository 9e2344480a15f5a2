//! The column for unknown fields loses nothing, and its fields can be moved to their own columns.

use oncesink_test_support::postgres::Schema;

use super::next_day::{GeneratedPipeline, RUN};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[slow_on(postgres, mysql)]
    promoted_fields_have_the_values_that_the_sink_would_write,
    #[ignore = "slow"]
    partial_upserts_are_merged_verified_and_repaired,
    #[slow_on(postgres, mysql)]
    one_repair_moves_a_field_to_its_new_column,
    #[ignore = "slow"]
    a_field_is_promoted_in_a_table_without_offsets,
    #[ignore = "slow"]
    a_promotion_that_could_lose_a_value_is_refused,
);

const SAMPLE: &str = r#"{"id":1,"customer":{"id":7}}"#;
const REPAIR: &str = "oncesink verify --repair --yes --reason backfill";

impl<H: TestDatabase> GeneratedPipeline<H> {
    async fn load(&self, values: &[&str]) -> String {
        self.produce(values).await;
        self.folder.assert_output(RUN, 0, "").await
    }

    async fn execute(&self, sql: &str) {
        self.database.execute(&sql.replace("{table}", &self.topic)).await;
    }

    async fn promote(&self, fields: &[&str]) {
        let options = String::from_iter(fields.iter().map(|field| format!(" --promote \"{field}\"")));
        let output =
            self.folder.assert_output(&format!("oncesink check{options} 2> log"), 0, "\n-- Sink ").await;
        self.database.execute(&output[output.find("\n-- Sink ").unwrap()..]).await;
    }

    pub(super) async fn assert_equal(&self) {
        self.folder.assert_output("oncesink verify", 0, "equal").await;
    }

    async fn upserting() -> Self {
        let pipeline = Self::created(1, &[SAMPLE]).await;
        pipeline.execute("CREATE UNIQUE INDEX by_id ON {table} (id)").await;
        pipeline.edit("mode = \"insert\"", "mode = \"upsert\"\nkey = [\"id\"]\nkey_from = \"value\"");
        pipeline.edit("\"row:kafka_tombstone\"", "\"none\"");
        pipeline
    }
}

async fn promoted_fields_have_the_values_that_the_sink_would_write<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &[SAMPLE]).await;
    pipeline.load(&[
        r#"{"off_camera":true}"#,
        r#"{"off_camera":false,"kept":[13.404954000000043,123456789012345678901234567890,null,"\"!"]}"#,
        r#"{"off_camera":null,"customer":{"id":8,"email":"\"é\\ 😀 \ud83d\ude00!"},"it's!":"null"}"#,
        r#"{"count":9007199254740993,"price":20,"day":"2026-11-30","tags":[1, {"b":2,"a":null}],"it's!":1.50}"#,
        r#"{"price":19.99,"seen":"2026-11-30T12:00:00.844195-03:30","wall":"2026-11-30 12:00:00.5"}"#,
        r#"{"seen":"2026-11-30T12:00:00Z","ship":{"to":{"city":"Ulm"}},"a.b":1}"#,
        r#"{"ship":null}"#,
        r#"{"ship":{"to":{"city":"Bonn","zip":"1"}}}"#,
    ]).await;
    pipeline
        .folder
        .assert_output(
            "oncesink check",
            0,
            "collects a.b, count, customer.email, day, it's!, kept, off_camera",
        )
        .await;

    pipeline
        .promote(&[
            "off_camera",
            "customer.email",
            "it's!",
            "count",
            "price",
            "day",
            "tags",
            "seen",
            "wall",
            "ship.to.city",
            "a.b",
        ])
        .await;

    pipeline.assert_equal().await;
    assert_eq!(pipeline.rows_where("off_camera OR price = 19.99 OR ship_to_city = 'Ulm'").await, 3);
    assert_eq!(
        pipeline.rows_where("concat(seen) LIKE '%30:00.844195%' AND concat(seen) NOT LIKE '%-03:30'").await,
        1
    );
    assert_eq!(pipeline.rows_where("other_fields IS NOT NULL").await, 2);
    pipeline.folder.assert_output("oncesink check", 0, "collects kept, ship.to.zip;").await;
}

async fn a_field_is_promoted_in_a_table_without_offsets<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::with_sample(1, &[SAMPLE]).await;
    pipeline.folder.assert_output(&format!("{} --create --no-offsets", pipeline.init), 0, "created").await;
    pipeline.load(&[r#"{"coupon":"X","z":[1, 2],"b":1}"#, r#"{"coupon":"X","b":2}"#]).await;
    pipeline.execute("ALTER TABLE {table} ADD COLUMN coupon varchar(5)").await;

    pipeline.promote(&["coupon"]).await;

    pipeline.assert_equal().await;
    assert_eq!(pipeline.rows_where("coupon = 'X'").await, 2);
}

async fn a_promotion_that_could_lose_a_value_is_refused<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &[SAMPLE]).await;
    pipeline.load(&[r#"{"price":19.5,"paid":true,"kafka_offset":"mine"}"#]).await;
    pipeline.execute("ALTER TABLE {table} ADD COLUMN price bigint; ALTER TABLE {table} ADD COLUMN paid boolean DEFAULT false").await;

    let command = "oncesink check --promote price --promote paid --promote kafka_offset --promote typo";
    let output = pipeline.folder.assert_output(command, 3, "no value of \"typo\"").await;
    for reason in
        ["\"price\": SQL cannot move", "\"paid\": some rows also", "\"kafka_offset\": it cannot be matched"]
    {
        assert!(output.contains(reason) && !output.contains("UPDATE"), "{output}");
    }
}

async fn partial_upserts_are_merged_verified_and_repaired<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::upserting().await;
    pipeline
        .load(&[r#"{"id":1,"email":"e","customer":{"tel":"1"}}"#, r#"{"id":2,"customer":{"tel":"2"}}"#])
        .await;
    let log = pipeline
        .load(&[r#"{"id":1,"phone":"p","customer":{"fax":"3"}}"#, r#"{"id":2,"customer":null}"#])
        .await;
    assert!(!log.contains("replaces all fields"), "{log}");
    pipeline.assert_equal().await;

    pipeline.promote(&["email", "customer.tel"]).await;
    pipeline.assert_equal().await;

    pipeline.execute("ALTER TABLE {table} ADD COLUMN phone text").await;
    pipeline.folder.assert_output(REPAIR, 0, "").await;
    pipeline.assert_equal().await;
    assert_eq!(pipeline.rows_where("email = 'e' AND phone = 'p' AND customer_tel = '1'").await, 1);

    // No record accounts for this field, so a repair must leave it.
    pipeline.execute(r#"UPDATE {table} SET other_fields = '{"imported":1}'"#).await;
    pipeline.folder.assert_output(&format!("! {REPAIR}"), 0, "2 different").await;
    assert_eq!(pipeline.rows_where("concat(other_fields) LIKE '%imported%'").await, 2);
}

async fn one_repair_moves_a_field_to_its_new_column<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &[SAMPLE]).await;
    pipeline.edit("merge:other_fields", "column:other_fields");
    pipeline.load(&[r#"{"off_camera":true}"#, r#"{"off_camera":true,"out":1}"#, r#"{"out":2}"#]).await;
    pipeline.execute("ALTER TABLE {table} ADD COLUMN off_camera boolean").await;

    pipeline.folder.assert_output(REPAIR, 0, "").await;

    pipeline.assert_equal().await;
    assert_eq!(pipeline.rows_where("off_camera AND other_fields IS NULL").await, 1);
}

#[tokio::test]
async fn a_long_list_names_the_objects_instead_of_their_fields() {
    let pipeline = GeneratedPipeline::<Schema>::created(1, &[SAMPLE]).await;
    let object = |value: &str| {
        let fields = Vec::from_iter((0..12).map(|nth| format!("\"f{nth}\":{value}")));
        format!("{{{}}}", fields.join(","))
    };
    let large = object(&object("1"));
    pipeline.load(&[&format!(r#"{{"author":{large},"customer":{{"tel":"1"}},"team":{large},"z":1}}"#)]).await;

    pipeline.folder.assert_output("oncesink check", 0, "collects author, customer.tel, team, z;").await;

    pipeline.promote(&["author", "team.f1.f2"]).await;
    pipeline.assert_equal().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn check_and_run_warn_about_options_that_lose_or_keep_the_wrong_values() {
    let pipeline = GeneratedPipeline::<Schema>::upserting().await;
    pipeline.execute("ALTER TABLE {table} ADD COLUMN at timestamp").await;
    pipeline.produce(&[r#"{"id":1,"customer":{"tel":"1"},"cardNumber":"2"}"#]).await;
    pipeline.edit(
        "flatten =",
        "exclude = ['customer.tel', 'card_number']\n\
         columns.at = { timestamp_converter = { target = 'timestamp', format = 'dd/MM/yyyy' } }\nflatten =",
    );

    let warnings = ["row.cardNumber", "Use time_format"];
    for command in ["oncesink check", RUN] {
        let output = pipeline.folder.assert_output(command, 0, "").await;
        assert!(warnings.iter().all(|warning| output.contains(warning)), "{output}");
    }

    pipeline.edit(
        "['customer.tel', 'card_number']",
        "['customer.tel', 'cardNumber']\nconvert_like = 'confluent-jdbc'",
    );
    let output = pipeline.folder.assert_output("oncesink check", 0, "").await;
    assert!(!warnings.iter().any(|warning| output.contains(warning)), "{output}");
}
