//! The requests that the command sends to brokers, and what it does when a reply is lost or a request is not
//! supported.

mod cluster_ids;
mod lost_replies;
mod permissions;
mod samples;
mod scenarios;
mod unsupported;

use oncesink_test_support::kafka::Network;
use oncesink_test_support::process::Launch;

use crate::harness::{PATIENCE, Rig};

/// The `client.id` of all of the command's clients.
const CLIENT: &str = "oncesink";
const RUN: &[&str] = &["run", "--until-end"];

/// Runs a command to its end, and returns its exit code and everything that it printed.
async fn outcome(launch: Launch) -> (i32, String) {
    let process = launch.start();
    let code = process.wait_exit(PATIENCE).await;
    // The log is in JSON.
    (code, process.text().replace("\\\"", "\""))
}

/// Runs a command that must succeed, and returns everything that it printed.
async fn succeeds(launch: Launch) -> String {
    let (code, text) = outcome(launch).await;
    assert_eq!(code, 0, "{text}");
    text
}

fn behind_proxy(rig: &mut Rig) -> Network {
    let network = Network::in_front_of(rig.kafka.bootstrap());
    rig.brokers = network.bootstrap();
    network
}

fn output_topic(rig: &Rig) -> String {
    format!("{}.out", rig.topic)
}

/// The command with a sink that copies the rig's topic to its output topic.
fn copy(rig: &Rig, args: &[&str]) -> Launch {
    let (topic, output) = (&rig.topic, output_topic(rig));
    let sink = format!(
        "[sinks.copy]\ntopics = ['{topic}']\ngroup = '{topic}'\ntarget = {{ kind = 'kafka', topic = '{output}' }}"
    );
    with_section(rig, &sink, args)
}

/// The command with a relay from the rig's schema to its output topic.
fn relay(rig: &Rig, args: &[&str]) -> Launch {
    let (name, output, url) = (&rig.topic, output_topic(rig), &rig.url);
    with_section(
        rig,
        &format!("[relays.{name}]\ntopic = '{output}'\nsource = {{ kind = 'postgres', url = '{url}' }}"),
        args,
    )
}

fn with_section(rig: &Rig, section: &str, args: &[&str]) -> Launch {
    let file = format!("[kafka]\nbrokers = '{}'\n[http]\nlisten = '127.0.0.1:0'\n{section}\n", rig.brokers);
    rig.command(args).file("oncesink.toml", &file)
}
