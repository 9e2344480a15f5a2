//! Provides helpers that read the owners of partitions and their open transactions from the database.

use std::time::{Duration, Instant};

use oncesink_test_support::process::{Launch, Process};
use oncesink_test_support::{eventually_within, tcp_ports};

use crate::harness::{OpenTransaction, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline};

/// The shortest session timeout that is reliable on a busy machine. When it expires, the group reassigns a
/// dead owner's partitions.
pub(crate) const SESSION_TIMEOUT: Duration = Duration::from_secs(3);

/// Both consumer group protocols, as lines for `[kafka]`.
pub(crate) const PROTOCOLS: [&str; 2] = ["group.protocol = \"classic\"", "group.protocol = \"consumer\""];

/// Creates a pipeline with a short session timeout, so that the group soon replaces a dead owner.
pub(crate) async fn pipeline_with_short_session<P: TestDatabaseServer>(
    name: &str,
    partitions: i32,
) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(name, partitions).await;
    pipeline.kafka_lines = format!("session.timeout.ms = {}", SESSION_TIMEOUT.as_millis());
    pipeline
}

/// Helpers that start sinks and observe which of them own the topic's partitions.
impl<P: TestDatabase> TestPipeline<P> {
    /// Starts a sink that connects to the database at another URL, such as a proxy's.
    pub(crate) fn run_through(&self, url: &str) -> Process {
        Launch::new(env!("CARGO_BIN_EXE_oncesink"))
            .file("oncesink.toml", &self.config().replace(&self.url, url))
            .args(["--config", "oncesink.toml", "run"])
            .env("RUST_LOG", "info")
            .start()
    }

    /// Returns the number of partitions that this process was the last to claim.
    pub(crate) async fn count_owned_partitions(&self, process: &Process) -> i64 {
        let sql = format!("SELECT count(*) FROM kafka_offsets WHERE owner LIKE '%/{}'", process.pid());
        self.schema.number(&sql).await
    }

    /// Returns the partitions that this process was the last to claim.
    pub(crate) async fn partitions_of(&self, process: &Process) -> Vec<i32> {
        let sql = "SELECT concat(partition_id) FROM kafka_offsets WHERE owner LIKE";
        let found = self.schema.texts(&format!("{sql} '%/{}' ORDER BY partition_id", process.pid())).await;
        found.iter().map(|text| text.parse().expect("a partition")).collect()
    }

    /// Waits until the number of partitions that this process owns satisfies `condition`.
    pub(crate) async fn wait_until_owns(&self, process: &Process, condition: impl Fn(i64) -> bool) {
        eventually_within(TIMEOUT, || self.count_owned_partitions(process), |owned| condition(*owned)).await;
    }

    /// Waits until each of these processes owns a partition, and together they own all partitions.
    pub(crate) async fn wait_until_shared_by(&self, processes: &[&Process]) {
        let all = i64::from(self.partitions);
        let owned_counts = async || {
            let mut owned = Vec::new();
            for process in processes {
                owned.push(self.count_owned_partitions(process).await);
            }
            owned
        };

        eventually_within(TIMEOUT, owned_counts, |owned| {
            owned.iter().all(|owned| *owned > 0) && owned.iter().sum::<i64>() == all
        })
        .await;
    }

    /// Returns the stored offsets in partition order.
    pub(crate) async fn stored_offsets(&self) -> Vec<i64> {
        let sql = "SELECT concat(last_offset) FROM kafka_offsets ORDER BY partition_id";
        self.schema.texts(sql).await.iter().map(|text| text.parse().expect("an offset")).collect()
    }

    /// Waits until the stored offset of each of these partitions has advanced by at least `records`. Returns
    /// how long that took.
    pub(crate) async fn wait_for_progress(&self, partitions: &[i32], records: i64) -> Duration {
        let started = Instant::now();
        let before = self.stored_offsets().await;

        // A partition has no offset row before its first claim.
        let offset_of =
            |offsets: &[i64], partition: i32| offsets.get(partition as usize).copied().unwrap_or(0);
        let has_advanced = |now: &Vec<i64>| {
            partitions.iter().all(|p| offset_of(now, *p) - offset_of(&before, *p) >= records)
        };
        eventually_within(TIMEOUT, || self.stored_offsets(), has_advanced).await;
        started.elapsed()
    }
}

impl<P: TestDatabaseServer> TestPipeline<P> {
    /// Returns the open transactions of this pipeline's consumer group, including those that go through a
    /// proxy.
    pub(crate) async fn group_transactions(&self) -> Vec<OpenTransaction> {
        self.schema.transactions(&self.topic).await
    }
}

/// Helpers that read `pg_stat_activity`.
impl TestPipeline {
    /// Returns the state and the latest statement of each transaction that this process has open on the
    /// server.
    pub(crate) async fn open_transactions(&self, pid: u32) -> Vec<(String, String)> {
        let ports: Vec<String> = tcp_ports(pid).iter().map(u16::to_string).collect();
        let sql = format!(
            "SELECT state || '|' || query FROM pg_stat_activity
             WHERE xact_start IS NOT NULL AND client_port = ANY ('{{{}}}'::integer[])",
            ports.join(",")
        );
        let found: Vec<String> = self.schema.column(&sql).await;
        let parts = found.iter().filter_map(|text| text.split_once('|'));
        parts.map(|(state, query)| (state.to_owned(), query.to_owned())).collect()
    }
}

/// Returns the number of lines in the process's output that contain `text`.
pub(crate) fn count_log_lines(process: &Process, text: &str) -> usize {
    process.lines().iter().filter(|line| line.text.contains(text)).count()
}

/// Returns whether the process has logged that it lost partitions, either because its offset update was
/// fenced or because the consumer group removed it.
pub(crate) fn logged_partition_loss(process: &Process) -> bool {
    count_log_lines(process, "another process claimed it")
        + count_log_lines(process, "in a consumer group rebalance")
        > 0
}
