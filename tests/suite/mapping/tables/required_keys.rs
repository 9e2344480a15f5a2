//! MySQL and MariaDB servers that require a primary key in every table.

use oncesink_test_support::Servers;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::process::Launch;

use super::*;
use crate::harness::Mysql;

#[tokio::test(flavor = "multi_thread")]
async fn new_tables_get_a_key_if_a_setting_requires_one() {
    let settings = [("loose-sql-require-primary-key", "ON"), ("loose-innodb-force-primary-key", "ON")];
    create_tables(&MysqlServer::start_with(&settings).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn clusters_of_galera_get_a_key_in_new_tables() {
    create_tables(&MysqlServer::start_galera(1).await[0]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn clusters_with_group_replication_get_a_key_and_refuse_tables_without_one() {
    let server = MysqlServer::start_group(1).await.remove(0);
    create_tables(&server).await;

    let sink = Pipeline::new(&server).await;
    let config = sink.config("on_bad_record = 'skip'\ntable.table = 'made'");
    sink.db.execute("CREATE TABLE made (id int, name text)").await;
    sink.run(&config, "migrate", 0).await;
    assert!(sink.run(&config, "run --until-end", 3).await.contains("has no primary key"));
    let output = sink.run(&config, "check", 3).await;
    sink.db
        .execute(output.lines().find_map(|line| line.split("requires. Run: ").nth(1)).expect(&output))
        .await;
    sink.fills(&config, "made").await;

    // A unique index on NOT NULL columns is enough for the server.
    sink.db.execute("ALTER TABLE made DROP oncesink_row_id, MODIFY id int NOT NULL UNIQUE").await;
    sink.run(&config, "check", 0).await;
    sink.db
        .execute("ALTER TABLE made ADD PRIMARY KEY (id), ADD parent int, ADD FOREIGN KEY (parent) REFERENCES made (id) ON DELETE CASCADE")
        .await;
    let updates = sink.config("table = { table = 'made', mode = 'update', delete = 'none' }");
    sink.db.execute("ALTER TABLE made DROP INDEX id").await;
    for config in [config, updates] {
        assert!(sink.run(&config, "check", 3).await.contains("no cascading foreign keys"));
    }

    // The table of a custom statement is not known in advance. Its records must wait, and not be skipped.
    let sink = Pipeline::with_records(&server, [1, 2].map(|id| typed(id, &["name"]))).await;
    let config =
        sink.config("on_bad_record = 'skip'\ntable.sql = 'INSERT INTO made (id, name) VALUES (:id, :name)'");
    sink.db.execute("CREATE TABLE made (id int, name text)").await;
    sink.run(&config, "migrate", 0).await;
    let process = command("run").file("oncesink.toml", &config).start();
    wait_for_log(&process, "Each table needs InnoDB and a primary key").await;
    sink.db.execute("ALTER TABLE made ADD PRIMARY KEY (id)").await;
    oncesink_test_support::eventually_within(TIMEOUT, || sink.db.count("made"), |rows| *rows == 2).await;
}

async fn create_tables(server: &MysqlServer) {
    for is_reviewed in [false, true] {
        let sink =
            Pipeline::with_records(server, [r#"{"id":1}"#; 2].map(|row| Record::to(0).value(row))).await;
        let init = format!(
            "init {} --brokers {} --target {}",
            sink.topic,
            sink.brokers,
            sink.db.database.root_url()
        );
        let file = |process: &Process, name| std::fs::read_to_string(process.folder().join(name)).unwrap();
        let mut create = command(&format!("{init} --create"));
        if is_reviewed {
            let first = finished(command(&init), 0).await;
            for name in ["oncesink.toml", "oncesink.sql"] {
                create = create.file(name, &file(&first, name));
            }
        }
        let created = finished(create, 0).await;
        assert!(created.text().contains("a generated primary key"), "{}", created.text());
        assert_eq!(file(&created, "oncesink.sql").contains("oncesink_row_id"), !is_reviewed);
        sink.fills(&file(&created, "oncesink.toml"), &sink.topic).await;
    }
    for (options, key) in [
        ("mode = 'insert'", "oncesink_row_id"),
        ("mode = 'replace', rows = 'value', key = ['id']", "oncesink_row_id"),
        ("mode = 'upsert', delete = 'none'", "id"),
    ] {
        let sink = Pipeline::new(server).await;
        let config = sink.config(&section(&format!("{BOTH}, {options}")));
        sink.run(&config, "migrate", 0).await;
        sink.fills(&config, "made").await;
        let primary = "SELECT concat(column_name) FROM information_schema.statistics
                       WHERE table_schema = DATABASE() AND table_name = 'made' AND index_name = 'PRIMARY'";
        assert_eq!(sink.db.texts(primary).await, [key]);
    }
}

fn command(line: &str) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink"))
        .env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0")
        .args(line.split(' '))
}

async fn finished(launch: Launch, code: i32) -> Process {
    let process = launch.start();
    assert_eq!(process.wait_exit(TIMEOUT).await, code, "{}", process.text());
    process
}

/// A topic with two records, and an empty database. A [`TestPipeline`] would create tables without a primary
/// key.
struct Pipeline {
    brokers: &'static str,
    topic: String,
    db: Mysql,
}

impl Pipeline {
    async fn new(server: &MysqlServer) -> Self {
        Self::with_records(server, [typed(1, &[]), typed(2, &["name"])]).await
    }

    async fn with_records(server: &MysqlServer, records: [Record; 2]) -> Self {
        let kafka = Servers::shared().await.kafka();
        let topic = kafka.topic("keys", 1).await;
        kafka.produce(&topic, records).await;
        Self { brokers: kafka.bootstrap(), topic, db: Mysql::on(server, "keys").await }
    }

    fn config(&self, lines: &str) -> String {
        let (Self { brokers, topic, .. }, url) = (self, self.db.url());
        format!(
            "[kafka]\nbrokers = '{brokers}'\n[sinks.{topic}]\ntopics = ['{topic}']\n\
             target = {{ kind = 'mysql', url = '{url}' }}\n{lines}\n"
        )
    }

    async fn run(&self, config: &str, line: &str, code: i32) -> String {
        finished(command(line).file("oncesink.toml", config), code).await.text()
    }

    async fn fills(&self, config: &str, table: &str) {
        for line in ["check", "run --until-end", "verify"] {
            self.run(config, line, 0).await;
        }
        assert_eq!(self.db.count(table).await, 2);
    }
}
