//! File encodings, environment variables, and details of the commands' messages.

use std::net::TcpListener;

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::Launch;

use crate::harness::{MockPipeline, Sqlite, TIMEOUT, command_output};

const FILE: &str = "[kafka]\nbrokers = \"127.0.0.1:1\"\n[sinks.o]\ntopics = [\"t\"]\ntarget = { kind = \"postgres\", url = \"postgres://app@db\" }\n";

/// Prepares the command with a configuration file that has these bytes.
fn with_file(bytes: &[u8], args: &[&str]) -> Launch {
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink"));
    std::fs::write(launch.path("oncesink.toml"), bytes).expect("writing the file");
    launch.args(args.iter().copied())
}

#[tokio::test]
async fn wrong_encoding_and_lookalike_characters_are_reported() {
    let windows_1252 = FILE.replace("[sinks.o]", "# caf?\n[sinks.o]").into_bytes();
    let windows_1252 = windows_1252.into_iter().map(|b| if b == b'?' { 0xe9 } else { b });

    for (bytes, expected) in [
        (Vec::from_iter(windows_1252), "oncesink.toml: cannot be read: it is neither valid UTF-8 nor UTF-16"),
        (
            FILE.replace("\"t\"", "\u{201c}t\u{201d}").into(),
            "oncesink.toml:4: invalid TOML: a curly quote \u{201c} at column 11",
        ),
        (
            FILE.replace("topics =", "topics\u{a0}=").into(),
            "oncesink.toml:4: invalid TOML: a no-break space or a similar character at column 7",
        ),
    ] {
        command_output(with_file(&bytes, &["config", "--resolved"]).run(TIMEOUT).await)
            .assert_failure(2, expected);
    }
}

#[tokio::test]
async fn configuration_and_secrets_may_have_a_byte_order_mark() {
    let utf8 = |text: &str| format!("\u{feff}{text}").into_bytes();
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let file = FILE.replace("postgres://app@db", "${file:url.txt}").replace('\n', "\r\n");

    for encode in [utf8, utf16] {
        let launch = with_file(&encode(&file), &["config", "--resolved"]);
        std::fs::write(launch.path("url.txt"), encode("postgres://app@db\r\n")).expect("writing the file");
        command_output(launch.run(TIMEOUT).await).assert_success();
    }
}

#[tokio::test]
async fn database_chosen_by_the_environment_is_shown() {
    let resolved =
        |database: &str| with_file(FILE.as_bytes(), &["config", "--resolved"]).env("PGDATABASE", database);
    let shown = command_output(resolved("elsewhere").run(TIMEOUT).await).assert_success();
    assert!(
        shown.contains("url = \"postgres://app@db\"                # database \"elsewhere\" from PGDATABASE"),
        "{shown}"
    );

    let shown =
        command_output(with_file(FILE.as_bytes(), &["config", "--resolved", "--json"]).run(TIMEOUT).await)
            .assert_success();
    assert!(shown.contains("names no database: the one with the user's name is used"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn run_until_end_uses_a_free_port_if_the_default_is_taken() {
    let pipeline = MockPipeline::<Sqlite>::new("free_port", 10).await;
    // If this fails, another process holds the port, which serves the test equally well.
    let _taken = TcpListener::bind("127.0.0.1:9719");
    let config = pipeline.config().replace("[http]\nlisten = \"127.0.0.1:0\"\n", "");
    let run = |config: &str| with_file(config.as_bytes(), &["run", "--until-end"]).run(TIMEOUT);
    command_output(run(&config).await).assert_success();
    pipeline.wait_for_rows(10).await;

    let named = format!("http.listen = \"127.0.0.1:9719\"\n{config}");
    command_output(run(&named).await).assert_failure(3, "http.listen: cannot listen on 127.0.0.1:9719");
}

#[tokio::test(flavor = "multi_thread")]
async fn sighup_does_not_stop_the_process() {
    let pipeline = MockPipeline::<Sqlite>::new("sighup", 10).await;
    let process = pipeline.shell("exec $oncesink run").start();
    pipeline.wait_for_rows(10).await;

    process.hang_up();
    process.wait_for_line(|line| line.text.contains("SIGHUP: reloading certificates"), TIMEOUT).await;
    process.hang_up();
    pipeline.produce(10..20);
    pipeline.wait_for_rows(20).await;

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn resume_accepts_several_partitions_or_a_whole_sink() {
    let pipeline = MockPipeline::<Sqlite>::new("resume_all", 3).await;
    pipeline.cli("run --until-end").await.assert_success();
    pipeline.cli("resume s").await.assert_failure(1, "s: no partition is stopped");
    pipeline.cli("resume").await.assert_failure(1, "s: no partition is stopped");
    pipeline.cli("resume orders").await.assert_failure(1, "s: no partition of orders is stopped");

    let stop = "UPDATE kafka_offsets SET state = 'stopped'";
    for line in
        ["resume s", "resume", "resume orders/0", "resume orders orders/0", "resume s orders/0 orders"]
    {
        pipeline.schema.file.execute(stop).await;
        assert_eq!(pipeline.cli(line).await.assert_success(), "s: orders/0 resumes at offset 3", "{line}");
    }

    pipeline.schema.file.execute(stop).await;
    pipeline.cli("resume orders/0 orders/1").await.assert_failure(1, "orders/1 has no stored offset");
    let state = || pipeline.schema.file.value::<String>("SELECT state FROM kafka_offsets");
    assert_eq!(state().await, "stopped", "a refused command must change nothing");

    pipeline.cli("resume s").await.assert_success();
    eventually_within(TIMEOUT, state, |state| state == "waiting").await;
}
