//! Runs `oncesink demo` on SQLite as a new user would, but with fewer orders.

use std::fs;
use std::path::{Path, PathBuf};

use oncesink_test_support::eventually_within;
use oncesink_test_support::process::{Launch, Line, Stream};

use crate::harness::TIMEOUT;

fn demo(args: &[&str]) -> Launch {
    Launch::new(env!("CARGO_BIN_EXE_oncesink")).arg("demo").args(args.iter().copied())
}

fn text(lines: &[Line], stream: Stream) -> String {
    lines.iter().filter(|line| line.stream == stream).map(|line| line.text.clone() + "\n").collect()
}

/// Replaces each number and its padding with `N`, and normalizes the words that depend on a number.
fn masked(text: &str) -> String {
    let mut masked = String::new();
    for letter in text.replace("the same kills", "9 kills").chars() {
        match letter {
            '0'..='9' | ',' if masked.ends_with('N') => {}
            '0'..='9' => {
                masked.truncate(masked.trim_end_matches(' ').len() + usize::from(masked.ends_with(' ')));
                masked.push('N');
            }
            other => masked.push(other),
        }
    }
    masked
}

/// Returns the processes that have this working directory.
fn processes_in(folder: &Path) -> Vec<PathBuf> {
    let all = fs::read_dir("/proc").expect("processes").filter_map(Result::ok).map(|entry| entry.path());
    all.filter(|process| fs::read_link(process.join("cwd")).is_ok_and(|there| there == folder)).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn demo_prints_its_result_and_its_sqlite_file_can_be_queried() {
    let process = demo(&["--orders", "3000", "--kills", "5"]).start();
    let code = process.wait_exit(TIMEOUT).await;
    let out = text(&process.lines(), Stream::Out);
    assert_eq!(code, 0, "{}", process.text());
    assert_eq!(
        masked(&out),
        "Source: embedded Kafka broker, topic orders, N partitions, N orders\n\
         Target: SQLite file demo.db, with no unique key that could hide a duplicate\n\
         oncesink  ████████████████████ N/N N kills, N inside a transaction\n\
         naive     ████████████████████ N/N N kills; offsets in Kafka\n\
         \u{20}             rows   missing  duplicates\n\
         oncesink N N N\n\
         naive N N N  <- an ordinary consumer\n\
         Inspect the result: oncesink demo query \"SELECT * FROM kafka_offsets\"\n"
    );
    let oncesink = out.lines().rfind(|line| line.starts_with("oncesink")).expect("a line");
    assert_eq!(oncesink.split_whitespace().collect::<Vec<_>>(), ["oncesink", "3,000", "0", "0"]);

    for log in ["demo.db-wal", "demo-naive.db-wal"] {
        let bytes = fs::metadata(process.folder().join(log)).map_or(0, |log| log.len());
        assert_eq!(bytes, 0, "{log} must be empty or absent");
    }

    let query = |sql: &str| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_oncesink"));
        command.current_dir(process.folder()).args(["demo", "query", sql]).output().expect("a query")
    };
    let offsets = query("SELECT topic, sum(last_offset) AS reached FROM kafka_offsets GROUP BY topic");
    assert_eq!(String::from_utf8_lossy(&offsets.stdout), "topic   reached\norders  3000\n");
    let refused = query("DELETE FROM orders");
    assert_eq!(refused.status.code(), Some(1), "{refused:?}");
    assert_eq!(String::from_utf8_lossy(&query("SELECT count(*) FROM orders").stdout), "count(*)\n3000\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn demo_does_not_overwrite_other_files_on_sqlite() {
    let text = "[kafka]\n";
    for name in ["demo.db", "demo-naive.db", "demo.toml", "demo.log"] {
        let launch = demo(&[]).file(name, text);
        let process = launch.start();
        assert_eq!(process.wait_exit(TIMEOUT).await, 3, "{}", process.text());
        assert!(process.text().contains(&format!("{name} already exists and was not created by the demo")));
        let names: Vec<_> =
            fs::read_dir(process.folder()).expect("a folder").filter_map(Result::ok).collect();
        assert_eq!(names.len(), 1, "{names:?}");
        assert_eq!(fs::read_to_string(process.folder().join(name)).expect("the file"), text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn child_processes_end_with_the_demo_on_sqlite() {
    for terminated in [true, false] {
        let process = demo(&["--orders", "60000"]).start();
        let folder = process.folder().canonicalize().expect("a folder");
        // Wait for the demo and its two consumers.
        eventually_within(TIMEOUT, || async { processes_in(&folder).len() }, |count| *count >= 3).await;
        if terminated {
            // SIGINT would not work, because a shell's background jobs ignore it.
            process.terminate();
        } else {
            process.kill9();
        }
        eventually_within(TIMEOUT, || async { processes_in(&folder).len() }, |count| *count == 0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn variables_that_configure_a_real_sink_do_not_reach_the_demo() {
    let cluster = oncesink::kafka::MockCluster::start().expect("the user's cluster");
    let launch = demo(&["--orders", "3000", "--kills", "5"])
        .env("ONCESINK_KAFKA__BROKERS", cluster.brokers())
        .env("ONCESINK_KAFKA__SECURITY__PROTOCOL", "SASL_PLAINTEXT")
        .env("ONCESINK_SINKS__ORDERS__TARGET__URL", "sqlite:mine.db");
    let process = launch.start();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert!(!process.folder().join("mine.db").exists());
}
