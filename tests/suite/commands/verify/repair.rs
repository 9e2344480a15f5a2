//! `verify --repair` corrects the rows that a record contradicts, and nothing else.

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::*;
use crate::harness::{Folder, Mysql, Sqlite, TestDatabaseServer, on_all, on_pooler};

on_all!(
    #[ignore = "slow"]
    a_table_without_a_key_is_repaired_after_a_confirmation,
    #[slow_on(mysql, sqlite)]
    no_cascade_or_constraint_spoils_other_rows,
);
on_pooler!(
    #[ignore = "slow"]
    a_table_without_a_key_is_repaired_after_a_confirmation
);

async fn a_table_without_a_key_is_repaired_after_a_confirmation<P: TestDatabase>() {
    let pipeline = pipeline::<P>(1, "CREATE TABLE t (id integer, n integer)", INSERT).await;
    load(&pipeline, [1, 2, 2, 3].map(|id| numbered(0, id, id))).await;
    pipeline.schema.execute("DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (2, 2)").await;
    pipeline
        .cli("verify --repair")
        .await
        .assert_failure(1, "a repair would insert 1 row, update 0 and delete 1");
    assert_eq!(pairs(&pipeline).await, ["2=2", "2=2", "2=2", "3=3"]);
    pipeline.cli("verify --repair --yes --reason ticket-7").await.assert_failure(0, "repaired 2 rows");
    assert_eq!(pairs(&pipeline).await, ["1=1", "2=2", "2=2", "3=3"]);
    let events = pipeline.cli("events").await.assert_success();
    assert!(events.contains("repaired") && events.contains("t: ticket-7"), "{events}");
}

async fn no_cascade_or_constraint_spoils_other_rows<P: TestDatabase>() {
    let tables = "CREATE TABLE t (id integer PRIMARY KEY, n integer UNIQUE);
                  CREATE TABLE notes (id integer, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)";
    let pipeline = pipeline::<P>(1, tables, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 2, 2), tombstone(0, 8), tombstone(0, 9)]).await;
    pipeline
        .schema
        .execute("DELETE FROM t; INSERT INTO t VALUES (8, 8), (9, 1); INSERT INTO notes VALUES (9)")
        .await;
    pipeline.cli("verify --repair --yes").await.assert_failure(1, "were not deleted, because a foreign key");
    assert_eq!(pairs(&pipeline).await, ["2=2", "9=1"]);
    assert_eq!(pipeline.schema.count("notes").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn in_mode_replace_an_added_row_is_deleted_only_if_a_record_has_its_key() {
    let lines = "table = { table = 't', mode = 'replace', rows = 'value.lines', key = ['id'] }";
    let pipeline =
        pipeline::<Sqlite>(1, "CREATE TABLE t (id integer, n integer, PRIMARY KEY (id, n))", lines).await;
    load(&pipeline, [Record::to(0).key("1").value(r#"{"lines":[{"n":1}]}"#)]).await;
    pipeline.schema.execute("INSERT INTO t VALUES (1, 2), (9, 1)").await;

    pipeline.cli("verify --repair --yes").await.assert_failure(1, "repaired 1 row");
    assert_eq!(pairs(&pipeline).await, ["1=1", "9=1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_terminal_is_asked_for_the_confirmation() {
    let pipeline = pipeline::<Sqlite>(1, KEYED, UPSERT).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    pipeline.schema.execute("DELETE FROM t").await;
    let folder = Folder::new();
    folder.write("oncesink.toml", pipeline.config());
    for (answer, code, rows) in [("no", 1, 0), ("yes", 0, 1)] {
        let printed = folder
            .assert_output(
                &format!("echo {answer} | script -qec 'oncesink verify --repair' /dev/null"),
                code,
                "Type yes",
            )
            .await;
        assert!(printed.split("Type yes").next().unwrap().contains("erased on request"), "{printed}");
        assert_eq!(pipeline.schema.count("t").await, rows);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_other_programs_have_written_survives_in_a_table_without_a_key() {
    let table = "CREATE TABLE t (nr serial PRIMARY KEY, id integer, n integer, note text)";
    let pipeline = pipeline::<Schema>(1, table, INSERT).await;
    load(&pipeline, (1..5).map(|id| numbered(0, id, id))).await;
    let repair = async |damage: &str, code: i32| {
        pipeline.schema.execute(damage).await;
        assert_eq!(command(&pipeline, "verify --repair --yes").await.0, code, "{damage}");
        pipeline.schema.texts("SELECT concat(nr, ':', n, note) FROM t ORDER BY nr").await.join(" ")
    };
    // Inserting the missing rows would duplicate the edited ones.
    assert_eq!(repair("UPDATE t SET n = 9, note = 'x' WHERE id < 3", 1).await, "1:9x 2:9x 3:3 4:4");
    pipeline.schema.execute("UPDATE t SET n = id").await;
    // Only the copies of row 4 are interchangeable.
    assert_eq!(
        repair("INSERT INTO t VALUES (5, 3, 3, 'y'), (6, 4, 4, NULL)", 1).await,
        "1:1x 2:2x 3:3 4:4 5:3y"
    );
    // The edited row cannot be told from that of the expired record.
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    assert_eq!(
        repair("DELETE FROM t WHERE nr = 5; UPDATE t SET n = 0 WHERE id = 4", 1).await,
        "1:1x 2:2x 3:3 4:0"
    );
    assert_eq!(repair("DELETE FROM t WHERE id = 4", 4).await, "1:1x 2:2x 3:3 5:4");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_is_not_inserted_if_an_expired_record_may_have_had_more() {
    for (lines, last) in [(UPSERT.to_owned(), "{}"), (UPSERT.replace(" }", ", newer = 'n' }"), r#"{"n":1}"#)]
    {
        let pipeline = pipeline::<Sqlite>(1, KEYED, &lines).await;
        load(&pipeline, [numbered(0, 1, 5), Record::to(0).key("1").value(last)]).await;
        pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
        pipeline.schema.execute("DELETE FROM t").await;
        repair_nothing(&pipeline, "exit 1, incomplete_row 1").await;
    }
}

/// Damages every row, and writes a newer record for each one after the repair has been planned.
async fn with_newer_records<P: TestDatabaseServer>(records: Vec<Record>, expected: &[&str]) {
    let mut pipeline = pipeline::<P>(1, KEYED, UPSERT).await;
    load(&pipeline, (1..4).map(|id| numbered(0, id, 1)).chain([tombstone(0, 9)])).await;
    pipeline.schema.execute("DELETE FROM t; INSERT INTO t VALUES (1, 7), (3, 7), (9, 7)").await;
    let proxy = Proxy::start(&pipeline.url);
    proxy.arm(Point::Statement("ORDER BY partition_id FOR".into()), Action::Hold);
    let url = std::mem::replace(&mut pipeline.url, proxy.url().to_owned());
    let repair = pipeline.command(&["verify", "--repair", "--yes"]).start();
    pipeline.url = url;
    proxy.wait_for(|seen| seen.held > 0).await;
    load(&pipeline, records).await;
    proxy.release();
    assert_eq!(repair.wait_exit(TIMEOUT).await, 0, "{}", repair.text());
    assert_eq!(pairs(&pipeline).await, expected);
    // Writing an older value and then correcting that would give the same rows.
    assert_eq!(pipeline.schema.count("oncesink_events WHERE kind = 'repaired'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_newer_record_is_never_overwritten() {
    // These records have the damaged values, so the rows themselves do not show that they were written.
    let records = || vec![numbered(0, 1, 7), tombstone(0, 2), numbered(0, 9, 7)];
    tokio::join!(
        with_newer_records::<Schema>(records(), &["1=7", "3=1", "9=7"]),
        with_newer_records::<Mysql>(records(), &["1=7", "3=1", "9=7"]),
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_repair_is_limited_to_the_chosen_tables_and_offsets() {
    let tables = format!("{KEYED}; CREATE TABLE u (id integer, n integer)");
    let pipeline = pipeline::<Schema>(2, &tables, "table = [{ table = 't' }, { table = 'u' }]").await;
    load(&pipeline, (0..8).map(|id| numbered((id / 4) as i32, id, id))).await;
    pipeline.schema.execute("DELETE FROM t; DELETE FROM u").await;
    let range = |text: &str| format!("--offsets={}/{text}", pipeline.topic);
    for (flag, message) in [
        ("--table=v".to_owned(), "no usable table"),
        (range("2@0-"), "has not read"),
        (range("0@2-1"), "lower than the first"),
        (range("0"), "FIRST-LAST"),
        ("--sql=oncesink.toml".to_owned(), "already exists"),
        ("--sql=-".to_owned(), "cannot write to standard output"),
        ("--reverse-dir=absent".to_owned(), "no directory"),
    ] {
        command_output(pipeline.command(&["verify", "--repair", &flag]).run(TIMEOUT).await)
            .assert_failure(2, message);
    }
    let flags = ["--table=t", &range("0@1-2"), &range("1@3-")];
    repair(&pipeline, &flags, "exit 1, repaired 3, not_selected 5, not_selected 8").await;
    assert_eq!(pairs(&pipeline).await, ["1=1", "2=2", "7=7"]);
    assert_eq!(pipeline.schema.count("u").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_dropped_table_partition_does_not_keep_a_lost_row_out() {
    let tables = format!(
        "{KEYED} PARTITION BY RANGE (id); CREATE TABLE old PARTITION OF t FOR VALUES FROM (0) TO (3);
         CREATE TABLE recent PARTITION OF t FOR VALUES FROM (3) TO (9)"
    );
    let pipeline = pipeline::<Schema>(1, &tables, INSERT).await;
    load(&pipeline, (0..5).map(|id| numbered(0, id, id))).await;
    pipeline.schema.execute("DROP TABLE old; DELETE FROM t WHERE id = 4").await;
    pipeline.cli("verify --repair --yes").await.assert_failure(1, "exclude it with --offsets");
    assert_eq!(pairs(&pipeline).await, ["3=3", "4=4"]);

    // With a default partition, the purged rows would come back.
    pipeline.schema.execute("CREATE TABLE rest PARTITION OF t DEFAULT; DELETE FROM t WHERE id = 4").await;
    pipeline.cli("verify --repair").await.assert_failure(1, "brings back rows that were purged");
    repair(
        &pipeline,
        &["--offsets", &format!("{}/0@4", pipeline.topic)],
        "exit 1, repaired 1, not_selected 3",
    )
    .await;
    assert_eq!(pairs(&pipeline).await, ["3=3", "4=4"]);
}
