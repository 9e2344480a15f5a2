//! After a clean exit, the file is complete without its log, and other connections do not delay that exit.

use oncesink::sqlx::{Executor, SqliteConnection};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::sqlite::File;

use crate::harness::{Folder, Sqlite, TIMEOUT, TestPipeline, row};

const INCOMPLETE: &str = "the file is complete only together with";

/// Opens another program's connection. While it is open, SQLite runs no checkpoint when oncesink closes its
/// own, so that the tests do not depend on a race.
async fn other_program(file: &File) -> SqliteConnection {
    let mut connection = file.connection().await;
    connection.execute("PRAGMA journal_mode = WAL; SELECT * FROM sqlite_schema").await.unwrap();
    connection
}

/// Returns the rows of all tables as text.
async fn contents(file: &File) -> Vec<String> {
    let queries = "SELECT printf('SELECT %Q || %s FROM \"%w\"', t.name,
                                 group_concat(printf('quote(\"%w\")', c.name), ' || '), t.name)
                   FROM sqlite_schema AS t, pragma_table_info(t.name) AS c
                   WHERE t.type = 'table' GROUP BY t.name";

    let mut rows = file.column::<String>("SELECT name FROM sqlite_schema").await;
    for query in file.column::<String>(queries).await {
        rows.extend(file.column::<String>(&query).await);
    }
    rows
}

async fn assert_complete(file: &File, after: &str) {
    let copy = file.copy_without_log();

    assert_eq!(copy.value::<String>("PRAGMA integrity_check").await, "ok", "after {after}");
    assert_eq!(contents(&copy).await, contents(file).await, "after {after}");
}

/// Runs a command that writes, and asserts that it leaves the file complete.
async fn assert_completes(pipeline: &TestPipeline<Sqlite>, line: &str) {
    let file = &pipeline.schema.file;
    let before = contents(file).await;

    pipeline.cli(line).await.assert_success();

    assert_complete(file, line).await;
    assert_ne!(contents(file).await, before, "{line} has written nothing");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_command_that_writes_leaves_a_complete_file_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::unmigrated("complete", 1).await;
    pipeline.sink_lines = "on_bad_record = 'dead-letter'\n\
                           table = { mode = 'upsert', key = ['seq'], delete = 'none' }"
        .to_owned();
    let file = &pipeline.schema.file;
    let table = format!("\"{}\"", pipeline.topic);
    file.execute(&format!(
        "CREATE UNIQUE INDEX by_seq ON {table} (seq);
         CREATE UNIQUE INDEX by_note ON {table} (note);
         INSERT INTO {table} (seq, note) VALUES (-1, 'n-2')"
    ))
    .await;
    let records = (0..3).map(|seq| Record::to(0).key(seq.to_string()).value(row(0, seq)));
    pipeline.kafka.produce(&pipeline.topic, records).await;
    let _idle = other_program(file).await;

    assert_completes(&pipeline, "migrate").await;
    assert_completes(&pipeline, "run --until-end").await;

    file.execute(&format!("DELETE FROM {table} WHERE seq = -1")).await;
    assert_completes(&pipeline, "dead-letters replay").await;

    file.execute(&format!("DELETE FROM {table} WHERE seq = 0")).await;
    assert_completes(&pipeline, "verify --repair --yes --allow-unverified --reason test").await;

    assert_completes(&pipeline, "pause ledger --reason test").await;
    assert_completes(&pipeline, "resume ledger").await;
    assert_completes(&pipeline, "reset @ --to earliest --reason test").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn init_leaves_a_complete_file_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::unmigrated("complete_init", 1).await;
    pipeline.produce(3).await;
    let file = File::new("complete_init");
    let _idle = other_program(&file).await;

    let line = format!(
        "oncesink init {} --brokers {} --target {} --create",
        pipeline.topic,
        pipeline.brokers,
        file.url()
    );
    Folder::new().assert_output(&line, 0, "").await;

    assert_complete(&file, "init").await;
    assert_eq!(file.count("kafka_offsets").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn several_sinks_leave_a_complete_file_after_sigterm_on_sqlite() {
    const SINKS: usize = 6;

    let mut pipeline = TestPipeline::<Sqlite>::create("complete_sinks", 1).await;
    pipeline.produce(200).await;
    let TestPipeline { topic, url, schema: Sqlite { file, .. }, .. } = &pipeline;
    let mut config = pipeline.config();
    for nth in 1..SINKS {
        file.execute(&format!(
            "CREATE TABLE t{nth} (partition_id integer, seq bigint, note text, amount real)"
        ))
        .await;
        config += &format!(
            "[sinks.s{nth}]\ntopics = ['{topic}']\ngroup = '{topic}-{nth}'\ntable.table = 't{nth}'\n\
             target = {{ kind = 'sqlite', url = '{url}' }}\n"
        );
    }
    let _idle = other_program(file).await;

    let process = pipeline.command(&["run"]).file("oncesink.toml", &config).start();
    pipeline.wait_for_rows_in("kafka_offsets WHERE last_offset = 200", SINKS as i64).await;
    process.terminate();

    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert_complete(file, "SIGTERM").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_programs_write_transaction_does_not_keep_the_file_incomplete_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("complete_writer", 1).await;
    pipeline.produce(10).await;
    let mut writer = other_program(&pipeline.schema.file).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    writer.execute("BEGIN IMMEDIATE; CREATE TABLE other (n integer)").await.unwrap();
    process.terminate();

    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert_complete(&pipeline.schema.file, "SIGTERM").await;
    assert!(!process.text().contains(INCOMPLETE), "{}", process.text());
    writer.execute("COMMIT").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn another_programs_read_transaction_causes_only_a_warning_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("complete_reader", 1).await;
    pipeline.produce(10).await;
    let mut reader = other_program(&pipeline.schema.file).await;
    reader.execute("BEGIN; SELECT * FROM kafka_offsets").await.unwrap();

    for line in ["run --until-end", "pause ledger --reason test"] {
        let output = pipeline.cli(line).await;
        assert_eq!(output.err.matches(INCOMPLETE).count(), 1, "{line}: {}", output.err);
        output.assert_success();
    }
    pipeline.assert_exactly_once().await;

    for line in ["status", "check", "preview"] {
        let output = pipeline.cli(line).await;
        assert!(!output.err.contains(INCOMPLETE), "{line} has written nothing: {}", output.err);
    }

    reader.execute("COMMIT").await.unwrap();
    assert_completes(&pipeline, "resume ledger").await;
}
