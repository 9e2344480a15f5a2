//! Stalls a starting or running sink in one way, removes the cause, and checks that the sink recovers.

use std::path::Path;

use oncesink_test_support::disk::Disk;
use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::scrape::Http;
use rdkafka::consumer::BaseConsumer;

use super::RECORDS_PER_PARTITION;
use super::causes::{ExpectedReport, StallCause};
use super::databases::StallDatabase;
use super::others::join_group;
use crate::harness::{TIMEOUT, TestPipeline};

const FIRST_PASSWORD: &str = "first-4711";
const SECOND_PASSWORD: &str = "second-4711";

/// A resource that stalls the sink until it is dropped.
#[allow(dead_code, reason = "the values are only kept alive")]
enum Blocker<S: StallDatabase> {
    Nothing,
    Member(Box<BaseConsumer>),
    Row(S::OffsetLock),
}

/// A sink and the fault that stalls it.
pub(super) struct StallScenario<S: StallDatabase> {
    cause: StallCause,
    pipeline: TestPipeline<S>,
    disk: Option<(Disk, S::Server)>,
    blocker: Blocker<S>,
    /// The number of records that are not expected in the table.
    lost: i64,
}

impl<S: StallDatabase> StallScenario<S> {
    pub(super) async fn of(cause: StallCause) -> Self {
        let stem = format!("still_{cause:?}").to_lowercase();
        let (disk, mut pipeline) = if cause == StallCause::Disk {
            let disk = Disk::new(S::DATA_FILES);
            let (server, pipeline) = S::on(&disk, &stem, 2).await;
            (Some((disk, server)), pipeline)
        } else {
            (None, TestPipeline::create(&stem, 2).await)
        };
        // Each stalled writer logs a line, so a single writer makes the count predictable.
        pipeline.sink_lines = "writers = 1".into();
        Self { cause, pipeline, disk, blocker: Blocker::Nothing, lost: 0 }
    }

    pub(super) async fn run(mut self) {
        self.inject_before_start().await;
        let process = self.pipeline.run();
        let http = Http::of(&process).await;
        self.inject_while_running().await;

        let message = self.wait_for_report(&process, &http).await;
        let command = self.cause.expected_report::<S>().command.map(|prefix| {
            let from = message.find(prefix).unwrap_or_else(|| panic!("no {prefix} in {message}"));
            message[from..].lines().next().expect("a command").to_owned()
        });

        self.remove_fault(command.as_deref()).await;
        self.assert_recovered(&process, &http).await;
        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{:?}: {}", self.cause, process.text());
    }

    /// Sets up the faults that exist before the sink starts.
    async fn inject_before_start(&mut self) {
        let topic = self.pipeline.topic.clone();
        self.pipeline.produce(RECORDS_PER_PARTITION).await;
        match self.cause {
            StallCause::Group => {
                let acl = ["--allow-principal", "User:other", "--operation", "Read", "--group", &topic];
                self.pipeline.kafka.acls(&acl).await;
            }
            StallCause::Assignor => {
                // Without stored offsets, the sink would wait outside the group instead of joining it.
                self.pipeline.run_until_end().await;
                self.pipeline.produce(RECORDS_PER_PARTITION).await;
                self.blocker = Blocker::Member(Box::new(join_group(&self.pipeline, "range").await))
            }
            StallCause::TableAtStart => self.rename_table().await,
            StallCause::Password => self.pipeline.url = self.pipeline.schema.login(FIRST_PASSWORD).await,
            StallCause::Expired => {
                self.pipeline.run_until_end().await;
                self.pipeline.produce(RECORDS_PER_PARTITION).await;
                self.lost = RECORDS_PER_PARTITION / 2;
                self.pipeline.kafka.delete_records(&topic, 0, RECORDS_PER_PARTITION + self.lost).await;
            }
            _ => {}
        }
    }

    /// Injects the faults that occur while the sink runs.
    async fn inject_while_running(&mut self) {
        let topic = self.pipeline.topic.clone();
        if matches!(
            self.cause,
            StallCause::Group | StallCause::Assignor | StallCause::TableAtStart | StallCause::Expired
        ) {
            return;
        }
        self.pipeline.wait_for_all_rows().await;
        match self.cause {
            StallCause::Topic => {
                // From now on, the topic's ACL admits only another user.
                let acl = ["--allow-principal", "User:other", "--operation", "Read", "--topic", &topic];
                return self.pipeline.kafka.acls(&acl).await;
            }
            StallCause::Table => self.rename_table().await,
            StallCause::Row => {
                self.blocker = Blocker::Row(self.pipeline.schema.lock_offset_row(&topic).await)
            }
            StallCause::Disk => self.disk().fill(),
            StallCause::Password => {
                self.pipeline.schema.change_password(&self.pipeline.url, SECOND_PASSWORD).await
            }
            StallCause::Record => {
                self.pipeline.kafka.produce(&topic, [Record::to(0).value("{\"seq\":\"abc\"}")]).await;
            }
            _ => {}
        }
        // On a full disk, the rows must exceed the free space in the table's last pages.
        self.pipeline
            .produce(if self.cause == StallCause::Disk { 2_000 } else { RECORDS_PER_PARTITION })
            .await;
    }

    /// Removes the fault, by running the command from the log unchanged if there is one.
    async fn remove_fault(&mut self, command: Option<&str>) {
        if let Some(command) = command {
            return match command.strip_prefix("kafka-acls.sh ") {
                Some(arguments) => {
                    self.pipeline.kafka.acls(&arguments.split(' ').collect::<Vec<_>>()).await;
                }
                None => self.run_in_shell(command).await,
            };
        }
        match self.cause {
            StallCause::Table | StallCause::TableAtStart => {
                let topic = &self.pipeline.topic;
                let rename_back = format!("ALTER TABLE {topic}_away RENAME TO \"{topic}\"");
                self.pipeline.schema.execute(&rename_back).await;
            }
            StallCause::Disk => self.disk().free(),
            StallCause::Password => {
                self.pipeline.schema.change_password(&self.pipeline.url, FIRST_PASSWORD).await
            }
            _ => self.blocker = Blocker::Nothing,
        }
    }

    async fn run_in_shell(&self, command: &str) {
        let program = Path::new(env!("CARGO_BIN_EXE_oncesink")).parent().expect("a folder");
        let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap_or_default());
        let shell = Launch::new("/bin/sh").file("oncesink.toml", &self.pipeline.config()).env("PATH", &path);
        let command = command.replace("\"...\"", "tested");
        let (code, lines) = shell.args(["-c", &command]).run(TIMEOUT).await;
        assert_eq!(code, 0, "{command}: {lines:?}");
    }

    async fn rename_table(&self) {
        let topic = &self.pipeline.topic;
        self.pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" RENAME TO {topic}_away")).await;
    }

    fn disk(&self) -> &Disk {
        &self.disk.as_ref().expect("a disk").0
    }

    async fn status(&self) -> String {
        let (_, lines) = self.pipeline.command(&["status"]).run(TIMEOUT).await;
        lines.iter().map(|line| format!("{}\n", line.text)).collect()
    }

    /// Waits for the stall in the log, and then checks `/readyz`, the metrics and `status`.
    async fn wait_for_report(&self, process: &Process, http: &Http) -> String {
        let cause = self.cause;
        let ExpectedReport { expected, label, affects_whole_sink, .. } = cause.expected_report::<S>();
        // Quotes are escaped in JSON log lines.
        let escaped = expected.replace('"', "\\\"");
        let line = process.wait_for_line(move |line| line.text.contains(&escaped), TIMEOUT).await;

        eventually(TIMEOUT, || async {
            let (status, text) = http.get("/readyz").await;
            (text.contains(expected) && status == if affects_whole_sink { 503 } else { 200 }).then_some(())
        })
        .await;

        let scrape = http.scrape().await;
        let stalls = scrape.value("oncesink_standstills", &[("cause", label)]);
        assert!(
            stalls.is_some_and(|count| count >= 1.0),
            "{cause:?}: {stalls:?} stalls with the label {label}"
        );
        assert_eq!(
            scrape.value("oncesink_sink_up", &[]),
            Some(f64::from(u8::from(!affects_whole_sink))),
            "{cause:?}"
        );
        eventually(TIMEOUT, || async { self.status().await.contains(expected).then_some(()) }).await;
        message(&line.text)
    }

    /// Checks that rows are written again, and that the log, `/readyz`, the metrics and `status` agree.
    async fn assert_recovered(&self, process: &Process, http: &Http) {
        let cause = self.cause;
        let ExpectedReport { expected, lines, .. } = cause.expected_report::<S>();
        self.pipeline.wait_for_rows(self.pipeline.expected_rows() - self.lost).await;
        super::wait_until_ready(http).await;
        let scrape = http.scrape().await;
        assert_eq!(scrape.sum("oncesink_standstills", &[]), 0.0, "{cause:?}");
        assert_eq!(scrape.value("oncesink_sink_up", &[]), Some(1.0), "{cause:?}");

        eventually(TIMEOUT, || async {
            let status = self.status().await;
            (!status.contains(expected) && !status.contains("blocked") && status.contains("running"))
                .then_some(())
        })
        .await;
        assert_eq!(
            self.pipeline.schema.count(&self.pipeline.topic).await,
            self.pipeline.expected_rows() - self.lost,
            "{cause:?}"
        );

        let escaped = expected.replace('"', "\\\"");
        let log = process.lines();
        let reports = log.iter().filter(|line| line.text.contains(&escaped)).count();
        // A batch can still fit into the free pages of a full table. The next failure is then a new stall.
        let earlier = log.iter().rev().skip_while(|line| !line.text.contains(&escaped));
        let recoveries = earlier.filter(|line| line.text.contains("recovered after")).count();
        let lines = if cause == StallCause::Disk { lines + recoveries } else { lines };
        assert!((1..=lines).contains(&reports), "{cause:?} is logged {reports} times:\n{}", process.text());
        assert!(process.is_running(), "{cause:?}: the sink must recover without a restart");
    }
}

/// Returns the message of a JSON log line.
fn message(line: &str) -> String {
    let line: serde_json::Value =
        serde_json::from_str(line).unwrap_or_else(|error| panic!("{line}: {error}"));
    let message = line.get("message").or_else(|| line.get("fields")?.get("message"));
    message.and_then(serde_json::Value::as_str).expect("a message").to_owned()
}
