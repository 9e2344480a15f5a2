//! Follows docs/start/from-kafka-connect.md with a real Kafka Connect and Debezium's JDBC sink. It migrates
//! to oncesink, rolls back and migrates again, and counts the rows after each step.
//!
//! The worker never commits offsets on a timer. Only stopping a connector commits them, and a kill does not.

pub(crate) mod differential;
mod pipeline;
pub(crate) mod verification;

use std::time::Duration;

use futures_util::future::join_all;
use oncesink_test_support::kafka::{Connect, Kafka};
use tokio::sync::Mutex;

use self::pipeline::Pipeline;
use crate::place::{Kind, Servers};

const KILLS: u32 = 4;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs the migration for each database, with and without a key. Panics if a row count is wrong.
pub(crate) async fn run(kafka: &Kafka, servers: &Servers) {
    let mut pipelines = create_pipelines(kafka, servers, "moved").await;

    let connect = Connect::with_jdbc_sinks(kafka, &connectors(&pipelines));
    join_all(pipelines.iter_mut().map(|pipeline| write_with_connect(pipeline, &connect))).await;

    // This kills the connectors of the tables with a key. The others have already been stopped.
    drop(connect);
    join_all(pipelines.iter_mut().map(migrate)).await;

    let connect = Connect::with_jdbc_sinks(kafka, &connectors(&pipelines));
    join_all(pipelines.iter_mut().map(|pipeline| roll_back(pipeline, &connect))).await;
    drop(connect);

    join_all(pipelines.iter_mut().map(migrate_again)).await;
}

/// Creates a pipeline for each database, with and without a key.
async fn create_pipelines<'k>(kafka: &'k Kafka, servers: &Servers, prefix: &str) -> Vec<Pipeline<'k>> {
    let mut pipelines = Vec::new();
    for kind in [Kind::Postgres, Kind::Mysql] {
        for has_key in [true, false] {
            pipelines.push(Pipeline::new(kafka, servers.place(kind, prefix).await, prefix, has_key).await);
        }
    }
    pipelines
}

fn connectors(pipelines: &[Pipeline<'_>]) -> Vec<String> {
    pipelines.iter().map(|pipeline| pipeline.connector.clone()).collect()
}

/// Sends one request at a time. A standalone worker can deadlock if it stops one connector while it resumes
/// another.
async fn request(connect: &Connect, connector: &str, action: &str) {
    static LOCK: Mutex<()> = Mutex::const_new(());
    let _guard = LOCK.lock().await;
    let answered = tokio::time::timeout(REQUEST_TIMEOUT, connect.send_command(connector, action)).await;
    assert!(answered.is_ok(), "Connect did not answer the request to {action} {connector}");
}

async fn write_with_connect(pipeline: &mut Pipeline<'_>, connect: &Connect) {
    pipeline.import().await;
    pipeline.assert_command_output(&["migrate"], 0, "created").await;

    pipeline.produce().await;
    pipeline.wait_for_connector(connect).await;
    pipeline.assert_command_output(&["run"], 3, "still has members").await;

    pipeline.produce().await;
    request(connect, &pipeline.name, "stop").await;
    pipeline.wait_until_ready().await;

    pipeline.produce().await;
    if pipeline.has_key {
        request(connect, &pipeline.name, "resume").await;
        pipeline.wait_for_connector(connect).await;
    }
}

async fn migrate(pipeline: &mut Pipeline<'_>) {
    pipeline.wait_until_ready().await;
    let uncommitted = pipeline.uncommitted_rows().await;
    println!(
        "{}: Connect was {}, with {uncommitted} rows beyond its offsets",
        pipeline.name,
        if pipeline.has_key { "killed" } else { "stopped" }
    );
    assert_eq!(uncommitted > 0, pipeline.has_key);

    for kill in 0..KILLS {
        pipeline.produce().await;
        pipeline.kill_during_commit(kill).await;
    }
    pipeline.assert_command_output(&["run", "--until-end"], 0, "").await;
    pipeline.assert_exactly_once(&format!("over, through {KILLS} kills")).await;

    pipeline.produce().await;
    pipeline.stop_while_writing().await;
    pipeline.assert_command_output(&["check"], 0, "Kafka has the stored offsets of ").await;

    pipeline.produce().await;
    pipeline.connector += &format!("\nconsumer.override.group.id=oncesink-{}", pipeline.name);
}

async fn roll_back(pipeline: &mut Pipeline<'_>, connect: &Connect) {
    pipeline.wait_for_connector(connect).await;
    pipeline.assert_command_output(&["run"], 3, "has Kafka Connect as a member").await;
    request(connect, &pipeline.name, "stop").await;
    pipeline.wait_for_check_output("was advanced by another program").await;
    pipeline.assert_exactly_once("back").await;
}

async fn migrate_again(pipeline: &mut Pipeline<'_>) {
    pipeline.produce().await;
    pipeline.import().await;
    pipeline.wait_until_ready().await;
    pipeline.assert_command_output(&["run", "--until-end"], 0, "").await;
    pipeline.assert_exactly_once("over again").await;
}
