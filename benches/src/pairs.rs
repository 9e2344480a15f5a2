//! Measures the cost of a feature. The command fills the same table twice, with different options or records.

use oncesink_test_support::database::Database;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::Postgres;
use oncesink_test_support::sqlite::File;
use oncesink_test_support::unique;

use crate::report::{Figure, median, span};
use crate::timed::{self, Run};
use crate::{bookings, loads};

const PARTITIONS: i32 = 6;

/// One way to fill the table.
struct Side {
    options: &'static str,
    record: fn(u64) -> (String, String),
    /// Whether an account ends up with the sum of its amounts instead of the last one.
    adds: bool,
}

const UPSERTS: Side = Side {
    options: "mode = \"upsert\"\nkey = [\"account\"]\ndelete = \"none\"",
    record: bookings::plain,
    adds: false,
};
const SUMS: Side = Side {
    options: "mode = \"upsert\"\nkey = [\"account\"]\ndelete = \"none\"\ncolumns.amount = { from = \"value.amount\", add = true }",
    adds: true,
    ..UPSERTS
};
const EVENTS: Side = Side { options: "format = \"debezium\"", record: bookings::event, adds: false };
const WITH_SCHEMA: Side = Side { record: bookings::event_with_schema, ..EVENTS };

/// Two ways to fill the table. The figure is the speed of the first divided by that of the second.
pub(crate) struct Pair {
    pub(crate) name: &'static str,
    kind: &'static str,
    sides: [Side; 2],
    against: &'static str,
    target: &'static str,
}

/// The benchmarks, in the order in which they run.
pub(crate) const ALL: [Pair; 4] = [
    sums("postgres_sums", "postgres"),
    sums("mysql_sums", "mysql"),
    sums("sqlite_sums", "sqlite"),
    Pair {
        name: "events_with_schema",
        kind: "postgres",
        sides: [WITH_SCHEMA, EVENTS],
        against: "the same change events without their schema (records/s)",
        // These records are several times larger. Parsing the schema of each record would cost far more than
        // this.
        target: ">= 0.5",
    },
];

const fn sums(name: &'static str, kind: &'static str) -> Pair {
    Pair {
        name,
        kind,
        sides: [SUMS, UPSERTS],
        against: "the same records as upserts (records/s)",
        target: ">= 0.6",
    }
}

impl Pair {
    /// Runs the two sides alternately. Each round gives one ratio.
    pub(crate) async fn measure(
        &self,
        kafka: &Kafka,
        postgres: &Postgres,
        rows: u64,
        rounds: usize,
    ) -> Figure {
        eprintln!("{}: {rows} records in {PARTITIONS} partitions ...", self.name);
        let mysql = if self.kind == "mysql" {
            Some(MysqlServer::start_with(&loads::MYSQL_SETTINGS).await)
        } else {
            None
        };

        let mut turns = Vec::new();
        for side in &self.sides {
            let (topic, record) = (kafka.topic("bench_pairs", PARTITIONS).await, side.record);
            kafka
                .fill_with_keys(&topic, PARTITIONS, rows, move |n| {
                    let (key, value) = record(n);
                    (Some(key), value)
                })
                .await;
            turns.push((side, topic, Vec::new()));
        }

        for round in 0..=rounds {
            for (side, topic, runs) in &mut turns {
                let file = File::new("bench");
                let url = match &mysql {
                    Some(server) => server.database("bench").await.url().to_owned(),
                    None if self.kind == "sqlite" => file.url(),
                    None => postgres.schema("bench").await.url().to_owned(),
                };
                let run = self.run(side, kafka, topic, &url, rows).await;
                // The first round only warms up.
                runs.extend((round > 0).then_some(run));
            }
        }

        let (ours, others) = (&turns[0].2, &turns[1].2);
        Figure {
            name: self.name,
            against: self.against,
            ratios: ours
                .iter()
                .zip(others)
                .map(|(one, other)| one.rows_per_second / other.rows_per_second)
                .collect(),
            target: self.target,
            base: false,
            note: format!("{}; other side {}", summarize(ours), summarize(others)),
        }
    }

    async fn run(&self, side: &Side, kafka: &Kafka, topic: &str, url: &str, rows: u64) -> Run {
        let database = Database::connect(url).await;
        database.execute(bookings::TABLE).await;
        let config = format!(
            "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.accounts]\ntopics = [{topic:?}]\ngroup = {:?}\nwriters = 1\n\
             target = {{ kind = {:?}, url = {url:?} }}\n[sinks.accounts.table]\ntable = \"accounts\"\n{}\n",
            kafka.bootstrap(),
            unique("bench"),
            self.kind,
            side.options
        );

        let stored = async || database.integers("SELECT last_offset FROM kafka_offsets").await.iter().sum();
        let run = timed::run(&config, rows, stored).await;

        let first = if side.adds { 0 } else { rows.saturating_sub(bookings::ACCOUNTS) };
        let cents: u64 = (first..rows).map(bookings::cents).sum();
        let right =
            format!("SELECT CASE WHEN sum(round(amount * 100)) = {cents} THEN 1 ELSE 0 END FROM accounts");
        assert_eq!(database.integers(&right).await, [1], "{right}");
        run
    }
}

pub(crate) fn summarize(runs: &[Run]) -> String {
    let all = |of: fn(&Run) -> f64| runs.iter().map(of).collect::<Vec<_>>();
    format!(
        "{} records/s, CPU {:.2} µs a record",
        span(&all(|run| run.rows_per_second)),
        median(&all(|run| run.cpu))
    )
}
