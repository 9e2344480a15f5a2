//! Runs MirrorMaker 2 between two clusters, with the properties that the manual recommends.

use super::connect::{SMALL_JVM, cached_jars};
use super::{Kafka, install};
use crate::documents::Page;
use crate::process::{Launch, Process};
use crate::{ports, programs};

/// A MirrorMaker process, which is killed when it is dropped.
#[derive(Debug)]
pub struct MirrorMaker(Process);

impl MirrorMaker {
    /// Starts to copy every topic `NAME` of `old` to `old.NAME` in `new`, and `orders` of `new` to
    /// `new.orders` in `old`, without waiting. `overrides` has further properties, which take precedence.
    pub fn start(old: &Kafka, new: &Kafka, overrides: &str) -> Self {
        let jars = cached_jars("mirror-maker", include_str!("../../mirror-maker/pom.xml"));
        let documented = Page::read("docs/operations/moving.md").blocks("properties").join("\n");
        let properties = format!(
            "{documented}
             old.bootstrap.servers={}
             new.bootstrap.servers={}
             old->new.topics=.*
             listeners=http://127.0.0.1:{}
             replication.factor=1
             offset-syncs.topic.replication.factor=1
             config.storage.replication.factor=1
             offset.storage.replication.factor=1
             status.storage.replication.factor=1
             offset.storage.partitions=1
             status.storage.partitions=1
             emit.heartbeats.enabled=false
             emit.checkpoints.enabled=false
             sync.topic.acls.enabled=false
             refresh.topics.interval.seconds=5
             {overrides}",
            old.bootstrap(),
            new.bootstrap(),
            ports::free(),
        );

        let launch = Launch::new(programs::java())
            .file("mirror.properties", &properties)
            .args(SMALL_JVM.iter().copied())
            .args(["-cp", &install::class_path(&jars), "org.apache.kafka.connect.mirror.MirrorMaker"])
            .arg("mirror.properties");
        Self(launch.start())
    }

    /// Panics with the logged errors if the process has ended.
    pub fn assert_running(&self) {
        assert!(self.0.is_running(), "MirrorMaker has ended:\n{}", self.0.text());
    }
}
