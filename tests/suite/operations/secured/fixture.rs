//! A pipeline between the secured servers, and checks of the messages for refused connections.

use std::path::Path;
use std::sync::Arc;

use oncesink_test_support::Secured;
use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::mysql::SecuredMysql;
use oncesink_test_support::postgres::{Schema, SecuredPostgres};
use oncesink_test_support::process::{Line, Stream};
use tokio::sync::Semaphore;

use crate::harness::{Mysql, TIMEOUT, TestDatabaseServer, TestPipeline};

/// A recognisable password, which must never appear in the command's output.
pub(super) const PASSWORD: &str = "hunter2-s3cret";

/// A pipeline whose sink has its own Kafka user and database account. The default database is Postgres.
pub(super) struct SecuredPipeline<P = Schema> {
    pub(super) secured: Arc<Secured>,
    pub(super) pipeline: TestPipeline<P>,
    /// The name of both the Kafka user and the database account.
    pub(super) name: String,
}

impl SecuredPipeline {
    pub(super) async fn new(stem: &str, partitions: i32) -> Self {
        let secured = Secured::shared().await;
        Self::on(&secured, &secured.postgres, stem, partitions).await
    }

    /// Creates a pipeline on a dedicated database server.
    pub(super) async fn on(
        secured: &Arc<Secured>,
        postgres: &SecuredPostgres,
        stem: &str,
        partitions: i32,
    ) -> Self {
        let mut pipeline = TestPipeline::with_servers(kafka_of(secured), postgres, stem, partitions).await;
        let name = pipeline.schema.name().to_owned();
        pipeline.schema
            .execute(&format!(
                "CREATE ROLE {name} LOGIN PASSWORD '{PASSWORD}' IN ROLE oncesink_by_both;
                 GRANT USAGE ON SCHEMA {name} TO {name}; GRANT SELECT, INSERT, UPDATE ON ALL TABLES IN SCHEMA {name} TO {name};
                 GRANT USAGE ON ALL SEQUENCES IN SCHEMA {name} TO {name}"
            ))
            .await;
        let (certificate, key) = secured.client(&name);
        pipeline.url = url(
            "postgres",
            &format!("{name}:{PASSWORD}@localhost:{}/postgres", postgres.port()),
            &[
                ("sslmode", "verify-full"),
                ("sslrootcert", &secured.ca().display().to_string()),
                ("sslcert", &certificate.display().to_string()),
                ("sslkey", &key.display().to_string()),
                ("options", &format!("-c%20search_path%3D{name}")),
            ],
        );
        Self::entered(secured, pipeline, name).await
    }
}

impl SecuredPipeline<Mysql> {
    /// Creates a pipeline on the shared secured MySQL or MariaDB server.
    pub(super) async fn mysql(stem: &str, partitions: i32) -> Self {
        let secured = Secured::shared().await;
        Self::mysql_on(&secured, secured.mysql().await, stem, partitions).await
    }

    /// Creates a pipeline on a dedicated MySQL or MariaDB server.
    pub(super) async fn mysql_on(
        secured: &Arc<Secured>,
        mysql: &SecuredMysql,
        stem: &str,
        partitions: i32,
    ) -> Self {
        let place = Mysql::on(mysql, stem).await;
        let mut pipeline = TestPipeline::with_database(kafka_of(secured), place, stem, partitions).await;
        let database = &pipeline.schema.database;
        let name = format!("s{}", database.account());
        database
            .execute_as_root(&format!(
                "CREATE USER {name}@'%' IDENTIFIED BY '{PASSWORD}' REQUIRE SUBJECT '/CN={name}';
                 GRANT SELECT, INSERT, UPDATE, DELETE ON {}.* TO {name}@'%'",
                database.name()
            ))
            .await;
        let (certificate, key) = secured.client(&name);
        pipeline.url = url(
            "mysql",
            &format!("{name}:{PASSWORD}@localhost:{}/{}", mysql.port(), database.name()),
            &[
                ("ssl-mode", "VERIFY_IDENTITY"),
                ("ssl-ca", &secured.ca().display().to_string()),
                ("ssl-cert", &certificate.display().to_string()),
                ("ssl-key", &key.display().to_string()),
            ],
        );
        Self::entered(secured, pipeline, name).await
    }
}

impl<P: TestDatabaseServer> SecuredPipeline<P> {
    /// Creates the Kafka user, and configures the pipeline to log in with it.
    async fn entered(secured: &Arc<Secured>, mut pipeline: TestPipeline<P>, name: String) -> Self {
        let (user, shared) = (name.clone(), Arc::clone(secured));
        tokio::task::spawn_blocking(move || shared.kafka.set_password(&user, PASSWORD)).await.unwrap();
        pipeline.brokers = format!("localhost:{}", secured.kafka.password_port());
        pipeline.kafka_lines = kafka_lines(&name, PASSWORD, &secured.ca());
        Self { secured: Arc::clone(secured), pipeline, name }
    }

    /// Returns the configuration with these replacements.
    fn changed(&self, changes: &[(String, String)]) -> String {
        let mut file = self.pipeline.config();
        for (from, to) in changes {
            assert!(file.contains(from.as_str()), "{from} is in the file:\n{file}");
            file = file.replace(from.as_str(), to);
        }
        file
    }

    /// Runs a case, and describes any difference from the expected outcome.
    async fn row(&self, row: &Row) -> Option<String> {
        let file = self.changed(&row.changes);
        let command = |subcommand| self.pipeline.command(&[subcommand]).file("oncesink.toml", &file);
        let mut problems = Vec::new();
        let process = command("run").start();
        let (code, lines) = command("check").run(TIMEOUT).await;
        look(row, "check", (code, 3), &lines, &mut problems);
        let code = process.wait_exit(TIMEOUT).await;
        look(row, "run", (code, 3), &process.lines(), &mut problems);
        (!problems.is_empty()).then(|| format!("## {}\n{}", row.what, problems.join("\n")))
    }

    /// Runs all cases, three at a time.
    pub(super) async fn all(self, rows: Vec<Row>) {
        let (fixture, few) = (Arc::new(self), Arc::new(Semaphore::new(3)));
        let mut running = tokio::task::JoinSet::new();
        for row in rows {
            let (fixture, few) = (Arc::clone(&fixture), Arc::clone(&few));
            running.spawn(async move {
                let _turn = few.acquire().await.unwrap();
                fixture.row(&row).await
            });
        }
        let problems: Vec<String> = running.join_all().await.into_iter().flatten().collect();
        assert!(problems.is_empty(), "{}", problems.join("\n\n"));
    }
}

fn kafka_of(secured: &Secured) -> &'static Kafka {
    Box::leak(Box::new(Kafka::connect(secured.kafka.bootstrap())))
}

/// The lines of `[kafka]` for a user.
pub(super) fn kafka_lines(user: &str, password: &str, ca: &Path) -> String {
    format!(
        "security.protocol = \"SASL_SSL\"\nsasl.mechanism = \"SCRAM-SHA-512\"\nsasl.username = \"{user}\"\n\
         sasl.password = \"{password}\"\nssl.ca.location = \"{}\"\n",
        ca.display()
    )
}

/// A URL with parameters.
pub(super) fn url(scheme: &str, place: &str, parameters: &[(&str, &str)]) -> String {
    let parameters: Vec<String> = parameters.iter().map(|(name, value)| format!("{name}={value}")).collect();
    format!("{scheme}://{place}?{}", parameters.join("&"))
}

/// One case: changes to the configuration, and the message that they must produce.
pub(super) struct Row {
    pub(super) what: &'static str,
    pub(super) changes: Vec<(String, String)>,
    /// Texts that exactly one line must contain: the server, the cause and the configuration key.
    pub(super) says: Vec<String>,
}

/// Returns a case in which both `check` and `run` exit with 3.
pub(super) fn refused(what: &'static str, changes: &[(&str, &str)], says: &[&str]) -> Row {
    let changes = changes.iter().map(|(from, to)| ((*from).to_owned(), (*to).to_owned())).collect();
    Row { what, changes, says: says.iter().map(|part| (*part).to_owned()).collect() }
}

fn look(
    row: &Row,
    subcommand: &str,
    (code, expected): (i32, i32),
    lines: &[Line],
    problems: &mut Vec<String>,
) {
    let text: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
    let text = text.join("\n");
    // Quotes are escaped in JSON log lines.
    let plain = |line: &Line| line.text.replace("\\\"", "\"").replace("\\\\", "\\");
    let says = |line: &Line| row.says.iter().all(|part| plain(line).contains(part.as_str()));
    if text.contains(PASSWORD) || text.contains("PRIVATE KEY") {
        problems.push(format!("{subcommand} tells a secret:\n{text}"));
    }
    let telling = lines.iter().filter(|line| says(line)).count();
    let troubled = |line: &&Line| {
        line.stream == Stream::Err
            && !line.text.contains("CONFWARN")
            // On a busy machine, the command may wait for the broker before it is refused.
            && !line.text.contains("Kafka does not answer")
            && (line.text.contains("\"level\":\"WARN\"") || line.text.contains("\"level\":\"ERROR\""))
    };
    let troubled = lines.iter().filter(troubled).count();
    let most = usize::from(subcommand == "run");
    if code != expected || telling != 1 || troubled > most {
        problems.push(format!(
            "{subcommand}: exit {code}, expected {expected}; {telling} lines say {:?}; {troubled} warnings and errors:\n{text}",
            row.says
        ));
    }
}
