//! The URL parameters that hosting providers print.

use std::net::TcpListener;

use crate::harness::{Mysql, TIMEOUT, TestPipeline, command_output};

#[tokio::test(flavor = "multi_thread")]
async fn a_url_for_prisma_selects_the_schema_and_pooled_mode() {
    let mut pipeline = TestPipeline::new("pasted", 1).await;
    let (address, _) = pipeline.schema.url().split_once('?').unwrap();
    pipeline.url = format!(
        "{address}?schema={}&pgbouncer=true&connection_limit=1&connect_timeout=30",
        pipeline.schema.name()
    );
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
    let checked =
        command_output(pipeline.command(&["check"]).env("PGCHANNELBINDING", "require").run(TIMEOUT).await)
            .assert_success();
    for expected in ["through a pooler", "no effect: connection_limit", "PGCHANNELBINDING. Unset it"] {
        assert!(checked.contains(expected), "{expected}: {checked}");
    }
    pipeline.url += "&channel_binding=require";
    command_output(pipeline.command(&["check"]).run(TIMEOUT).await)
        .assert_failure(2, "Remove it, and set sslmode=verify-full");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_url_sets_the_connect_timeout() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap();
    let (mut postgres, mut mysql) =
        tokio::join!(TestPipeline::new("timeout", 1), TestPipeline::<Mysql>::create("timeout", 1));
    postgres.url = format!("postgres://app@{address}/shop?connect_timeout=1");
    mysql.url = format!("mysql://app@{address}/shop?connect-timeout=1");
    for command in [postgres.command(&["check"]), mysql.command(&["check"])] {
        command_output(command.run(TIMEOUT).await).assert_failure(3, "no answer in 1s");
    }
}
