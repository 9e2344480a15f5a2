//! `init` reports what it had to guess, and the advice in its notes works.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema as Postgres;
use serde_json::{Value, json};

use super::{GeneratedPipeline, RUN};
use crate::harness::{Sqlite, TestDatabase, on_all};

on_all!(
    #[slow_on(postgres, sqlite)]
    a_field_that_was_null_stores_plain_text,
    #[ignore = "slow"]
    the_statement_for_epoch_numbers_converts_the_stored_rows,
    #[slow_on(mysql, sqlite)]
    a_null_marker_does_not_make_numbers_text,
    #[slow_on(postgres, mysql)]
    a_csv_field_is_added_without_a_stop,
    #[slow_on(mysql)]
    the_notes_about_strings_lead_to_times_and_numbers,
    #[slow_on(postgres, mysql)]
    an_odd_value_leaves_the_ordinary_ones_as_they_are,
);

impl<H: TestDatabase> GeneratedPipeline<H> {
    /// Runs `init --create`, and returns its notes.
    async fn create_with_notes(&self) -> Vec<String> {
        let output = self.folder.assert_output(&format!("{} --create --json 2> log", self.init), 0, "").await;
        let mut output: Value = serde_json::from_str(&output).unwrap();
        serde_json::from_value(output["topics"][0]["notes"].take()).unwrap()
    }

    /// Does to the empty table and to the file what a note says about a text column.
    async fn follow(&self, note: &str, column: &str) {
        let between = |start: &str, end: &str| Some(note.split_once(start)?.1.split_once(end)?.0);
        let of = between("give it the type ", " before").expect(note);
        let alter = format!("ALTER TABLE {}", self.topic);

        self.database.execute(&format!("{alter} DROP {column}; {alter} ADD {column} {of}")).await;
        self.add_option(between(", and add ", " to the mapping").unwrap_or_default());
    }

    pub(super) fn add_option(&self, line: &str) {
        self.folder.write("oncesink.toml", format!("{}{line}\n", self.folder.read("oncesink.toml")));
    }
}

async fn a_field_that_was_null_stores_plain_text<H: TestDatabase>() {
    let sample = r#"{"id":1,"coupon":null,"customer":{"id":7,"tier":null}}"#;
    let pipeline = GeneratedPipeline::<H>::with_sample(1, &[sample]).await;
    let notes = pipeline.create_with_notes().await.concat();
    assert!(notes.contains("null in every sampled record: coupon, customer_tier."), "{notes}");

    pipeline.produce(&[r#"{"id":2,"coupon":"SAVE10","customer":{"tier":"gold"}}"#]).await;
    pipeline.folder.assert_output(RUN, 0, "").await;
    assert_eq!(pipeline.rows_where("coupon = 'SAVE10' AND customer_tier = 'gold'").await, 1);

    pipeline.produce(&[r#"{"id":3,"coupon":{"code":"X"}}"#]).await;
    pipeline.folder.assert_output("oncesink check", 3, "json").await;
}

async fn the_statement_for_epoch_numbers_converts_the_stored_rows<H: TestDatabase>() {
    let record = |nanos: i64| {
        let [s, ms, us] = [1_000_000_000, 1_000_000, 1_000].map(|unit| nanos / unit);
        json!({ "s_at": s, "ms_at": ms, "us_at": us, "ns at time": nanos, "s_at_new": "kept" }).to_string()
    };
    let [recent, after_2038, before_1970] =
        [1_700_000_000_123_456_789, 4_000_000_000_999_999_000, -86_400_250_000_000].map(record);
    let pipeline = GeneratedPipeline::<H>::with_sample(1, &[&recent]).await;
    let notes = pipeline.create_with_notes().await;
    pipeline.produce(&[&after_2038, &before_1970, r#"{"s_at":null}"#]).await;
    pipeline.folder.assert_output(RUN, 0, "").await;

    assert_eq!(notes.len(), 4, "{notes:?}");
    for note in &notes {
        let (option, sql) =
            note.split_once(", add ").unwrap().1.split_once(" to the mapping, and run: ").unwrap();
        pipeline.add_option(option);
        pipeline.database.execute(sql).await;
    }

    pipeline.produce(&[&recent]).await;
    pipeline.folder.assert_output(&format!("{RUN} && oncesink verify"), 0, "").await;
    let expected = "concat(us_at) LIKE '2023-11-14_22:13:20.123456%' AND s_at_new = 'kept'";
    assert_eq!(pipeline.rows_where(expected).await, 2);
}

async fn a_null_marker_does_not_make_numbers_text<H: TestDatabase>() {
    let lines = ["origin,pressure", "EWR,999.7", "JFK,NA", "LGA,1034.4"];
    let pipeline = GeneratedPipeline::<H>::with_sample(1, &lines).await;
    let notes = pipeline.create_with_notes().await.concat();
    assert!(notes.contains("NA seems to mark missing values"), "{notes}");

    pipeline.folder.assert_output(RUN, 0, "").await;
    let query = format!("SELECT origin FROM {} WHERE pressure IS NOT NULL ORDER BY pressure", pipeline.topic);
    assert_eq!(pipeline.database.texts(&query).await, ["EWR", "LGA"]);
    assert_eq!(pipeline.rows_where("pressure IS NULL").await, 1);
}

#[tokio::test]
async fn a_null_marker_is_set_if_it_stands_beside_typed_values() {
    for (lines, marker, note) in [
        ("1,a\n\\N,\\N", Some("\\N"), "\\N seems to mark"),
        ("2026-11-30,a\nNULL,NULL", Some("NULL"), "NULL seems to mark"),
        ("1,\"a\"\nNA,NA", Some("NA"), "NA seems to mark"),
        ("1,DE\nNA,NA", Some("NA"), "NULL in the columns that are not text"),
        ("1,DE\n2,NA", None, "contain NA, and are stored as text: \"column_2\""),
        ("1,2,3\nNA,NA,?", Some("NA"), "contain ?, and are stored as text: \"column_3\""),
        ("1,a\nunknown,b", None, "plain numbers without quotes: \"column_1\"."),
        ("1,\n2,", None, "null in every sampled record: column_2."),
        ("Oda,NA\nBen,3", Some("NA"), "no header was recognized"),
    ] {
        let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &[lines]).await;
        pipeline.folder.assert_output(&pipeline.init, 0, note).await;

        let file = pipeline.folder.read("oncesink.toml");
        let option = file.lines().find_map(|line| line.strip_prefix("null = "));
        assert_eq!(option, marker.map(|marker| format!("{marker:?}")).as_deref(), "{file}");
    }
}

async fn a_csv_field_is_added_without_a_stop<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &["id,total", "1,2.00"]).await;
    pipeline.folder.assert_output(RUN, 0, "").await;

    pipeline.database.execute(&format!("ALTER TABLE {} ADD COLUMN coupon text", pipeline.topic)).await;
    pipeline.edit("\"total\"]", "\"total\", \"coupon\"]");
    pipeline.add_option("columns.coupon = { optional = true }");
    pipeline.produce(&["2,3.00", "id,total,coupon", "3,4.00,X"]).await;

    pipeline.folder.assert_output(&format!("oncesink check && {RUN} && oncesink verify"), 0, "").await;
    assert_eq!(pipeline.rows_where("(id < 3 AND coupon IS NULL) OR (id = 3 AND coupon = 'X')").await, 3);
}

async fn the_notes_about_strings_lead_to_times_and_numbers<H: TestDatabase>() {
    let times = [
        ("us", "3/9/2025 11:05", "3/14/2025 1:20", "01:20:00"),
        ("clock", "03/09/2025 11:05:00 AM", "03/14/2025 01:20:00 PM", "13:20:00"),
        ("german", "09.03.2025", "14.03.2025", ""),
        ("slashes", "2025/03/09 11:05:00", "2025/03/14 01:20:00.5", "01:20:00.5"),
        ("words", "March 9, 2025", "Mar 14, 2025", ""),
        ("mail", "Sun, 9 Mar 2025 11:05:00 GMT", "Fri, 14 Mar 2025 02:20:00 +0100", "01:20:00"),
        ("tweet", "Sun Mar 09 11:05:00 +0000 2025", "Fri Mar 14 01:20:00 +0000 2025", "01:20:00"),
        ("due_date", "20250309", "20250314", ""),
        ("mixed", "2025-03-09", "14-MAR-25", ""),
    ];
    let mut earlier = json!({ "paid": "985" });
    let mut later = json!({ "paid": "23011.6" });
    for (column, first, second, _) in times {
        earlier[column] = first.into();
        later[column] = second.into();
    }
    let pipeline = GeneratedPipeline::<H>::with_sample(1, &[&earlier.to_string(), &later.to_string()]).await;

    let notes = pipeline.create_with_notes().await;
    let note = |part: &str| notes.iter().find(|note| note.contains(part)).expect(part);
    assert!(!notes.concat().contains("also fits") && !notes.concat().contains("2025"), "{notes:?}");
    pipeline.follow(note("in quotes: paid."), "paid").await;
    for (column, ..) in times {
        pipeline.follow(note(&format!("column {column} ")), column).await;
    }

    pipeline.folder.assert_output(&format!("oncesink check && {RUN} && oncesink verify"), 0, "").await;
    assert_eq!(pipeline.rows_where("paid > 1000").await, 1);
    for (column, .., time) in times {
        let expected = format!("concat({column}) LIKE '2025-03-14%{time}%'");
        assert_eq!(pipeline.rows_where(&expected).await, 1, "{column}");
    }
}

#[tokio::test]
async fn a_note_about_strings_claims_only_what_the_sample_shows() {
    let sample = [
        r#"{"day":"3/4/2025","some":"3/4/2025","orderId":"12","agent":"007","size":"1","app":"1.2.10"}"#,
        r#"{"day":null,"some":"soon","size":"","at":"2025-03-14T01:20:00.123456789Z"}"#,
    ];
    let notes = GeneratedPipeline::<Sqlite>::with_sample(1, &sample).await.create_with_notes().await;

    let both = r#""M/d/yyyy" } to the mapping. The sample also fits "d/M/yyyy""#;
    assert!(
        matches!(&notes[..], [note, how] if note.contains(both) && how.contains("drop the column")),
        "{notes:?}"
    );
}

#[tokio::test]
async fn csv_with_blank_records_and_local_times_is_loaded() {
    let lines = ["", "id,seen", "1,3/14/2025 1:20", "\r\n", "2,", "", "3,\"\""];
    let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &lines).await;
    let notes = pipeline.create_with_notes().await.concat();
    pipeline.follow(&notes, "seen").await;

    pipeline.folder.assert_output(&format!("oncesink check && {RUN} && oncesink verify"), 0, "").await;
    assert_eq!(pipeline.rows_where("seen LIKE '2025-03-14_01:20%'").await, 1);
    assert_eq!(pipeline.rows_where("seen IS NULL").await, 2);
}

#[tokio::test]
async fn a_blank_csv_record_with_a_key_or_a_header_is_bad() {
    for blank in [Record::to(0).key("1"), Record::to(0).header("op", Some(b"delete"))] {
        let pipeline = GeneratedPipeline::<Sqlite>::with_sample(1, &["1,a", "2,b"]).await;
        pipeline.create_with_notes().await;
        Servers::shared().await.kafka().produce(&pipeline.topic, [blank.value("")]).await;

        pipeline.folder.assert_output(RUN, 4, "the CSV is empty").await;
    }
}

async fn an_odd_value_leaves_the_ordinary_ones_as_they_are<H: TestDatabase>() {
    let sample = [
        r#"{"total":19.5,"n":1,"zip":12345,"city":"Oslo","doc":"a"}"#,
        r#"{"total":"100.25","n":"2","zip":"02134","city":7,"doc":[1]}"#,
    ];
    let pipeline = GeneratedPipeline::<H>::with_sample(1, &sample).await;
    let notes = pipeline.create_with_notes().await;
    assert!(matches!(&notes[..], [note] if note.starts_with("column doc holds JSON")), "{notes:?}");
    assert!(pipeline.folder.read("oncesink.toml").contains(r#"guessed_numbers = ["total", "n"]"#));

    pipeline.folder.assert_output(&format!("{RUN} && oncesink verify"), 0, "").await;
    assert_eq!(pipeline.rows_where("total < 20 AND n + 1 = 2 AND zip = '12345' AND city = 'Oslo'").await, 1);
    assert_eq!(pipeline.rows_where("total > 20 AND n + 1 = 3 AND zip = '02134' AND city = '7'").await, 1);
}

#[tokio::test]
async fn a_null_character_leaves_its_column_plain_text() {
    let schema = r#"{"type":"struct","fields":[{"field":"s","type":"string"},
        {"field":"tags","type":"array","items":{"type":"string"}}]}"#;
    let sample = ["Oslo", r"Ber\u0000gen"].map(|text| {
        format!(r#"{{"schema":{schema},"payload":{{"s":"{text}","tags":["{text}"],"plain":"{text}"}}}}"#)
    });
    let pipeline = GeneratedPipeline::<Postgres>::with_sample(1, &[&sample[0], &sample[1]]).await;
    let notes = pipeline.create_with_notes().await;
    pipeline.folder.assert_output(RUN, 4, "U+0000").await;

    let notes =
        Vec::from_iter(notes.iter().filter(|note| note.contains("cannot store the character U+0000")));
    assert_eq!(notes.len(), 3, "{notes:?}");
    pipeline.add_option(notes[0].split_once(", add ").unwrap().1.trim_end_matches(" to the mapping"));

    pipeline.folder.assert_output(RUN, 0, "").await;
    assert_eq!(pipeline.rows_where("s IN ('Oslo', 'Bergen') AND tags[1] = s AND plain = s").await, 2);
}
