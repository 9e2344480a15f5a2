//! Stalls a starting or running sink in one way, removes the cause, and checks that the sink recovers.

use std::path::Path;

use oncesink_test_support::disk::Disk;
use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::scrape::Http;
use rdkafka::consumer::BaseConsumer;

use super::EACH;
use super::others::member;
use super::site::Site;
use super::ways::{Told, Way};
use crate::harness::{TIMEOUT, TestPipeline};

const FIRST: &str = "first-4711";
const SECOND: &str = "second-4711";

/// A resource that stalls the sink until it is dropped.
#[allow(dead_code, reason = "held, and not looked at")]
enum Holding<S: Site> {
    Nothing,
    Member(Box<BaseConsumer>),
    Row(S::Holder),
}

/// A sink and the fault that stalls it.
pub(super) struct StallScenario<S: Site> {
    way: Way,
    pipeline: TestPipeline<S>,
    disk: Option<(Disk, S::Server)>,
    holding: Holding<S>,
    /// The number of records that are not expected in the table.
    lost: i64,
}

impl<S: Site> StallScenario<S> {
    pub(super) async fn of(way: Way) -> Self {
        let stem = format!("still_{way:?}").to_lowercase();
        let (disk, mut pipeline) = if way == Way::Disk {
            let disk = Disk::new(S::FILES);
            let (server, pipeline) = S::on(&disk, &stem, 2).await;
            (Some((disk, server)), pipeline)
        } else {
            (None, TestPipeline::create(&stem, 2).await)
        };
        // Each stalled writer logs a line, so a single writer makes the count predictable.
        pipeline.sink_lines = "writers = 1".into();
        Self { way, pipeline, disk, holding: Holding::Nothing, lost: 0 }
    }

    pub(super) async fn run(mut self) {
        self.before().await;
        let process = self.pipeline.run();
        let http = Http::of(&process).await;
        self.meanwhile().await;
        let message = self.told(&process, &http).await;
        let command = self.way.told::<S>().command.map(|begin| {
            let from = message.find(begin).unwrap_or_else(|| panic!("no {begin} in {message}"));
            message[from..].lines().next().expect("a command").to_owned()
        });
        self.mend(command.as_deref()).await;
        self.clean(&process, &http).await;
        process.terminate();
        assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{:?}: {}", self.way, process.text());
    }

    /// Sets up the faults that exist before the sink starts.
    async fn before(&mut self) {
        let topic = self.pipeline.topic.clone();
        self.pipeline.produce(EACH).await;
        match self.way {
            Way::Group => {
                let right = ["--allow-principal", "User:other", "--operation", "Read", "--group", &topic];
                self.pipeline.kafka.acls(&right).await;
            }
            Way::Assignor => self.holding = Holding::Member(Box::new(member(&self.pipeline, "range").await)),
            Way::TableAtStart => self.take_table_away().await,
            Way::Password => self.pipeline.url = self.pipeline.schema.login(FIRST).await,
            Way::Expired => {
                self.pipeline.run_until_end().await;
                self.pipeline.produce(EACH).await;
                self.lost = EACH / 2;
                self.pipeline.kafka.delete_records(&topic, 0, EACH + self.lost).await;
            }
            _ => {}
        }
    }

    /// Injects the faults that occur while the sink runs.
    async fn meanwhile(&mut self) {
        let topic = self.pipeline.topic.clone();
        if matches!(self.way, Way::Group | Way::Assignor | Way::TableAtStart | Way::Expired) {
            return;
        }
        self.pipeline.wait_for_all_rows().await;
        match self.way {
            Way::Topic => {
                // From now on, the topic's ACL admits only another user.
                let right = ["--allow-principal", "User:other", "--operation", "Read", "--topic", &topic];
                return self.pipeline.kafka.acls(&right).await;
            }
            Way::Table => self.take_table_away().await,
            Way::Row => self.holding = Holding::Row(self.pipeline.schema.hold(&topic).await),
            Way::Disk => self.disk().fill(),
            Way::Password => self.pipeline.schema.change_password(&self.pipeline.url, SECOND).await,
            Way::Record => {
                self.pipeline.kafka.produce(&topic, [Record::to(0).value("{\"seq\":\"abc\"}")]).await;
            }
            _ => {}
        }
        // On a full disk, the rows must exceed the free space in the table's last pages.
        self.pipeline.produce(if self.way == Way::Disk { 2_000 } else { EACH }).await;
    }

    /// Removes the fault, by running the command from the log unchanged if there is one.
    async fn mend(&mut self, command: Option<&str>) {
        if let Some(command) = command {
            return match command.strip_prefix("kafka-acls.sh ") {
                Some(arguments) => {
                    self.pipeline.kafka.acls(&arguments.split(' ').collect::<Vec<_>>()).await;
                }
                None => self.carry_out(command).await,
            };
        }
        match self.way {
            Way::Table | Way::TableAtStart => {
                let topic = &self.pipeline.topic;
                let back = format!("ALTER TABLE {topic}_away RENAME TO \"{topic}\"");
                self.pipeline.schema.execute(&back).await;
            }
            Way::Disk => self.disk().free(),
            Way::Password => self.pipeline.schema.change_password(&self.pipeline.url, FIRST).await,
            _ => self.holding = Holding::Nothing,
        }
    }

    async fn carry_out(&self, command: &str) {
        let program = Path::new(env!("CARGO_BIN_EXE_oncesink")).parent().expect("a folder");
        let path = format!("{}:{}", program.display(), std::env::var("PATH").unwrap_or_default());
        let shell = Launch::new("/bin/sh").file("oncesink.toml", &self.pipeline.config()).env("PATH", &path);
        let (code, lines) = shell.args(["-c", command]).run(TIMEOUT).await;
        assert_eq!(code, 0, "{command}: {lines:?}");
    }

    async fn take_table_away(&self) {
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
    async fn told(&self, process: &Process, http: &Http) -> String {
        let way = self.way;
        let Told { says, cause, whole, .. } = way.told::<S>();
        // Quotes are escaped in JSON log lines.
        let escaped = says.replace('"', "\\\"");
        let line = process.wait_for_line(move |line| line.text.contains(&escaped), TIMEOUT).await;
        eventually(TIMEOUT, || async {
            let (status, text) = http.get("/readyz").await;
            (text.contains(says) && status == if whole { 503 } else { 200 }).then_some(())
        })
        .await;
        let scrape = http.scrape().await;
        let standing = scrape.value("oncesink_standstills", &[("cause", cause)]);
        assert!(standing.is_some_and(|count| count >= 1.0), "{way:?}: {standing:?} of {cause}");
        assert_eq!(scrape.value("oncesink_sink_up", &[]), Some(f64::from(u8::from(!whole))), "{way:?}");
        eventually(TIMEOUT, || async { self.status().await.contains(says).then_some(()) }).await;
        message(&line.text)
    }

    /// Checks that rows are written again, and that the log, `/readyz`, the metrics and `status` agree.
    async fn clean(&self, process: &Process, http: &Http) {
        let (way, Told { says, lines, .. }) = (self.way, self.way.told::<S>());
        self.pipeline.wait_for_rows(self.pipeline.expected_rows() - self.lost).await;
        super::ready(http).await;
        let scrape = http.scrape().await;
        assert_eq!(scrape.sum("oncesink_standstills", &[]), 0.0, "{way:?}");
        assert_eq!(scrape.value("oncesink_sink_up", &[]), Some(1.0), "{way:?}");
        eventually(TIMEOUT, || async {
            let status = self.status().await;
            (!status.contains(says) && !status.contains("blocked") && status.contains("running"))
                .then_some(())
        })
        .await;
        assert_eq!(
            self.pipeline.schema.count(&self.pipeline.topic).await,
            self.pipeline.expected_rows() - self.lost,
            "{way:?}"
        );
        let escaped = says.replace('"', "\\\"");
        let log = process.lines();
        let told = log.iter().filter(|line| line.text.contains(&escaped)).count();
        // A batch can still fit into the free pages of a full table. The next failure is then a new stall.
        let earlier = log.iter().rev().skip_while(|line| !line.text.contains(&escaped));
        let recoveries = earlier.filter(|line| line.text.contains("recovered after")).count();
        let lines = if way == Way::Disk { lines + recoveries } else { lines };
        assert!((1..=lines).contains(&told), "{way:?} is told {told} times:\n{}", process.text());
        assert!(process.is_running(), "{way:?}: without a restart");
    }
}

/// Returns the message of a JSON log line.
fn message(line: &str) -> String {
    let line: serde_json::Value =
        serde_json::from_str(line).unwrap_or_else(|error| panic!("{line}: {error}"));
    let message = line.get("message").or_else(|| line.get("fields")?.get("message"));
    message.and_then(serde_json::Value::as_str).expect("a message").to_owned()
}
