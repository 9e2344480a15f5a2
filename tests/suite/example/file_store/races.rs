//! The entry store under concurrent changes, driven through the `Store` trait.

use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use oncesink::config::SinkSection;
use oncesink::entries::{CommitOutcome, EntryStore, EntryTarget, EntryTx, EntryUpdate};
use oncesink::inbox::EventIdPathStore;
use oncesink::internal::store::controls::OperatorControls;
use oncesink::internal::store::pauses::PauseScope;
use oncesink::position::{Interval, StartPolicy};
use oncesink::store::{Claim, Fence, Identity, Mark, Settled, Starts, Step, Store, TopicIdentity, Wanted};
use oncesink::{Failure, SliceEnd, Statements, TopicPartition, Uuid, async_trait};

use super::directory::{Directory, Lines};
use super::lines::lines;
use crate::harness::TIMEOUT;

fn store(path: &Path) -> EntryStore<Directory> {
    EntryStore::new(Directory::at(path.to_owned()), "g", "test")
}

fn place() -> TopicPartition {
    TopicPartition::new("t", 0)
}

async fn claim(store: &impl Store) -> (Fence, i64) {
    let topic = TopicIdentity { name: "t".into(), id: "id".into(), target: "s: lines".into() };
    let identity =
        Identity { group: "g".into(), sink: "s".into(), cluster_id: "c".into(), owner: "o".into() };
    let starts =
        Starts { topic: topic.clone(), policy: StartPolicy::Earliest, first: vec![0], beginning: vec![0] };
    store.register(&identity, &starts).await.unwrap();
    match store.claim(&identity, &[Wanted { place: place(), topic }]).await.unwrap().remove(0) {
        Claim::Claimed(claimed) => (claimed.fence, claimed.offset),
        other => panic!("{other:?}"),
    }
}

fn step(fence: Fence, from: i64) -> Step {
    Step { place: place(), fence, interval: Interval { from, to: from + 1 }, end: SliceEnd::default() }
}

/// Returns a transaction with one line that is ready to commit, unless its owner is fenced.
async fn prepare(store: &EntryStore<Directory>, step: Step) -> Option<EntryTx<Directory>> {
    let mut tx = store.begin((), Statements::Known).await.unwrap();
    tx.text = format!("{}\n", step.interval.from);
    (store.advance(&mut tx, &[step]).await.unwrap() == [true]).then_some(tx)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_arrives_after_its_settle_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let (fence, _) = claim(&store).await;
    let late = prepare(&store, step(fence, 0)).await.unwrap();
    let settled = store.settle(&[step(fence, 0)], Uuid::new_v4()).await.unwrap();
    assert!(matches!(settled[..], [Settled::Mine { offset: 0, .. }]), "{settled:?}");
    assert!(store.commit(late).await.is_err());
    assert_eq!(lines(folder.path()), [""; 0]);
}

/// Each `Directory` stands for a process, so only the hard link decides between them.
#[tokio::test(flavor = "multi_thread")]
async fn concurrent_processes_lose_no_update() {
    let folder = tempfile::tempdir().unwrap();
    let mut processes = tokio::task::JoinSet::new();
    for _ in 0..8 {
        let directory = Directory::at(folder.path().to_owned());
        processes.spawn(async move {
            let mut done = 0;
            while done < 25 {
                let count = directory.get(&["count".to_owned()]).await.unwrap().remove(0);
                let next = count.as_ref().map_or(1, |count| count.parse::<u32>().unwrap() + 1);
                let mut update = EntryUpdate::default();
                update.expected = vec![("count".to_owned(), count)];
                update.writes = vec![("count".to_owned(), Some(next.to_string()))];
                done += u32::from(directory.replace(&update).await.unwrap());
            }
        });
    }
    processes.join_all().await;
    let count = Directory::at(folder.path().to_owned()).get(&["count".to_owned()]).await.unwrap();
    assert_eq!(count, [Some("200".to_owned())]);
}

/// A client on a slow link. Before each of its writes, a writer commits a batch unless it has to wait.
struct BehindWriter {
    directory: Directory,
    writer: EntryStore<Directory>,
    fence: Fence,
    offset: AtomicI64,
}

#[async_trait]
impl EntryTarget for BehindWriter {
    const SCHEMES: &'static [&'static str] = &[];
    const EXAMPLE: &'static str = "";
    type Tx = Lines;

    fn new(_: &SinkSection) -> Result<Self, Failure> {
        Err(Failure::fatal("not configurable"))
    }

    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure> {
        self.directory.get(keys).await
    }

    async fn scan(&self, from: &str, to: &str, limit: usize) -> Result<Vec<(String, String)>, Failure> {
        self.directory.scan(from, to, limit).await
    }

    async fn begin(&self) -> Result<Lines, Failure> {
        self.directory.begin().await
    }

    async fn commit(&self, tx: Lines, update: &EntryUpdate) -> Result<CommitOutcome, Failure> {
        let prepared = prepare(&self.writer, step(self.fence, self.offset.load(Ordering::SeqCst)));
        if let Ok(Some(batch)) = tokio::time::timeout(Duration::from_millis(300), prepared).await {
            self.writer.commit(batch).await.unwrap();
            self.offset.fetch_add(1, Ordering::SeqCst);
        }
        self.directory.commit(tx, update).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_client_can_pause_a_busy_partition_and_reports_its_final_offset() {
    let folder = tempfile::tempdir().unwrap();
    let (writer, directory) = (store(folder.path()), Directory::at(folder.path().to_owned()));
    let (fence, _) = claim(&writer).await;
    let slow =
        EntryStore::new(BehindWriter { directory, writer, fence, offset: AtomicI64::new(0) }, "g", "test");
    let moves = slow.entries().pause(&[PauseScope::Sink], &[], "now").await;
    assert!(moves.is_ok(), "{moves:?}");
    let written = lines(folder.path()).len() as i64;
    assert!(written >= 2, "the writer was not busy");
    assert_eq!(moves.unwrap()[0].new, Some(written));
    // The lock is gone, so the writer learns at once that it is fenced.
    let writer = store(folder.path());
    let refused = tokio::time::timeout(Duration::from_secs(4), prepare(&writer, step(fence, written))).await;
    assert!(matches!(refused, Ok(None)));
}

/// A reader whose sink is paused by another client just before the partitions are read.
struct BehindPause {
    directory: Directory,
    operator: EntryStore<Directory>,
}

#[async_trait]
impl EntryTarget for BehindPause {
    const SCHEMES: &'static [&'static str] = &[];
    const EXAMPLE: &'static str = "";
    type Tx = Lines;

    fn new(_: &SinkSection) -> Result<Self, Failure> {
        Err(Failure::fatal("not configurable"))
    }

    async fn get(&self, keys: &[String]) -> Result<Vec<Option<String>>, Failure> {
        self.directory.get(keys).await
    }

    async fn scan(&self, from: &str, to: &str, limit: usize) -> Result<Vec<(String, String)>, Failure> {
        if from.starts_with("partition/") {
            self.operator.entries().pause(&[PauseScope::Sink], &[], "migration").await?;
        }
        self.directory.scan(from, to, limit).await
    }

    async fn begin(&self) -> Result<Lines, Failure> {
        self.directory.begin().await
    }

    async fn commit(&self, tx: Lines, update: &EntryUpdate) -> Result<CommitOutcome, Failure> {
        self.directory.commit(tx, update).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_that_is_paused_during_a_survey_comes_with_the_pause_of_its_sink() {
    let folder = tempfile::tempdir().unwrap();
    let (operator, directory) = (store(folder.path()), Directory::at(folder.path().to_owned()));
    claim(&operator).await;
    let reader = EntryStore::new(BehindPause { directory, operator }, "g", "test");
    let found = reader.entries().survey(None, 10).await.unwrap();

    assert_eq!(found.rows[0].state.as_deref(), Some("paused"));
    let reason = found.pauses.get("g").and_then(|pauses| pauses.reason(&PauseScope::Sink));
    assert_eq!(reason, found.rows[0].state_reason.as_deref());
}

#[tokio::test(flavor = "multi_thread")]
async fn event_ids_expire_only_when_their_topic_is_complete() {
    let (kafka, folder) = (oncesink::kafka::MockCluster::start().unwrap(), tempfile::tempdir().unwrap());
    kafka.create_topic("t", 1).unwrap();
    for n in 0..1_234 {
        kafka.produce("t", 0, Some(format!("{n}").as_bytes()), Some(b"{}")).unwrap();
    }
    kafka.flush().unwrap();
    let store = std::sync::Arc::new(store(folder.path()));
    let mut settings = oncesink::SinkSettings::of("archive", kafka.brokers(), &["t"]);
    (settings.group, settings.until_end) = ("g".into(), true);
    let config = std::sync::Arc::new(|| Ok(super::sink::Config { largest_line: None }));
    let task = oncesink::SinkTask::new::<_, super::sink::LineSink>(settings, store.clone(), config);
    oncesink::run(
        vec![task.dedupe(oncesink::inbox::DedupeOptions::by("key").unwrap())],
        tokio::time::sleep(TIMEOUT),
    )
    .await;
    assert_eq!(lines(folder.path()).len(), 1_234);

    let ids = store.seen_ids().unwrap();
    assert_eq!(ids.forget(&["t", "never complete"], Duration::ZERO, 2_000).await.unwrap(), 0);
    let row = store.entries().status("g").await.unwrap().remove(0);
    let cluster = stored_cluster_id(folder.path()).await;
    let mark = Mark::new("t".into(), row.topic_id, cluster.into(), i64::MAX, vec![1_234]);
    store.note_complete(&[mark]).await.unwrap();
    assert_eq!(ids.forget(&["t"], Duration::from_secs(3_600), 2_000).await.unwrap(), 0);
    assert_eq!(ids.forget(&["t"], Duration::ZERO, 750).await.unwrap(), 750);
    assert_eq!(ids.forget(&["t"], Duration::ZERO, 750).await.unwrap(), 484);
    assert!(!store.entries().has_ids().await.unwrap());
    assert_eq!(Directory::at(folder.path().to_owned()).scan("id/", "id0", 1).await.unwrap(), []);
}

async fn stored_cluster_id(path: &Path) -> String {
    let entry = Directory::at(path.to_owned()).get(&["partition/g/t/0000000000".to_owned()]).await.unwrap();
    let entry: serde_json::Value = serde_json::from_str(entry[0].as_ref().unwrap()).unwrap();
    entry["cluster_id"].as_str().unwrap_or_default().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn entries_of_another_format_version_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let mut update = EntryUpdate::default();
    update.writes = vec![("format".to_owned(), Some("2".to_owned()))];
    assert!(Directory::at(folder.path().to_owned()).replace(&update).await.unwrap());
    let refused = store(folder.path()).verify().await.unwrap_err();
    assert!(refused.message.contains("format version 2"), "{refused}");
}
