//! Operator commands in a random order, beside two running processes and a live producer.
//!
//! Each command is repeated, run twice at once, or killed at its first commit and run again. In the end, the
//! table must have each record once, except for those that the operator has skipped.
//!
//! `ONCESINK_TEST_SEEDS` chooses the seeds, as in `7` or `0..30`. Each seed runs on both databases.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use oncesink_test_support::SeededRandom;
use oncesink_test_support::kafka::{Producer, Record};
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::overtaken::{OFFSET_COLUMNS, after_plan, start_through};
use super::*;
use crate::harness::{TestDatabaseServer, on_both, row};
use crate::mapping::random::seeds;

on_both!(
    #[slow_on(mysql)]
    commands_beside_running_processes_write_each_record_once,
);

const PARTITIONS: usize = 4;
const SEND_INTERVAL: Duration = Duration::from_millis(20);
/// With this mapping, a bad record becomes valid.
const WITHOUT_BAD_FIELD: &str = "table.columns.amount = \"value.seq\"\ntable.unknown_fields = \"ignore\"\n";

const DONE: &[i32] = &[0];
const REFUSED: &[i32] = &[1];
/// A command is refused if another run of it has done its work.
const DONE_OR_REFUSED: &[i32] = &[0, 1];

#[derive(Clone, Copy, Debug)]
enum Task {
    ResetForward,
    ResetBack,
    PauseAndResume,
    Skip,
    Replay,
}

/// How the commands of a task are run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Manner {
    Once,
    Repeated,
    TwiceAtOnce,
    KilledAndRepeated,
    /// A reset is held until the sink has passed the positions that it has chosen.
    Overtaken,
}

/// Writes the topic. The `seq` of each record is its offset.
struct TopicWriter {
    producer: Producer,
    topic: String,
    ends: [i64; PARTITIONS],
    is_finished: bool,
}

impl TopicWriter {
    /// Sends records until the test has finished the writer, or has failed and dropped it.
    fn keep_sending(shared: &Weak<Mutex<Self>>) {
        while shared.upgrade().is_some_and(|writer| writer.lock().unwrap().send_to_all_partitions()) {
            std::thread::sleep(SEND_INTERVAL);
        }
    }

    /// Returns false if the writer is finished.
    fn send_to_all_partitions(&mut self) -> bool {
        if self.is_finished {
            return false;
        }

        let record = |(partition, seq): (i32, i64)| Record::to(partition).value(row(partition, seq));
        let records = Vec::from_iter((0..).zip(self.ends).map(record));
        let offsets = self.producer.send(&self.topic, &records).into_iter().map(Result::unwrap);
        assert_eq!(Vec::from_iter(offsets), self.ends);

        self.ends = self.ends.map(|end| end + 1);
        true
    }

    /// Returns the offset of the bad record.
    fn send_bad_record(&mut self, partition: usize) -> i64 {
        let seq = self.ends[partition];
        let value = format!(r#"{{"partition_id":{partition},"seq":{seq},"note":"bad","amount":"many"}}"#);
        self.ends[partition] += 1;
        self.producer.send(&self.topic, &[Record::to(partition as i32).value(value)]).remove(0).unwrap()
    }
}

struct Operator<P> {
    pipeline: TestPipeline<P>,
    random: SeededRandom,
    writer: Arc<Mutex<TopicWriter>>,
    /// The partition and the offset of each bad record that was skipped.
    skipped: BTreeSet<(i64, i64)>,
    /// For each partition, the offset after its last bad record. No reset goes back further.
    after_bad_records: [i64; PARTITIONS],
    /// The partition, the old offset and the new offset of each move that `reset` has printed.
    printed: Vec<Vec<i64>>,
}

/// Returns whether the server has ended a command's transaction for a deadlock or a timeout. A command waits
/// only ten seconds for a lock, which a busy machine can exceed.
fn has_lost_locks(output: &CommandOutput) -> bool {
    let text = format!("{}{}", output.out, output.err).to_lowercase();
    let causes =
        ["deadlock", "lock timeout", "lock wait timeout", "idle-in-transaction", "because of inactivity"];
    output.code > 1 && causes.iter().any(|cause| text.contains(cause))
}

async fn commands_beside_running_processes_write_each_record_once<P: TestDatabaseServer>() {
    for seed in seeds("0") {
        println!("ONCESINK_TEST_SEEDS={seed} on {}", P::NAME);
        run_seed::<P>(seed).await;
    }
}

async fn run_seed<P: TestDatabaseServer>(seed: u64) {
    let mut pipeline = TestPipeline::<P>::create("random_commands", PARTITIONS as i32).await;
    for column in ["part", "off"] {
        pipeline
            .schema
            .execute(&format!("ALTER TABLE \"{}\" ADD COLUMN {column} bigint", pipeline.topic))
            .await;
    }
    pipeline.sink_lines = OFFSET_COLUMNS.to_owned();
    let processes = [pipeline.run(), pipeline.run()];

    let producer = pipeline.kafka.producer(TIMEOUT);
    let topic = pipeline.topic.clone();
    let writer =
        Arc::new(Mutex::new(TopicWriter { producer, topic, ends: [0; PARTITIONS], is_finished: false }));
    let shared = Arc::downgrade(&writer);
    let sending = tokio::task::spawn_blocking(move || TopicWriter::keep_sending(&shared));

    let owners = || pipeline.schema.number("SELECT count(DISTINCT owner) FROM kafka_offsets");
    eventually_within(TIMEOUT, owners, |owners| *owners == 2).await;

    let mut operator = Operator {
        pipeline,
        random: SeededRandom::new(seed),
        writer,
        skipped: BTreeSet::new(),
        after_bad_records: [0; PARTITIONS],
        printed: Vec::new(),
    };
    operator.perform_all_tasks().await;

    operator.writer.lock().unwrap().is_finished = true;
    sending.await.unwrap();
    operator.wait_for_offsets(operator.ends()).await;
    for process in processes {
        end(process).await;
    }
    operator.compare_with_list().await;
}

impl<P: TestDatabaseServer> Operator<P> {
    async fn perform_all_tasks(&mut self) {
        let mut tasks = vec![(Task::ResetForward, Manner::Overtaken)];
        for task in [Task::ResetForward, Task::ResetBack, Task::PauseAndResume, Task::Skip, Task::Replay] {
            let manners = [Manner::Repeated, Manner::TwiceAtOnce, Manner::KilledAndRepeated];
            tasks.extend(manners.map(|manner| (task, manner)));
        }
        self.random.shuffle(&mut tasks);

        for (task, manner) in tasks {
            // Every task begins while all partitions are running.
            self.wait_for_next_records().await;

            let partition = self.random.index(PARTITIONS);
            let place = if self.random.chance(50) { "@".to_owned() } else { format!("@/{partition}") };
            println!("{task:?}, {manner:?}");
            match task {
                Task::ResetForward => self.reset_forward(&place, manner).await,
                Task::ResetBack => self.reset_back(partition, manner).await,
                Task::PauseAndResume => self.pause_and_resume(&place, manner).await,
                Task::Skip => self.skip(partition, manner).await,
                Task::Replay => self.replay(partition, manner).await,
            }
        }
    }

    async fn reset_forward(&mut self, place: &str, manner: Manner) {
        let position = self.random.choose(&["latest", "latest --write-again", "2100-01-01T00:00:00Z"]);
        self.run(&format!("reset {place} --to {position} --reason forward --json"), manner, DONE).await;
    }

    async fn reset_back(&mut self, partition: usize, manner: Manner) {
        let stored = self.pipeline.stored_offset(partition as i32).await;
        let to = (stored - self.random.within(1..200) as i64).max(self.after_bad_records[partition]);
        let reset = format!("reset @/{partition} --to {to} --reason back --json");

        self.run(&reset, Manner::Once, REFUSED).await;
        // The check of the rows fails if the other run deletes them meanwhile.
        let codes = if manner == Manner::TwiceAtOnce { DONE_OR_REFUSED } else { DONE };
        self.run(&format!("{reset} --delete-rows"), manner, codes).await;
    }

    async fn pause_and_resume(&mut self, place: &str, manner: Manner) {
        self.run(&format!("pause {place} --reason maintenance"), manner, DONE).await;
        if self.random.chance(50) {
            self.reset_forward("@", Manner::Once).await;
        }
        self.run(&format!("resume {place}"), manner, DONE_OR_REFUSED).await;
    }

    async fn skip(&mut self, partition: usize, manner: Manner) {
        let offset = self.stop_at_bad_records(partition, 1).await;
        self.run(&format!("skip @/{partition} --expect {offset} --reason bad"), manner, DONE_OR_REFUSED)
            .await;
        self.skipped.insert((partition as i64, offset));
    }

    async fn replay(&mut self, partition: usize, manner: Manner) {
        self.stop_at_bad_records(partition, 3).await;
        self.run(&format!("resume @/{partition} --dead-letter"), manner, DONE_OR_REFUSED).await;
        self.wait_for_next_records().await;

        self.pipeline.sink_lines = format!("{OFFSET_COLUMNS}{WITHOUT_BAD_FIELD}");
        self.run("dead-letters replay", manner, DONE).await;
        self.pipeline.sink_lines = OFFSET_COLUMNS.to_owned();
    }

    /// Sends bad records, and waits until the partition has stopped. Returns the offset of the first.
    async fn stop_at_bad_records(&mut self, partition: usize, count: usize) -> i64 {
        let offsets =
            Vec::from_iter((0..count).map(|_| self.writer.lock().unwrap().send_bad_record(partition)));
        self.after_bad_records[partition] = offsets[count - 1] + 1;

        let query =
            "SELECT concat(partition_id, '@', last_offset) FROM kafka_offsets WHERE state = 'stopped'";
        let expected = [format!("{partition}@{}", offsets[0])];
        eventually_within(TIMEOUT, || self.pipeline.schema.texts(query), |stopped| *stopped == expected)
            .await;
        offsets[0]
    }

    /// Runs a command line, and checks the exit code of each run that is not killed.
    async fn run(&mut self, line: &str, manner: Manner, codes: &[i32]) {
        println!("  {line}");
        let outputs = match manner {
            Manner::Once => vec![self.attempt(line).await],
            Manner::Repeated => vec![self.attempt(line).await, self.attempt(line).await],
            Manner::TwiceAtOnce => {
                let (one, other) = tokio::join!(self.attempt(line), self.attempt(line));
                vec![one, other]
            }
            Manner::KilledAndRepeated => {
                self.kill_at_first_commit(line).await;
                vec![self.attempt(line).await]
            }
            Manner::Overtaken => {
                let (proxy, process) = self.hold(line, after_plan::<P>(), Action::Hold).await;
                process.freeze();
                self.wait_for_next_records().await;
                proxy.release();
                process.thaw();

                let output = command_output((process.wait_exit(TIMEOUT).await, process.lines()));
                vec![if has_lost_locks(&output) { self.attempt(line).await } else { output }]
            }
        };

        for CommandOutput { code, out, err } in outputs {
            assert!(codes.contains(&code), "{line}: exit code {code}\n{out}\n{err}");
            if code == 0 && line.starts_with("reset") {
                let result: Value = serde_json::from_str(&out).unwrap();
                for moved in result["reset"].as_array().unwrap() {
                    let numbers =
                        ["partition", "old_offset", "new_offset"].map(|name| moved[name].as_i64().unwrap());
                    self.printed.push(numbers.to_vec());
                }
            }
        }
    }

    /// Runs a command line, and repeats it a few times if it has lost its locks.
    async fn attempt(&self, line: &str) -> CommandOutput {
        let mut output = command(&self.pipeline, line).await;
        for _ in 0..3 {
            if has_lost_locks(&output) {
                println!("  repeated after: {}{}", output.out, output.err);
                output = command(&self.pipeline, line).await;
            }
        }
        output
    }

    /// Kills a command just before or just after the server commits its first change.
    async fn kill_at_first_commit(&mut self, line: &str) {
        let action = self.random.choose(&[Action::StallBefore, Action::StallAfter]);
        let (proxy, process) = self.hold(line, Point::CommitOf("UPDATE ".to_owned()), action).await;
        process.kill9();
        proxy.cut_sessions();
    }

    /// Starts a command, and waits until a proxy holds it at `point`.
    async fn hold(&mut self, line: &str, point: Point, action: Action) -> (Proxy, Process) {
        let proxy = Proxy::start(&self.pipeline.url);
        proxy.arm(point, action);
        let process = start_through(&mut self.pipeline, &proxy, line).await;
        (proxy, process)
    }

    fn ends(&self) -> [i64; PARTITIONS] {
        self.writer.lock().unwrap().ends
    }

    /// Waits until each partition has passed a record that is yet to be sent.
    async fn wait_for_next_records(&self) {
        self.wait_for_offsets(self.ends().map(|end| end + 1)).await;
    }

    async fn wait_for_offsets(&self, offsets: [i64; PARTITIONS]) {
        for (partition, offset) in (0..).zip(offsets) {
            eventually_within(TIMEOUT, || self.pipeline.stored_offset(partition), |stored| *stored >= offset)
                .await;
        }
    }

    /// Returns the rows of a query whose only column has numbers that are separated by spaces.
    async fn numbers(&self, query: &str) -> Vec<Vec<i64>> {
        let parse = |text: &String| text.split(' ').map(|number| number.parse().unwrap()).collect();
        self.pipeline.schema.texts(query).await.iter().map(parse).collect()
    }

    /// Compares the table with the list of all records, less those that were skipped. Only the events show
    /// where a killed reset has moved a partition, so they are first checked against the other resets' output.
    async fn compare_with_list(&self) {
        let resets = "SELECT concat(partition_id, ' ', old_offset, ' ', new_offset) FROM oncesink_events
                      WHERE kind = 'reset'";
        let moves = self.numbers(&format!("{resets} ORDER BY id")).await;
        let unrecorded = Vec::from_iter(self.printed.iter().filter(|printed| !moves.contains(printed)));
        assert!(unrecorded.is_empty(), "these moves have no event: {unrecorded:?}");

        let mut left_out = self.skipped.clone();
        for moved in &moves {
            let &[partition, old, new] = moved.as_slice() else { panic!("{moved:?}") };
            left_out.retain(|&(of, offset)| of != partition || !(new..old).contains(&offset));
            left_out.extend((old..new).map(|offset| (partition, offset)));
        }
        let all = (0..)
            .zip(self.ends())
            .flat_map(|(partition, end)| (0..end).map(move |offset| (partition, offset)));
        let mut missing = BTreeSet::from_iter(all.filter(|record| !left_out.contains(record)));

        let query = format!("SELECT concat(partition_id, ' ', seq) FROM \"{}\"", self.pipeline.topic);
        let mut surplus = self.numbers(&query).await;
        surplus.retain(|row| !missing.remove(&(row[0], row[1])));
        assert!(
            missing.is_empty() && surplus.is_empty(),
            "missing: {missing:?}\ndoubled or skipped: {surplus:?}"
        );

        let lowered =
            self.numbers(&format!("{resets} AND reason = 'forward' AND new_offset < old_offset")).await;
        assert!(lowered.is_empty(), "these resets were planned to advance: {lowered:?}");
        assert_eq!(self.pipeline.schema.silent_rewinds().await, 0);
    }
}
