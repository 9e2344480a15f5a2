//! Provides the controls of the fault experiments. They are conventional consumers, which must produce
//! duplicates under the faults that oncesink survives. A harness runs them as copies of its own program, on
//! the topic and the table `orders`.
//!
//! They are careful in everything but their handling of offsets. They skip bad orders, release partitions
//! only between transactions, and discard what they had read from those partitions.

mod connection;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext};
use rdkafka::error::KafkaError;
use rdkafka::types::RDKafkaRespErr;
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};
use serde::Deserialize;
use tokio::runtime::{Handle, Runtime};
use tokio::signal::unix::{SignalKind, signal};

use crate::database::Session;
use crate::process::Launch;

/// The name of both the topic and the table.
const TOPIC: &str = "orders";
/// The maximum number of records that are fetched before writing, like `max.poll.records` in other clients.
const MAX_POLL_RECORDS: usize = 2_000;
/// A control prints this prefix and the number of records when it starts writing.
pub const WRITING: &str = "writing ";
/// The maximum time spent collecting records.
const MAX_FETCH_TIME: Duration = Duration::from_millis(200);

/// The offsets table of the unfenced control, in its commonly recommended form.
pub const OFFSETS: &str = "CREATE TABLE kafka_offsets (
    topic varchar(249), partition_id int, last_offset bigint NOT NULL DEFAULT 0, owner text, PRIMARY KEY (topic, partition_id))";

/// The command-line arguments of a control.
#[derive(Debug, Clone, clap::Args)]
pub struct Arguments {
    /// `naive` writes the rows and then commits offsets to Kafka. `unfenced` upserts the offset
    /// unconditionally in the rows' transaction.
    #[arg(long)]
    pub kind: String,
    /// The Kafka bootstrap servers.
    #[arg(long)]
    pub brokers: String,
    /// The database URL.
    #[arg(long)]
    pub url: String,
    /// Whether a row replaces the one with its key.
    #[arg(long)]
    pub upsert: bool,
    /// The group's session timeout in milliseconds.
    #[arg(long)]
    pub session: u64,
    /// The `group.instance.id`, or empty for none.
    #[arg(long, default_value = "")]
    pub instance: String,
    /// The number of rows per transaction.
    #[arg(long)]
    pub rows: usize,
    /// The milliseconds over which the transactions of one fetch are spread, so that faults hit while it is
    /// writing.
    #[arg(long)]
    pub spread: u64,
}

impl Arguments {
    /// Prepares another instance of this program, which must pass the arguments after `control` to [`run`].
    pub fn launch(&self) -> Launch {
        let program = std::env::current_exe().expect("our own path");
        let session = self.session.to_string();
        let rows = self.rows.to_string();

        let launch = Launch::new(program).args(["control", "--kind", &self.kind, "--brokers", &self.brokers]);
        let launch = launch.args(["--url", &self.url, "--session", &session, "--rows", &rows]);
        let launch = launch.args(["--instance", &self.instance, "--spread", &self.spread.to_string()]);
        if self.upsert { launch.arg("--upsert") } else { launch }
    }
}

/// A record's value.
#[derive(Debug, Deserialize)]
pub struct Order {
    /// The partition that it was sent to.
    pub partition_id: i32,
    /// The sequence number within that partition.
    pub seq: i64,
    /// The customer. It is negative only in orders that the table must reject.
    pub customer: i64,
    /// The amount, with two decimal places.
    pub amount: serde_json::Number,
    /// Text that pads the record.
    pub note: String,
}

/// Runs until SIGTERM. Any database error exits with 1, and the harness restarts the control.
pub fn run(arguments: &Arguments) -> ExitCode {
    run_with(arguments, Rows::Orders { upsert: arguments.upsert })
}

/// Like [`run`], but each order adds its amount to its customer's `total`, and 1 to `times`.
pub fn run_sums(arguments: &Arguments) -> ExitCode {
    run_with(arguments, Rows::Sums)
}

/// What the table holds.
#[derive(Debug, Clone, Copy)]
enum Rows {
    Orders { upsert: bool },
    Sums,
}

fn run_with(arguments: &Arguments, rows: Rows) -> ExitCode {
    let runtime = Runtime::new().expect("a runtime");
    match consume(arguments, rows, &runtime) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("ended: {error}");
            ExitCode::FAILURE
        }
    }
}

struct Context {
    url: String,
    unfenced: bool,
    runtime: Handle,
    rebalanced: AtomicBool,
}

impl ClientContext for Context {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, _message: &str) {}
    fn error(&self, _error: KafkaError, _reason: &str) {}
}

impl ConsumerContext for Context {
    /// This is called from within a poll, and therefore never during a transaction.
    fn rebalance(&self, consumer: &BaseConsumer<Self>, code: RDKafkaRespErr, list: &mut TopicPartitionList) {
        self.rebalanced.store(true, Ordering::Relaxed);
        if code != RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS {
            consumer.unassign().expect("releasing partitions");
            return;
        }

        self.runtime.block_on(self.take_partitions(list)).expect("reading the offsets");
        consumer.assign(list).expect("taking partitions");
        println!("assigned {}", list.count());
    }
}

impl Context {
    /// Records the owner of the partitions, and sets their positions to the stored offsets.
    async fn take_partitions(&self, list: &mut TopicPartitionList) -> sqlx::Result<()> {
        let mut connection = Session::open(&self.url).await?;
        let owner = format!("control/{}", std::process::id());
        let partitions: Vec<i32> = list.elements().iter().map(|element| element.partition()).collect();

        for partition in partitions {
            let stored = connection.take_partition(partition, &owner).await?;
            if self.unfenced {
                list.set_partition_offset(TOPIC, partition, Offset::Offset(stored)).expect("an offset");
            }
        }
        connection.close().await
    }
}

fn consumer(arguments: &Arguments, runtime: &Runtime) -> Result<BaseConsumer<Context>, KafkaError> {
    let context = Context {
        url: arguments.url.clone(),
        unfenced: arguments.kind == "unfenced",
        runtime: runtime.handle().clone(),
        rebalanced: AtomicBool::new(false),
    };

    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", &arguments.brokers)
        .set("group.id", format!("control-{}", arguments.kind))
        .set("session.timeout.ms", arguments.session.to_string())
        .set("heartbeat.interval.ms", "500")
        // With the default timeout, a half-open connection would block the client for a minute.
        .set("socket.timeout.ms", "10000")
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "earliest")
        .set("queued.max.messages.kbytes", "10000");
    if !arguments.instance.is_empty() {
        config.set("group.instance.id", &arguments.instance).set("client.id", &arguments.instance);
    }

    let consumer: BaseConsumer<Context> = config.create_with_context(context)?;
    consumer.subscribe(&[TOPIC])?;
    Ok(consumer)
}

fn consume(arguments: &Arguments, rows: Rows, runtime: &Runtime) -> Result<(), Box<dyn std::error::Error>> {
    let stop = stop_at_sigterm(runtime)?;
    let mut connection = runtime.block_on(Session::open(&arguments.url))?;
    let consumer = consumer(arguments, runtime)?;
    let unfenced = arguments.kind == "unfenced";

    while !stop.load(Ordering::Relaxed) {
        // After a fatal error, such as being fenced, a client never receives anything again.
        if let Some((_, reason)) = consumer.client().fatal_error() {
            return Err(reason.into());
        }

        let fetched = fetch(&consumer);
        if !fetched.is_empty() {
            println!("{WRITING}{}", fetched.len());
        }

        let pause =
            Duration::from_millis(arguments.spread) / fetched.len().div_ceil(arguments.rows).max(1) as u32;
        for chunk in fetched.chunks(arguments.rows) {
            runtime.block_on(connection.write(chunk, rows, unfenced.then(|| next_offsets(chunk))))?;
            std::thread::sleep(pause);
        }

        if arguments.kind == "naive" && !fetched.is_empty() {
            // The commit fails after a rebalance. The next owner then starts from the previous commit.
            let _ = consumer.commit(&offsets_to_commit(&fetched), CommitMode::Sync);
        }
    }
    Ok(())
}

fn stop_at_sigterm(runtime: &Runtime) -> std::io::Result<std::sync::Arc<AtomicBool>> {
    let stop = std::sync::Arc::new(AtomicBool::new(false));
    let stop_flag = std::sync::Arc::clone(&stop);
    let _guard = runtime.enter();
    let mut terminate = signal(SignalKind::terminate())?;

    runtime.spawn(async move {
        terminate.recv().await;
        stop_flag.store(true, Ordering::Relaxed);
    });
    Ok(stop)
}

/// A record with its offset.
type Fetched = (i64, Order);

fn fetch(consumer: &BaseConsumer<Context>) -> Vec<Fetched> {
    let mut fetched = Vec::new();
    let until = Instant::now() + MAX_FETCH_TIME;
    while fetched.len() < MAX_POLL_RECORDS && Instant::now() < until {
        let polled = consumer.poll(Duration::from_millis(20));
        if consumer.context().rebalanced.swap(false, Ordering::Relaxed) {
            fetched.clear();
        }
        if let Some(Ok(message)) = polled {
            let order = serde_json::from_slice(message.payload().unwrap_or_default()).ok();
            let order = order.filter(|order: &Order| order.customer >= 0);
            fetched.extend(order.map(|order| (message.offset(), order)));
        }
    }
    fetched
}

/// Returns the next offset of each partition in a chunk, sorted so that all owners lock rows in the same
/// order.
fn next_offsets(chunk: &[Fetched]) -> BTreeMap<i32, i64> {
    chunk.iter().map(|(offset, order)| (order.partition_id, offset + 1)).collect()
}

fn offsets_to_commit(fetched: &[Fetched]) -> TopicPartitionList {
    let mut list = TopicPartitionList::new();
    for (partition, offset) in next_offsets(fetched) {
        list.add_partition_offset(TOPIC, partition, Offset::Offset(offset)).expect("an offset");
    }
    list
}
