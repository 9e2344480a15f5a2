//! The sink that copies one stream into one database, with a minimal configuration. A bad record stops it,
//! which fails the run.

use std::time::Duration;

use oncesink_test_support::database::Database;
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::watched::Watched;

use crate::place::Place;
use crate::source::Source;
use crate::tables::{self, TRUNCATED, Table};

/// The changes of a round fill at least this many batches. The sink is killed before the last one.
const BATCHES: u32 = 10;

pub(crate) struct Sink {
    pub(crate) name: String,
    pub(crate) place: Place,
    tables: Vec<Table>,
    /// The configuration, without the target.
    file: String,
}

impl Sink {
    /// Creates the tables of the copy, and runs `migrate`.
    pub(crate) async fn new(source: &Source<'_>, place: Place) -> Result<Self, String> {
        let name = format!("{}_into_{}", source.stream.name, place.kind.name());
        let mut tables = tables::of(source.stream, false);
        tables.retain(|table| table.fits(place.kind));
        place.execute(&tables.iter().map(|table| table.create(place.kind)).collect::<Vec<_>>()).await;

        let topics: Vec<String> = tables.iter().map(|table| source.topic(table.name)).collect();
        let times = if source.stream.schemas { "" } else { ", times = \"adaptive\"" };
        let options = format!("format = \"debezium\", table = \"${{topic[2]}}\"{times}");
        // As a static member, a new process gets the partitions of a killed one at once.
        let file = format!(
            "[kafka]\nbrokers = {:?}\ngroup.instance.id = \"only\"\n[http]\nlisten = \"127.0.0.1:0\"\n\
             [sinks.{name}]\ntopics = {topics:?}\nbatch.rows = {}\n\
             table = {{ {options} }}\ntables.{:?} = {{ {options}, truncate = \"apply\" }}\n",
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

    fn command(&self, subcommand: &str, url: &str) -> Launch {
        let file =
            format!("{}target = {{ kind = {:?}, url = {url:?} }}\n", self.file, self.place.kind.name());
        Launch::new(program()).file("oncesink.toml", &file).arg(subcommand)
    }

    pub(crate) fn start(&self) -> Watched {
        Watched::start(self.command("run", &self.place.url))
    }

    /// Lets a process write some batches, and kills it while it waits for the response to a COMMIT. In even
    /// rounds, the server has executed the COMMIT. In odd rounds, it never receives it.
    pub(crate) async fn kill_during_commit(&self, round: u32) -> Result<(), String> {
        let proxy = Proxy::start(&self.place.url);
        let commit = Point::CommitOf("SET last_offset".into());
        proxy.arm_times(BATCHES - 2 - round % 3, commit.clone(), Action::Delay(Duration::ZERO));
        proxy.arm(commit, if round.is_multiple_of(2) { Action::StallAfter } else { Action::StallBefore });

        let process = Watched::start(self.command("run", proxy.url()));
        self.until(&process, async || proxy.seen().stalls > 0).await?;
        process.kill9();
        Ok(())
    }

    /// Waits until the sink has stored all records that are now in the topics.
    pub(crate) async fn catch_up(&self, source: &Source<'_>, process: &Watched) -> Result<(), String> {
        let mut records = 0;
        for table in &self.tables {
            records += source.records(table).await;
        }

        let database = Database::connect(&self.place.url).await;
        let stored = "SELECT last_offset FROM kafka_offsets";
        self.until(process, async || database.integers(stored).await.iter().sum::<i64>() >= records).await
    }

    async fn until(&self, process: &Watched, condition: impl AsyncFn() -> bool) -> Result<(), String> {
        process
            .until(async |_| condition().await)
            .await
            .map(drop)
            .map_err(|error| format!("{}: {error}", self.name))
    }
}
