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
        Self::with_kafka_user(secured, pipeline, name).await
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
        let database = Mysql::on(mysql, stem).await;
        let mut pipeline = TestPipeline::with_database(kafka_of(secured), database, stem, partitions).await;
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
        Self::with_kafka_user(secured, pipeline, name).await
    }
}

impl<P: TestDatabaseServer> SecuredPipeline<P> {
    /// Creates the Kafka user, and configures the pipeline to log in with it.
    async fn with_kafka_user(secured: &Arc<Secured>, mut pipeline: TestPipeline<P>, name: String) -> Self {
        let user = name.clone();
        let shared = Arc::clone(secured);
        tokio::task::spawn_blocking(move || shared.kafka.set_password(&user, PASSWORD)).await.unwrap();
        pipeline.brokers = format!("localhost:{}", secured.kafka.password_port());
        pipeline.kafka_lines = kafka_lines(&name, PASSWORD, &secured.ca());
        Self { secured: Arc::clone(secured), pipeline, name }
    }

    /// Returns the configuration with these replacements.
    fn config_with(&self, changes: &[(String, String)]) -> String {
        let mut file = self.pipeline.config();
        for (from, to) in changes {
            assert!(file.contains(from.as_str()), "{from} is in the file:\n{file}");
            file = file.replace(from.as_str(), to);
        }
        file
    }

    /// Runs a case, and describes any difference from the expected outcome.
    async fn run_case(&self, case: &RefusalCase) -> Option<String> {
        let file = self.config_with(&case.changes);
        let command = |subcommand| self.pipeline.command(&[subcommand]).file("oncesink.toml", &file);
        let mut problems = Vec::new();

        let process = command("run").start();
        let (code, lines) = command("check").run(TIMEOUT).await;
        check_output(case, "check", (code, 3), &lines, &mut problems);
        let code = process.wait_exit(TIMEOUT).await;
        check_output(case, "run", (code, 3), &process.lines(), &mut problems);
        (!problems.is_empty()).then(|| format!("## {}\n{}", case.description, problems.join("\n")))
    }

    /// Runs all cases, three at a time.
    pub(super) async fn assert_all_refused(self, cases: Vec<RefusalCase>) {
        let fixture = Arc::new(self);
        let semaphore = Arc::new(Semaphore::new(3));
        let mut running = tokio::task::JoinSet::new();
        for case in cases {
            let fixture = Arc::clone(&fixture);
            let semaphore = Arc::clone(&semaphore);
            running.spawn(async move {
                let _permit = semaphore.acquire().await.unwrap();
                fixture.run_case(&case).await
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
pub(super) fn url(scheme: &str, location: &str, parameters: &[(&str, &str)]) -> String {
    let parameters: Vec<String> = parameters.iter().map(|(name, value)| format!("{name}={value}")).collect();
    format!("{scheme}://{location}?{}", parameters.join("&"))
}

/// One case: changes to the configuration, and the message that they must produce.
pub(super) struct RefusalCase {
    pub(super) description: &'static str,
    pub(super) changes: Vec<(String, String)>,
    /// Texts that exactly one line must contain: the server, the cause and the configuration key.
    pub(super) expected: Vec<String>,
}

/// Returns a case in which both `check` and `run` exit with 3.
pub(super) fn refused(description: &'static str, changes: &[(&str, &str)], expected: &[&str]) -> RefusalCase {
    let changes = changes.iter().map(|(from, to)| ((*from).to_owned(), (*to).to_owned())).collect();
    RefusalCase { description, changes, expected: expected.iter().map(|part| (*part).to_owned()).collect() }
}

fn check_output(
    case: &RefusalCase,
    subcommand: &str,
    (code, expected): (i32, i32),
    lines: &[Line],
    problems: &mut Vec<String>,
) {
    let text: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
    let text = text.join("\n");

    // Quotes are escaped in JSON log lines.
    let unescaped = |line: &Line| line.text.replace("\\\"", "\"").replace("\\\\", "\\");
    let is_expected = |line: &Line| case.expected.iter().all(|part| unescaped(line).contains(part.as_str()));
    if text.contains(PASSWORD) || text.contains("PRIVATE KEY") {
        problems.push(format!("{subcommand} prints a secret:\n{text}"));
    }

    let matching_lines = lines.iter().filter(|line| is_expected(line)).count();
    let is_warning = |line: &&Line| {
        line.stream == Stream::Err
            && !line.text.contains("CONFWARN")
            // On a busy machine, the command may wait for the broker before it is refused.
            && !line.text.contains("Kafka does not answer")
            && (line.text.contains("\"level\":\"WARN\"") || line.text.contains("\"level\":\"ERROR\""))
    };
    let warnings = lines.iter().filter(is_warning).count();
    let max_warnings = usize::from(subcommand == "run");

    if code != expected || matching_lines != 1 || warnings > max_warnings {
        problems.push(format!(
            "{subcommand}: exit {code}, expected {expected}; {matching_lines} lines contain {:?}; {warnings} warnings and errors:\n{text}",
            case.expected
        ));
    }
}
