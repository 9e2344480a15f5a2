//! A Kafka inside the tests' process, a SQLite file, and the command between them: for what does not depend on a server.

use oncesink::kafka::MockCluster;
use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Launch;
use oncesink_test_support::sqlite::File;

use crate::commands::{Ended, ended};
use crate::harness::{PATIENCE, row};

pub(crate) struct Room {
    cluster: MockCluster,
    pub(crate) file: File,
}

impl Room {
    /// The topic `orders` with so many records in its one partition, its table, and our tables.
    pub(crate) async fn new(stem: &str, records: i64) -> Self {
        let cluster = MockCluster::start().expect("a cluster");
        cluster.create_topic("orders", 1).expect("a topic");
        let file = File::new(stem);
        file.execute(
            "CREATE TABLE orders (partition_id INTEGER, seq INTEGER, note TEXT, amount DECIMAL(12, 2))",
        )
        .await;
        let room = Self { cluster, file };
        room.produce(0..records);
        room.verb("migrate").await.done();
        room
    }

    pub(crate) fn produce(&self, seqs: std::ops::Range<i64>) {
        for seq in seqs {
            self.cluster.produce("orders", 0, None, Some(row(0, seq).as_bytes())).expect("a record");
        }
        self.cluster.flush().expect("all records");
    }

    pub(crate) fn config(&self) -> String {
        // Sessions as short as the mock cluster needs for a second start not to wait for the first one's member.
        format!(
            "[kafka]\nbrokers = \"{}\"\n\"session.timeout.ms\" = \"1000\"\n[http]\nlisten = \"127.0.0.1:0\"\n[sinks.s]\ntopics = [\"orders\"]\n\
             target = {{ kind = \"sqlite\", url = \"{}\" }}\n",
            self.cluster.brokers(),
            self.file.url()
        )
    }

    /// The command by way of a shell, in which `$oncesink` stands for it: for what a pipe or a file does to it.
    pub(crate) fn shell(&self, script: &str) -> Launch {
        Launch::new("/bin/sh")
            .file("oncesink.toml", &self.config())
            .env("oncesink", env!("CARGO_BIN_EXE_oncesink"))
            .args(["-c", script])
    }

    pub(crate) async fn verb(&self, line: &str) -> Ended {
        ended(self.shell(&format!("exec $oncesink {line}")).run(PATIENCE).await)
    }

    /// Waits for so many rows, each of which is there once.
    pub(crate) async fn rows_reach(&self, count: i64) {
        eventually_within(PATIENCE, || self.file.count("orders"), |rows| *rows >= count).await;
        assert_eq!(self.file.count("(SELECT DISTINCT seq FROM orders)").await, count);
        assert_eq!(self.file.count("orders").await, count);
    }
}
