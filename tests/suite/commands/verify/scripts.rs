//! A repair can be saved as SQL, and its reverse script restores every column.

use std::os::unix::fs::PermissionsExt;

use oncesink_test_support::postgres::Schema;

use super::*;
use crate::harness::{Folder, Sqlite, on_all};

on_all!(
    #[ignore = "slow"]
    both_scripts_keep_values_as_they_are,
    #[ignore = "slow"]
    rows_with_the_same_content_are_told_apart,
);

/// Runs a saved script in a session whose settings differ from those of the sink.
pub(super) async fn run_script<P: TestDatabase>(pipeline: &TestPipeline<P>, path: &Value) {
    let path = path.as_str().expect("the report names no script");
    assert_eq!(std::fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    let script = std::fs::read_to_string(path).unwrap();
    let settings = match P::KIND {
        "postgres" => {
            "SET timezone = 'Asia/Tokyo'; SET datestyle = German; SET extra_float_digits = -3; \
             SET bytea_output = escape; SET standard_conforming_strings = off"
        }
        "mysql" => {
            "SET NAMES latin1; SET time_zone = '+09:00', sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES,TRADITIONAL'"
        }
        _ => "PRAGMA foreign_keys = 0",
    };
    let mut session = Session::open(pipeline.schema.url()).await.unwrap();
    session.execute(settings).await.unwrap();
    session.execute(&script).await.unwrap_or_else(|error| panic!("{error}\n{script}"));
}

/// Repairs the table `t` with the saved SQL and then with the command, and reverses each repair.
pub(super) async fn repair_and_reverse<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    let folder = tempfile::tempdir().unwrap();
    let directory = folder.path().display();
    let damaged = contents(pipeline, "t").await;
    for flag in [&format!("--sql {directory}/repair.sql"), "--yes"] {
        let (_, out) =
            command(pipeline, &format!("verify --json --repair --reverse-dir {directory} {flag}")).await;
        let report = &serde_json::from_str::<Value>(&out).unwrap()["sinks"][0];
        if flag != "--yes" {
            assert_eq!(contents(pipeline, "t").await, damaged);
            run_script(pipeline, &report["repair_script"]).await;
        }
        verify(pipeline, EQUAL).await;
        run_script(pipeline, &report["reverse_script"]).await;
        assert_eq!(contents(pipeline, "t").await, damaged, "{flag}");
    }
}

async fn both_scripts_keep_values_as_they_are<P: TestDatabase>() {
    let (columns, bytes) = match P::KIND {
        "postgres" => {
            ("at timestamptz, bytes bytea, number integer GENERATED ALWAYS AS IDENTITY", r"'\x00ff'")
        }
        "mysql" => (
            "at timestamp NULL, bytes blob, changed timestamp(6) NULL ON UPDATE CURRENT_TIMESTAMP(6)",
            "X'00FF'",
        ),
        _ => ("at text, bytes text", "X'00FF'"),
    };
    let table = format!(
        "CREATE TABLE t (id integer PRIMARY KEY, note text, ratio double precision, {columns},
                         twice integer GENERATED ALWAYS AS (id * 2) STORED)"
    );
    let pipeline = pipeline::<P>(1, &table, UPSERT).await;
    let notes =
        ["it's \\'; DROP TABLE t; --\r\n\\q\n.quit\n/* é", "X'00'", "'X'00''", "l'été 😀 :name $$ ?", ""];
    let record = |id: usize| {
        keyed(json!({ "id": id, "note": notes[id % 5], "ratio": 0.1 + 0.2, "at": "2020-01-02T03:04:05Z" }))
    };
    load(&pipeline, (0..10).map(record).chain((20..25).map(|id| tombstone(0, id)))).await;
    let damage = format!(
        "UPDATE t SET id = id + 20, bytes = {bytes} WHERE id < 5;
         UPDATE t SET note = concat(note, '!'), ratio = NULL, at = '2021-06-01 00:00:00' WHERE id < 10"
    );
    pipeline.schema.execute(&damage).await;
    repair_and_reverse(&pipeline).await;
}

async fn rows_with_the_same_content_are_told_apart<P: TestDatabase>() {
    let serial = if P::KIND == "sqlite" { "integer" } else { "serial" };
    for key in [String::new(), format!(", number {serial} PRIMARY KEY")] {
        let pipeline =
            pipeline::<P>(1, &format!("CREATE TABLE t (id integer, n integer, note text{key})"), INSERT)
                .await;
        load(&pipeline, [1, 1, 1, 2].map(|id| numbered(0, id, id))).await;
        let damage = "DELETE FROM t WHERE id = 1;
                      INSERT INTO t (id, n, note) VALUES (1, 1, 'kept'), (2, 2, NULL), (2, 2, NULL)";
        pipeline.schema.execute(damage).await;
        repair_and_reverse(&pipeline).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_erasure_and_a_changed_unit_are_announced_and_can_be_restored() {
    let tables = format!("{KEYED}; CREATE TABLE child (id integer PRIMARY KEY REFERENCES t, n integer)");
    let lines = "table = [{ table = 't', format = 'debezium' }, { table = 'child', format = 'debezium' }]";
    let pipeline = pipeline::<Schema>(1, &tables, lines).await;
    // The repair needs several transactions.
    load(&pipeline, (0..1100).map(|id| change_event(json!({ "id": id, "n": 1 })))).await;
    let changes = "DELETE FROM child WHERE id = 1; DELETE FROM t WHERE id = 1;
                   ALTER TABLE t ALTER n TYPE bigint USING n * 100";
    pipeline.schema.execute(changes).await;
    pipeline.cli("verify --repair").await.assert_failure(1, "erased on request, and reverts values");
    repair_and_reverse(&pipeline).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_without_a_writable_working_directory_saves_the_script_elsewhere() {
    let pipeline = pipeline::<Sqlite>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.schema.execute("DELETE FROM t").await;
    let folder = Folder::new();
    folder.write("oncesink.toml", pipeline.config());
    // Unlike permissions, this keeps even root from creating a file.
    let job = "mkdir gone && cd gone && rmdir ../gone && \
               TMPDIR=$OLDPWD oncesink --config $OLDPWD/oncesink.toml verify --repair --yes";
    folder.assert_output(job, 0, "the working directory is not writable").await;
    assert_eq!(pairs(&pipeline).await, ["1=1"]);
    folder.assert_output("cat oncesink-reverse-*.sql", 0, "DELETE FROM").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_saved_script_finds_a_duplicate_that_has_moved_and_keeps_the_last_copy() {
    let pipeline = pipeline::<Schema>(1, KEYLESS, INSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.schema.execute("INSERT INTO t SELECT * FROM t").await;
    let folder = tempfile::tempdir().unwrap();
    let directory = folder.path().display();
    let line = format!("verify --json --repair --reverse-dir {directory} --sql {directory}/repair.sql");
    let (_, out) = command(&pipeline, &line).await;
    let report = &serde_json::from_str::<Value>(&out).unwrap()["sinks"][0];
    // An update gives each row a new address.
    pipeline.schema.execute("UPDATE t SET n = n").await;
    for _ in 0..2 {
        run_script(&pipeline, &report["repair_script"]).await;
        assert_eq!(pairs(&pipeline).await, ["1=1"]);
    }
    run_script(&pipeline, &report["reverse_script"]).await;
    assert_eq!(pairs(&pipeline).await, ["1=1", "1=1"]);
}
