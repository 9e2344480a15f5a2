//! Table mappings, sums and custom SQL in the commands: startup errors with file and line, previews, and the
//! safeguards against writing twice.

use oncesink_test_support::kafka::Record;

use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(mapping_that_contradicts_the_table_is_refused_with_its_line);

async fn pipeline<P: TestDatabase>(stem: &str, lines: &str, values: &[&str]) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(stem, 1).await;
    pipeline.sink_lines = lines.to_owned();
    pipeline.schema.execute("CREATE TABLE a (id bigint PRIMARY KEY, n bigint, s varchar(9))").await;
    pipeline
        .kafka
        .produce(&pipeline.topic, values.iter().map(|value| Record::to(0).key("1").value(*value)))
        .await;
    pipeline
}

/// Runs a command, and returns its exit code and output.
async fn run_command<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> (i32, String) {
    let process = pipeline.command(&line.split(' ').collect::<Vec<_>>()).start();
    (process.wait_exit(TIMEOUT).await, process.text())
}

async fn mapping_that_contradicts_the_table_is_refused_with_its_line<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>("refused", "", &[]).await;
    for (before, wrong, expected) in [
        ("table = 'a'", "columns.s = { add = true }", "add needs a numeric column"),
        ("table = 'a'", "newer = 'header.v'", "set columns.<column> = "),
        ("by_name = true", "sql = 'UPDATE a SET nowhere = :n'", "nowhere"),
        ("columns.id = 'key'", "sql = 'UPDATE a SET n = :n WHERE id = :id'", "parameter :n is not mapped"),
    ] {
        pipeline.sink_lines = format!("table.{before}\ntable.{wrong}");
        let line = pipeline.config().lines().position(|line| line.ends_with(wrong)).unwrap() + 1;
        let (code, text) = run_command(&pipeline, "run").await;
        assert!(
            code != 0 && text.contains(&format!("oncesink.toml:{line}: ")) && text.contains(expected),
            "{code}: {text}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_shows_every_row_and_check_reports_unmatched_mappings() {
    let mut pipeline: TestPipeline = pipeline(
        "shown",
        "table = [{ table = 'a', rows = 'value.lines' }]",
        &[r#"{"lines":[{"id":1},{"id":2}]}"#],
    )
    .await;

    let (_, text) = run_command(&pipeline, "preview").await;
    assert!(text.contains(".a\n       id = 1") && text.contains(".a\n       id = 2"), "{text}");

    pipeline.sink_lines = pipeline.sink_lines.replace("lines", "line");
    let (code, text) = run_command(&pipeline, "check").await;
    assert!(
        code != 0
            && text.contains("rows: value.line is in none of 1 record")
            && text.contains("did you mean lines?"),
        "{text}"
    );

    pipeline.sink_lines =
        "table = [{ table = 'a', when = { 'value.tipe' = 'x' } }, { mode = 'skip' }]".to_owned();
    let (code, text) = run_command(&pipeline, "check").await;
    assert!(code != 0 && text.contains("when: no sampled record matches table mapping 1"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn new_group_or_reset_does_not_add_amounts_again_without_confirmation() {
    for keys in [
        "table = 'a', columns.n = { add = true }",
        "sql = 'INSERT INTO a VALUES (1, :n) ON CONFLICT (id) DO UPDATE SET n = a.n + :n'",
    ] {
        let mut pipeline: TestPipeline =
            pipeline("again", &format!("table = {{ {keys} }}"), &[r#"{"n":5}"#]).await;
        pipeline.run_until_end().await;
        let renamed = pipeline
            .command(&["run", "--until-end"])
            .env("ONCESINK_SINKS__LEDGER__GROUP", &format!("other-{}", pipeline.topic))
            .start();
        assert!(
            renamed.wait_exit(TIMEOUT).await != 0 && renamed.text().contains("into_rows"),
            "{}",
            renamed.text()
        );
        pipeline.sink_lines.push_str("\ninto_rows = 'accept'");
        let (code, text) =
            run_command(&pipeline, &format!("reset {}/0 --to earliest --reason again", pipeline.topic)).await;
        assert!(code != 0 && text.contains("--write-again"), "{text}");
        assert_eq!(pipeline.schema.number("SELECT n FROM a").await, 5);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_procedure_that_commits_is_not_called_again_on_mysql() {
    let pipeline = pipeline::<Mysql>("commits", "table.sql = 'CALL book(:n)'", &[r#"{"n":5}"#]).await;
    pipeline
        .schema
        .execute("CREATE PROCEDURE book(n int) BEGIN INSERT INTO a (id) VALUES (n); COMMIT; END")
        .await;

    for _ in 0..2 {
        let (code, text) = run_command(&pipeline, "run --until-end").await;
        assert!(code == 4 && text.contains("may have committed rows for offset 0"), "{text}");
        assert_eq!((pipeline.schema.count("a").await, pipeline.stored_offset(0).await), (1, 0), "{text}");
    }
}

/// There are as many rows as records, but the n-th row does not belong to the n-th record.
#[tokio::test(flavor = "multi_thread")]
async fn rejected_row_is_attributed_to_its_own_record() {
    let value = |id| match id {
        0 => r#"[{"id":-1},{"id":0}]"#.to_owned(),
        5 => r#"{"id":0}"#.to_owned(),
        9 => "[]".to_owned(),
        id => format!(r#"{{"id":{id}}}"#),
    };
    let values: Vec<String> = (0..1000).map(value).collect();
    let pipeline: TestPipeline = pipeline(
        "blamed",
        "on_bad_record = 'dead-letter'\ntable.table = 'a'",
        &values.iter().map(String::as_str).collect::<Vec<_>>(),
    )
    .await;

    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.texts("SELECT record_offset::text FROM oncesink_dead_letters").await, ["5"]);
    assert_eq!(pipeline.schema.count("a").await, 999);
}

#[tokio::test(flavor = "multi_thread")]
async fn amount_can_be_replayed_after_later_amounts_of_its_key() {
    let lines = "on_bad_record = 'dead-letter'\ntable = { table = 'a', columns.n = { add = true } }";
    let mut pipeline: TestPipeline = pipeline("amount", lines, &[r#"{"n":5,"note":""}"#, r#"{"n":7}"#]).await;
    pipeline.run_until_end().await;

    pipeline.sink_lines = lines.replace("'a',", "'a', unknown_fields = 'ignore',");
    let (code, text) = run_command(&pipeline, "dead-letters replay").await;
    assert_eq!((code, pipeline.schema.number("SELECT n FROM a").await), (0, 12), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn warning_from_a_procedure_is_not_logged() {
    let pipeline: TestPipeline =
        pipeline("warns", "table.sql = 'CALL warn(:s)'", &[r#"{"s":"hunter2"}"#]).await;
    pipeline
        .schema
        .execute("CREATE PROCEDURE warn(s text) LANGUAGE plpgsql AS $$ BEGIN RAISE WARNING '%', s; END $$")
        .await;

    let (code, text) = run_command(&pipeline, "run --until-end").await;
    assert!(code == 0 && !text.contains("hunter2"), "{text}");
}
