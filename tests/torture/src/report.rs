//! Checks and prints the result of a run, and saves the logs if it failed.
//!
//! Invariant: the line `result:` is always printed, and a run that could not be checked is a failure.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;

use oncesink_test_support::events::{Count, numbers};
use oncesink_test_support::kafka::{Ended, KafkaCluster};
use oncesink_test_support::scrape::Http;

use crate::fault::StepError;
use crate::ledger::{Generation, Ledger};
use crate::outbox::{EVENTS, TABLE};
use crate::run::{Direction, Mode, Run};
use crate::testbed::{COPY, Testbed};
use crate::verdict::{Comparison, Row, Verdict};
use crate::watch::BOUND;
use crate::{catch_panic, database};

/// The results of a run.
pub(crate) struct Report {
    seed: u64,
    pub(crate) run: Run,
    /// Whether all common kinds of fault are injected, so that the controls must write duplicates.
    pub(crate) has_all_common_faults: bool,
    carried_out: BTreeMap<&'static str, usize>,
    failures: Vec<String>,
    records: usize,
    lost: usize,
    doubled: usize,
    out_of_order: usize,
    idle: usize,
}

impl Report {
    pub(crate) fn new(seed: u64, run: Run, has_all_common_faults: bool) -> Self {
        let carried_out = BTreeMap::new();
        Self {
            seed,
            run,
            has_all_common_faults,
            carried_out,
            failures: Vec::new(),
            records: 0,
            lost: 0,
            doubled: 0,
            out_of_order: 0,
            idle: 0,
        }
    }

    /// Records that a planned fault has happened.
    pub(crate) fn carried_out(&mut self, name: &'static str) {
        *self.carried_out.entry(name).or_default() += 1;
    }

    /// Records a reason why the run has failed.
    pub(crate) fn failed(&mut self, why: String) {
        eprintln!("failed: {why}");
        self.failures.push(why);
    }

    /// Waits for the remaining records, stops all processes and checks every row.
    pub(crate) async fn check(&mut self, mut testbed: Testbed) {
        if let Err(error) = catch_panic(self.count(&mut testbed)).await {
            self.failed(format!("checking the result: {error}"));
        }

        if !self.failures.is_empty() {
            let server_log = testbed.server.log().map(|log| ("database".to_owned(), log));
            let logs: Vec<(String, String)> = testbed.instances.logs().chain(server_log).collect();
            self.save_logs(&logs, &testbed.kafka);
        }
    }

    async fn count(&mut self, testbed: &mut Testbed) -> Result<(), StepError> {
        for control in testbed.controls.end(&testbed.kafka).await {
            println!("control {}: rows {}, doubled {}", control.kind, control.rows, control.doubled);
            if control.doubled == 0 && self.has_all_common_faults {
                let (kind, output) = (control.kind, control.last_output);
                self.failed(format!(
                    "void: control {kind} shows no duplicates, so the faults prove nothing; its output: {output}"
                ));
            }
        }

        if let Some(outbox) = &mut testbed.outbox {
            outbox.close().await;
        }
        if let Err(error) = testbed.wait_until_all_written().await {
            self.failed(format!("at the end: {error}"));
            for ledger in testbed.ledgers() {
                let (stored, ends) = (testbed.stored_of(ledger.topic).await, ledger.ends());
                self.idle += ends.iter().enumerate().filter(|(at, end)| stored.get(*at) < Some(end)).count();
            }
        }

        self.check_stalls(testbed).await;
        if testbed.outbox.is_some() {
            let left = format!("SELECT count(*) FROM {TABLE}");
            if let Err(error) = testbed
                .wait_until("the outbox is empty", async || testbed.database().integers(&left).await == [0])
                .await
            {
                self.failed(format!("at the end: {error}"));
            }
        }

        self.check_counters(testbed).await;
        for place in 0..testbed.instances.running.len() {
            if let Err(error) = testbed.instances.stop(place).await {
                self.failed(format!("at the end: {error}"));
            }
        }

        if self.run.direction != Direction::Kafka {
            for ledger in testbed.ledgers() {
                self.check_rewinds(testbed, ledger.topic).await;
            }
        }
        if testbed.outbox.is_some() {
            return self.check_events(testbed).await;
        }

        correct_ledger(testbed).await;
        for ledger in testbed.ledgers() {
            self.check_rows(testbed, &ledger).await;
        }
        Ok(())
    }

    /// Checks that two readers find each event once. One starts now, and the other has read throughout the
    /// run.
    async fn check_events(&mut self, testbed: &Testbed) -> Result<(), StepError> {
        let versions = testbed.outbox().application.versions().await;
        let count = Count::of(&testbed.kafka, EVENTS, &versions).await;
        Count {
            events: self.records,
            lost: self.lost,
            doubled: self.doubled,
            out_of_order: self.out_of_order,
        } = count;

        let followed = testbed.outbox().follower.count(&versions);
        if count.is_exact() && followed.is_exact() {
            return Ok(());
        }
        Err(StepError(format!("read at the end: {count:?}; read all along: {followed:?}")))
    }

    async fn check_stalls(&mut self, testbed: &mut Testbed) {
        let found = testbed.watch.end().await;
        eprintln!("the longest time that a partition was stalled: {:.0?} of {BOUND:?}", found.longest);
        self.idle += found.idle.len();
        for idle in found.idle {
            self.failed(idle);
        }
    }

    /// Checks that the metrics of each instance account for every record that it has read.
    async fn check_counters(&mut self, testbed: &Testbed) {
        for instance in &testbed.instances.running {
            if !instance.process.is_running() {
                let output = instance.process.lines().pop().map(|line| line.text).unwrap_or_default();
                self.failed(format!("an instance has exited unexpectedly; its last line: {output}"));
                continue;
            }

            let scrape = Http::of(&instance.process).await.scrape().await;
            let sum = |what: &str| scrape.sum(&format!("oncesink_records_{what}_total"), &[]);
            let read = sum("read");
            let handled: f64 = ["written", "collapsed", "deleted", "skipped", "dead_lettered", "duplicate"]
                .into_iter()
                .map(sum)
                .sum();

            if read != handled {
                let pid = instance.process.pid();
                self.failed(format!(
                    "the counters of instance {pid} disagree: read {read}, handled {handled}"
                ));
            }
        }
    }

    /// Checks that the event log has an entry for each rewind of a stored offset.
    async fn check_rewinds(&mut self, testbed: &Testbed, topic: &str) {
        let mut logged = testbed.database().table::<3>(&database::logged_rewinds(topic)).await;
        for rewind in testbed.database().table::<3>(&database::rewinds(topic)).await {
            let [partition, was, became] = rewind;
            match logged.iter().position(|event| *event == rewind) {
                Some(place) => drop(logged.swap_remove(place)),
                None => self.failed(format!(
                    "the stored offset of {topic}/{partition} went back from {was} to {became}, and the event log has no entry for it"
                )),
            }
        }
    }

    async fn check_rows(&mut self, testbed: &Testbed, ledger: &Ledger) {
        let topic = ledger.topic;
        let written = written(testbed, ledger).await;
        let stored = testbed.stored_of(topic).await;

        for partition in 0..ledger.partitions() {
            let Some(&stored) = stored.get(partition as usize) else {
                self.failed(format!("{topic}/{partition} has no stored offset"));
                continue;
            };

            let rows = &written[partition as usize];
            let (aborted, ordered) = (ledger.aborted_of(partition), self.run.mode == Mode::Insert);
            for Generation { numbers, stored, records } in ledger.generations(partition, stored) {
                let rows = rows.iter().filter(|row| numbers.contains(&row.seq)).copied().collect();
                let aborted = aborted.clone();
                let comparison = Comparison { topic, partition, stored, records, aborted, rows, ordered };
                // A copy does not contain the offset of its original.
                let comparison = if self.run.direction == Direction::Kafka {
                    comparison.match_by_sequence_number()
                } else {
                    comparison
                };
                for comparison in comparison.split_repeated(&ledger.repeated_of(partition)) {
                    self.add(comparison.check());
                }
            }
        }
    }

    fn add(&mut self, verdict: Verdict) {
        let Verdict { records, lost, doubled, others, late, first } = verdict;
        self.records += records;
        self.lost += lost;
        self.out_of_order += late;
        self.doubled += doubled;
        if let Some((_, first)) = first {
            self.failed(format!(
                "{lost} lost, {doubled} doubled, {others} with other errors; the first: {first}"
            ));
        }
    }

    /// Saves the logs and the brokers' files for an investigation.
    fn save_logs(&mut self, logs: &[(String, String)], kafka: &KafkaCluster) {
        let folder = self.folder();
        // An earlier run of the same seed may have left its logs.
        let _ = std::fs::remove_dir_all(&folder);
        std::fs::create_dir_all(&folder).expect("a folder for the logs");

        let failures = ("failures".to_owned(), self.failures.join("\n"));
        for (name, text) in logs.iter().chain([&failures]) {
            std::fs::write(folder.join(format!("{name}.log")), text).expect("keeping a log");
        }
        for broker in kafka.brokers() {
            broker.copy_files_to(&folder);
        }
        println!("kept: {}", folder.display());
    }

    fn folder(&self) -> PathBuf {
        let Run { direction, target, protocol, .. } = self.run;
        std::env::temp_dir().join(format!("oncesink-torture-{direction}-{target}-{protocol}-{}", self.seed))
    }

    /// Prints the summary, and returns the exit code.
    pub(crate) fn end(self) -> ExitCode {
        let faults: Vec<String> =
            self.carried_out.iter().map(|(name, times)| format!("{name} {times}")).collect();
        println!("faults: {}", faults.join(", "));

        let Self { seed, run: Run { direction, target, protocol, .. }, records, lost, doubled, idle, .. } =
            self;
        let (direction, order) = match direction {
            Direction::Sink => Default::default(),
            _ => (format!("direction {direction}, "), format!(", out of order {}", self.out_of_order)),
        };
        println!(
            "result: {direction}target {target}, protocol {protocol}, records {records}, lost {lost}, doubled {doubled}{order}, idle {idle}, seed {seed}"
        );
        if self.failures.is_empty() && records > 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }
}

/// Returns the rows of each partition in the order in which they were written. If the target is Kafka, these
/// are the copies that a `read_committed` consumer finds.
async fn written(testbed: &Testbed, ledger: &Ledger) -> Vec<Vec<Row>> {
    let mut written = vec![Vec::new(); ledger.partitions() as usize];
    if testbed.run.direction == Direction::Kafka {
        let copy = format!("{}{COPY}", ledger.topic);
        testbed.kafka.wait_decided(&copy).await;
        for read in testbed.kafka.read_committed(&copy).await {
            let (partition, seq) = numbers(read.value_text());
            written[partition as usize].push(Row { offset: read.offset, seq, times: 1 });
        }
    } else {
        for (partition, written) in (0..).zip(&mut written) {
            let rows = testbed
                .database()
                .table::<3>(&database::rows(testbed.dialect(), ledger.topic, partition))
                .await;
            written.extend(rows.into_iter().map(|[offset, seq, times]| Row { offset, seq, times }));
        }
    }
    written
}

/// Corrects the main topic's ledger where the brokers ended a transaction differently than they told its
/// producer.
async fn correct_ledger(testbed: &Testbed) {
    let ledger = &testbed.ledger;
    let mut corrections = 0;
    for partition in 0..ledger.partitions() {
        let leader = testbed.kafka.leader(ledger.topic, partition).await;
        for Ended { offset, value, is_committed } in
            testbed.kafka.broker(leader).ended_records(ledger.topic, partition)
        {
            corrections += usize::from(ledger.corrected(
                partition,
                offset,
                numbers(&String::from_utf8_lossy(&value)).1,
                is_committed,
            ));
        }
    }

    if corrections > 0 {
        println!(
            "kafka: {corrections} transactional records have a different outcome than their producers were told"
        );
    }
}
