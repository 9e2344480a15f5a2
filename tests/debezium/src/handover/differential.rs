//! Compares imported configurations with the connectors that they were imported from.
//!
//! Each case has two databases. Kafka Connect writes all records into the first. Into the second, it writes
//! the first half, and the imported oncesink writes the rest. Both must end up with the same tables, column
//! names and types, primary keys and rows.

mod cases;
mod records;
mod sparse;
mod target;
mod values;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use oncesink_test_support::kafka::{Connect, Kafka, Record};
use oncesink_test_support::process::{Launch, Process, program};

pub(crate) use self::cases::CASES;
use self::cases::Case;
use self::records::Half;
use self::target::{Contents, Target};
use crate::place::{Kind, Servers};

/// How long a worker may take to start all connectors and write their records.
const WORKER_TIMEOUT: Duration = Duration::from_secs(1200);
const COMMAND_TIMEOUT: Duration = Duration::from_secs(180);
const PARALLEL: usize = 4;
/// The option for the default time zone of the MySQL test server.
const SERVER_ZONE: &str = "zone = \"+05:00\"";

/// The name that selects the comparison of all pairs of a value and a column type.
pub(crate) const VALUES: &str = "values";

/// A case while it runs.
struct Run {
    case: &'static Case,
    /// Takes the place of `@` in the case, so that no pattern matches the topics of another case.
    prefix: String,
    reference: Target,
    migrated: Target,
    /// The number of records in each topic.
    sent: BTreeMap<String, i64>,
    /// The imported configuration.
    file: String,
    /// The first failure. The remaining steps are skipped after it.
    fault: Option<String>,
}

/// Runs the named cases, or all if `only` is empty, and returns a message for each one that fails.
pub(crate) async fn run(kafka: &Kafka, servers: &Servers, only: &[String]) -> Vec<String> {
    let mut runs = Vec::new();
    let is_chosen = |case: &Case| only.is_empty() || only.iter().any(|name| name == case.name);
    for (number, case) in CASES.iter().enumerate().filter(|(_, case)| is_chosen(case)) {
        let prefix = format!("t{number:02}");
        let setup = case.setup.replace('@', &prefix);
        let reference = Target::new(servers, case.kind, &format!("{prefix}_reference"), &setup).await;
        let migrated = Target::new(servers, case.kind, &format!("{prefix}_migrated"), &setup).await;
        let sent = BTreeMap::new();
        let file = String::new();
        runs.push(Run { case, prefix, reference, migrated, sent, file, fault: None });
    }
    produce(kafka, &mut runs, |case| case.topics, Half::First).await;
    write_with_connect(kafka, &mut runs, |run| &run.migrated).await;
    let mut halfway = Vec::new();
    for run in &runs {
        halfway.push(run.migrated.contents().await);
    }

    produce(kafka, &mut runs, |case| case.topics, Half::Second).await;
    stream::iter(&mut runs).for_each_concurrent(PARALLEL, |run| run.take_over(kafka)).await;
    for half in [Half::First, Half::Second] {
        produce(kafka, &mut runs, |case| case.later_topics, half).await;
    }
    for run in runs.iter_mut().filter(|run| !run.case.later_topics.is_empty()) {
        run.command(&["run", "--until-end"]).await;
    }

    write_with_connect(kafka, &mut runs, |run| &run.reference).await;
    let mut faults = Vec::new();
    for (run, halfway) in runs.iter().zip(halfway) {
        let name = format!("{} on {}", run.case.name, run.case.kind.name());
        match run.compare(&halfway).await {
            Ok(summary) => println!("import: {name}: equal: {summary}"),
            Err(why) => faults.push(format!("import: {name}: {why}\n{}", run.file)),
        }
    }
    let versions = Connect::jdbc_versions();
    let equal = runs.len() - faults.len();
    println!("import: {equal} of {} configurations give the same tables as {versions}", runs.len());
    if only.is_empty() || only.iter().any(|name| name == VALUES) {
        for kind in [Kind::Postgres, Kind::Mysql] {
            faults.extend(values::run(kafka, servers, kind).await);
        }
    }
    faults
}

async fn produce(kafka: &Kafka, runs: &mut [Run], topics: fn(&Case) -> &'static [&'static str], half: Half) {
    let (mut new, mut records) = (BTreeMap::new(), Vec::<(String, Record)>::new());
    for run in runs {
        for (nth, topic) in topics(run.case).iter().enumerate() {
            let topic = topic.replace('@', &run.prefix);
            let batch = records::of(run.case, &topic, nth, half);
            *run.sent.entry(topic.clone()).or_default() += batch.len() as i64;
            records.extend(batch.into_iter().map(|record| (topic.clone(), record)));
            new.insert(topic, 1);
        }
    }
    if half == Half::First && !new.is_empty() {
        kafka.create_topics(&new, &[]).await;
    }
    kafka.produce_to_each(&records).await;
}

/// Runs all connectors until they have committed the records that were sent so far.
///
/// Each kind of database gets its own worker. Within one worker, Debezium's connectors share their column
/// types, so they would all create the types of one database.
async fn write_with_connect(kafka: &Kafka, runs: &mut [Run], target: fn(&Run) -> &Target) {
    let (postgres, mysql): (Vec<_>, _) = runs.iter_mut().partition(|run| run.case.kind == Kind::Postgres);
    for runs in [postgres, mysql].into_iter().filter(|runs| !runs.is_empty()) {
        write_with_worker(kafka, runs, target).await;
    }
}

async fn write_with_worker(kafka: &Kafka, runs: Vec<&mut Run>, target: fn(&Run) -> &Target) {
    let connectors: Vec<String> = runs.iter().map(|run| run.connector(target(run))).collect();
    let connect = Connect::with_committing_sinks(kafka, &connectors);
    let start = Instant::now();
    for run in runs {
        let name = target(run).name.clone();
        let group = kafka.group_offsets(&format!("connect-{name}"));
        for (topic, sent) in &run.sent {
            while run.fault.is_none() && group.of(topic, 1).await != Some(vec![*sent]) {
                assert!(connect.is_running(), "{}", connect.log());
                if connect.log().contains(&format!("{{id={name}-0}}")) || start.elapsed() > WORKER_TIMEOUT {
                    run.fault = Some(format!("the connector {name} did not finish {topic}"));
                }
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        }
    }
    // Print the errors without their stack traces.
    connect.log().lines().filter(|line| !line.starts_with('\t')).for_each(|line| eprintln!("{line:.400}"));
    eprintln!("import: Connect has run {} connectors in {:.0?}", connectors.len(), start.elapsed());
    connect.stop().await;
}

impl Run {
    fn connector(&self, target: &Target) -> String {
        let topics = match self.case.settings.contains("topics.regex") {
            true => String::new(),
            false => format!("topics={}", self.case.topics.join(",")),
        };
        let settings = format!("{}\n{topics}\n{}", cases::COMMON, self.case.settings)
            .replace("type=~", "type=org.apache.kafka.connect.transforms.")
            .replace('\\', r"\\")
            .replace('@', &self.prefix);
        format!("name={}\n{}\n{settings}\n", target.name, target.connection)
    }

    async fn take_over(&mut self, kafka: &Kafka) {
        let launch = Launch::new(program()).file("old.properties", &self.connector(&self.migrated));
        let import = launch.args(["import", "old.properties", "--brokers", kafka.bootstrap()]).start();
        self.expect_success("import", &import).await;
        self.file = std::fs::read_to_string(import.folder().join("oncesink.toml")).unwrap_or_default();
        self.command(&["migrate"]).await;
        // `import` cannot know the server's time zone, so `check` has to name it.
        if self.command(&["check"]).await.contains(&format!("set {SERVER_ZONE}")) {
            self.file = self.file.replace("zone = \"UTC\"", SERVER_ZONE);
        }
        self.command(&["run", "--until-end"]).await;
    }

    /// Returns the output of the command.
    async fn command(&mut self, args: &[&str]) -> String {
        if self.fault.is_some() {
            return String::new();
        }
        let launch = Launch::new(program()).file("oncesink.toml", &self.file).args(args.iter().copied());
        let process = launch.env("ONCESINK_HTTP__LISTEN", "127.0.0.1:0").start();
        self.expect_success(args[0], &process).await;
        process.text()
    }

    async fn expect_success(&mut self, command: &str, process: &Process) {
        let code = tokio::time::timeout(COMMAND_TIMEOUT, process.wait_exit(2 * COMMAND_TIMEOUT)).await;
        if code != Ok(0) {
            self.fault.get_or_insert(format!("{command} ended with {code:?}: {}", process.text()));
        }
    }

    async fn compare(&self, halfway: &Contents) -> Result<String, String> {
        self.fault.clone().map_or(Ok(()), Err)?;
        let expected = self.reference.contents().await;
        let found = self.migrated.contents().await;
        if expected != found {
            return Err(format!("the databases differ\nConnect:\n{expected}oncesink:\n{found}"));
        }
        if halfway.is_empty() || *halfway == found {
            return Err("the case proves nothing, because one half of its records has no effect".to_owned());
        }
        Ok(found.summary())
    }
}
