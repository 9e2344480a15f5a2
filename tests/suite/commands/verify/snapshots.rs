//! What `verify` and `check` report about Debezium's snapshots in a table with `newer`.

use super::*;
use crate::harness::on_all;

on_all!(
    #[slow_on(mysql, sqlite)]
    an_update_that_was_lost_to_a_snapshot_is_found_and_repaired
);

async fn an_update_that_was_lost_to_a_snapshot_is_found_and_repaired<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, __lsn bigint NOT NULL)";
    let pipeline =
        pipeline::<P>(1, table, "table = { table = 't', format = 'debezium', newer = '__lsn' }").await;
    let event = |(id, op, n, lsn): (i32, &str, i32, i32)| {
        Record::to(0)
            .key(id.to_string())
            .value(format!(r#"{{"n":{n},"__op":"{op}","__lsn":{lsn},"__deleted":"false"}}"#))
    };
    load(&pipeline, [(1, "r", 0, 50), (2, "r", 0, 50), (1, "u", 1, 40)].map(event)).await;
    verify(&pipeline, EQUAL).await;
    pipeline.schema.execute("UPDATE t SET n = 0, __lsn = 50 WHERE id = 1").await;
    verify(&pipeline, "exit 1, different 1").await;
    succeed(&pipeline, "reset @ --to earliest --write-again --reason repair").await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM t WHERE n = 1 AND __lsn = 40").await, 1);

    let finding = "the event has no __op";
    assert!(!command(&pipeline, "check").await.1.contains(finding));
    pipeline
        .kafka
        .produce(&pipeline.topic, [Record::to(0).key("3").value(r#"{"n":0,"__lsn":60,"__deleted":"false"}"#)])
        .await;
    assert!(command(&pipeline, "check").await.1.contains(finding));
}
