//! At startup, `run` exits with 3 if it is refused, and waits for a server that does not answer.

use std::net::TcpListener;
use std::time::Duration;

use oncesink_test_support::process::Launch;

use super::fixture::{CommandPipeline, run};

#[tokio::test]
async fn port_in_use_is_reported_with_its_option() {
    let fixture = CommandPipeline::migrated("port").await;
    let holder = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = holder.local_addr().unwrap().to_string();
    let file = fixture.file().replace("127.0.0.1:0", &address);

    run(&file, "run").await.assert_failure(3, &format!("http.listen: cannot listen on {address}: "));
}

#[tokio::test]
async fn rejected_login_fails_the_start() {
    let fixture = CommandPipeline::migrated("refused").await;
    let (_, server) = fixture.schema.url().split_once('@').expect("a URL with a user");
    let file =
        fixture.file().replace(fixture.schema.url(), &format!("postgres://nobody_of_this_name@{server}"));
    run(&file, "run").await.assert_failure(3, "nobody_of_this_name");
}

#[tokio::test]
#[ignore = "slow"]
async fn run_waits_for_kafka_and_exits_with_0_on_sigterm() {
    let fixture = CommandPipeline::migrated("silent").await;
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let file = fixture.file().replace(&fixture.kafka.bootstrap().to_owned(), &closed.to_string());
    run(&file, "check").await.assert_failure(3, "Kafka does not answer");

    let process = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file).arg("run").start();
    process.wait_for_line(|line| line.text.contains("waiting for "), Duration::from_secs(60)).await;
    process.terminate();
    assert_eq!(process.wait_exit(Duration::from_secs(60)).await, 0);
}
