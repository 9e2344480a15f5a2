//! The table of ids is asked for only with `dedupe`, and what is wrong is said before a record is read.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{DEDUPE, PLAIN, event, rig, rows_after, verb};
use crate::harness::{Home, Mysql, Rig, Sqlite, on_all, row};

on_all!(a_database_with_offsets_is_upgraded_once_the_file_asks);

async fn says<P: Home>(rig: &Rig<P>, line: &str, code: i32, words: &str) {
    let said = verb(rig, line, code).await;
    assert!(said.contains(words), "{line}: {said}");
}

async fn a_database_with_offsets_is_upgraded_once_the_file_asks<P: Home>() {
    let mut rig = Rig::<P>::of("upgrade", 1).await;
    rig.produce(3).await;
    rig.run_until_end().await;
    assert!(!verb(&rig, "migrate --print", 0).await.contains("oncesink_seen"));

    rig.sink_lines = "dedupe = \"value.seq\"".to_owned();
    for line in ["check", "run --until-end"] {
        says(&rig, line, 3, "oncesink_seen: no such table").await;
    }
    says(&rig, "migrate", 0, "oncesink_seen").await;
    says(&rig, "migrate", 0, "nothing to do").await;
    says(&rig, "check", 0, "value.seq within 7 days; 3 of 3 sampled records have an id").await;
    rig.produce(1).await;
    rig.kafka.produce(&rig.topic, [Record::to(0).value(row(0, 3))]).await;
    rig.run_until_end().await;
    rig.each_once().await;

    let copy = "ALTER TABLE oncesink_seen RENAME TO kept; CREATE TABLE oncesink_seen AS SELECT * FROM kept";
    rig.schema.execute(copy).await;
    says(&rig, "run --until-end", 3, "lacks PRIMARY KEY (seen)").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_printed_for_a_dba_is_enough_on_postgres() {
    let mut rig = rig::<Schema>("dba", PLAIN, "").await;
    rig.schema.execute("DROP TABLE oncesink_seen").await;
    rig.url = crate::harness::Place::account(&rig.schema, "password").await;
    rig.schema.execute(&verb(&rig, "migrate --print", 0).await).await;
    assert_eq!(rows_after(&rig, [event(0, 1, 1), event(0, 1, 2)]).await, "1=1");
    rig.schema.execute(&format!("REVOKE DELETE ON oncesink_seen FROM s_{}", rig.schema.name())).await;
    says(&rig, "run --until-end", 3, "GRANT DELETE ON").await;
    rig.schema.execute("ALTER TABLE oncesink_seen SET UNLOGGED").await;
    says(&rig, "run --until-end", 3, "oncesink_seen is UNLOGGED").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_printed_for_a_dba_is_enough_on_mysql() {
    let mut rig = rig::<Mysql>("dba", PLAIN, "").await;
    let database = &rig.schema.database;
    let (url, account) = database.stranger().await;
    rig.url = url;
    database
        .execute_as_root(&format!("DROP TABLE oncesink_seen; GRANT ALL ON {} TO {account}", rig.topic))
        .await;
    database.execute_as_root(&verb(&rig, "migrate --print", 0).await).await;
    assert_eq!(rows_after(&rig, [event(0, 1, 1), event(0, 1, 2)]).await, "1=1");
    database.execute_as_root(&format!("REVOKE DELETE ON oncesink_seen FROM {account}")).await;
    says(&rig, "run --until-end", 3, "GRANT DELETE ON").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mistakes_in_the_keys_are_told() {
    let mut rig = rig::<Sqlite>("mistakes", PLAIN, "").await;
    says(&rig, "config --resolved", 0, "dedupe_for = \"7 days\"").await;
    for (lines, words) in [
        ("dedupe = \"id\"", "sinks.ledger.dedupe: \"id\" is not a valid location for an event id"),
        ("dedupe_for = \"1 h\"", "sinks.ledger.dedupe_for: has no effect without dedupe"),
        (&format!("{DEDUPE}dedupe_for = \"0 s\""), "1 s to 3650 days"),
    ] {
        rig.sink_lines = lines.to_owned();
        says(&rig, "check", 2, words).await;
    }
    rig.sink_lines = "dedupe = \"header:ID\"\non_bad_record = \"skip\"".to_owned();
    rig.kafka.produce(&rig.topic, (0..20).map(|id| event(0, id, 1))).await;
    says(&rig, "check", 3, "0 of 20 sampled records have an id").await;
    says(&rig, "preview", 0, "no_id").await;
    says(&rig, "run --until-end", 3, "would reject the whole topic").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_doubts_an_id_that_different_events_share() {
    let rig = rig::<Sqlite>("shared_id", PLAIN, "").await;
    rig.kafka.produce(&rig.topic, [event(0, 1, 1), event(0, 1, 1), event(0, 1, 2)]).await;
    says(&rig, "check", 0, "; 1 would be dropped as duplicates").await;
}
