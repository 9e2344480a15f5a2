//! A topic of numbered records and its table, which the connector and the command write in turn.

use std::collections::BTreeMap;
use std::time::Duration;

use oncesink_test_support::database::Database;
use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{Connect, Kafka, Record};
use oncesink_test_support::postgres::address;
use oncesink_test_support::process::{Launch, program};
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::watched::Watched;
use serde_json::json;

use crate::place::{Kind, Place};

pub(super) const TIMEOUT: Duration = Duration::from_secs(300);
const PARTITIONS: i32 = 3;
/// The number of records that are sent at a time.
const RECORDS_PER_ROUND: i64 = 1_500;

pub(super) struct Pipeline<'k> {
    /// The name of the connector, the topic, the table and the sink.
    pub(super) name: String,
    pub(super) has_key: bool,
    pub(super) connector: String,
    kafka: &'k Kafka,
    place: Place,
    pub(super) database: Database,
    /// The configuration that `import` wrote.
    pub(super) file: String,
    /// The ID and the partition of each record, indexed by its number.
    sent: Vec<(i64, i32)>,
}

impl<'k> Pipeline<'k> {
    pub(super) async fn new(kafka: &'k Kafka, place: Place, prefix: &str, has_key: bool) -> Self {
        let (properties, mode, key) = match has_key {
            true => (include_str!("../../../connectors/debezium-upsert.properties"), "upsert", "PRIMARY KEY"),
            false => (include_str!("../../../connectors/debezium-insert.properties"), "insert", ""),
        };
        let name = format!("{prefix}_{}_{mode}", place.kind.name());
        let server = address(&place.url);
        let (url, user) = match place.kind {
            Kind::Postgres => {
                (format!("postgresql://{server}/postgres?currentSchema={}", place.name), "postgres")
            }
            Kind::Mysql => {
                let account = format!(
                    "CREATE USER {name} IDENTIFIED BY 'secret'; GRANT ALL ON {}.* TO {name}",
                    place.name
                );
                place.execute(&[account]).await;
                (
                    format!("mysql://{server}/{}?useSSL=false&allowPublicKeyRetrieval=true", place.name),
                    name.as_str(),
                )
            }
        };

        let connector = format!(
            "{properties}name={name}\ntopics={name}\ncollection.name.format=${{topic}}\nconnection.url=jdbc:{url}\nconnection.username={user}\nbatch.size=100"
        );

        kafka.create_topic(&name, PARTITIONS, &[]).await;
        let database = Database::connect(&place.url).await;
        let time = if matches!(place.kind, Kind::Mysql) { "datetime(3)" } else { "timestamp(3)" };
        database.execute(&format!("CREATE TABLE {name} (id bigint {key}, nr bigint, sent_at {time})")).await;
        Self { name, has_key, connector, kafka, place, database, file: String::new(), sent: Vec::new() }
    }

    /// Sends one round of records.
    pub(super) async fn produce(&mut self) {
        self.send(RECORDS_PER_ROUND).await;
    }

    /// Sends some records. If the table has a key, every tenth record updates a row of the previous round.
    pub(super) async fn send(&mut self, count: i64) {
        let field = |name| match name {
            "sent_at" => {
                json!({ "field": name, "type": "int64", "name": "org.apache.kafka.connect.data.Timestamp" })
            }
            _ => json!({ "field": name, "type": "int64" }),
        };
        let schema = |fields: &[&'static str]| json!({ "type": "struct", "fields": fields.iter().copied().map(field).collect::<Vec<_>>() });

        let first = self.sent.len() as i64;
        let mut records = Vec::new();
        for nr in first..first + count {
            let id = if self.has_key && nr % 10 == 9 && nr > RECORDS_PER_ROUND {
                nr - RECORDS_PER_ROUND - 1
            } else {
                nr
            };
            let partition = id as i32 % PARTITIONS;
            let key = json!({ "schema": schema(&["id"]), "payload": { "id": id } });
            let payload = json!({ "id": id, "nr": nr, "sent_at": 1_780_000_000_000 + nr });
            let value = json!({ "schema": schema(&["id", "nr", "sent_at"]), "payload": payload });
            records.push(Record::to(partition).key(key.to_string()).value(value.to_string()));
            self.sent.push((id, partition));
        }
        self.kafka.produce(&self.name, records).await;
    }

    pub(super) async fn import(&mut self) {
        let launch = Launch::new(program()).file("old.properties", &self.connector);
        let process = launch.args(["import", "old.properties", "--brokers", self.kafka.bootstrap()]).start();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
        self.file = std::fs::read_to_string(process.folder().join("oncesink.toml")).expect("the new file");
    }

    pub(super) fn command(&self, args: &[&str]) -> Launch {
        let launch = Launch::new(program()).file("oncesink.toml", &self.file).args(args.iter().copied());
        launch.env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0")
    }

    pub(super) async fn assert_command_output(&self, args: &[&str], code: i32, expected: &str) {
        let process = self.command(args).start();
        let exit_code = process.wait_exit(TIMEOUT).await;
        assert!(
            exit_code == code && process.text().contains(expected),
            "{}: {args:?}: {exit_code}: {}",
            self.name,
            process.text()
        );
    }

    pub(super) async fn wait_for_check_output(&self, expected: &str) {
        let check = async || {
            tokio::time::sleep(Duration::from_secs(1)).await;
            self.command(&["check"]).run(TIMEOUT).await.1
        };
        eventually_within(TIMEOUT, check, |lines| lines.iter().any(|line| line.text.contains(expected)))
            .await;
    }

    /// Waits until the connector has left its group.
    pub(super) async fn wait_until_ready(&self) {
        self.wait_for_check_output("will begin where group").await;
    }

    /// Waits until the last record of each partition is in the table. Earlier records may still be missing.
    pub(super) async fn wait_for_connector(&self, connect: &Connect) {
        let last: BTreeMap<i32, i64> = self.sent.iter().map(|(_, partition)| *partition).zip(0..).collect();
        let sql = format!("SELECT max(nr) FROM {} GROUP BY id % {PARTITIONS}", self.name);
        let poll = async || {
            tokio::time::sleep(Duration::from_millis(300)).await;
            assert!(connect.is_healthy(), "{}", connect.log());
            (self.database.integers(&sql).await, connect.log())
        };
        eventually_within(TIMEOUT, poll, |(found, _)| last.values().all(|nr| found.contains(nr))).await;
    }

    /// Counts the rows whose records are at or after the committed offsets of the connector's group.
    pub(super) async fn uncommitted_rows(&self) -> usize {
        let group = self.kafka.group_offsets(&format!("connect-{}", self.name));
        let mut committed = group.of(&self.name, PARTITIONS).await.expect("the group's offsets");

        let mut is_beyond = Vec::new();
        for (_, partition) in &self.sent {
            committed[*partition as usize] -= 1;
            is_beyond.push(committed[*partition as usize] < 0);
        }
        self.rows().await.iter().filter(|[_, nr]| is_beyond[*nr as usize]).count()
    }

    fn run_through(&self, proxy: &Proxy) -> Launch {
        self.command(&["run"])
            .file("oncesink.toml", &self.file.replace(address(&self.place.url), address(proxy.url())))
    }

    /// Kills the process while it waits for the response to a COMMIT. If `nth` is even, the server has
    /// executed the COMMIT.
    pub(super) async fn kill_during_commit(&self, nth: u32) {
        let proxy = Proxy::start(&self.place.url);
        let commit = Point::CommitOf("SET last_offset".into());
        proxy.arm_times(1 + nth * 3, commit.clone(), Action::Delay(Duration::ZERO));
        proxy.arm(commit, if nth.is_multiple_of(2) { Action::StallAfter } else { Action::StallBefore });

        let process = Watched::start(self.run_through(&proxy));
        process.until(async |_| proxy.seen().stalls > 0).await.expect("a commit");
        process.kill9();
    }

    pub(super) async fn stop_while_writing(&self) {
        let proxy = Proxy::start(&self.place.url);
        proxy.arm_times(
            100,
            Point::CommitOf("SET last_offset".into()),
            Action::Delay(Duration::from_millis(300)),
        );
        let sql = format!("SELECT count(*) FROM {}", self.name);
        let before = self.database.integers(&sql).await;

        let process = self.run_through(&proxy).start();
        eventually_within(TIMEOUT, || self.database.integers(&sql), |now| *now > before).await;
        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    }

    async fn rows(&self) -> Vec<[i64; 2]> {
        self.database.table(&format!("SELECT id, nr FROM {}", self.name)).await
    }

    /// Checks that no row is missing or duplicated. A row counts as missing if it does not have the last
    /// record of its key.
    pub(super) async fn assert_exactly_once(&self, step: &str) {
        let expected: BTreeMap<i64, i64> = self.sent.iter().map(|(id, _)| *id).zip(0..).collect();
        let rows = self.rows().await;
        let found: BTreeMap<i64, i64> = rows.iter().map(|[id, nr]| (*id, *nr)).collect();
        let missing = expected.iter().filter(|(id, nr)| found.get(id) != Some(nr)).count();
        let duplicates = rows.len() - found.len();

        println!(
            "{}: {step}: {} records, {} rows, {missing} missing, {duplicates} doubled",
            self.name,
            self.sent.len(),
            rows.len()
        );
        assert_eq!((missing, duplicates), (0, 0));
    }
}
