//! Finds the programs that tests run, at the moment when a test first needs them.
//!
//! A program of the system is used if it can do the job. Otherwise, it is installed from conda-forge into the
//! cache, which needs no privileges. If neither is possible, the test fails and says what to install.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::{env, fs};

use crate::{cache, conda};

/// The oldest Java release that runs Kafka 4.
const JAVA_RELEASE: u32 = 17;

/// Returns every program with this name, in the order of the search path. The folders in which distributions
/// keep servers come last, because the search path of an ordinary user often lacks them.
fn candidates(name: &str) -> impl Iterator<Item = PathBuf> {
    let mut folders = Vec::from_iter(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    folders.extend(["/usr/local/sbin", "/usr/sbin", "/usr/libexec"].map(PathBuf::from));

    folders.into_iter().map(move |folder| folder.join(name)).filter(|path| path.is_file())
}

/// Returns the system's program with this name, if there is one.
pub(crate) fn find(name: &str) -> Option<PathBuf> {
    candidates(name).next()
}

/// Returns a program that conda-forge cannot supply, and panics if the system lacks it.
pub(crate) fn require(name: &str) -> PathBuf {
    find(name).unwrap_or_else(|| {
        panic!("this test needs {name}, which was not found. Put it on the PATH, or run scripts/install")
    })
}

/// Runs a program, and returns its standard output if it succeeds.
pub(crate) fn probe(program: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Returns a `java` that can run Kafka and compile source files.
pub fn java() -> &'static Path {
    static JAVA: OnceLock<PathBuf> = OnceLock::new();
    JAVA.get_or_init(|| {
        candidates("java").find(|java| compiler_release(java) >= Some(JAVA_RELEASE)).unwrap_or_else(|| {
            let otherwise = format!("install a JDK of release {JAVA_RELEASE} or later");
            conda_java_tools(&otherwise).join("java")
        })
    })
}

fn compiler_release(java: &Path) -> Option<u32> {
    let modules = probe(java, &["--list-modules"])?;
    let version = modules.lines().find_map(|module| module.strip_prefix("jdk.compiler@"))?;
    version.split(['.', '-']).next()?.parse().ok()
}

/// Java and Maven share one installation, because Maven's package would otherwise bring a second JDK.
fn conda_java_tools(otherwise: &str) -> PathBuf {
    conda::programs_with("openjdk", &JAVA_RELEASE.to_string(), &["maven"], otherwise)
}

/// Runs Maven with the arguments that `configure` adds.
pub(crate) fn run_maven(configure: impl FnOnce(&mut Command)) {
    let mut maven = find("mvn").map(Command::new).unwrap_or_else(|| {
        let folder = conda_java_tools("install Maven");
        let mut maven = Command::new(folder.join("mvn"));
        maven.env("JAVA_HOME", folder.with_file_name("lib").join("jvm"));
        maven
    });
    configure(maven.args(["--batch-mode", "--quiet"]));

    // Maven's local repository is not safe for concurrent downloads.
    let _lock = cache::lock("maven");
    crate::kafka::install::run(maven);
}

/// Creates a folder, and downloads the artifact with these Maven coordinates into it.
pub(crate) fn download_artifact(coordinates: &str, folder: &Path) {
    fs::create_dir(folder).expect("creating a folder in the cache");

    run_maven(|maven| {
        maven.current_dir(folder).arg("org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy");
        maven.arg("-DoutputDirectory=.").arg(format!("-Dartifact={coordinates}"));
    });
}

/// Returns the jar of MariaDB's JDBC driver.
pub fn mariadb_jdbc_driver() -> PathBuf {
    const VERSION: &str = "3.5.3";

    let name = format!("mariadb-java-client-{VERSION}");
    let coordinates = format!("org.mariadb.jdbc:mariadb-java-client:{VERSION}");
    cache::entry(&name, |folder| download_artifact(&coordinates, folder)).join(format!("{name}.jar"))
}

/// Returns a Python interpreter that can import `psycopg`.
pub fn python_with_psycopg() -> PathBuf {
    candidates("python3")
        .find(|python| probe(python, &["-c", "import psycopg"]).is_some())
        .unwrap_or_else(|| conda::programs("psycopg", "3", "install psycopg for Python").join("python3"))
}

/// Returns the system's `psql`, or else the one that comes with the server of the tests.
pub fn psql() -> PathBuf {
    find("psql").unwrap_or_else(|| crate::postgres::program("psql"))
}

/// Returns a client program that comes with the Postgres server of the tests, such as `pg_dump`.
pub fn postgres_client(name: &str) -> PathBuf {
    crate::postgres::program(name)
}

/// Returns the system's `mysql` or `mysqldump`, which may be MariaDB's.
pub fn mysql_client(name: &str) -> PathBuf {
    require(name)
}

/// Returns the client of MySQL itself, whose TLS options differ from MariaDB's.
pub fn oracle_mysql_client() -> PathBuf {
    crate::conda::programs("mysql-client", "8.4", "skip this test").join("mysql")
}

/// Returns SQLite's shell.
pub fn sqlite3() -> PathBuf {
    find("sqlite3").unwrap_or_else(|| conda::programs("sqlite", "3", "install sqlite3").join("sqlite3"))
}
