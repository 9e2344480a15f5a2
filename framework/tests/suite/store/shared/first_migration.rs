//! Concurrent migrations create the internal tables once. A table that already has the name of the offsets
//! table is adopted only on request, and is never overwritten.

use oncesink::Class;
use oncesink::store::Store;
use oncesink::store::operator_rules::OffsetMeaning;

use super::{Db, OFFSETS_NAME_FORM, StoreFixture, starts, wanted};

/// An offsets table as an application that predates oncesink would have created it.
pub(super) const LEGACY_TABLE: &str = "
    CREATE TABLE kafka_offsets (topic varchar(249), partition_id int, last_offset bigint, PRIMARY KEY (topic, partition_id));
    INSERT INTO kafka_offsets VALUES ('t', 0, 41), ('t', 1, 0)";

/// Asserts that the legacy offsets were adopted with these values, and that the legacy table was kept.
pub(super) async fn assert_adopted(fixture: &StoreFixture, store: &Db, expected: [i64; 2]) {
    let offsets: Vec<i64> =
        fixture.schema.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await;
    assert_eq!(offsets, expected);

    let old: Vec<i64> = fixture
        .schema
        .column("SELECT last_offset FROM kafka_offsets_before_oncesink ORDER BY partition_id")
        .await;
    assert_eq!(old, [41, 0]);
    assert_eq!(fixture.events().await, ["adopted", "adopted"]);
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());
}

#[tokio::test]
async fn concurrent_migrations_create_the_tables_once() {
    let fixture = StoreFixture::empty("migrate_race").await;

    let runs = (0..8).map(|_| {
        let store = fixture.store();
        tokio::spawn(async move { store.apply(None).await })
    });
    let mut created = 0;
    for run in futures_util::future::join_all(runs).await {
        created += run.unwrap().unwrap().len();
    }

    assert_eq!(created, 1);
}

#[tokio::test]
async fn legacy_offsets_table_is_adopted_only_on_request() {
    for (meaning, expected) in [(OffsetMeaning::Next, [41, 0]), (OffsetMeaning::Processed, [42, 1])] {
        let fixture = StoreFixture::empty("migrate_adopt").await;
        fixture.schema.execute(LEGACY_TABLE).await;
        let store = fixture.store();
        let failure = store.apply(None).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal);
        assert!(failure.message.contains("--adopt next|processed --group G"), "{failure}");
        assert!(store.preflight().await.unwrap().problems[0].contains("--adopt"));
        assert_eq!(fixture.schema.count("kafka_offsets").await, 2);

        let done = store.apply(Some(meaning)).await.unwrap();
        assert_eq!(done.len(), 3, "{done:?}");
        assert_adopted(&fixture, &store, expected).await;
        assert_eq!(
            store.apply(Some(meaning)).await.unwrap_err().class,
            Class::Fatal,
            "a second adoption must fail"
        );

        // The adopted partitions are claimed at their offsets. Partition 2 was not in the legacy table, so
        // the start policy applies to it.
        store.register(&fixture.identity("a"), &starts("t", 3, 100)).await.unwrap();
        let claims = store
            .claim(&fixture.identity("a"), &[wanted("t", 0), wanted("t", 1), wanted("t", 2)])
            .await
            .unwrap();
        let offsets: Vec<i64> = claims.iter().map(|claim| super::expect_claimed(claim).offset).collect();
        assert_eq!(offsets, [expected[0], expected[1], 100]);
    }
}

#[tokio::test]
async fn unrelated_table_with_the_same_name_is_rejected() {
    let fixture = StoreFixture::empty("migrate_unrelated").await;
    fixture.schema.execute("CREATE TABLE kafka_offsets (id int)").await;

    let advice = format!("choose another name with offsets = \"{OFFSETS_NAME_FORM}\"");
    for adopt in [None, Some(OffsetMeaning::Next)] {
        let failure = fixture.store().apply(adopt).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal);
        assert!(failure.message.contains(&advice), "{failure}");
    }
    assert!(fixture.store().preflight().await.unwrap().problems[0].contains("choose another name"));
}
