//! Runs one of the demo's two consumers as a child process, and kills and restarts it until it has read all
//! orders.
//!
//! Invariant: the demo knows whether a kill interrupted a transaction, and does not guess. It suspends the
//! child, tests the database's write lock from outside, and then kills the child while it is still suspended.

use std::path::Path;
use std::time::{Duration, Instant};

use super::child::{ChildExit, ChildProcess};
use super::file::{CONFIGURATION, DATABASE, DemoFiles, LOG, NAIVE_DATABASE, SESSION_MS};
use super::progress::ConsumerProgress;
use super::schedule::{INSIDE_MIN, KillCounts, KillSchedule};
use super::tables::SqliteWatcher;
use super::workload::{DemoTable, RECORDS};
use crate::exit::CliError;

const POLL_INTERVAL: Duration = Duration::from_millis(4);
/// How long to wait for an open transaction when a kill must interrupt one.
const TRANSACTION_WAIT_MAX: Duration = Duration::from_secs(5);
/// The pause between two tests for an open transaction.
const TRANSACTION_POLL_INTERVAL: Duration = Duration::from_micros(700);
/// A consumer that writes no row for this long is stuck. This is ten times the start-up time that was
/// measured on a busy machine.
const STUCK_AFTER: Duration = Duration::from_secs(30);

/// The time after a kill by which the mock broker has removed the dead member from the group: the session
/// timeout, the second between two of the mock's checks, and a margin. The mock derives member ids from
/// memory addresses, which can be reused, and two members with the same id crash librdkafka. Real brokers
/// never issue the same id twice.
const MEMBER_EXPIRY: Duration = Duration::from_millis(SESSION_MS as u64 + 1_000 + 300);

/// One of the two consumers that the demo compares: oncesink or the naive consumer.
pub(super) struct DemoConsumerRunner<'a> {
    files: &'a DemoFiles,
    demo_table: DemoTable,
    database: &'static Path,
    /// The command-line arguments with which `oncesink` is started.
    arguments: Vec<String>,
    /// If true, the kills continue until duplicates appear. Otherwise, they continue until enough
    /// transactions have been interrupted.
    shows_duplicates: bool,
}

/// The point that a child process has reached.
enum ConsumerMilestone {
    /// The child has written the number of rows after which it is to be killed.
    KillPoint,
    /// The child has read all orders and exited.
    EndOfTopic,
}

impl<'a> DemoConsumerRunner<'a> {
    /// Returns the consumer that runs the oncesink sink.
    pub(super) fn once(files: &'a DemoFiles, demo_table: DemoTable) -> Self {
        let arguments = ["--config", CONFIGURATION, "run", "--until-end"].map(str::to_owned).into();
        Self { files, demo_table, database: Path::new(DATABASE), arguments, shows_duplicates: false }
    }

    /// Returns the consumer that writes rows and then commits offsets to Kafka.
    pub(super) fn naive(files: &'a DemoFiles, demo_table: DemoTable, brokers: &str, batch: i64) -> Self {
        let batch = batch.to_string();
        let arguments = ["demo", "naive", "--brokers", brokers, "--batch", &batch].into_iter();
        let arguments =
            arguments.chain((demo_table == RECORDS).then_some("--whole")).map(str::to_owned).collect();
        Self { files, demo_table, database: Path::new(NAIVE_DATABASE), arguments, shows_duplicates: true }
    }

    /// Starts the consumer, and kills and restarts it according to the schedule until it has read all orders.
    pub(super) fn run(
        &self,
        schedule: &KillSchedule,
        bar: &ConsumerProgress,
    ) -> Result<KillCounts, CliError> {
        let mut killed = KillCounts::default();
        loop {
            let mut child = ChildProcess::start(&self.arguments, (self.files.log()?, self.files.log()?))?;
            let mut watcher = SqliteWatcher::open(self.database, self.demo_table)?;
            let began = watcher.rows()?;

            let shown =
                if self.shows_duplicates { watcher.duplicates()? > 0 } else { killed.inside >= INSIDE_MIN };
            let target = schedule.next(killed, shown).map(|step| began + step);
            if let ConsumerMilestone::EndOfTopic = self.wait(&mut child, &mut watcher, began, target, bar)? {
                return Ok(killed);
            }

            let must = !self.shows_duplicates && KillSchedule::must_be_inside(killed);
            let inside = suspend_for_kill(&mut child, &mut watcher, must);
            if child.kill() {
                killed.kills += 1;
                killed.inside += u32::from(inside);
                bar.killed(killed);
            }

            drop(watcher);
            std::thread::sleep(MEMBER_EXPIRY);
        }
    }

    /// Waits until the row count reaches `target`, or the child has read all orders.
    fn wait(
        &self,
        child: &mut ChildProcess,
        watcher: &mut SqliteWatcher,
        began: i64,
        target: Option<i64>,
        bar: &ConsumerProgress,
    ) -> Result<ConsumerMilestone, CliError> {
        let (mut rows, mut since) = (began, Instant::now());
        loop {
            let ended = child.ended();
            let now = watcher.rows()?;
            if now > rows {
                (rows, since) = (now, Instant::now());
            }
            bar.rows(rows);

            match ended {
                Some(ChildExit::Code(0)) => return Ok(ConsumerMilestone::EndOfTopic),
                Some(ended) => return Err(self.error(&format!("exited unexpectedly: {ended:?}"))),
                None if target.is_some_and(|target| rows >= target) => {
                    return Ok(ConsumerMilestone::KillPoint);
                }
                None if since.elapsed() > STUCK_AFTER => {
                    return Err(self.error(&format!("wrote nothing for {} s", STUCK_AFTER.as_secs())));
                }
                None => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }

    fn error(&self, what: &str) -> CliError {
        let name = if self.shows_duplicates { "the naive consumer" } else { "oncesink run" };
        CliError::refused(format!("{name} {what}; see {LOG} for its output"))
    }
}

/// Suspends the child and returns whether it is inside a transaction. If `must` is set, retries until it is
/// or the time is up. The child is left suspended.
fn suspend_for_kill(child: &mut ChildProcess, watcher: &mut SqliteWatcher, must: bool) -> bool {
    let began = Instant::now();
    loop {
        if !child.suspend() {
            return false;
        }
        let inside = watcher.is_locked();
        if inside || !must || began.elapsed() > TRANSACTION_WAIT_MAX {
            return inside;
        }
        child.resume();
        std::thread::sleep(TRANSACTION_POLL_INTERVAL);
    }
}
