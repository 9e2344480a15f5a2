//! A statement that stays prepared is planned anew when its table grows.

use oncesink::postgres::Session;
use oncesink_postgres::Tables;

use crate::fixture::{Fixture, keyed};

/// Deletes two keys in a transaction that is committed, and returns whether that has scanned the table.
async fn delete_scans(fixture: &Fixture, session: Session, sink: &Tables) -> (bool, Session) {
    const SCANS: &str = "SELECT pg_stat_get_xact_numscans('t'::regclass)";
    let scans = async |tx: &mut oncesink::postgres::Tx| -> i64 {
        oncesink::sqlx::query_scalar(SCANS).fetch_one(tx.sql()).await.unwrap()
    };

    let mut tx = fixture.begin_on(session).await;
    let before = scans(&mut tx).await;
    sink.write(&mut tx, &keyed(&[("-1", None), ("-2", None)])).await.unwrap();

    (scans(&mut tx).await > before, fixture.commit(tx).await)
}

#[tokio::test]
async fn a_delete_that_was_planned_for_a_small_table_uses_the_index_once_the_table_is_large() {
    let sql = "CREATE TABLE t (id int PRIMARY KEY) WITH (autovacuum_enabled = off);
               INSERT INTO t SELECT generate_series(1, 20); ANALYZE t";
    let fixture = Fixture::new("kept_plans", sql).await;
    let sink = fixture.open(r#"{"table":{"mode":"upsert","delete":"tombstone"}}"#, &["t"]).await.unwrap();

    let (mut session, mut scans) = (fixture.session().await, Vec::new());
    for round in 0..11 {
        if round == 8 {
            fixture.schema.execute("INSERT INTO t SELECT generate_series(21, 50000)").await;
        }
        let has_scanned;
        (has_scanned, session) = delete_scans(&fixture, session, &sink).await;
        scans.push(has_scanned);
    }

    // The first delete after the growth shows the new size. It may scan, unless another test's DDL has made
    // the server discard its plans.
    assert_eq!([scans[7], scans[9], scans[10]], [true, false, false]);
}
