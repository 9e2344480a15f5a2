//! `reset` protects a custom sink as far as its `holds_rows` allows.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::postgres::HookPipeline;
use crate::harness::{CommandOutput, TIMEOUT, command_output, drop_internal_tables};

const KEEPS_ROWS: &str = "hook = 'SELECT 1'";
/// With this hook, `holds_rows` always answers false, as it does for a sink that does not implement it.
const HIDES_ROWS: &str = "hook = 'DELETE FROM bookings'";

async fn operate(fixture: &HookPipeline, line: &str) -> CommandOutput {
    let line = line.replace('@', &fixture.pipeline.topic);
    command_output(fixture.launch().args(line.split(' ')).run(TIMEOUT).await)
}

/// Empties the table and resets the topic. The sink writes two more records after the command has asked it
/// for rows, and before the command locks the offsets.
async fn overtaken_reload(fixture: &mut HookPipeline) -> CommandOutput {
    fixture.until_end().await.assert_success();
    fixture.pipeline.schema.execute("DELETE FROM bookings").await;

    let proxy = Proxy::start(&fixture.pipeline.url);
    proxy.arm(Point::RollbackOf("SELECT EXISTS (SELECT FROM bookings)".to_owned()), Action::HoldAlive);
    let url = std::mem::replace(&mut fixture.pipeline.url, proxy.url().to_owned());
    let arguments = ["reset", &fixture.pipeline.topic, "--to", "earliest", "--reason", "reload"];
    let reset = fixture.launch().args(arguments).start();
    fixture.pipeline.url = url;
    eventually_within(TIMEOUT, async || proxy.seen().held, |held| *held > 0).await;

    reset.freeze();
    let records = (0..2).map(|partition| Record::to(partition).value(r#"{"account":1,"cents":1}"#));
    fixture.pipeline.kafka.produce(&fixture.pipeline.topic, records).await;
    fixture.until_end().await.assert_success();

    proxy.release();
    reset.thaw();
    command_output((reset.wait_exit(TIMEOUT).await, reset.lines()))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_overtaken_reload_is_refused_if_the_sink_reports_rows() {
    let mut fixture = HookPipeline::new("hook_overtaken", 10, KEEPS_ROWS).await;
    overtaken_reload(&mut fixture).await.assert_failure(1, "has moved to offset 6");
    assert_eq!(fixture.stored().await, 12);

    fixture.pipeline.schema.execute("DELETE FROM bookings").await;
    operate(&fixture, "reset @ --to earliest --reason reload").await.assert_success();
    fixture.until_end().await.assert_success();
    assert_eq!(fixture.pipeline.schema.count("bookings").await, 12);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_overtaken_reload_succeeds_if_the_sink_reports_no_rows() {
    let mut fixture = HookPipeline::new("hook_repeated", 10, HIDES_ROWS).await;
    let output = overtaken_reload(&mut fixture).await;
    assert!(!output.err.contains("doubled"), "{}", output.err);

    let shown = output.assert_success();
    assert_eq!(shown.matches("from offset 6 to 0").count(), 2, "{shown}");
    assert_eq!(fixture.stored().await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_that_is_overtaken_after_every_check_warns_about_doubled_rows() {
    let mut fixture = HookPipeline::new("hook_outrun", 10, HIDES_ROWS).await;
    fixture.until_end().await.assert_success();

    let proxy = Proxy::start(&fixture.pipeline.url);
    let check = Point::RollbackOf("SELECT EXISTS (SELECT FROM bookings)".to_owned());
    proxy.arm_times(u32::MAX, check, Action::HoldAlive);
    fixture.pipeline.url = proxy.url().to_owned();
    let arguments = ["reset", &fixture.pipeline.topic, "--to", "earliest", "--reason", "reload"];
    let reset = fixture.launch().args(arguments).start();

    let overtake_every_check = async {
        let mut trips = 0;
        loop {
            trips = proxy.wait_for(|seen| seen.trips > trips && seen.held > 0).await.trips;
            fixture.pipeline.schema.execute("UPDATE kafka_offsets SET last_offset = last_offset + 1").await;
            proxy.release();
        }
    };
    let code = tokio::select! {
        code = reset.wait_exit(TIMEOUT) => code,
        () = overtake_every_check => unreachable!(),
    };

    command_output((code, reset.lines())).assert_failure(0, "can be doubled");
    assert_eq!(fixture.stored().await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn after_a_loss_a_custom_sink_prints_no_reset_and_a_reset_warns() {
    let mut fixture = HookPipeline::new("hook_lost", 10, HIDES_ROWS).await;
    fixture.until_end().await.assert_success();

    fixture.pipeline.sink_lines = "start = 'none'".to_owned();
    drop_internal_tables(&fixture.pipeline.schema).await;
    operate(&fixture, "migrate").await.assert_success();

    for command in ["run --until-end", "check", "status"] {
        let shown = operate(&fixture, command).await;
        let text = shown.out + &shown.err;
        assert!(text.contains("#recovering-lost-offsets") && !text.contains(" reset "), "{command}: {text}");
    }

    operate(&fixture, "reset @ --to earliest --reason lost").await.assert_failure(1, "add --write-again");

    // Without mirrored offsets, nothing proves the loss.
    fixture.pipeline.sink_lines += "\nmirror_offsets = false";
    let reset = operate(&fixture, "reset @ --to earliest --reason lost").await;
    assert!(reset.err.contains("up to 10 records") && reset.err.contains("starts at once"), "{}", reset.err);
    reset.assert_success();
}
