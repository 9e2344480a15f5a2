//! Everything that a fault works with: the servers, the instances, the controls and the ledgers of records.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_test_support::SeededRandom;
use oncesink_test_support::database::{Database, Session};
use oncesink_test_support::disk::Disk;
use oncesink_test_support::driver::{self, InstanceGroup, Urls, sql};
pub(crate) use oncesink_test_support::driver::{STEP_TIMEOUT, Server};
use oncesink_test_support::events::usual;
use oncesink_test_support::kafka::{ApiKey, KafkaCluster, KafkaOptions};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::scrape::Http;
use oncesink_test_support::sqlite::File;

use crate::controls::Controls;
use crate::database::{self, Dialect, dialect};
use crate::fault::StepError;
use crate::ledger::Ledger;
use crate::outbox::{EVENTS, Outbox, RELAY_LEDGER};
use crate::positions::Positions;
use crate::run::{Direction, Run, Target};
use crate::settings::{GROUP, SESSION, Settings};
use crate::watch::StallWatcher;

/// The main topic, and the name of its table.
pub(crate) const TOPIC: &str = "orders";
const PARTITIONS: i32 = 6;
/// A small second topic, for faults that affect only one topic or table of a sink.
pub(crate) const SECOND: &str = "refunds";
const SECOND_PARTITIONS: i32 = 2;
/// The suffix in the name of a topic's copy.
pub(crate) const COPY: &str = ".copy";
/// The number of partitions in each topic that the command writes.
const OUTPUT_PARTITIONS: i32 = 3;
const PAUSE: Duration = Duration::from_millis(50);

/// These settings detect a deadlock within the command's lock timeout of one second, and leave room for
/// asynchronous commits in memory.
const POSTGRES: [(&str, &str); 2] = [("deadlock_timeout", "600ms"), ("wal_buffers", "16MB")];

/// Most production servers have a binary log, which changes how they commit and recover from a crash.
/// The last setting lets the ordinary accounts of the controls create their triggers.
const MYSQL: [(&str, &str); 3] =
    [("server-id", "1"), ("log-bin", "binlog"), ("log-bin-trust-function-creators", "ON")];

/// A snapshot of an instance's partitions and of all stored offsets.
#[derive(Default, Clone)]
pub(crate) struct InstanceSnapshot {
    place: usize,
    pub(crate) partitions: Vec<i64>,
    stored: Vec<i64>,
    /// The number of lines that the instance had logged.
    pub(crate) logged_lines: usize,
}

/// The state of a run.
pub(crate) struct Testbed {
    pub(crate) run: Run,
    pub(crate) instances: InstanceGroup<Settings>,
    pub(crate) controls: Controls,
    pub(crate) watch: StallWatcher,
    /// The ledger of [`TOPIC`]. With an outbox, [`RELAY_LEDGER`] replaces that topic everywhere, and
    /// [`SECOND`] has no partitions.
    pub(crate) ledger: Arc<Ledger>,
    /// The ledger of [`SECOND`].
    pub(crate) second: Arc<Ledger>,
    pub(crate) outbox: Option<Outbox>,
    positions: Positions,
    /// The administrator's connections, which bypass all proxies.
    database: Option<Database>,
    /// The administrator's URL.
    pub(crate) admin: String,
    pub(crate) server: Server,
    /// The disk that holds the rows.
    pub(crate) disk: Disk,
    pub(crate) kafka: KafkaCluster,
    /// The instance that overlapping faults hit. The snapshot is taken beforehand, because the database may
    /// be unavailable during the faults.
    pub(crate) overlap_target: Option<InstanceSnapshot>,
    begin: Instant,
}

async fn start_server(target: Target, disk: &Disk) -> Server {
    match target {
        Target::Postgres => Server::Postgres(PostgresServer::start_on(disk, &POSTGRES).await),
        Target::Mysql => Server::Mysql(MysqlServer::start_with(&MYSQL).await),
        Target::Sqlite => Server::Sqlite(File::new("torture")),
        Target::Kafka => Server::None,
    }
}

impl Testbed {
    /// Starts everything except the producers.
    pub(crate) async fn open(run: Run) -> Self {
        let disk = Disk::new(dialect(run.target).map_or("", |dialect| dialect.files));
        let (kafka, server) = tokio::join!(
            KafkaCluster::start(KafkaOptions::three().network()),
            start_server(run.target, &disk)
        );
        let [ledger, second] = topics(&kafka, run.direction).await;
        let Urls { ordinary: url, admin } =
            server.create("torture", run.direction == Direction::Outbox).await;
        let database = tables(run, &admin).await;

        // The producers and the observers connect directly, so network faults do not affect them.
        let brokers = kafka.network().bootstrap();
        let settings = Settings::new(run, &brokers, &url, &disk);
        driver::migrate(settings.operator(&url)).await;

        let positions = match database.as_ref().zip(dialect(run.target)) {
            Some((database, dialect)) => {
                database.execute(dialect.rewind_trigger).await;
                Positions::Table(database.clone())
            }
            None => Positions::Group(kafka.group_offsets(GROUP)),
        };
        let outbox = match run.direction {
            Direction::Outbox => Some(Outbox::start(&kafka, &admin).await),
            _ => None,
        };

        let controls = Controls::start(run, &brokers, &server, &admin).await;
        let names = settings.names();
        let instances = InstanceGroup::new(settings, names);
        let watch = StallWatcher::start(&kafka, &positions, &[&ledger, &second]);
        let begin = Instant::now();

        let testbed = Self {
            run,
            instances,
            controls,
            watch,
            ledger,
            second,
            outbox,
            positions,
            database,
            admin,
            server,
            disk,
            kafka,
            overlap_target: None,
            begin,
        };
        testbed.wait_until_all_owned().await.unwrap_or_else(|error| panic!("{error}"));
        Self { begin: Instant::now(), ..testbed }
    }

    pub(crate) fn database(&self) -> &Database {
        self.database.as_ref().expect("a direction with a database")
    }

    pub(crate) fn dialect(&self) -> &'static Dialect {
        dialect(self.run.target).expect("a direction with a database")
    }

    pub(crate) fn outbox(&self) -> &Outbox {
        self.outbox.as_ref().expect("a direction with an outbox")
    }

    /// Returns a text that occurs only in the statements that write or delete rows.
    pub(crate) fn writing(&self) -> &'static str {
        if self.outbox.is_some() { "DELETE " } else { self.dialect().writing }
    }

    /// Returns the time since the start of the run.
    pub(crate) fn elapsed(&self) -> Duration {
        self.begin.elapsed()
    }

    /// Prints a progress message.
    pub(crate) fn log(&self, text: &str) {
        eprintln!("{:6.1} s  {text}", self.elapsed().as_secs_f64());
    }

    /// Waits until a condition holds. After the deadline, it returns an error that includes `what`.
    pub(crate) async fn wait_until(
        &self,
        what: &str,
        holds: impl AsyncFn() -> bool,
    ) -> Result<(), StepError> {
        driver::until(what, PAUSE, holds).await
    }

    /// Returns how many attempts of the current processes have failed with this class of error.
    pub(crate) async fn retries(&self, class: &str) -> f64 {
        let mut sum = 0.0;
        for process in self.instances.processes().filter(|process| process.is_running()) {
            let scrape = async { Http::of(process).await.scrape().await };
            // A frozen process accepts the connection, but does not respond.
            if let Ok(scrape) = tokio::time::timeout(Duration::from_secs(2), scrape).await {
                sum += scrape.sum("oncesink_retries_total", &[("class", class)]);
            }
        }
        sum
    }

    /// Opens a session that acts as another user of the command's tables.
    pub(crate) async fn open_session(&self) -> Result<Session, StepError> {
        Session::open(&self.admin)
            .await
            .map_err(|error| StepError(format!("cannot open another session: {error}")))
    }

    /// Returns the ledgers of both topics.
    pub(crate) fn ledgers(&self) -> [Arc<Ledger>; 2] {
        [Arc::clone(&self.ledger), Arc::clone(&self.second)]
    }

    /// Returns the stored offsets of [`TOPIC`] by partition, or none while the database is unavailable.
    pub(crate) async fn stored(&self) -> Vec<i64> {
        self.stored_of(self.ledger.topic).await
    }

    /// Like [`Self::stored`], for any topic.
    pub(crate) async fn stored_of(&self, topic: &str) -> Vec<i64> {
        let ledger = if topic == SECOND { &self.second } else { &self.ledger };
        let rows = self.positions.of(ledger).await.unwrap_or_default();
        rows.into_iter().map(|[_, stored]| stored).collect()
    }

    /// Returns the partitions of [`TOPIC`] that an instance owns, or none while the database is unavailable.
    pub(crate) async fn owned(&self, place: usize) -> Vec<i64> {
        self.owned_of(self.ledger.topic, place).await
    }

    /// Reads the owner from the offset rows or, without a database, from the instance's metrics.
    async fn owned_of(&self, topic: &str, place: usize) -> Vec<i64> {
        let process = &self.instances.running[place].process;
        let Some(database) = &self.database else {
            let Some(scrape) = Http::try_scrape(process).await else { return Vec::new() };
            let labels = [("topic", topic), ("state", "running")];
            let running = scrape.of("oncesink_partition_state", &labels);
            return running.filter_map(|sample| sample.labels.get("partition")?.parse().ok()).collect();
        };
        let rows = database.try_table::<1>(&sql::owned_by(topic, process.pid())).await.unwrap_or_default();
        rows.into_iter().map(|[partition]| partition).collect()
    }

    /// Waits until an instance owns a partition of either topic. A relay may be on standby instead.
    pub(crate) async fn wait_for_assignment(&self, place: usize) -> Result<(), StepError> {
        if self.outbox.is_some() {
            self.wait_for_membership(place).await?;
            return self.wait_until_all_owned().await;
        }
        let some =
            async || !self.owned(place).await.is_empty() || !self.owned_of(SECOND, place).await.is_empty();
        self.wait_until("an instance has partitions", some).await
    }

    async fn wait_for_membership(&self, place: usize) -> Result<(), StepError> {
        let sent = |api| self.kafka.network().requests(&self.instances.running[place].client, api);
        let heartbeats = || sent(ApiKey::Heartbeat) + sent(ApiKey::ConsumerGroupHeartbeat);
        // The first heartbeat may belong to an expired membership.
        let wanted = heartbeats() + 2;
        self.wait_until("an instance is in the group", async || heartbeats() >= wanted).await
    }

    /// Returns a snapshot for an instance.
    pub(crate) async fn snapshot(&self, place: usize) -> InstanceSnapshot {
        if let Some(overlap_target) =
            self.overlap_target.as_ref().filter(|overlap_target| overlap_target.place == place)
        {
            return overlap_target.clone();
        }
        let logged_lines = self.instances.running[place].process.lines().len();
        InstanceSnapshot {
            place,
            partitions: self.owned(place).await,
            stored: self.stored().await,
            logged_lines,
        }
    }

    /// Waits until other instances make progress with the partitions of an unresponsive one.
    pub(crate) async fn wait_for_takeover(&self, before: &InstanceSnapshot) -> Result<(), StepError> {
        if self.run.target == Target::Sqlite {
            // There is no other instance. This one reports its expired session when it reaches the group
            // again.
            tokio::time::sleep(SESSION * 3 / 2).await;
            return Ok(());
        }
        if self.run.target == Target::Kafka {
            // The unresponsive instance cannot report its partitions.
            self.wait_until_all_owned_without(Some(before.place)).await?;
            return self.wait_until_all_advance().await.map(drop);
        }

        let taken_over = async || {
            let now = self.stored().await;
            let moved =
                |partition: &i64| now.get(*partition as usize) > before.stored.get(*partition as usize);
            before.partitions.iter().all(moved) && self.owned(before.place).await.is_empty()
        };
        self.wait_until("other instances advance the partitions of the unresponsive one", taken_over).await
    }

    /// Chooses an instance that owns a partition of [`TOPIC`]. Some may own only those of the second topic.
    pub(crate) async fn pick(&self, random: &mut SeededRandom) -> Result<usize, StepError> {
        if let Some(overlap_target) = &self.overlap_target {
            return Ok(overlap_target.place);
        }

        let first = random.index(self.instances.running.len());
        let begin = Instant::now();
        while begin.elapsed() < STEP_TIMEOUT {
            for place in
                (0..self.instances.running.len()).map(|step| (first + step) % self.instances.running.len())
            {
                if !self.owned(place).await.is_empty() {
                    return Ok(place);
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
        Err(StepError(format!("no instance has partitions of {}", self.ledger.topic)))
    }

    /// Waits until each partition belongs to a running instance.
    pub(crate) async fn wait_until_all_owned(&self) -> Result<(), StepError> {
        self.wait_until_all_owned_without(None).await
    }

    async fn wait_until_all_owned_without(&self, unresponsive: Option<usize>) -> Result<(), StepError> {
        let all = async || {
            let mut owned = 0;
            for place in (0..self.instances.running.len()).filter(|place| Some(*place) != unresponsive) {
                owned += self.owned(place).await.len();
            }
            owned == self.ledger.partitions() as usize
        };
        self.wait_until("every partition has a running owner", all).await
    }

    /// Waits until every partition of [`TOPIC`] has advanced. Returns the earlier offsets, which their owners
    /// then know to be committed.
    pub(crate) async fn wait_until_all_advance(&self) -> Result<Vec<i64>, StepError> {
        let before = self.stored().await;
        let has_advanced = async || {
            let now = self.stored().await;
            !now.is_empty() && now.iter().zip(&before).all(|(now, before)| now > before)
        };
        self.wait_until("all partitions advance", has_advanced).await.map(|()| before)
    }

    /// Returns the process id of the owner of each partition of [`TOPIC`].
    pub(crate) async fn owners(&self) -> BTreeMap<i64, u32> {
        let mut owners = BTreeMap::new();
        for (place, instance) in self.instances.running.iter().enumerate() {
            let pid = instance.process.pid();
            owners.extend(self.owned(place).await.into_iter().map(|partition| (partition, pid)));
        }
        owners
    }

    /// Waits until the event log records a rewind for each partition in `lost`, from at least the given
    /// offset. A reassigned partition is exempt, because its new owner never knew the higher offset.
    pub(crate) async fn wait_for_rewind_events(
        &self,
        database: &Database,
        lost: &[(i64, i64)],
        owners: &BTreeMap<i64, u32>,
    ) -> Result<(), StepError> {
        let all_logged = async || {
            let events = database.try_table::<3>(&database::logged_rewinds(TOPIC)).await.unwrap_or_default();
            for (partition, was) in lost {
                let is_logged = events.iter().any(|[of, from, _]| of == partition && from >= was);
                let owner = owners.get(partition).copied().unwrap_or_default();
                let still = database.try_table::<1>(&sql::owned_by(TOPIC, owner)).await;
                if !is_logged && still.is_ok_and(|still| still.contains(&[*partition])) {
                    return false;
                }
            }
            !events.is_empty()
        };
        self.wait_until("the event log records every rewind", all_logged).await
    }

    /// Waits until all records that have been committed so far are written.
    pub(crate) async fn wait_until_all_written(&self) -> Result<(), StepError> {
        if let Some(outbox) = &self.outbox {
            let versions = outbox.application.versions().await;
            return self
                .wait_until("all earlier events are read", async || outbox.follower.has_reached(&versions))
                .await;
        }

        for ledger in self.ledgers() {
            let ends = ledger.ends();
            let is_written = async || {
                let stored = self.stored_of(ledger.topic).await;
                stored.len() == ends.len() && stored.iter().zip(&ends).all(|(stored, end)| stored >= end)
            };
            if let Err(StepError(what)) = self.wait_until("all earlier records are written", is_written).await
            {
                let (topic, stored) = (ledger.topic, self.stored_of(ledger.topic).await);
                return Err(StepError(format!("{what}: {topic} stored {stored:?}, expected {ends:?}")));
            }
        }
        Ok(())
    }
}

/// Creates the topics, and returns the ledgers of those that the instances read.
async fn topics(kafka: &KafkaCluster, direction: Direction) -> [Arc<Ledger>; 2] {
    let ledger = |(topic, partitions)| Arc::new(Ledger::new(topic, partitions, direction));
    if Direction::TO_KAFKA.contains(&direction) {
        kafka.create_topic(usual::TOPIC, usual::PARTITIONS, &[]).await;
    }
    if direction == Direction::Outbox {
        kafka.create_topic(EVENTS, OUTPUT_PARTITIONS, &[]).await;
        return [(RELAY_LEDGER, 1), (SECOND, 0)].map(ledger);
    }

    let read = [(TOPIC, PARTITIONS), (SECOND, SECOND_PARTITIONS)];
    for (topic, partitions) in read {
        kafka.create_topic(topic, partitions, &[]).await;
        if direction == Direction::Kafka {
            kafka.create_topic(&format!("{topic}{COPY}"), OUTPUT_PARTITIONS, &[]).await;
        }
    }
    read.map(ledger)
}

/// Creates the tables that `migrate` does not create.
pub(crate) async fn tables(run: Run, url: &str) -> Option<Database> {
    let dialect = dialect(run.target)?;
    let database = Database::connect(url).await;
    if run.target == Target::Sqlite {
        database.execute("PRAGMA journal_mode = WAL").await;
    }

    if run.direction == Direction::Outbox {
        database.execute(usual::TABLE).await;
    } else {
        for topic in [TOPIC, SECOND] {
            dialect.create_table(&database, topic, run.mode).await;
        }
    }
    Some(database)
}
