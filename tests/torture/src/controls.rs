//! The controls are conventional programs that write the same records to their own tables or topic. They
//! suffer the same faults as the command. Unless they write duplicates, the run proves nothing.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use oncesink_test_support::control::{self, Arguments};
use oncesink_test_support::database::Database;
use oncesink_test_support::driver::{Server, Urls, migrate, oncesink, sql};
use oncesink_test_support::events::{numbers, usual};
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::{Launch, Line, Process};
use tokio::task::JoinHandle;

use crate::run::{Direction, Mode, Run};
use crate::testbed::{TOPIC, tables};
use crate::{database, settings};

/// This is shorter than the command's session timeout, so every freeze also expires a control's session.
const SESSION_MS: u64 = 3_000;
/// The controls write small transactions with pauses. A fault then usually finds fetched records that are not
/// written yet, and rarely an open transaction whose locks would block the next owner.
const ROWS: usize = 20;
const SPREAD_MS: u64 = 2_000;
/// A control is frozen when it starts writing this many rows, which every burst of the producers supplies.
/// Enough of them then remain for the next owner to write too.
const WORTH_FREEZING: usize = 10 * ROWS;
const FREEZE_WITHIN: Duration = Duration::from_secs(15);
const OVERTAKEN_WITHIN: Duration = Duration::from_secs(30);
/// A control that writes to Kafka pauses this long before it records what it has published. A kill waits up
/// to `KILL_WITHIN` for that pause.
const PAUSE_MS: u64 = 500;
const KILL_WITHIN: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The controls are static members, so they get their partitions back at once.
const NAMES: [&str; 2] = ["a", "b"];

/// One control program.
struct Control {
    kind: &'static str,
    /// The names of its processes, which are also their `client.id`.
    names: &'static [&'static str],
    launch: Box<dyn Fn(&str) -> Launch + Send + Sync>,
    /// This is `None` for a control that writes to Kafka.
    database: Option<Database>,
    processes: Mutex<Vec<Process>>,
    /// The output of the last process that exited.
    last_output: Mutex<String>,
    /// A query that counts the rows of a frozen process's partitions, and its result at the time of the
    /// freeze.
    frozen: Mutex<(String, i64)>,
}

/// All controls of a run.
pub(crate) struct Controls {
    all: Vec<Arc<Control>>,
    restart_tasks: Vec<JoinHandle<()>>,
}

/// What a control wrote.
#[derive(Debug, Clone)]
pub(crate) struct ControlResult {
    pub(crate) kind: &'static str,
    pub(crate) rows: i64,
    pub(crate) doubled: i64,
    /// The output of the last process that exited.
    pub(crate) last_output: String,
}

impl Control {
    fn start(
        kind: &'static str,
        names: &'static [&'static str],
        database: Option<Database>,
        launch: impl Fn(&str) -> Launch + Send + Sync + 'static,
    ) -> Arc<Self> {
        let processes = Mutex::new(names.iter().map(|name| launch(name).start()).collect());
        Arc::new(Self {
            kind,
            names,
            launch: Box::new(launch),
            database,
            processes,
            last_output: Mutex::default(),
            frozen: Mutex::default(),
        })
    }

    /// Starts a conventional consumer that writes rows.
    async fn consumer(kind: &'static str, run: Run, brokers: &str, server: &Server) -> Arc<Self> {
        let url = server.create(kind, false).await.ordinary;
        let database = Database::connect(&url).await;
        // Otherwise, a control that is frozen during its commit would block the queries about it.
        if matches!(database, Database::Sqlite(_)) {
            database.execute("PRAGMA journal_mode = WAL").await;
        }
        database::dialect(run.target).expect("a database").create_table(&database, TOPIC, run.mode).await;
        database.execute(control::OFFSETS).await;

        let arguments = Arguments {
            kind: kind.to_owned(),
            brokers: brokers.to_owned(),
            url,
            upsert: run.mode == Mode::Upsert,
            session: SESSION_MS,
            instance: String::new(),
            rows: ROWS,
            spread: SPREAD_MS,
        };
        Self::start(kind, &NAMES, Some(database), move |name| {
            Arguments { instance: name.to_owned(), ..arguments.clone() }.launch()
        })
    }

    /// Starts the command itself, without `dedupe`.
    async fn plain_sink(run: Run, brokers: &str, server: &Server) -> Arc<Self> {
        let run = Run { direction: Direction::Sink, ..run };
        let Urls { ordinary: url, admin } = server.create("plain", false).await;
        let database = tables(run, &admin).await;
        let target = format!("kind = '{}', url = {url:?}", run.target);
        let section = settings::section(run, "plain", &target) + "[sinks.orders.batch]\nlinger = '1 s'";

        let brokers = brokers.to_owned();
        let command = move || oncesink(&brokers, "a", "client.id = 'a'", &section);
        migrate(command()).await;
        Self::start("without dedupe", &["a"], database, move |_| command().arg("run"))
    }

    /// Starts a control that writes to Kafka.
    fn usual(kind: &'static str, brokers: &str, source: &str) -> Arc<Self> {
        let arguments =
            usual::Arguments { brokers: brokers.to_owned(), source: source.to_owned(), pause: PAUSE_MS };
        Self::start(kind, &[usual::CLIENT], None, move |_| arguments.launch())
    }

    fn with<T>(&self, place: usize, what: impl FnOnce(&Process) -> T) -> T {
        what(&self.processes()[place % self.names.len()])
    }

    /// Waits until a process starts writing at least `least` records. It gives up after `within`, because the
    /// process may have no partitions.
    async fn wait_until_writing(&self, place: usize, least: usize, within: Duration) {
        let rows = |line: &Line| line.text.strip_prefix(control::WRITING)?.parse::<usize>().ok();
        let written = |process: &Process| {
            (process.pid(), process.lines().iter().filter_map(rows).filter(|rows| *rows >= least).count())
        };

        let (before, begin) = (self.with(place, written), Instant::now());
        while self.with(place, written) == before && begin.elapsed() < within {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Returns the number of rows or records, with and without duplicates.
    async fn written(&self, kafka: &Kafka) -> [i64; 2] {
        if let Some(database) = &self.database {
            let [rows, distinct] = database::CONTROL;
            return [database.integers(rows).await[0], database.integers(distinct).await[0]];
        }

        let read = kafka.read_committed(usual::TOPIC).await;
        let distinct: HashSet<_> = read.iter().map(|read| numbers(read.value_text())).collect();
        [read.len() as i64, distinct.len() as i64]
    }

    fn processes(&self) -> MutexGuard<'_, Vec<Process>> {
        self.processes.lock().expect("the controls' lock")
    }

    /// Returns the result of a count, or 0 while the database is unavailable.
    async fn rows(&self, query: &str) -> i64 {
        self.integers(query).await.first().copied().unwrap_or(0)
    }

    async fn integers(&self, query: &str) -> Vec<i64> {
        let Some(database) = &self.database else { return Vec::new() };
        database.try_table::<1>(query).await.unwrap_or_default().into_flattened()
    }

    /// Restarts each process that has exited after a kill or a database error.
    async fn restart_exited(self: Arc<Self>) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            for (process, name) in self.processes().iter_mut().zip(self.names) {
                if !process.is_running() {
                    let ended = std::mem::replace(process, (self.launch)(name).start());
                    *self.last_output.lock().expect("the controls' lock") = ended.text();
                }
            }
        }
    }
}

impl Controls {
    /// Starts the controls. `url` is that of the command's database.
    pub(crate) async fn start(run: Run, brokers: &str, server: &Server, url: &str) -> Self {
        let all = match run.direction {
            Direction::Sink => vec![
                Control::consumer("naive", run, brokers, server).await,
                Control::consumer("unfenced", run, brokers, server).await,
            ],
            Direction::Inbox => vec![Control::plain_sink(run, brokers, server).await],
            Direction::Outbox => vec![Control::usual("usual relay", brokers, url)],
            Direction::Kafka => vec![Control::usual("without transactions", brokers, TOPIC)],
        };
        let restart_tasks =
            all.iter().map(|program| tokio::spawn(Arc::clone(program).restart_exited())).collect();
        Self { all, restart_tasks }
    }

    /// Applies an action to one process of each control.
    pub(crate) fn each(&self, place: usize, what: impl Fn(&Process)) {
        for program in &self.all {
            program.with(place, &what);
        }
    }

    /// Applies an action to every process of each control.
    pub(crate) fn all(&self, what: impl Fn(&Process)) {
        (0..NAMES.len()).for_each(|place| self.each(place, &what));
    }

    /// Returns the `client.id` of the processes with this index.
    pub(crate) fn client(&self, place: usize) -> &'static str {
        let names = self.all[0].names;
        names[place % names.len()]
    }

    /// Kills one process of each control.
    pub(crate) async fn kill(&self, place: usize) {
        for program in &self.all {
            if program.database.is_none() {
                program.wait_until_writing(place, 1, KILL_WITHIN).await;
            }
            program.with(place, Process::kill9);
        }
    }

    /// Returns the controls that a freeze can harm, because they have a second process that takes over.
    fn pairs(&self) -> impl Iterator<Item = &Arc<Control>> {
        self.all.iter().filter(|program| program.names.len() > 1)
    }

    /// Freezes one process of each pair as it starts writing a large fetch. A control that writes to Kafka
    /// has a single process, which is killed instead.
    pub(crate) async fn freeze(&self, place: usize) {
        if self.all.iter().all(|program| program.database.is_none()) {
            return self.kill(place).await;
        }

        for program in self.pairs() {
            program.wait_until_writing(place, WORTH_FREEZING, FREEZE_WITHIN).await;
            let pid = program.with(place, |process| {
                process.freeze();
                process.pid()
            });

            let owned = program.integers(&sql::owned_by(TOPIC, pid)).await;
            // The -1 below keeps the list from being empty.
            let owned: String = owned.iter().map(|partition| format!(", {partition}")).collect();
            let rows = format!("SELECT count(*) FROM {TOPIC} WHERE partition_id IN (-1{owned})");
            let before = program.rows(&rows).await;
            *program.frozen.lock().expect("the controls' lock") = (rows, before);
        }
    }

    /// Waits until the new owners have written many of the records that the frozen processes had fetched.
    pub(crate) async fn wait_until_overtaken(&self) {
        let begin = Instant::now();
        for program in self.pairs() {
            let (rows, before) = program.frozen.lock().expect("the controls' lock").clone();
            // The wait is limited, because there may be no partition, no successor or no database.
            while program.rows(&rows).await < before + WORTH_FREEZING as i64
                && begin.elapsed() < OVERTAKEN_WITHIN
            {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Returns the name of a control that a freeze can harm, and that has not written a row twice yet.
    pub(crate) async fn without_duplicate_rows(&self) -> Option<&'static str> {
        let [all, distinct] = database::CONTROL;
        // The controls are still writing, so both counts must come from one statement.
        let duplicates = format!("SELECT ({all}) - ({distinct})");
        for program in self.pairs() {
            if program.rows(&duplicates).await == 0 {
                return Some(program.kind);
            }
        }
        None
    }

    /// Stops the controls and counts their rows.
    pub(crate) async fn end(&mut self, kafka: &Kafka) -> Vec<ControlResult> {
        for task in self.restart_tasks.drain(..) {
            task.abort();
            // The task must have ended, or it would restart the processes.
            let _ = task.await;
        }

        let mut results = Vec::new();
        for program in &self.all {
            program.processes().clear();
            let [rows, distinct] = program.written(kafka).await;
            let last_output = program.last_output.lock().expect("the controls' lock").clone();
            results.push(ControlResult { kind: program.kind, rows, doubled: rows - distinct, last_output });
        }
        results
    }
}
