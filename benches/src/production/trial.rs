//! Writes one workload alternately with the command and with hand-written SQL, and checks the rows.
//!
//! Invariant: the command's startup is not measured. Each run of either side has new connections.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::process::Process;
use oncesink_test_support::{SeededRandom, unique};

use super::Workload;
use super::changes::{Changes, DAYS};
use super::server::{Cost, Measurement, Server, number};
use crate::process;

const PARTITIONS: i32 = 4;
/// This is not shorter, because each poll loads the server that is being measured.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The cost of each side in each round.
#[derive(Default)]
pub(super) struct Rounds {
    pub(super) ours: Vec<Cost>,
    pub(super) by_hand: Vec<Cost>,
}

/// A workload with its topic and its consumer group, on a loaded server.
pub(super) struct Trial<'t, S> {
    workload: &'t Workload,
    kafka: &'t Kafka,
    server: &'t mut S,
    topic: String,
    group: String,
    produced: u64,
    random: SeededRandom,
    /// The IDs of the rows that this workload has deleted and not created again.
    deleted: HashSet<i64>,
}

impl<'t, S: Server> Trial<'t, S> {
    pub(super) async fn new(workload: &'t Workload, kafka: &'t Kafka, server: &'t mut S) -> Self {
        let topic = kafka.topic("bench_production", PARTITIONS).await;

        // Workloads that share a table must not repeat each other's changes.
        let random = SeededRandom::new(workload.name.bytes().map(u64::from).sum());
        Self {
            workload,
            kafka,
            server,
            topic,
            group: unique("bench"),
            produced: 0,
            random,
            deleted: HashSet::new(),
        }
    }

    pub(super) async fn run(mut self, count: usize) -> Rounds {
        eprintln!("{}: {} records in {PARTITIONS} partitions ...", self.workload.name, S::RECORDS);
        process::run(&process::built(), &self.config(), &["migrate"]).await;

        // This run warms up the server. A sink's first start also counts the rows of its table.
        self.run_command().await;

        // The table ages with each run, so the sides take turns at going first.
        let mut rounds = Rounds::default();
        for round in 0..count {
            if round.is_multiple_of(2) {
                rounds.by_hand.push(self.run_by_hand().await);
                rounds.ours.push(self.run_command().await);
            } else {
                rounds.ours.push(self.run_command().await);
                rounds.by_hand.push(self.run_by_hand().await);
            }
            eprintln!("round {}: {}; by hand {}", round + 1, rounds.ours[round], rounds.by_hand[round]);
        }
        rounds
    }

    async fn run_by_hand(&mut self) -> Cost {
        let changes = self.changes(S::RECORDS);

        let measurement = Measurement::start(self.server, self.workload.table).await;
        self.server.upsert(self.workload.table, &changes).await;
        let cost = measurement.finish(self.server, S::RECORDS).await;

        self.assert_written(&changes).await;
        cost
    }

    async fn run_command(&mut self) -> Cost {
        // The startup is over when every partition has written a record.
        let first = self.changes(PARTITIONS as u64);
        self.produce(&first).await;
        let command = process::start(&self.config()).await;
        self.wait_for_offsets(&command).await;

        let changes = self.changes(S::RECORDS);
        command.freeze();
        self.produce(&changes).await;

        let measurement = Measurement::start(self.server, self.workload.table).await;
        command.thaw();
        self.wait_for_offsets(&command).await;
        command.terminate();
        assert_eq!(command.wait_exit(process::TIMEOUT).await, 0, "{}", command.text());
        let cost = measurement.finish(self.server, S::RECORDS).await;

        self.assert_written(&changes).await;
        cost
    }

    fn changes(&mut self, count: u64) -> Changes {
        let changes = Changes::random(&mut self.random, S::ROWS_PER_DAY, count, self.workload);
        changes.track_deleted(&mut self.deleted);
        changes
    }

    async fn produce(&mut self, changes: &Changes) {
        let records = changes.to_records();
        let count = records.len() as u64;
        let has_keys = self.has_deletes();
        let record = move |n: u64| {
            let (id, value) = &records[n as usize];
            (has_keys.then(|| id.to_string()), value.clone())
        };

        self.kafka.fill_with_keys(&self.topic, PARTITIONS, count, record).await;
        self.produced += count;
    }

    async fn wait_for_offsets(&mut self, command: &Process) {
        let stored = format!(
            "SELECT COALESCE(sum(last_offset), 0) FROM kafka_offsets WHERE consumer_group = '{}'",
            self.group
        );

        let began = Instant::now();
        while number(self.server.observer(), &stored).await < self.produced {
            assert!(command.is_running() && began.elapsed() < process::TIMEOUT, "{}", command.text());
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Checks that the changes have reached their rows, and that no row was added.
    async fn assert_written(&mut self, changes: &Changes) {
        let sql = format!(
            "SELECT count(*), sum(CASE WHEN id IN ({}) THEN amount END) FROM {}",
            changes.id_list(),
            self.workload.table.name()
        );
        let expected = [DAYS * S::ROWS_PER_DAY - self.deleted.len() as u64, changes.total_amount()];

        let mut session = self.server.session().await;
        assert_eq!(session.texts(&sql).await, [expected.map(|number| Some(number.to_string()))]);
        session.close().await.expect("closing a session");

        // This scan must not count for the next run.
        self.server.wait_until_idle().await;
    }

    /// A tombstone has no value, so the records of such a workload need keys.
    fn has_deletes(&self) -> bool {
        self.workload.deleted_percent > 0
    }

    fn config(&self) -> String {
        let deletes =
            if self.has_deletes() { "delete = 'tombstone'" } else { "key_from = 'value'\ndelete = 'none'" };
        format!(
            "kafka.brokers = {:?}\nhttp.listen = '127.0.0.1:0'\n[sinks.orders]\ntopics = [{:?}]\n\
             group = {:?}\nwriters = 1\ninto_rows = 'accept'\ntarget = {{ kind = {:?}, url = {:?} }}\n\
             [sinks.orders.table]\ntable = {:?}\nmode = 'upsert'\nkey = {:?}\n{deletes}\n",
            self.kafka.bootstrap(),
            self.topic,
            self.group,
            S::KIND,
            self.server.url(),
            self.workload.table.name(),
            self.workload.table.key()
        )
    }
}
