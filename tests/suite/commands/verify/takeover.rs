//! `verify --before-takeover` compares the rows of another consumer, which these tests write with SQL.
//! `scripts/debezium --move` does the same with a real Kafka Connect.

use std::collections::BTreeMap;

use oncesink_test_support::SeededRandom;
use oncesink_test_support::postgres::Schema;

use super::other_writers::insert_trigger;
use super::*;
use crate::delivery::handover::join_as_connect;
use crate::harness::{Mysql, Sqlite, on_all};

on_all!(
    #[ignore = "slow"]
    differences_below_the_offsets_are_reported,
    #[ignore = "slow"]
    a_column_is_unwritten_unless_every_row_has_its_default,
    #[ignore = "slow"]
    the_advised_offset_neither_loses_nor_duplicates_a_row,
    #[slow_on(postgres, mysql)]
    a_takeover_that_would_repeat_a_trigger_needs_attention,
    #[ignore = "slow"]
    random_stops_of_a_consumer_agree_with_a_reference,
);

/// Returns a pipeline without internal tables, whose sink will take over [`old_group`].
async fn successor<P: TestDatabase>(partitions: i32, tables: &str, lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::unmigrated("takeover", partitions).await;
    pipeline.schema.execute(tables).await;
    pipeline.sink_lines = format!("start = 'group:{}'\n{lines}", old_group(&pipeline));
    pipeline
}

fn old_group<P: TestDatabase>(pipeline: &TestPipeline<P>) -> String {
    format!("connect-{}", pipeline.topic)
}

async fn commit<P: TestDatabase>(pipeline: &TestPipeline<P>, partition: i32, offset: i64) {
    pipeline.kafka.commit_offsets(&old_group(pipeline), &pipeline.topic, &[(partition, offset)]).await;
}

async fn insert<P: TestDatabase>(pipeline: &TestPipeline<P>, rows: impl IntoIterator<Item = (i64, i64)>) {
    let rows = Vec::from_iter(rows.into_iter().map(|(id, n)| format!("({id}, {n})")));
    if !rows.is_empty() {
        pipeline.schema.execute(&format!("INSERT INTO t (id, n) VALUES {}", rows.join(", "))).await;
    }
}

/// Produces ten records, of which the old group has written and committed some.
async fn consume<P: TestDatabase>(pipeline: &TestPipeline<P>, committed: i64, written: i64) {
    pipeline.kafka.produce(&pipeline.topic, (0..10).map(|id| numbered(0, id, id))).await;
    insert(pipeline, (0..written).map(|id| (id, id))).await;
    commit(pipeline, 0, committed).await;
}

async fn compare<P: TestDatabase>(pipeline: &TestPipeline<P>, expected: &str) -> Value {
    verify_with(pipeline, "verify --before-takeover --json", expected).await
}

/// Asserts the exit code and the last line of the command in the migration guide.
async fn assert_verdict<P: TestDatabase>(pipeline: &TestPipeline<P>, expected_code: i32, verdict: &str) {
    let (code, out) = command(pipeline, "verify --before-takeover --allow-unverified").await;

    assert_eq!(code, expected_code, "{out}");
    assert!(out.lines().last().unwrap().contains(verdict), "{out}");
}

async fn differences_below_the_offsets_are_reported<P: TestDatabase>() {
    let pipeline = successor::<P>(1, KEYED, UPSERT).await;
    consume(&pipeline, 6, 8).await;
    compare(&pipeline, EQUAL).await;

    // The old group has written only the first of these changes.
    pipeline.kafka.produce(&pipeline.topic, [numbered(0, 0, 70), numbered(0, 0, 71), tombstone(0, 1)]).await;
    pipeline.schema.execute("UPDATE t SET n = 70 WHERE id = 0").await;
    compare(&pipeline, "exit 4, unverified 2, uncommitted").await;

    pipeline.schema.execute("DELETE FROM t WHERE id = 2; UPDATE t SET n = 0 WHERE id = 3").await;
    insert(&pipeline, [(99, 99)]).await;
    compare(&pipeline, "exit 1, missing 1, extra 1, different 1, unverified 2, uncommitted").await;
}

async fn the_advised_offset_neither_loses_nor_duplicates_a_row<P: TestDatabase>() {
    let pipeline = successor::<P>(1, KEYLESS, INSERT).await;
    consume(&pipeline, 4, 7).await;
    let report = compare(&pipeline, "exit 1, extra 3").await;
    let expected = json!([{
        "topic": "T", "partition": 0, "committed": 4, "rows": 3, "written_until": 7, "assumes_distinct_records": false
    }]);
    assert_eq!(report["tables"][0]["uncommitted"], expected);
    pipeline.cli("verify --before-takeover").await.assert_failure(1, ":0 --reset-offsets --to-offset 7 ");

    commit(&pipeline, 0, 7).await;
    compare(&pipeline, EQUAL).await;
    assert!(!pipeline.kafka.has_group(&pipeline.topic).await);

    pipeline.migrate().await;
    pipeline.run_until_end().await;
    assert_eq!(pairs(&pipeline).await, Vec::from_iter((0..10).map(|id| format!("{id}={id}"))));
    pipeline.cli("verify --before-takeover").await.assert_failure(3, "has already been taken over");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_offset_is_advised_if_it_could_lose_a_row() {
    let pipeline = successor::<Sqlite>(1, KEYED, INSERT).await;
    consume(&pipeline, 4, 10).await;
    compare(&pipeline, "exit 1, extra 6").await;

    pipeline.schema.execute("DELETE FROM t WHERE id = 5").await;
    let report = compare(&pipeline, "exit 1, extra 5").await;
    assert_eq!(report["tables"][0]["uncommitted"][0]["written_until"], Value::Null);

    let tables = format!("{KEYLESS}; CREATE TABLE u (id integer PRIMARY KEY, n integer)");
    let pipeline = successor::<Sqlite>(
        1,
        &tables,
        "table = [{ table = 't' }, { table = 'u', mode = 'upsert', delete = 'none' }]",
    )
    .await;
    consume(&pipeline, 0, 3).await;
    pipeline.cli("verify --before-takeover").await.assert_failure(1, "delete these rows");
}

#[tokio::test(flavor = "multi_thread")]
async fn uncommitted_rows_of_a_group_with_members_are_unverified() {
    let pipeline = successor::<Schema>(1, KEYLESS, INSERT).await;
    consume(&pipeline, 4, 7).await;
    let _member = join_as_connect(&pipeline, &old_group(&pipeline), "classic").await;

    compare(&pipeline, "exit 4, unverified 3, uncommitted").await;
    let text = pipeline.cli("verify --before-takeover --allow-unverified").await.assert_success();
    assert!(text.contains("is still active"), "{text}");
    assert!(
        text.lines().last().unwrap().contains("no difference found, and nothing needs attention"),
        "{text}"
    );

    // These are the duplicates that an earlier crash of the consumer has left.
    insert(&pipeline, [(1, 1), (5, 5)]).await;
    compare(&pipeline, "exit 1, extra 2, unverified 3, uncommitted").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_records_and_open_transactions_explain_only_their_own_rows() {
    let pipeline = successor::<Sqlite>(1, KEYLESS, INSERT).await;
    consume(&pipeline, 10, 11).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 3).await;
    let mut transaction = pipeline.kafka.begin(std::time::Duration::from_secs(600)).await;
    transaction.produce(&pipeline.topic, [numbered(0, 10, 10)]).await;
    commit(&pipeline, 0, 11).await;
    compare(&pipeline, "exit 4, unverified 4, retention, uncommitted").await;

    insert(&pipeline, [(5, 5)]).await;
    compare(&pipeline, "exit 1, extra 1, unverified 4, retention, uncommitted").await;
    transaction.commit().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mapping_that_omits_a_column_or_rejects_records_is_not_equal() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, unused text, state text DEFAULT 'new')";
    let mut pipeline = successor::<Schema>(1, table, INSERT).await;
    consume(&pipeline, 10, 10).await;
    compare(&pipeline, EQUAL).await;

    let correct = pipeline.sink_lines.clone();
    pipeline.sink_lines = correct.replace("'t'", "'t', exclude = ['n']");
    compare(&pipeline, "exit 4, unwritten_column").await;
    assert_verdict(&pipeline, 4, "needs attention: the mappings do not write a column that has values").await;

    pipeline.sink_lines = correct.replace("'t'", "'t', columns.n = 'value.absent', by_name = true");
    assert_verdict(&pipeline, 4, "needs attention: the mappings reject records").await;

    pipeline.sink_lines = correct;
    pipeline.kafka.produce(&pipeline.topic, [keyed(json!({ "id": 10, "n": "ten" }))]).await;
    let output = pipeline.cli("verify --before-takeover --allow-unverified").await;
    output.assert_failure(4, &format!("preview {}/0@10", pipeline.topic));
}

#[tokio::test(flavor = "multi_thread")]
async fn totals_with_uncommitted_records_are_not_equal() {
    let pipeline = successor::<Sqlite>(
        1,
        KEYED,
        "table = { table = 't', mode = 'upsert', delete = 'none', columns.n.add = true }",
    )
    .await;
    consume(&pipeline, 8, 10).await;
    compare(&pipeline, "exit 4, unverified 2, uncommitted_total").await;
    pipeline.cli("verify --before-takeover --allow-unverified").await.assert_failure(4, "add it again");
}

async fn a_takeover_that_would_repeat_a_trigger_needs_attention<P: TestDatabase>() {
    let trigger = insert_trigger::<P>("t", "INSERT INTO audit VALUES (NEW.id)");
    let tables = format!("{KEYED}; CREATE TABLE audit (id integer); {trigger}");
    let mut pipeline = successor::<P>(1, &tables, UPSERT).await;
    consume(&pipeline, 6, 10).await;
    compare(&pipeline, "exit 4, uncommitted_trigger").await;
    assert_verdict(&pipeline, 4, "needs attention: a takeover may fire triggers again").await;

    let upsert = pipeline.sink_lines.clone();
    pipeline.sink_lines = upsert.replace("'t'", "'t', harmless_triggers = true");
    compare(&pipeline, EQUAL).await;

    pipeline.sink_lines = upsert;
    commit(&pipeline, 0, 10).await;
    assert_verdict(&pipeline, 0, "sink ledger: equal").await;
    pipeline.migrate().await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("audit").await, 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_triggers_of_a_running_consumer_need_no_attention() {
    let trigger = insert_trigger::<Schema>("t", "INSERT INTO audit VALUES (NEW.id)");
    let tables = format!("{KEYED}; CREATE TABLE audit (id integer); {trigger}");
    let pipeline = successor::<Schema>(1, &tables, UPSERT).await;
    consume(&pipeline, 6, 10).await;
    let _member = join_as_connect(&pipeline, &old_group(&pipeline), "classic").await;

    compare(&pipeline, EQUAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_line_covers_all_sinks() {
    let mut pipeline = successor::<Sqlite>(1, KEYED, INSERT).await;
    consume(&pipeline, 10, 10).await;
    let TestPipeline { topic, url, sink_lines, .. } = &pipeline;

    // The pipeline adds the target to the last section.
    pipeline.sink_lines = format!(
        "{}\ntarget = {{ kind = 'sqlite', url = '{url}' }}\n[sinks.second]\ntopics = ['{topic}']\n{sink_lines}",
        sink_lines.replace("'t'", "'t', exclude = ['n']")
    );
    assert_verdict(&pipeline, 4, "these sinks have differences or need attention: ledger").await;
}

/// The group has read three records of each partition, and has committed the first.
#[tokio::test(flavor = "multi_thread")]
async fn a_doubt_withholds_the_offset_only_for_its_own_uncommitted_records() {
    let pipeline = successor::<Sqlite>(4, KEYLESS, INSERT).await;
    let bad = |partition| Record::to(partition).value("not JSON");
    let records = [
        [bad(0), numbered(0, 1, 1), numbered(0, 2, 2)],
        [numbered(1, 10, 10), numbered(1, 11, 11), numbered(1, 11, 11)],
        [numbered(2, 20, 20), bad(2), numbered(2, 22, 22)],
        [numbered(3, 30, 30), numbered(3, 31, 31), numbered(3, 32, 32)],
    ];
    pipeline.kafka.produce(&pipeline.topic, records.into_iter().flatten()).await;
    insert(&pipeline, [1, 2, 10, 11, 11, 20, 22, 30, 31, 32].map(|id| (id, id))).await;
    for partition in 0..4 {
        commit(&pipeline, partition, 1).await;
    }

    let report = compare(&pipeline, "exit 1, extra 7, rejected_records").await;
    let partitions = report["tables"][0]["uncommitted"].as_array().unwrap();
    let offsets = Vec::from_iter(partitions.iter().map(|partition| partition["written_until"].as_i64()));
    assert_eq!(offsets, [Some(3), None, None, Some(3)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advice_warns_if_a_row_may_come_from_an_expired_record() {
    const WARNING: &str = "If two records can be identical";
    let pipeline = successor::<Sqlite>(1, KEYLESS, INSERT).await;
    pipeline.kafka.produce(&pipeline.topic, [1, 2, 3, 4, 1, 5].map(|id| numbered(0, id, id))).await;
    insert(&pipeline, (1..=4).map(|id| (id, id))).await;
    commit(&pipeline, 0, 4).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 2).await;
    pipeline.cli("verify --before-takeover").await.assert_failure(1, WARNING);

    // Both expired records now have a row of their own.
    insert(&pipeline, [(1, 1)]).await;
    let report = compare(&pipeline, "exit 1, extra 1, unverified 2, retention").await;
    assert_eq!(report["tables"][0]["uncommitted"][0]["assumes_distinct_records"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn insert_ignore_prevents_duplicates_only_with_a_key_from_the_records() {
    for (table, expected) in [
        ("CREATE TABLE t (pk serial PRIMARY KEY, id integer, n integer)", "exit 1, extra 3"),
        ("CREATE TABLE t (pk serial PRIMARY KEY, id integer UNIQUE, n integer)", EQUAL),
    ] {
        let pipeline = successor::<Schema>(1, table, "table = { table = 't', mode = 'insert-ignore' }").await;
        consume(&pipeline, 4, 7).await;
        compare(&pipeline, expected).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn uncommitted_records_that_the_sink_would_skip_are_reported() {
    let pipeline = successor::<Sqlite>(1, KEYED, &format!("on_bad_record = 'skip'\n{UPSERT}")).await;
    consume(&pipeline, 10, 10).await;
    pipeline.kafka.produce(&pipeline.topic, [keyed(json!({ "id": 10, "n": 10, "new": 1 }))]).await;
    pipeline
        .cli("verify --before-takeover --allow-unverified")
        .await
        .assert_failure(4, "0@10 (unknown_field)");

    // The old group has skipped the record too.
    commit(&pipeline, 0, 11).await;
    compare(&pipeline, EQUAL).await;
}

async fn a_column_is_unwritten_unless_every_row_has_its_default<P: TestDatabase>() {
    let table =
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, unused text, code varchar(3) DEFAULT 'USD')";
    let pipeline = successor::<P>(1, table, INSERT).await;
    consume(&pipeline, 10, 10).await;
    compare(&pipeline, EQUAL).await;

    for value in ["'EUR'", "NULL", "CASE WHEN id > 0 THEN 'USD' END"] {
        pipeline.schema.execute(&format!("UPDATE t SET code = {value}")).await;
        compare(&pipeline, "exit 4, unwritten_column").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_without_usable_offsets_is_reported() {
    let mut pipeline = successor::<Sqlite>(2, KEYED, UPSERT).await;
    pipeline.cli("verify --before-takeover").await.assert_failure(3, "has no offset for any topic");
    pipeline.cli("verify --before-takeover --repair").await.assert_failure(2, "cannot be used with");

    consume(&pipeline, 10, 10).await;
    pipeline.kafka.produce(&pipeline.topic, [numbered(1, 20, 20)]).await;
    compare(&pipeline, "exit 4, not_started").await;

    commit(&pipeline, 1, 5).await;
    compare(&pipeline, "exit 4, other_log, unreadable_log").await;

    UPSERT.clone_into(&mut pipeline.sink_lines);
    pipeline.cli("verify --before-takeover").await.assert_failure(2, "start = \"group:NAME\"");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_role_suffices_on_postgres() {
    let mut pipeline = successor::<Schema>(1, KEYED, UPSERT).await;
    consume(&pipeline, 10, 9).await;

    let schema = pipeline.schema.name();
    let role = format!("reader_{schema}");
    let grants = format!(
        "CREATE ROLE {role} LOGIN; ALTER ROLE {role} SET default_transaction_read_only = on;
         GRANT USAGE ON SCHEMA {schema} TO {role}; GRANT SELECT ON t TO {role}"
    );
    pipeline.schema.execute(&grants).await;
    pipeline.url = pipeline.url.replace("postgres@", &format!("{role}@"));

    compare(&pipeline, "exit 1, missing 1").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_only_account_suffices_on_mysql() {
    let mut pipeline = successor::<Mysql>(1, KEYED, UPSERT).await;
    consume(&pipeline, 10, 9).await;

    let database = &pipeline.schema.database;
    let (url, account) = database.unprivileged_account().await;
    database.execute_as_root(&format!("GRANT SELECT ON t TO {account}")).await;
    pipeline.url = url;
    pipeline.cli("verify --before-takeover").await.assert_failure(3, "GRANT CREATE TEMPORARY TABLES");

    database.execute_as_root(&format!("GRANT CREATE TEMPORARY TABLES ON * TO {account}")).await;
    compare(&pipeline, "exit 1, missing 1").await;
}

/// In each partition, the consumer has written a random number of records and committed fewer. Only its inserts
/// beyond the offsets are differences.
async fn random_stops_of_a_consumer_agree_with_a_reference<P: TestDatabase>() {
    const PARTITIONS: i32 = 3;
    const RECORDS: i64 = 30;

    for seed in 0..12 {
        let mut random = SeededRandom::new(seed);
        let is_upsert = seed % 2 == 0;
        let (table, mapping) = if is_upsert { (KEYED, UPSERT) } else { (KEYLESS, INSERT) };
        let pipeline = successor::<P>(PARTITIONS, table, mapping).await;
        let values = if random.chance(50) { 2 } else { 1_000_000 };

        let mut rows = BTreeMap::new();
        let mut written_offsets = Vec::new();
        let mut repeated_inserts = 0;
        for partition in 0..PARTITIONS {
            let written = random.within(0..RECORDS as u64 + 1) as i64;
            let committed = random.within(0..written as u64 + 1) as i64;
            written_offsets.push(written);
            repeated_inserts += if is_upsert { 0 } else { written - committed };

            let mut records = Vec::new();
            for offset in 0..RECORDS {
                let id = i64::from(partition) * 100 + random.within(0..12) as i64;
                let n = (!is_upsert || random.chance(80)).then(|| random.within(0..values) as i64);
                records.push(n.map_or_else(|| tombstone(partition, id), |n| numbered(partition, id, n)));
                if offset < written {
                    rows.insert((id, if is_upsert { 0 } else { offset }), n);
                }
            }
            pipeline.kafka.produce(&pipeline.topic, records).await;
            commit(&pipeline, partition, committed).await;
            if is_upsert && random.chance(50) {
                pipeline.kafka.delete_records(&pipeline.topic, partition, committed / 2).await;
            }
        }
        insert(&pipeline, rows.into_iter().filter_map(|((id, _), n)| Some((id, n?)))).await;

        let (_, out) = command(&pipeline, "verify --before-takeover --json").await;
        let report: Value = serde_json::from_str(&out).unwrap();
        let counts = ["missing", "different", "extra"].map(|count| report[count].as_i64().unwrap());
        assert_eq!(counts, [0, 0, repeated_inserts], "seed {seed}");

        for ahead in report["sinks"][0]["tables"][0]["uncommitted"].as_array().into_iter().flatten() {
            let written = written_offsets[ahead["partition"].as_u64().unwrap() as usize];
            let may_be_unknown = values == 2 && ahead["written_until"].is_null();
            assert!(ahead["written_until"] == written || may_be_unknown, "seed {seed}: {ahead}");
        }
    }
}
