//! psql, the other side: one binary `\copy` of a whole file in one transaction.

use std::path::Path;
use std::process::{Command, Stdio};

/// Writes a table's rows into a file.
pub(crate) fn dump(url: &str, file: &Path) {
    run(url, &format!("\\copy orders TO '{}' (FORMAT binary)", file.display()));
}

/// Reads the file into the table; gives the seconds that psql itself says that the command took, commit included, start and connection not.
pub(crate) fn load(url: &str, file: &Path) -> f64 {
    seconds(&run(url, &format!("\\copy orders FROM '{}' (FORMAT binary)", file.display())))
}

/// The seconds that it takes to read a table by `COPY TO STDOUT`.
pub(crate) fn read(url: &str, table: &str) -> f64 {
    seconds(&run(url, &format!("\\copy {table} TO '/dev/null'")))
}

/// The seconds that these commands take together, in one session.
pub(crate) fn script(url: &str, commands: &[&str]) -> f64 {
    seconds(&run_all(url, commands))
}

fn seconds(said: &str) -> f64 {
    let times = said.lines().filter_map(|line| line.strip_prefix("Time: ")?.split(' ').next());
    let seconds = times.map(|time| time.parse::<f64>().expect("a number of milliseconds") / 1000.0);
    seconds.reduce(|sum, more| sum + more).expect("psql tells the time")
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
