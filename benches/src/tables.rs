//! Measures how the number of tables that records name affects the CPU time per record.
//!
//! The same orders are spread evenly over the tables. A figure is the CPU time of the whole process in one
//! configuration, divided by that in another.

use oncesink_test_support::database::Database;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::postgres::Postgres;
use oncesink_test_support::unique;

use crate::data::{self, FLAT};
use crate::loads;
use crate::pairs::summarize;
use crate::report::Figure;
use crate::timed::{self, Run};

/// How the configuration names the tables.
#[derive(Clone, Copy)]
enum Naming {
    Pattern,
    List,
}

/// Two numbers of tables, each with its configuration.
pub(crate) struct TablesBenchmark {
    pub(crate) name: &'static str,
    kind: &'static str,
    sides: [(u64, Naming); 2],
    against: &'static str,
    target: &'static str,
}

const MANY_TABLES: TablesBenchmark = TablesBenchmark {
    name: "tables_postgres",
    kind: "postgres",
    sides: [(1000, Naming::Pattern), (30, Naming::Pattern)],
    against: "the same orders in 30 tables instead of 1,000 (CPU time per record)",
    target: "<= 5",
};

pub(crate) const ALL: [TablesBenchmark; 3] = [
    MANY_TABLES,
    TablesBenchmark { name: "tables_mysql", kind: "mysql", ..MANY_TABLES },
    TablesBenchmark {
        name: "tables_listed",
        sides: [(30, Naming::Pattern), (30, Naming::List)],
        against: "a list of 30 mappings instead of a pattern (CPU time per record)",
        target: "<= 1",
        ..MANY_TABLES
    },
];

impl TablesBenchmark {
    /// Runs the two sides in turns. Each round gives one ratio.
    pub(crate) async fn measure(
        &self,
        kafka: &Kafka,
        postgres: &Postgres,
        rows: u64,
        rounds: usize,
    ) -> Figure {
        eprintln!("{}: {rows} records in {} partitions ...", self.name, FLAT.partitions);
        let mysql = match self.kind {
            "mysql" => Some(MysqlServer::start_with(&loads::MYSQL_SETTINGS).await),
            _ => None,
        };

        let mut turns = Vec::new();
        for (tables, naming) in self.sides {
            let topic = kafka.topic("bench_tables", FLAT.partitions).await;
            let record = move |n: u64| {
                let table = (n / FLAT.partitions as u64) % tables;
                (None, data::flat(n).replacen('{', &format!("{{\"type\":\"t{table}\","), 1))
            };
            kafka.fill_with_keys(&topic, FLAT.partitions, rows, record).await;
            turns.push((tables, naming, topic, Vec::new()));
        }

        for _ in 0..rounds {
            for (tables, naming, topic, runs) in &mut turns {
                let url = match &mysql {
                    Some(mysql) => mysql.database("bench").await.root_url(),
                    None => postgres.schema("bench").await.url().to_owned(),
                };
                runs.push(self.run(kafka, &url, topic, rows, (*tables, *naming)).await);
            }
        }

        let (measured, baseline) = (&turns[0].3, &turns[1].3);
        Figure {
            name: self.name,
            against: self.against,
            ratios: measured.iter().zip(baseline).map(|(one, other)| one.cpu / other.cpu).collect(),
            target: self.target,
            base: false,
            note: format!("{}; baseline {}", summarize(measured), summarize(baseline)),
        }
    }

    async fn run(&self, kafka: &Kafka, url: &str, topic: &str, rows: u64, side: (u64, Naming)) -> Run {
        let (tables, naming) = side;
        let database = Database::connect(url).await;
        let columns = FLAT
            .columns
            .replace("timestamptz", if self.kind == "mysql" { "datetime(6)" } else { "timestamptz" });
        for table in 0..tables {
            database.execute(&format!("CREATE TABLE ev_t{table} ({columns})")).await;
        }

        let mapping = |options: &str| format!("[[sinks.orders.table]]\nzone = \"UTC\"\n{options}\n");
        let listed = |table| mapping(&format!("table = \"ev_t{table}\"\nwhen.\"value.type\" = \"t{table}\""));
        let mappings = match naming {
            Naming::Pattern => mapping("table = \"ev_${value.type}\""),
            Naming::List => (0..tables).map(listed).collect(),
        };
        let config = format!(
            "[kafka]\nbrokers = {:?}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.orders]\ntopics = [{topic:?}]\n\
             group = {:?}\nwriters = 1\ntarget = {{ kind = {:?}, url = {url:?} }}\n{mappings}",
            kafka.bootstrap(),
            unique("bench"),
            self.kind,
        );

        let stored = async || database.integers("SELECT last_offset FROM kafka_offsets").await.iter().sum();
        let run = timed::run(&config, rows, stored).await;
        assert!(database.integers("SELECT count(*) FROM ev_t0").await[0] >= (rows / tables).cast_signed());
        run
    }
}
