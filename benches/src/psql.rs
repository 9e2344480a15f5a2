//! Runs psql, which is the baseline for Postgres.

use std::path::Path;
use std::process::{Command, Stdio};

/// Writes a table's rows into a file.
pub(crate) fn dump(url: &str, table: &str, file: &Path) {
    run(url, &format!("\\copy {table} TO '{}' (FORMAT binary)", file.display()));
}

/// Loads the file with one binary `\copy`. Returns the seconds that psql reports, which include the commit
/// but not the startup or the connection.
pub(crate) fn load(url: &str, table: &str, file: &Path) -> f64 {
    seconds(&run(url, &format!("\\copy {table} FROM '{}' (FORMAT binary)", file.display())))
}

/// Returns the seconds that it takes to read a table with `COPY TO STDOUT`.
pub(crate) fn read(url: &str, table: &str) -> f64 {
    seconds(&run(url, &format!("\\copy {table} TO '/dev/null'")))
}

/// Runs the commands in one session, and returns their total time in seconds.
pub(crate) fn script(url: &str, commands: &[&str]) -> f64 {
    seconds(&run_all(url, commands))
}

fn seconds(output: &str) -> f64 {
    let times = output.lines().filter_map(|line| line.strip_prefix("Time: ")?.split(' ').next());
    let seconds = times.map(|time| time.parse::<f64>().expect("a number of milliseconds") / 1000.0);
    seconds.reduce(|sum, more| sum + more).expect("psql should print a time")
}

fn run(url: &str, command: &str) -> String {
    run_all(url, &[command])
}

fn run_all(url: &str, commands: &[&str]) -> String {
    let output = Command::new("psql")
        .args(["--no-psqlrc", "--set=ON_ERROR_STOP=1", "-c", "\\timing on"])
        .args(commands.iter().flat_map(|command| ["-c", command]))
        .arg(url)
        .env("LC_ALL", "C")
        .stdin(Stdio::null())
        .output()
        .expect("running psql");
    assert!(output.status.success(), "psql: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}
