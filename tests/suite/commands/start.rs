//! At startup, `run` exits with 3 if it is refused, and waits for a server that does not answer.

use std::net::TcpListener;
use std::time::Duration;

use oncesink_test_support::process::Launch;

use super::fixture::{CommandPipeline, run};

#[tokio::test]
async fn a_taken_port_names_its_key() {
    let fixture = CommandPipeline::migrated("port").await;
    let holder = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = holder.local_addr().unwrap().to_string();
    let file = fixture.file().replace("127.0.0.1:0", &address);
    run(&file, "run").await.assert_failure(3, &format!("http.listen: cannot listen on {address}: "));
}

#[tokio::test]
async fn a_server_that_refuses_ends_the_start() {
    let fixture = CommandPipeline::migrated("refused").await;
    let (_, server) = fixture.schema.url().split_once('@').expect("a URL with a user");
    let file =
        fixture.file().replace(fixture.schema.url(), &format!("postgres://nobody_of_this_name@{server}"));
    run(&file, "run").await.assert_failure(3, "nobody_of_this_name");
}

#[tokio::test]
async fn silence_is_waited_for_and_sigterm_ends_the_wait_with_0() {
    let fixture = CommandPipeline::migrated("silent").await;
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let file = fixture.file().replace(&fixture.kafka.bootstrap().to_owned(), &closed.to_string());
    run(&file, "check").await.assert_failure(3, "Kafka does not answer");
    let process = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file).arg("run").start();
    process.wait_for_line(|line| line.text.contains("waiting for "), Duration::from_secs(60)).await;
    process.terminate();
    assert_eq!(process.wait_exit(Duration::from_secs(60)).await, 0);
}
