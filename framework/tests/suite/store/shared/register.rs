//! The initial offsets of all partitions are resolved and stored once.

use oncesink::store::{Claim, Store};

use super::{StoreFixture, expect_claimed, starts, topic_names, wanted};

#[tokio::test]
async fn only_the_first_registration_sets_the_initial_offsets() {
    let fixture = StoreFixture::new("register_once").await;
    let store = fixture.store();
    let identity = fixture.identity("a");

    assert_eq!(store.recorded(&topic_names(&["t", "u"])).await.unwrap(), [None, None]);

    store.register(&identity, &starts("t", 3, 100)).await.unwrap();
    store.register(&identity, &starts("t", 3, 999)).await.unwrap();
    store.register(&identity, &starts("t", 2, 999)).await.unwrap();
    assert_eq!(store.recorded(&topic_names(&["u", "t"])).await.unwrap(), [None, Some(3)]);

    let offsets: Vec<i64> =
        fixture.schema.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await;
    assert_eq!(offsets, [100, 100, 100]);
    assert_eq!(
        fixture.schema.value::<String>("SELECT start_policy || ' ' || topic_id FROM oncesink_topics").await,
        "latest id of t"
    );
}

#[tokio::test]
async fn added_partitions_start_at_the_beginning_of_their_log() {
    let fixture = StoreFixture::new("register_growth").await;
    let store = fixture.store();
    let identity = fixture.identity("a");

    store.register(&identity, &starts("t", 2, 100)).await.unwrap();
    let mut grown = starts("t", 4, 555);
    grown.beginning = vec![1, 2, 3, 4];
    store.register(&identity, &grown).await.unwrap();
    let offsets: Vec<i64> =
        fixture.schema.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await;
    assert_eq!(offsets, [100, 100, 3, 4]);
    assert_eq!(store.recorded(&topic_names(&["t"])).await.unwrap(), [Some(4)]);

    let claims = store.claim(&identity, &[wanted("t", 3)]).await.unwrap();
    assert_eq!(expect_claimed(&claims[0]).offset, 4);
}

#[tokio::test]
async fn topic_created_after_registration_starts_at_its_beginning() {
    let fixture = StoreFixture::new("register_absent").await;
    let store = fixture.store();
    let identity = fixture.identity("a");

    let mut absent = starts("t", 0, 0);
    absent.topic.id = "".into();
    store.register(&identity, &absent).await.unwrap();
    assert_eq!(store.recorded(&topic_names(&["t"])).await.unwrap(), [Some(0)]);

    let mut created = starts("t", 2, 500);
    created.beginning = vec![0, 7];
    store.register(&identity, &created).await.unwrap();
    let offsets: Vec<i64> =
        fixture.schema.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await;
    assert_eq!(offsets, [0, 7]);
    assert_eq!(fixture.schema.value::<String>("SELECT topic_id FROM oncesink_topics").await, "id of t");
}

#[tokio::test]
async fn concurrent_registrations_agree_on_the_initial_offsets() {
    let fixture = StoreFixture::new("register_race").await;

    let racers = (0..8).map(|racer| {
        let store = fixture.store();
        let identity = fixture.identity(&racer.to_string());
        tokio::spawn(async move { store.register(&identity, &starts("t", 50, 1000 + racer)).await })
    });

    for racer in futures_util::future::join_all(racers).await {
        racer.unwrap().unwrap();
    }

    let starts: Vec<i64> = fixture.schema.column("SELECT DISTINCT last_offset FROM kafka_offsets").await;
    assert_eq!(starts.len(), 1, "{starts:?}");
    assert_eq!(fixture.schema.count("kafka_offsets").await, 50);
}

#[tokio::test]
async fn a_recreated_topic_gets_no_rows_and_is_refused() {
    let fixture = StoreFixture::registered("register_recreated", 2).await;
    let store = fixture.store();

    let mut recreated = starts("t", 4, 0);
    recreated.topic.id = "another id".into();
    store.register(&fixture.identity("a"), &recreated).await.unwrap();
    assert_eq!(store.recorded(&topic_names(&["t"])).await.unwrap(), [Some(2)]);

    let wanted: Vec<_> = [0, 3]
        .map(|partition| oncesink::store::Wanted { topic: recreated.topic.clone(), ..wanted("t", partition) })
        .into();
    let claims = store.claim(&fixture.identity("a"), &wanted).await.unwrap();
    assert!(
        claims.iter().all(|claim| matches!(claim, Claim::Refused(r) if r.what == "topic id")),
        "{claims:?}"
    );
}

#[tokio::test]
async fn registration_keeps_existing_offset_rows() {
    let fixture = StoreFixture::new("register_exists").await;
    fixture
        .schema
        .execute(&format!(
            "INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset) VALUES ('{}', 't', 1, 42)",
            fixture.group
        ))
        .await;

    fixture.store().register(&fixture.identity("a"), &starts("t", 3, 100)).await.unwrap();
    let offsets: Vec<i64> =
        fixture.schema.column("SELECT last_offset FROM kafka_offsets ORDER BY partition_id").await;
    assert_eq!(offsets, [100, 42, 100]);
}
