//! Counts the round trips for batches of different sizes.

use std::sync::Arc;

use oncesink::mysql::Mysql;
use oncesink::plan::ConfiguredTableMappings;
use oncesink::position::{Interval, StartPolicy};
use oncesink::postgres::Postgres;
use oncesink::store::{Claim, Fence, Identity, Starts, Step, Store, TopicIdentity, Wanted};
use oncesink::{Batch, Part, Sink, SliceBuilder, SliceEnd, TopicPartition};
use oncesink_test_support::Servers;
use oncesink_test_support::proxy::Proxy;

use crate::harness::{mysql_config, postgres_config};

const MOST: u64 = 7;

/// Claims partition 0 of the topic `t`. The internal tables must exist.
async fn claimed<S: Store>(store: &S) -> Fence {
    let topic = TopicIdentity { name: "t".into(), id: "id".into(), target: "s: t".into() };
    let identity = Identity {
        group: "trips".into(),
        sink: "s".into(),
        cluster_id: "cluster".into(),
        owner: "tests".into(),
    };
    let starts =
        Starts { topic: topic.clone(), policy: StartPolicy::Earliest, first: vec![0], beginning: vec![0] };
    store.register(&identity, &starts).await.unwrap();
    let wanted = Wanted { place: TopicPartition::new("t", 0), topic };
    match store.claim(&identity, &[wanted]).await.unwrap().remove(0) {
        Claim::Claimed(claimed) => claimed.fence,
        other => panic!("not claimed: {other:?}"),
    }
}

/// Encodes consecutive batches with these numbers of rows.
fn batches<S: Store, K: Sink<S>>(sink: &K, sizes: &[i64]) -> Vec<(Batch, Interval)> {
    let mut to = 0;
    let intervals = sizes.iter().map(|rows| {
        to += rows;
        Interval { from: to - rows, to }
    });
    intervals.map(|interval| (encode::<S, K>(sink, interval), interval)).collect()
}

fn encode<S: Store, K: Sink<S>>(sink: &K, Interval { from, to }: Interval) -> Batch {
    let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), from);
    for offset in from..to {
        let (key, value) = (offset.to_string(), format!(r#"{{"v":{offset}}}"#));
        slice.push(offset, Some(0), None, Some(key.as_bytes()), Some(value.as_bytes()), []);
    }
    let mut batch = Batch::new(vec![Part::whole(Arc::new(slice.build()))]);
    batch.set_encoded(sink.encode(&batch).unwrap());
    batch
}

/// Runs one transaction as a writer does, from BEGIN to COMMIT.
async fn transaction<S: Store, K: Sink<S>>(
    store: &S,
    session: S::Session,
    sink: &K,
    fence: Fence,
    (batch, interval): (Batch, Interval),
) -> S::Session {
    let step = Step { place: TopicPartition::new("t", 0), fence, interval, end: SliceEnd::default() };
    let mut tx = store.begin(session, K::STATEMENTS).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step]).await.unwrap(), [true]);
    sink.write(&mut tx, &batch).await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.unwrap()
}

/// Opens a sink that writes by key.
async fn open<S: Store, K: Sink<S, Config = ConfiguredTableMappings>>(store: &S) -> (K, S::Session) {
    let config: ConfiguredTableMappings =
        serde_json::from_str(r#"{"table":{"mode":"upsert","key":["id"],"delete":"none"}}"#).unwrap();
    let mut tx = store.begin(store.connect().await.unwrap(), K::STATEMENTS).await.unwrap();
    let sink = K::open(config, &["t".to_owned()], &mut tx).await.unwrap();
    (sink, store.rollback(tx).await.unwrap())
}

#[tokio::test]
async fn round_trips_do_not_depend_on_the_size_of_a_batch_on_postgres() {
    let schema = Servers::shared().await.postgres().schema("trips").await;
    schema.execute("CREATE TABLE t (id bigint PRIMARY KEY, v bigint)").await;
    let proxy = Proxy::start(schema.url());
    let store = Postgres::new(postgres_config(proxy.url()), "trips").unwrap();
    store.apply(None).await.unwrap();
    let fence = claimed(&store).await;
    let (sink, mut session) = open::<_, oncesink_postgres::Tables>(&store).await;
    let mut taken = Vec::new();
    // The first transaction prepares the statements.
    let sizes = [10, 10, 500, 1000, 1500, 3000, 9000];
    for batch in batches::<Postgres, _>(&sink, &sizes) {
        let before = proxy.seen().trips;
        session = transaction(&store, session, &sink, fence, batch).await;
        taken.push(proxy.seen().trips - before);
    }
    taken.remove(0);
    assert!(taken.iter().all(|trips| *trips <= MOST && *trips == taken[0]), "{taken:?}");
    assert_eq!(schema.count("t").await, sizes.iter().sum::<i64>());
}

/// One INSERT holds up to 1,000 rows.
#[tokio::test]
async fn round_trips_grow_by_one_for_each_1000_rows_on_mysql() {
    const ROWS: i64 = 1000;
    let database = Servers::shared().await.mysql().await.database("trips").await;
    database.execute("CREATE TABLE t (id bigint PRIMARY KEY, v bigint)").await;
    let proxy = Proxy::start(database.url());
    let store = Mysql::new(mysql_config(proxy.url()), "trips").unwrap();
    store.apply(None).await.unwrap();
    let fence = claimed(&store).await;
    let (sink, mut session) = open::<_, oncesink_mysql::Tables>(&store).await;

    let sizes = [1, 1, 2, 4, 20].map(|statements| statements * ROWS);
    let batches = batches::<Mysql, _>(&sink, &sizes);

    let mut taken = Vec::new();
    // The first transaction prepares the statements, so it is not counted.
    for (rows, batch) in sizes.into_iter().zip(batches) {
        let before = proxy.seen().trips;
        session = transaction(&store, session, &sink, fence, batch).await;
        taken.push(((rows / ROWS) as u64, proxy.seen().trips - before));
    }
    taken.remove(0);
    let fixed = taken[0].1 - 1;
    assert!(
        fixed <= MOST && taken.iter().all(|(statements, trips)| *trips == fixed + statements),
        "{taken:?}"
    );
    assert_eq!(database.count("t").await, sizes.iter().sum::<i64>());
}
