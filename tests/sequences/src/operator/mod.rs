//! The operator, who has the configuration files and runs the command.
//!
//! Invariant: every command goes through [`Operator::execute`], which tells the reference what the command
//! has consented to. The operator can be careless, but never claims something false with a flag.

mod advice;
mod command;
mod group;
mod letters;
mod steps;
mod time;

use std::time::Duration;

use oncesink_test_support::SeededRandom;
use oncesink_test_support::process::{Launch, program};

pub(crate) use self::advice::Outcome;
use self::command::{Command, Output};
use crate::journal::{Failure, Journal};
use crate::reference::Reference;
use crate::scenario::{Scenario, SinkKind};
use crate::tables::Tables;
use crate::world::{Cluster, Entry, Log, World};

/// The deadline of a command. It is far more than any needs on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(180);

pub(crate) struct Operator<'s> {
    pub(crate) scenario: &'s Scenario,
    pub(crate) world: World<'s>,
    pub(crate) tables: Tables,
    pub(crate) reference: Reference,
    pub(crate) journal: &'s mut Journal,
    pub(crate) random: SeededRandom,
    /// The cluster in `oncesink.toml`. The other one is in `old.toml`.
    pub(crate) cluster: Cluster,
    /// Whether the tables have been replaced by empty ones since the sink last caught up.
    has_new_tables: bool,
    /// Whether the sink has ever been configured for the other cluster.
    pub(crate) has_moved: bool,
    /// Whether the tables have the records that another program has read, while that program is ahead.
    has_records_of_other_program: Option<bool>,
    /// Whether the sink cannot catch up until something changes that the sequence does not change.
    pub(crate) is_waiting: bool,
}

impl<'s> Operator<'s> {
    pub(crate) fn new(
        scenario: &'s Scenario,
        world: World<'s>,
        tables: Tables,
        journal: &'s mut Journal,
    ) -> Self {
        Self {
            scenario,
            world,
            tables,
            reference: Reference::new(scenario.sink),
            journal,
            random: SeededRandom::new(!scenario.seed),
            cluster: Cluster::A,
            has_new_tables: false,
            has_moved: false,
            has_records_of_other_program: None,
            is_waiting: false,
        }
    }

    fn topics_in(&self, cluster: Cluster) -> Vec<String> {
        self.world.logs_in(cluster).map(|log| log.name.clone()).collect()
    }

    /// Returns a configuration that selects all of the sequence's topics in a cluster.
    fn configuration(&self, cluster: Cluster) -> String {
        let Scenario { topic, on_bad_record, .. } = self.scenario;
        let sink = self.scenario.sink_name();
        let brokers = self.world.clusters.get(cluster).bootstrap();
        let topics =
            if self.scenario.has_pattern { vec![format!("^.*{topic}$")] } else { self.topics_in(cluster) };

        let mut text = format!(
            "kafka.brokers = '{brokers}'\nhttp.listen = '127.0.0.1:0'\n[sinks.{sink}]\ntopics = {topics:?}\n\
             group = 'oncesink-{topic}'\non_bad_record = '{on_bad_record}'\n"
        );
        if let SinkKind::Dedupe(id) = self.scenario.sink {
            text += &format!("dedupe = {id}\n");
        }
        text + &self.tables.configuration(sink)
    }

    async fn execute(&mut self, command: &Command) -> Result<Output, Failure> {
        self.reference.world_changed(self.world.take_changes());
        if command.name() == "run" {
            self.reference.before_run(&self.world, self.cluster);
        }

        let output = self.launch(command).await;
        self.journal.command(command.kind(), &command.to_string(), output.code, &output.text);
        // The other codes stand for a wrong command line, or for a crash.
        if ![0, 1, 3, 4].contains(&output.code) {
            return Err(Failure::Progress(format!("the command failed:\n{}", output.text)));
        }

        match command.name() {
            "run" => self.check_run(&output).await?,
            "reset" if output.code == 0 => self.note_reset(command, &output).await,
            "skip" if output.code == 0 => self.note_skip(command),
            _ => {}
        }
        Ok(output)
    }

    /// Runs a command. A `reset` is repeated if a partition had no leader yet, as just after its creation.
    async fn launch(&self, command: &Command) -> Output {
        const ATTEMPTS_MAX: usize = 5;

        let mut output = self.launch_once(command).await;
        for _ in 1..ATTEMPTS_MAX {
            let lacks_leader = output.code == 3 && output.text.contains("leader did not return an offset");
            if command.name() != "reset" || !lacks_leader {
                break;
            }

            output = self.launch_once(command).await;
        }
        output
    }

    async fn launch_once(&self, command: &Command) -> Output {
        let program = program();
        let words = command.words().map(|word| if word == "..." { "a test" } else { word });
        let mut launch = Launch::new(&program).args(words);
        // `init` does not overwrite a configuration.
        if command.name() != "init" {
            launch = launch.file("oncesink.toml", &self.configuration(self.cluster));
            launch = launch.file("old.toml", &self.configuration(self.cluster.other()));
        }

        let (code, lines) = launch.run(TIMEOUT).await;
        let name = program.file_name().expect("a program").to_string_lossy();
        Output::new(&name, code, lines.into_iter().map(|line| line.text))
    }

    async fn check_run(&mut self, output: &Output) -> Result<(), Failure> {
        for log in self.world.logs_in(self.cluster) {
            let stored = self.tables.stored_offsets(self.world.clusters.id(self.cluster), &log.name).await;
            self.reference.has_read(log, &stored);
        }

        let contents = self.tables.contents().await;
        if output.code != 0 || self.is_waiting {
            return self.reference.check_no_duplicates(&contents);
        }
        self.has_new_tables = false;
        self.reference.check_caught_up(&self.world, self.cluster, &contents)
    }

    async fn note_reset(&mut self, command: &Command, output: &Output) {
        let position = command.value("--to").unwrap_or("earliest");
        for log in self.world.logs_in(self.cluster) {
            // The output has a line for each partition that was reset.
            let is_reset = |partition: &usize| {
                let place = format!("{}/{partition}:", log.name);
                let mut results =
                    output.text.lines().filter(|line| !line.to_lowercase().starts_with("warning"));
                results.any(|line| line.split(' ').take(2).any(|word| word == place))
            };
            let partitions: Vec<usize> = (0..log.partitions.len()).filter(is_reset).collect();
            if partitions.is_empty() {
                continue;
            }

            if command.has("--write-again") {
                self.reference.write_again(log);
            }
            match position {
                "stored" => {}
                "copy" if command.has("--from") => {
                    let cluster_id = self.world.clusters.id(self.cluster);
                    let stored = self.tables.stored_offsets(cluster_id, &log.name).await;
                    self.reference.moved_with_comparison(log, &stored);
                }
                "copy" => self.reference.moved_without_comparison(&self.world, log),
                _ => {
                    for partition in partitions {
                        let first = first_offset_at(log, partition, position);
                        let is_ahead =
                            |entry: &Entry| entry.record.partition == partition && entry.offset >= first;
                        self.reference.position_chosen(&self.world, log, Some(partition), is_ahead);
                    }
                }
            }
        }
    }

    fn note_skip(&mut self, command: &Command) {
        let place = command.places().pop().and_then(|place| place.split_once('/'));
        let (topic, partition) = place.expect("a partition");
        let offset = command.value("--expect").and_then(|offset| offset.parse().ok()).expect("an offset");

        let log = self.world.log_named(self.cluster, topic).expect("a topic");
        if let Some(entry) = log.entry(partition.parse().expect("a partition"), offset) {
            self.reference.reject(entry.record.number);
        }
    }
}

/// Returns the offset that a value of `--to` stands for.
fn first_offset_at(log: &Log<'_>, partition: usize, position: &str) -> i64 {
    match position {
        "earliest" => 0,
        "latest" => i64::MAX,
        _ => position.parse().unwrap_or_else(|_| {
            let mut entries = log.partitions[partition].entries.iter();
            entries
                .find(|entry| *time::format(entry.time) >= *position)
                .map_or(i64::MAX, |entry| entry.offset)
        }),
    }
}
