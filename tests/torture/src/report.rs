//! What came of a run: counted, judged, printed; and, where it failed, kept with its logs.
//!
//! Invariant: the line `result:` comes whatever happened, and a run that could not be judged is a failure.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;

use oncesink_test_support::events::{Count, numbers};
use oncesink_test_support::kafka::{Ended, KafkaCluster};
use oncesink_test_support::scrape::Http;

use crate::arena::{Arena, COPY};
use crate::fault::StepError;
use crate::ledger::{Chapter, Ledger};
use crate::outbox::{EVENTS, TABLE};
use crate::run::{Direction, Mode, Run};
use crate::verdict::{Books, Row, Verdict};
use crate::watch::BOUND;
use crate::{caught, database};

/// The account of a run.
pub(crate) struct Report {
    seed: u64,
    pub(crate) run: Run,
    /// All common kinds of damage are done, so that the controls have to fail.
    pub(crate) is_whole: bool,
    carried_out: BTreeMap<&'static str, usize>,
    failures: Vec<String>,
    records: usize,
    lost: usize,
    doubled: usize,
    out_of_order: usize,
    idle: usize,
}

impl Report {
    pub(crate) fn new(seed: u64, run: Run, is_whole: bool) -> Self {
        let carried_out = BTreeMap::new();
        Self {
            seed,
            run,
            is_whole,
            carried_out,
            failures: Vec::new(),
            records: 0,
            lost: 0,
            doubled: 0,
            out_of_order: 0,
            idle: 0,
        }
    }

    /// A planned fault happened.
    pub(crate) fn carried_out(&mut self, name: &'static str) {
        *self.carried_out.entry(name).or_default() += 1;
    }

    /// Anything that makes the run a failure.
    pub(crate) fn failed(&mut self, why: String) {
        eprintln!("failed: {why}");
        self.failures.push(why);
    }

    /// Lets the records run to their end, ends everything, and looks at every row.
    pub(crate) async fn judge(&mut self, mut arena: Arena) {
        if let Err(missed) = caught(self.count(&mut arena)).await {
            self.failed(format!("judging: {missed}"));
        }
        if !self.failures.is_empty() {
            let server_log = arena.server.log().map(|log| ("database".to_owned(), log));
            let logs: Vec<(String, String)> = arena.crew.logs().chain(server_log).collect();
            self.keep(&logs, &arena.kafka);
        }
    }

    async fn count(&mut self, arena: &mut Arena) -> Result<(), StepError> {
        for control in arena.rivals.end(&arena.kafka).await {
            println!("control {}: rows {}, doubled {}", control.kind, control.rows, control.doubled);
            if control.doubled == 0 && self.is_whole {
                let (kind, words) = (control.kind, control.last_words);
                self.failed(format!(
                    "void: control {kind} shows no duplicates, so the damage was none; it said: {words}"
                ));
            }
        }
        if let Some(outbox) = &mut arena.outbox {
            outbox.close().await;
        }
        if let Err(missed) = arena.all_written().await {
            self.failed(format!("at the end: {missed}"));
            for ledger in arena.ledgers() {
                let (stored, ends) = (arena.stored_of(ledger.topic).await, ledger.ends());
                self.idle += ends.iter().enumerate().filter(|(at, end)| stored.get(*at) < Some(end)).count();
            }
        }
        self.standstills(arena).await;
        if arena.outbox.is_some() {
            let left = format!("SELECT count(*) FROM {TABLE}");
            if let Err(missed) = arena
                .until("the outbox is empty", async || arena.database().integers(&left).await == [0])
                .await
            {
                self.failed(format!("at the end: {missed}"));
            }
        }
        self.balance(arena).await;
        for place in 0..arena.crew.running.len() {
            if let Err(missed) = arena.crew.stop(place).await {
                self.failed(format!("at the end: {missed}"));
            }
        }
        if self.run.direction != Direction::Kafka {
            for ledger in arena.ledgers() {
                self.rewinds(arena, ledger.topic).await;
            }
        }
        if arena.outbox.is_some() {
            return self.events(arena).await;
        }
        correct(arena).await;
        for ledger in arena.ledgers() {
            self.rows(arena, &ledger).await;
        }
        Ok(())
    }

    /// Two readers must find each event once: one that begins now, and the one that has followed all along.
    async fn events(&mut self, arena: &Arena) -> Result<(), StepError> {
        let versions = arena.outbox().application.versions().await;
        let count = Count::of(&arena.kafka, EVENTS, &versions).await;
        Count {
            events: self.records,
            lost: self.lost,
            doubled: self.doubled,
            out_of_order: self.out_of_order,
        } = count;
        let followed = arena.outbox().follower.count(&versions);
        if count.is_exact() && followed.is_exact() {
            return Ok(());
        }
        Err(StepError(format!("read at the end: {count:?}; read all along: {followed:?}")))
    }

    async fn standstills(&mut self, arena: &mut Arena) {
        let found = arena.watch.end().await;
        eprintln!(
            "the longest time that a partition stood still with work: {:.0?} of {BOUND:?}",
            found.longest
        );
        self.idle += found.idle.len();
        for idle in found.idle {
            self.failed(idle);
        }
    }

    /// What each instance says to have read is what it says to have done with it.
    async fn balance(&mut self, arena: &Arena) {
        for instance in &arena.crew.running {
            if !instance.process.is_running() {
                let words = instance.process.lines().pop().map(|line| line.text).unwrap_or_default();
                self.failed(format!("an instance has ended by itself; it said: {words}"));
                continue;
            }
            let scrape = Http::of(&instance.process).await.scrape().await;
            let sum = |what: &str| scrape.sum(&format!("oncesink_records_{what}_total"), &[]);
            let read = sum("read");
            let done: f64 = ["written", "collapsed", "deleted", "skipped", "dead_lettered", "duplicate"]
                .into_iter()
                .map(sum)
                .sum();
            if read != done {
                let pid = instance.process.pid();
                self.failed(format!("the books of instance {pid} do not balance: read {read}, done {done}"));
            }
        }
    }

    /// Each stored offset that went back has an event that says so.
    async fn rewinds(&mut self, arena: &Arena, topic: &str) {
        let mut told = arena.database().table::<3>(&database::told(topic)).await;
        for rewind in arena.database().table::<3>(&database::rewinds(topic)).await {
            let [partition, was, became] = rewind;
            match told.iter().position(|event| *event == rewind) {
                Some(place) => drop(told.swap_remove(place)),
                None => self.failed(format!(
                    "the stored offset of {topic}/{partition} went back from {was} to {became}, and no event tells of it"
                )),
            }
        }
    }

    async fn rows(&mut self, arena: &Arena, ledger: &Ledger) {
        let topic = ledger.topic;
        let written = written(arena, ledger).await;
        let stored = arena.stored_of(topic).await;
        for partition in 0..ledger.partitions() {
            let Some(&stored) = stored.get(partition as usize) else {
                self.failed(format!("{topic}/{partition} has no stored offset"));
                continue;
            };
            let rows = &written[partition as usize];
            let (aborted, ordered) = (ledger.aborted_of(partition), self.run.mode == Mode::Insert);
            for Chapter { numbers, stored, records } in ledger.chapters(partition, stored) {
                let rows = rows.iter().filter(|row| numbers.contains(&row.seq)).copied().collect();
                let aborted = aborted.clone();
                let books = Books { topic, partition, stored, records, aborted, rows, ordered };
                // A copy does not tell the offset that it came from.
                let books = if self.run.direction == Direction::Kafka { books.by_numbers() } else { books };
                for books in books.apart(&ledger.repeated_of(partition)) {
                    self.add(books.judge());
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
                "{lost} lost, {doubled} doubled, {others} wrong otherwise; the first: {first}"
            ));
        }
    }

    /// Writes down what is needed to look into it.
    fn keep(&mut self, logs: &[(String, String)], kafka: &KafkaCluster) {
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

    /// The last lines, and the exit code.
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

/// The rows of each partition's records, or their copies as a `read_committed` reader finds them, in the order in which they were written.
async fn written(arena: &Arena, ledger: &Ledger) -> Vec<Vec<Row>> {
    let mut written = vec![Vec::new(); ledger.partitions() as usize];
    if arena.run.direction == Direction::Kafka {
        let copy = format!("{}{COPY}", ledger.topic);
        arena.kafka.wait_decided(&copy).await;
        for read in arena.kafka.read_committed(&copy).await {
            let (partition, seq) = numbers(read.value_text());
            written[partition as usize].push(Row { offset: read.offset, seq, times: 1 });
        }
    } else {
        for (partition, written) in (0..).zip(&mut written) {
            let rows =
                arena.database().table::<3>(&database::rows(arena.dialect(), ledger.topic, partition)).await;
            written.extend(rows.into_iter().map(|[offset, seq, times]| Row { offset, seq, times }));
        }
    }
    written
}

/// Writes down in the ledger how the brokers ended each transaction of the large topic, where that is not what its producer was told.
async fn correct(arena: &Arena) {
    let ledger = &arena.ledger;
    let mut told_otherwise = 0;
    for partition in 0..ledger.partitions() {
        let leader = arena.kafka.leader(ledger.topic, partition).await;
        for Ended { offset, value, is_committed: counts } in
            arena.kafka.broker(leader).ended_records(ledger.topic, partition)
        {
            told_otherwise += usize::from(ledger.corrected(
                partition,
                offset,
                numbers(&String::from_utf8_lossy(&value)).1,
                counts,
            ));
        }
    }
    if told_otherwise > 0 {
        println!(
            "kafka: {told_otherwise} records of transactions ended otherwise than their producers were told"
        );
    }
}
