//! `mirrored_clusters COMMAND...` starts two Kafka clusters and MirrorMaker 2, and runs the command with their
//! addresses in `OLD_KAFKA` and `NEW_KAFKA`. It stops them when the command has ended.
//!
//! The old cluster has the topic `orders` with three partitions. Each of its topics is copied with the prefix
//! `old.`. If you create `orders` in the new cluster, it is copied back as `new.orders`. The variable
//! `MIRROR_PROPERTIES` can have further properties for MirrorMaker, one on each line.

use std::process::{Command, ExitCode};

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions, MirrorMaker};

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1);
    let Some(program) = arguments.next() else {
        eprintln!("usage: mirrored_clusters COMMAND [ARGUMENT...]");
        return ExitCode::from(2);
    };

    let start = || KafkaCluster::start(KafkaOptions::one().heap_mb(256));
    let (old, new) = tokio::join!(start(), start());
    old.create_topic("orders", 3, &[]).await;
    let mirror = MirrorMaker::start(&old, &new, &std::env::var("MIRROR_PROPERTIES").unwrap_or_default());

    let mut command = Command::new(program);
    command.args(arguments).env("OLD_KAFKA", old.bootstrap()).env("NEW_KAFKA", new.bootstrap());
    let status = command.status().expect("running the command");

    mirror.assert_running();
    if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
