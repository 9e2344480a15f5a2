//! The instances of the command, each behind a proxy of its own where its database has one.

use std::cell::Cell;
use std::time::Duration;

use oncesink_test_support::disk::Disk;
use oncesink_test_support::kafka::Snare;
use oncesink_test_support::postgres::{address, with_address};
use oncesink_test_support::process::{Launch, Process, program};
use oncesink_test_support::proxy::Proxy;
use oncesink_test_support::scrape::Http;

use crate::arena::{COPY, SECOND, TOPIC};
use crate::fault::Missed;
use crate::outbox;
use crate::run::{Direction, Mode, Protocol, Run, Target};

/// How long a dead or frozen member keeps its partitions: short, yet longer than a busy machine delays a heartbeat. The brokers' own for KIP-848 is the same.
pub(crate) const SESSION: Duration = Duration::from_secs(6);
/// Of a sink.
pub(crate) const GROUP: &str = "torture";
const PATIENCE: Duration = Duration::from_secs(60);

/// One instance.
pub(crate) struct Instance {
    /// Its `group.instance.id`; empty for a member that the group forgets when it leaves.
    pub(crate) name: &'static str,
    /// Its `client.id`, by which the network to the brokers knows it. It stays when the process is replaced.
    pub(crate) client: String,
    pub(crate) process: Process,
    /// Between it and its database; none before a file. It stays when the process is replaced.
    pub(crate) proxy: Option<Proxy>,
    /// Its request to a broker that is held up.
    pub(crate) held: Cell<Option<Snare>>,
}

/// All instances.
pub(crate) struct Crew {
    run: Run,
    brokers: String,
    url: String,
    /// Of whoever writes the files himself.
    disk: Option<String>,
    /// One more server in the URL of whoever is started from now on.
    pub(crate) second_host: Option<String>,
    /// `durability = "asynchronous"` for the same.
    pub(crate) is_asynchronous: bool,
    pub(crate) running: Vec<Instance>,
    gone: Vec<(&'static str, Process)>,
    started: usize,
}

impl Crew {
    pub(crate) fn new(run: Run, brokers: &str, url: &str, disk: &Disk) -> Self {
        Self {
            run,
            brokers: brokers.to_owned(),
            url: url.to_owned(),
            disk: (run.target == Target::Sqlite).then(|| disk.library().display().to_string()),
            second_host: None,
            is_asynchronous: false,
            running: Vec::new(),
            gone: Vec::new(),
            started: 0,
        }
    }

    /// The names of those that run when nothing is being done to them. The last one bears none: a member of another kind.
    pub(crate) fn names(&self) -> &'static [&'static str] {
        match (self.run.target, self.run.protocol) {
            (Target::Sqlite, _) => &["a"],
            (_, Protocol::Cooperative) => &["a", "b", ""],
            // Nobody who was killed comes back under its name before its session has ended.
            (_, Protocol::Consumer) => &["a", "", ""],
        }
    }

    /// The command with a verb.
    pub(crate) fn command(&self, name: &str, url: &str, verb: &str) -> Launch {
        let named = if name.is_empty() { String::new() } else { format!("group.instance.id = \"{name}\"\n") };
        let protocol = match self.run.protocol {
            Protocol::Cooperative => format!("session.timeout.ms = {}", SESSION.as_millis()),
            Protocol::Consumer => "group.protocol = \"consumer\"".to_owned(),
        };
        let url = match &self.second_host {
            Some(host) => with_address(url, &format!("{},{host}", address(url))),
            None => url.to_owned(),
        };
        let durability = if self.is_asynchronous { ", durability = \"asynchronous\"" } else { "" };
        let file = format!(
            "[kafka]\nbrokers = \"{}\"\nclient.id = \"${{env:CLIENT}}\"\ntopic.metadata.refresh.interval.ms = 2000\n{protocol}\n{named}\n[http]\nlisten = \"127.0.0.1:0\"\n\n\
             {}",
            self.brokers,
            work(self.run, GROUP, &format!("kind = \"{}\", url = \"{url}\"{durability}", self.run.target)),
        );
        let mut launch = Launch::new(program()).file("oncesink.toml", &file).env("RUST_LOG", "info");
        if let Some(disk) = &self.disk {
            launch = launch.env("LD_PRELOAD", disk);
        }
        launch.env("CLIENT", "operator").args(["--config", "oncesink.toml", verb])
    }

    /// Starts one more; gives its place.
    pub(crate) fn start(&mut self, name: &'static str) -> usize {
        let proxy =
            matches!(self.run.target, Target::Postgres | Target::Mysql).then(|| Proxy::start(&self.url));
        self.started += 1;
        let client = format!("instance-{}", self.started);
        let process = self.run(name, &client, proxy.as_ref()).start();
        self.running.push(Instance { name, client, process, proxy, held: Cell::default() });
        self.running.len() - 1
    }

    fn run(&self, name: &str, client: &str, proxy: Option<&Proxy>) -> Launch {
        let url = proxy.map_or(&*self.url, |proxy| proxy.url());
        self.command(name, url, "run").env("CLIENT", client)
    }

    /// Starts the process of this place anew, by its name and proxy; the old one has ended or is about to.
    pub(crate) fn restart(&mut self, place: usize) {
        self.restart_as(place, |launch| launch);
    }

    /// The same with something added to its surroundings.
    pub(crate) fn restart_as(&mut self, place: usize, dress: impl FnOnce(Launch) -> Launch) {
        let Instance { name, client, proxy, .. } = &self.running[place];
        let (name, process) = (*name, dress(self.run(name, client, proxy.as_ref())).start());
        let old = std::mem::replace(&mut self.running[place].process, process);
        self.gone.push((name, old));
    }

    /// Ends all of them and starts them again.
    pub(crate) async fn restart_all(&mut self) -> Result<(), Missed> {
        for place in 0..self.running.len() {
            self.ends_well(place).await?;
        }
        (0..self.running.len()).for_each(|place| self.restart(place));
        Ok(())
    }

    /// Those of all instances.
    pub(crate) fn proxies(&self) -> impl Iterator<Item = &Proxy> {
        self.running.iter().filter_map(|instance| instance.proxy.as_ref())
    }

    /// Takes a place away whose process has ended.
    pub(crate) fn dismiss(&mut self, place: usize) {
        let Instance { name, process, .. } = self.running.remove(place);
        self.gone.push((name, process));
    }

    /// Asks an instance to end, and waits for it.
    pub(crate) async fn ends_well(&self, place: usize) -> Result<(), Missed> {
        let process = &self.running[place].process;
        process.terminate();
        match process.wait_exit(PATIENCE).await {
            0 => Ok(()),
            code => Err(Missed(format!("an instance that was asked to end did so with {code}"))),
        }
    }

    /// Attempts that failed with this class of errors, as the instances count them that run now.
    pub(crate) async fn retries(&self, class: &str) -> f64 {
        let mut sum = 0.0;
        for instance in self.running.iter().filter(|instance| instance.process.is_running()) {
            let scrape = async { Http::of(&instance.process).await.scrape().await };
            // One that is frozen has taken the connection and says nothing.
            if let Ok(scrape) = tokio::time::timeout(Duration::from_secs(2), scrape).await {
                sum += scrape.sum("oncesink_retries_total", &[("class", class)]);
            }
        }
        sum
    }

    /// Lines with these words, of the instances that run now.
    pub(crate) fn said(&self, words: &str) -> usize {
        let lines = self.running.iter().flat_map(|instance| instance.process.lines());
        lines.filter(|line| line.text.contains(words)).count()
    }

    /// Name, pid and lines of all instances so far.
    pub(crate) fn logs(&self) -> impl Iterator<Item = (String, String)> {
        let running = self.running.iter().map(|instance| (instance.name, &instance.process));
        let gone = self.gone.iter().map(|(name, process)| (*name, process));
        gone.chain(running)
            .map(|(name, process)| (format!("instance-{name}{}", process.pid()), process.text()))
    }
}

/// The section of the sink or the relay; `database` holds the keys that say where that is.
pub(crate) fn work(run: Run, group: &str, database: &str) -> String {
    let mode = match run.mode {
        Mode::Insert => "",
        Mode::Upsert => {
            "mode = \"upsert\"\nkey = [\"partition_id\", \"seq\"]\nkey_from = \"value\"\ndelete = \"none\"\n"
        }
    };
    let sink = format!(
        "[sinks.orders]\ntopics = [\"{TOPIC}\", \"{SECOND}\"]\ngroup = \"{group}\"\ntimeout = \"10 s\"\n"
    );
    let tables =
        format!("target = {{ {database} }}\n\n[sinks.orders.table]\n{mode}columns.place = \"offset\"\n");
    match run.direction {
        Direction::Sink => sink + &tables,
        Direction::Inbox => format!("{sink}dedupe = \"key\"\ndedupe_for = \"7 days\"\n{tables}"),
        // A commit is dear to the brokers.
        Direction::Kafka => format!(
            "{sink}batch.linger = \"500 ms\"\ntarget = {{ kind = \"kafka\", topic = \"${{topic}}{COPY}\" }}\n"
        ),
        Direction::Outbox => format!(
            "[relays.orders]\noutbox = \"{}\"\nsource = {{ {database} }}\ntopic = \"${{aggregate_type}}.events\"\n\
             timeout = \"10 s\"\nbatch = {{ rows = 500, linger = \"200 ms\" }}\n",
            outbox::TABLE
        ),
    }
}
