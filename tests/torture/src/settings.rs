//! The configuration of the instances of the command. Each has its own proxy if the database is a server.

use std::time::Duration;

use oncesink_test_support::disk::Disk;
use oncesink_test_support::driver::{Launcher, oncesink, sql};
use oncesink_test_support::postgres::{address, with_address};
use oncesink_test_support::process::Launch;
use oncesink_test_support::proxy::Proxy;

use crate::outbox;
use crate::run::{Direction, Mode, Protocol, Run, Target};
use crate::testbed::{COPY, SECOND, TOPIC};

/// How long a dead or frozen member keeps its partitions. It is short, but longer than a busy machine delays a
/// heartbeat. The brokers use the same timeout for KIP-848.
pub(crate) const SESSION: Duration = Duration::from_secs(6);
/// The consumer group of the sink.
pub(crate) const GROUP: &str = "torture";
/// The number of writers in each process, if the target is a database server.
const WRITERS: u32 = 4;

/// The settings with which the next process starts.
pub(crate) struct Settings {
    run: Run,
    brokers: String,
    url: String,
    /// The library that simulates a full disk, if the command writes the database files itself.
    disk_library: Option<String>,
    /// Another server to list in the URL.
    pub(crate) second_host: Option<String>,
    /// Whether to set `durability = "asynchronous"`.
    pub(crate) is_asynchronous: bool,
}

impl Settings {
    pub(crate) fn new(run: Run, brokers: &str, url: &str, disk: &Disk) -> Self {
        Self {
            run,
            brokers: brokers.to_owned(),
            url: url.to_owned(),
            disk_library: (run.target == Target::Sqlite).then(|| disk.library().display().to_string()),
            second_host: None,
            is_asynchronous: false,
        }
    }

    /// Returns the names of the instances that run between faults. An empty name is a dynamic member.
    pub(crate) fn names(&self) -> &'static [&'static str] {
        match (self.run.target, self.run.protocol) {
            (Target::Sqlite, _) => &["a"],
            (_, Protocol::Cooperative) => &["a", "b", ""],
            // With this protocol, a killed static member cannot rejoin until its session has expired.
            (_, Protocol::Consumer) => &["a", "", ""],
        }
    }

    /// Prepares an operator's command, without a subcommand.
    pub(crate) fn operator(&self, url: &str) -> Launch {
        self.command("", "operator", url)
    }

    fn command(&self, name: &str, client: &str, url: &str) -> Launch {
        let protocol = protocol_options(self.run.protocol);
        let kafka = format!("client.id = {client:?}\ntopic.metadata.refresh.interval.ms = 2000\n{protocol}");

        let url = match &self.second_host {
            Some(host) => with_address(url, &format!("{},{host}", address(url))),
            None => url.to_owned(),
        };
        let durability = if self.is_asynchronous { ", durability = 'asynchronous'" } else { "" };
        let database = format!("kind = '{}', url = {url:?}{durability}", self.run.target);

        let launch = oncesink(&self.brokers, name, &kafka, &section(self.run, GROUP, &database));
        match &self.disk_library {
            Some(library) => launch.env("LD_PRELOAD", library),
            None => launch,
        }
    }
}

impl Launcher for Settings {
    fn launch(&self, name: &str, client: &str, proxy: Option<&Proxy>) -> Launch {
        self.command(name, client, proxy.map_or(&self.url, Proxy::url)).arg("run")
    }

    fn new_proxy(&self) -> Option<Proxy> {
        self.run.has_database_server().then(|| Proxy::start(&self.url))
    }
}

/// Returns the Kafka options that select a group protocol.
pub(crate) fn protocol_options(protocol: Protocol) -> String {
    match protocol {
        Protocol::Cooperative => format!("session.timeout.ms = {}", SESSION.as_millis()),
        Protocol::Consumer => "group.protocol = 'consumer'".to_owned(),
    }
}

/// Returns the section of the sink or the relay. `database` holds the options of its target or source.
pub(crate) fn section(run: Run, group: &str, database: &str) -> String {
    let mut sink =
        format!("[sinks.orders]\ntopics = [{TOPIC:?}, {SECOND:?}]\ngroup = {group:?}\ntimeout = '10 s'\n");
    if run.has_database_server() {
        sink += &format!("writers = {WRITERS}\n");
    }
    if let Some(connections) = run.connections {
        sink += &format!("connections = {connections}\n");
    }

    let mode = if run.mode == Mode::Upsert { sql::UPSERT_OPTIONS } else { "" };
    let tables =
        format!("target = {{ {database} }}\n\n[sinks.orders.table]\n{mode}columns.place = 'offset'\n");
    match run.direction {
        Direction::Sink => sink + &tables,
        Direction::Inbox => format!("{sink}dedupe = 'key'\ndedupe_for = '7 days'\n{tables}"),
        // Batches linger, because a commit is expensive for the brokers.
        Direction::Kafka => {
            format!(
                "{sink}batch.linger = '500 ms'\ntarget = {{ kind = 'kafka', topic = '${{topic}}{COPY}' }}\n"
            )
        }
        Direction::Outbox => format!(
            "[relays.orders]
             outbox = {:?}
             source = {{ {database} }}
             topic = '${{aggregate_type}}.events'
             timeout = '10 s'
             batch = {{ rows = 500, linger = '200 ms' }}",
            outbox::TABLE
        ),
    }
}
