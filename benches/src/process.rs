//! Runs the command as a child process, and samples its threads, memory and metrics.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use oncesink_test_support::process::{Launch, Process, program};
use oncesink_test_support::scrape::Http;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::cost::{self, Sample};

pub(crate) const TIMEOUT: Duration = Duration::from_secs(300);
const SAMPLE_EVERY: Duration = Duration::from_millis(20);
/// The number of samples between two scrapes, which cost the process CPU time.
const SCRAPE_EVERY: usize = 25;

/// The observations of one run.
pub(crate) struct Watched {
    pub(crate) samples: Vec<Sample>,
    /// The values of the last scrape, by metric name and labels.
    pub(crate) metrics: BTreeMap<String, f64>,
}

/// The command that was built with this program, unless `ONCESINK_TEST_COMMAND` names another.
pub(crate) fn built() -> PathBuf {
    program()
}

/// The Cargo profile of that command, which is the name of the folder that it was built in.
pub(crate) fn profile() -> String {
    let command = built();
    let folder = command.parent().and_then(Path::file_name).expect("the folder of the command");
    if folder == "debug" { "dev".to_owned() } else { folder.to_string_lossy().into_owned() }
}

fn command(binary: &Path, config: &str, args: &[&str]) -> Launch {
    let mut all = vec!["--config", "oncesink.toml"];
    all.extend(args);
    Launch::new(binary).file("oncesink.toml", config).args(all)
}

/// Starts the built command, which runs until the value is dropped.
pub(crate) async fn start(config: &str) -> Process {
    start_build(&built(), config).await
}

/// Like [`start`], for any build.
pub(crate) async fn start_build(binary: &Path, config: &str) -> Process {
    let process = command(binary, config, &["run"]).start();
    Http::of(&process).await;
    process
}

/// Runs the command, and checks that it exits with code 0.
pub(crate) async fn run(binary: &Path, config: &str, args: &[&str]) -> Watched {
    let process = command(binary, config, args).start();
    let (mut samples, mut metrics) = (Vec::new(), BTreeMap::new());
    let began = std::time::Instant::now();

    while process.is_running() {
        assert!(began.elapsed() < TIMEOUT, "still running; all lines:\n{}", process.text());
        samples.extend(cost::sample(process.pid()));
        if samples.len() % SCRAPE_EVERY == SCRAPE_EVERY - 1
            && let Some(found) = scrape(&process).await
        {
            metrics = found;
        }
        tokio::time::sleep(SAMPLE_EVERY).await;
    }

    let code = process.wait_exit(TIMEOUT).await;
    assert_eq!(code, 0, "{args:?}:\n{}", process.text());
    Watched { samples, metrics }
}

async fn scrape(process: &Process) -> Option<BTreeMap<String, f64>> {
    let lines = process.lines();
    let address = lines.iter().find_map(|line| {
        let (_, rest) = line.text.split_once("metrics and health at http://")?;
        rest.split('"').next()
    })?;

    let mut stream = tokio::net::TcpStream::connect(address).await.ok()?;
    let request = format!("GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.ok()?;

    let values = answer.lines().filter_map(|line| {
        let (name, value) = line.rsplit_once(' ')?;
        Some((name.to_owned(), value.parse().ok()?))
    });
    Some(values.collect())
}
