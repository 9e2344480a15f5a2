//! Tests the requests that the command sends to brokers, and what it does when a reply is lost or a request
//! is not supported.

mod cluster_ids;
mod empty_metadata;
mod lost_replies;
mod many_sinks;
mod permissions;
mod refused_batches;
mod samples;
mod scenarios;
mod stalled_clients;
mod unsupported;

use oncesink_test_support::kafka::Network;
use oncesink_test_support::process::Launch;

use crate::harness::{TIMEOUT, TestPipeline};

/// The `client.id` of all of the command's clients.
const CLIENT: &str = "oncesink";
const RUN: &[&str] = &["run", "--until-end"];

/// Runs a command to its end, and returns its exit code and everything that it printed.
async fn run_to_exit(launch: Launch) -> (i32, String) {
    let process = launch.start();
    let code = process.wait_exit(TIMEOUT).await;
    // The log is JSON, so its quotation marks are escaped.
    (code, process.text().replace("\\\"", "\""))
}

/// Runs a command that must succeed, and returns everything that it printed.
async fn run_successfully(launch: Launch) -> String {
    let (code, text) = run_to_exit(launch).await;
    assert_eq!(code, 0, "{text}");
    text
}

/// Makes the command reach Kafka through a proxy, and returns the proxy.
fn behind_proxy(pipeline: &mut TestPipeline) -> Network {
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    network
}

fn output_topic(pipeline: &TestPipeline) -> String {
    format!("{}.out", pipeline.topic)
}

/// Returns the values of the committed records in the output topic.
async fn published(pipeline: &TestPipeline) -> Vec<String> {
    pipeline.kafka.wait_decided(&output_topic(pipeline)).await;
    let records = pipeline.kafka.read_committed(&output_topic(pipeline)).await;
    records.iter().map(|record| record.value_text().to_owned()).collect()
}

/// Prepares the command with a sink that copies the pipeline's topic to its output topic.
fn copy_command(pipeline: &TestPipeline, args: &[&str]) -> Launch {
    let topic = &pipeline.topic;
    let output = output_topic(pipeline);
    let sink = format!(
        "[sinks.copy]\ntopics = ['{topic}']\ngroup = '{topic}'\ntarget = {{ kind = 'kafka', topic = '{output}' }}"
    );
    command_with_section(pipeline, &sink, args)
}

/// Prepares the command with a relay from the pipeline's schema to its output topic.
fn relay_command(pipeline: &TestPipeline, args: &[&str]) -> Launch {
    let name = &pipeline.topic;
    let output = output_topic(pipeline);
    let url = &pipeline.url;
    command_with_section(
        pipeline,
        &format!("[relays.{name}]\ntopic = '{output}'\nsource = {{ kind = 'postgres', url = '{url}' }}"),
        args,
    )
}

/// Prepares the command with a configuration file in which `section` replaces the pipeline's sink.
fn command_with_section(pipeline: &TestPipeline, section: &str, args: &[&str]) -> Launch {
    let file =
        format!("[kafka]\nbrokers = '{}'\n[http]\nlisten = '127.0.0.1:0'\n{section}\n", pipeline.brokers);
    pipeline.command(args).file("oncesink.toml", &file)
}
