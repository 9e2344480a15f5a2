//! A sink commits after `reset` has made its plan, and before the command writes the offsets.

use oncesink_test_support::relay::{self, Relay};
use oncesink_test_support::{eventually_within, free_port};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;

use super::RedisPipeline;
use crate::harness::{CommandOutput, TIMEOUT, command_output};

/// The reason of the reset, which occurs first in the request that writes the offsets.
const REASON: &str = "overtaken";

/// Runs a reset, and holds its write until the sink has counted ten more views of `page`.
async fn overtaken(pipeline: &mut RedisPipeline, position: &str, page: &str) -> CommandOutput {
    let server = format!("127.0.0.1:{}", pipeline.redis.port());
    let is_held = watch::Sender::new(false);
    let is_released = watch::Sender::new(false);

    let (address, held, mut released) = (server.clone(), is_held.clone(), is_released.subscribe());
    let proxy = Relay::start(free_port(), async move |client: TcpStream| {
        let (mut requests, mut to_client) = client.into_split();
        let (mut responses, mut to_server) = relay::connect(address).await?.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut responses, &mut to_client).await });

        let mut received = Vec::new();
        loop {
            let start = received.len();
            if requests.read_buf(&mut received).await? == 0 {
                return Ok(());
            }
            if String::from_utf8_lossy(&received).contains(REASON) {
                held.send_replace(true);
                released.wait_for(|is_released| *is_released).await.map_err(|_| relay::cut())?;
            }
            to_server.write_all(&received[start..]).await?;
        }
    });

    let through_proxy = pipeline.url.replace(&server, &proxy.address());
    let url = std::mem::replace(&mut pipeline.url, through_proxy);
    let line = format!("reset views {} --to {position} --reason {REASON}", pipeline.topic);
    let reset = pipeline.command(&line).start();
    pipeline.url = url;
    eventually_within(TIMEOUT, async || *is_held.borrow(), |is_held| *is_held).await;

    pipeline.produce(page, 0..10).await;
    pipeline.wait_for_views(page, 10).await;
    is_released.send_replace(true);
    command_output((reset.wait_exit(TIMEOUT).await, reset.lines()))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_does_not_undo_the_commits_of_a_running_sink() {
    let mut pipeline = RedisPipeline::new("redis_reset", "").await;
    let _process = pipeline.command("run").start();
    pipeline.produce("first", 0..10).await;
    pipeline.wait_for_views("first", 10).await;

    let shown = overtaken(&mut pipeline, "latest", "second").await.assert_success();
    assert_eq!(shown.matches("stays at offset 10").count(), 2, "{shown}");

    pipeline.redis.execute(&["DEL", "views:first", "views:second"]);
    overtaken(&mut pipeline, "earliest", "third").await.assert_failure(1, "has moved to offset 15");

    pipeline.produce("fourth", 0..10).await;
    pipeline.wait_for_views("fourth", 10).await;
    assert_eq!(["first", "second", "third"].map(|page| pipeline.views(page)), [0, 0, 10]);
}
