//! The controls: programs of the usual kind on the same records or events, with tables or a topic of their own. What is done to instances of the command is done to them, and they must fail, or
//! the damage was none.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use oncesink_test_support::control::{self, Arguments};
use oncesink_test_support::database::Database;
use oncesink_test_support::events::{numbers, usual};
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::{Launch, Line, Process, program};
use tokio::task::JoinHandle;

use crate::arena::{PATIENCE, Server, TOPIC, tables};
use crate::run::{Direction, Mode, Run};
use crate::{crew, database};

/// Shorter than the command's, so that whoever freezes an instance long enough has frozen these for long enough.
const SESSION_MS: u64 = 3_000;
/// They write in small steps with pauses: so they are in the midst of what they have fetched nearly whenever something is done to them, and seldom in a transaction, whose locks
/// would keep the next owner away.
const ROWS: usize = 20;
const SPREAD_MS: u64 = 2_000;
/// They are frozen at the beginning of so many rows, which come with every burst of the producers: enough for the next owner to get to those that are left.
const WORTH_FREEZING: usize = 10 * ROWS;
const FREEZE_WITHIN: Duration = Duration::from_secs(15);
const OVERTAKEN_WITHIN: Duration = Duration::from_secs(30);
/// Of one that writes to Kafka: between publishing and noting it, and how long a kill waits for that.
const PAUSE_MS: u64 = 500;
const KILL_WITHIN: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Names by which they have their partitions back at once.
const NAMES: [&str; 2] = ["a", "b"];

/// One control program.
struct Rival {
    kind: &'static str,
    /// Of its processes, which are their `client.id` too.
    names: &'static [&'static str],
    launch: Box<dyn Fn(&str) -> Launch + Send + Sync>,
    /// None where it writes to Kafka.
    database: Option<Database>,
    processes: Mutex<Vec<Process>>,
    /// What the last one said that ended.
    last_words: Mutex<String>,
    /// Counts the rows of the partitions that a frozen one had, and how many there were when it was frozen.
    frozen: Mutex<(String, i64)>,
}

/// All of them.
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
    /// What the last of its processes said that ended.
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
        let (url, _) = server.place(kind, run.direction).await;
        let database = Database::connect(&url).await;
        database.execute(&database::dialect(run.target).expect("a database").table(TOPIC, run.mode)).await;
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
        let (url, admin) = server.place("plain", run.direction).await;
        let database = tables(run, &admin).await;
        let file = format!(
            "[kafka]\nbrokers = \"{brokers}\"\nclient.id = \"a\"\ngroup.instance.id = \"a\"\n[http]\nlisten = \"127.0.0.1:0\"\n\
             {}[sinks.orders.batch]\nlinger = \"1 s\"\n",
            crew::work(run, "plain", &format!("kind = \"{}\", url = \"{url}\"", run.target))
        );
        let command = move |verb| {
            Launch::new(program()).file("oncesink.toml", &file).args(["--config", "oncesink.toml", verb])
        };
        let (code, lines) = command("migrate").run(PATIENCE).await;
        assert_eq!(code, 0, "migrate: {lines:#?}");
        Self::start("without dedupe", &["a"], database, move |_| command("run"))
    }

    /// One that writes to Kafka.
    fn usual(kind: &'static str, brokers: &str, source: &str) -> Arc<Self> {
        let arguments =
            usual::Arguments { brokers: brokers.to_owned(), source: source.to_owned(), pause: PAUSE_MS };
        Self::start(kind, &[usual::CLIENT], None, move |_| arguments.launch())
    }

    fn with<T>(&self, place: usize, what: impl FnOnce(&Process) -> T) -> T {
        what(&self.processes()[place % self.names.len()])
    }

    /// Waits until a process says that it is at so many records. One that has just been started, or has no partition, gets nothing: then it is hit as it is.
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

    /// All that it has written, and how much of that for the first time.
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

    /// What this query counts; 0 while the database does not answer.
    async fn rows(&self, query: &str) -> i64 {
        self.integers(query).await.first().copied().unwrap_or(0)
    }

    async fn integers(&self, query: &str) -> Vec<i64> {
        let Some(database) = &self.database else { return Vec::new() };
        database.try_table::<1>(query).await.unwrap_or_default().into_flattened()
    }

    /// Starts again whoever has ended: of a kill, or of an error of the database.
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
    /// Starts all; `url` is the command's place.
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

    /// Does something to one process of each.
    pub(crate) fn each(&self, place: usize, what: impl Fn(&Process)) {
        for rival in &self.all {
            rival.with(place, &what);
        }
    }

    /// The same to every process of each.
    pub(crate) fn all(&self, what: impl Fn(&Process)) {
        (0..NAMES.len()).for_each(|place| self.each(place, &what));
    }

    /// The `client.id` of those at a place.
    pub(crate) fn client(&self, place: usize) -> &'static str {
        let names = self.all[0].names;
        names[place % names.len()]
    }

    /// Kills one process of each.
    pub(crate) async fn kill(&self, place: usize) {
        for rival in &self.all {
            if rival.database.is_none() {
                rival.at_work(place, 1, KILL_WITHIN).await;
            }
            rival.with(place, Process::kill9);
        }
    }

    /// Those that a freeze can harm: they have a process to take over.
    fn pairs(&self) -> impl Iterator<Item = &Arc<Rival>> {
        self.all.iter().filter(|rival| rival.names.len() > 1)
    }

    /// Freezes one process of each pair that has just begun to write much that it had fetched. One that writes to Kafka has nobody to take over,
    /// and is killed and replaced instead.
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
            let had = format!("SELECT partition_id FROM kafka_offsets WHERE owner = 'control/{pid}'");
            let had = rival.integers(&had).await;
            // None is called -1: a list must not be empty.
            let had: String = had.iter().map(|partition| format!(", {partition}")).collect();
            let rows = format!("SELECT count(*) FROM {TOPIC} WHERE partition_id IN (-1{had})");
            let before = rival.rows(&rows).await;
            *rival.frozen.lock().expect("the controls' lock") = (rows, before);
        }
    }

    /// Waits until others have written much of what frozen ones had fetched.
    pub(crate) async fn overtaken(&self) {
        let begin = Instant::now();
        for rival in self.pairs() {
            let (rows, before) = rival.frozen.lock().expect("the controls' lock").clone();
            // It may have had no partition, or nobody beside it, or no database: then it wakes up as it is.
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

    /// Ends them and counts their rows.
    pub(crate) async fn end(&mut self, kafka: &Kafka) -> Vec<Account> {
        for task in self.tending.drain(..) {
            task.abort();
            // Cancelled, or it would start them again.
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
