//! Two instances of the command, behind a network that can hold their requests, and a reader of what they publish.

use std::time::{Duration, Instant};

use oncesink_test_support::events::Follower;
use oncesink_test_support::kafka::{KafkaCluster, Network};
use oncesink_test_support::process::{Launch, Process, program};
use oncesink_test_support::proxy::Proxy;

use crate::instances::PATIENCE;

pub(super) const INPUT: &str = "order";
pub(super) const OUTBOX: &str = "oncesink_outbox";
pub(super) const OUTPUT: &str = "order.events";
/// The `client.id` and `group.instance.id` of each.
pub(super) const NAMES: [&str; 2] = ["a", "b"];

pub(super) struct Ours<'a> {
    pub(super) network: &'a Network,
    /// Before the database of a relay.
    pub(super) proxy: Option<Proxy>,
    pub(super) processes: Vec<Process>,
    pub(super) follower: Follower,
}

impl<'a> Ours<'a> {
    /// Relays of the outbox at this URL; without one, sinks from topic to topic.
    pub(super) async fn start(kafka: &'a KafkaCluster, url: Option<&str>) -> Self {
        let (proxy, follower) = (url.map(Proxy::start), Follower::start(kafka, OUTPUT));
        let mut ours = Self { network: kafka.network(), proxy, processes: Vec::new(), follower };
        let (code, lines) = ours.command("operator", "migrate").run(PATIENCE).await;
        assert_eq!(code, 0, "migrate: {lines:#?}");
        ours.processes = NAMES.iter().map(|name| ours.command(name, "run").start()).collect();
        ours
    }

    fn command(&self, name: &str, verb: &str) -> Launch {
        let work = match self.proxy.as_ref().map(Proxy::url) {
            Some(url) => format!(
                "[relays.orders]\noutbox = {OUTBOX:?}\ntopic = \"${{aggregate_type}}.events\"\nsource = {{ kind = {:?}, url = {url:?} }}",
                if url.starts_with("mysql:") { "mysql" } else { "postgres" }
            ),
            None => format!(
                "[sinks.orders]\ntopics = [{INPUT:?}]\ntarget = {{ kind = \"kafka\", topic = \"${{topic}}.events\" }}"
            ),
        };
        let file = format!(
            "[kafka]\nbrokers = {:?}\nclient.id = {name:?}\ngroup.instance.id = {name:?}\nsession.timeout.ms = 4000\n\
             [http]\nlisten = \"127.0.0.1:0\"\n{work}\n",
            self.network.bootstrap()
        );
        let launch = Launch::new(program()).file("oncesink.toml", &file).env("RUST_LOG", "info");
        launch.args(["--config", "oncesink.toml", verb])
    }

    pub(super) fn kill_and_start(&mut self, place: usize) {
        self.processes[place].kill9();
        self.processes[place] = self.command(NAMES[place], "run").start();
    }

    /// Waits for something, while none of them ends.
    pub(super) async fn until(&self, what: &str, holds: impl Fn() -> bool) {
        let begin = Instant::now();
        while !holds() {
            if begin.elapsed() > PATIENCE || !self.processes.iter().all(Process::is_running) {
                let said: Vec<String> = self.processes.iter().map(Process::text).collect();
                panic!("not seen after {:.0?}: {what}\n{}", begin.elapsed(), said.join("\n--\n"));
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    pub(super) async fn end(self) {
        self.processes.iter().for_each(Process::terminate);
        for process in &self.processes {
            assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
        }
    }
}
