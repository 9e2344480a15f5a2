//! The command that copies one stream into one database, with a file as short as a user would write it. A bad record stops it, and the run.

use std::time::Duration;

use oncesink_test_support::database::Database;
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::watched::Watched;

use crate::place::Place;
use crate::source::Source;
use crate::tables::{self, TRUNCATED, Table};

/// The changes of a round are at least so many batches; a kill comes before the last of them.
const BATCHES: u32 = 10;

pub(crate) struct Sink {
    pub(crate) name: String,
    pub(crate) place: Place,
    tables: Vec<Table>,
    /// Without the target.
    file: String,
}

impl Sink {
    /// Makes the tables of the copy.
    pub(crate) async fn new(source: &Source<'_>, place: Place) -> Result<Self, String> {
        let name = format!("{}_into_{}", source.stream.name, place.kind.name());
        let mut tables = tables::of(source.stream, false);
        tables.retain(|table| table.fits(place.kind));
        place.execute(&tables.iter().map(|table| table.create(place.kind)).collect::<Vec<_>>()).await;
        let topics: Vec<String> = tables.iter().map(|table| source.topic(table.name)).collect();
        let times = if source.stream.schemas { "" } else { ", times = \"adaptive\"" };
        let keys = format!("format = \"debezium\", table = \"${{topic[2]}}\"{times}");
        // By its instance's name a process has the partitions of a killed one at once.
        let file = format!(
            "[kafka]\nbrokers = {:?}\ngroup.instance.id = \"only\"\n[http]\nlisten = \"127.0.0.1:0\"\n\
             [sinks.{name}]\ntopics = {topics:?}\nbatch.rows = {}\n\
             table = {{ {keys} }}\ntables.{:?} = {{ {keys}, truncate = \"apply\" }}\n",
            source.kafka.bootstrap(),
            source.round / BATCHES,
            source.topic(TRUNCATED),
        );
        let sink = Self { name, place, tables, file };
        let migrate = sink.command("migrate", &sink.place.url).start();
        match migrate.wait_exit(Duration::from_secs(120)).await {
            0 => Ok(sink),
            _ => Err(format!("{}: migrate: {}", sink.name, migrate.text())),
        }
    }

    fn command(&self, verb: &str, url: &str) -> Launch {
        let file =
            format!("{}target = {{ kind = {:?}, url = {url:?} }}\n", self.file, self.place.kind.name());
        Launch::new(program()).file("oncesink.toml", &file).arg(verb)
    }

    pub(crate) fn start(&self) -> Watched {
        Watched::start(self.command("run", &self.place.url))
    }

    /// Lets a process write some batches, and kills it while it waits for the answer to a COMMIT: which the server has done in every other round, and
    /// has not heard of in the others.
    pub(crate) async fn kill_at_a_commit(&self, round: u32) -> Result<(), String> {
        let proxy = Proxy::start(&self.place.url);
        let commit = Point::CommitOf("SET last_offset".into());
        proxy.arm_times(BATCHES - 2 - round % 3, commit.clone(), Action::Delay(Duration::ZERO));
        proxy.arm(commit, if round.is_multiple_of(2) { Action::StallAfter } else { Action::StallBefore });
        let process = Watched::start(self.command("run", proxy.url()));
        self.until(&process, async || proxy.seen().stalls > 0).await?;
        process.kill9();
        Ok(())
    }

    /// Waits until all is stored that the topics have now.
    pub(crate) async fn catch_up(&self, source: &Source<'_>, process: &Watched) -> Result<(), String> {
        let mut records = 0;
        for table in &self.tables {
            records += source.records(table).await;
        }
        let database = Database::connect(&self.place.url).await;
        let stored = "SELECT last_offset FROM kafka_offsets";
        self.until(process, async || database.integers(stored).await.iter().sum::<i64>() >= records).await
    }

    async fn until(&self, process: &Watched, holds: impl AsyncFn() -> bool) -> Result<(), String> {
        process.until(async |_| holds().await).await.map(drop).map_err(|why| format!("{}: {why}", self.name))
    }
}
