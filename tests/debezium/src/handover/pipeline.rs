//! A topic of numbered records, its table, and the connector and the command that take turns between them.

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

const PATIENCE: Duration = Duration::from_secs(300);
const PARTITIONS: i32 = 3;
/// Records that are sent at a time.
const ROUND: i64 = 1_500;

pub(super) struct Pipeline<'k> {
    /// Of connector, topic, table and sink.
    pub(super) name: String,
    pub(super) has_key: bool,
    pub(super) connector: String,
    kafka: &'k Kafka,
    place: Place,
    database: Database,
    /// As `import` wrote it.
    file: String,
    /// Id and partition of each record, by its number.
    sent: Vec<(i64, i32)>,
}

impl<'k> Pipeline<'k> {
    pub(super) async fn new(kafka: &'k Kafka, place: Place, has_key: bool) -> Self {
        let (shape, mode, key) = match has_key {
            true => (include_str!("../../../connectors/debezium-upsert.properties"), "upsert", "PRIMARY KEY"),
            false => (include_str!("../../../connectors/debezium-insert.properties"), "insert", ""),
        };
        let (name, server) = (format!("{}_{mode}", place.kind.name()), address(&place.url));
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
            "{shape}name={name}\ntopics={name}\ncollection.name.format=${{topic}}\nconnection.url=jdbc:{url}\nconnection.username={user}\nbatch.size=100"
        );
        kafka.create_topic(&name, PARTITIONS, &[]).await;
        let database = Database::connect(&place.url).await;
        database.execute(&format!("CREATE TABLE {name} (id bigint {key}, nr bigint)")).await;
        Self { name, has_key, connector, kafka, place, database, file: String::new(), sent: Vec::new() }
    }

    /// With a key, every tenth record changes a row of the round before.
    pub(super) async fn produce(&mut self) {
        let field = |name| json!({ "field": name, "type": "int64" });
        let schema = |fields: &[&'static str]| json!({ "type": "struct", "fields": fields.iter().copied().map(field).collect::<Vec<_>>() });
        let (first, mut records) = (self.sent.len() as i64, Vec::new());
        for nr in first..first + ROUND {
            let id = if self.has_key && nr % 10 == 9 && nr > ROUND { nr - ROUND - 1 } else { nr };
            let partition = id as i32 % PARTITIONS;
            let key = json!({ "schema": schema(&["id"]), "payload": { "id": id } });
            let value = json!({ "schema": schema(&["id", "nr"]), "payload": { "id": id, "nr": nr } });
            records.push(Record::to(partition).key(key.to_string()).value(value.to_string()));
            self.sent.push((id, partition));
        }
        self.kafka.produce(&self.name, records).await;
    }

    pub(super) async fn import(&mut self) {
        let launch = Launch::new(program()).file("old.properties", &self.connector);
        let process = launch.args(["import", "old.properties", "--brokers", self.kafka.bootstrap()]).start();
        assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
        self.file = std::fs::read_to_string(process.folder().join("oncesink.toml")).expect("the new file");
    }

    fn command(&self, args: &[&str]) -> Launch {
        let launch = Launch::new(program()).file("oncesink.toml", &self.file).args(args.iter().copied());
        launch.env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0")
    }

    pub(super) async fn says(&self, args: &[&str], code: i32, words: &str) {
        let process = self.command(args).start();
        let ended = process.wait_exit(PATIENCE).await;
        assert!(
            ended == code && process.text().contains(words),
            "{}: {args:?}: {ended}: {}",
            self.name,
            process.text()
        );
    }

    pub(super) async fn check_comes_to(&self, words: &str) {
        let check = async || {
            tokio::time::sleep(Duration::from_secs(1)).await;
            self.command(&["check"]).run(PATIENCE).await.1
        };
        eventually_within(PATIENCE, check, |lines| lines.iter().any(|line| line.text.contains(words))).await;
    }

    /// Waits until the connector has left its group.
    pub(super) async fn is_ready(&self) {
        self.check_comes_to("will begin where group").await;
    }

    /// Waits for the last record of each partition, whatever is missing before it.
    pub(super) async fn written_by(&self, connect: &Connect) {
        let last: BTreeMap<i32, i64> = self.sent.iter().map(|(_, partition)| *partition).zip(0..).collect();
        let sql = format!("SELECT max(nr) FROM {} GROUP BY id % {PARTITIONS}", self.name);
        let look = async || {
            tokio::time::sleep(Duration::from_millis(300)).await;
            assert!(connect.is_healthy(), "{}", connect.log());
            (self.database.integers(&sql).await, connect.log())
        };
        eventually_within(PATIENCE, look, |(found, _)| last.values().all(|nr| found.contains(nr))).await;
    }

    /// Rows of records at or above the offsets of the connector's group.
    pub(super) async fn beyond_commits(&self) -> usize {
        let group = self.kafka.group_offsets(&format!("connect-{}", self.name));
        let mut left = group.of(&self.name, PARTITIONS).await.expect("the group's offsets");
        let mut is_beyond = Vec::new();
        for (_, partition) in &self.sent {
            left[*partition as usize] -= 1;
            is_beyond.push(left[*partition as usize] < 0);
        }
        self.rows().await.iter().filter(|[_, nr]| is_beyond[*nr as usize]).count()
    }

    fn run_through(&self, proxy: &Proxy) -> Launch {
        self.command(&["run"])
            .file("oncesink.toml", &self.file.replace(address(&self.place.url), address(proxy.url())))
    }

    /// While it waits for the answer to a COMMIT, which the server has done every other time.
    pub(super) async fn kill_at_a_commit(&self, nth: u32) {
        let (proxy, commit) = (Proxy::start(&self.place.url), Point::CommitOf("SET last_offset".into()));
        proxy.arm_times(1 + nth * 3, commit.clone(), Action::Delay(Duration::ZERO));
        proxy.arm(commit, if nth.is_multiple_of(2) { Action::StallAfter } else { Action::StallBefore });
        let process = Watched::start(self.run_through(&proxy));
        process.until(async |_| proxy.seen().stalls > 0).await.expect("a commit");
        process.kill9();
    }

    pub(super) async fn stop_amid_rows(&self) {
        let proxy = Proxy::start(&self.place.url);
        proxy.arm_times(
            100,
            Point::CommitOf("SET last_offset".into()),
            Action::Delay(Duration::from_millis(300)),
        );
        let sql = format!("SELECT count(*) FROM {}", self.name);
        let before = self.database.integers(&sql).await;
        let process = self.run_through(&proxy).start();
        eventually_within(PATIENCE, || self.database.integers(&sql), |now| *now > before).await;
        process.terminate();
        assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
    }

    async fn rows(&self) -> Vec<[i64; 2]> {
        self.database.table(&format!("SELECT id, nr FROM {}", self.name)).await
    }

    /// A row that holds an older record than the last of its key counts as missing.
    pub(super) async fn count(&self, step: &str) {
        let expected: BTreeMap<i64, i64> = self.sent.iter().map(|(id, _)| *id).zip(0..).collect();
        let rows = self.rows().await;
        let found: BTreeMap<i64, i64> = rows.iter().map(|[id, nr]| (*id, *nr)).collect();
        let missing = expected.iter().filter(|(id, nr)| found.get(id) != Some(nr)).count();
        let doubled = rows.len() - found.len();
        println!(
            "{}: {step}: {} records, {} rows, {missing} missing, {doubled} doubled",
            self.name,
            self.sent.len(),
            rows.len()
        );
        assert_eq!((missing, doubled), (0, 0));
    }
}
