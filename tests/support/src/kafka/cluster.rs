//! Starts a cluster of one or three brokers in KRaft's combined mode, tuned for fast startup and rebalances.

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use super::broker::{Broker, BrokerConfig};
use super::client::{Kafka, random_kafka_id};
use super::fetches::Fetches;
use super::install::{Installed, installed};
use super::network::{Network, Route};
use super::produce::Record;
use crate::ports;
use crate::workdir::Workdir;

/// How to start a cluster.
#[derive(Debug, Clone)]
pub struct KafkaOptions {
    brokers: u16,
    heap_mb: u32,
    java_options: Vec<String>,
    /// Additional listeners. The advertised port differs from the broker's port if there is a relay.
    listeners: Vec<(String, Route)>,
    has_network: bool,
    overrides: Vec<(String, String)>,
}

impl KafkaOptions {
    /// Selects one broker, with every replication factor set to 1.
    pub fn one() -> Self {
        Self {
            brokers: 1,
            heap_mb: 96,
            java_options: Vec::new(),
            listeners: Vec::new(),
            has_network: false,
            overrides: Vec::new(),
        }
    }

    /// Selects three brokers, with a replication factor of 3 and a minimum of two in-sync replicas.
    pub fn three() -> Self {
        Self { brokers: 3, ..Self::one() }
    }

    /// Sets a property in every broker's `server.properties`. The last value for a key applies.
    pub fn set(mut self, key: &str, value: &str) -> Self {
        self.overrides.push((key.into(), value.into()));
        self
    }

    /// Adds a listener, advertised as `localhost`, to a single broker. Configure it with [`set`](Self::set).
    pub fn listener(mut self, name: &str, port: u16) -> Self {
        self.listeners.push((name.into(), Route { from: port, to: port }));
        self
    }

    /// Adds the listener `TOKEN`, whose tokens the Java class validates. A session ends when its token
    /// expires.
    pub(super) fn token_listener(self, port: u16, class: &str) -> Self {
        self.listener("TOKEN", port)
            .set("listener.name.token.sasl.enabled.mechanisms", "OAUTHBEARER")
            .set("listener.name.token.oauthbearer.connections.max.reauth.ms", "3600000")
            .set("listener.name.token.oauthbearer.sasl.server.callback.handler.class", class)
            .set(
                "listener.name.token.oauthbearer.sasl.jaas.config",
                "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;",
            )
    }

    /// Adds a listener behind a relay to a single broker.
    pub fn behind(mut self, relay: &Fetches) -> Self {
        self.listeners.push(("RELAY".into(), relay.route));
        self.set("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,RELAY:PLAINTEXT")
    }

    /// Lets clients also connect through a [`Network`], which can inject faults.
    pub fn network(mut self) -> Self {
        self.has_network = true;
        self.set(
            "listener.security.protocol.map",
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NETWORK:PLAINTEXT",
        )
    }

    /// Enables [`Kafka::acls`]. Resources without an ACL are open to everyone. Such a broker cannot restart
    /// after a kill, because it refuses all connections, including its own, until it has loaded the ACLs.
    pub fn with_acls(self) -> Self {
        self.set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
            .set("allow.everyone.if.no.acl.found", "true")
    }

    /// The options of the broker that all tests share. It keeps state for their topics and groups, and with
    /// the default heap it would mostly collect garbage after about 1,300 of them.
    pub fn shared() -> Self {
        // On a busy machine, heartbeats can be late by more than the usual three seconds. The controller would
        // then fence the broker in the middle of unrelated tests. No test needs it to detect a failure here.
        Self::one().with_acls().heap_mb(512).set("broker.session.timeout.ms", "600000")
    }

    /// Sets each broker's maximum heap in MB. The default of 96 is enough for a test. A broker needs 48 to
    /// start.
    pub fn heap_mb(mut self, heap_mb: u32) -> Self {
        self.heap_mb = heap_mb;
        self
    }

    /// Enables Java's optimizing compiler, as in production. Brokers are slower for a minute, and then
    /// faster.
    pub fn optimizing(mut self) -> Self {
        self.java_options.push("-XX:TieredStopAtLevel=4".into());
        self
    }
}

/// A cluster that the tests have started. Dropping it stops its brokers and removes their data.
#[derive(Debug)]
pub struct KafkaCluster {
    kafka: Kafka,
    // This is declared before the folder, so that the folder is removed only after the processes have ended.
    brokers: Vec<Arc<Broker>>,
    network: Option<Network>,
    _folder: Workdir,
}

/// Where a broker listens.
#[derive(Debug, Clone, Copy)]
struct Ports {
    clients: u16,
    controller: u16,
    network: Option<Route>,
}

impl KafkaCluster {
    /// Starts a cluster and waits until all of its brokers are ready.
    pub async fn start(options: KafkaOptions) -> Self {
        tokio::task::spawn_blocking(move || Self::start_blocking(&options)).await.expect("starting Kafka")
    }

    /// Like `start`, for callers outside an async runtime.
    pub fn start_blocking(options: &KafkaOptions) -> Self {
        Self::start_with(options, installed(), &options.java_options)
    }

    /// Starts the broker that all tests share, and blocks until it serves consumer groups.
    pub fn start_shared() -> Self {
        let cluster = Self::start_blocking(&KafkaOptions::shared());
        cluster.wait_for_coordinator();
        cluster
    }

    pub(super) fn start_with(options: &KafkaOptions, installed: &Installed, java_options: &[String]) -> Self {
        let folder = Workdir::new("kafka");
        let cluster_id = random_kafka_id();
        let network = options.has_network.then(|| Network::start(options.brokers));
        let ports = (1..=i32::from(options.brokers)).map(|id| Ports {
            clients: ports::free(),
            controller: ports::free(),
            network: network.as_ref().map(|network| network.route(id)),
        });
        let ports: Vec<Ports> = ports.collect();

        let brokers: Vec<Arc<Broker>> = ports
            .iter()
            .zip(1..)
            .map(|(own, id)| {
                let config = BrokerConfig {
                    id,
                    port: own.clients,
                    properties: properties(options, id, *own, &ports),
                    folder: folder.path().join(format!("broker-{id}")),
                    cluster_id: cluster_id.clone(),
                    heap_mb: options.heap_mb,
                    java_options: java_options.to_vec(),
                };
                Arc::new(Broker::spawn(config, installed))
            })
            .collect();
        for broker in &brokers {
            broker.wait_ready();
        }

        let addresses: Vec<String> = brokers.iter().map(|broker| broker.address()).collect();
        let kafka = Kafka::connect(&addresses.join(","));
        kafka.wait_for_brokers(usize::from(options.brokers));
        Self { kafka, brokers, network, _folder: folder }
    }

    /// Returns the brokers, in the order of their ids, which begin with 1.
    pub fn brokers(&self) -> &[Arc<Broker>] {
        &self.brokers
    }

    /// Returns the cluster's fault-injecting network.
    ///
    /// # Panics
    /// If the cluster was started without [`KafkaOptions::network`].
    pub fn network(&self) -> &Network {
        self.network.as_ref().expect("a cluster that was started with a network")
    }

    /// Returns the broker with this id.
    pub fn broker(&self, id: i32) -> &Arc<Broker> {
        self.brokers.iter().find(|broker| broker.id() == id).expect("a broker has this id")
    }
}

impl Deref for KafkaCluster {
    type Target = Kafka;

    fn deref(&self) -> &Kafka {
        &self.kafka
    }
}

/// Runs a broker once, so that the JVM archives the classes that it has loaded when it exits.
pub(super) fn record_classes(installed: &Installed, archive: &Path) {
    eprintln!("kafka: recording the classes of a broker, once");
    let option = format!("-XX:ArchiveClassesAtExit={}", archive.display());
    let cluster = KafkaCluster::start_with(&KafkaOptions::one().heap_mb(256), installed, &[option]);
    exercise(&cluster);
    for broker in cluster.brokers() {
        broker.stop_blocking();
    }

    assert!(archive.exists(), "the JVM wrote no archive of classes");
}

/// Makes the broker also load the classes that tests need.
fn exercise(kafka: &Kafka) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let topic = kafka.topic("exercise", 1).await;
        kafka.produce_committed(&topic, [Record::to(0).value("committed")]).await;
        kafka.watermarks(&topic, 0).await;
        kafka.join_and_leave(&topic).await;
        kafka.delete_topic(&topic).await;
    });
}

fn properties(options: &KafkaOptions, id: i32, own: Ports, all: &[Ports]) -> Vec<(String, String)> {
    let voters: Vec<String> =
        all.iter().zip(1..).map(|(ports, id)| format!("{id}@127.0.0.1:{}", ports.controller)).collect();
    let replicas = options.brokers.to_string();
    let in_sync = if options.brokers >= 3 { "2" } else { "1" }.to_owned();
    let mut properties: Vec<(String, String)> = vec![
        ("node.id".into(), id.to_string()),
        ("process.roles".into(), "broker,controller".into()),
        ("listeners".into(), listeners(options, "127.0.0.1", own, |route| route.to, true)),
        ("advertised.listeners".into(), listeners(options, "localhost", own, |route| route.from, false)),
        ("controller.quorum.voters".into(), voters.join(",")),
        ("min.insync.replicas".into(), in_sync.clone()),
        ("transaction.state.log.min.isr".into(), in_sync.clone()),
        ("share.coordinator.state.topic.min.isr".into(), in_sync),
    ];

    for key in ["default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"] {
        properties.push((format!("{key}.replication.factor"), replicas.clone()));
    }
    properties.extend(TUNING.iter().map(|(key, value)| ((*key).into(), (*value).into())));

    for (key, value) in &options.overrides {
        properties.retain(|(known, _)| known != key);
        properties.push((key.clone(), value.clone()));
    }
    properties
}

/// Lists the plain listener (always by IP address), the additional listeners on `host`, the listener behind
/// the network, and the controller's listener.
fn listeners(
    options: &KafkaOptions,
    host: &str,
    own: Ports,
    side: fn(Route) -> u16,
    with_controller: bool,
) -> String {
    let mut all = vec![format!("PLAINTEXT://127.0.0.1:{}", own.clients)];
    all.extend(options.listeners.iter().map(|(name, route)| format!("{name}://{host}:{}", side(*route))));
    all.extend(own.network.map(|route| format!("NETWORK://127.0.0.1:{}", side(route))));
    all.extend(with_controller.then(|| format!("CONTROLLER://127.0.0.1:{}", own.controller)));
    all.join(",")
}

/// Settings without a comment save memory, or speed up startup, the first group, rebalances or failure
/// detection.
const TUNING: &[(&str, &str)] = &[
    // Tests use timestamps as old as 1970. Retention would delete those records whenever it runs, which is 30
    // seconds after startup and then every five minutes. The value is a century instead of -1, so that a
    // topic with unlimited retention still differs from the default.
    ("log.retention.hours", "876000"),
    ("controller.listener.names", "CONTROLLER"),
    ("auto.create.topics.enable", "false"),
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("share.coordinator.state.topic.num.partitions", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.min.session.timeout.ms", "1000"),
    ("group.consumer.min.session.timeout.ms", "1000"),
    ("group.consumer.min.heartbeat.interval.ms", "200"),
    ("group.consumer.session.timeout.ms", "6000"),
    ("group.consumer.heartbeat.interval.ms", "1000"),
    // The default of 128 MB does not fit in a small heap.
    ("log.cleaner.dedupe.buffer.size", "1048577"),
    // Tests wait for compaction, and by default the cleaner looks for work only every 15 seconds.
    ("log.cleaner.backoff.ms", "500"),
    ("broker.session.timeout.ms", "3000"),
    ("broker.heartbeat.interval.ms", "500"),
    ("controlled.shutdown.retry.backoff.ms", "200"),
    // A killed producer's transactions must be aborted before a test's deadline.
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "500"),
    ("log.segment.delete.delay.ms", "1000"),
    ("num.network.threads", "2"),
    ("num.io.threads", "2"),
    ("num.recovery.threads.per.data.dir", "1"),
    ("background.threads", "2"),
];
