//! As the first process of a container, the command reacts to signals as it does elsewhere.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::OpenOptionsExt;

use nix::fcntl::OFlag;
use nix::sys::signal::{Signal, kill};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, mkfifo};
use oncesink_test_support::eventually;
use oncesink_test_support::process::{EMPTY_CA_BUNDLE, Launch, Process};
use oncesink_test_support::proxy::{Action, Point, Proxy};

use crate::harness::{TIMEOUT, TestPipeline};

const EXIT_CODES: [(Signal, i32); 2] = [(Signal::SIGINT, 130), (Signal::SIGTERM, 143)];

/// The options with which bubblewrap starts a program as PID 1, and writes its outer process id to a file.
const AS_PID_1: &str = "--dev-bind / / --unshare-pid --as-pid-1 --die-with-parent --info-fd 3";

/// Returns the shell command that runs `oncesink` with these arguments as PID 1.
fn as_pid_1(arguments: &str) -> String {
    format!("exec bwrap {AS_PID_1} '{}' {arguments} 3>info.json", env!("CARGO_BIN_EXE_oncesink"))
}

fn shell(line: &str) -> Launch {
    Launch::new("sh").args(["-c", line]).env(EMPTY_CA_BUNDLE.0, EMPTY_CA_BUNDLE.1)
}

/// Sends a signal to the command, and not to bubblewrap.
fn send(process: &Process, signal: Signal) {
    let info = fs::read(process.folder().join("info.json")).unwrap();
    let info: serde_json::Value = serde_json::from_slice(&info).unwrap();
    let pid = i32::try_from(info["child-pid"].as_i64().unwrap()).unwrap();

    kill(Pid::from_raw(pid), signal).unwrap();
}

async fn wait_for_output(process: &Process, text: &'static str) {
    process.wait_for_line(move |line| line.text.contains(text), TIMEOUT).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_ends_a_command_that_is_blocked_in_reading_its_configuration() {
    for command in ["run", "migrate"] {
        for (signal, code) in EXIT_CODES {
            let launch = shell(&as_pid_1(command));
            let pipe = launch.path("oncesink.toml");
            mkfifo(&pipe, Mode::S_IRWXU).unwrap();
            let process = launch.start();

            // This succeeds only once the command has opened the pipe.
            let open = async || {
                assert!(process.is_running(), "{}", process.text());
                OpenOptions::new().write(true).custom_flags(OFlag::O_NONBLOCK.bits()).open(&pipe).ok()
            };
            let _writer = eventually(TIMEOUT, open).await;
            send(&process, signal);

            assert_eq!(process.wait_exit(TIMEOUT).await, code, "{command}: {}", process.text());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_ends_a_command_that_watches() {
    let pipeline = TestPipeline::new("pid_1_watch", 1).await;

    for (signal, code) in EXIT_CODES {
        let process = shell(&as_pid_1("status --watch")).file("oncesink.toml", &pipeline.config()).start();
        wait_for_output(&process, "ledger").await;
        send(&process, signal);

        assert_eq!(process.wait_exit(TIMEOUT).await, code, "{}", process.text());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ctrl_c_at_a_prompt_deletes_nothing() {
    let mut pipeline = TestPipeline::new("pid_1_prompt", 1).await;
    let columns = "ADD source text, ADD p integer, ADD o bigint";
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" {columns}", pipeline.topic)).await;
    pipeline.sink_lines = "table.columns = { source = 'topic', p = 'partition', o = 'offset' }".to_owned();
    pipeline.produce(3).await;
    pipeline.run_until_end().await;

    // `script` provides the terminal. Its input is a pipe that never ends.
    let reset = as_pid_1(&format!("reset {} --to earliest --delete-rows --reason test", pipeline.topic));
    let launch = shell("mkfifo keys && exec script -qec \"$RESET\" /dev/null <>keys").env("RESET", &reset);
    let process = launch.file("oncesink.toml", &pipeline.config()).start();
    wait_for_output(&process, "Type yes").await;
    send(&process, Signal::SIGINT);

    assert_eq!(process.wait_exit(TIMEOUT).await, 130, "{}", process.text());
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn run_stops_gracefully_at_the_first_signal() {
    let mut pipeline = TestPipeline::new("pid_1_run", 1).await;
    pipeline.produce(3).await;
    let process = shell(&as_pid_1("run")).file("oncesink.toml", &pipeline.config()).start();
    pipeline.wait_for_all_rows().await;

    send(&process, Signal::SIGTERM);

    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert_eq!(pipeline.schema.count("kafka_offsets WHERE state = 'ended'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn run_aborts_at_the_second_signal() {
    let mut pipeline = TestPipeline::new("pid_1_abort", 1).await;
    pipeline.sink_lines = "drain = '10 min'\ntimeout = '10 min'".to_owned();
    pipeline.produce(3).await;
    let proxy = Proxy::start(pipeline.schema.url());
    proxy.arm(Point::CommitOf("SET last_offset".into()), Action::StallBefore);
    pipeline.url = proxy.url().to_owned();
    let process = shell(&as_pid_1("run")).file("oncesink.toml", &pipeline.config()).start();
    proxy.wait_for(|seen| seen.stalls == 1).await;

    send(&process, Signal::SIGTERM);
    wait_for_output(&process, "SIGTERM: stopping").await;
    send(&process, Signal::SIGINT);

    assert_eq!(process.wait_exit(TIMEOUT).await, 134, "{}", process.text());
    proxy.cut_sessions();
}
