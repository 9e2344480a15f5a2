//! Measures the CPU time that MySQL spends on upserts by a natural key, into a table with a 64-bit generated
//! ID. The baseline is an earlier build of the command.

use std::path::Path;

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::mysql::{Database, MysqlServer};
use oncesink_test_support::production::cpu_time;
use oncesink_test_support::unique;

use crate::report::{Figure, median};
use crate::{loads, process};

const RECORDS: u64 = 24_000;
const PARTITIONS: i32 = 4;
const TARGET: &str = "<= 1.2";

const AUDIT_TRIGGER: &str = "
    CREATE TABLE audit (item bigint NOT NULL, n int NOT NULL);
    CREATE TRIGGER audit AFTER UPDATE ON items FOR EACH ROW INSERT INTO audit VALUES (NEW.id, NEW.n)";

/// The natural key of the table.
#[derive(Clone, Copy)]
enum Key {
    Integer,
    ThreeIntegers,
    Email,
}

impl Key {
    fn columns(self) -> &'static [&'static str] {
        match self {
            Self::Integer | Self::Email => &["k"],
            Self::ThreeIntegers => &["a", "b", "c"],
        }
    }

    fn sql_type(self) -> &'static str {
        match self {
            Self::Integer | Self::ThreeIntegers => "int",
            Self::Email => "varchar(100)",
        }
    }

    /// Returns the values of a row's key, as literals that are valid in both JSON and MySQL. The keys of
    /// consecutive rows are distinct and far apart.
    fn values(self, row: u64) -> Vec<String> {
        let number = row * 2_654_435_761 % (1 << 31);
        match self {
            Self::Integer => vec![number.to_string()],
            Self::ThreeIntegers => {
                [number >> 24, (number >> 12) & 4095, number & 4095].map(|part| part.to_string()).to_vec()
            }
            Self::Email => vec![format!("\"user{number}@example.com\"")],
        }
    }
}

/// Which rows the records write.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rows {
    New,
    /// Existing and new rows alternate in each partition.
    HalfNew,
    /// Each row is new, and gets four records. A trigger logs its updates.
    Audited,
}

impl Rows {
    /// Returns the row of the n-th record. The records of a row are in one partition.
    fn row_of(self, n: u64) -> u64 {
        let partitions = PARTITIONS as u64;
        match self {
            Self::New | Self::HalfNew => n,
            Self::Audited => n / (4 * partitions) * partitions + n % partitions,
        }
    }

    fn exists(self, row: u64) -> bool {
        self == Self::HalfNew && (row / PARTITIONS as u64).is_multiple_of(2)
    }
}

pub(crate) struct Workload {
    pub(crate) name: &'static str,
    key: Key,
    rows: Rows,
    /// Whether the account has the TRIGGER privilege, without which it cannot rule out a trigger.
    sees_triggers: bool,
}

/// The benchmarks, in the order in which they run.
pub(crate) const ALL: [Workload; 4] = [
    Workload { name: "natural_key_composite", key: Key::ThreeIntegers, rows: Rows::New, sees_triggers: true },
    Workload { name: "natural_key_integer", key: Key::Integer, rows: Rows::HalfNew, sees_triggers: false },
    Workload { name: "natural_key_email", key: Key::Email, rows: Rows::HalfNew, sees_triggers: true },
    Workload { name: "natural_key_audited", key: Key::Integer, rows: Rows::Audited, sees_triggers: true },
];

/// Runs the workloads on one dedicated server.
pub(crate) async fn measure(
    workloads: &[&Workload],
    kafka: &Kafka,
    base: &Path,
    rounds: usize,
) -> Vec<Figure> {
    let server = MysqlServer::start_with(&loads::MYSQL_SETTINGS).await;

    let mut figures = Vec::new();
    for workload in workloads {
        eprintln!("{}: {RECORDS} records in {PARTITIONS} partitions ...", workload.name);
        let topic = workload.produce(kafka).await;
        let trial = Trial { workload, kafka, server: &server, topic };
        figures.push(trial.compare(base, rounds).await);
    }
    figures
}

impl Workload {
    async fn produce(&self, kafka: &Kafka) -> String {
        let Self { key, rows, .. } = *self;
        let record = move |n| {
            let fields = key.columns().iter().zip(key.values(rows.row_of(n)));
            let fields = String::from_iter(fields.map(|(name, value)| format!("\"{name}\":{value},")));
            format!("{{{fields}\"n\":{}}}", n + 1)
        };

        let topic = kafka.topic("bench_natural_keys", PARTITIONS).await;
        kafka.fill(&topic, PARTITIONS, RECORDS, record).await;
        topic
    }
}

/// A workload whose records are in Kafka.
struct Trial<'t> {
    workload: &'t Workload,
    kafka: &'t Kafka,
    server: &'t MysqlServer,
    topic: String,
}

impl Trial<'_> {
    async fn compare(&self, base: &Path, rounds: usize) -> Figure {
        let mut current = Vec::new();
        let mut earlier = Vec::new();
        for round in 0..rounds {
            earlier.push(self.run(base).await);
            current.push(self.run(&process::built()).await);
            eprintln!(
                "round {}: {:.1} µs; earlier build {:.1} µs",
                round + 1,
                current[round],
                earlier[round]
            );
        }

        Figure {
            name: self.workload.name,
            against: "the same upserts by the earlier build (CPU time of MySQL)",
            ratios: current.iter().zip(&earlier).map(|(one, other)| one / other).collect(),
            target: TARGET,
            base: false,
            note: format!(
                "{:.1} µs per record; {:.1} µs by {}",
                median(&current),
                median(&earlier),
                base.display()
            ),
        }
    }

    /// Writes the topic into a new table, and returns the server's CPU microseconds for each record.
    async fn run(&self, binary: &Path) -> f64 {
        let database = self.server.database("bench").await;
        self.create_table(&database).await;
        let config = self.config(&database);
        process::run(binary, &config, &["migrate"]).await;

        let before = cpu_time(self.server.pid());
        process::run(binary, &config, &["run", "--until-end"]).await;
        let cpu = cpu_time(self.server.pid()) - before;

        let rows = self.workload.rows.row_of(RECORDS - 1) as i64 + 1;
        let written: i64 = database.value("SELECT count(*) FROM items WHERE n > 0").await;
        assert_eq!([written, database.count("items").await], [rows, rows]);
        database.execute_as_root(&format!("DROP DATABASE {}", database.name())).await;

        cpu.as_secs_f64() * 1e6 / RECORDS as f64
    }

    async fn create_table(&self, database: &Database) {
        let Workload { key, rows, sees_triggers, .. } = *self.workload;
        let names = key.columns().join(", ");
        let columns = key.columns().iter().map(|name| format!("{name} {} NOT NULL, ", key.sql_type()));
        let table = format!(
            "CREATE TABLE items (id bigint AUTO_INCREMENT PRIMARY KEY, {}n int NOT NULL, UNIQUE ({names}))",
            String::from_iter(columns)
        );
        database.execute(&table).await;

        let existing = (0..RECORDS).filter(|row| rows.exists(*row));
        let values = Vec::from_iter(existing.map(|row| format!("({}, 0)", key.values(row).join(", "))));
        if !values.is_empty() {
            database.execute(&format!("INSERT INTO items ({names}, n) VALUES {}", values.join(", "))).await;
        }

        if rows == Rows::Audited {
            database.execute(AUDIT_TRIGGER).await;
        }
        if !sees_triggers {
            let revoke = format!("REVOKE TRIGGER ON {}.* FROM '{}'@'%'", database.name(), database.account());
            database.execute_as_root(&revoke).await;
        }
    }

    fn config(&self, database: &Database) -> String {
        format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.items]\ntopics = [{:?}]\n\
             group = {:?}\nwriters = 1\ninto_rows = 'accept'\ntarget = {{ kind = 'mysql', url = {:?} }}\n\
             [sinks.items.table]\ntable = 'items'\nmode = 'upsert'\nkey = {:?}\nkey_from = 'value'\n\
             delete = 'none'\n",
            self.kafka.bootstrap(),
            self.topic,
            unique("bench"),
            database.url(),
            self.workload.key.columns()
        )
    }
}
