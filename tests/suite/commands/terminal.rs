//! What the command prints on a terminal, and how the log differs without one.

use oncesink_test_support::database::Session;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;
use serde_json::{Value, json};

use super::fixture::CommandPipeline;
use crate::harness::{Folder, TIMEOUT};

/// Runs a shell command on a pseudo-terminal of 80 columns, and returns its output.
async fn on_terminal(folder: &Folder, command: &str, code: i32) -> String {
    let line = format!(
        "env -u NO_COLOR TERM=xterm script -qec 'stty rows 24 cols 80; {command}' /dev/null </dev/null"
    );
    folder.assert_output(&line, code, "").await.replace('\r', "")
}

fn assert_fits(text: &str) {
    assert!(text.lines().count() > 3 && text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

/// Returns the words of a text in order, to show that wrapping has neither split nor lost one.
fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

#[tokio::test]
async fn help_wraps_between_words() {
    let folder = Folder::new();
    for command in ["", "init", "reset", "dead-letters replay"] {
        let help = format!("NO_COLOR=1 oncesink {command} --help");
        let shown = on_terminal(&folder, &help, 0).await;
        assert_fits(&shown);
        assert_eq!(words(&shown), words(&folder.assert_output(&help, 0, "Examples:").await));
    }
}

#[tokio::test]
async fn check_and_status_wrap_and_verdicts_have_colour() {
    let (fixture, folder) = (CommandPipeline::new("wrap").await, Folder::new());
    folder.write("oncesink.toml", fixture.file());
    fixture.kafka.produce(&fixture.topic, [Record::to(0).value("{\"m\":1}")]).await;
    let coloured = on_terminal(&folder, "oncesink check", 3).await;
    for verdict in ["\x1b[32mok\x1b[0m", "\x1b[33mWARN\x1b[0m", "\x1b[31mFIX\x1b[0m"] {
        assert!(coloured.contains(verdict), "{coloured}");
    }
    fixture.run("migrate").await.assert_success();
    fixture.stopped_at(0, 5).await;
    let plain = on_terminal(&folder, "NO_COLOR=1 oncesink check", 3).await;
    assert_fits(&plain);
    assert_eq!(words(&plain), words(&fixture.run("check").await.out));

    let reason = "a long reason ".repeat(20);
    fixture.schema.execute(&format!("UPDATE kafka_offsets SET state_reason = '{reason}'")).await;
    let status = on_terminal(&folder, "oncesink status", 0).await;
    let (table, hints) = status.split_once("After fixing").expect(&status);
    assert_fits(table);
    assert!(words(table).join(" ").contains(&reason), "{status}");
    let skip = format!("oncesink skip o {}/0 --expect 5 --reason \"...\"\n", fixture.topic);
    assert!(hints.contains(&skip), "a command stays on one line: {status}");
}

#[tokio::test]
async fn the_text_log_has_times_and_the_json_log_has_the_position_of_a_stop() {
    let (fixture, folder) = (CommandPipeline::migrated("log").await, Folder::new());
    folder.write("oncesink.toml", fixture.file() + "table.columns.n = \"value.n\"\n");
    fixture.kafka.produce(&fixture.topic, [Record::to(1).value("{\"n\":\"x\"}")]).await;
    let log = folder.assert_output("oncesink run --until-end", 4, "").await;
    let lines: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).expect(line)).collect();
    let with = |words: &str| lines.iter().find(|line| line["message"].as_str().unwrap().contains(words));
    let stop = with("/1@5 stopped").expect(&log);
    assert_eq!(json!([stop["topic"], stop["partition"], stop["offset"]]), json!([fixture.topic, 1, 5]));

    // The start is quiet: it has one short line about the guarantee, and no counts of sampled records.
    let guarantee = format!("o: exactly once into {}.{}", fixture.schema.name(), fixture.topic);
    assert_eq!(with("exactly once").expect(&log)["message"], guarantee);
    assert!(with("value.n").is_none(), "{log}");

    let text = on_terminal(&folder, "TERM=dumb oncesink run --until-end", 4).await;
    let timestamp = |line: &str| line.chars().take(25).filter(|c| !c.is_ascii_digit()).collect::<String>();
    assert!(text.lines().all(|line| line.starts_with("  ") || timestamp(line) == "--T::.Z "), "{text}");
    assert!(text.contains("Z ERROR ") && !text.contains("partition="), "{text}");
}

#[tokio::test]
async fn a_hint_does_not_repeat_a_sink_that_is_named_after_its_topic() {
    let (fixture, folder) = (CommandPipeline::migrated("hint").await, Folder::new());
    let topic = &fixture.topic;
    let other = format!(
        "[sinks.other]\ntopics = [\"^never-.*\"]\ntarget = {{ kind = \"postgres\", url = {:?} }}\n",
        fixture.schema.url()
    );
    folder.write("oncesink.toml", fixture.file().replace("[sinks.o]", &format!("[sinks.{topic}]")) + &other);
    fixture.stopped_at(1, 3).await;
    let resume = format!("oncesink resume {topic}/1");
    folder.assert_output("oncesink status", 0, &format!("run: {resume}\n")).await;
    assert_eq!(folder.assert_output(&resume, 0, "").await, format!("{topic}/1 resumes at offset 3\n"));
    folder
        .assert_output(&format!("oncesink reset {topic} --to latest --reason x"), 0, "from offset 3 to 5")
        .await;
}

#[tokio::test]
async fn a_run_to_the_end_shows_a_bar_on_a_terminal_and_always_ends_with_a_total() {
    let (fixture, folder) = (CommandPipeline::migrated("bar").await, Folder::new());
    folder.write("oncesink.toml", fixture.file());
    let shown = on_terminal(&folder, "oncesink run --until-end", 0).await;
    assert!(shown.contains("processing [") && shown.contains("processing: 10 records in total"), "{shown}");
    let log = folder.assert_output("oncesink run --until-end", 0, "processing: 0 records in total").await;
    assert!(!log.contains('\x1b'), "{log}");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_slow_run_to_the_end_logs_its_progress() {
    let fixture = CommandPipeline::migrated("progress").await;
    let launch = || Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &fixture.file());
    fixture.run("run --until-end").await.assert_success();
    fixture.kafka.produce(&fixture.topic, (0..3).map(|_| Record::to(1).value("{\"n\":9}"))).await;
    // The new rows wait for a transaction that has inserted the same value.
    let mut blocker = Session::open(fixture.schema.url()).await.unwrap();
    fixture.schema.execute(&format!("CREATE UNIQUE INDEX ON {} (n) WHERE n = 9", fixture.topic)).await;
    blocker.execute(&format!("BEGIN; INSERT INTO {} VALUES (9)", fixture.topic)).await.unwrap();
    let process = launch().args(["run", "--until-end"]).start();
    process.wait_for_line(|line| line.text.contains("processing: 0 of 3 records"), TIMEOUT).await;
}
