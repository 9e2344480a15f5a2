//! The program behind `scripts/compare`. It runs each deployment with an earlier release and with the current
//! build, and prints the differences.
//!
//! Only one binary runs at a time, and the servers have no other clients than those of the deployment.

mod database;
mod deployment;
mod differences;
mod outcome;
mod production;
mod records;
mod report;
mod run;
mod servers;
mod template;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Instant;

use clap::Parser;
use oncesink_test_support::process::program;

use crate::deployment::Deployment;
use crate::differences::{Finding, Verdict};
use crate::outcome::Outcome;
use crate::report::Report;
use crate::servers::Servers;

#[derive(Parser)]
#[command(bin_name = "scripts/compare")]
struct Arguments {
    /// The binary of the earlier release.
    earlier: PathBuf,
    /// The deployments to run. The default is all of them.
    names: Vec<String>,
    /// Also lists the measurements that hardly differ.
    #[arg(long)]
    verbose: bool,
    /// Only checks the names and the files of the deployments.
    #[arg(long)]
    check: bool,
    /// The folder for the output of the binaries.
    #[arg(long, default_value = "target/compare/logs")]
    logs: PathBuf,
}

struct Binary {
    path: PathBuf,
    /// The output of `--version`, which contains the commit.
    version: String,
}

impl Binary {
    fn at(path: &Path) -> Result<Self, String> {
        let cannot_run = |error| format!("cannot run {}: {error}", path.display());
        let path = path.canonicalize().map_err(cannot_run)?;
        let output = Command::new(&path).arg("--version").output().map_err(cannot_run)?;

        let version = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        if !version.starts_with("oncesink ") {
            return Err(format!("{} is not a binary of oncesink", path.display()));
        }
        Ok(Self { path, version })
    }
}

struct Comparison {
    earlier: Binary,
    current: Binary,
    servers: Servers,
    logs: PathBuf,
}

impl Comparison {
    async fn findings(&self, deployment: &Deployment) -> Result<Vec<Finding>, String> {
        let judge = |[earlier, current]: &[Outcome; 2]| {
            let is_same_binary = self.earlier.path == self.current.path;
            let mut findings =
                differences::between(earlier, current, &deployment.settings.limits, is_same_binary);
            for finding in &mut findings {
                if finding.fails()
                    && let Some(reason) = deployment.reason_for(&self.earlier.version, &finding.subject)
                {
                    finding.verdict = Verdict::Intended(reason.to_owned());
                }
            }
            findings
        };

        // A busy machine can raise the costs of one run, so an excessive cost must occur twice.
        let mut outcomes = self.run_both(deployment).await?;
        if judge(&outcomes).iter().any(Finding::is_too_costly) {
            let repeated = self.run_both(deployment).await?;
            if repeated.iter().zip(&outcomes).all(|(second, first)| second.stall == first.stall) {
                outcomes.iter_mut().zip(&repeated).for_each(|(first, second)| first.combine(second));
            } else {
                return Ok(judge(&outcomes).into_iter().chain(judge(&repeated)).collect());
            }
        }
        Ok(judge(&outcomes))
    }

    async fn run_both(&self, deployment: &Deployment) -> Result<[Outcome; 2], String> {
        let run = async |binary: &Binary, side: &str| {
            let log = self.logs.join(format!("{}.{side}.log", deployment.label().replace('/', ".")));
            run::run(&self.servers, deployment, &binary.path, &self.earlier.path, &log).await
        };
        Ok([run(&self.earlier, "earlier").await?, run(&self.current, "current").await?])
    }
}

#[tokio::main]
async fn main() -> ExitCode {
    compare(Arguments::parse()).await.unwrap_or_else(|message| {
        eprintln!("{message}");
        ExitCode::from(2)
    })
}

async fn compare(arguments: Arguments) -> Result<ExitCode, String> {
    let deployments = deployment::select(&arguments.names)?;
    if arguments.check {
        return Ok(ExitCode::SUCCESS);
    }

    let earlier = Binary::at(&arguments.earlier)?;
    let current = Binary::at(&program())?;
    let logs = arguments.logs;
    std::fs::create_dir_all(&logs).map_err(|error| format!("{}: {error}", logs.display()))?;
    println!("earlier: {}\ncurrent: {}\nlogs: {}", earlier.version, current.version, logs.display());

    let comparison = Comparison { earlier, current, servers: Servers::default(), logs };
    let mut report = Report::new(arguments.verbose);
    for (number, deployment) in (1..).zip(&deployments) {
        let began = Instant::now();
        let findings =
            comparison.findings(deployment).await.unwrap_or_else(|error| vec![Finding::error(error)]);

        let label = deployment.label();
        let result = if findings.iter().any(Finding::fails) { "FAILED" } else { "ok" };
        eprintln!("[{number}/{}] {label}: {result} after {} s", deployments.len(), began.elapsed().as_secs());
        report.add(label, findings);
    }

    println!("\n{report}");
    Ok(if report.failed() == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
