//! The two Kafka clusters, which all sequences share.

use std::fmt;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};

/// One of the two clusters. The sink and the producers begin in `A`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cluster {
    A,
    B,
}

impl Cluster {
    pub(crate) fn other(self) -> Self {
        match self {
            Self::A => Self::B,
            Self::B => Self::A,
        }
    }
}

impl fmt::Display for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::A => "a",
            Self::B => "b",
        })
    }
}

pub(crate) struct Clusters {
    running: [KafkaCluster; 2],
    ids: [String; 2],
}

impl Clusters {
    pub(crate) async fn start() -> Self {
        oncesink_test_support::raise_open_file_limit();
        let a_day = "86400000";
        let options = KafkaOptions::one()
            .heap_mb(384)
            // A busy machine must not make the controller fence the broker.
            .set("broker.session.timeout.ms", "600000")
            .set("log.message.timestamp.after.max.ms", a_day)
            // Retention would close segments at unpredictable times.
            .set("log.initial.task.delay.ms", a_day)
            .set("log.index.size.max.bytes", "65536");

        let (a, b) = tokio::join!(KafkaCluster::start(options.clone()), KafkaCluster::start(options));
        let ids = [a.cluster_id().await, b.cluster_id().await];
        Self { running: [a, b], ids }
    }

    pub(crate) fn get(&self, cluster: Cluster) -> &Kafka {
        &self.running[cluster as usize]
    }

    pub(crate) fn id(&self, cluster: Cluster) -> &str {
        &self.ids[cluster as usize]
    }
}
