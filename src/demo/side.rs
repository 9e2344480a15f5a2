//! Runs one of the demo's two consumers as a child process, and kills and restarts it until it has read all
//! orders.
//!
//! Invariant: the demo knows whether a kill interrupted a transaction, and does not guess. It suspends the
//! child, tests the database's write lock from outside, and then kills the child while it is still suspended.

use std::path::Path;
use std::time::{Duration, Instant};

use super::child::{Child, Ended};
use super::file::{CONFIGURATION, DATABASE, Files, LOG, NAIVE_DATABASE, SESSION_MS};
use super::load::{Ledger, RECORDS};
use super::plan::{INSIDE_MIN, Killed, Plan};
use super::progress::Bar;
use super::tables::Look;
use crate::exit::Failed;

const PAUSE: Duration = Duration::from_millis(4);
/// How long to wait for an open transaction when a kill must interrupt one.
const AIM_MAX: Duration = Duration::from_secs(5);
/// The pause between two tests for an open transaction.
const AIM_PAUSE: Duration = Duration::from_micros(700);
/// A consumer that writes no row for this long is stuck. This is ten times the start-up time that was
/// measured on a busy machine.
const STUCK: Duration = Duration::from_secs(30);

/// The time after a kill by which the mock broker has removed the dead member from the group: the session
/// timeout, the second between two of the mock's checks, and a margin. The mock derives member ids from
/// memory addresses, which can be reused, and two members with the same id crash librdkafka. Real brokers
/// never issue the same id twice.
const FORGOTTEN: Duration = Duration::from_millis(SESSION_MS as u64 + 1_000 + 300);

/// One of the two consumers that the demo compares: oncesink or the naive consumer.
pub(super) struct Side<'a> {
    files: &'a Files,
    ledger: Ledger,
    database: &'static Path,
    /// The command-line arguments with which `oncesink` is started.
    arguments: Vec<String>,
    /// If true, the kills continue until duplicates appear. Otherwise, they continue until enough
    /// transactions have been interrupted.
    shows_duplicates: bool,
}

/// The point that a child process has reached.
enum Came {
    /// It has written the number of rows after which it is to be killed.
    ToTheTarget,
    /// It has read all orders and exited.
    ToTheEnd,
}

impl<'a> Side<'a> {
    /// Returns the consumer that runs the oncesink sink.
    pub(super) fn once(files: &'a Files, ledger: Ledger) -> Self {
        let arguments = ["--config", CONFIGURATION, "run", "--until-end"].map(str::to_owned).into();
        Self { files, ledger, database: Path::new(DATABASE), arguments, shows_duplicates: false }
    }

    /// Returns the consumer that writes rows and then commits offsets to Kafka.
    pub(super) fn naive(files: &'a Files, ledger: Ledger, brokers: &str, batch: i64) -> Self {
        let batch = batch.to_string();
        let arguments = ["demo", "naive", "--brokers", brokers, "--batch", &batch].into_iter();
        let arguments =
            arguments.chain((ledger == RECORDS).then_some("--whole")).map(str::to_owned).collect();
        Self { files, ledger, database: Path::new(NAIVE_DATABASE), arguments, shows_duplicates: true }
    }

    /// Starts the consumer, and kills and restarts it according to the schedule until it has read all orders.
    pub(super) fn run(&self, plan: &Plan, bar: &Bar) -> Result<Killed, Failed> {
        let mut killed = Killed::default();
        loop {
            let mut child = Child::start(&self.arguments, (self.files.log()?, self.files.log()?))?;
            let mut look = Look::open(self.database, self.ledger)?;
            let began = look.rows()?;
            let shown = if self.shows_duplicates { look.doubled()? > 0 } else { killed.inside >= INSIDE_MIN };
            let target = plan.next(killed, shown).map(|step| began + step);
            if let Came::ToTheEnd = self.wait(&mut child, &mut look, began, target, bar)? {
                return Ok(killed);
            }
            let must = !self.shows_duplicates && Plan::must_be_inside(killed);
            let inside = aim(&mut child, &mut look, must);
            if child.kill() {
                killed.kills += 1;
                killed.inside += u32::from(inside);
                bar.killed(killed);
            }
            drop(look);
            std::thread::sleep(FORGOTTEN);
        }
    }

    /// Waits until the row count reaches `target`, or the child has read all orders.
    fn wait(
        &self,
        child: &mut Child,
        look: &mut Look,
        began: i64,
        target: Option<i64>,
        bar: &Bar,
    ) -> Result<Came, Failed> {
        let (mut rows, mut since) = (began, Instant::now());
        loop {
            let ended = child.ended();
            let now = look.rows()?;
            if now > rows {
                (rows, since) = (now, Instant::now());
            }
            bar.rows(rows);
            match ended {
                Some(Ended::Code(0)) => return Ok(Came::ToTheEnd),
                Some(ended) => return Err(self.trouble(&format!("exited unexpectedly: {ended:?}"))),
                None if target.is_some_and(|target| rows >= target) => return Ok(Came::ToTheTarget),
                None if since.elapsed() > STUCK => {
                    return Err(self.trouble(&format!("wrote nothing for {} s", STUCK.as_secs())));
                }
                None => std::thread::sleep(PAUSE),
            }
        }
    }

    fn trouble(&self, what: &str) -> Failed {
        let name = if self.shows_duplicates { "the naive consumer" } else { "oncesink run" };
        Failed::refused(format!("{name} {what}; see {LOG} for its output"))
    }
}

/// Suspends the child and returns whether it is inside a transaction. If `must` is set, retries until it is
/// or the time is up. The child is left suspended.
fn aim(child: &mut Child, look: &mut Look, must: bool) -> bool {
    let began = Instant::now();
    loop {
        if !child.freeze() {
            return false;
        }
        let inside = look.is_locked();
        if inside || !must || began.elapsed() > AIM_MAX {
            return inside;
        }
        child.thaw();
        std::thread::sleep(AIM_PAUSE);
    }
}
