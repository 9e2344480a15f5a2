//! Tables that are in a publication for logical replication.

use crate::fixture::Fixture;

const UPSERT: &str = r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#;

/// The server rejects every upsert into such a table, even for a new row.
#[tokio::test]
async fn published_table_without_a_replica_identity_is_refused_with_a_fix() {
    let fixture = Fixture::new(
        "published",
        "CREATE TABLE t (id integer NOT NULL UNIQUE, n integer); CREATE TABLE loose (id integer UNIQUE, n integer);
         CREATE TABLE parted (id integer NOT NULL UNIQUE, n integer) PARTITION BY RANGE (id);
         CREATE TABLE \"Low\" PARTITION OF parted FOR VALUES FROM (0) TO (10); CREATE TABLE keyed (id integer PRIMARY KEY, n integer)",
    )
    .await;
    let name = fixture.schema.name().to_owned();
    fixture.put(UPSERT, &[r#"{"id":1,"n":1}"#]).await.unwrap();

    fixture.schema.execute(&format!("CREATE PUBLICATION p_{name} FOR TABLE t, loose, parted, keyed")).await;
    for (table, fix) in [
        ("t", "t REPLICA IDENTITY USING INDEX t_id_key"),
        ("loose", "loose REPLICA IDENTITY FULL"),
        ("parted", "\"Low\" REPLICA IDENTITY USING INDEX \"Low_id_key\""),
    ] {
        let message = fixture.refusal(UPSERT, table).await;
        let (_, statement) = message.split_once("ALTER TABLE ").expect("a statement");
        assert_eq!(statement, format!("{name}.{fix}"), "{message}");
        fixture.schema.execute(&format!("ALTER TABLE {statement}")).await;
        fixture.open(UPSERT, &[table]).await.unwrap();
    }

    fixture.open(UPSERT, &["keyed"]).await.unwrap();
    fixture.put(UPSERT, &[r#"{"id":1,"n":2}"#, r#"{"id":2,"n":2}"#]).await.unwrap();

    fixture.schema.execute("ALTER TABLE t REPLICA IDENTITY NOTHING").await;
    fixture.open("{}", &["t"]).await.expect("an insert changes no row");

    let inserts = format!("ALTER PUBLICATION p_{name} SET (publish = 'insert')");
    fixture.schema.execute(&inserts).await;
    fixture.open(UPSERT, &["t"]).await.expect("its changes are not published");
    fixture.schema.execute(&format!("DROP PUBLICATION p_{name}")).await;
}
