//! Runs `promtool`, and a Prometheus server on loopback that contacts only the given processes.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use crate::process::{Launch, Process};
use crate::scrape::Http;
use crate::{cache, ports, programs};

fn program(name: &str) -> PathBuf {
    let named = std::env::var_os("ONCESINK_TEST_PROMETHEUS").map(PathBuf::from);
    let installed = named.map(|folder| folder.join(name)).or_else(|| programs::find(name));
    installed.unwrap_or_else(|| cache::entry("prometheus", unpack).join("usr/bin").join(name))
}

/// Unpacks Debian's package, because conda-forge's lacks `promtool`. Installing the package would start a
/// service that listens on every address.
fn unpack(destination: &Path) {
    std::fs::create_dir(destination).expect("creating a folder");
    // Later releases have promtool in a package of its own.
    for package in ["prometheus", "promtool"] {
        if destination.join("usr/bin").join(package).exists() {
            continue;
        }
        let script =
            format!("apt-get download -qq {package} && dpkg -x {package}_*.deb . && rm {package}_*.deb");
        let output =
            Command::new("sh").args(["-c", &script]).current_dir(destination).output().expect("a shell");
        assert!(
            output.status.success(),
            "{}Run apt-get update, or name a folder with prometheus and promtool in ONCESINK_TEST_PROMETHEUS",
            String::from_utf8_lossy(&output.stderr)
        );
    }
}

/// Prepares `promtool` without arguments.
pub fn promtool() -> Launch {
    Launch::new(program("promtool"))
}

/// A running Prometheus, which stops when it is dropped.
pub struct Prometheus {
    url: String,
    _process: Process,
}

impl Prometheus {
    /// Starts a server that scrapes the target and evaluates the rules every second.
    pub async fn start(target: &Http, rules: &Path) -> Self {
        Self::scraping(&[target], rules).await
    }

    /// Like [`Self::start`], for several processes.
    pub async fn scraping(targets: &[&Http], rules: &Path) -> Self {
        let targets: Vec<&str> = targets.iter().map(|target| target.0.as_str()).collect();
        let address = format!("127.0.0.1:{}", ports::free());
        let config = json!({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [rules],
            "scrape_configs": [{"job_name": "oncesink", "static_configs": [{"targets": targets}]}],
        });

        let launch = Launch::new(program("prometheus")).file("prometheus.yml", &config.to_string());
        // Debian's default is the folder of the system's own Prometheus.
        let launch = launch.args(["--storage.tsdb.path", "data"]);
        let process =
            launch.args(["--config.file", "prometheus.yml", "--web.listen-address", &address]).start();

        process.wait_for_line(|line| line.text.contains("Server is ready"), Duration::from_secs(120)).await;
        Self { url: format!("http://{address}/api/v1/query"), _process: process }
    }

    /// Returns the current values of a query, without NaNs.
    pub async fn query(&self, query: &str) -> Vec<f64> {
        let url = format!("{}?query={}", self.url, utf8_percent_encode(query, NON_ALPHANUMERIC));
        let (_, lines) =
            Launch::new("curl").args(["-sS", "--noproxy", "*", &url]).run(Duration::from_secs(60)).await;

        let answer: Value = serde_json::from_str(&lines[0].text).unwrap_or_default();
        let series = answer["data"]["result"].as_array().unwrap_or_else(|| panic!("{query}: {lines:?}"));
        let numbers = series.iter().filter_map(|series| series["value"][1].as_str()?.parse::<f64>().ok());
        numbers.filter(|number| number.is_finite()).collect()
    }
}
