//! Increments of counters in Redis: oncesink on a full topic, against `redis-cli --pipe` with one `INCRBY`
//! for each record. Each run has a new server with an append-only file that is flushed every second.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use oncesink_test_support::kafka::Kafka;
use oncesink_test_support::redis::{RedisServer, cmd};
use oncesink_test_support::unique;

use crate::bookings::ACCOUNTS;
use crate::pairs::summarize;
use crate::report::{Figure, span};
use crate::timed::{self, Run};

pub(crate) const NAME: &str = "redis_increments";
const PARTITIONS: i32 = 6;
/// The progress of oncesink is read from one counter in this many. Reading all would slow the server down.
const SAMPLE_EVERY: u64 = 200;

fn key(account: u64) -> String {
    format!("account:{account}")
}

/// Lets the two sides take turns. Each round gives one ratio.
pub(crate) async fn measure(kafka: &Kafka, rows: u64, rounds: usize) -> Figure {
    eprintln!("{NAME}: {rows} records in {PARTITIONS} partitions ...");
    let topic = kafka.topic("bench_redis", PARTITIONS).await;
    let record = |n| (None, format!(r#"{{"account":{},"amount":1}}"#, n % ACCOUNTS));
    kafka.fill_with_keys(&topic, PARTITIONS, rows, record).await;
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("commands");
    let commands = (0..ACCOUNTS).map(|account| cmd("INCRBY").arg(key(account)).arg(1).get_packed_command());
    let commands = Vec::from_iter(commands);
    let commands = Vec::from_iter(commands.iter().map(Vec::as_slice).cycle().take(rows as usize));
    fs::write(&file, commands.concat()).expect("writing the commands");

    let (mut others, mut runs) = (Vec::new(), Vec::new());
    for round in 0..=rounds {
        let (other, run) = (pipe(&file, rows), run(kafka, &topic, rows).await);
        // The first round only warms up.
        if round > 0 {
            eprintln!("round {round}: redis-cli {other:.0} commands/s; oncesink {:.0}", run.rows_per_second);
            others.push(other);
            runs.push(run);
        }
    }
    Figure {
        name: NAME,
        against: "redis-cli --pipe with one INCRBY for each record (increments/s)",
        ratios: runs.iter().zip(&others).map(|(run, other)| run.rows_per_second / other).collect(),
        target: ">= 0.5",
        base: false,
        note: format!("{}; redis-cli {} commands/s", summarize(&runs), span(&others)),
    }
}

/// Sends a file of commands with `redis-cli --pipe`, and returns the commands per second.
fn pipe(file: &Path, rows: u64) -> f64 {
    let server = RedisServer::start();
    let mut command = Command::new(server.cli_program());
    command.args(["-u", &server.url(), "--pipe"]).stdin(File::open(file).expect("the commands"));
    let begin = Instant::now();
    let output = command.output().expect("running redis-cli");
    let seconds = begin.elapsed().as_secs_f64();
    assert!(output.status.success(), "redis-cli: {output:?}");
    assert_counters(&server, rows);
    rows as f64 / seconds
}

async fn run(kafka: &Kafka, topic: &str, rows: u64) -> Run {
    let server = RedisServer::start();
    let (brokers, group, url) = (kafka.bootstrap(), unique("bench"), server.url());
    let config = format!(
        r#"[kafka]
brokers = "{brokers}"

[http]
listen = "127.0.0.1:0"

[sinks.counters]
topics = ["{topic}"]
group = "{group}"
target = {{ kind = "redis", url = "{url}" }}

[[sinks.counters.operations]]
command = "incrby"
key = "account:${{value.account}}"
amount = "value.amount"
"#
    );
    // A partition visits its counters in turn, so each increment of a sampled one stands for SAMPLE_EVERY records.
    let sampled =
        (0..ACCOUNTS).filter(|account| (account / PARTITIONS as u64 + 1).is_multiple_of(SAMPLE_EVERY));
    let (mut connection, mut read_sample) = (server.connect(), cmd("MGET"));
    read_sample.arg(Vec::from_iter(sampled.map(key)));
    let written = async || {
        let values: Vec<Option<i64>> = read_sample.query(&mut connection).expect("reading counters");
        values.iter().flatten().sum::<i64>() * SAMPLE_EVERY as i64
    };
    let run = timed::run(&config, rows, written).await;
    assert_counters(&server, rows);
    run
}

fn assert_counters(server: &RedisServer, rows: u64) {
    let keys = Vec::from_iter((0..ACCOUNTS).map(key));
    let values: Vec<Option<u64>> =
        cmd("MGET").arg(keys).query(&mut server.connect()).expect("reading counters");
    for (account, value) in (0..).zip(values) {
        let expected = rows / ACCOUNTS + u64::from(account < rows % ACCOUNTS);
        assert_eq!(value.unwrap_or(0), expected, "{}", key(account));
    }
}
