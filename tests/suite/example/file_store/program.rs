//! Runs the commands of a program that adds the file store to the bundled targets, and kills and suspends it.

use std::path::PathBuf;

use oncesink::entries::EntryStore;
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use super::directory::Directory;
use super::lines::offsets;
use crate::harness::{CommandOutput, TIMEOUT, command_output};

/// A topic, a directory, and the example program that copies from one to the other.
pub(super) struct FileStorePipeline {
    pub(super) kafka: &'static Kafka,
    pub(super) topic: String,
    folder: tempfile::TempDir,
    partitions: i32,
    kafka_lines: &'static str,
    pub(super) sink_lines: &'static str,
    /// Extra options of the target, with a leading comma.
    pub(super) target: &'static str,
    pub(super) produced: i64,
}

impl FileStorePipeline {
    pub(super) async fn new(stem: &str, partitions: i32) -> Self {
        let kafka = Servers::shared().await.kafka();
        let topic = kafka.topic(stem, partitions).await;
        let folder = tempfile::tempdir().expect("a folder");
        Self { kafka, topic, folder, partitions, kafka_lines: "", sink_lines: "", target: "", produced: 0 }
    }

    pub(super) fn directory(&self) -> PathBuf {
        self.folder.path().to_owned()
    }

    fn config(&self) -> String {
        format!(
            "[kafka]\nbrokers = \"{}\"\n{}\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.archive]\ntopics = [\"{}\"]\ngroup = \"{}\"\n{}\n\
             target = {{ kind = \"lines\", url = \"lines://{}\"{} }}\n",
            self.kafka.bootstrap(),
            self.kafka_lines,
            self.topic,
            self.topic,
            self.sink_lines,
            self.directory().display(),
            self.target
        )
    }

    pub(super) fn launch(&self) -> Launch {
        Launch::new(super::super::example("file_store")).file("oncesink.toml", &self.config())
    }

    /// Runs the program with this line to its end. An `@` at the start of a word stands for the topic.
    pub(super) async fn command(&self, line: &str) -> CommandOutput {
        let line = line.replace(" @", &format!(" {}", self.topic));
        command_output(self.launch().args(line.split(' ')).run(TIMEOUT).await)
    }

    pub(super) fn run(&self) -> Process {
        self.launch().args(["run"]).env("RUST_LOG", "info").start()
    }

    /// Produces `count` more records to each partition.
    pub(super) async fn produce(&mut self, count: i64) {
        let first = self.produced;
        self.produced += count;
        let records = (0..self.partitions)
            .flat_map(|p| (first..first + count).map(move |n| Record::to(p).value(format!("{{\"n\":{n}}}"))));
        self.kafka.produce(&self.topic, records).await;
    }

    pub(super) fn count(&self) -> i64 {
        offsets(&self.directory()).values().map(|offsets| offsets.len() as i64).sum()
    }

    pub(super) async fn wait_for_count(&self, count: i64) {
        eventually_within(TIMEOUT, async || self.count(), |found| *found >= count).await;
    }

    /// Checks that each record has exactly one line, in the order of its partition.
    pub(super) fn assert_each_written_once(&self) {
        let found = offsets(&self.directory());
        assert_eq!(found.len() as i32, self.partitions);
        for (partition, offsets) in found {
            assert_eq!(offsets, (0..self.produced).collect::<Vec<_>>(), "partition {partition}");
        }
    }
}

async fn wait_for_log(process: &Process, words: &str) {
    let words = words.to_owned();
    process.wait_for_line(move |line| line.text.contains(&words), TIMEOUT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_configuration_in_the_guide_is_valid() {
    let guide = std::fs::read_to_string("docs/guides/adding-a-target.md").unwrap();
    let file = guide.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let launch = Launch::new(super::super::example("file_store")).file("oncesink.toml", file);
    assert!(
        command_output(launch.args(["config", "--resolved"]).run(TIMEOUT).await)
            .assert_success()
            .contains("largest_line")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn lines_are_written_once_despite_kills() {
    const KILLS: usize = 8;
    let mut fixture = FileStorePipeline::new("filekills", 3).await;
    // A static member gets its partitions back immediately, which leaves time for many kills.
    fixture.kafka_lines = "group.instance.id = \"one\"";
    fixture.sink_lines = "batch = { rows = 100 }";

    for _ in 0..KILLS {
        fixture.produce(2_000).await;
        let before = fixture.count();
        let process = fixture.run();
        fixture.wait_for_count(before + 1).await;
        process.kill9();
    }

    fixture.command("run --until-end").await.assert_success();
    fixture.assert_each_written_once();
}

/// The first process is frozen, replaced by a second one, and then thawed.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_frozen_process_writes_nothing_after_it_was_replaced() {
    let mut fixture = FileStorePipeline::new("filefrozen", 4).await;
    fixture.kafka_lines = "session.timeout.ms = 6000";
    fixture.sink_lines = "batch = { rows = 50 }";
    fixture.produce(3_000).await;

    let first = fixture.run();
    fixture.wait_for_count(500).await;
    first.freeze();
    let frozen_at = fixture.count();
    assert!(frozen_at < 12_000, "the process finished before it could be frozen");

    let second = fixture.run();
    fixture.wait_for_count(12_000).await;
    fixture.assert_each_written_once();

    first.thaw();
    // Wait until both processes own partitions, so that both write the next records.
    let shared = async || {
        let store = EntryStore::new(Directory::at(fixture.directory()), &fixture.topic, "test");
        let rows = store.entries().status(&fixture.topic).await.expect("the status");
        std::collections::BTreeSet::from_iter(rows.into_iter().map(|row| row.owner)).len()
    };
    eventually_within(TIMEOUT, shared, |owners| *owners == 2).await;

    fixture.produce(500).await;
    fixture.wait_for_count(14_000).await;
    assert!(first.is_running() && second.is_running(), "{}\n{}", first.text(), second.text());
    fixture.assert_each_written_once();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_third_partys_program_has_every_command() {
    let mut fixture = FileStorePipeline::new("fileverbs", 1).await;
    // The custom connector's options are validated like those of the bundled ones, which remain available.
    fixture.target = ", larges_line = 5";
    fixture.command("check").await.assert_failure(
        2,
        "unknown option \"larges_line\" in [sinks.archive.target]; did you mean \"largest_line\"?",
    );
    fixture.target = ", largest_line = 100";
    let unknown = Launch::new(super::super::example("file_store"))
        .file("oncesink.toml", &fixture.config().replace("kind = \"lines\"", "kind = \"linse\""));
    let unknown = unknown.args(["check"]).run(TIMEOUT).await;
    command_output(unknown).assert_failure(2, "did you mean \"lines\"?");

    let missing = fixture.config().replace("lines:///", "lines:///missing/");
    let missing = Launch::new(super::super::example("file_store")).file("oncesink.toml", &missing);
    command_output(missing.args(["check"]).run(TIMEOUT).await)
        .assert_failure(3, "is not a directory; create it");
    assert!(fixture.command("migrate").await.assert_success().contains("nothing to do"));

    let long = format!("{{\"n\":\"{}\"}}", "x".repeat(100));
    let records = ["{\"n\":0}", "{\"n\":\n1.00}", &long, "{\"n\":3}", "no JSON", "{\"n\":5}"];
    fixture.kafka.produce(&fixture.topic, records.map(|value| Record::to(0).value(value))).await;
    let well = fixture.command("check").await.assert_success();
    assert!(well.contains("archive: exactly once into ") && well.contains("a directory of lines"), "{well}");
    let shown = fixture.command("preview").await.assert_success();
    assert!(
        shown.contains("-> lines\n       line = ") && shown.contains("longer than largest_line"),
        "{shown}"
    );
    assert_eq!(fixture.count(), 0, "read-only commands must not write anything");

    let process = fixture.run();
    wait_for_log(&process, &format!("file_store skip archive {}/0 --expect 2 --reason", fixture.topic)).await;
    let http = Http::of(&process).await;
    http.scrape_until(TIMEOUT, |scrape| scrape.sum("oncesink_stored_offset", &[]) == 2.0).await;
    let status = async || fixture.command("status").await.assert_success();
    let stopped = |status: &String| status.contains("stopped") && status.contains("largest_line");
    eventually_within(TIMEOUT, status, stopped).await;
    fixture.command("skip @/0 --expect 1 --reason no").await.assert_failure(1, "is at offset 2, not at 1");
    fixture.command("skip @/0 --expect 2 --reason known").await.assert_success();
    wait_for_log(&process, &format!("file_store skip archive {}/0 --expect 4 --reason", fixture.topic)).await;
    // The stop is logged before it is stored.
    let status = async || fixture.command("status").await.assert_success();
    eventually_within(TIMEOUT, status, |status: &String| status.contains("stopped")).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert_eq!(offsets(&fixture.directory())[&0], [0, 1, 3]);

    fixture.command("resume @/0 --reason again").await.assert_success();
    fixture.sink_lines = "on_bad_record = \"dead-letter\"";
    fixture.command("run --until-end").await.assert_success();
    assert_eq!(offsets(&fixture.directory())[&0], [0, 1, 3, 5]);
    assert!(fixture.command("status").await.assert_success().contains("1 new dead letter"));
    fixture.command("reset @/0 --to 5 --expect 6 --write-again --reason back").await.assert_success();
    fixture.command("run --until-end").await.assert_success();
    assert_eq!(
        offsets(&fixture.directory())[&0],
        [0, 1, 3, 5, 5],
        "the records must be written again, as requested"
    );
    fixture.command("reset @ --to latest --reason on").await.assert_success();
    let events = fixture.command("events").await.assert_success();
    for kind in ["skipped", "resumed", "reset"] {
        assert!(events.contains(kind), "{kind}: {events}");
    }
    let line = super::lines::lines(&fixture.directory()).swap_remove(1);
    assert!(line.ends_with("\"value\":{\"n\": 1.00}}"), "the value must be unchanged: {line}");
}

/// The directory has lines that the offsets of the new group do not account for.
#[tokio::test(flavor = "multi_thread")]
async fn new_group_needs_into_rows_to_write_everything_again() {
    let mut fixture = FileStorePipeline::new("fileagain", 1).await;
    fixture.produce(5).await;
    fixture.command("run --until-end").await.assert_success();

    let renamed = fixture.config().replace(&format!("group = \"{}\"", fixture.topic), "group = \"another\"");
    let launch = |file: &str| {
        let launch = Launch::new(super::super::example("file_store")).file("oncesink.toml", file);
        launch.args(["run", "--until-end"]).run(TIMEOUT)
    };
    command_output(launch(&renamed).await).assert_failure(3, "lines holds rows already");

    let accepted = renamed.replace("group = ", "into_rows = \"accept\"\ngroup = ");
    command_output(launch(&accepted).await).assert_success();
    assert_eq!(fixture.count(), 10);
}
