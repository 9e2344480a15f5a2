//! An owner is killed, and frozen, before each of its calls to the file system in turn; what a successor then finds and leaves is exact.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use oncesink::position::{Interval, StartPolicy};
use oncesink::store::{Claim, Claimed, Identity, Settled, Starts, Step, Store, TopicIdentity, Wanted};
use oncesink::{
    BadRecord, Batch, Class, CommitFailure, Failure, Part, Reason, SliceBuilder, SliceEnd, Statements,
    TopicPartition, Uuid,
};

use super::disk::Disk;
use super::lines::{lines, strays};
use super::store::FileStore;
use super::transaction::{Session, Tx};

const RECORDS: i64 = 4;

type Before = Arc<dyn Fn(&'static str) -> io::Result<()> + Send + Sync>;

fn store(directory: &Path) -> FileStore {
    FileStore::new(directory, "g", "test", Disk::default())
}

fn watched(directory: &Path, before: Before) -> FileStore {
    FileStore::new(directory, "g", "test", Disk { before: Some(before) })
}

/// Fails every call from this one on, so that nothing is tidied either: what stands then is what a kill leaves.
fn killed_at(call: usize) -> Before {
    let calls = AtomicUsize::new(0);
    Arc::new(move |_| {
        if calls.fetch_add(1, Ordering::SeqCst) >= call { Err(io::Error::other("killed")) } else { Ok(()) }
    })
}

fn topic() -> TopicIdentity {
    TopicIdentity { name: "t".into(), id: "id".into(), target: "s: lines".into() }
}

fn identity(owner: &str) -> Identity {
    Identity { group: "g".into(), sink: "s".into(), cluster_id: "c".into(), owner: owner.into() }
}

fn place() -> TopicPartition {
    TopicPartition::new("t", 0)
}

async fn claimed(store: &FileStore, owner: &str) -> Result<Claimed, Failure> {
    let wanted = Wanted { place: place(), topic: topic() };
    match store.claim(&identity(owner), &[wanted]).await?.remove(0) {
        Claim::Claimed(claimed) => Ok(claimed),
        other => panic!("{other:?}"),
    }
}

async fn register(store: &FileStore) -> Result<(), Failure> {
    let starts = Starts { topic: topic(), policy: StartPolicy::Earliest, first: vec![0], beginning: vec![0] };
    store.register(&identity("test"), &starts).await
}

fn step(row: &Claimed, from: i64) -> Step {
    let interval = Interval { from, to: from + 1 };
    Step { place: place(), fence: row.fence, interval, end: SliceEnd::default() }
}

/// One record's line, up to the commit.
async fn prepared(store: &FileStore, step: &Step) -> Result<Option<Tx>, Failure> {
    let mut tx = store.begin(store.connect().await?, Statements::Known).await?;
    if store.advance(&mut tx, std::slice::from_ref(step)).await? != [true] {
        return Ok(None);
    }
    tx.line(step.interval.from.to_string().as_bytes());
    store.guard(&mut tx).await?;
    Ok(Some(tx))
}

async fn write(store: &FileStore, step: &Step) -> Result<Session, CommitFailure> {
    let prepared = prepared(store, step).await.map_err(CommitFailure::RolledBack)?;
    let fenced = || CommitFailure::RolledBack(Failure::new(Class::Transient, "fenced"));
    store.commit(prepared.ok_or_else(fenced)?).await
}

/// From an empty directory, or whatever is there, to all records written.
async fn all(store: &FileStore, owner: &str) -> Result<(), Failure> {
    store.on_disk(|directory, _| directory.initialize()).await??;
    store.verify().await?;
    store.take_possession().await?;
    register(store).await?;
    let row = claimed(store, owner).await?;
    for offset in row.offset..RECORDS {
        write(store, &step(&row, offset)).await.map_err(|failed| match failed {
            CommitFailure::RolledBack(failure) | CommitFailure::InDoubt(failure) => failure,
        })?;
    }
    store.note_state(&place(), row.fence, "stopped", Some("done"), None).await
}

fn expected() -> Vec<String> {
    (0..RECORDS).map(|n| n.to_string()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn killed_before_any_call_its_successor_writes_each_line_once() {
    let mut call = 0;
    loop {
        let folder = tempfile::tempdir().unwrap();
        let ended = all(&watched(folder.path(), killed_at(call)), "first").await;
        let visible = lines(folder.path());
        assert!(expected().starts_with(&visible), "killed before call {call}: {visible:?}");
        all(&store(folder.path()), "second").await.unwrap();
        assert_eq!(lines(folder.path()), expected(), "killed before call {call}");
        store(folder.path()).take_possession().await.unwrap();
        assert_eq!(strays(folder.path()), [""; 0], "killed before call {call}");
        if ended.is_ok() {
            break;
        }
        call += 1;
    }
    assert!(call > 40, "only {call} calls were found");
}

/// A successor claims before each call of a commit in turn: whatever was not in force by then never is.
#[tokio::test(flavor = "multi_thread")]
async fn frozen_before_any_call_of_its_commit_an_owner_writes_nothing_after_a_takeover() {
    let (mut call, mut committed, mut overtaken) = (0, 0, 0);
    loop {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().to_owned();
        let found = Arc::new(Mutex::new(None));
        let calls = Arc::new(AtomicUsize::new(usize::MAX / 2));
        let before: Before = {
            let (calls, found) = (Arc::clone(&calls), Arc::clone(&found));
            let runtime = tokio::runtime::Handle::current();
            Arc::new(move |_| {
                if calls.fetch_add(1, Ordering::SeqCst) == call {
                    let successor = runtime.block_on(claimed(&store(&path), "second")).unwrap();
                    *found.lock().unwrap() = Some(successor.offset);
                }
                Ok(())
            })
        };
        let frozen = watched(folder.path(), before);
        frozen.on_disk(|directory, _| directory.initialize()).await.unwrap().unwrap();
        register(&frozen).await.unwrap();
        let row = claimed(&frozen, "first").await.unwrap();
        calls.store(0, Ordering::SeqCst);
        let outcome = write(&frozen, &step(&row, 0)).await;
        let Some(offset) = *found.lock().unwrap() else { break };
        match &outcome {
            Ok(_) => {
                assert_eq!((offset, lines(folder.path()).len()), (1, 1), "taken over before call {call}");
                committed += 1;
            }
            Err(CommitFailure::RolledBack(_)) => {
                assert_eq!((offset, lines(folder.path()).len()), (0, 0), "taken over before call {call}");
                overtaken += 1;
            }
            Err(CommitFailure::InDoubt(failure)) => panic!("call {call}: {failure}"),
        }
        drop(outcome);
        all(&store(folder.path()), "third").await.unwrap();
        assert_eq!(lines(folder.path()), expected(), "taken over before call {call}");
        call += 1;
    }
    assert!(committed >= 1 && overtaken >= 5, "{committed} {overtaken}");
}

/// What a manifest names is on the disk before the manifest has its number, and the number before the commit is answered.
#[tokio::test(flavor = "multi_thread")]
async fn a_commit_syncs_what_it_names_before_it_names_it() {
    let folder = tempfile::tempdir().unwrap();
    let calls = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&calls);
    let store = watched(
        folder.path(),
        Arc::new(move |call| {
            noted.lock().unwrap().push(call);
            Ok(())
        }),
    );
    store.on_disk(|directory, _| directory.initialize()).await.unwrap().unwrap();
    register(&store).await.unwrap();
    let row = claimed(&store, "first").await.unwrap();
    calls.lock().unwrap().clear();
    write(&store, &step(&row, 0)).await.map_err(|_| "not committed").unwrap();
    let lines = ["create", "write", "sync file", "sync folder"];
    let manifest = ["create", "write", "sync file", "link", "sync folder", "remove"];
    assert_eq!(*calls.lock().unwrap(), [&lines[..], &manifest[..]].concat());
}

/// The answer to a commit is lost, in both ways; the settle finds out, and its verdict stands.
#[tokio::test(flavor = "multi_thread")]
async fn in_doubt_is_settled_by_the_next_manifest() {
    for (lost, applied) in [("link", false), ("sync folder", true)] {
        let folder = tempfile::tempdir().unwrap();
        let armed = Arc::new(Mutex::new(None));
        let watch = Arc::clone(&armed);
        let before: Before = Arc::new(move |call| match &mut *watch.lock().unwrap() {
            Some(lost) if *lost == call => Err(io::Error::other("lost")),
            _ => Ok(()),
        });
        let store = watched(folder.path(), before);
        store.on_disk(|directory, _| directory.initialize()).await.unwrap().unwrap();
        register(&store).await.unwrap();
        let row = claimed(&store, "first").await.unwrap();
        let step = step(&row, 0);
        let tx = prepared(&store, &step).await.unwrap().unwrap();
        *armed.lock().unwrap() = Some(lost);
        let answer = store.commit(tx).await;
        assert!(matches!(answer, Err(CommitFailure::InDoubt(_))), "{lost}");
        *armed.lock().unwrap() = None;

        let token = Uuid::new_v4();
        let settled = store.settle(std::slice::from_ref(&step), token).await.unwrap();
        let Settled::Mine { offset, fence } = settled[0] else { panic!("{settled:?}") };
        assert_eq!((offset, lines(folder.path()).len()), if applied { (1, 1) } else { (0, 0) }, "{lost}");
        assert_eq!((fence.epoch, fence.token), (row.fence.epoch + 1, token));
        assert_eq!(store.settle(std::slice::from_ref(&step), token).await.unwrap(), settled, "asked again");
        // The old fence is no owner's any more.
        let old = Step { interval: Interval { from: offset, to: offset + 1 }, ..step };
        assert!(prepared(&store, &old).await.unwrap().is_none());
    }
}

/// Beside a live owner nothing of his is collected, however long he takes; what a dead one left is.
#[tokio::test(flavor = "multi_thread")]
async fn a_collector_leaves_what_a_living_owner_has_not_named_yet() {
    let folder = tempfile::tempdir().unwrap();
    let owner = store(folder.path());
    owner.on_disk(|directory, _| directory.initialize()).await.unwrap().unwrap();
    register(&owner).await.unwrap();
    let row = claimed(&owner, "first").await.unwrap();
    let open = prepared(&owner, &step(&row, 0)).await.unwrap().unwrap();
    let beside = store(folder.path());
    beside.take_possession().await.unwrap();
    assert_eq!(strays(folder.path()).len(), 1);
    owner.commit(open).await.map_err(|_| "collected").unwrap();
    assert_eq!(lines(folder.path()), ["0"]);

    // Killed with a file that it has not named; the next claim takes its token away.
    let left = prepared(&owner, &step(&row, 1)).await.unwrap().unwrap();
    std::mem::forget(left);
    claimed(&beside, "second").await.unwrap();
    beside.take_possession().await.unwrap();
    assert_eq!((strays(folder.path()).len(), lines(folder.path()).len()), (0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dropped_transaction_leaves_nothing_and_dead_letters_come_with_their_offsets() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    store.on_disk(|directory, _| directory.initialize()).await.unwrap().unwrap();
    register(&store).await.unwrap();
    let row = claimed(&store, "first").await.unwrap();
    drop(prepared(&store, &step(&row, 0)).await.unwrap());
    assert_eq!((strays(folder.path()).len(), lines(folder.path()).len()), (0, 0));

    let mut slice = SliceBuilder::new(place(), 0);
    slice.push(0, Some(7), None, Some(b"k"), Some(b"\xFF"), [(&b"h"[..], Some(&b"v"[..]))]);
    let mut part = Part::whole(Arc::new(slice.build()));
    assert!(part.set_aside(BadRecord {
        place: place(),
        offset: 0,
        reason: Reason::InvalidJson,
        message: "no JSON".into(),
        sql_state: None,
        table: None,
        column: None,
    }));
    let batch = Batch::new(vec![part]);
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(&row, 0)]).await.unwrap(), [true]);
    store.dead_letters(&mut tx, &batch.dead_letters()).await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "not committed").unwrap();
    let manifest = super::lines::manifests(folder.path()).pop().unwrap();
    let letter = &manifest["added"]["dead_letters"][0];
    assert_eq!((&letter["offset"], &letter["value"]), (&0.into(), &"ff".into()));
    assert_eq!((&letter["headers"], &letter["reason"]), (&"0202680276".into(), &"invalid_json".into()));
    assert_eq!(store.rows(&[place()]).await.unwrap()[0].offset, 1);
}

/// Many at once on one directory: no step is lost and none is made twice.
#[tokio::test(flavor = "multi_thread")]
async fn eight_stores_at_once_make_every_step_once() {
    let folder = tempfile::tempdir().unwrap();
    let first = store(folder.path());
    first.on_disk(|directory, _| directory.initialize()).await.unwrap().unwrap();
    let starts =
        Starts { topic: topic(), policy: StartPolicy::Earliest, first: vec![0; 8], beginning: vec![0; 8] };
    first.register(&identity("test"), &starts).await.unwrap();
    let mut writers = tokio::task::JoinSet::new();
    for partition in 0..8 {
        let path = folder.path().to_owned();
        writers.spawn(async move {
            let store = store(&path);
            let wanted = Wanted { place: TopicPartition::new("t", partition), topic: topic() };
            let Claim::Claimed(row) = store.claim(&identity("test"), &[wanted]).await.unwrap().remove(0)
            else {
                panic!("not claimed")
            };
            for offset in 0..5 {
                let place = TopicPartition::new("t", partition);
                let step = Step { place, ..step(&row, offset) };
                write(&store, &step).await.map_err(|_| "not committed").unwrap();
            }
        });
    }
    writers.join_all().await;
    let mut found = lines(folder.path());
    found.sort();
    let mut wanted: Vec<String> = (0..8).flat_map(|_| (0..5).map(|n| n.to_string())).collect();
    wanted.sort();
    assert_eq!(found, wanted);
}
