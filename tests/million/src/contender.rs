//! Who writes the rows: the command, or one of the controls; each with its own tables and group, on the same topic.

use std::fmt;
use std::time::Duration;

use oncesink_test_support::control;
use oncesink_test_support::database::Database;
use oncesink_test_support::process::{Launch, Process, program};

use crate::accounts::Accounts;
use crate::database::{Dialect, Server, dialect_of};
use crate::orders::{Mode, Orders, TOPIC};

/// How long a dead or frozen member keeps its partitions: short, yet longer than a busy machine delays a heartbeat.
pub(crate) const SESSION: Duration = Duration::from_secs(3);
/// Rows of one transaction, of every contender: more than the 200 from which the command takes COPY.
pub(crate) const ROWS: usize = 250;

/// Lets the command fetch some thousands of orders ahead for each writer. With tens of thousands a partition that is taken over would wait behind those of the
/// others for longer than anybody wants to look at, since the rows are held up.
const MEMORY: &str = "18MB";
/// As many as an instance has partitions while another one is frozen.
const WRITERS: usize = 3;

/// What all contenders share.
pub(crate) struct Arena {
    pub(crate) kafka: String,
    pub(crate) server: Server,
    pub(crate) orders: Orders,
    pub(crate) mode: Mode,
}

/// The programs that contend.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Rows first, then the offsets to Kafka.
    Naive,
    /// The offset in the rows' transaction, by an unconditional upsert.
    Unfenced,
    /// The command.
    Oncesink,
}

impl Kind {
    /// An instance of the control of this kind.
    pub(crate) fn control(
        self,
        mode: Mode,
        brokers: &str,
        url: &str,
        instance: &str,
        session: Duration,
    ) -> Launch {
        let arguments = control::Arguments {
            kind: self.to_string(),
            brokers: brokers.to_owned(),
            url: url.to_owned(),
            upsert: mode == Mode::Upsert,
            session: session.as_millis() as u64,
            instance: instance.to_owned(),
            rows: ROWS,
            spread: 0,
        };
        arguments.launch().args((mode == Mode::Add).then_some("--sums"))
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Naive => "naive",
            Self::Unfenced => "unfenced",
            Self::Oncesink => "oncesink",
        })
    }
}

/// One contender with its tables.
pub(crate) struct Contender {
    pub(crate) kind: Kind,
    pub(crate) orders: Orders,
    pub(crate) database: Database,
    pub(crate) url: String,
    kafka: String,
    mode: Mode,
}

impl Contender {
    /// Makes the tables.
    pub(crate) async fn new(arena: &Arena, kind: Kind) -> Self {
        let url = arena.server.place(kind).await;
        let database = Database::connect(&url).await;
        let contender =
            Self { kind, orders: arena.orders, database, url, kafka: arena.kafka.clone(), mode: arena.mode };
        let dialect = contender.dialect();
        contender.execute((dialect.tables)(arena.mode)).await;
        contender.execute(dialect.throttle).await;
        if kind == Kind::Oncesink {
            let (code, lines) =
                contender.command("", &contender.url, "migrate").run(Duration::from_secs(60)).await;
            assert_eq!(code, 0, "migrate: {lines:#?}");
        } else {
            contender.execute(control::OFFSETS).await;
        }
        contender
    }

    pub(crate) fn dialect(&self) -> &'static Dialect {
        dialect_of(&self.database)
    }

    pub(crate) async fn execute(&self, sql: &str) {
        self.database.execute(sql).await;
    }

    pub(crate) async fn integers(&self, sql: &str) -> Vec<i64> {
        self.database.integers(sql).await
    }

    /// One integer.
    pub(crate) async fn integer(&self, sql: &str) -> i64 {
        self.integers(sql).await.first().copied().unwrap_or(0)
    }

    /// Starts an instance, with a `group.instance.id` unless that is empty.
    pub(crate) fn start(&self, instance: &str, url: &str) -> Process {
        match self.kind {
            Kind::Oncesink => self.command(instance, url, "run").start(),
            _ => self.kind.control(self.mode, &self.kafka, url, instance, SESSION).start(),
        }
    }

    fn command(&self, instance: &str, url: &str, verb: &str) -> Launch {
        let named =
            if instance.is_empty() { String::new() } else { format!("group.instance.id = \"{instance}\"\n") };
        let file = format!(
            "[kafka]\nbrokers = \"{}\"\nsession.timeout.ms = {}\n{named}\n[http]\nlisten = \"127.0.0.1:0\"\n\n\
             [sinks.orders]\ntopics = [\"{TOPIC}\"]\ngroup = \"million\"\nmemory = \"{MEMORY}\"\nwriters = {WRITERS}\nbatch = {{ rows = {ROWS} }}\n\
             target = {{ kind = \"{}\", url = \"{url}\" }}\n{}",
            self.kafka,
            SESSION.as_millis(),
            self.dialect().kind,
            self.mode.keys()
        );
        let file = match self.orders.with_bad() {
            true => file
                .replace("group = \"million\"\n", "group = \"million\"\non_bad_record = \"dead-letter\"\n"),
            false => file,
        };
        let launch = Launch::new(program()).file("oncesink.toml", &file).env("RUST_LOG", "info");
        launch.args(["--config", "oncesink.toml", verb])
    }

    /// Orders that were written more than once so far.
    pub(crate) async fn doubled(&self) -> i64 {
        match self.mode {
            Mode::Add => Accounts::read(&self.database).await.doubled(self.orders),
            _ => self.integer(self.dialect().doubled).await,
        }
    }

    /// Partitions that an instance with this pid was given last.
    pub(crate) async fn owned_by(&self, pid: u32) -> Vec<i64> {
        self.integers(&(self.dialect().owned_by)(pid)).await
    }

    /// Whether the successors of a frozen owner wait for the rows of its open transaction: where rows have a key, a control does, since nothing fences the old
    /// session; what it does once that is woken up shows the harm all the same.
    pub(crate) async fn wait_for_frozen_rows(&self) -> bool {
        if self.mode == Mode::Insert || self.kind == Kind::Oncesink {
            return false;
        }
        // InnoDB's list is renewed only when nobody has asked for it for a tenth of a second.
        tokio::time::sleep(Duration::from_millis(150)).await;
        self.integer(self.dialect().waiting).await > 0
    }

    /// The next place in every partition, by the rows that are there.
    pub(crate) async fn written(&self) -> Vec<i64> {
        self.integers(self.dialect().written).await
    }
}
