//! Times `verify` against the load at two sizes that are ten times apart. The larger table is then damaged,
//! and repaired while the sink writes a steady stream.

use std::process::ExitCode;

use oncesink_test_support::database::Database;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::{Launch, program};

use crate::verification::{TIMEOUT, measure};

const PARTITIONS: i32 = 6;
/// The number of keys that the workload `updates` writes in turn. Each stays in its partition.
const UPDATED_KEYS: u64 = 3_000;
const STREAM_RATE: u64 = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Workload {
    /// Inserts into a table without a key.
    Inserts,
    /// Upserts that each create a row.
    Upserts,
    /// Upserts of a few keys.
    Updates,
}

/// A topic, and a table with the same name.
struct Pipeline<'p> {
    kafka: &'p Kafka,
    database: &'p Database,
    name: String,
    config: String,
}

/// Returns a record of about 320 bytes.
fn record(id: u64, amount: u64) -> String {
    format!(r#"{{"id":{id},"amount":{amount},"note":"{}"}}"#, "n".repeat(280))
}

/// Runs all workloads on the empty database at `url`.
pub(crate) async fn run(kafka: &Kafka, kind: &str, url: &str, rows: u64) -> ExitCode {
    let database = &Database::connect(url).await;
    for workload in [Workload::Inserts, Workload::Upserts, Workload::Updates] {
        for records in [rows / 10, rows] {
            let name = format!("{workload:?}_{records}").to_lowercase();
            let (key, mapping) = match workload {
                Workload::Inserts => ("", ""),
                _ => ("PRIMARY KEY", "table = { mode = 'upsert', key_from = 'value', delete = 'none' }"),
            };
            database
                .execute(&format!("CREATE TABLE {name} (id bigint {key}, amount bigint, note text)"))
                .await;
            kafka.create_topic(&name, PARTITIONS, &[]).await;
            let keys = if workload == Workload::Updates { UPDATED_KEYS } else { records };
            kafka.fill(&name, PARTITIONS, records, move |nth| record(nth % keys, nth)).await;
            let config = format!(
                "[kafka]\nbrokers = {:?}\n[http]\nlisten = '127.0.0.1:0'\n[sinks.{name}]\ntopics = ['{name}']\n\
                 target = {{ kind = {kind:?}, url = {url:?} }}\n{mapping}",
                kafka.bootstrap()
            );
            let pipeline = Pipeline { kafka, database, name, config };
            pipeline.time().await;
            if records == rows && workload != Workload::Updates {
                pipeline.repair_under_load(workload).await;
            }
            database.execute(&format!("DROP TABLE {}", pipeline.name)).await;
        }
    }
    ExitCode::SUCCESS
}

impl Pipeline<'_> {
    fn command(&self, line: &str) -> Launch {
        Launch::new(program()).file("oncesink.toml", &self.config).args(line.split(' '))
    }

    async fn time(&self) {
        let migration = measure(self.command("migrate")).await;
        let load = measure(self.command("run --until-end")).await;
        let verify = measure(self.command("verify")).await;
        assert_eq!([migration.code, load.code, verify.code], [0; 3], "{}", verify.output);
        println!(
            "{}: load {:.1} s, verify {:.1} s and {:.0} MB, ratio {:.1}",
            self.name,
            load.seconds,
            verify.seconds,
            verify.peak_mb,
            verify.seconds / load.seconds
        );
    }

    async fn repair_under_load(&self, workload: Workload) {
        // A key forbids a duplicate, and without a key, an edited row cannot be told from an imported one.
        let name = &self.name;
        let change = match workload {
            Workload::Inserts => format!("INSERT INTO {name} SELECT * FROM {name} WHERE id IN (2, 3)"),
            _ => format!("UPDATE {name} SET amount = 0 WHERE id IN (2, 3)"),
        };
        let damage = format!("DELETE FROM {name} WHERE id = 1; {change}");
        self.database.execute(&damage).await;

        let offsets = format!("SELECT last_offset FROM kafka_offsets WHERE topic = '{name}'");
        let stored = async || self.database.integers(&offsets).await.into_iter().sum::<i64>();
        let loaded = stored().await;
        let sink = self.command("run").start();
        let stream = async {
            loop {
                self.kafka
                    .produce_steadily(name, PARTITIONS, STREAM_RATE, STREAM_RATE, |nth| record(600 + nth, 0))
                    .await;
            }
        };

        let repair = async {
            eventually_within(TIMEOUT, stored, |stored| *stored > loaded).await;
            measure(self.command("verify --repair --yes")).await
        };
        let repair = tokio::select! {
            repair = repair => repair,
            () = stream => unreachable!("the stream has no end"),
        };

        sink.terminate();
        assert_eq!([repair.code, sink.wait_exit(TIMEOUT).await], [0; 2], "{}", repair.output);
        let amounts =
            self.database.integers(&format!("SELECT amount FROM {name} WHERE id < 4 ORDER BY id")).await;
        assert_eq!(amounts, [0, 1, 2, 3]);
        println!(
            "{name}: repaired and equal after {:.1} s, while the sink wrote {} records",
            repair.seconds,
            stored().await - loaded
        );
    }
}
