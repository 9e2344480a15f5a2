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

use crate::arena::{TOPIC, tables};
use crate::run::{Direction, Mode, Run};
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
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The controls are static members, so they get their partitions back at once.
const NAMES: [&str; 2] = ["a", "b"];

/// One control program.
struct Rival {
    kind: &'static str,
    /// The names of its processes, which are also their `client.id`.
    names: &'static [&'static str],
    launch: Box<dyn Fn(&str) -> Launch + Send + Sync>,
    /// This is `None` for a control that writes to Kafka.
    database: Option<Database>,
    processes: Mutex<Vec<Process>>,
    /// The output of the last process that exited.
    last_words: Mutex<String>,
    /// A query that counts the rows of a frozen process's partitions, and its result at the time of the
    /// freeze.
    frozen: Mutex<(String, i64)>,
}

/// All controls of a run.
pub(crate) struct Rivals {
    all: Vec<Arc<Rival>>,
    tending: Vec<JoinHandle<()>>,
}

/// What a control wrote.
#[derive(Debug, Clone)]
pub(crate) struct Account {
    pub(crate) kind: &'static str,
    pub(crate) rows: i64,
    pub(crate) doubled: i64,
    /// The output of the last process that exited.
    pub(crate) last_words: String,
}

impl Rival {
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
            last_words: Mutex::default(),
            frozen: Mutex::default(),
        })
    }

    /// A consumer that writes rows.
    async fn consumer(kind: &'static str, run: Run, brokers: &str, server: &Server) -> Arc<Self> {
        let url = server.create(kind, false).await.ordinary;
        let database = Database::connect(&url).await;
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

    /// The command itself, without `dedupe`.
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

    /// A control that writes to Kafka.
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
    async fn at_work(&self, place: usize, least: usize, within: Duration) {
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
            let [rows, once] = database::CONTROL;
            return [database.integers(rows).await[0], database.integers(once).await[0]];
        }
        let read = kafka.read_committed(usual::TOPIC).await;
        let once: HashSet<_> = read.iter().map(|read| numbers(read.value_text())).collect();
        [read.len() as i64, once.len() as i64]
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
    async fn tend(self: Arc<Self>) {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            for (process, name) in self.processes().iter_mut().zip(self.names) {
                if !process.is_running() {
                    let ended = std::mem::replace(process, (self.launch)(name).start());
                    *self.last_words.lock().expect("the controls' lock") = ended.text();
                }
            }
        }
    }
}

impl Rivals {
    /// Starts the controls. `url` is that of the command's database.
    pub(crate) async fn start(run: Run, brokers: &str, server: &Server, url: &str) -> Self {
        let all = match run.direction {
            Direction::Sink => vec![
                Rival::consumer("naive", run, brokers, server).await,
                Rival::consumer("unfenced", run, brokers, server).await,
            ],
            Direction::Inbox => vec![Rival::plain_sink(run, brokers, server).await],
            Direction::Outbox => vec![Rival::usual("usual relay", brokers, url)],
            Direction::Kafka => vec![Rival::usual("without transactions", brokers, TOPIC)],
        };
        let tending = all.iter().map(|rival| tokio::spawn(Arc::clone(rival).tend())).collect();
        Self { all, tending }
    }

    /// Applies an action to one process of each control.
    pub(crate) fn each(&self, place: usize, what: impl Fn(&Process)) {
        for rival in &self.all {
            rival.with(place, &what);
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
        for rival in &self.all {
            if rival.database.is_none() {
                rival.at_work(place, 1, KILL_WITHIN).await;
            }
            rival.with(place, Process::kill9);
        }
    }

    /// Returns the controls that a freeze can harm, because they have a second process that takes over.
    fn pairs(&self) -> impl Iterator<Item = &Arc<Rival>> {
        self.all.iter().filter(|rival| rival.names.len() > 1)
    }

    /// Freezes one process of each pair as it starts writing a large fetch. A control that writes to Kafka
    /// has a single process, which is killed instead.
    pub(crate) async fn freeze(&self, place: usize) {
        if self.all.iter().all(|rival| rival.database.is_none()) {
            return self.kill(place).await;
        }
        for rival in self.pairs() {
            rival.at_work(place, WORTH_FREEZING, FREEZE_WITHIN).await;
            let pid = rival.with(place, |process| {
                process.freeze();
                process.pid()
            });
            let had = rival.integers(&sql::owned_by(TOPIC, pid)).await;
            // The -1 below keeps the list from being empty.
            let had: String = had.iter().map(|partition| format!(", {partition}")).collect();
            let rows = format!("SELECT count(*) FROM {TOPIC} WHERE partition_id IN (-1{had})");
            let before = rival.rows(&rows).await;
            *rival.frozen.lock().expect("the controls' lock") = (rows, before);
        }
    }

    /// Waits until the new owners have written many of the records that the frozen processes had fetched.
    pub(crate) async fn overtaken(&self) {
        let begin = Instant::now();
        for rival in self.pairs() {
            let (rows, before) = rival.frozen.lock().expect("the controls' lock").clone();
            // The wait is limited, because there may be no partition, no successor or no database.
            while rival.rows(&rows).await < before + WORTH_FREEZING as i64
                && begin.elapsed() < OVERTAKEN_WITHIN
            {
                tokio::time::sleep(LOOK_EVERY).await;
            }
        }
    }

    /// Returns the name of a control that a freeze can harm, and that has not written a row twice yet.
    pub(crate) async fn without_duplicate_rows(&self) -> Option<&'static str> {
        let [all, distinct] = database::CONTROL;
        // The controls are still writing, so both counts must come from one statement.
        let duplicates = format!("SELECT ({all}) - ({distinct})");
        for rival in self.pairs() {
            if rival.rows(&duplicates).await == 0 {
                return Some(rival.kind);
            }
        }
        None
    }

    /// Stops the controls and counts their rows.
    pub(crate) async fn end(&mut self, kafka: &Kafka) -> Vec<Account> {
        for task in self.tending.drain(..) {
            task.abort();
            // The task must have ended, or it would restart the processes.
            let _ = task.await;
        }
        let mut accounts = Vec::new();
        for rival in &self.all {
            rival.processes().clear();
            let [rows, once] = rival.written(kafka).await;
            let last_words = rival.last_words.lock().expect("the controls' lock").clone();
            accounts.push(Account { kind: rival.kind, rows, doubled: rows - once, last_words });
        }
        accounts
    }
}
