//! The conformance kit runs handlers, and finds lost updates and write skew.

use std::collections::BTreeMap;
use std::sync::Mutex;

use oncesink::config::SinkSection;
use oncesink::entries::{CommitOutcome, EntryStore, EntryTarget, EntryTx, EntryUpdate};
use oncesink::handler::standard::reject;
use oncesink::handler::{Consumer, HandlerDatabase, HandlerResult};
use oncesink::testing::{EntryFixture, Kit, Report, Scenario, SqlTarget};
use oncesink::{Batch, Failure, Isolation, Sink, SinkError, Written, async_trait};
use oncesink_test_support::Servers;

use super::bank::Sql;

#[derive(serde::Deserialize)]
struct Visit {
    n: i32,
}

/// Numbers the visits of each key, which goes wrong if two transactions overlap.
async fn count<C: Sql>(db: &mut C, Visit { n }: Visit) -> HandlerResult {
    let count = db.number(&format!("SELECT count(*) FROM visits WHERE n = {n}")).await?;
    if count > 100 {
        return Err(reject("too_many").into());
    }
    Ok(db.run(&format!("INSERT INTO visits VALUES ({n}, {count})")).await?)
}

async fn report<T: SqlTarget<Store: HandlerDatabase<Connection: Sql>>>(
    kit: Kit<T>,
    isolation: Isolation,
) -> Report {
    let consumer = Consumer::<T::Store>::new("visits", "", "").on("visits", count).isolation(isolation);
    let schema = "CREATE TABLE visits (n bigint, earlier bigint); CREATE INDEX visits_n ON visits (n)";
    kit.schema(schema).rows("SELECT n, earlier FROM visits").run_consumer(&consumer).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_kit_finds_an_unprotected_read_of_a_key_in_several_partitions() {
    let url = Servers::shared().await.postgres().url();
    let kit = || Kit::postgres().url(url).only(&[Scenario::EightPartitions]);
    let unprotected = report(kit(), Isolation::ReadCommitted).await;
    assert!(unprotected.to_string().contains("wrote the same key at the same time"), "{unprotected}");
    let protected = report(kit(), Isolation::Serializable).await;
    assert!(protected.lines[0].is_right(), "{protected}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_handler_passes_the_kit_on_mysql() {
    report(Kit::mysql().url(Servers::shared().await.mysql().await.url()), Isolation::Serializable)
        .await
        .assert_all_passed();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_handler_passes_the_kit_on_sqlite() {
    report(Kit::sqlite(), Isolation::Serializable).await.assert_all_passed();
}

/// A target that checks expectations in a snapshot, and detects only conflicts between writes.
#[derive(Default)]
struct SnapshotTarget(Mutex<BTreeMap<String, String>>);

#[async_trait]
impl EntryTarget for SnapshotTarget {
    const SCHEMES: &'static [&'static str] = &["memory"];
    const EXAMPLE: &'static str = "memory:";
    type Tx = ();

    fn new(_: &SinkSection) -> Result<Self, Failure> {
        Ok(Self::default())
    }

    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure> {
        let entries = self.0.lock().unwrap();
        Ok(keys.iter().map(|key| entries.get(key).cloned()).collect())
    }

    async fn scan(&self, from: &str, to: &str, limit: usize) -> Result<Vec<(String, String)>, Failure> {
        let entries = self.0.lock().unwrap().clone().into_iter();
        Ok(entries.filter(|(key, _)| (from..to).contains(&key.as_str())).take(limit).collect())
    }

    async fn begin(&self) -> Result<(), Failure> {
        Ok(())
    }

    async fn commit(&self, (): (), update: &EntryUpdate) -> Result<CommitOutcome, Failure> {
        let snapshot = self.0.lock().unwrap().clone();
        tokio::task::yield_now().await;
        let mut entries = self.0.lock().unwrap();
        if update.expected.iter().any(|(key, value)| snapshot.get(key) != value.as_ref())
            || update.writes.iter().any(|(key, _)| snapshot.get(key) != entries.get(key))
        {
            return Ok(CommitOutcome::Conflict);
        }
        for (key, value) in update.writes.clone() {
            entries.remove(&key);
            entries.extend(value.map(|value| (key, value)));
        }
        Ok(CommitOutcome::Committed)
    }
}

/// The fixture and the sink for a [`SnapshotTarget`], which has no data.
struct NoData;

#[async_trait]
impl EntryFixture for NoData {
    type Target = SnapshotTarget;

    async fn open(&self, _: &str) -> Result<SnapshotTarget, Failure> {
        Ok(SnapshotTarget::default())
    }

    async fn rows(&self, _: &SnapshotTarget) -> Result<Vec<String>, Failure> {
        Ok(Vec::new())
    }
}

#[async_trait]
impl Sink<EntryStore<SnapshotTarget>> for NoData {
    const KIND: &'static str = "no_data";
    type Config = serde::de::IgnoredAny;

    async fn open(_: Self::Config, _: &[String], _: &mut EntryTx<SnapshotTarget>) -> Result<Self, SinkError> {
        Ok(Self)
    }

    fn target(&self, topic: &str) -> String {
        topic.to_owned()
    }

    async fn write(&self, _: &mut EntryTx<SnapshotTarget>, batch: &Batch) -> Result<Written, SinkError> {
        Ok(Written::records(batch.len()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_kit_finds_write_skew_in_an_entry_target() {
    let report = Kit::entries(NoData).run::<_, NoData>().await;
    assert!(report.not_begun.as_ref().is_some_and(|why| why.contains("write skew")), "{report}");
}
