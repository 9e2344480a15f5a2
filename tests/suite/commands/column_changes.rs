//! The statements that `check` prints for a value that does not fit keep the values of the stored rows.

use super::next_day::{GeneratedPipeline, RUN};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[ignore = "slow"]
    every_widening_keeps_the_stored_values,
    #[ignore = "slow"]
    a_widened_column_keeps_its_default,
    #[ignore = "slow"]
    every_conversion_is_a_comment_and_keeps_the_stored_values,
    #[slow_on(postgres, sqlite)]
    no_statement_is_printed_that_would_change_stored_values,
    #[slow_on(postgres, mysql)]
    a_marker_in_csv_is_answered_with_the_option_null,
);

/// The databases to which a case applies, the type of the column, a value that fits and one that does not.
type Misfit = (&'static str, &'static str, &'static str, &'static str);

const ALL: &str = "postgres mysql sqlite";

/// Returns a pipeline with a column for each case. The first values are stored, and the second ones are waiting.
async fn with_misfits<H: TestDatabase>(cases: &[Misfit]) -> GeneratedPipeline<H> {
    let pipeline = GeneratedPipeline::<H>::created(1, &[r#"{"id":1}"#]).await;
    let url = pipeline.database.url();
    let kind = ["postgres", "mysql"].into_iter().find(|kind| url.starts_with(kind)).unwrap_or("sqlite");

    let (mut stored, mut waiting) = (Vec::new(), Vec::new());
    for (nth, (_, of, fits, misfit)) in cases.iter().enumerate().filter(|(_, case)| case.0.contains(kind)) {
        pipeline.database.execute(&format!("ALTER TABLE {} ADD COLUMN c{nth} {of}", pipeline.topic)).await;
        stored.push(format!(r#"{{"c{nth}":{fits}}}"#));
        waiting.push(format!(r#"{{"c{nth}":{misfit}}}"#));
    }

    pipeline.produce(&Vec::from_iter(stored.iter().map(String::as_str))).await;
    pipeline.folder.assert_output(RUN, 0, "").await;
    pipeline.produce(&Vec::from_iter(waiting.iter().map(String::as_str))).await;
    pipeline
}

async fn every_widening_keeps_the_stored_values<H: TestDatabase>() {
    let pipeline = with_misfits::<H>(&[
        ("mysql", "varchar(2) COLLATE utf8mb4_bin", r#""ab""#, r#""abc""#),
        (ALL, "varchar(2)", r#""07""#, r#""abc""#),
        (ALL, "smallint", "-7", "70000"),
        (ALL, "bigint", "9007199254740993", "19.5"),
        (ALL, "decimal(4,2)", "12.34", "1234.5"),
        (ALL, "decimal(4,2)", "12.34", "1.234"),
        ("postgres", "real", "0.1", "1e100"),
        ("postgres", "real[]", "[0.1]", "[1e100]"),
        ("postgres", "smallint[]", "[1]", "[70000]"),
        ("mysql", "int unsigned", "4000000000", "5000000000"),
        ("mysql", "bigint unsigned", "18446744073709551615", "-1"),
        ("mysql", "year", "2026", "1800"),
        ("mysql", "varchar(2) CHARACTER SET latin1", r#""é""#, r#""😀""#),
        ("postgres", r#"varchar(2) COLLATE "POSIX""#, r#""ab""#, r#""abc""#),
        ("postgres mysql", "varchar(2) UNIQUE", r#""ab""#, r#""abc""#),
        ("mysql", "smallint unsigned", "1", "-1"),
    ])
    .await;

    let output = pipeline.folder.assert_output("oncesink check 2> log", 3, "\n-- Sink ").await;
    let (results, sql) = output.split_at(output.find("\n-- Sink ").unwrap());
    assert!(!results.contains("ALTER TABLE") && !sql.contains("do not fit"), "{output}");
    pipeline.database.execute(sql).await;

    pipeline.folder.assert_output(RUN, 0, "").await;
    pipeline.assert_equal().await;
    if pipeline.database.url().starts_with("mysql") {
        assert_eq!(pipeline.rows_where("c0 = 'ab' AND c0 <> 'AB'").await, 1);
    }
    if pipeline.database.url().starts_with("postgres") {
        assert_eq!(pipeline.rows_where("c13 = 'ab' AND pg_collation_for(c13) LIKE '%POSIX%'").await, 1);
    }
}

async fn a_widened_column_keeps_its_default<H: TestDatabase>() {
    let pipeline = with_misfits::<H>(&[
        (ALL, "varchar(4) DEFAULT 'it''s'", r#""a""#, r#""longer""#),
        (ALL, "smallint NOT NULL DEFAULT 7", "1", "70000"),
    ])
    .await;
    let is_mysql = pipeline.database.url().starts_with("mysql");
    if is_mysql {
        // With a trigger that could fill the column, the sink does not enforce NOT NULL itself.
        let trigger = format!("BEFORE INSERT ON {} FOR EACH ROW SET NEW.c0 = NEW.c0", pipeline.topic);
        pipeline.database.execute(&format!("CREATE TRIGGER keep {trigger}")).await;
    }

    let output = pipeline.folder.assert_output("oncesink check 2> log", 3, "\n-- Sink ").await;
    assert!(!is_mysql || output.contains("bigint NOT NULL DEFAULT"), "{output}");
    let sql = &output[output.find("\n-- Sink ").unwrap()..];
    if sql.contains("SQLite") {
        assert!(!sql.contains("ALTER TABLE"), "{sql}");
        return;
    }
    pipeline.database.execute(sql).await;

    pipeline.folder.assert_output(RUN, 0, "").await;
    assert_eq!(pipeline.rows_where("c0 = 'longer' AND c1 = 7").await, 1);
    assert_eq!(pipeline.rows_where("c0 = 'it''s' AND c1 = 70000").await, 1);
}

async fn every_conversion_is_a_comment_and_keeps_the_stored_values<H: TestDatabase>() {
    let pipeline = with_misfits::<H>(&[
        (ALL, "bigint", "536365", r#""C536379""#),
        (ALL, "date", r#""2020-03-02""#, r#""2024-09-30.acacia""#),
        ("postgres sqlite", "uuid", r#""123e4567-e89b-12d3-a456-426614174000""#, r#""guest""#),
        ("postgres sqlite", "text", r#""12""#, "[1]"),
        ("mysql", "enum('b','a')", r#""a""#, r#""c""#),
    ])
    .await;

    let output = pipeline.folder.assert_output("oncesink check 2> log", 3, "see the advice below").await;
    assert!(output.find("dead letters").is_some_and(|at| Some(at) < output.find("ALTER TABLE")), "{output}");
    for line in output.lines().filter(|line| line.contains("ALTER TABLE")) {
        pipeline.database.execute(line.strip_prefix("-- ").expect(line)).await;
    }

    pipeline.folder.assert_output(RUN, 0, "").await;
    pipeline.assert_equal().await;
}

async fn no_statement_is_printed_that_would_change_stored_values<H: TestDatabase>() {
    let pipeline = with_misfits::<H>(&[
        (ALL, "decimal(65,30)", "5", r#""Not yet rated""#),
        (ALL, "timestamp NULL", r#""2026-11-30T12:00:00Z""#, r#""30/11/2026 12:00:00""#),
        (ALL, "date", r#""2026-11-30""#, r#""2026-11-30T12:00:00""#),
        (ALL, "boolean", "true", r#""perhaps""#),
        ("postgres", "timetz", r#""12:00:00+02:00""#, r#""12:00:00""#),
        ("mysql", "decimal(65,30)", "5", "5.551115123125783e-17"),
        ("mysql", "decimal(65,0)", "1e60", "0.5"),
        ("mysql", "float", "0.1", "1e100"),
        ("mysql", "timestamp NULL", r#""2026-10-24T23:59:00Z""#, r#""2200-01-01T00:00:00Z""#),
    ])
    .await;

    let output = pipeline
        .folder
        .assert_output("oncesink check; oncesink preview; true", 0, "see the advice below")
        .await;
    for advice in ["dead letters", "time_format = \"...\" for c1", "as = \"date\" for c2"] {
        assert!(output.contains(advice) && !output.contains("ALTER TABLE"), "{output}");
    }
    assert_eq!(
        output.contains("round = true for c5"),
        pipeline.database.url().starts_with("mysql"),
        "{output}"
    );
}

async fn a_marker_in_csv_is_answered_with_the_option_null<H: TestDatabase>() {
    let pipeline = GeneratedPipeline::<H>::created(1, &["id,pressure", "1,999.7", "2,1034.4"]).await;
    pipeline.folder.assert_output(RUN, 0, "").await;
    pipeline.produce(&["3,NA", "4,\\N"]).await;

    let output = pipeline.folder.assert_output("oncesink check", 3, "null = \"NA\"").await;
    assert!(!output.contains("ALTER TABLE"), "{output}");
    assert_eq!(output.matches("does not fit column").count(), 1, "{output}");
}
