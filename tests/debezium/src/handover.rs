//! The steps of docs/start/from-kafka-connect.md with a real Connect and Debezium's JDBC sink: over, back,
//! and over again, counted after each.
//!
//! The worker never commits by its clock, so it is known what a stop has committed and what a kill has not.

pub(crate) mod differential;
mod pipeline;

use std::time::Duration;

use futures_util::future::join_all;
use oncesink_test_support::kafka::{Connect, Kafka};
use tokio::sync::Mutex;

use self::pipeline::Pipeline;
use crate::place::{Kind, Servers};

const KILLS: u32 = 4;
const REQUEST_PATIENCE: Duration = Duration::from_secs(120);

/// Panics where a count is wrong.
pub(crate) async fn run(kafka: &Kafka, servers: &Servers) {
    let mut all = Vec::new();
    for kind in [Kind::Postgres, Kind::Mysql] {
        for has_key in [true, false] {
            all.push(Pipeline::new(kafka, servers.place(kind, "moved").await, has_key).await);
        }
    }
    let worker = |all: &[Pipeline<'_>]| {
        Connect::with_jdbc_sinks(kafka, &all.iter().map(|one| one.connector.clone()).collect::<Vec<_>>())
    };
    let connect = worker(&all);
    join_all(all.iter_mut().map(|one| under_connect(one, &connect))).await;
    // Kills those with a key; the others were stopped.
    drop(connect);
    join_all(all.iter_mut().map(over)).await;
    let connect = worker(&all);
    join_all(all.iter_mut().map(|one| back(one, &connect))).await;
    drop(connect);
    join_all(all.iter_mut().map(over_again)).await;
}

/// Sends one request at a time. A standalone worker can deadlock if it stops one connector while it resumes
/// another.
async fn request(connect: &Connect, connector: &str, action: &str) {
    static TURN: Mutex<()> = Mutex::const_new(());
    let _turn = TURN.lock().await;
    let answered = tokio::time::timeout(REQUEST_PATIENCE, connect.send_command(connector, action)).await;
    assert!(answered.is_ok(), "Connect did not answer the request to {action} {connector}");
}

async fn under_connect(one: &mut Pipeline<'_>, connect: &Connect) {
    one.import().await;
    one.says(&["migrate"], 0, "created").await;
    one.produce().await;
    one.written_by(connect).await;
    one.says(&["run"], 3, "still has members").await;
    one.produce().await;
    request(connect, &one.name, "stop").await;
    one.is_ready().await;
    one.produce().await;
    if one.has_key {
        request(connect, &one.name, "resume").await;
        one.written_by(connect).await;
    }
}

async fn over(one: &mut Pipeline<'_>) {
    one.is_ready().await;
    let beyond = one.beyond_commits().await;
    println!(
        "{}: Connect was {}, with {beyond} rows beyond its offsets",
        one.name,
        if one.has_key { "killed" } else { "stopped" }
    );
    assert_eq!(beyond > 0, one.has_key);
    for kill in 0..KILLS {
        one.produce().await;
        one.kill_at_a_commit(kill).await;
    }
    one.says(&["run", "--until-end"], 0, "").await;
    one.count(&format!("over, through {KILLS} kills")).await;
    one.produce().await;
    one.stop_amid_rows().await;
    one.says(&["check"], 0, "Kafka has the stored offsets of ").await;
    one.produce().await;
    one.connector += &format!("\nconsumer.override.group.id=oncesink-{}", one.name);
}

async fn back(one: &mut Pipeline<'_>, connect: &Connect) {
    one.written_by(connect).await;
    one.says(&["run"], 3, "has Kafka Connect as a member").await;
    request(connect, &one.name, "stop").await;
    one.check_comes_to("was advanced by another program").await;
    one.count("back").await;
}

async fn over_again(one: &mut Pipeline<'_>) {
    one.produce().await;
    one.import().await;
    one.is_ready().await;
    one.says(&["run", "--until-end"], 0, "").await;
    one.count("over again").await;
}
