//! Everything that a fault works with: the servers, the instances, the controls, and what is known of the records.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_test_support::Dice;
use oncesink_test_support::database::{Database, Session};
use oncesink_test_support::disk::Disk;
use oncesink_test_support::events::usual;
use oncesink_test_support::kafka::{ApiKey, KafkaCluster, KafkaOptions};
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::scrape::Http;
use oncesink_test_support::sqlite::File;

use crate::crew::{Crew, GROUP, SESSION};
use crate::database::{self, Dialect, dialect};
use crate::fault::Missed;
use crate::ledger::Ledger;
use crate::outbox::{EVENTS, Outbox, RELAY_LEDGER};
use crate::positions::Positions;
use crate::rivals::Rivals;
use crate::run::{Direction, Run, Target};
use crate::watch::Watch;

/// The topic that nearly everything is about, and the table that has its name.
pub(crate) const TOPIC: &str = "orders";
const PARTITIONS: i32 = 6;
/// A small one beside it, for what befalls one topic or one table of several.
pub(crate) const SECOND: &str = "refunds";
const SECOND_PARTITIONS: i32 = 2;
/// What the name of a topic's copy ends with.
pub(crate) const COPY: &str = ".copy";
/// Of the topics that the command writes.
const OUTPUT_PARTITIONS: i32 = 3;
/// Far more than any step needs on a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(90);
const PAUSE: Duration = Duration::from_millis(50);

/// A deadlock is found before the command's lock timeout of a second has passed; there is room for commits that do not wait for the disk.
const POSTGRES: [(&str, &str); 2] = [("deadlock_timeout", "600ms"), ("wal_buffers", "16MB")];

/// Where the rows go.
pub(crate) enum Server {
    Postgres(PostgresServer),
    Mysql(MysqlServer),
    /// The folder that the file is in.
    Sqlite(File),
    /// From Kafka to Kafka.
    None,
}

/// What an instance had and had said, and how far everything was written by then.
#[derive(Default, Clone)]
pub(crate) struct Holding {
    place: usize,
    pub(crate) partitions: Vec<i64>,
    stored: Vec<i64>,
    /// Lines.
    pub(crate) said: usize,
}

/// The world of a run.
pub(crate) struct Arena {
    pub(crate) run: Run,
    pub(crate) crew: Crew,
    pub(crate) rivals: Rivals,
    pub(crate) watch: Watch,
    /// Of [`TOPIC`]. With an outbox [`RELAY_LEDGER`] stands for that topic everywhere, and [`SECOND`] has no partitions.
    pub(crate) ledger: Arc<Ledger>,
    /// Of [`SECOND`].
    pub(crate) second: Arc<Ledger>,
    pub(crate) outbox: Option<Outbox>,
    positions: Positions,
    /// Past all proxies, by an account that may do everything.
    database: Option<Database>,
    /// The same for a [`Session`].
    pub(crate) admin: String,
    pub(crate) server: Server,
    /// Where the rows are.
    pub(crate) disk: Disk,
    pub(crate) kafka: KafkaCluster,
    /// Whom overlapping faults befall, and what it had before them: while they last the database may not tell.
    pub(crate) marked: Option<Holding>,
    begin: Instant,
}

impl Server {
    async fn start(target: Target, disk: &Disk) -> Self {
        match target {
            Target::Postgres => Self::Postgres(PostgresServer::start_on(disk, &POSTGRES).await),
            Target::Mysql => Self::Mysql(MysqlServer::start().await),
            Target::Sqlite => Self::Sqlite(File::new("torture")),
            Target::Kafka => Self::None,
        }
    }

    /// A place of its own: the command's, or a control's. Its URL for an ordinary account, where there is one, and for one that may do everything.
    pub(crate) async fn place(&self, name: &str, direction: Direction) -> (String, String) {
        let same = |url: String| (url.clone(), url);
        match self {
            Self::Postgres(server) => same(server.schema(name).await.url().to_owned()),
            Self::Mysql(server) => {
                let database = server.database(name).await;
                if direction == Direction::Outbox {
                    // A relay reads from a floor only where it may see the transactions of others.
                    database
                        .execute_as_root(&format!("GRANT PROCESS ON *.* TO '{}'@'%'", database.account()))
                        .await;
                }
                (database.url().to_owned(), database.root_url())
            }
            Self::Sqlite(folder) => same(format!("sqlite://{}/{name}.db", folder.folder().display())),
            Self::None => same(String::new()),
        }
    }

    /// `host:port`; none of a file.
    pub(crate) fn address(&self) -> Option<&str> {
        match self {
            Self::Postgres(server) => Some(server.address()),
            Self::Mysql(server) => Some(server.address()),
            Self::Sqlite(_) | Self::None => None,
        }
    }
}

impl Arena {
    /// Starts everything but those who write the topic.
    pub(crate) async fn open(run: Run) -> Self {
        let disk = Disk::new(dialect(run.target).map_or("", |dialect| dialect.files));
        let (kafka, server) = tokio::join!(
            KafkaCluster::start(KafkaOptions::three().network()),
            Server::start(run.target, &disk)
        );
        let [ledger, second] = topics(&kafka, run.direction).await;
        let (url, admin) = server.place("torture", run.direction).await;
        let database = tables(run, &admin).await;
        // The producers and whoever looks on have a way of their own, on which nothing is broken.
        let brokers = kafka.network().bootstrap();
        let mut crew = Crew::new(run, &brokers, &url, &disk);
        let (code, lines) = crew.command("", &url, "migrate").run(PATIENCE).await;
        assert_eq!(code, 0, "migrate: {lines:#?}");
        let positions = match database.as_ref().zip(dialect(run.target)) {
            Some((database, dialect)) => {
                database.execute(dialect.witness).await;
                Positions::Table(database.clone())
            }
            None => Positions::Group(kafka.group_offsets(GROUP)),
        };
        let outbox = match run.direction {
            Direction::Outbox => Some(Outbox::start(&kafka, &admin).await),
            _ => None,
        };
        let rivals = Rivals::start(run, &brokers, &server, &admin).await;
        for name in crew.names() {
            crew.start(name);
        }
        let watch = Watch::start(&kafka, &positions, &[&ledger, &second]);
        let begin = Instant::now();
        let arena = Self {
            run,
            crew,
            rivals,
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
            marked: None,
            begin,
        };
        arena.all_owned().await.unwrap_or_else(|missed| panic!("{missed}"));
        Self { begin: Instant::now(), ..arena }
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

    /// A text that stands in the statements that write or delete rows, and in no others.
    pub(crate) fn writing(&self) -> &'static str {
        if self.outbox.is_some() { "DELETE " } else { self.dialect().writing }
    }

    /// Since the beginning.
    pub(crate) fn elapsed(&self) -> Duration {
        self.begin.elapsed()
    }

    /// A line for whoever looks on.
    pub(crate) fn say(&self, text: &str) {
        eprintln!("{:6.1} s  {text}", self.elapsed().as_secs_f64());
    }

    /// Waits until something holds.
    pub(crate) async fn until(&self, what: &str, holds: impl AsyncFn() -> bool) -> Result<(), Missed> {
        let begin = Instant::now();
        while !holds().await {
            if begin.elapsed() > PATIENCE {
                return Err(Missed(format!("not seen within {PATIENCE:?}: {what}")));
            }
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }

    /// A session of somebody else in the command's place.
    pub(crate) async fn foreign(&self) -> Result<Session, Missed> {
        Session::open(&self.admin)
            .await
            .map_err(|error| Missed(format!("a session of somebody else: {error}")))
    }

    /// Both ledgers.
    pub(crate) fn ledgers(&self) -> [Arc<Ledger>; 2] {
        [Arc::clone(&self.ledger), Arc::clone(&self.second)]
    }

    /// Stored offsets of [`TOPIC`] by partition; none while the database does not answer.
    pub(crate) async fn stored(&self) -> Vec<i64> {
        self.stored_of(self.ledger.topic).await
    }

    /// The same of any topic.
    pub(crate) async fn stored_of(&self, topic: &str) -> Vec<i64> {
        let ledger = if topic == SECOND { &self.second } else { &self.ledger };
        let rows = self.positions.of(ledger).await.unwrap_or_default();
        rows.into_iter().map(|[_, stored]| stored).collect()
    }

    /// Partitions of [`TOPIC`] that the instance at this place has; none while the database does not answer.
    pub(crate) async fn owned(&self, place: usize) -> Vec<i64> {
        self.owned_of(self.ledger.topic, place).await
    }

    /// Those whose row names its process; without a database, those that it says to run.
    async fn owned_of(&self, topic: &str, place: usize) -> Vec<i64> {
        let process = &self.crew.running[place].process;
        let Some(database) = &self.database else {
            let Some(scrape) = Http::try_scrape(process).await else { return Vec::new() };
            let labels = [("topic", topic), ("state", "running")];
            let running = scrape.of("oncesink_partition_state", &labels);
            return running.filter_map(|sample| sample.labels.get("partition")?.parse().ok()).collect();
        };
        let rows =
            database.try_table::<1>(&database::owned_by(topic, process.pid())).await.unwrap_or_default();
        rows.into_iter().map(|[partition]| partition).collect()
    }

    /// Waits until the instance at this place has partitions, of whichever topic. A relay may stand by instead.
    pub(crate) async fn owns_some(&self, place: usize) -> Result<(), Missed> {
        if self.outbox.is_some() {
            self.is_member(place).await?;
            return self.all_owned().await;
        }
        let some =
            async || !self.owned(place).await.is_empty() || !self.owned_of(SECOND, place).await.is_empty();
        self.until("an instance has partitions", some).await
    }

    async fn is_member(&self, place: usize) -> Result<(), Missed> {
        let sent = |api| self.kafka.network().requests(&self.crew.running[place].client, api);
        let beats = || sent(ApiKey::Heartbeat) + sent(ApiKey::ConsumerGroupHeartbeat);
        // The first one may be of a membership that has ended.
        let wanted = beats() + 2;
        self.until("an instance is in the group", async || beats() >= wanted).await
    }

    /// What the instance at this place has now.
    pub(crate) async fn holding(&self, place: usize) -> Holding {
        if let Some(marked) = self.marked.as_ref().filter(|marked| marked.place == place) {
            return marked.clone();
        }
        let said = self.crew.running[place].process.lines().len();
        Holding { place, partitions: self.owned(place).await, stored: self.stored().await, said }
    }

    /// Waits until others go on with what an instance had of which the group hears nothing more.
    pub(crate) async fn taken_over(&self, before: &Holding) -> Result<(), Missed> {
        if self.run.target == Target::Sqlite {
            // There are no others: whether the group has given up on it, it says itself when it hears of the group again.
            tokio::time::sleep(SESSION * 3 / 2).await;
            return Ok(());
        }
        if self.run.target == Target::Kafka {
            // It cannot be asked what it has.
            self.all_owned_without(Some(before.place)).await?;
            return self.all_go_on().await.map(drop);
        }
        let taken_over = async || {
            let now = self.stored().await;
            let moved =
                |partition: &i64| now.get(*partition as usize) > before.stored.get(*partition as usize);
            before.partitions.iter().all(moved) && self.owned(before.place).await.is_empty()
        };
        self.until("others go on with the partitions of an instance that is silent", taken_over).await
    }

    /// An instance that has partitions of [`TOPIC`]: the group may have given one of them those of the small topic only.
    pub(crate) async fn pick(&self, dice: &mut Dice) -> Result<usize, Missed> {
        if let Some(marked) = &self.marked {
            return Ok(marked.place);
        }
        let first = dice.place(self.crew.running.len());
        let begin = Instant::now();
        while begin.elapsed() < PATIENCE {
            for place in (0..self.crew.running.len()).map(|step| (first + step) % self.crew.running.len()) {
                if !self.owned(place).await.is_empty() {
                    return Ok(place);
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
        Err(Missed(format!("no instance has partitions of {}", self.ledger.topic)))
    }

    /// Waits until each partition belongs to a running instance.
    pub(crate) async fn all_owned(&self) -> Result<(), Missed> {
        self.all_owned_without(None).await
    }

    async fn all_owned_without(&self, silent: Option<usize>) -> Result<(), Missed> {
        let all = async || {
            let mut owned = 0;
            for place in (0..self.crew.running.len()).filter(|place| Some(*place) != silent) {
                owned += self.owned(place).await.len();
            }
            owned == self.ledger.partitions() as usize
        };
        self.until("every partition has a running owner", all).await
    }

    /// Waits until every partition of [`TOPIC`] has written more than by now; gives the offsets of now, which are certain to their owners then.
    pub(crate) async fn all_go_on(&self) -> Result<Vec<i64>, Missed> {
        let before = self.stored().await;
        let more = async || {
            let now = self.stored().await;
            !now.is_empty() && now.iter().zip(&before).all(|(now, before)| now > before)
        };
        self.until("all partitions go on", more).await.map(|()| before)
    }

    /// Which process has each partition of [`TOPIC`].
    pub(crate) async fn owners(&self) -> BTreeMap<i64, u32> {
        let mut owners = BTreeMap::new();
        for (place, instance) in self.crew.running.iter().enumerate() {
            let pid = instance.process.pid();
            owners.extend(self.owned(place).await.into_iter().map(|partition| (partition, pid)));
        }
        owners
    }

    /// Waits until events in this database tell that these partitions of [`TOPIC`] went back, from here or from farther on. One that went to another process meanwhile is
    /// left out: he has never known that it had been farther.
    pub(crate) async fn told(
        &self,
        database: &Database,
        lost: &[(i64, i64)],
        owners: &BTreeMap<i64, u32>,
    ) -> Result<(), Missed> {
        let told = async || {
            let events = database.try_table::<3>(&database::told(TOPIC)).await.unwrap_or_default();
            for (partition, was) in lost {
                let tells = events.iter().any(|[of, from, _]| of == partition && from >= was);
                let owner = owners.get(partition).copied().unwrap_or_default();
                let still = database.try_table::<1>(&database::owned_by(TOPIC, owner)).await;
                if !tells && still.is_ok_and(|still| still.contains(&[*partition])) {
                    return false;
                }
            }
            !events.is_empty()
        };
        self.until("events tell of every offset that went back", told).await
    }

    /// Waits until all that counts by now is written.
    pub(crate) async fn all_written(&self) -> Result<(), Missed> {
        if let Some(outbox) = &self.outbox {
            let versions = outbox.application.versions().await;
            return self
                .until("all events of before are read", async || outbox.follower.has_reached(&versions))
                .await;
        }
        for ledger in self.ledgers() {
            let ends = ledger.ends();
            let there = async || {
                let stored = self.stored_of(ledger.topic).await;
                stored.len() == ends.len() && stored.iter().zip(&ends).all(|(stored, end)| stored >= end)
            };
            if let Err(Missed(what)) = self.until("all records of before are written", there).await {
                let (topic, stored) = (ledger.topic, self.stored_of(ledger.topic).await);
                return Err(Missed(format!("{what}: {topic} stored {stored:?}, to be {ends:?}")));
            }
        }
        Ok(())
    }
}

/// Makes the topics; gives the ledgers of those that the instances read.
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

/// Makes the tables that `migrate` does not.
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
            database.execute(&dialect.table(topic, run.mode)).await;
        }
    }
    Some(database)
}
