//! Two instances of the command, behind a network that can hold their requests, and a reader of what they publish.

use std::time::Duration;

use oncesink_test_support::driver::{InstanceGroup, Launcher, migrate, oncesink};
use oncesink_test_support::events::Follower;
use oncesink_test_support::kafka::{KafkaCluster, Network};
use oncesink_test_support::process::Launch;
use oncesink_test_support::proxy::Proxy;

pub(super) const INPUT: &str = "order";
pub(super) const OUTBOX: &str = "oncesink_outbox";
pub(super) const OUTPUT: &str = "order.events";

pub(super) struct Ours<'a> {
    pub(super) network: &'a Network,
    pub(super) group: InstanceGroup<Settings>,
    pub(super) follower: Follower,
}

impl<'a> Ours<'a> {
    /// Starts relays of the outbox at this URL. Without a URL, it starts sinks that copy a topic.
    pub(super) async fn start(kafka: &'a KafkaCluster, url: Option<&str>) -> Self {
        let follower = Follower::start(kafka, OUTPUT);
        let settings = Settings { brokers: kafka.network().bootstrap(), proxy: url.map(Proxy::start) };
        migrate(settings.command("", "operator")).await;
        Self { network: kafka.network(), group: InstanceGroup::new(settings, &["a", "b"]), follower }
    }

    /// Returns the `client.id` of an instance.
    pub(super) fn client(&self, index: usize) -> &str {
        &self.group.running[index].client
    }

    /// Waits until a condition holds. Both instances must keep running.
    pub(super) async fn until(&self, what: &str, holds: impl Fn() -> bool) {
        self.group.require(self.group.until(what, Duration::from_millis(10), async || holds()).await);
    }
}

/// What the instances are started with.
pub(super) struct Settings {
    brokers: String,
    /// Relays share one database proxy, so that a fault hits whichever of them is active.
    pub(super) proxy: Option<Proxy>,
}

impl Settings {
    fn command(&self, name: &str, client: &str) -> Launch {
        let section = match self.proxy.as_ref().map(Proxy::url) {
            Some(url) => format!(
                "[relays.orders]
                 outbox = {OUTBOX:?}
                 topic = '${{aggregate_type}}.events'
                 source = {{ kind = {:?}, url = {url:?} }}",
                if url.starts_with("mysql:") { "mysql" } else { "postgres" }
            ),
            None => format!(
                "[sinks.orders]
                 topics = [{INPUT:?}]
                 target = {{ kind = 'kafka', topic = '${{topic}}.events' }}"
            ),
        };
        oncesink(&self.brokers, name, &format!("client.id = {client:?}\nsession.timeout.ms = 4000"), &section)
    }
}

impl Launcher for Settings {
    fn launch(&self, name: &str, client: &str, _: Option<&Proxy>) -> Launch {
        self.command(name, client).arg("run")
    }
}
