//! Tests that only one process can claim partitions in a file, and that the others get an error that names
//! it. A killed process leaves the file unlocked.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{Either, select};
use oncesink::Class;
use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink::store::{Claim, EventRow, Store};
use oncesink_test_support::eventually;
use sqlx::{AssertSqlSafe, Executor};

use super::{DEADLINE, StoreFixture, expect_claimed, step, wanted};

/// The environment variable that passes `action|group|url` to the child process.
const CHILD_VARIABLE: &str = "ONCESINK_TEST_SQLITE_CHILD";

/// A second process of this test binary, which runs only [`child_process_main`].
struct ChildProcess(Child);

impl ChildProcess {
    /// Starts the process, and waits until it reports that it has performed `action`.
    fn start(fixture: &StoreFixture, action: &str) -> Self {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "store::sqlite::processes::child_process_main",
                "--nocapture",
                "--test-threads=1",
            ])
            .env(CHILD_VARIABLE, format!("{action}|{}|{}", fixture.group, fixture.schema.url()))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();

        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let is_ready = lines.map_while(Result::ok).any(|line| line.contains("the child is ready"));
        assert!(is_ready, "the child exited before it was ready");
        Self(child)
    }

    fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Sends SIGKILL and waits until the process has exited.
    fn kill(mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The entry point of a [`ChildProcess`]. It does nothing in an ordinary test run, where [`CHILD_VARIABLE`]
/// is not set.
#[tokio::test]
async fn child_process_main() {
    let Ok(arguments) = std::env::var(CHILD_VARIABLE) else { return };
    let mut fields = arguments.splitn(3, '|');
    let action = fields.next().unwrap();
    let group = fields.next().unwrap();
    let url = fields.next().unwrap();

    let fixture =
        StoreFixture { schema: oncesink_test_support::sqlite::File::new("child"), group: group.to_owned() };
    let mut config = SqliteConfig::new(url);
    if action == "records events" {
        config.lock = DEADLINE;
    }
    let store = Sqlite::new(config, group).unwrap();

    let _open_tx;
    if action == "reads status" {
        store.status(None).await.unwrap();
    } else if action == "records events" {
        for _ in 0..20 {
            store.record(&event()).await.unwrap();
        }
    } else if action == "commits" {
        // Commit transactions without a pause until the process is killed.
        let claimed = fixture.claim(&store, 0).await;
        let mut session = store.connect().await.unwrap();
        let mut offset = claimed.offset;
        loop {
            let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
            let step = step(0, claimed.fence, offset, offset + 2);
            assert_eq!(store.advance(&mut tx, &[step]).await.unwrap(), [true]);
            let insert = format!("INSERT INTO rows VALUES ({offset}), ({offset} + 1)");
            tx.sql().execute(AssertSqlSafe(insert)).await.unwrap();
            store.guard(&mut tx).await.unwrap();
            session = store.commit(tx).await.map_err(|_| "commit").unwrap();
            if offset == claimed.offset {
                println!("the child is ready");
            }
            offset += 2;
        }
    } else {
        let fence = fixture.claim(&store, 0).await.fence;
        if action == "writes" {
            let mut tx =
                store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
            assert_eq!(store.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap(), [true]);
            tx.sql().execute("INSERT INTO rows VALUES (10), (11)").await.unwrap();
            store.guard(&mut tx).await.unwrap();
            _open_tx = tx;
        }
    }
    println!("the child is ready");

    // Block until the process is killed or its parent exits.
    let _ = std::io::stdin().lines().next();
}

#[tokio::test]
async fn second_process_cannot_claim_but_can_run_operator_commands() {
    let fixture = StoreFixture::registered("processes_two", 1).await;

    // The fixture's store has been dropped, so this process no longer holds the lock file.
    let child = ChildProcess::start(&fixture, "claims");
    let store = fixture.store();

    let failures = [
        store.take_possession().await.unwrap_err(),
        store.claim(&fixture.identity("a"), &[wanted("t", 0)]).await.unwrap_err(),
        store.claim_waiting(&fixture.identity("a"), &wanted("t", 0), true).await.unwrap_err(),
        store.register(&fixture.identity("a"), &super::starts("u", 1, 0)).await.unwrap_err(),
    ];
    for failure in failures {
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        let path = fixture.schema.path().display().to_string();
        for part in [path.as_str(), &format!("process {} on ", child.pid()), "Stop that one first"] {
            assert!(failure.message.contains(part), "{part:?} is not in {failure}");
        }
    }

    assert_eq!(store.status(None).await.unwrap()[0].epoch, 1);
    fixture.schema.execute("UPDATE kafka_offsets SET state = 'stopped'").await;
    store.skip(&wanted("t", 0).place, 10, "test").await.unwrap();
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());
    assert_eq!(store.verify().await.unwrap(), "kafka_offsets");

    child.kill();

    // The operating system released the lock when the process died.
    assert_eq!(fixture.claim(&store, 0).await.offset, 11);
}

#[tokio::test]
async fn process_that_only_reads_does_not_block_claims() {
    let fixture = StoreFixture::registered("processes_looks", 1).await;
    let child = ChildProcess::start(&fixture, "reads status");
    assert_eq!(fixture.claim(&fixture.store(), 0).await.offset, 10);
    child.kill();
}

fn event() -> EventRow {
    let place = wanted("t", 0).place;
    let reason = "test".to_owned();
    EventRow { place, kind: "rewound", old_offset: None, new_offset: None, reason }
}

#[tokio::test]
async fn waiting_transaction_begins_before_previous_writer_begins_again() {
    let fixture = StoreFixture::registered("processes_turns", 1).await;
    let store = fixture.store();
    let begin = |session| Box::pin(store.begin(session, oncesink::Statements::Foreign));
    let first = begin(store.connect().await.unwrap()).await.unwrap();
    let mut waiting = begin(store.connect().await.unwrap());
    assert!((&mut waiting).now_or_never().is_none());

    let again = begin(store.commit(first).await.map_err(|_| "commit").unwrap());
    let Either::Right((second, again)) = select(again, waiting).await else {
        panic!("the waiting transaction was overtaken")
    };
    store.commit(second.unwrap()).await.map_err(|_| "commit").unwrap();
    again.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn continuous_writer_does_not_starve_other_writes() {
    let fixture = StoreFixture::registered("processes_starve", 1).await;
    fixture.schema.execute("CREATE TABLE copies (n bigint)").await;
    let store = Arc::new(fixture.store());
    let fence = fixture.claim(&store, 0).await.fence;
    let done = Arc::new(AtomicBool::new(false));

    let writer = tokio::spawn({
        let store = Arc::clone(&store);
        let done = Arc::clone(&done);
        async move {
            let mut session = store.connect().await.unwrap();
            let mut offset = 10;
            // Each transaction takes a few milliseconds, and the next one begins immediately.
            let rows = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) INSERT INTO copies SELECT i FROM n";
            while !done.load(Ordering::SeqCst) {
                let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
                assert_eq!(
                    store.advance(&mut tx, &[step(0, fence, offset, offset + 1)]).await.unwrap(),
                    [true]
                );
                tx.sql().execute(rows).await.unwrap();
                store.guard(&mut tx).await.unwrap();
                session = store.commit(tx).await.map_err(|_| "commit").unwrap();
                offset += 1;
            }
            offset
        }
    });
    eventually(DEADLINE, || async { (fixture.offset(0).await > 10).then_some(()) }).await;
    let before = fixture.offset(0).await;

    // First, this process records 20 events. Its queue lets each call wait for at most one transaction. Then
    // a child process records 20 more. It is not in the queue, so it polls until it finds the lock free.
    for _ in 0..20 {
        store.record(&event()).await.unwrap();
    }
    ChildProcess::start(&fixture, "records events").kill();

    done.store(true, Ordering::SeqCst);
    let offset = writer.await.unwrap();
    assert_eq!((fixture.events().await.len(), fixture.offset(0).await), (40, offset));
    assert!(offset > before + 5, "the writer starved: {offset}");
}

#[tokio::test]
async fn transaction_of_killed_process_is_rolled_back() {
    let fixture = StoreFixture::with_rows("processes_killed", 1).await;
    let child = ChildProcess::start(&fixture, "writes");

    // While the child holds the write lock, the error of a blocked write names its process ID.
    let store = fixture.impatient_store();
    let failure =
        store.note_state(&wanted("t", 0).place, stored_fence(&store).await, "stopped", None, None).await;
    let failure = failure.unwrap_err();
    assert!(failure.message.contains(&format!("held by process {}", child.pid())), "{failure}");
    child.kill();

    let claim = eventually(DEADLINE, || async {
        let claims = store.claim(&fixture.identity("next"), &[wanted("t", 0)]).await.unwrap();
        (claims[0] != Claim::Busy).then(|| expect_claimed(&claims[0]))
    })
    .await;
    assert_eq!((claim.offset, claim.fence.epoch), (10, 2));
    assert_eq!(fixture.schema.count("rows").await, 0);

    assert_eq!(fixture.schema.value::<String>("PRAGMA integrity_check").await, "ok");
}

#[tokio::test]
async fn rows_and_offset_agree_after_kill_at_any_moment() {
    let fixture = StoreFixture::with_rows("processes_commit", 1).await;
    let mut previous_offset = 10;
    for round in 0..12_u64 {
        let child = ChildProcess::start(&fixture, "commits");
        // The rows and the offset must agree whenever the kill happens. A transaction takes about a
        // millisecond, half of which is its COMMIT, so the delays hit different phases.
        std::thread::sleep(Duration::from_micros(round * 870));
        child.kill();

        let offset = fixture.offset(0).await;
        let rows: i64 = fixture.schema.count("rows").await;
        let distinct: i64 = fixture.schema.value("SELECT count(DISTINCT n) FROM rows").await;
        assert_eq!((rows, distinct), (offset - 10, offset - 10), "round {round}");
        assert!(offset > previous_offset, "the child reported a commit, so the offset must have advanced");
        previous_offset = offset;
    }

    assert_eq!(fixture.schema.value::<String>("PRAGMA integrity_check").await, "ok");
    assert_eq!(fixture.claim(&fixture.store(), 0).await.offset, previous_offset);
}

async fn stored_fence(store: &Sqlite) -> oncesink::store::Fence {
    store.rows(&[wanted("t", 0).place]).await.unwrap()[0].fence
}

#[tokio::test]
async fn stores_of_one_process_share_the_lock_until_the_last_is_dropped() {
    let fixture = StoreFixture::registered("processes_share", 2).await;
    let first = fixture.store();
    let second = fixture.store();
    fixture.claim(&first, 0).await;
    fixture.claim(&second, 1).await;

    drop(first);
    let lock_file = fixture.schema.folder().join("rows.db-oncesink");
    let is_locked = || {
        let file = std::fs::File::open(&lock_file).unwrap();
        file.try_lock().is_err()
    };
    assert!(is_locked(), "the second store must still hold the lock");
    assert!(
        std::fs::read_to_string(&lock_file)
            .unwrap()
            .starts_with(&format!("process {} on ", std::process::id()))
    );

    drop(second);
    assert!(!is_locked());
    ChildProcess::start(&fixture, "claims").kill();
}

#[tokio::test]
async fn stale_lock_file_does_not_block_a_new_process() {
    let fixture = StoreFixture::new("processes_dead").await;
    let lock_file = fixture.schema.folder().join("rows.db-oncesink");
    std::fs::write(&lock_file, "process 1 on elsewhere, since long ago\nand more\n").unwrap();
    let store = fixture.store();
    store.register(&fixture.identity("a"), &super::starts("t", 1, 10)).await.unwrap();

    let content = std::fs::read_to_string(&lock_file).unwrap();
    assert!(
        content.starts_with(&format!("process {} on ", std::process::id())) && !content.contains("more"),
        "{content}"
    );

    // A store that opens the file through a symbolic link shares the same lock.
    let link = fixture.schema.folder().join("link.db");
    std::os::unix::fs::symlink(fixture.schema.path(), &link).unwrap();
    let linked_store =
        Sqlite::new(SqliteConfig::new(format!("sqlite://{}", link.display())), &fixture.group).unwrap();
    assert_eq!(fixture.claim(&linked_store, 0).await.offset, 10);
}

/// The offset row cannot be updated while the database is locked, so the reason is stored in the lock file.
#[tokio::test]
async fn status_shows_write_failure_until_a_write_succeeds() {
    let fixture = StoreFixture::registered("processes_unwritten", 1).await;
    let store = fixture.impatient_store();
    let fence = fixture.claim(&store, 0).await.fence;
    let partition = wanted("t", 0).place;
    let store_state = async || store.note_state(&partition, fence, "blocked", Some("no table"), None).await;
    let reported_state = async || {
        let row = fixture.store().status(None).await.unwrap().remove(0);
        format!("{} {}", row.state.unwrap_or_default(), row.state_reason.unwrap_or_default())
    };
    assert_eq!(reported_state().await, "running ");

    let mut holder = fixture.schema.connection().await;
    holder.execute("BEGIN IMMEDIATE").await.unwrap();
    store_state().await.unwrap_err();
    let while_locked = reported_state().await;
    assert!(
        while_locked.starts_with("blocked ") && while_locked.contains("database is locked: held by"),
        "{while_locked}"
    );

    holder.execute("ROLLBACK").await.unwrap();
    store_state().await.unwrap();
    assert_eq!(reported_state().await, "blocked no table");
}
